//! The live tail: twice a second, a search through what was written since the last one, newest first.
//!
//! A round has a bound on its hits and its time. What it leaves is counted and never read, so neither memory nor the
//! delay grows on a busy topic.

use std::collections::BTreeMap;
use std::time::Duration;

use futures::stream;
use ottla_advice::messages::describe_live;
use ottla_client::{Edge, OffsetQuery};
use ottla_console_cluster::{Call, Problem, Reply};
use ottla_search::{Cursor, Merge, Order, Ranges};
use tokio::time::{Instant, sleep_until, timeout_at};

use super::crew::Crew;
use super::search::{self, Head, Query, Step};
use super::shown::Row;
use super::{plan, slots};

const ROUND_GAP: Duration = Duration::from_millis(500);
const ROUND_TIME_MAX: Duration = Duration::from_secs(2);
/// The hits of a round. Nobody reads faster.
const ROUND_HITS_MAX: usize = 50;
/// The lifetime of a stream. The page then goes on with its cursor, and its session is checked again.
const LIFETIME: Duration = Duration::from_secs(300);

struct Tail {
    call: Call,
    plan: plan::Plan,
    crew: Crew<Row>,
    /// The next offset of each partition that has answered.
    positions: BTreeMap<i32, i64>,
    /// The first round shows the newest of the older messages, and skipping the others is no loss.
    is_looking_back: bool,
    /// The messages that could not be checked, and the offsets that were skipped.
    unchecked: u64,
    skipped: u64,
    head: Option<Head>,
    next_round: Instant,
    end: Instant,
    _slot: slots::Slot,
}

pub(super) async fn route(call: &Call) -> Result<Reply, Problem> {
    let query: Query = call.json()?;
    let cursor = query.cursor.as_deref().map(plan::parse_cursor).transpose()?;
    let slot = slots::take_for_tail(call).await?;
    let (plan, filter, reader) = Box::pin(plan::prepare(call, &query.line, query.format, cursor.as_ref())).await?;
    let head = Some(Head::new(call, &plan, !reader.source.masks.is_empty()));
    let crew = Crew::new(reader, search::rows(&plan, filter), Merge::new(Ranges::new(), Order::Newest, 0, None));
    let ranges = cursor.as_ref().map_or(&plan.ranges, |cursor| &cursor.remaining);
    let positions = ranges.iter().map(|(partition, range)| (*partition, range.start)).collect();
    let (unchecked, skipped) = cursor.as_ref().map_or((0, 0), |cursor| (cursor.tally.unchecked, cursor.offsets_done));
    let (call, is_looking_back, next_round) = (call.clone(), cursor.is_none(), Instant::now());
    let end = next_round + LIFETIME;
    let tail = Box::new(Tail {
        call,
        plan,
        crew,
        positions,
        is_looking_back,
        unchecked,
        skipped,
        head,
        next_round,
        end,
        _slot: slot,
    });
    Ok(Reply::lines(stream::unfold(tail, |mut tail| async move {
        sleep_until(tail.next_round).await;
        tail.next_round = Some(Instant::now() + ROUND_GAP).filter(|next| *next < tail.end)?;
        let mut hits = Vec::new();
        let problem = Box::pin(tail.round(&mut hits)).await.err();
        Some((tail.step(hits, problem), tail))
    })))
}

impl Tail {
    async fn round(&mut self, hits: &mut Vec<Row>) -> Result<(), Problem> {
        let (mut reader, mut failures) = (self.crew.reader(), BTreeMap::new());
        let (topic_id, count) = reader.describe().await?;
        if topic_id != self.plan.topic_id {
            (self.plan.topic_id, self.positions) = (topic_id, BTreeMap::new());
        }
        let partitions = plan::partitions(&self.plan.line, count)?;
        let ends = reader.locate(&partitions, OffsetQuery::Edge(Edge::End), &mut failures).await;
        self.crew.take_back(reader);
        let asked = self.plan.line.offsets.clone().unwrap_or(0..i64::MAX);
        let range = |(partition, end): (&i32, &i64)| {
            (*partition, self.positions.get(partition).copied().unwrap_or(0).max(asked.start)..asked.end.min(*end))
        };
        let ranges: Ranges = ends.iter().map(range).filter(|(_, range)| !range.is_empty()).collect();
        if !ranges.is_empty() {
            let _slot = slots::take(&self.call).await?;
            let deadline = Instant::now() + ROUND_TIME_MAX;
            self.crew.restart(Merge::new(ranges, Order::Newest, ROUND_HITS_MAX, None));
            while !self.crew.merge.is_over() && Instant::now() < deadline {
                drop(timeout_at(deadline, self.crew.advance(hits)).await);
            }
            if !self.is_looking_back {
                self.skipped = self.skipped.saturating_add(plan::count(&self.crew.merge.remaining()));
            }
            self.unchecked = self.unchecked.saturating_add(self.crew.merge.tally().unchecked);
            failures.append(&mut self.crew.failures);
            self.crew.restart(Merge::new(Ranges::new(), Order::Newest, 0, None));
        }
        self.is_looking_back = false;
        self.positions.extend(ends);
        failures.into_values().try_for_each(Err)
    }

    fn step(&mut self, hits: Vec<Row>, problem: Option<Problem>) -> Step {
        let line = &self.plan.line;
        let (sentence, detail) = describe_live(&line.topic, line.is_filtered(), self.skipped, self.unchecked);
        let mut cursor = Cursor::new(self.plan.topic_id, self.plan.times.clone());
        cursor.remaining = self.positions.iter().map(|(partition, next)| (*partition, *next..i64::MAX)).collect();
        (cursor.offsets_done, cursor.tally.unchecked) = (self.skipped, self.unchecked);
        let cursor = Some(cursor.to_string());
        Step { head: self.head.take(), hits, sentence, detail, cursor, problem, ..Step::default() }
    }
}
