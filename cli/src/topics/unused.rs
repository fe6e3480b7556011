//! `ottla topics unused`: lists the topics that show no sign of use, from what every Kafka cluster can tell.
//!
//! The protocol has the timestamps of records, and the members and offsets of groups. It has no time of a fetch, of a
//! commit or of a topic's creation. So each row names its doubts.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use anyhow::{Context, Result};
use ottla_client::admin::members::PartitionName;
use ottla_client::admin::partitions::RecordAge;
use ottla_client::{Admin, Edge, OffsetQuery, Topic};
use ottla_vocabulary::NodeId;
use serde_json::json;

use super::partitions;
use crate::output::{Output, Table};
use crate::print::print_error;
use crate::values;

const CAVEAT: &str = "\
note: ask before you delete. Kafka does not record reads, so this list misses consumers without a group, groups whose
offsets have expired, and groups that you may not see. Producers choose the timestamps, and an empty topic may be new.";

/// The names of the doubts, and their explanations.
const DOUBTS: [(&str, &str); 6] = [
    ("offsets", "a group has offsets, and the time of its last read is unknown"),
    ("emptied", "all records of a partition are gone, so the time of its last write is unknown"),
    ("untimed", "a partition was written, but its leader reports no timestamp"),
    ("offline", "a partition has no leader, so it was not checked"),
    ("compacted", "such topics hold state, as for a registry or Connect, and are often read without a group"),
    ("settings", "the topic's settings cannot be read, so it may be compacted"),
];

/// The traces that groups leave on topics.
#[derive(Default)]
struct Readers {
    /// The topics of which a member has a partition now.
    assigned: BTreeSet<String>,
    /// The groups that have offsets, by topic.
    committed: BTreeMap<String, BTreeSet<String>>,
}

/// Prints the topics that have no record younger than `period`, and that no member of a group reads.
pub(super) async fn run(admin: &mut Admin, period: Duration, output: Output) -> Result<()> {
    let mut readers = readers(admin).await?;
    let mut topics = admin.topics().await?;
    topics.retain(|topic| {
        !topic.is_internal && topic.name != ottla_audit::TOPIC && !readers.assigned.contains(&topic.name)
    });
    let mut since = values::ago(period);
    // Negative times have special meanings in ListOffsets.
    since.0 = since.0.max(0);
    let recent = admin.offsets(&led(&topics), OffsetQuery::Time(since)).await?;
    let written: BTreeSet<String> = recent.into_keys().map(|(topic, _)| topic).collect();
    topics.retain(|topic| !written.contains(&topic.name));

    let all = led(&topics);
    let starts = admin.offsets(&all, OffsetQuery::Edge(Edge::Beginning)).await?;
    let ends = admin.offsets(&all, OffsetQuery::Edge(Edge::End)).await?;
    let times = admin.record_times(&all, RecordAge::Newest).await?;
    let is_written = |name: &PartitionName| ends.get(name).is_none_or(|end| 0 < end.0);
    let is_empty = |name: &PartitionName| starts.get(name) == ends.get(name);
    let time_of = |name: &PartitionName| times.get(name).copied().flatten().filter(|_| !is_empty(name));
    let mut rows = Vec::new();
    let mut legend = BTreeSet::new();
    for topic in &topics {
        let own = led(std::slice::from_ref(topic));
        let groups = readers.committed.remove(&topic.name).unwrap_or_default();
        let config = admin.topic_config(&topic.name).await.unwrap_or_default();
        let policy = config.get("cleanup.policy").and_then(|entry| entry.value.as_deref());
        // These are in the order of `DOUBTS`.
        let applies = [
            !groups.is_empty(),
            own.iter().any(|name| is_written(name) && is_empty(name)),
            own.iter().any(|name| !is_empty(name) && time_of(name).is_none()),
            own.len() < topic.partitions.len(),
            policy.is_some_and(|policy| policy.contains("compact")),
            policy.is_none(),
        ];
        let doubts: Vec<_> =
            DOUBTS.into_iter().zip(applies).filter_map(|(doubt, is_so)| is_so.then_some(doubt)).collect();
        let names: Vec<&str> = doubts.iter().map(|(name, _)| *name).collect();
        let newest = own.iter().filter_map(time_of).max_by_key(|time| time.0);
        rows.push(json!([topic.name, newest.map(values::shown), groups, names]));
        legend.extend(doubts);
    }
    output.table(&Table::new("topic newest-record groups doubts", rows), "there are no unused topics");
    for (name, meaning) in legend {
        output.remark(&format!("{name}: {meaning}"));
    }
    if !topics.is_empty() {
        print_error(CAVEAT);
    }
    Ok(())
}

/// Fails if a group cannot be read, because its topics would look unused.
async fn readers(admin: &mut Admin) -> Result<Readers> {
    let mut readers = Readers::default();
    for id in admin.groups().await.context("cannot list the groups")?.into_keys() {
        let failed = || format!("cannot tell which topics group {id} reads");
        let Some(group) = admin.group(&id).await.with_context(failed)? else { continue };
        for (topic, _) in admin.offsets_of_group(&id, group.is_share()).await.with_context(failed)?.into_keys() {
            readers.committed.entry(topic).or_default().insert(id.clone());
        }
        readers.assigned.extend(group.members.into_iter().flat_map(|member| member.partitions).map(|(topic, _)| topic));
    }
    Ok(readers)
}

/// Returns the partitions that have a leader.
fn led(topics: &[Topic]) -> BTreeSet<PartitionName> {
    partitions(topics).filter(|(_, partition)| partition.leader != NodeId::NONE).map(|(name, _)| name).collect()
}
