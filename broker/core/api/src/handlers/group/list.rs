//! ListGroups. A client with Describe on the cluster sees all groups; others see the groups that they may Describe.

use std::collections::BTreeSet;
use std::sync::Arc;

use ottla_groups::describe::Listed;
use ottla_groups::{Reply, Request};
use ottla_wire::list_groups_response::ListedGroup;
use ottla_wire::{ErrorCode, ListGroupsRequest, ListGroupsResponse};

use super::GroupReply;
use crate::call::{Answered, Apis, Context, Encoded, Failure, Operation, Resource, now};

/// A filter with only this state, which Kafka does not have, lists the held groups that a member is trying to join.
const WAITING: &str = "OttlaWaiting";

/// The requested states and types, in lower case. An empty set matches everything.
struct Filter {
    states: BTreeSet<String>,
    types: BTreeSet<String>,
}

pub(crate) fn handle(apis: &Arc<Apis>, context: &Context<'_>, request: &ListGroupsRequest<'_>) -> Answered {
    let filter = Filter {
        // Kafka lists one state of streams groups as "NotReady", but filters for it as "not_ready".
        states: request
            .states_filter
            .iter()
            .map(|state| state.trim().to_lowercase().replace("not_ready", "notready"))
            .collect(),
        types: request.types_filter.iter().map(|kind| kind.to_lowercase()).collect(),
    };
    if request.states_filter.len() == 1 && request.states_filter.iter().all(|state| state == WAITING) {
        let listed = |group| Listed { group, protocol_type: String::new(), state: WAITING, group_type: "" };
        let waiting = apis.held_groups.waiting(context).into_iter().map(listed).collect();
        return answer(context, &filter, Ok(waiting)).map(now);
    }
    let groups = Arc::clone(&apis.node.groups);
    let listed = async move { merge_lists(groups.handle_all(Request::List).await) };
    Ok(apis.answer_later(context, listed, move |context, listed| answer(context, &filter, listed)))
}

/// Joins the lists of the coordinators, or returns the last error among them.
pub fn merge_lists(replies: Vec<GroupReply>) -> Result<Vec<Listed>, ErrorCode> {
    let (mut groups, mut result) = (Vec::new(), Ok(()));
    for reply in replies {
        match reply {
            Ok(Reply::List(listed)) => groups.extend(listed),
            // The shard has moved to another broker, which lists its groups.
            Err(ErrorCode::NotCoordinator) => {}
            Ok(_) => result = Err(ErrorCode::UnknownServerError),
            Err(code) => result = Err(code),
        }
    }
    result.map(|()| groups)
}

fn answer(context: &Context<'_>, filter: &Filter, listed: Result<Vec<Listed>, ErrorCode>) -> Result<Encoded, Failure> {
    let sees_all = context.allows_quietly(Operation::Describe, Resource::Cluster);
    let error_code = listed.as_ref().map_or_else(|code| code.code(), |_| 0);
    let mut groups = listed.unwrap_or_default();
    let passes = |words: &BTreeSet<String>, value: &str| words.is_empty() || words.contains(&value.to_lowercase());
    groups.retain(|one| passes(&filter.states, one.state) && passes(&filter.types, one.group_type));
    let may_see = |group: &str| context.allows_quietly(Operation::Describe, Resource::Group(group));
    groups.retain(|one| sees_all || may_see(one.group.as_str()));
    let groups = groups.into_iter().map(|one| ListedGroup {
        group_id: one.group.to_string().into(),
        protocol_type: one.protocol_type.into(),
        group_state: one.state.into(),
        group_type: one.group_type.into(),
    });
    let throttle_time_ms = context.head.throttle();
    context.head.encode(&ListGroupsResponse { throttle_time_ms, error_code, groups: groups.collect() })
}
