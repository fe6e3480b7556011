//! A search, answered as a stream of steps. Each step has the new hits and the cursor after them, so that a search can
//! go on from wherever it was stopped. When the browser leaves, the stream is dropped, and its readers with it.

use std::collections::BTreeSet;
use std::time::Duration;

use futures::stream;
use ottla_advice::messages::{SearchEnd, SearchFacts, describe_search};
use ottla_client::Timestamp;
use ottla_console_cluster::{Call, Exact, Operation, Problem, Refusal, Reply, Time};
use ottla_search::{ANY_TIME, Cursor, Filter, Format, Line, Merge, Order, Term};
use serde::{Deserialize, Serialize};
use tokio::time::{Instant, timeout_at};
use ts_rs::TS;

use super::crew::Crew;
use super::plan::{self, Plan};
use super::reader::Job;
use super::shown::Row;
use super::slots::{self, Slot};

/// The time between two steps. The first hit does not wait for it.
const STEP_GAP: Duration = Duration::from_millis(200);

/// The request for a search or a live tail.
#[derive(Deserialize, TS)]
#[ts(rename = "SearchQuery")]
pub(super) struct Query {
    pub(super) line: String,
    /// Overrules the format of values.
    pub(super) format: Option<Format>,
    /// The cursor of the last step, to go on from there.
    pub(super) cursor: Option<String>,
}

/// One line of the stream.
#[derive(Debug, Default, Serialize, TS)]
#[serde(rename_all = "camelCase")]
#[ts(rename = "SearchStep")]
pub(super) struct Step {
    /// Only in the first step.
    pub(super) head: Option<Head>,
    /// The hits since the last step, in the order of the search.
    pub(super) hits: Vec<Row>,
    pub(super) state: State,
    pub(super) sentence: String,
    pub(super) detail: String,
    /// The share of the offsets that has been searched, from 0 to 1.
    pub(super) share: f64,
    /// The bytes that this request has fetched.
    pub(super) bytes: Exact,
    /// The time up to which all partitions have been searched.
    pub(super) reached: Option<Time>,
    /// Where to go on; `null` if nothing is left.
    pub(super) cursor: Option<String>,
    /// The first message that could not be checked, and why.
    pub(super) unchecked: Option<String>,
    /// Why a partition could not be read.
    pub(super) problem: Option<Problem>,
    /// Other searches that may find what this one has not.
    pub(super) leads: Vec<Lead>,
}

/// How the line was understood.
#[derive(Debug, Serialize, TS)]
#[serde(rename_all = "camelCase")]
#[ts(rename = "SearchHead")]
pub(super) struct Head {
    terms: Vec<Term>,
    /// The texts that are searched for.
    texts: Vec<String>,
    is_masked: bool,
    is_oldest_first: bool,
    /// Why the visitor cannot send to this topic.
    send_refusal: Option<Refusal>,
}

#[derive(Debug, Serialize, TS)]
#[ts(rename = "SearchLead")]
pub(super) struct Lead {
    pub(super) label: String,
    pub(super) line: String,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, TS)]
#[serde(rename_all = "kebab-case")]
#[ts(rename = "SearchState")]
pub(super) enum State {
    #[default]
    Running,
    /// Everything was read.
    Complete,
    /// As many hits were found as were asked for.
    Enough,
    /// A limit or a failure has left something unread.
    Stopped,
}

struct Search {
    plan: Plan,
    crew: Crew<Row>,
    /// The counts of the earlier requests.
    before: Cursor,
    deadline: Instant,
    found: u64,
    head: Option<Head>,
    _slot: Slot,
}

pub(super) async fn route(call: &Call) -> Result<Reply, Problem> {
    let query: Query = call.json()?;
    let cursor = query.cursor.as_deref().map(plan::parse_cursor).transpose()?;
    let slot = slots::take(call).await?;
    let line = plan::parse_line(&query.line)?;
    let (mut plan, filter, reader) = Box::pin(plan::prepare(call, line, query.format, cursor.as_ref())).await?;
    if let Some(cursor) = &cursor {
        plan.continue_with(&cursor.remaining);
    }
    let head = Some(Head::new(call, &plan, plan.is_masked));
    let Line { order, limits, .. } = plan.line;
    let merge = Merge::new(plan.ranges.clone(), order, limits.hits_max, plan.preferred);
    let crew = Crew::new(reader, rows(&plan, filter), merge);
    let deadline = Instant::now() + Duration::from_secs(limits.seconds_max);
    let before = cursor.unwrap_or_else(|| Cursor::new(plan.topic_id, plan.times.clone()));
    let search = Box::new(Search { plan, crew, before, deadline, found: 0, head, _slot: slot });
    Ok(Reply::lines(stream::unfold(Some(search), |search| async move {
        let mut search = search?;
        let step = search.advance().await;
        let is_running = step.state == State::Running;
        Some((step, is_running.then_some(search)))
    })))
}

/// Returns the job that keeps a row of each match.
pub(super) fn rows(plan: &Plan, filter: Filter) -> Job<Row> {
    let wanted = plan.line.texts.first().cloned();
    Job::new(filter, move |found| Row::new(found, wanted.as_deref()))
}

