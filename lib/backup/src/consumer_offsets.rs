//! Reads `__consumer_offsets`, because no request tells which transaction has made a commit, or whether a deleted topic had any.

use std::cell::Cell;
use std::collections::BTreeSet;
use std::ops::Range;

use anyhow::Result;
use ottla_archive::excerpt::{Entry, Excerpt};
use ottla_archive::manifest::{Commit, Log, Topic, Topics};
use ottla_archive::trash::Deleted;
use ottla_client::admin::members::PartitionName;
use ottla_client::admin::transactions::TransactionFilter;
use ottla_client::authorization::Operation;
use ottla_client::relay::Relay;
use ottla_client::wire::{GroupRecordKey, GroupRecordValue, Union};
use ottla_client::{Admin, Edge, Isolation, NodeId, OffsetQuery};
use ottla_records::{BatchView, Decompressor};

use crate::source::Source;
use crate::{Cluster, PARALLEL, now};

pub(crate) const TOPIC: &str = "__consumer_offsets";
/// Bounds the memory for a decompressed batch. A coordinator writes about a megabyte at most.
const RECORDS_BYTES_MAX: usize = 64 << 20;
/// The size of a fetch that searches for a topic's commits.
const FETCH_BYTES: usize = 1 << 20;
/// The states of a transactional id in which no marker is pending.
const COMPLETED_STATES: [&str; 4] = ["CompleteAbort", "CompleteCommit", "Empty", "Ongoing"];

/// Returns the offsets topic, unless it is missing or the user may not read it.
pub(crate) async fn topic(admin: &mut Admin) -> Result<Topics> {
    let rights = admin.topic_operations(&[TOPIC]).await?;
    let may_read = rights.get(TOPIC).is_some_and(|rights| rights.contains(Operation::Read));
    let found = if may_read { admin.topic(TOPIC).await? } else { None };
    Ok(Topics::from_iter(found.map(|topic| {
        let logs = vec![Log::default(); topic.partitions.len()];
        (topic.name, Topic { id: topic.id.to_string(), logs, ..Topic::default() })
    })))
}

/// Returns the producers that are known to have no pending markers. One that is missing can only cause repeats.
pub(crate) async fn completed_producers(admin: &mut Admin) -> BTreeSet<i64> {
    let listed = admin.transactions_by_broker(&TransactionFilter::default()).await.unwrap_or_default();
    let all = listed.values().flat_map(|ids| ids.values());
    let mut completed = BTreeSet::from_iter(all.clone().map(|one| one.producer_id.0));
    // A former coordinator may still list an earlier state.
    for pending in all.filter(|one| !COMPLETED_STATES.contains(&one.state.as_str())) {
        completed.remove(&pending.producer_id.0);
    }
    completed
}

/// Fills an excerpt from these offsets. Returns false if commits of transactions may have been removed from them.
pub(crate) async fn read(
    source: &mut Source<'_>,
    offsets: Range<i64>,
    completed: &BTreeSet<i64>,
    excerpt: &mut Excerpt,
) -> Result<bool> {
    // Behind a hanging transaction, the readable commits may be older than those that the coordinator has reported.
    if offsets.end < excerpt.settled {
        return Ok(true);
    }
    let mut transactional_groups = BTreeSet::new();
    let visit = |batch: &BatchView<'_>| {
        let header = batch.header();
        if header.attributes.is_control() {
            excerpt.completed.extend(completed.get(&header.producer_id.0));
            excerpt.entries.push(Entry::new(header, Vec::new()));
        } else if header.attributes.is_transactional() {
            let commits = commits(batch)?;
            transactional_groups.extend(commits.iter().map(|(group, _)| group.clone()));
            excerpt.entries.push(Entry::new(header, commits));
        } else if header.base_offset.0 < excerpt.settled {
            // An earlier transaction must not undo a reset of its group's offsets.
            let mut commits = commits(batch)?;
            commits.retain(|(group, _)| transactional_groups.contains(group));
            excerpt.entries.extend((!commits.is_empty()).then(|| Entry::new(header, commits)));
        }
        Ok(())
    };
    let scanned = source.scan(offsets, visit).await?;
    Ok(scanned.is_some_and(|log| log.gap_end == 0 || excerpt.entries.is_empty()))
}

/// Returns whether the coordinators that have saved nothing in the trash are proven to have had no offsets in the topic.
/// An offset leaves its commit in their logs, or the tombstone that the deletion has caused.
pub(crate) async fn lacks_no_offsets(cluster: &Cluster, admin: &mut Admin, deleted: &Deleted) -> Result<bool> {
    let (Some(missing), Some(topic)) = (deleted.missing_coordinators(), admin.topic(TOPIC).await?) else {
        return Ok(false);
    };
    let is_led = |number: &i32| topic.partitions.get(*number as usize).is_some_and(|one| one.leader != NodeId::NONE);
    if !missing.iter().all(is_led) {
        return Ok(false);
    }
    let tombstone_ms = admin.topic_config(TOPIC).await?.remove("delete.retention.ms").and_then(|entry| entry.value);
    let tombstone_ms: i64 = tombstone_ms.and_then(|text| text.parse().ok()).unwrap_or(0);
    let names = Vec::from_iter(missing.into_iter().map(|number| (TOPIC.to_owned(), number)));
    let ends = Box::pin(admin.offsets(&names, OffsetQuery::Edge(Edge::End))).await?;
    let topic_id = &topic.id.to_string();
    let is_proven = Cell::new(ends.len() == names.len());
    let work = async |relay: &mut Relay, (name, end): (&PartitionName, &ottla_client::Offset)| {
        let isolation = Isolation::ReadUncommitted;
        let mut source = Source { relay, name, topic_id, fetch_bytes_max: FETCH_BYTES, isolation };
        let visit = |batch: &BatchView<'_>| {
            let is_marker = batch.header().attributes.is_control();
            if !is_marker && commits(batch)?.iter().any(|(_, commit)| commit.topic == deleted.name) {
                is_proven.set(false);
            }
            Ok(())
        };
        let scanned = source.scan(0..end.0, visit).await?;
        let has_tombstones = now().saturating_sub(deleted.deleted_at) < tombstone_ms;
        if !scanned.is_some_and(|log| has_tombstones || (log.start == 0 && log.gap_end == 0)) {
            is_proven.set(false);
        }
        Ok(())
    };
    cluster.for_each(PARALLEL, ends.iter().take_while(|_| is_proven.get()), work).await?;
    Ok(is_proven.get())
}

/// Returns the commits in a batch, each with its group.
fn commits(batch: &BatchView<'_>) -> Result<Vec<(String, Commit)>> {
    let mut commits = Vec::new();
    for record in batch.records(&mut Decompressor::new(), RECORDS_BYTES_MAX)? {
        let record = record?;
        let Ok(key) = GroupRecordKey::from_bytes(record.key.unwrap_or_default()) else { continue };
        let kind = key.kind();
        let GroupRecordKey::OffsetCommit(key) = key else { continue };
        let mut commit = Commit { topic: key.topic.into(), partition: key.partition, offset: -1, ..Commit::default() };
        if let Some(bytes) = record.value
            && let GroupRecordValue::OffsetCommit(value) = GroupRecordValue::from_bytes(kind, bytes)?
        {
            commit.offset = value.offset;
            commit.metadata = value.metadata.into();
        }
        commits.push((key.group.into(), commit));
    }
    Ok(commits)
}
