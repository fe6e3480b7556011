//! ConsumerGroupDescribe: the members and assignments of consumer groups. Needs Describe on each group, and on all
//! topics in its assignments.

use std::collections::BTreeSet;
use std::sync::Arc;

use ottla_groups::consumer::change::{Partitions, by_topic};
use ottla_groups::consumer::describe::{DescribedMember, Description};
use ottla_groups::consumer::request::Refusal;
use ottla_groups::{Reply, Request};
use ottla_wire::consumer_group_describe_response::{Assignment, DescribedGroup, Member, TopicPartitions};
use ottla_wire::{ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse, ErrorCode};

use super::{Replies, check_consumer_groups, describable, may_describe_all, shortened};
use crate::call::{Answered, Apis, Context, Encoded, Failure, Resource};

/// The member types of KIP-1099.
const CLASSIC_MEMBER: i8 = 0;
const CONSUMER_MEMBER: i8 = 1;

pub(crate) fn handle(apis: &Arc<Apis>, context: &Context<'_>, request: &ConsumerGroupDescribeRequest<'_>) -> Answered {
    let groups = describable(context, check_consumer_groups(context), &request.group_ids);
    let (question, operations) = (|group| Request::ConsumerDescribe { group }, request.include_authorized_operations);
    apis.ask_groups(context, groups, question, move |context, replies| answer(context, operations, replies))
}

fn answer(context: &Context<'_>, operations: bool, replies: Replies) -> Result<Encoded, Failure> {
    let groups = replies.map(|(id, reply)| {
        let found = match reply {
            Ok(Reply::ConsumerDescribe(found)) => found.and_then(|group| check_topics(context, group)),
            other => Err(other.err().unwrap_or(ErrorCode::UnknownServerError).into()),
        };
        match found {
            Ok(group) => DescribedGroup {
                group_state: group.state.as_str().into(),
                group_epoch: group.epoch,
                assignment_epoch: group.target_epoch,
                assignor_name: group.assignor.name().into(),
                members: group.members.into_iter().map(|member| describe(context, member)).collect(),
                authorized_operations: context.operations_if(operations, Resource::Group(&id)),
                group_id: id.into(),
                ..Default::default()
            },
            Err(Refusal { code, message }) => DescribedGroup {
                error_code: code.code(),
                error_message: message.map(shortened),
                group_id: id.into(),
                ..Default::default()
            },
        }
    });
    let groups = groups.collect();
    context.head.encode(&ConsumerGroupDescribeResponse { throttle_time_ms: context.head.throttle(), groups })
}

fn check_topics(context: &Context<'_>, group: Description) -> Result<Description, Refusal> {
    let partitions = group.members.iter().flat_map(|member| member.assignment.iter().chain(&member.target));
    let ids: BTreeSet<_> = partitions.map(|(topic, _)| *topic).collect();
    let topics = ids.into_iter().filter_map(|id| context.view.image.topics.get(id));
    if may_describe_all(context, topics.map(|topic| topic.name.as_str())) {
        return Ok(group);
    }
    let message = "The group has described topic(s) that the client is not authorized to describe.";
    Err(Refusal::new(ErrorCode::TopicAuthorizationFailed, message))
}

fn describe<'a>(context: &Context<'a>, member: DescribedMember) -> Member<'a> {
    // Deleted topics are left out, because they have no name.
    let assignment = |partitions: Partitions| {
        let topics = by_topic(partitions).into_iter().filter_map(|(id, indexes)| {
            let topic_name = context.view.image.topics.get(id)?.name.as_str().into();
            Some(TopicPartitions { topic_id: id.0, topic_name, partitions: indexes.into() })
        });
        Assignment { topic_partitions: topics.collect() }
    };
    let profile = member.profile;
    Member {
        member_id: member.member.to_string().into(),
        instance_id: profile.instance.map(Into::into),
        rack_id: profile.rack.map(Into::into),
        member_epoch: member.epoch,
        client_id: profile.client_id.into(),
        client_host: profile.client_host.into(),
        subscribed_topic_names: profile.topics.into_iter().map(Into::into).collect(),
        subscribed_topic_regex: Some(profile.pattern.into()),
        assignment: assignment(member.assignment),
        target_assignment: assignment(member.target),
        member_type: if profile.classic.is_some() { CLASSIC_MEMBER } else { CONSUMER_MEMBER },
    }
}
