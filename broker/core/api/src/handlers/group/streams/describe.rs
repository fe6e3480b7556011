//! StreamsGroupDescribe: the topologies, members and tasks of streams groups. Needs Describe on each group, and on all
//! topics of its topology.

use std::sync::Arc;

use ottla_groups::streams::ASSIGNOR;
use ottla_groups::streams::change::{Role, Tasks, by_subtopology};
use ottla_groups::streams::describe::{DescribedMember, Description};
use ottla_groups::streams::request::{Refusal, TaskOffsets};
use ottla_groups::streams::topology::{InternalTopic, Topology};
use ottla_groups::{Reply, Request};
use ottla_wire::streams_group_describe_response::{
    self as wire, Assignment, DescribedGroup, KeyValue, Member, TaskIds, TaskOffset, TopicInfo,
};
use ottla_wire::{ErrorCode, StreamsGroupDescribeRequest, StreamsGroupDescribeResponse};

use super::check_enabled;
use super::topology::may_describe;
use crate::call::{Answered, Apis, Context, Resource};
use crate::handlers::group::{GroupReply, describable, shortened};

/// The statuses of a topology description (KIP-1331). Only a plug-in of Kafka stores descriptions.
const NOT_REQUESTED: i8 = 0;
const NOT_STORED: i8 = 1;

pub(crate) fn handle(apis: &Arc<Apis>, context: &Context<'_>, request: &StreamsGroupDescribeRequest<'_>) -> Answered {
    let groups = describable(context, check_enabled(context), &request.group_ids);
    let operations = request.include_authorized_operations;
    let status = if request.include_topology_description { NOT_STORED } else { NOT_REQUESTED };
    let question = |group| Request::StreamsDescribe { group };
    apis.ask_groups(context, groups, question, move |context, replies| {
        let groups = replies.map(|(id, reply)| {
            let group = match authorize(context, reply) {
                Ok(group) => {
                    let authorized_operations = context.operations_if(operations, Resource::Group(&id));
                    DescribedGroup { authorized_operations, topology_description_status: status, ..describe(group) }
                }
                Err(Refusal { code, message }) => DescribedGroup {
                    error_code: code.code(),
                    error_message: message.map(shortened),
                    ..Default::default()
                },
            };
            DescribedGroup { group_id: id.into(), ..group }
        });
        let groups = groups.collect();
        context.head.encode(&StreamsGroupDescribeResponse { throttle_time_ms: context.head.throttle(), groups })
    })
}

fn authorize(context: &Context<'_>, reply: GroupReply) -> Result<Description, Refusal> {
    let Reply::StreamsDescribe(found) = reply? else {
        return Err(ErrorCode::UnknownServerError.into());
    };
    let group = found?;
    if group.topology.iter().all(|topology| may_describe(context, topology)) {
        return Ok(group);
    }
    let message = "The described group uses topics that the client is not authorized to describe.";
    Err(Refusal::new(ErrorCode::TopicAuthorizationFailed, message))
}

fn describe<'a>(group: Description) -> DescribedGroup<'a> {
    DescribedGroup {
        group_state: group.state.as_str().into(),
        group_epoch: group.epoch,
        assignment_epoch: group.target_epoch,
        topology: group.topology.map(describe_topology),
        members: group.members.into_iter().map(describe_member).collect(),
        assignor_name: Some(ASSIGNOR.into()),
        ..Default::default()
    }
}

fn describe_topology<'a>(topology: Topology) -> wire::Topology<'a> {
    let topic = |topic: InternalTopic| TopicInfo {
        name: topic.name.into(),
        partitions: topic.partitions,
        replication_factor: topic.replication_factor,
        topic_configs: topic.configs.into_iter().map(pair).collect(),
    };
    let subtopologies = topology.subtopologies.into_iter().map(|(id, one)| wire::Subtopology {
        subtopology_id: id.to_string().into(),
        source_topics: one.sources.into_iter().map(Into::into).collect(),
        repartition_sink_topics: one.repartition_sinks.into_iter().map(Into::into).collect(),
        state_changelog_topics: one.changelogs.into_iter().map(topic).collect(),
        repartition_source_topics: one.repartition_sources.into_iter().map(topic).collect(),
    });
    wire::Topology { epoch: topology.epoch, subtopologies: Some(subtopologies.collect()) }
}

fn describe_member<'a>(member: DescribedMember) -> Member<'a> {
    let offsets = |offsets: &TaskOffsets| {
        let offsets = offsets.iter().map(|((id, partition), offset)| TaskOffset {
            subtopology_id: id.to_string().into(),
            partition: *partition,
            offset: *offset,
        });
        offsets.collect()
    };
    let profile = member.profile;
    Member {
        member_id: member.member.to_string().into(),
        member_epoch: member.epoch,
        instance_id: profile.instance.map(Into::into),
        rack_id: profile.rack.map(Into::into),
        client_id: profile.client_id.into(),
        client_host: profile.client_host.into(),
        topology_epoch: profile.topology_epoch,
        process_id: profile.process.into(),
        user_endpoint: profile.endpoint.map(|one| wire::Endpoint { host: one.host.into(), port: one.port }),
        client_tags: profile.tags.into_iter().map(pair).collect(),
        task_offsets: offsets(&member.offsets),
        task_end_offsets: offsets(&member.end_offsets),
        assignment: assignment(&member.assignment),
        target_assignment: assignment(&member.target),
        is_classic: false,
    }
}

fn assignment<'a>(tasks: &Tasks) -> Assignment<'a> {
    let [active_tasks, standby_tasks, warmup_tasks] = Role::ALL.map(|role| {
        let lists = by_subtopology(tasks, role);
        lists.map(|(id, all)| TaskIds { subtopology_id: id.to_string().into(), partitions: all.into() }).collect()
    });
    Assignment { active_tasks, standby_tasks, warmup_tasks }
}

fn pair<'a>((key, value): (String, String)) -> KeyValue<'a> {
    KeyValue { key: key.into(), value: value.into() }
}
