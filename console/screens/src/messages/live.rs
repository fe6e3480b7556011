//! The live tail: twice a second, a search through what was written since the last one, newest first.
//!
//! A round has a bound on its hits and its time. What it leaves is counted and never read, so neither memory nor the
//! delay grows on a busy topic. Several topics share the time, but each has its own readers, rights and masks.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::time::Duration;

use futures::stream;
use ottla_advice::messages::describe_live;
use ottla_console_cluster::{Call, Problem, Reply};
use ottla_search::{ANY_TIME, Cursor, Format, Line, LineError, Merge, Order, Ranges};
use tokio::time::{Instant, sleep_until, timeout_at};

use super::crew::Crew;
use super::plan;
use super::reader::END;
use super::search::{self, Head, Lead, Query, Step};
use super::shown::Row;
use super::slots::{self, Slot};

const ROUND_GAP: Duration = Duration::from_millis(500);
const ROUND_TIME_MAX: Duration = Duration::from_secs(2);
/// The hits of a round. The page keeps as many rows, so a burst that fits into its list is shown whole.
const ROUND_HITS_MAX: usize = 200;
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
    /// Has the next offset of each partition that has answered. Its `offsets_done` are those that were skipped.
    cursor: Cursor,
    /// The first round shows the newest of the older messages, and skipping the others is no loss.
    is_looking_back: bool,
    _slot: Slot,
}

pub(super) async fn route(call: &Call) -> Result<Reply, Problem> {
    let query: Query = call.json()?;
    let mut tails = Vec::new();
    for (index, line) in split_by_topic(&query.line)?.into_iter().enumerate() {
        let cursor = query.cursor.as_deref().map(|all| all.split(',').nth(index).unwrap_or_default());
        let slot = slots::take_for_tail(call).await.map_err(|problem| match index {
            0 => problem,
            _ => problem.with_remedy("Each topic counts as one. Follow fewer topics, here or in your other tabs."),
        })?;
        tails.push(Box::pin(Tail::open(call, &line, query.format, cursor, slot)).await?);
    }
    let head = Some(Head::new(call, &tails[0].plan, tails.iter().any(|tail| tail.plan.is_masked)));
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
            let excess = hits.drain(ROUND_HITS_MAX.min(hits.len())..).count() as u64;
            self.tails[0].skip(if self.head.is_none() { excess } else { 0 });
        }
        self.step(hits, problem)
    }

    fn step(&mut self, hits: Vec<Row>, problem: Option<Problem>) -> Step {
        let tails = &self.tails;
        let topics = Vec::from_iter(tails.iter().map(|tail| tail.plan.line.topic.as_str())).join(", ");
        let skipped = tails.iter().map(|tail| tail.cursor.offsets_done).fold(0, u64::saturating_add);
        let unchecked = tails.iter().map(|tail| tail.cursor.tally.unchecked).fold(0, u64::saturating_add);
        let (sentence, detail) = describe_live(&topics, tails[0].plan.line.is_filtered(), skipped, unchecked);
        let cursor = Some(Vec::from_iter(tails.iter().map(|tail| tail.cursor.to_string())).join(","));
        let lead = |line: &Line| Lead { label: format!("Search all of {}", line.topic), line: line.to_string() };
        let leads = tails.iter().filter(|_| 0 < skipped).map(|tail| lead(&tail.plan.line)).collect();
        Step { head: self.head.take(), hits, sentence, detail, cursor, problem, leads, ..Step::default() }
    }
}

impl Tail {
    async fn open(
        call: &Call,
        line: &str,
        format: Option<Format>,
        cursor: Option<&str>,
        slot: Slot,
    ) -> Result<Tail, Problem> {
        // These terms would hide the messages that are still to come.
        let line = Line { time: None, since: None, until: None, offsets: None, ..plan::parse_line(line)? };
        let (is_looking_back, cursor) = (cursor.is_none(), cursor.map(plan::parse_cursor).transpose()?);
        let (plan, filter, reader) = Box::pin(plan::prepare(call, line, format, cursor.as_ref())).await?;
        let crew = Crew::new(reader, search::rows(&plan, filter), Merge::new(Ranges::new(), Order::Newest, 0, None));
        let cursor =
            cursor.unwrap_or(Cursor { remaining: plan.ranges.clone(), ..Cursor::new(plan.topic_id, ANY_TIME) });
        Ok(Tail { call: call.clone(), plan, crew, cursor, is_looking_back, _slot: slot })
    }

    async fn round(&mut self, hits: &mut Vec<Row>, topic_count: usize) -> Result<(), Problem> {
        let (reader, mut failures) = (self.crew.reader(), BTreeMap::new());
        let (topic_id, count) = reader.describe().await?;
        if topic_id != self.cursor.topic_id {
            (self.cursor.topic_id, self.cursor.remaining) = (topic_id, Ranges::new());
        }
        let partitions = plan::partitions(&self.plan.line, count)?;
        let ends = reader.locate(&partitions, END, &mut failures).await;
        let next = |partition| self.cursor.remaining.get(partition).map_or(0, |unread| unread.start);
        let ranges = ends.iter().map(|(partition, end)| (*partition, next(partition)..*end));
        let ranges: Ranges = ranges.filter(|(_, range)| !range.is_empty()).collect();
        if !ranges.is_empty() {
            let _slot = slots::take(&self.call).await?;
            let deadline = Instant::now() + ROUND_TIME_MAX / topic_count as u32;
            self.crew.restart(Merge::new(ranges, Order::Newest, ROUND_HITS_MAX, None));
            while !self.crew.merge.is_over() && Instant::now() < deadline {
                drop(timeout_at(deadline, self.crew.advance(hits)).await);
            }
            self.skip(if self.is_looking_back { 0 } else { plan::count(&self.crew.merge.remaining()) });
            self.cursor.tally = self.cursor.tally + self.crew.merge.tally;
            failures.append(&mut self.crew.failures);
            self.crew.restart(Merge::new(Ranges::new(), Order::Newest, 0, None));
        }
        self.is_looking_back = false;
        self.cursor.remaining.extend(ends.into_iter().map(|(partition, end)| (partition, end..i64::MAX)));
        failures.into_values().try_for_each(Err)
    }

    fn skip(&mut self, count: u64) {
        self.cursor.offsets_done = self.cursor.offsets_done.saturating_add(count);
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
