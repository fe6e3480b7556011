//! Heartbeat: keeps a member of a classic group alive. Needs Read on the group.

use std::sync::Arc;

use ottla_groups::request::Identity;
use ottla_groups::{Reply, Request};
use ottla_vocabulary::{GroupId, MemberId};
use ottla_wire::{ErrorCode, HeartbeatRequest, HeartbeatResponse};

use super::{GroupReply, may};
use crate::call::{Answered, Apis, Context, Encoded, Failure, Operation, now};

pub(crate) fn handle(apis: &Arc<Apis>, context: &Context<'_>, request: &HeartbeatRequest<'_>) -> Answered {
    if let Err(code) = may(context, Operation::Read, &request.group_id) {
        return answer(context, &Err(code)).map(now);
    }
    let group = GroupId::new(&request.group_id);
    let who = Identity {
        group: group.clone(),
        member: MemberId::new(&request.member_id),
        instance: request.group_instance_id.as_deref().map(str::to_owned),
        generation: request.generation_id,
    };
    apis.call_group(context, &group, Request::Heartbeat(who), |context, reply| answer(context, &reply))
}

fn answer(context: &Context<'_>, reply: &GroupReply) -> Result<Encoded, Failure> {
    let code = match *reply {
        // As in Kafka, members are assumed to be alive while the coordinator is loading.
        Err(ErrorCode::CoordinatorLoadInProgress) => ErrorCode::None,
        Ok(Reply::Heartbeat(code)) | Err(code) => code,
        Ok(_) => ErrorCode::UnknownServerError,
    };
    context.head.encode(&HeartbeatResponse { throttle_time_ms: context.head.throttle(), error_code: code.code() })
}
