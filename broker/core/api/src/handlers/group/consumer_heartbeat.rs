//! ConsumerGroupHeartbeat: a member of a consumer group joins, stays or leaves. Needs Read on the group, and Describe
//! on each topic that it subscribes to by name. A regular expression matches only topics that the member may describe.

use std::borrow::Cow;
use std::sync::Arc;

use ottla_groups::consumer::change::{Partitions, by_topic};
use ottla_groups::consumer::request::{Answer, Heartbeat, JOIN, LEAVE, LEAVE_TEMPORARILY, Refusal, Resolved};
use ottla_groups::{PatternError, Reply, Request};
use ottla_vocabulary::{GroupId, MemberId, Offset, PartitionIndex, TopicId};
use ottla_wire::consumer_group_heartbeat_response::{Assignment, TopicPartitions};
use ottla_wire::{ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse, ErrorCode};

use super::{GroupReply, check_consumer_groups, may, may_describe_all, partitions, shortened};
use crate::call::{Answered, Apis, Context, Encoded, Failure, Operation, OwnedContext, Resource, now};

/// From this version on, members choose their own ids (KIP-1082).
const OWN_MEMBER_ID: i16 = 1;

/// The rebalance timeout of a request that leaves it unchanged.
const UNCHANGED: i32 = -1;

pub(crate) fn handle(apis: &Arc<Apis>, context: &Context<'_>, request: &ConsumerGroupHeartbeatRequest<'_>) -> Answered {
    if let Err(refusal) = authorize(context, request).and_then(|()| validate(context, request)) {
        return answer(context, Ok(refused(refusal))).map(now);
    }
    if request.member_epoch == JOIN
        && let Err(code) = apis.held_groups.admit(context, &request.group_id)
    {
        return answer(context, Ok(refused(code.into()))).map(now);
    }
    let heartbeat = read(context, request);
    let (this, late) = (Arc::clone(apis), OwnedContext::of(context));
    let partition = partitions(context.view.image)(&heartbeat.group);
    let client = Some(context.peer.principal.clone());
    let reply = async move {
        let call = |heartbeat| {
            this.node.groups.handle(partition, Request::ConsumerHeartbeat(Box::new(heartbeat)), client.clone())
        };
        let reply = call(heartbeat.clone()).await;
        let Ok(Reply::ConsumerHeartbeat(Answer::Resolve(pattern))) = reply else { return Ok(reply) };
        let image = this.node.image();
        let image_end = image.end;
        let matching = this.node.groups.match_topics(image, pattern.clone()).await;
        let resolved = this.resume(&late, |context| {
            let resolved = resolve(context, pattern, matching, image_end);
            context.ensure_decided().map(|()| resolved)
        })?;
        Ok(match resolved {
            Ok(resolved) => call(Heartbeat { resolved: Some(resolved), ..heartbeat }).await,
            Err(refusal) => Ok(refused(refusal)),
        })
    };
    Ok(apis.answer_later(context, reply, |context, reply: Result<GroupReply, Failure>| answer(context, reply?)))
}

fn authorize(context: &Context<'_>, request: &ConsumerGroupHeartbeatRequest<'_>) -> Result<(), Refusal> {
    check_consumer_groups(context)?;
    may(context, Operation::Read, &request.group_id)?;
    let topics = request.subscribed_topic_names.iter().flatten();
    if may_describe_all(context, topics) { Ok(()) } else { Err(ErrorCode::TopicAuthorizationFailed.into()) }
}

fn validate(context: &Context<'_>, request: &ConsumerGroupHeartbeatRequest<'_>) -> Result<(), Refusal> {
    let is_blank = |text: &str| text.chars().all(|character| character <= ' ');
    let (epoch, joins) = (request.member_epoch, request.member_epoch == JOIN);
    let needs_id = OWN_MEMBER_ID <= context.version() || JOIN < epoch || epoch == LEAVE;
    let has_subscription = request.subscribed_topic_names.is_some() || request.subscribed_topic_regex.is_some();
    let owns_nothing = request.topic_partitions.as_ref().is_some_and(|owned| owned.is_empty());
    let rules = [
        (needs_id && is_blank(&request.member_id), "MemberId can't be empty."),
        (is_blank(&request.group_id), "GroupId can't be empty."),
        (request.instance_id.as_deref().is_some_and(is_blank), "InstanceId can't be empty."),
        (request.rack_id.as_deref().is_some_and(is_blank), "RackId can't be empty."),
        (joins && request.rebalance_timeout_ms == UNCHANGED, "RebalanceTimeoutMs must be provided in first request."),
        (joins && !owns_nothing, "TopicPartitions must be empty when (re-)joining."),
        (
            joins && !has_subscription,
            "Either SubscribedTopicNames or SubscribedTopicRegex must be non-null when (re-)joining.",
        ),
        (epoch == LEAVE_TEMPORARILY && request.instance_id.is_none(), "InstanceId can't be null."),
        (epoch < LEAVE_TEMPORARILY, "MemberEpoch is invalid."),
    ];
    if let Some((_, message)) = rules.into_iter().find(|(is_broken, _)| *is_broken) {
        return Err(Refusal::new(ErrorCode::InvalidRequest, message));
    }
    let offered = &context.view.config.consumer_groups.assignors;
    match request.server_assignor.as_deref().filter(|asked| !offered.iter().any(|one| one == asked)) {
        Some(asked) => {
            let message =
                format!("ServerAssignor {asked} is not supported. Supported assignors: {}.", offered.join(", "));
            Err(Refusal::new(ErrorCode::UnsupportedAssignor, message))
        }
        None => Ok(()),
    }
}

