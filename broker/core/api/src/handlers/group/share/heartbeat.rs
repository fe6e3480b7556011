//! ShareGroupHeartbeat: a member of a share group joins, stays or leaves. Needs Read on the group, and Describe on
//! each topic that it subscribes to.

use std::borrow::Cow;
use std::sync::Arc;

use ottla_groups::consumer::change::by_topic;
use ottla_groups::consumer::request::{JOIN, LEAVE, Refusal};
use ottla_groups::share::request::{Answer, Heartbeat, Request};
use ottla_vocabulary::MemberId;
use ottla_wire::share_group_heartbeat_response::{Assignment, TopicPartitions};
use ottla_wire::{ErrorCode, ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse};

use super::{check_enabled, may, shortened};
use crate::call::{Answered, Apis, Context, Encoded, Failure, Operation, now};
use crate::handlers::group::may_describe_all;

/// The length of a UUID with hyphens, which is Kafka's limit.
const MEMBER_ID_LENGTH_MAX: usize = 36;

pub(crate) fn handle(apis: &Arc<Apis>, context: &Context<'_>, request: &ShareGroupHeartbeatRequest<'_>) -> Answered {
    if let Err(refusal) = check(context, request) {
        return answer(context, Err(refusal)).map(now);
    }
    apis.on_share_client(context);
    if request.member_epoch == JOIN
        && let Err(code) = apis.held_groups.admit(context, &request.group_id)
    {
        return answer(context, Err(code.into())).map(now);
    }
    let topics = request.subscribed_topic_names.as_ref();
    let heartbeat = Heartbeat {
        member: MemberId::new(&request.member_id),
        epoch: request.member_epoch,
        rack: request.rack_id.as_deref().map(str::to_owned),
        client_id: context.client_id.unwrap_or_default().to_owned(),
        client_host: format!("/{}", context.peer.address.ip()),
        topics: topics.map(|topics| topics.iter().map(Cow::into_owned).collect()),
    };
    let reply = apis.call_share_group(context, &request.group_id, Request::Heartbeat(heartbeat));
    Ok(apis.answer_later(context, reply, answer))
}

fn check(context: &Context<'_>, request: &ShareGroupHeartbeatRequest<'_>) -> Result<(), Refusal> {
    check_enabled(context)?;
    may(context, Operation::Read, &request.group_id)?;
    if !(1..=MEMBER_ID_LENGTH_MAX).contains(&request.member_id.encode_utf16().count()) {
        return Err(ErrorCode::InvalidRequest.into());
    }
    let topics = || request.subscribed_topic_names.iter().flatten();
    if !may_describe_all(context, topics()) {
        return Err(ErrorCode::TopicAuthorizationFailed.into());
    }
    let (epoch, is_blank) = (request.member_epoch, |text: &str| text.chars().all(|character| character <= ' '));
    let rules = [
        (is_blank(&request.member_id), "MemberId can't be empty."),
        (is_blank(&request.group_id), "GroupId can't be empty."),
        (request.rack_id.as_deref().is_some_and(is_blank), "RackId can't be empty."),
        (epoch == JOIN && topics().next().is_none(), "SubscribedTopicNames must be set in first request."),
        (epoch < LEAVE, "MemberEpoch is invalid."),
    ];
    let broken = rules.into_iter().find(|(is_broken, _)| *is_broken);
    broken.map_or(Ok(()), |(_, message)| Err(Refusal::new(ErrorCode::InvalidRequest, message)))
}

fn answer(context: &Context<'_>, reply: Result<Answer, Refusal>) -> Result<Encoded, Failure> {
    let mut response = ShareGroupHeartbeatResponse { throttle_time_ms: context.head.throttle(), ..Default::default() };
    match reply {
        Ok(Answer::Heartbeat(accepted, _)) => {
            response.member_id = Some(accepted.member.to_string().into());
            response.member_epoch = accepted.epoch;
            response.heartbeat_interval_ms = i32::try_from(accepted.interval.as_millis()).unwrap_or(i32::MAX);
            response.assignment = accepted.assignment.map(|partitions| {
                let topics = by_topic(partitions).into_iter();
                let topics = topics.map(|(id, indexes)| TopicPartitions { topic_id: id.0, partitions: indexes.into() });
                Assignment { topic_partitions: topics.collect() }
            });
        }
        Ok(_) => response.error_code = ErrorCode::UnknownServerError.code(),
        Err(Refusal { code, message }) => {
            (response.error_code, response.error_message) = (code.code(), message.map(shortened));
        }
    }
    context.head.encode(&response)
}
