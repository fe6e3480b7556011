//! StreamsGroupHeartbeat: a member of a streams group joins, stays or leaves. Needs Read on the group, and Describe on
//! each topic of its topology. Missing internal topics are created if the member may create them.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::Arc;

use ottla_groups::streams::change::{Endpoint, Role, Tasks, add_tasks, by_subtopology};
use ottla_groups::streams::request::{Accepted, Heartbeat, JOIN, LEAVE_TEMPORARILY, Refusal, Served, TaskOffsets};
use ottla_groups::streams::topology::{SUBTOPOLOGY_ID_BYTES_MAX, Topology, invalid};
use ottla_groups::{Reply, Request};
use ottla_vocabulary::{Duration, GroupId, MemberId};
use ottla_wire::streams_group_heartbeat_request::TaskOffset;
use ottla_wire::streams_group_heartbeat_response::{self as wire, EndpointToPartitions, TaskIds, TopicPartition};
use ottla_wire::{Array, ErrorCode, StreamsGroupHeartbeatRequest, StreamsGroupHeartbeatResponse};

use super::{check_enabled, internal_topics, topology};
use crate::call::{Answered, Apis, Context, Encoded, Failure, Operation, Submit, now};
use crate::handlers::group::{may, shortened};

/// The rebalance timeout of a request that leaves it unchanged.
const UNCHANGED: i32 = -1;

pub(crate) fn handle(
    apis: &Arc<Apis>,
    context: &Context<'_>,
    request: &StreamsGroupHeartbeatRequest<'_>,
    submit: impl Submit,
) -> Answered {
    if let Err(code) = check_enabled(context).and_then(|()| may(context, Operation::Read, &request.group_id)) {
        return refuse(context, code.into()).map(now);
    }
    let topology = request.topology.as_ref().map(topology::read);
    let authorized = topology.iter().try_for_each(|topology| topology::check_topics(context, topology));
    if let Err(refusal) = authorized.and_then(|()| validate(request, topology.as_ref())) {
        return refuse(context, refusal).map(now);
    }
    if request.member_epoch == JOIN
        && let Err(code) = apis.held_groups.admit(context, &request.group_id)
    {
        return refuse(context, code.into()).map(now);
    }
    let heartbeat = read(context, request, topology);
    let (this, group, member) = (Arc::clone(apis), heartbeat.group.clone(), heartbeat.member.clone());
    apis.call_group(
        context,
        &group,
        Request::StreamsHeartbeat(Box::new(heartbeat)),
        move |context, reply| match reply {
            Ok(Reply::StreamsHeartbeat(Ok(mut accepted))) => {
                internal_topics::create(&this, context, &mut accepted, submit)?;
                accept(context, &member, accepted)
            }
            Ok(Reply::StreamsHeartbeat(Err(refusal))) => refuse(context, refusal),
            other => refuse(context, other.err().unwrap_or(ErrorCode::UnknownServerError).into()),
        },
    )
}

fn validate(request: &StreamsGroupHeartbeatRequest<'_>, topology: Option<&Topology>) -> Result<(), Refusal> {
    let is_blank = |text: &str| text.chars().all(|character| character <= ' ');
    let (epoch, joins) = (request.member_epoch, request.member_epoch == JOIN);
    let lists = || [&request.active_tasks, &request.standby_tasks, &request.warmup_tasks].into_iter().flatten();
    let owns_nothing = lists().filter(|list| list.is_empty()).count() == Role::ALL.len();
    let subtopologies = || request.topology.iter().flat_map(|topology| &topology.subtopologies);
    let has_pattern = subtopologies().any(|one| !one.source_topic_regex.is_empty());
    let has_long_id = lists().flatten().any(|one| SUBTOPOLOGY_ID_BYTES_MAX < one.subtopology_id.len());
    let rules = [
        (has_pattern, "Regular expressions for source topics are not supported yet."),
        (is_blank(&request.member_id), "MemberId can't be empty."),
        (is_blank(&request.group_id), "GroupId can't be empty."),
        (request.instance_id.as_deref().is_some_and(is_blank), "InstanceId can't be empty."),
        (request.rack_id.as_deref().is_some_and(is_blank), "RackId can't be empty."),
        (joins && request.rebalance_timeout_ms == UNCHANGED, "RebalanceTimeoutMs must be provided in first request."),
        (joins && !owns_nothing, "ActiveTasks, StandbyTasks and WarmupTasks must be empty when (re-)joining."),
        (joins && topology.is_none(), "Topology must be non-null when (re-)joining."),
        (epoch == LEAVE_TEMPORARILY && request.instance_id.is_none(), "InstanceId can't be null."),
        (epoch < LEAVE_TEMPORARILY, "MemberEpoch must be greater than or equal to -2."),
        (matches!(lists().count(), 1 | 2), "If one task-type is non-null, all must be non-null."),
        (!joins && topology.is_some(), "Topology can only be provided when (re-)joining."),
        (has_long_id, "The SubtopologyId of a task is too long to exist in the topology."),
    ];
    if let Some((_, message)) = rules.into_iter().find(|(is_broken, _)| *is_broken) {
        return Err(Refusal::new(ErrorCode::InvalidRequest, message));
    }
    let Some(topology) = topology else { return Ok(()) };
    let (distinct, all) = (topology.subtopologies.len(), subtopologies().count());
    if distinct < all {
        return Err(invalid(format!("SubtopologyId must be unique (got {distinct} ids for {all} subtopologies).")));
    }
    topology.inspect()
}

