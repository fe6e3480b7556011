//! CreatePartitions: adds partitions to topics. Needs Alter on each topic.

use std::borrow::Cow;

use ottla_controller::Controller;
use ottla_metadata::decide::Refusal;
use ottla_metadata::decide::create_partitions::decide_create_partitions;
use ottla_wire::create_partitions_response::CreatePartitionsTopicResult;
use ottla_wire::{CreatePartitionsRequest, CreatePartitionsResponse, ErrorCode};

use crate::call::{
    Context, Decided, Encoded, Failure, Head, Mutations, Operation, Resource, error_fields, millis, refusal_at, topics,
};

/// The first version in which a client over its mutation quota is refused.
const STRICT_QUOTA: i16 = 3;

pub(crate) fn handle(
    controller: &mut Controller,
    context: &Context<'_>,
    request: &CreatePartitionsRequest<'_>,
) -> Result<Decided, Failure> {
    let mut refused: Vec<(String, Refusal)> = Vec::new();
    let mut topics = Vec::new();
    for (topic, is_repeated) in topics::once_by_name(request.topics.iter(), |topic| topic.name.clone()) {
        if is_repeated {
            refused.push((topic.name.into_owned(), Refusal::new(ErrorCode::InvalidRequest, "Duplicate topic name.")));
        } else if context.allows(Operation::Alter, Resource::Topic(&topic.name)) {
            topics.push(topic);
        } else {
            refused.push((topic.name.into_owned(), Refusal::silent(ErrorCode::TopicAuthorizationFailed)));
        }
    }

    context.ensure_decided()?;
    let mut mutations = Mutations::of(context, STRICT_QUOTA);
    let decision = controller.decide(context.view.config, |cluster, random| {
        decide_create_partitions(cluster, &topics, request.validate_only, random, &mut |count| mutations.admit(count))
    });
    let results = decision.iter().flat_map(|decision| &decision.reply).flatten();
    let refusals = results.filter_map(|result| result.as_ref().err());
    controller.count_memory_refusal(refusals.map(|refusal| (refusal.code.code(), refusal.message.as_deref())));

    let head = mutations.head();
    let names: Vec<String> = topics.into_iter().map(|topic| topic.name.into_owned()).collect();
    let timeout = millis(request.timeout_ms);
    Decided::commit(controller, context, decision, timeout, move |decided| encode(head, &names, &refused, &decided))
}

/// Encodes the response. `decided` holds the result for each of `names`, or one refusal for all of them.
fn encode(
    head: Head,
    names: &[String],
    refused: &[(String, Refusal)],
    decided: &Result<Vec<Result<(), Refusal>>, Refusal>,
) -> Result<Encoded, Failure> {
    let result = |name: &str, refusal: Option<&Refusal>| {
        let (error_code, error_message) = error_fields(refusal);
        CreatePartitionsTopicResult { name: Cow::Owned(name.to_owned()), error_code, error_message }
    };
    let tried = names.iter().enumerate().map(|(place, name)| result(name, refusal_at(decided, place)));
    let untried = refused.iter().map(|(name, refusal)| result(name, Some(refusal)));
    let results = tried.chain(untried).collect();
    head.encode(&CreatePartitionsResponse { throttle_time_ms: head.throttle(), results })
}
