//! JoinGroup: a member joins or rejoins a classic group. Needs Read on the group.

use std::sync::Arc;

use ottla_groups::request::{Join, Joined, Protocol};
use ottla_groups::{Reply, Request};
use ottla_vocabulary::{GroupId, MemberId};
use ottla_waiting::clipped;
use ottla_wire::join_group_response::JoinGroupResponseMember;
use ottla_wire::{ErrorCode, JoinGroupRequest, JoinGroupResponse};

use super::{GroupReply, may};
use crate::call::{Answered, Apis, Context, Encoded, Failure, Operation, millis, now};

pub(crate) fn handle(apis: &Arc<Apis>, context: &Context<'_>, request: &JoinGroupRequest<'_>) -> Answered {
    let member = MemberId::new(&request.member_id);
    let authorized = may(context, Operation::Read, &request.group_id);
    if let Err(code) = authorized.and_then(|()| apis.held_groups.admit(context, &request.group_id)) {
        let member = if code == ErrorCode::GroupAuthorizationFailed { MemberId::new("") } else { member };
        return answer(context, member, Err(code)).map(now);
    }
    let protocols = request.protocols.iter();
    let protocols = protocols.map(|one| Protocol { name: one.name.into_owned(), metadata: one.metadata.into_owned() });
    // Version 0 uses the session timeout for both.
    let rebalance_timeout =
        if context.version() == 0 { request.session_timeout_ms } else { request.rebalance_timeout_ms };
    let group = GroupId::new(&request.group_id);
    let instance = request.group_instance_id.as_deref().map(str::to_owned);
    let join = Join {
        group: group.clone(),
        member: member.clone(),
        requires_member_id: 4 <= context.version() && instance.is_none(),
        instance,
        client_id: context.client_id.unwrap_or_default().to_owned(),
        client_host: format!("/{}", context.peer.address.ip()),
        protocol_type: request.protocol_type.to_string(),
        protocols: protocols.collect(),
        session_timeout: millis(request.session_timeout_ms),
        rebalance_timeout: millis(rebalance_timeout),
        can_skip_assignment: 9 <= context.version(),
        reason: request.reason.as_deref().map(|reason| clipped(reason).to_owned()),
        unique: String::new(), // the coordinator fills in a random value
    };
    apis.call_group(context, &group, Request::Join(join), |context, reply| answer(context, member, reply))
}

fn answer(context: &Context<'_>, member: MemberId, reply: GroupReply) -> Result<Encoded, Failure> {
    let joined = match reply {
        Ok(Reply::Join(joined)) => joined,
        Ok(_) => Joined::refused(member, ErrorCode::UnknownServerError),
        Err(code) => Joined::refused(member, code),
    };
    let member_id = joined.member.to_string();
    let leader = joined.leader.to_string();
    let members = joined.members.into_iter().map(|member| JoinGroupResponseMember {
        member_id: member.member.to_string().into(),
        group_instance_id: member.instance.map(Into::into),
        metadata: member.metadata.into(),
    });
    // The name is nullable only from version 7 on.
    let protocol_name = joined.protocol_name.or((context.version() < 7).then(String::new));
    context.head.encode(&JoinGroupResponse {
        throttle_time_ms: context.head.throttle(),
        error_code: joined.error.code(),
        generation_id: joined.generation,
        protocol_type: joined.protocol_type.map(Into::into),
        protocol_name: protocol_name.map(Into::into),
        leader: leader.into(),
        skip_assignment: joined.skip_assignment,
        member_id: member_id.into(),
        members: members.collect(),
    })
}
