//! AlterShareGroupOffsets: sets the start offsets of a share group without members, and forgets its delivery counts.
//! Needs Read on the group and on each topic.

use std::collections::BTreeMap;
use std::sync::Arc;

use ottla_audit::Action;
use ottla_groups::consumer::request::Refusal;
use ottla_groups::share::request::{Outcome, Request};
use ottla_vocabulary::{GroupId, Offset, PartitionIndex, TopicId};
use ottla_wire::alter_share_group_offsets_response::{
    AlterShareGroupOffsetsResponsePartition as ResponsePartition, AlterShareGroupOffsetsResponseTopic as ResponseTopic,
};
use ottla_wire::{AlterShareGroupOffsetsRequest, AlterShareGroupOffsetsResponse, ErrorCode};

use super::{check_change, error_fields, outcome};
use crate::call::{Answered, Apis, Context, Encoded, Failure, Operation, Target, Value, now, topics};

/// A topic of the request. Each partition has its error if it was refused before reaching the coordinator.
struct Topic {
    name: String,
    id: TopicId,
    partitions: Vec<(PartitionIndex, Option<Refusal>)>,
}

pub(crate) fn handle(apis: &Arc<Apis>, context: &Context<'_>, request: &AlterShareGroupOffsetsRequest<'_>) -> Answered {
    if let Err(code) = check_change(context, Operation::Read, &request.group_id) {
        return answer(context, Vec::new(), Err(code.into())).map(now);
    }
    let (mut asked, mut starts) = (Vec::new(), BTreeMap::new());
    for topic in &request.topics {
        let found = topics::of_name(context, Operation::Read, &topic.topic_name);
        let id = found.map(|found| found.id).unwrap_or_default();
        let partitions = topic.partitions.iter().map(|partition| {
            let (index, start) = (PartitionIndex(partition.partition_index), Offset(partition.start_offset));
            if let Err(code) = found.and_then(|found| topics::has_partition(found, index)) {
                return (index, Some(code.into()));
            }
            if start < Offset::NONE {
                let message = format!("StartOffset must be at least -1; got {}.", start.0);
                return (index, Some(Refusal::new(ErrorCode::InvalidRequest, message)));
            }
            starts.insert((id, index), start);
            (index, None)
        });
        asked.push(Topic { partitions: partitions.collect(), name: topic.topic_name.into_owned(), id });
    }
    context.ensure_decided()?;
    let group = GroupId::new(&request.group_id);
    let places: Vec<(TopicId, PartitionIndex)> = starts.keys().copied().collect();
    let targets = starts.iter().map(|((id, index), start)| {
        let topic = context.view.image.topics.get(*id).map(|topic| topic.name.clone());
        Target { group: Some(group.clone()), topic, index: Some(*index), value: Some(Value::Offset(*start)) }
    });
    let attempt = context.attempt(Action::SetOffsets, targets.collect());
    let reply = apis.call_share_group(context, &request.group_id, Request::AlterOffsets(starts));
    Ok(apis.answer_later(context, reply, move |context, reply| {
        let outcome = outcome(reply);
        attempt.finish(|position| match &outcome {
            Ok(codes) => codes.get(&places[position]).copied().unwrap_or(ErrorCode::UnknownServerError),
            Err(refusal) => refusal.code,
        });
        answer(context, asked, outcome)
    }))
}

fn answer(context: &Context<'_>, asked: Vec<Topic>, outcome: Result<Outcome, Refusal>) -> Result<Encoded, Failure> {
    let mut response =
        AlterShareGroupOffsetsResponse { throttle_time_ms: context.head.throttle(), ..Default::default() };
    match outcome {
        Ok(outcome) => response.responses = asked.into_iter().map(|topic| report(topic, &outcome)).collect(),
        Err(refusal) => (response.error_code, response.error_message) = error_fields(refusal),
    }
    context.head.encode(&response)
}

fn report(Topic { name, id, partitions }: Topic, outcome: &Outcome) -> ResponseTopic<'static> {
    let partitions = partitions.into_iter().map(|(index, refusal)| {
        let code = outcome.get(&(id, index)).copied().unwrap_or(ErrorCode::UnknownServerError);
        let (error_code, error_message) = error_fields(refusal.unwrap_or(code.into()));
        ResponsePartition { partition_index: index.0, error_code, error_message }
    });
    ResponseTopic { topic_name: name.into(), topic_id: id.0, partitions: partitions.collect() }
}
