//! The page of one topic, and the window into its partitions.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use ottla_advice::topics::{Headline, inspect_topic};
use ottla_console_cluster::image::{Direction, Topic, Trouble};
use ottla_console_cluster::{
    Call, Exact, Finding, Freshness, Operation, Problem, Refusal, Reply, Series, Time, View, now,
};
use ottla_vocabulary::NodeId;
use serde::Serialize;
use ts_rs::TS;

use super::draft;
use super::logs::{self, PAGE_WAIT};

/// The readers that a page lists. The screen Groups has the rest.
const READERS_MAX: usize = 50;

/// The answer to `topics/<name>`.
#[derive(Debug, Serialize, TS)]
#[serde(rename_all = "camelCase")]
pub(super) struct TopicPage {
    opening: Headline,
    findings: Vec<Finding>,
    name: String,
    id: String,
    partitions: usize,
    troubled_partitions: usize,
    replication_factor: usize,
    /// The offsets between the starts and the ends of its logs.
    messages: Option<Exact>,
    is_compacted: bool,
    /// The size of one copy.
    bytes: Option<Exact>,
    /// The size of all replicas.
    stored_bytes: Option<Exact>,
    messages_per_second: Option<f64>,
    bytes_per_second: Option<f64>,
    oldest: Option<Time>,
    /// The messages per second of the last hour.
    history: Option<Series>,
    /// The readers that are furthest behind.
    readers: Vec<ReaderRow>,
    more_readers: usize,
    /// Its KafkaTopic, if the operator enforces one.
    resource: Option<TopicResource>,
    refusals: TopicRefusals,
    freshness: Freshness,
}

#[derive(Debug, Serialize, TS)]
#[serde(rename_all = "camelCase")]
struct ReaderRow {
    group: String,
    has_members: bool,
    messages: Option<Exact>,
    seconds_behind: Option<f64>,
    direction: Direction,
}

#[derive(Debug, Serialize, TS)]
struct TopicResource {
    namespace: String,
    name: String,
    /// The tool that writes it, as a phrase that fits after "managed by".
    owner: Option<String>,
    /// The reason why the operator cannot apply it.
    trouble: Option<String>,
}

/// The reasons why actions are not available, as far as they are known before a preview.
#[derive(Debug, Serialize, TS)]
struct TopicRefusals {
    settings: Option<Refusal>,
    partitions: Option<Refusal>,
    delete: Option<Refusal>,
}

/// A row of `topics/<name>/partitions`.
#[derive(Debug, Serialize, TS)]
#[serde(rename_all = "camelCase")]
pub(super) struct PartitionRow {
    number: i32,
    trouble: Option<Trouble>,
    is_moving: bool,
    leader: Option<i32>,
    replicas: Vec<i32>,
    in_sync: Vec<i32>,
    start: Option<Exact>,
    end: Option<Exact>,
    bytes: Option<Exact>,
}

pub(super) async fn page(call: &Call, name: &str) -> Result<Reply, Problem> {
    let view = call.view_with_topic(name).await?;
    let topic = view.topic(name)?;
    let usage = logs::usage(call, &view, topic, PAGE_WAIT).await;
    let mut facts = view.facts();
    if let ottla_advice::Observed::Known(topics) = &mut facts.topics {
        topics.value.retain(|other, _| other == name);
    }
    let (headline, report) = inspect_topic(&facts, &usage, now());
    let (size, allowed) = (view.size(topic), view.operations(topic));
    let refusal = |needed| Refusal::of_right(allowed, needed, &format!("topic {name}"));
    let resource = draft::resource(call, name).map(|resource| TopicResource {
        namespace: resource.namespace.clone(),
        name: resource.name.clone(),
        owner: resource.owner.as_ref().map(ToString::to_string),
        // The message may quote settings.
        trouble: resource.trouble().filter(|_| allowed.contains(Operation::DescribeConfigs)),
    });
    Ok(Reply::json(&TopicPage {
        opening: headline,
        findings: report.findings,
        name: name.to_owned(),
        id: topic.id.to_string(),
        partitions: topic.partitions.len(),
        troubled_partitions: view.troubles(topic).count(),
        replication_factor: topic.replication_factor(),
        messages: usage.messages.map(Exact::from),
        is_compacted: usage.is_compacted,
        bytes: size.map(|size| size.bytes.into()),
        stored_bytes: size.map(|size| size.stored_bytes.into()),
        // The rate lacks the partitions whose leaders do not answer.
        messages_per_second: usage.messages.and(topic.messages_per_second),
        bytes_per_second: size.map(|size| size.bytes_per_second),
        oldest: usage.oldest.map(Time::from),
        history: view.topic_history(topic),
        readers: readers(&view, topic),
        more_readers: usage.readers.len().saturating_sub(READERS_MAX),
        resource,
        refusals: TopicRefusals {
            settings: refusal(Operation::AlterConfigs),
            partitions: refusal(Operation::Alter),
            delete: refusal(Operation::Delete),
        },
        freshness: view.freshness(),
    }))
}

/// Answers from the image alone, so that scrolling never waits for a broker.
pub(super) async fn partitions(call: &Call, name: &str) -> Result<Reply, Problem> {
    let (view, window) =
        (call.view_with_topic(name).await?, call.window(&["state", "number", "leader", "end", "size"])?);
    let topic = view.topic(name)?;
    let troubles: BTreeMap<i32, Trouble> = view.troubles(topic).collect();
    let all: Vec<_> = (0_i32..).zip(&topic.partitions).collect();
    let page = match window.sort {
        "number" => window.page_by_key(all, |(number, _)| *number),
        "leader" => window.page_by_key(all, |(_, one)| one.placement.leader),
        "end" => window.page_by_key(all, |(_, one)| one.end()),
        "size" => window.page_by_key(all, |(_, one)| view.partition_bytes(topic, one)),
        _ => window.page_by_key(all, |(number, _)| Reverse(troubles.get(number).copied())),
    };
    let ids = |nodes: &[NodeId]| nodes.iter().map(|node| node.0).collect();
    Ok(Reply::json(&page.map(|(number, one)| PartitionRow {
        number,
        trouble: troubles.get(&number).copied(),
        is_moving: view.reassignments().is_some_and(|moves| moves.contains_key(&(name.to_owned(), number))),
        leader: one.placement.leader.map(|node| node.0),
        replicas: ids(&one.placement.replicas),
        in_sync: ids(&one.placement.in_sync),
        start: one.start().map(Exact::from),
        end: one.end().map(Exact::from),
        bytes: view.partition_bytes(topic, one).map(Exact::from),
    })))
}

fn readers(view: &View, topic: &Topic) -> Vec<ReaderRow> {
    let mut readers: Vec<_> = view.readers(topic).collect();
    readers.sort_by_key(|(_, reading)| Reverse(Some(reading.lag.time).filter(|_| reading.lag.is_behind())));
    let rows = readers.into_iter().take(READERS_MAX).map(|(group, reading)| ReaderRow {
        group: group.id.to_string(),
        has_members: group.has_members(),
        messages: reading.lag.messages.map(Exact::from),
        seconds_behind: reading.lag.time.map(|time| time.as_secs_f64()),
        direction: reading.lag.direction,
    });
    rows.collect()
}
