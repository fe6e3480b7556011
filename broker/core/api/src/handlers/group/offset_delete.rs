//! OffsetDelete: deletes a group's committed offsets. Needs Delete on the group, and Read on each topic.

use std::sync::Arc;

use ottla_audit::Action;
use ottla_groups::request::Partition;
use ottla_groups::{Reply, Request};
use ottla_vocabulary::{GroupId, TopicId, Uuid};
use ottla_wire::offset_delete_response::{OffsetDeleteResponsePartition, OffsetDeleteResponseTopic};
use ottla_wire::{ErrorCode, OffsetDeleteRequest, OffsetDeleteResponse};

use super::offset_commit::{Offsets, Topic, code_at, codes};
use super::{GroupReply, may};
use crate::call::{Answered, Apis, Context, Encoded, Failure, Operation, Target, now};

pub(crate) fn handle(apis: &Arc<Apis>, context: &Context<'_>, request: &OffsetDeleteRequest<'_>) -> Answered {
    if let Err(code) = may(context, Operation::Delete, &request.group_id) {
        return answer(context, Vec::new(), Err(code)).map(now);
    }
    let mut read = Offsets::new(Ok(()), false);
    for topic in &request.topics {
        read.add(context, &topic.name, Uuid::ZERO, topic.partitions.iter().map(|one| (one.partition_index, ())));
    }
    context.ensure_decided()?;
    let wanted = read.accepted.into_iter().map(|(one, ())| Partition { topic_id: TopicId::default(), ..one });
    let (topics, wanted) = (read.topics, Vec::from_iter(wanted));
    let group = GroupId::new(&request.group_id);
    let targets = wanted.iter().map(|one| Target::partition(Some(&group), &one.topic, one.partition, None));
    let attempt = context.attempt(Action::DeleteOffsets, targets.collect());
    let request = Request::OffsetDelete { group: group.clone(), partitions: wanted };
    apis.call_group(context, &group, request, |context, reply| {
        attempt.finish(|position| code_at(&reply, position));
        answer(context, topics, reply)
    })
}

fn answer(context: &Context<'_>, topics: Vec<Topic>, reply: GroupReply) -> Result<Encoded, Failure> {
    let code = match reply {
        Ok(Reply::OffsetDelete(Ok(_))) => ErrorCode::None,
        _ => code_at(&reply, 0),
    };
    // A response with a top-level error lists no topics.
    let topics = codes(if code.is_none() { topics } else { Vec::new() }, reply).map(|topic| {
        let partitions = topic.partitions.iter();
        let partitions = partitions
            .map(|one| OffsetDeleteResponsePartition { partition_index: one.index.0, error_code: one.work.code() });
        OffsetDeleteResponseTopic { name: topic.name, partitions: partitions.collect() }
    });
    let topics = topics.collect();
    let throttle_time_ms = context.head.throttle();
    context.head.encode(&OffsetDeleteResponse { error_code: code.code(), throttle_time_ms, topics })
}