impl Head {
    pub(super) fn new(call: &Call, plan: &Plan, is_masked: bool) -> Head {
        let Plan { line, times, .. } = plan;
        let bounds = [("since", ">=", times.start), ("until", "<", times.end)].into_iter();
        let bounds =
            bounds.filter(|(.., time)| ![ANY_TIME.start, ANY_TIME.end].contains(time)).map(|(word, sign, time)| Term {
                label: format!("{word} {}", call.zone.show(Timestamp(time))),
                cel: format!("timestamp {sign} {time}"),
            });
        let write = || Refusal::of_right(plan.operations, Operation::Write, &format!("topic {}", line.topic));
        Head {
            terms: bounds.chain(line.terms()).collect(),
            texts: line.texts.clone(),
            is_masked,
            is_oldest_first: line.order == Order::Oldest,
            send_refusal: Refusal::of_read_only(call).or_else(write),
        }
    }
}

impl Search {
    async fn advance(&mut self) -> Step {
        let (mut hits, until) = (Vec::new(), self.deadline.min(Instant::now() + STEP_GAP));
        let bytes_max = self.plan.line.limits.bytes_max;
        while !self.crew.merge.is_over() && self.crew.merge.bytes < bytes_max && Instant::now() < until {
            let is_late = timeout_at(until, self.crew.advance(&mut hits)).await.is_err();
            if is_late || (self.found == 0 && !hits.is_empty()) {
                break;
            }
        }
        self.found += hits.len() as u64;
        self.step(hits)
    }

    fn step(&mut self, hits: Vec<Row>) -> Step {
        let Search { plan, crew, before, .. } = &*self;
        let mut remaining = crew.merge.remaining();
        let left = plan::count(&remaining);
        let offsets_done = before.offsets_done.saturating_add(plan::count(&plan.ranges) - left);
        let share = offsets_done as f64 / (offsets_done as f64 + left as f64).max(1.0);
        let unread = |partition| before.remaining.get(partition).cloned().unwrap_or(0..i64::MAX);
        remaining.extend(plan.failures.keys().map(|partition| (*partition, unread(partition))));
        let end = if remaining.is_empty() { SearchEnd::Complete } else { self.decide_end() };
        let state = match end {
            SearchEnd::Running => State::Running,
            SearchEnd::Complete => State::Complete,
            SearchEnd::Enough => State::Enough,
            SearchEnd::Bytes(_) | SearchEnd::Seconds(_) | SearchEnd::Unreadable(_) => State::Stopped,
        };
        let (found, tally) = (before.found.saturating_add(self.found), before.tally + crew.merge.tally);
        let (sentence, detail) = describe_search(&SearchFacts {
            topic: plan.line.topic.clone(),
            is_filtered: plan.line.is_filtered(),
            is_narrowed: plan.line.is_narrowed(),
            is_oldest_first: plan.line.order == Order::Oldest,
            found,
            read: tally.read,
            unchecked: tally.unchecked,
            share,
            later: plan.later,
            meets_open_transaction: plan.open_transaction.is_some(),
            end,
        });
        let cursor = Cursor { found, tally, offsets_done, remaining, ..Cursor::new(plan.topic_id, plan.times.clone()) };
        Step {
            hits,
            state,
            sentence,
            detail,
            share,
            bytes: crew.merge.bytes.into(),
            reached: crew.merge.reached().filter(|time| 0 <= time.0).map(Time::from),
            cursor: (state != State::Complete).then(|| cursor.to_string()),
            unchecked: crew.merge.first_failure.clone(),
            problem: plan.failures.values().chain(crew.failures.values()).next().cloned(),
            leads: if state == State::Complete { leads(plan, found) } else { Vec::new() },
            head: self.head.take(),
        }
    }

    /// Returns why a search with unread offsets ends, if it does.
    fn decide_end(&self) -> SearchEnd {
        let (merge, limits) = (&self.crew.merge, self.plan.line.limits);
        if merge.has_enough() {
            SearchEnd::Enough
        } else if merge.is_over() {
            let partitions = BTreeSet::from_iter(self.plan.failures.keys().chain(self.crew.failures.keys()));
            SearchEnd::Unreadable(partitions.into_iter().copied().collect())
        } else if limits.bytes_max <= merge.bytes {
            SearchEnd::Bytes(limits.bytes_max)
        } else if self.deadline <= Instant::now() {
            SearchEnd::Seconds(limits.seconds_max)
        } else {
            SearchEnd::Running
        }
    }
}

fn leads(plan: &Plan, found: u64) -> Vec<Lead> {
    let timeless = Line { time: None, since: None, until: None, includes_late: false, ..plan.line.clone() };
    let phrase =
        |time| jiff::Timestamp::from_millisecond(time).ok().filter(|_| found == 0).map(|time| time.to_string());
    let lines = [
        (
            "Look before this time",
            phrase(plan.times.start).map(|time| Line { until: Some(time), order: Order::Newest, ..timeless.clone() }),
        ),
        (
            "Look after this time",
            phrase(plan.times.end).map(|time| Line { since: Some(time), order: Order::Oldest, ..timeless.clone() }),
        ),
        ("Include late messages", (0 < plan.later).then(|| Line { includes_late: true, ..plan.line.clone() })),
    ];
    lines
        .into_iter()
        .filter_map(|(label, line)| Some(Lead { label: label.to_owned(), line: line?.to_string() }))
        .collect()
}