fn read(context: &Context<'_>, request: &StreamsGroupHeartbeatRequest<'_>, topology: Option<Topology>) -> Heartbeat {
    let (mut owned, lists) = (Tasks::new(), [&request.active_tasks, &request.standby_tasks, &request.warmup_tasks]);
    for (role, list) in Role::ALL.into_iter().zip(lists) {
        for one in list.iter().flatten() {
            add_tasks(&mut owned, role, &one.subtopology_id, one.partitions.iter());
        }
    }
    let tags = request.client_tags.as_ref();
    let text = |text: &Option<Cow<'_, str>>| text.as_deref().map(str::to_owned);
    Heartbeat {
        group: GroupId::new(&request.group_id),
        member: MemberId::new(&request.member_id),
        epoch: request.member_epoch,
        is_first_version: context.version() == 0,
        endpoints_epoch: request.endpoint_information_epoch,
        instance: text(&request.instance_id),
        rack: text(&request.rack_id),
        client_id: context.client_id.unwrap_or_default().to_owned(),
        client_host: format!("/{}", context.peer.address.ip()),
        rebalance_timeout_ms: Some(request.rebalance_timeout_ms).filter(|timeout| *timeout != UNCHANGED),
        topology: topology.map(Arc::new),
        owned: request.active_tasks.is_some().then_some(owned),
        process: text(&request.process_id),
        endpoint: request.user_endpoint.as_ref().map(|one| Endpoint { host: one.host.to_string(), port: one.port }),
        tags: tags.map(|tags| tags.iter().map(|one| (one.key.into(), one.value.into())).collect()),
        offsets: request.task_offsets.as_ref().map(read_offsets),
        end_offsets: request.task_end_offsets.as_ref().map(read_offsets),
        requests_shutdown: request.shutdown_application,
    }
}

fn read_offsets<'a>(offsets: &Array<'a, TaskOffset<'a>>) -> TaskOffsets {
    // Each entry has its own copy of the subtopology's id.
    offsets.iter().map(|one| ((one.subtopology_id.into(), one.partition), one.offset)).collect()
}

fn refuse(context: &Context<'_>, refusal: Refusal) -> Result<Encoded, Failure> {
    context.head.encode(&StreamsGroupHeartbeatResponse {
        throttle_time_ms: context.head.throttle(),
        error_code: refusal.code.code(),
        error_message: refusal.message.map(shortened),
        ..Default::default()
    })
}

fn accept(context: &Context<'_>, member: &MemberId, accepted: Accepted) -> Result<Encoded, Failure> {
    let millis = |time: Duration| i32::try_from(time.as_millis()).unwrap_or(i32::MAX);
    let [active_tasks, standby_tasks, warmup_tasks] = Role::ALL.map(|role| {
        let lists = by_subtopology(accepted.assignment.as_ref()?, role);
        Some(lists.map(|(id, all)| TaskIds { subtopology_id: Cow::Borrowed(id), partitions: all.into() }).collect())
    });
    let status = |(code, detail)| wire::Status { status_code: code as i8, status_detail: shortened(detail) };
    context.head.encode(&StreamsGroupHeartbeatResponse {
        throttle_time_ms: context.head.throttle(),
        member_id: member.as_str().into(),
        member_epoch: accepted.epoch,
        heartbeat_interval_ms: millis(accepted.interval),
        task_offset_interval_ms: millis(accepted.task_offset_interval),
        acceptable_recovery_lag: accepted.acceptable_lag.unwrap_or(-1),
        status: Some(accepted.statuses.into_iter().map(status).collect()),
        active_tasks,
        standby_tasks,
        warmup_tasks,
        endpoint_information_epoch: accepted.endpoints_epoch,
        partitions_by_user_endpoint: accepted.endpoints.map(|all| all.into_iter().map(endpoint).collect()),
        ..Default::default()
    })
}

fn endpoint<'a>(served: Served) -> EndpointToPartitions<'a> {
    let list = |topics: BTreeMap<String, Vec<i32>>| {
        topics.into_iter().map(|(topic, all)| TopicPartition { topic: topic.into(), partitions: all.into() }).collect()
    };
    EndpointToPartitions {
        user_endpoint: wire::Endpoint { host: served.endpoint.host.into(), port: served.endpoint.port },
        active_partitions: list(served.active),
        standby_partitions: list(served.standby),
    }
}
