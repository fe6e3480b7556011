//! SyncGroup: the group leader submits the assignments, and each member receives its own. Needs Read on the group.

use std::sync::Arc;

use ottla_groups::request::{Identity, Sync, Synced};
use ottla_groups::{Reply, Request};
use ottla_vocabulary::{GroupId, MemberId};
use ottla_wire::{ErrorCode, SyncGroupRequest, SyncGroupResponse};

use super::{GroupReply, may};
use crate::call::{Answered, Apis, Context, Encoded, Failure, Operation, now};

pub(crate) fn handle(apis: &Arc<Apis>, context: &Context<'_>, request: &SyncGroupRequest<'_>) -> Answered {
    // From version 5 on, a member must send the protocol type and name that it expects (KIP-559).
    let lacks_protocol = 5 <= context.version() && (request.protocol_type.is_none() || request.protocol_name.is_none());
    let refusal = if lacks_protocol {
        Err(ErrorCode::InconsistentGroupProtocol)
    } else {
        may(context, Operation::Read, &request.group_id)
    };
    if let Err(code) = refusal {
        return answer(context, Err(code)).map(now);
    }
    let group = GroupId::new(&request.group_id);
    let assignments = request.assignments.iter();
    let assignments = assignments.map(|one| (MemberId::new(&one.member_id), one.assignment.into_owned()));
    let sync = Sync {
        who: Identity {
            group: group.clone(),
            member: MemberId::new(&request.member_id),
            instance: request.group_instance_id.as_deref().map(str::to_owned),
            generation: request.generation_id,
        },
        protocol_type: request.protocol_type.as_deref().map(str::to_owned),
        protocol_name: request.protocol_name.as_deref().map(str::to_owned),
        assignments: assignments.collect(),
    };
    apis.call_group(context, &group, Request::Sync(sync), answer)
}

fn answer(context: &Context<'_>, reply: GroupReply) -> Result<Encoded, Failure> {
    let synced = match reply {
        Ok(Reply::Sync(synced)) => synced,
        Ok(_) => Synced::refused(ErrorCode::UnknownServerError),
        Err(code) => Synced::refused(code),
    };
    context.head.encode(&SyncGroupResponse {
        throttle_time_ms: context.head.throttle(),
        error_code: synced.error.code(),
        protocol_type: synced.protocol_type.map(Into::into),
        protocol_name: synced.protocol_name.map(Into::into),
        assignment: synced.assignment.into(),
    })
}
