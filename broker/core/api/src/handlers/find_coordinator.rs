//! FindCoordinator: finds the broker that coordinates a group or a transactional id. Needs Describe on that resource.
//! The first request creates the coordinator's internal topic.
//!
//! Only brokers look for the coordinator of a share partition, which needs ClusterAction.

use std::borrow::Cow;

use ottla_coordinators::{OFFSETS_TOPIC, SHARE_STATE_TOPIC, TRANSACTIONS_TOPIC};
use ottla_share_state::ShareKey;
use ottla_vocabulary::TopicName;
use ottla_vocabulary::group::coordinator_partition;
use ottla_wire::create_topics_request::CreatableTopic;
use ottla_wire::find_coordinator_response::Coordinator;
use ottla_wire::{ErrorCode, FindCoordinatorRequest, FindCoordinatorResponse};

use crate::call::{Answered, Apis, Context, Operation, Resource, now, topics};
use crate::handlers::auto_create;

/// Kafka's key types.
const GROUP: i8 = 0;
const TRANSACTION: i8 = 1;
const SHARE: i8 = 2;

/// The first version with several keys per request.
const MANY: i16 = 4;
/// The first version with the key type [`SHARE`].
const WITH_SHARE: i16 = 6;

pub(crate) fn handle<'a>(apis: &Apis, context: &Context<'a>, request: &FindCoordinatorRequest<'a>) -> Answered {
    let mut missing = Vec::new();
    let throttle_time_ms = context.head.throttle();
    let answer = if context.version() < MANY {
        let found = find(context, request.key_type, &request.key, &mut missing);
        FindCoordinatorResponse {
            throttle_time_ms,
            error_code: found.error_code,
            error_message: found.error_message,
            node_id: found.node_id,
            host: found.host,
            port: found.port,
            ..FindCoordinatorResponse::default()
        }
    } else {
        let found = request
            .coordinator_keys
            .iter()
            .map(|key| Coordinator { key: key.clone(), ..find(context, request.key_type, &key, &mut missing) });
        FindCoordinatorResponse {
            throttle_time_ms,
            coordinators: found.collect(),
            ..FindCoordinatorResponse::default()
        }
    };
    let encoded = context.head.encode(&answer)?;
    auto_create::create_in_background(apis, missing);
    Ok(now(encoded))
}

fn find<'a>(
    context: &Context<'a>,
    key_type: i8,
    key: &str,
    missing: &mut Vec<CreatableTopic<'static>>,
) -> Coordinator<'a> {
    let refuse = |code: ErrorCode| Coordinator {
        node_id: -1,
        port: -1,
        error_code: code.code(),
        // In batched versions Kafka omits the message, unless the key type is unknown.
        error_message: Some(Cow::Borrowed(if context.version() < MANY || !(GROUP..=SHARE).contains(&key_type) {
            code.message()
        } else {
            ""
        })),
        ..Coordinator::default()
    };
    let topic = match key_type {
        GROUP if !context.allows(Operation::Describe, Resource::Group(key)) => {
            return refuse(ErrorCode::GroupAuthorizationFailed);
        }
        GROUP => OFFSETS_TOPIC,
        TRANSACTION if !context.allows(Operation::Describe, Resource::TransactionalId(key)) => {
            return refuse(ErrorCode::TransactionalIdAuthorizationFailed);
        }
        TRANSACTION => TRANSACTIONS_TOPIC,
        SHARE if context.version() < WITH_SHARE => return refuse(ErrorCode::InvalidRequest),
        SHARE if !context.allows(Operation::ClusterAction, Resource::Cluster) => {
            return refuse(ErrorCode::ClusterAuthorizationFailed);
        }
        SHARE if ShareKey::parse(key).is_some() => SHARE_STATE_TOPIC,
        _ => return refuse(ErrorCode::InvalidRequest),
    };
    let Some(found) = context.view.image.topics.by_text(topic) else {
        if let (true, Ok(name)) = (missing.is_empty(), TopicName::new(topic)) {
            missing.push(auto_create::topic(context.view.config, &name));
        }
        return refuse(ErrorCode::CoordinatorNotAvailable);
    };
    let count = i32::try_from(found.partitions.len()).unwrap_or(i32::MAX).max(1);
    let leader = found.partition(coordinator_partition(key, count)).and_then(|partition| partition.leader);
    match leader.and_then(|leader| topics::endpoint(context, leader)) {
        Some(broker) => Coordinator {
            node_id: broker.node.0,
            host: Cow::Borrowed(broker.host),
            port: broker.port,
            error_code: ErrorCode::None.code(),
            error_message: Some(Cow::Borrowed(if context.version() < MANY { "NONE" } else { "" })),
            ..Coordinator::default()
        },
        None => refuse(ErrorCode::CoordinatorNotAvailable),
    }
}
