//! The requests that commit and fetch a group's offsets, as members and administrators send them.

use std::collections::{BTreeMap, BTreeSet};

use ottla_vocabulary::Offset;
use ottla_wire::offset_commit_request::{OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use ottla_wire::offset_fetch_request::{OffsetFetchRequest, OffsetFetchRequestTopic};
use ottla_wire::{ErrorCode, OffsetCommitResponse, OffsetFetchResponse};

use super::Membership;
use crate::admin::check;
use crate::admin::groups::Commits;
use crate::admin::members::PartitionName;
use crate::connection::Answer;
use crate::consumer::{Offsets, by_topic, numbers_by_topic};
use crate::error::ClientError;

/// The last version that names topics; later ones have ids. Every broker serves it.
pub(crate) const COMMIT_VERSION: i16 = 9;
/// The last version that asks for a single group. Every broker serves it.
pub(crate) const FETCH_VERSION: i16 = 7;

/// Returns the request that commits offsets.
pub(crate) fn commit<'a>(membership: &Membership, offsets: &'a Offsets) -> OffsetCommitRequest<'a> {
    commit_each(membership, offsets, |offset| (offset, String::new()))
}

/// Returns the request that commits an offset and its metadata for each entry.
pub(crate) fn commit_each<'a, T: Clone>(
    membership: &Membership,
    entries: &'a BTreeMap<PartitionName, T>,
    offset_and_metadata: impl Fn(T) -> (Offset, String),
) -> OffsetCommitRequest<'a> {
    let topics = by_topic(entries).into_iter().map(|(topic, partitions)| {
        let partitions = partitions.into_iter().map(|(partition_index, entry)| {
            let (offset, metadata) = offset_and_metadata(entry);
            OffsetCommitRequestPartition {
                partition_index,
                committed_offset: offset.0,
                committed_metadata: Some(metadata.into()),
                ..OffsetCommitRequestPartition::default()
            }
        });
        OffsetCommitRequestTopic { name: topic.into(), partitions: partitions.collect(), ..Default::default() }
    });
    OffsetCommitRequest {
        group_id: membership.group.clone().into(),
        generation_id_or_member_epoch: membership.generation,
        member_id: membership.member_id.clone().into(),
        topics: topics.collect(),
        ..OffsetCommitRequest::default()
    }
}

/// Parses an OffsetCommit response. Deleted topics are ignored.
pub(crate) fn read_committed(answer: &Answer<'_>) -> Result<(), ClientError> {
    let response: OffsetCommitResponse<'_> = answer.read()?;
    for topic in &response.topics {
        let codes = topic.partitions.iter().map(|partition| partition.error_code);
        let mut codes = codes.filter(|code| ErrorCode::from(*code) != ErrorCode::UnknownTopicOrPartition);
        codes.try_for_each(|code| check("OffsetCommit", code, None))?;
    }
    Ok(())
}

/// Returns the request for a member's start offsets. The broker rejects it while an open transaction may still change
/// them (KIP-447).
pub(crate) fn fetch_stable<'a>(group: &str, partitions: &'a BTreeSet<PartitionName>) -> OffsetFetchRequest<'a> {
    let topics = numbers_by_topic(partitions).into_iter();
    let topics = topics
        .map(|(topic, numbers)| OffsetFetchRequestTopic { name: topic.into(), partition_indexes: numbers.into() });
    OffsetFetchRequest { topics: Some(topics.collect()), require_stable: true, ..fetch_all(group) }
}

/// Returns the request for all committed offsets of a group.
pub(crate) fn fetch_all<'a>(group: &str) -> OffsetFetchRequest<'a> {
    OffsetFetchRequest { group_id: group.to_owned().into(), topics: None, ..OffsetFetchRequest::default() }
}

/// Parses an OffsetFetch response, omitting partitions without a committed offset.
pub(crate) fn read_fetched(answer: &Answer<'_>) -> Result<Offsets, ClientError> {
    Ok(read_commits(answer)?.into_iter().map(|(name, (offset, _))| (name, offset)).collect())
}

/// Like [`read_fetched`], with each offset's metadata.
pub(crate) fn read_commits(answer: &Answer<'_>) -> Result<Commits, ClientError> {
    commits_in(&answer.read()?)
}

/// Like [`read_commits`], for a decoded response.
pub(crate) fn commits_in(response: &OffsetFetchResponse<'_>) -> Result<Commits, ClientError> {
    check("OffsetFetch", response.error_code, None)?;
    let mut offsets = Commits::new();
    for topic in &response.topics {
        for partition in &topic.partitions {
            check("OffsetFetch", partition.error_code, None)?;
            if 0 <= partition.committed_offset {
                let commit = (Offset(partition.committed_offset), partition.metadata.unwrap_or_default().into_owned());
                offsets.insert((topic.name.to_string(), partition.partition_index), commit);
            }
        }
    }
    Ok(offsets)
}
