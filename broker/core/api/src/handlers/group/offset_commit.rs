//! OffsetCommit: stores a group's offsets. Needs Read on the group and on each topic.

use std::sync::Arc;

use ottla_audit::Action;
use ottla_groups::request::{Commit, Identity, OffsetCommit, Partition};
use ottla_groups::{Reply, Request};
use ottla_vocabulary::{Duration, GroupId, LeaderEpoch, MemberId, Offset, PartitionIndex, TopicId, Uuid};
use ottla_wire::offset_commit_response::{OffsetCommitResponsePartition, OffsetCommitResponseTopic};
use ottla_wire::{ErrorCode, OffsetCommitRequest, OffsetCommitResponse};

use super::{GroupReply, may};
use crate::call::topics::{has_partition, of_id, of_name};
use crate::call::{Answered, Apis, Context, Encoded, Failure, Operation, Target, now};

/// The first version that identifies topics by id.
const BY_ID: i16 = 10;
/// The first version that knows GROUP_ID_NOT_FOUND.
const GROUP_NOT_FOUND: i16 = 9;

/// A topic of the request, with the errors that are known without the coordinator.
#[derive(Clone, Debug)]
pub(crate) struct Topic {
    name: String,
    id: Uuid,
    /// Each partition with its error. For those without one, the coordinator replies in the same order.
    partitions: Vec<(PartitionIndex, Option<ErrorCode>)>,
}

/// The offsets of an OffsetCommit or a TxnOffsetCommit, while they are read and checked.
pub(crate) struct Offsets {
    /// The reason why all are refused, if any.
    allowed: Result<(), ErrorCode>,
    /// Whether topics are identified by id.
    by_id: bool,
    topics: Vec<Topic>,
    accepted: Vec<(Partition, Commit)>,
}

impl Offsets {
    pub(crate) fn new(allowed: Result<(), ErrorCode>, by_id: bool) -> Offsets {
        Offsets { allowed, by_id, topics: Vec::new(), accepted: Vec::new() }
    }

    /// Adds the offsets of one topic.
    pub(crate) fn add(
        &mut self,
        context: &Context<'_>,
        name: &str,
        id: TopicId,
        commits: impl ExactSizeIterator<Item = (PartitionIndex, Commit)>,
    ) {
        let found = self.allowed.and_then(|()| match self.by_id {
            true => of_id(context, Operation::Read, id),
            false => of_name(context, Operation::Read, name),
        });
        let mut partitions = Vec::with_capacity(commits.len());
        for (index, commit) in commits {
            let known = found.and_then(|topic| has_partition(topic, index).map(|()| topic));
            partitions.push((index, known.err()));
            if let Ok(topic) = known {
                let partition = Partition { topic: topic.name.clone(), topic_id: topic.id, partition: index };
                self.accepted.push((partition, commit));
            }
        }
        self.topics.push(Topic { name: name.to_owned(), id: id.0, partitions });
    }

    /// Returns the topics for the answer, and the offsets for the coordinator.
    pub(crate) fn finish(self) -> (Vec<Topic>, Vec<(Partition, Commit)>) {
        (self.topics, self.accepted)
    }
}

pub(crate) fn handle(apis: &Arc<Apis>, context: &Context<'_>, request: &OffsetCommitRequest<'_>) -> Answered {
    let mut read = Offsets::new(may(context, Operation::Read, &request.group_id), BY_ID <= context.version());
    for topic in &request.topics {
        let commits = topic.partitions.iter().map(|partition| {
            let commit = Commit {
                offset: Offset(partition.committed_offset),
                leader_epoch: LeaderEpoch(partition.committed_leader_epoch),
                metadata: partition.committed_metadata.unwrap_or_default().into_owned(),
            };
            (PartitionIndex(partition.partition_index), commit)
        });
        read.add(context, &topic.name, TopicId(topic.topic_id), commits);
    }
    context.ensure_decided()?;
    let (topics, offsets) = read.finish();
    if offsets.is_empty() {
        return answer(context, topics, Ok(Reply::OffsetCommit(Vec::new()))).map(now);
    }
    let group = GroupId::new(&request.group_id);
    // A commit from outside the group is how tools reset offsets.
    let attempt = (request.generation_id_or_member_epoch < 0).then(|| {
        let targets = offsets
            .iter()
            .map(|(one, commit)| Target::partition(Some(&group), &one.topic, one.partition, Some(commit.offset)));
        context.attempt(Action::SetOffsets, targets.collect())
    });
    let commit = OffsetCommit {
        who: Identity {
            group: group.clone(),
            member: MemberId::new(&request.member_id),
            instance: request.group_instance_id.as_deref().map(str::to_owned),
            generation: request.generation_id_or_member_epoch,
        },
        retention: retention(request.retention_time_ms),
        knows_group_not_found: GROUP_NOT_FOUND <= context.version(),
        is_transactional: false,
        offsets,
    };
    apis.call_group(context, &group, Request::OffsetCommit(commit), |context, reply| {
        if let Some(attempt) = attempt {
            attempt.finish(|position| code_at(&reply, position));
        }
        answer(context, topics, reply)
    })
}

/// Returns the result for one of the offsets that the coordinator was asked to commit or delete.
pub(super) fn code_at(reply: &GroupReply, position: usize) -> ErrorCode {
    let code = match reply {
        Ok(Reply::OffsetCommit(answers)) => answers.get(position).map(|(_, code)| *code),
        Ok(Reply::OffsetDelete(Ok(answers))) => answers.get(position).map(|(_, code)| *code),
        Ok(Reply::OffsetDelete(Err(code))) | Err(code) => Some(*code),
        Ok(_) => None,
    };
    code.unwrap_or(ErrorCode::UnknownServerError)
}

/// Returns how long to retain the offsets. A negative value selects the broker's default.
fn retention(millis: i64) -> Option<Duration> {
    u64::try_from(millis).ok().map(Duration::from_millis)
}

/// Returns the name and the id of each topic, and the code of each of its partitions.
pub(crate) fn codes(
    topics: Vec<Topic>,
    reply: GroupReply,
) -> impl Iterator<Item = (String, Uuid, Vec<(PartitionIndex, ErrorCode)>)> {
    let (mut codes, otherwise) = match reply {
        Ok(Reply::OffsetCommit(answers)) => (answers.into_iter(), ErrorCode::UnknownServerError),
        Ok(_) => (Vec::new().into_iter(), ErrorCode::UnknownServerError),
        Err(code) => (Vec::new().into_iter(), code),
    };
    topics.into_iter().filter(|topic| !topic.partitions.is_empty()).map(move |topic| {
        let partitions = topic.partitions.into_iter().map(|(index, refusal)| {
            (index, refusal.unwrap_or_else(|| codes.next().map_or(otherwise, |(_, code)| code)))
        });
        (topic.name, topic.id, partitions.collect())
    })
}

fn answer(context: &Context<'_>, topics: Vec<Topic>, reply: GroupReply) -> Result<Encoded, Failure> {
    let topics = codes(topics, reply).map(|(name, topic_id, codes)| {
        let partitions = codes
            .into_iter()
            .map(|(index, code)| OffsetCommitResponsePartition { partition_index: index.0, error_code: code.code() });
        OffsetCommitResponseTopic { name: name.into(), topic_id, partitions: partitions.collect() }
    });
    let topics = topics.collect();
    context.head.encode(&OffsetCommitResponse { throttle_time_ms: context.head.throttle(), topics })
}
