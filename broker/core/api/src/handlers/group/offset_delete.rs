//! OffsetDelete: deletes a group's committed offsets. Needs Delete on the group, and Read on each topic.

use std::sync::Arc;

use ottla_audit::Action;
use ottla_groups::request::Partition;
use ottla_groups::{Reply, Request};
use ottla_vocabulary::{GroupId, PartitionIndex, TopicId};
use ottla_wire::offset_delete_response::{OffsetDeleteResponsePartition, OffsetDeleteResponseTopic};
use ottla_wire::{ErrorCode, OffsetDeleteRequest, OffsetDeleteResponse};

use super::offset_commit::code_at;
use super::{GroupReply, may};
use crate::call::topics::{has_partition, of_name};
use crate::call::{Answered, Apis, Context, Encoded, Failure, Operation, Target, now};

/// The request's topics, with the errors that are known without the coordinator.
type Topics = Vec<(String, Vec<(PartitionIndex, Option<ErrorCode>)>)>;

pub(crate) fn handle(apis: &Arc<Apis>, context: &Context<'_>, request: &OffsetDeleteRequest<'_>) -> Answered {
    if let Err(code) = may(context, Operation::Delete, &request.group_id) {
        return answer(context, Topics::new(), Err(code)).map(now);
    }
    let (mut topics, mut wanted) = (Topics::new(), Vec::new());
    for topic in &request.topics {
        let found = of_name(context, Operation::Read, &topic.name);
        let mut partitions = Vec::with_capacity(topic.partitions.len());
        for partition in &topic.partitions {
            let index = PartitionIndex(partition.partition_index);
            let known = found.and_then(|topic| has_partition(topic, index).map(|()| topic));
            partitions.push((index, known.err()));
            if let Ok(topic) = known {
                wanted.push(Partition { topic: topic.name.clone(), topic_id: TopicId::default(), partition: index });
            }
        }
        topics.push((topic.name.into_owned(), partitions));
    }
    context.ensure_decided()?;
    let group = GroupId::new(&request.group_id);
    let targets = wanted.iter().map(|one| Target::partition(Some(&group), &one.topic, one.partition, None));
    let attempt = context.attempt(Action::DeleteOffsets, targets.collect());
    let request = Request::OffsetDelete { group: group.clone(), partitions: wanted };
    apis.call_group(context, &group, request, |context, reply| {
        attempt.finish(|position| code_at(&reply, position));
        answer(context, topics, reply)
    })
}

fn answer(context: &Context<'_>, topics: Topics, reply: GroupReply) -> Result<Encoded, Failure> {
    let (code, answers) = match reply {
        Ok(Reply::OffsetDelete(Ok(answers))) => (ErrorCode::None, answers),
        Ok(Reply::OffsetDelete(Err(code))) | Err(code) => (code, Vec::new()),
        Ok(_) => (ErrorCode::UnknownServerError, Vec::new()),
    };
    let mut codes = answers.into_iter().map(|(_, code)| code);
    // A response with a top-level error lists no topics.
    let topics = topics.into_iter().filter(|(_, partitions)| code == ErrorCode::None && !partitions.is_empty());
    let topics = topics.map(|(name, partitions)| {
        let partitions = partitions.into_iter().map(|(index, refusal)| {
            let code = refusal.unwrap_or_else(|| codes.next().unwrap_or(ErrorCode::UnknownServerError));
            OffsetDeleteResponsePartition { partition_index: index.0, error_code: code.code() }
        });
        OffsetDeleteResponseTopic { name: name.into(), partitions: partitions.collect() }
    });
    let topics = topics.collect();
    let throttle_time_ms = context.head.throttle();
    context.head.encode(&OffsetDeleteResponse { error_code: code.code(), throttle_time_ms, topics })
}
