//! DeleteTopics, by name or (from version 6 on) by id. Needs Delete on the cluster or on each topic. Without the
//! cluster right, deleting by name or learning a topic's name also needs Describe on the topic.

use std::borrow::Cow;
use std::collections::BTreeMap;

use ottla_controller::Controller;
use ottla_metadata::Image;
use ottla_metadata::decide::Refusal;
use ottla_metadata::decide::delete_topics::decide_delete_topics;
use ottla_vocabulary::{TopicId, Uuid};
use ottla_wire::delete_topics_response::DeletableTopicResult;
use ottla_wire::{DeleteTopicsRequest, DeleteTopicsResponse, ErrorCode};

use crate::call::{Context, Decided, Encoded, Failure, Head, Mutations, Operation, Resource, millis};

/// The first version in which a client over its mutation quota is refused.
const STRICT_QUOTA: i16 = 5;

/// One requested topic, as the response may show it.
#[derive(Clone, Debug)]
struct Named {
    /// Its name, if the client may see it.
    name: Option<String>,
    /// Its id.
    id: TopicId,
    /// Why it is refused without a decision by the controller.
    refusal: Option<Refusal>,
}

pub(crate) fn handle(
    controller: &mut Controller,
    context: &Context<'_>,
    request: &DeleteTopicsRequest<'_>,
) -> Result<Decided, Failure> {
    // The node's own image may lag behind the controller's, and a client takes "unknown topic" for "deleted".
    let topics = controller.decide(context.view.config, |cluster, _| resolve(context, cluster.image, request));
    let mut topics = topics.ok_or(Failure::NoController)?;
    let ids: Vec<TopicId> = topics.iter().filter(|topic| topic.refusal.is_none()).map(|topic| topic.id).collect();
    context.ensure_decided()?;
    let mut mutations = Mutations::of(context, STRICT_QUOTA);
    let decision = controller.decide(context.view.config, |cluster, _| {
        decide_delete_topics(cluster, &ids, &mut |count| mutations.admit(count))
    });
    let decision = decision.ok_or(Failure::NoController)?;

    let head = mutations.head();
    let reply = encode(head, &topics, &decision.reply)?;
    let commit_point = controller.append(&decision.records, context.now);
    let timeout = millis(request.timeout_ms);
    Ok(Decided::once(commit_point, timeout, reply, move |code| {
        // A topic may be unknown because of an earlier deletion that is not committed either.
        for topic in &mut topics {
            topic
                .refusal
                .take_if(|one| matches!(one.code, ErrorCode::UnknownTopicOrPartition | ErrorCode::UnknownTopicId));
        }
        encode(head, &topics, &Err(Refusal::of(code)))
    }))
}

/// Looks up and authorizes the requested topics.
fn resolve(context: &Context<'_>, image: &Image, request: &DeleteTopicsRequest<'_>) -> Vec<Named> {
    let may_delete_all = context.allows_quietly(Operation::Delete, Resource::Cluster);
    let mut topics: Vec<Named> = Vec::new();
    let mut place_of = BTreeMap::new();
    let by_name = request.topic_names.iter().map(|name| (Some(name), Uuid::ZERO));
    let by_either = request.topics.iter().map(|topic| (topic.name, topic.topic_id));
    // Depending on the version, one of the two lists is empty.
    for (name, id) in by_name.chain(by_either) {
        let named = find(context, image, may_delete_all, name, TopicId(id));
        if named.refusal.is_none() {
            let place = *place_of.entry(named.id).or_insert(topics.len());
            if let Some(first) = topics.get_mut(place) {
                first.refusal = Some(Refusal::new(ErrorCode::InvalidRequest, "Duplicate topic name."));
                continue;
            }
        }
        topics.push(named);
    }
    topics
}

fn find(context: &Context<'_>, image: &Image, may_delete_all: bool, name: Option<Cow<'_, str>>, id: TopicId) -> Named {
    let refuse = |name: Option<String>, id: TopicId, refusal: Refusal| Named { name, id, refusal: Some(refusal) };
    let may = |operation, name: &str| may_delete_all || context.allows(operation, Resource::Topic(name));
    match name {
        Some(name) if !id.0.is_zero() => {
            let message = "You may not specify both topic name and topic id.";
            refuse(Some(name.into_owned()), id, Refusal::new(ErrorCode::InvalidRequest, message))
        }
        Some(name) => {
            // Without Describe, a missing topic is indistinguishable from an existing one.
            let code = match may(Operation::Describe, &name).then(|| image.topics.by_text(&name)) {
                Some(Some(topic)) if may(Operation::Delete, &name) => {
                    return Named { name: Some(name.into_owned()), id: topic.id, refusal: None };
                }
                Some(None) => ErrorCode::UnknownTopicOrPartition,
                Some(Some(_)) | None => ErrorCode::TopicAuthorizationFailed,
            };
            refuse(Some(name.into_owned()), TopicId::default(), Refusal::of(code))
        }
        None if id.0.is_zero() => {
            let message = "Neither topic name nor id were specified.";
            refuse(None, id, Refusal::new(ErrorCode::InvalidRequest, message))
        }
        None => match image.topics.get(id) {
            None => refuse(None, id, Refusal::of(ErrorCode::UnknownTopicId)),
            Some(topic) => {
                let text = topic.name.as_str();
                let is_shown = may_delete_all || context.allows_quietly(Operation::Describe, Resource::Topic(text));
                let shown = is_shown.then(|| text.to_owned());
                if may(Operation::Delete, text) {
                    Named { name: shown, id, refusal: None }
                } else {
                    refuse(shown, id, Refusal::of(ErrorCode::TopicAuthorizationFailed))
                }
            }
        },
    }
}

/// Encodes the response. `decided` holds the result for each topic that was not refused, or one refusal for all of
/// them.
fn encode(
    head: Head,
    topics: &[Named],
    decided: &Result<Vec<Result<(), Refusal>>, Refusal>,
) -> Result<Encoded, Failure> {
    let mut each = decided.iter().flatten();
    let responses = topics.iter().map(|topic| {
        let refusal = match (&topic.refusal, decided) {
            (Some(refusal), _) | (None, Err(refusal)) => Some(refusal.clone()),
            (None, Ok(_)) => each.next().and_then(|result| result.clone().err()),
        };
        let code = refusal.as_ref().map_or(ErrorCode::None, |refusal| refusal.code);
        // TOPIC_DELETION_DISABLED was added in version 3.
        let code =
            if code == ErrorCode::TopicDeletionDisabled && head.version < 3 { ErrorCode::InvalidRequest } else { code };
        let name = topic.name.clone().map(Cow::Owned);
        DeletableTopicResult {
            name: if head.version < 6 { Some(name.unwrap_or_default()) } else { name },
            topic_id: topic.id.0,
            error_code: code.code(),
            error_message: refusal.and_then(|refusal| refusal.message),
        }
    });
    let responses = responses.collect();
    head.encode(&DeleteTopicsResponse { throttle_time_ms: head.throttle(), responses })
}
