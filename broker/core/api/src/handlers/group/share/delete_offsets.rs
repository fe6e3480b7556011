//! DeleteShareGroupOffsets: deletes the state that a share group without members has for some topics. Needs Delete on
//! the group, and Read on each topic.

use std::collections::BTreeMap;
use std::sync::Arc;

use ottla_audit::Action;
use ottla_groups::consumer::request::Refusal;
use ottla_groups::share::request::{Outcome, Request};
use ottla_vocabulary::{GroupId, PartitionIndex, TopicId, Uuid};
use ottla_wire::delete_share_group_offsets_response::DeleteShareGroupOffsetsResponseTopic as ResponseTopic;
use ottla_wire::{Array, DeleteShareGroupOffsetsRequest, DeleteShareGroupOffsetsResponse, ErrorCode};

use super::{check_change, error_fields, outcome};
use crate::call::{Answered, Apis, Context, Encoded, Failure, Operation, Target, now, topics};

/// The name of a requested topic, and its id or why it was refused.
type Topic = (String, Result<TopicId, ErrorCode>);

pub(crate) fn handle(
    apis: &Arc<Apis>,
    context: &Context<'_>,
    request: &DeleteShareGroupOffsetsRequest<'_>,
) -> Answered {
    if let Err(code) = check_change(context, Operation::Delete, &request.group_id) {
        return answer(context, Vec::new(), Err(code.into())).map(now);
    }
    let find = |name: &str| (name.to_owned(), topics::of_name(context, Operation::Read, name).map(|found| found.id));
    let asked: Vec<Topic> = request.topics.iter().map(|topic| find(&topic.topic_name)).collect();
    context.ensure_decided()?;
    let ids: Vec<TopicId> = asked.iter().filter_map(|(_, id)| id.ok()).collect();
    let group = GroupId::new(&request.group_id);
    let targets = ids.iter().map(|id| {
        let topic = context.view.image.topics.get(*id).map(|topic| topic.name.clone());
        Target { group: Some(group.clone()), topic, ..Target::default() }
    });
    let attempt = context.attempt(Action::DeleteOffsets, targets.collect());
    let reply =
        apis.call_share_group(context, &request.group_id, Request::DeleteOffsets(ids.iter().copied().collect()));
    Ok(apis.answer_later(context, reply, move |context, reply| {
        let outcome = outcome(reply);
        attempt.finish(|position| match &outcome {
            Ok(codes) => first_code(codes, ids[position]),
            Err(refusal) => refusal.code,
        });
        answer(context, asked, outcome)
    }))
}

/// Returns the result of a topic's first partition that has state.
fn first_code(outcome: &Outcome, topic: TopicId) -> ErrorCode {
    let first = outcome.range((topic, PartitionIndex(0))..=(topic, PartitionIndex(i32::MAX))).next();
    first.map_or(ErrorCode::UnknownTopicOrPartition, |(_, code)| *code)
}

fn answer(context: &Context<'_>, asked: Vec<Topic>, outcome: Result<Outcome, Refusal>) -> Result<Encoded, Failure> {
    let mut response =
        DeleteShareGroupOffsetsResponse { throttle_time_ms: context.head.throttle(), ..Default::default() };
    match outcome {
        Ok(outcome) => response.responses = report(asked, outcome),
        Err(refusal) => (response.error_code, response.error_message) = error_fields(refusal),
    }
    context.head.encode(&response)
}

/// Reports for each topic the first error of its partitions.
fn report(asked: Vec<Topic>, outcome: Outcome) -> Array<'static, ResponseTopic<'static>> {
    let mut codes = BTreeMap::new();
    for ((topic, _), code) in outcome {
        if codes.get(&topic).is_none_or(|first| *first == ErrorCode::None) {
            codes.insert(topic, code);
        }
    }
    let topics = asked.into_iter().map(|(name, id)| {
        let (topic_id, (error_code, error_message)) = match id.map(|id| codes.get_key_value(&id)) {
            Ok(Some((id, code))) => (id.0, error_fields(*code)),
            Ok(None) => {
                let message = "There is no offset information to delete.";
                (Uuid::ZERO, error_fields(Refusal::new(ErrorCode::UnknownTopicOrPartition, message)))
            }
            Err(code) => (Uuid::ZERO, error_fields(code)),
        };
        ResponseTopic { topic_name: name.into(), topic_id, error_code, error_message }
    });
    topics.collect()
}
