//! LeaveGroup: members leave a group, or an administrator removes them. Needs Read on the group.

use std::sync::Arc;

use ottla_groups::request::Leaving;
use ottla_groups::{Reply, Request};
use ottla_vocabulary::{GroupId, MemberId};
use ottla_waiting::clipped;
use ottla_wire::leave_group_response::MemberResponse;
use ottla_wire::{ErrorCode, LeaveGroupRequest, LeaveGroupResponse};

use super::{GroupReply, may};
use crate::call::{Answered, Apis, Context, Encoded, Failure, Operation, now};

/// The first version with several members per request, each with its own result.
const MANY_MEMBERS: i16 = 3;

pub(crate) fn handle(apis: &Arc<Apis>, context: &Context<'_>, request: &LeaveGroupRequest<'_>) -> Answered {
    if let Err(code) = may(context, Operation::Read, &request.group_id) {
        return answer(context, Err(code)).map(now);
    }
    let members = if context.version() < MANY_MEMBERS {
        vec![Leaving { member: MemberId::new(&request.member_id), instance: None, reason: None }]
    } else {
        let members = request.members.iter().map(|one| Leaving {
            member: MemberId::new(&one.member_id),
            instance: one.group_instance_id.map(|instance| instance.into_owned()),
            reason: one.reason.as_deref().map(|reason| clipped(reason).to_owned()),
        });
        members.collect()
    };
    let group = GroupId::new(&request.group_id);
    apis.call_group(context, &group, Request::Leave { group: group.clone(), members }, answer)
}

fn answer(context: &Context<'_>, reply: GroupReply) -> Result<Encoded, Failure> {
    let (mut code, members) = match reply {
        Ok(Reply::Leave(Ok(members))) => (ErrorCode::None, members),
        Ok(Reply::Leave(Err(code))) | Err(code) => (code, Vec::new()),
        Ok(_) => (ErrorCode::UnknownServerError, Vec::new()),
    };
    if context.version() < MANY_MEMBERS && code == ErrorCode::None {
        code = members.first().map_or(ErrorCode::None, |(_, code)| *code);
    }
    let members =
        members.into_iter().filter(|_| MANY_MEMBERS <= context.version()).map(|(leaving, code)| MemberResponse {
            member_id: leaving.member.to_string().into(),
            group_instance_id: leaving.instance.map(Into::into),
            error_code: code.code(),
        });
    context.head.encode(&LeaveGroupResponse {
        throttle_time_ms: context.head.throttle(),
        error_code: code.code(),
        members: members.collect(),
    })
}