fn read(context: &Context<'_>, request: &ConsumerGroupHeartbeatRequest<'_>) -> Heartbeat {
    let topics = request.subscribed_topic_names.as_ref();
    let mut owned = Partitions::new();
    for topic in request.topic_partitions.iter().flatten() {
        owned.extend(topic.partitions.iter().map(|index| (TopicId(topic.topic_id), PartitionIndex(index))));
    }
    let text = |text: &Option<Cow<'_, str>>| text.as_deref().map(str::to_owned);
    Heartbeat {
        group: GroupId::new(&request.group_id),
        member: MemberId::new(&request.member_id),
        epoch: request.member_epoch,
        instance: text(&request.instance_id),
        rack: text(&request.rack_id),
        client_id: context.client_id.unwrap_or_default().to_owned(),
        client_host: format!("/{}", context.peer.address.ip()),
        rebalance_timeout_ms: Some(request.rebalance_timeout_ms).filter(|timeout| *timeout != UNCHANGED),
        topics: topics.map(|topics| topics.iter().map(Cow::into_owned).collect()),
        pattern: text(&request.subscribed_topic_regex),
        assignor: text(&request.server_assignor),
        owned: request.topic_partitions.is_some().then_some(owned),
        resolved: None,
    }
}

/// Keeps the matching topics that the member may describe. They were found in the image that ended at `image_end`.
fn resolve(
    context: &Context<'_>,
    pattern: String,
    matching: Result<Vec<String>, PatternError>,
    image_end: Offset,
) -> Result<Resolved, Refusal> {
    let matching = matching.map_err(|error| {
        let message = format!("SubscribedTopicRegex `{pattern}` is not a valid regular expression: {error}.");
        Refusal::new(ErrorCode::InvalidRegularExpression, message)
    })?;
    let (visible, hidden): (Vec<String>, Vec<String>) =
        matching.into_iter().partition(|topic| context.allows_quietly(Operation::Describe, Resource::Topic(topic)));
    // The result would apply to the whole group until its next refresh, long after the policy service has recovered.
    // Make the client retry instead.
    if !hidden.is_empty() && context.inquiry.is_some_and(|inquiry| inquiry.has_failed()) {
        return Err(ErrorCode::CoordinatorLoadInProgress.into());
    }
    Ok(Resolved { topics: visible.into_iter().collect(), pattern, image_end })
}

fn refused(refusal: Refusal) -> Reply {
    Reply::ConsumerHeartbeat(Answer::Refused(refusal))
}

fn answer(context: &Context<'_>, reply: GroupReply) -> Result<Encoded, Failure> {
    let accepted = match reply {
        Ok(Reply::ConsumerHeartbeat(Answer::Accepted(accepted))) => Ok(accepted),
        Ok(Reply::ConsumerHeartbeat(Answer::Refused(refusal))) => Err(refusal),
        Ok(_) => Err(ErrorCode::UnknownServerError.into()),
        Err(code) => Err(code.into()),
    };
    let response = match accepted {
        Ok(accepted) => ConsumerGroupHeartbeatResponse {
            member_id: Some(accepted.member.to_string().into()),
            member_epoch: accepted.epoch,
            heartbeat_interval_ms: i32::try_from(accepted.interval.as_millis()).unwrap_or(i32::MAX),
            assignment: accepted.assignment.map(|partitions| {
                let topics = by_topic(partitions).into_iter();
                let topics =
                    topics.map(|(topic, indexes)| TopicPartitions { topic_id: topic.0, partitions: indexes.into() });
                Assignment { topic_partitions: topics.collect() }
            }),
            ..Default::default()
        },
        Err(Refusal { code, message }) => ConsumerGroupHeartbeatResponse {
            error_code: code.code(),
            error_message: message.map(shortened),
            ..Default::default()
        },
    };
    context.head.encode(&ConsumerGroupHeartbeatResponse { throttle_time_ms: context.head.throttle(), ..response })
}
