//! CreateTopics. Needs Create on the cluster or on each topic. The response includes a new topic's configuration if the
//! client has DescribeConfigs on it.

use std::borrow::Cow;
use std::cell::Cell;
use std::collections::BTreeSet;

use ottla_controller::{Controller, METADATA_TOPIC};
use ottla_metadata::decide::Refusal;
use ottla_metadata::decide::create_topics::{decide_create_topics, refused};
use ottla_metadata::decide::protection::is_reserved;
use ottla_wire::create_topics_response::CreatableTopicResult;
use ottla_wire::{CreateTopicsRequest, CreateTopicsResponse, ErrorCode};

use crate::call::{Context, Decided, Encoded, Failure, Head, Mutations, Operation, Resource, millis, topics};

/// The first version in which a client over its mutation quota is refused.
const STRICT_QUOTA: i16 = 6;

/// The maximum number of topic configurations in one response, which amounts to a few MiB. A topic takes a few bytes to
/// request and thousands to describe. Further topics are still created.
const DESCRIBED_MAX: usize = 1000;

pub(crate) fn handle(
    controller: &mut Controller,
    context: &Context<'_>,
    request: &CreateTopicsRequest<'_>,
) -> Result<Decided, Failure> {
    let may_create_all = context.allows_quietly(Operation::Create, Resource::Cluster);
    let (mut topics, mut results, mut hidden) = (Vec::new(), Vec::new(), BTreeSet::new());
    for (topic, is_repeated) in topics::once_by_name(request.topics.iter(), |topic| topic.name.clone()) {
        if is_repeated {
            results.push(refused(&topic.name, Refusal::new(ErrorCode::InvalidRequest, "Duplicate topic name.")));
            continue;
        }
        let resource = Resource::Topic(&topic.name);
        // The decision refuses the metadata topic, whoever asks for it.
        if topic.name != METADATA_TOPIC && !may_create_all && !context.allows(Operation::Create, resource) {
            let refusal = Refusal::new(ErrorCode::TopicAuthorizationFailed, "Authorization failed.");
            results.push(refused(&topic.name, refusal));
            continue;
        }
        if let Some(refusal) = reservation(context, &topic.name) {
            results.push(refused(&topic.name, refusal));
            continue;
        }
        if !context.allows_quietly(Operation::DescribeConfigs, resource) {
            hidden.insert(topic.name.clone().into_owned());
        }
        topics.push(topic);
    }

    let described = Cell::new(0);
    let may_describe = |name: &str| {
        let is_seen = !hidden.contains(name);
        described.set(described.get() + usize::from(is_seen));
        is_seen && described.get() <= DESCRIBED_MAX
    };
    context.ensure_decided()?;
    let mut mutations = Mutations::of(context, STRICT_QUOTA);
    let decision = controller.decide(context.view.config, |cluster, random| {
        decide_create_topics(cluster, &topics, request.validate_only, &may_describe, random, &mut |count| {
            mutations.admit(count)
        })
    });
    let decision = decision.ok_or(Failure::NoController)?;
    let errors = decision.reply.iter().flatten().map(|topic| (topic.error_code, topic.error_message.as_deref()));
    controller.count_memory_refusal(errors);
    let mut decided = decision
        .reply
        .unwrap_or_else(|refusal| topics.iter().map(|topic| refused(&topic.name, refusal.clone())).collect());
    mark_omitted_configs(&mut decided, &hidden);

    let head = mutations.head();
    let names: Vec<Cow<'static, str>> = decided.iter().map(|topic| topic.name.clone()).collect();
    let reply = encode(head, results.iter().cloned().chain(decided).collect())?;
    let commit_point = controller.append(&decision.records, context.now);
    let timeout = millis(request.timeout_ms);
    Ok(Decided::once(commit_point, timeout, reply, move |code| {
        let late = names.iter().map(|name| refused(name, Refusal::of(code)));
        encode(head, results.into_iter().chain(late).collect())
    }))
}

/// Refuses the audit topic to all but the brokers, because its creator chooses its replicas and settings.
fn reservation(context: &Context<'_>, name: &str) -> Option<Refusal> {
    let is_direct = context.is_at_controller() && !context.peer.is_forwarded;
    if !is_reserved(name) || (is_direct && context.allows(Operation::ClusterAction, Resource::Cluster)) {
        return None;
    }
    let message = format!("The name {name} is reserved for the audit topic; set ottla.audit.enable=true to create it.");
    Some(Refusal::new(ErrorCode::InvalidRequest, message))
}

/// Corrects the error of topics whose configuration was omitted because of [`DESCRIBED_MAX`] rather than a missing
/// right.
fn mark_omitted_configs(decided: &mut [CreatableTopicResult<'static>], hidden: &BTreeSet<String>) {
    let unseen = ErrorCode::TopicAuthorizationFailed.code();
    let undescribed = decided.iter_mut().filter(|topic| topic.topic_config_error_code == unseen);
    for topic in undescribed.filter(|topic| !hidden.contains(topic.name.as_ref())) {
        topic.topic_config_error_code = ErrorCode::PolicyViolation.code();
    }
}

fn encode(head: Head, topics: Vec<CreatableTopicResult<'static>>) -> Result<Encoded, Failure> {
    head.encode(&CreateTopicsResponse { throttle_time_ms: head.throttle(), topics: topics.into() })
}
