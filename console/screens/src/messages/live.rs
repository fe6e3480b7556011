//! The live tail: twice a second, a search through what was written since the last one, newest first.
//!
//! A round has a bound on its hits and its time. What it leaves is counted and never read, so neither memory nor the
//! delay grows on a busy topic. Several topics share these bounds, but each has its own readers, rights and masks.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::time::Duration;

use futures::stream;
use ottla_advice::messages::describe_live;
use ottla_client::{Edge, OffsetQuery};
use ottla_console_cluster::{Call, Problem, Reply};
use ottla_search::{Cursor, Format, LineError, Merge, Order, Ranges};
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

/// The stream of one line.
struct Following {
    /// At least one.
    tails: Vec<Tail>,
    head: Option<Head>,
    next_round: Instant,
    end: Instant,
}

/// The reading of one topic.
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
    is_masked: bool,
    _slot: slots::Slot,
}

pub(super) async fn route(call: &Call) -> Result<Reply, Problem> {
    let query: Query = call.json()?;
    let mut tails = Vec::new();
    for (index, line) in split_by_topic(&query.line)?.into_iter().enumerate() {
        let cursor = query.cursor.as_deref().map(|all| all.split(',').nth(index).unwrap_or_default());
        let cursor = cursor.map(plan::parse_cursor).transpose()?;
        let slot = slots::take_for_tail(call).await.map_err(|problem| match index {
            0 => problem,
            _ => problem.with_remedy("Each topic counts as one. Follow fewer topics, here or in your other tabs."),
        })?;
        tails.push(Box::pin(Tail::open(call, &line, query.format, cursor.as_ref(), slot)).await?);
    }
    let head = Some(Head::new(call, &tails[0].plan, tails.iter().any(|tail| tail.is_masked)));
    let next_round = Instant::now();
    let following = Box::new(Following { tails, head, next_round, end: next_round + LIFETIME });
    Ok(Reply::lines(stream::unfold(following, |mut following| async move {
        sleep_until(following.next_round).await;
        following.next_round = Some(Instant::now() + ROUND_GAP).filter(|next| *next < following.end)?;
        let step = following.advance().await;
        Some((step, following))
    })))
}

/// Turns a line such as `orders, payments key:7` into one line for each topic.
fn split_by_topic(line: &str) -> Result<Vec<String>, Problem> {
    let mut topics: Vec<&str> = Vec::new();
    let mut rest = line.trim_start();
    let terms = loop {
        let (topic, after) =
            rest.split_at(rest.find(|one: char| one == ',' || one.is_whitespace()).unwrap_or(rest.len()));
        // One topic too many is enough for the error, and keeps a long line cheap.
        if !topic.is_empty() && topics.len() <= slots::TAILS_OF_USER_MAX && !topics.contains(&topic) {
            topics.push(topic);
        }
        match after.strip_prefix(',') {
            Some(more) => rest = more.trim_start(),
            None => break after,
        }
    };
    let rule = match topics.get(slots::TAILS_OF_USER_MAX) {
        Some(extra) => {
            format!("at most {} can be followed at once; {extra:?} is one too many", slots::TAILS_OF_USER_MAX)
        }
        None if topics.is_empty() => "the line must begin with a topic's name".to_owned(),
        None => return Ok(topics.iter().map(|topic| format!("{topic}{terms}")).collect()),
    };
    Err(plan::refused(&LineError { term: "topic", rule }))
}

impl Following {
    /// Reads the topics one after another, so that a round takes the memory of one search. A failure stops no other topic.
    async fn advance(&mut self) -> Step {
        let topic_count = self.tails.len();
        let mut hits: Vec<Row> = Vec::new();
        let mut problem: Option<Problem> = None;
        for tail in &mut self.tails {
            let mut rows = Vec::new();
            let failure = Box::pin(tail.round(&mut rows, topic_count)).await.err();
            problem = problem.or(failure);
            for mut row in rows {
                row.topic = (1 < topic_count).then(|| tail.plan.line.topic.clone());
                hits.push(row);
            }
        }
        if 1 < topic_count {
            hits.sort_by_key(|row| Reverse(row.time));
        }
        self.step(hits, problem)
    }

