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

use super::{GroupReply, Groups, named};
use crate::call::{Answered, Apis, Context, Encoded, Failure, OPERATIONS_OMITTED, Operation, Resource, now};

/// The first version in which a missing group is an error. Earlier versions report it as Dead.
const GROUP_NOT_FOUND: i16 = 6;

pub(crate) fn handle(apis: &Arc<Apis>, context: &Context<'_>, request: &DescribeGroupsRequest<'_>) -> Answered {
    let (groups, asked) = named(context, Operation::Describe, &request.groups);
    let operations = request.include_authorized_operations;
    if asked.is_empty() {
        return answer(context, groups, operations, Vec::new()).map(now);
    }
    let only_last_rebalance = request.only_last_rebalance;
    let question =
        move |group| if only_last_rebalance { Request::LastRebalance { group } } else { Request::Describe { group } };
    let questions = asked.into_iter().map(move |group| (group.clone(), question(group)));
    apis.call_groups(context, questions, move |context, replies| answer(context, groups, operations, replies))
}

fn answer(
    context: &Context<'_>,
    groups: Groups,
    operations: bool,
    replies: Vec<GroupReply>,
) -> Result<Encoded, Failure> {
    let mut replies = replies.into_iter();
    let mut described = Vec::with_capacity(groups.len());
    for (id, refusal) in groups {
        let reply = match refusal {
            Some(code) => Err(code),
            None => match replies.next() {
                Some(Ok(Reply::Describe(description))) => Ok(description),
                Some(Ok(Reply::LastRebalance(last))) => {
                    described.push(last_rebalance(context, id, last));
                    continue;
                }
                Some(Err(code)) => Err(code),
                _ => Err(ErrorCode::UnknownServerError),
            },
        };
        described.push(describe(context, id, operations, reply));
    }
    let groups = described.into();
    context.head.encode(&DescribeGroupsResponse { throttle_time_ms: context.head.throttle(), groups })
}

/// A reason names a member, so it needs Describe on the group's topics, as ConsumerGroupDescribe does.
fn last_rebalance<'a>(
    context: &Context<'_>,
    id: String,
    last: Option<(LastRebalance, BTreeSet<String>)>,
) -> DescribedGroup<'a> {
    let mut group = DescribedGroup { group_id: id.into(), ..Default::default() };
    let is_hidden = |name: &&String| !context.allows(Operation::Describe, Resource::Topic(name));
    // Every topic is checked, so that an external policy is asked about all of them at once.
    if let Some((last, _)) = last.filter(|(_, topics)| topics.iter().filter(is_hidden).count() == 0) {
        group.rebalance_time_ms = last.at.0;
        group.rebalance_reason = last.reason.into_string().into();
    }
    group
}

fn describe<'a>(
    context: &Context<'_>,
    id: String,
    operations: bool,
    reply: Result<Description, ErrorCode>,
) -> DescribedGroup<'a> {
    let found = match reply {
        Ok(found) => found,
        Err(code) => {
            let (group_id, authorized_operations) = (id.into(), OPERATIONS_OMITTED);
            return DescribedGroup { error_code: code.code(), group_id, authorized_operations, ..Default::default() };
        }
    };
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
    let authorized_operations =
        if operations && !reports_missing { context.operations_on(Resource::Group(&id)) } else { OPERATIONS_OMITTED };
    DescribedGroup {
        error_code: error.code(),
        error_message: reports_missing.then(|| format!("Group {id} {reason}.").into()),
        group_state: found.state.into(),
        protocol_type: found.protocol_type.into(),
        protocol_data: found.protocol.into(),
        members: members.collect(),
        authorized_operations,
        group_id: id.into(),
        ..Default::default()
    }
}
