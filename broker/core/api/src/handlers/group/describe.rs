//! DescribeGroups: describes classic groups and their members. Needs Describe on each group.
//!
//! With a tagged field of ours, it returns only why groups of any type last rebalanced.

use std::collections::BTreeSet;
use std::sync::Arc;

use ottla_groups::describe::Description;
use ottla_groups::events::LastRebalance;
use ottla_groups::{Reply, Request};
use ottla_wire::describe_groups_response::{DescribedGroup, DescribedGroupMember};
use ottla_wire::{DescribeGroupsRequest, DescribeGroupsResponse, ErrorCode};

use super::{may_describe_all, named};
use crate::call::{Answered, Apis, Context, Operation, Resource};

/// The first version in which a missing group is an error. Earlier versions report it as Dead.
const GROUP_NOT_FOUND: i16 = 6;

pub(crate) fn handle(apis: &Arc<Apis>, context: &Context<'_>, request: &DescribeGroupsRequest<'_>) -> Answered {
    let (operations, only_last_rebalance) = (request.include_authorized_operations, request.only_last_rebalance);
    let question =
        move |group| if only_last_rebalance { Request::LastRebalance { group } } else { Request::Describe { group } };
    apis.ask_groups(context, named(context, Operation::Describe, &request.groups), question, move |context, replies| {
        let groups = replies.map(|(id, reply)| match reply {
            Ok(Reply::Describe(found)) => describe(context, id, operations, found),
            Ok(Reply::LastRebalance(last)) => last_rebalance(context, id, last),
            other => {
                let error_code = other.err().unwrap_or(ErrorCode::UnknownServerError).code();
                DescribedGroup { error_code, group_id: id.into(), ..Default::default() }
            }
        });
        let groups = groups.collect();
        context.head.encode(&DescribeGroupsResponse { throttle_time_ms: context.head.throttle(), groups })
    })
}

/// A reason names a member, so it needs Describe on the group's topics, as ConsumerGroupDescribe does.
fn last_rebalance<'a>(
    context: &Context<'_>,
    id: String,
    last: Option<(LastRebalance, BTreeSet<String>)>,
) -> DescribedGroup<'a> {
    let mut group = DescribedGroup { group_id: id.into(), ..Default::default() };
    if let Some((last, _)) = last.filter(|(_, topics)| may_describe_all(context, topics)) {
        group.rebalance_time_ms = last.at.0;
        group.rebalance_reason = last.reason.into_string().into();
    }
    group
}

fn describe<'a>(context: &Context<'_>, id: String, operations: bool, found: Description) -> DescribedGroup<'a> {
    let is_missing = found.error == ErrorCode::GroupIdNotFound;
    let reports_missing = is_missing && GROUP_NOT_FOUND <= context.version();
    let reason = if found.is_other_type { "is not a classic group" } else { "not found" };
    let error = if is_missing && !reports_missing { ErrorCode::None } else { found.error };
    let members = found.members.into_iter().map(|member| DescribedGroupMember {
        member_id: member.member.to_string().into(),
        group_instance_id: member.instance.map(Into::into),
        client_id: member.client_id.into(),
        client_host: member.client_host.into(),
        member_metadata: member.metadata.into(),
        member_assignment: member.assignment.into(),
    });
    DescribedGroup {
        error_code: error.code(),
        error_message: reports_missing.then(|| format!("Group {id} {reason}.").into()),
        group_state: found.state.into(),
        protocol_type: found.protocol_type.into(),
        protocol_data: found.protocol.into(),
        members: members.collect(),
        authorized_operations: context.operations_if(operations && !reports_missing, Resource::Group(&id)),
        group_id: id.into(),
        ..Default::default()
    }
}