    fn step(&mut self, hits: Vec<Row>, problem: Option<Problem>) -> Step {
        let tails = &self.tails;
        let topics = Vec::from_iter(tails.iter().map(|tail| tail.plan.line.topic.as_str())).join(", ");
        let skipped = tails.iter().map(|tail| tail.skipped).fold(0, u64::saturating_add);
        let unchecked = tails.iter().map(|tail| tail.unchecked).fold(0, u64::saturating_add);
        let (sentence, detail) = describe_live(&topics, tails[0].plan.line.is_filtered(), skipped, unchecked);
        let cursor = Some(Vec::from_iter(tails.iter().map(Tail::cursor)).join(","));
        Step { head: self.head.take(), hits, sentence, detail, cursor, problem, ..Step::default() }
    }
}

impl Tail {
    async fn open(
        call: &Call,
        line: &str,
        format: Option<Format>,
        cursor: Option<&Cursor>,
        slot: slots::Slot,
    ) -> Result<Tail, Problem> {
        let (plan, filter, reader) = Box::pin(plan::prepare(call, line, format, cursor)).await?;
        let is_masked = !reader.source.masks.is_empty();
        let crew = Crew::new(reader, search::rows(&plan, filter), Merge::new(Ranges::new(), Order::Newest, 0, None));
        let ranges = cursor.map_or(&plan.ranges, |cursor| &cursor.remaining);
        let positions = ranges.iter().map(|(partition, range)| (*partition, range.start)).collect();
        Ok(Tail {
            call: call.clone(),
            plan,
            crew,
            positions,
            is_looking_back: cursor.is_none(),
            unchecked: cursor.map_or(0, |cursor| cursor.tally.unchecked),
            skipped: cursor.map_or(0, |cursor| cursor.offsets_done),
            is_masked,
            _slot: slot,
        })
    }

    async fn round(&mut self, hits: &mut Vec<Row>, topic_count: usize) -> Result<(), Problem> {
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
            let deadline = Instant::now() + ROUND_TIME_MAX / topic_count as u32;
            self.crew.restart(Merge::new(ranges, Order::Newest, ROUND_HITS_MAX / topic_count, None));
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

    fn cursor(&self) -> String {
        let mut cursor = Cursor::new(self.plan.topic_id, self.plan.times.clone());
        cursor.remaining = self.positions.iter().map(|(partition, next)| (*partition, *next..i64::MAX)).collect();
        cursor.offsets_done = self.skipped;
        cursor.tally.unchecked = self.unchecked;
        cursor.to_string()
    }
}

#[cfg(test)]
mod tests {
    use ottla_client::NewTopic;
    use ottla_client::authorization::ResourceType;
    use ottla_console_cluster::{Cluster, ClusterSettings, Connection};
    use ottla_harness::ottla_broker::OttlaBroker;
    use serde_json::json;

    use super::*;
    use crate::topics::tests::{post, restrict};

    #[tokio::test]
    async fn following_takes_the_right_to_read_each_topic() {
        let folder = tempfile::tempdir().unwrap();
        let properties = [
            "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "allow.everyone.if.no.acl.found=true",
        ];
        let broker = OttlaBroker::start_configured(folder.path(), &properties.map(str::to_owned)).unwrap();
        let connection = Connection { bootstrap: vec![broker.bootstrap.clone()], ..Connection::default() };
        let mut admin = connection.admin().await.unwrap();
        for name in ["orders", "returns", "wages"] {
            admin.create_topic(&NewTopic { name: name.to_owned(), ..NewTopic::default() }).await.unwrap();
        }
        restrict(&mut admin, ResourceType::Topic, "wages").await;
        let cluster = Cluster::start(ClusterSettings::default(), connection);
        for (line, expected) in
            [("orders,returns", None), ("orders,wages", Some("You lack the right Read on topic wages."))]
        {
            let call = post(&cluster, "messages/live", &json!({"line": line}));
            let refusal = Box::pin(route(&call)).await.err().map(|problem| problem.answer);
            assert_eq!(refusal.as_deref(), expected);
        }
        cluster.close();
    }

    #[test]
    fn each_topic_of_a_list_gets_all_terms() {
        for (typed, expected) in [
            ("a partition:0,1", "a partition:0,1"),
            ("a ,b", "a ,b"),
            (" a,b key:1,2", "a key:1,2|b key:1,2"),
            ("a, b,,a, c x", "a x|b x|c x"),
            ("a,", "a"),
            (",", "topic: the line must begin with a topic's name."),
            ("a,b,c,d,e", "topic: at most 4 can be followed at once; \"e\" is one too many."),
        ] {
            assert_eq!(split_by_topic(typed).map_or_else(|problem| problem.answer, |lines| lines.join("|")), expected);
        }
    }
}
