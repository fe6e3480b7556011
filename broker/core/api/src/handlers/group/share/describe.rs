//! ShareGroupDescribe: the members and assignments of share groups. Needs Describe on each group, and on all topics in
//! its assignments.

use std::collections::BTreeSet;
use std::sync::Arc;

use ottla_groups::consumer::change::by_topic;
use ottla_groups::consumer::request::Refusal;
use ottla_groups::share::request::{Answer, Description};
use ottla_groups::{Reply, Request, share};
use ottla_wire::share_group_describe_response::{Assignment, DescribedGroup, Member, TopicPartitions};
use ottla_wire::{ErrorCode, ShareGroupDescribeRequest, ShareGroupDescribeResponse};

use super::check_enabled;
use crate::call::{Answered, Apis, Context, Encoded, Failure, Resource};
use crate::handlers::group::{Replies, describable, may_describe_all, shortened};

pub(crate) fn handle(apis: &Arc<Apis>, context: &Context<'_>, request: &ShareGroupDescribeRequest<'_>) -> Answered {
    let groups = describable(context, check_enabled(context), &request.group_ids);
    let question = |group| Request::Share { group, request: Box::new(share::request::Request::Describe) };
    let operations = request.include_authorized_operations;
    apis.ask_groups(context, groups, question, move |context, replies| answer(context, operations, replies))
}

fn answer(context: &Context<'_>, operations: bool, replies: Replies) -> Result<Encoded, Failure> {
    let groups = replies.map(|(id, reply)| {
        let found = match reply {
            Ok(Reply::Share(Ok(Answer::Description(group)))) => describe(context, &group),
            Ok(Reply::Share(Err(refusal))) => Err(refusal),
            other => Err(other.err().unwrap_or(ErrorCode::UnknownServerError).into()),
        };
        let group = match found {
            Ok(group) if operations => {
                DescribedGroup { authorized_operations: context.operations_on(Resource::Group(&id)), ..group }
            }
            Ok(group) => group,
            Err(Refusal { code, message }) => {
                DescribedGroup { error_code: code.code(), error_message: message.map(shortened), ..Default::default() }
            }
        };
        DescribedGroup { group_id: id.into(), ..group }
    });
    let groups = groups.collect();
    context.head.encode(&ShareGroupDescribeResponse { throttle_time_ms: context.head.throttle(), groups })
}

fn describe<'a>(context: &Context<'a>, group: &Description) -> Result<DescribedGroup<'a>, Refusal> {
    let mut names = BTreeSet::new();
    let members = group.members.iter().map(|(id, profile, current)| {
        // Deleted topics are left out, because they have no name.
        let topics = by_topic(current.assigned.iter().copied()).into_iter().filter_map(|(id, indexes)| {
            let name = context.view.image.topics.get(id)?.name.as_str();
            names.insert(name);
            Some(TopicPartitions { topic_id: id.0, topic_name: name.into(), partitions: indexes.into() })
        });
        Member {
            member_id: id.to_string().into(),
            rack_id: profile.rack.clone().map(Into::into),
            member_epoch: current.epoch,
            client_id: profile.client_id.clone().into(),
            client_host: profile.client_host.clone().into(),
            subscribed_topic_names: profile.topics.iter().cloned().map(Into::into).collect(),
            assignment: Assignment { topic_partitions: topics.collect() },
        }
    });
    let members = members.collect();
    if !may_describe_all(context, names) {
        let message = "The group has described topic(s) that the client is not authorized to describe.";
        return Err(Refusal::new(ErrorCode::TopicAuthorizationFailed, message));
    }
    Ok(DescribedGroup {
        group_state: group.state.into(),
        group_epoch: group.epoch,
        assignment_epoch: group.target_epoch,
        assignor_name: share::ASSIGNOR.into(),
        members,
        ..Default::default()
    })
}
