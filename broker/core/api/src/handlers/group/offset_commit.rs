//! OffsetCommit: stores a group's offsets. Needs Read on the group and on each topic.

use std::sync::Arc;

use ottla_audit::Action;
use ottla_groups::request::{Commit, Identity, OffsetCommit, Partition};
use ottla_groups::{Reply, Request};
use ottla_vocabulary::{Duration, GroupId, LeaderEpoch, MemberId, Offset, TopicId, Uuid};
use ottla_wire::offset_commit_response::{OffsetCommitResponsePartition, OffsetCommitResponseTopic};
use ottla_wire::{ErrorCode, OffsetCommitRequest, OffsetCommitResponse};

use super::{GroupReply, may};
use crate::call::topics::{of_id, of_name};
use crate::call::{Answered, Apis, Context, Encoded, Failure, Job, Operation, Target, TopicWork, now};

/// The first version that identifies topics by id.
const BY_ID: i16 = 10;
/// The first version that knows GROUP_ID_NOT_FOUND.
const GROUP_NOT_FOUND: i16 = 9;

/// A topic of the request, with the errors that are known without the coordinator. For the other partitions, the
/// coordinator replies in the same order.
pub(crate) type Topic = TopicWork<'static, Job<()>>;

/// The offsets that a request commits or deletes, while they are read and checked. `T` is the value for each.
pub(crate) struct Offsets<T> {
    /// The reason why all are refused, if any.
    allowed: Result<(), ErrorCode>,
    /// Whether topics are identified by id.
    by_id: bool,
    /// The topics for the answer.
    pub(crate) topics: Vec<Topic>,
    /// The offsets for the coordinator.
    pub(crate) accepted: Vec<(Partition, T)>,
}

impl<T> Offsets<T> {
    pub(crate) fn new(allowed: Result<(), ErrorCode>, by_id: bool) -> Offsets<T> {
        Offsets { allowed, by_id, topics: Vec::new(), accepted: Vec::new() }
    }

    /// Adds the offsets of one topic.
    pub(crate) fn add(&mut self, context: &Context<'_>, name: &str, id: Uuid, values: impl Iterator<Item = (i32, T)>) {
        let found = self.allowed.and_then(|()| match self.by_id {
            true => of_id(context, Operation::Read, TopicId(id)),
            false => of_name(context, Operation::Read, name),
        });
        let checked = TopicWork::of(name.to_owned().into(), found, values, |topic, partition, value| {
            self.accepted.push((Partition { topic: topic.name.clone(), topic_id: topic.id, partition }, value));
            Ok(())
        });
        // The response repeats the id that the client has sent.
        self.topics.push(TopicWork { id: TopicId(id), ..checked });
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
            (partition.partition_index, commit)
        });
        read.add(context, &topic.name, topic.topic_id, commits);
    }
    context.ensure_decided()?;
    let (topics, offsets) = (read.topics, read.accepted);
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
        // A negative value selects the broker's default.
        retention: u64::try_from(request.retention_time_ms).ok().map(Duration::from_millis),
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

/// Returns the topics that have partitions, with the code of each partition.
pub(crate) fn codes(topics: Vec<Topic>, reply: GroupReply) -> impl Iterator<Item = TopicWork<'static, ErrorCode>> {
    let mut count = 0;
    let mut replied = move || {
        count += 1;
        code_at(&reply, count - 1)
    };
    let topics = topics.into_iter().filter(|topic| !topic.partitions.is_empty());
    topics.map(move |topic| topic.map(|_, _, job| job.err().unwrap_or_else(&mut replied)))
}

fn answer(context: &Context<'_>, topics: Vec<Topic>, reply: GroupReply) -> Result<Encoded, Failure> {
    let topics = codes(topics, reply).map(|TopicWork { name, id, partitions }| {
        let partitions = partitions.iter();
        let partitions = partitions
            .map(|one| OffsetCommitResponsePartition { partition_index: one.index.0, error_code: one.work.code() });
        OffsetCommitResponseTopic { name, topic_id: id.0, partitions: partitions.collect() }
    });
    let topics = topics.collect();
    context.head.encode(&OffsetCommitResponse { throttle_time_ms: context.head.throttle(), topics })
}
