//! The requests whose rights are tested. Each returns a summary of its response: the error codes, or the listed names.

use ottla_wire::create_acls_request::AclCreation;
use ottla_wire::create_partitions_request::CreatePartitionsTopic;
use ottla_wire::create_topics_request::CreatableTopic;
use ottla_wire::delete_acls_request::DeleteAclsFilter;
use ottla_wire::delete_records_request::{DeleteRecordsPartition, DeleteRecordsTopic};
use ottla_wire::describe_configs_request::DescribeConfigsResource;
use ottla_wire::describe_producers_request::TopicRequest as ProducersTopic;
use ottla_wire::describe_topic_partitions_request::TopicRequest as PartitionsTopic;
use ottla_wire::elect_leaders_request::TopicPartitions;
use ottla_wire::fetch_request::{FetchPartition, FetchTopic};
use ottla_wire::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use ottla_wire::metadata_request::MetadataRequestTopic;
use ottla_wire::offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use ottla_wire::offset_delete_request::{OffsetDeleteRequestPartition, OffsetDeleteRequestTopic};
use ottla_wire::offset_fetch_request::OffsetFetchRequestTopic;
use ottla_wire::offset_for_leader_epoch_request::{OffsetForLeaderPartition, OffsetForLeaderTopic};
use ottla_wire::produce_request::{PartitionProduceData, TopicProduceData};
use ottla_wire::{
    alter_configs_request as alter, alter_partition_reassignments_request as moves,
    alter_replica_log_dirs_request as dirs, describe_quorum_request as quorum_request,
    incremental_alter_configs_request as incremental, update_features_request, *,
};

use super::{answer, codes};
use crate::world::{World, batch, read};

/// An existing topic and a missing one.
const NAMES: [&str; 2] = ["flights", "nowhere"];
const READERS: &str = "readers";

/// The error codes of the response to a request.
macro_rules! codes_of {
    ($world:expr, $request:expr, $response:ident, $version:expr) => {
        codes(&read::<$response>(&answer($world, &$request, $version), $version))
    };
}
pub(crate) use codes_of;

pub(super) fn produce(world: &mut World) -> String {
    let records = batch(&["b"], None);
    let topics = NAMES.map(|name| {
        let partition = PartitionProduceData { index: 0, records: Some(Records::Bytes(&records)) };
        TopicProduceData { name: name.into(), partition_data: vec![partition].into(), ..Default::default() }
    });
    let request =
        ProduceRequest { acks: 1, timeout_ms: 100, topic_data: topics.to_vec().into(), ..ProduceRequest::default() };
    codes_of!(world, request, ProduceResponse, 9)
}

pub(super) fn fetch_as(world: &mut World, replica_id: i32) -> String {
    let topics = NAMES.map(|name| {
        let partition = FetchPartition { partition_max_bytes: 1 << 20, current_leader_epoch: -1, ..Default::default() };
        FetchTopic { topic: name.into(), partitions: vec![partition].into(), ..Default::default() }
    });
    let request = FetchRequest {
        replica_id,
        max_bytes: 1 << 20,
        session_epoch: -1,
        topics: topics.to_vec().into(),
        ..FetchRequest::default()
    };
    codes_of!(world, request, FetchResponse, 11)
}

pub(super) fn fetch(world: &mut World) -> String {
    fetch_as(world, -1)
}

/// Fetches as a replica that does not exist.
pub(super) fn copy(world: &mut World) -> String {
    fetch_as(world, 7)
}

pub(super) fn list_offsets(world: &mut World) -> String {
    let topics = NAMES.map(|name| {
        let partition = ListOffsetsPartition { partition_index: 0, current_leader_epoch: -1, timestamp: -1 };
        ListOffsetsTopic { name: name.into(), partitions: vec![partition].into() }
    });
    let request = ListOffsetsRequest { replica_id: -1, topics: topics.to_vec().into(), ..Default::default() };
    codes_of!(world, request, ListOffsetsResponse, 7)
}

pub(super) fn metadata(world: &mut World) -> String {
    let topics = NAMES.map(|name| MetadataRequestTopic { name: Some(name.into()), ..Default::default() });
    let request = MetadataRequest { topics: Some(topics.to_vec().into()), ..Default::default() };
    codes_of!(world, request, MetadataResponse, 9)
}

pub(super) fn metadata_of_all(world: &mut World) -> String {
    let bytes = answer(world, &MetadataRequest { topics: None, ..Default::default() }, 9);
    let response = read::<MetadataResponse<'_>>(&bytes, 9);
    let names = response.topics.iter().map(|topic| topic.name.unwrap_or_default().into_owned());
    names.collect::<Vec<_>>().join(" ")
}

pub(super) fn epoch_end(world: &mut World) -> String {
    let topics = NAMES.map(|name| {
        let partition = OffsetForLeaderPartition { partition: 0, current_leader_epoch: -1, leader_epoch: 0 };
        OffsetForLeaderTopic { topic: name.into(), partitions: vec![partition].into() }
    });
    let request = OffsetForLeaderEpochRequest { replica_id: -2, topics: topics.to_vec().into() };
    codes_of!(world, request, OffsetForLeaderEpochResponse, 4)
}

pub(super) fn describe_topics(world: &mut World) -> String {
    let topics = NAMES.map(|name| PartitionsTopic { name: name.into() }).to_vec().into();
    let request = DescribeTopicPartitionsRequest { topics, response_partition_limit: 9, cursor: None };
    codes_of!(world, request, DescribeTopicPartitionsResponse, 0)
}

pub(super) fn producers(world: &mut World) -> String {
    let topics = NAMES.map(|name| ProducersTopic { name: name.into(), partition_indexes: vec![0].into() });
    let request = DescribeProducersRequest { topics: topics.to_vec().into() };
    codes_of!(world, request, DescribeProducersResponse, 0)
}

pub(super) fn delete_records(world: &mut World) -> String {
    let topics = NAMES.map(|name| {
        let partition = DeleteRecordsPartition { partition_index: 0, offset: 0 };
        DeleteRecordsTopic { name: name.into(), partitions: vec![partition].into() }
    });
    let request = DeleteRecordsRequest { topics: topics.to_vec().into(), timeout_ms: 1000 };
    codes_of!(world, request, DeleteRecordsResponse, 2)
}

pub(super) fn producer_id(world: &mut World) -> String {
    let request = InitProducerIdRequest { transactional_id: None, transaction_timeout_ms: 1, ..Default::default() };
    codes_of!(world, request, InitProducerIdResponse, 4)
}

pub(super) fn create_topics(world: &mut World) -> String {
    let topic = CreatableTopic { name: "new".into(), num_partitions: 1, replication_factor: 1, ..Default::default() };
    let request = CreateTopicsRequest { topics: vec![topic].into(), timeout_ms: 1000, validate_only: true };
    codes_of!(world, request, CreateTopicsResponse, 7)
}

pub(super) fn create_partitions(world: &mut World) -> String {
    let topics = NAMES.map(|name| CreatePartitionsTopic { name: name.into(), count: 3, assignments: None });
    let request = CreatePartitionsRequest { topics: topics.to_vec().into(), timeout_ms: 1000, validate_only: true };
    codes_of!(world, request, CreatePartitionsResponse, 3)
}

/// Deletes only a missing topic.
pub(super) fn delete_topics(world: &mut World) -> String {
    let request =
        DeleteTopicsRequest { topic_names: vec![NAMES[1].into()].into(), timeout_ms: 1, ..Default::default() };
    codes_of!(world, request, DeleteTopicsResponse, 5)
}

pub(super) fn find_coordinator(world: &mut World) -> String {
    let request = FindCoordinatorRequest { key: READERS.into(), ..Default::default() };
    codes_of!(world, request, FindCoordinatorResponse, 3)
}

pub(super) fn join(world: &mut World) -> String {
    let request = JoinGroupRequest {
        group_id: "members".into(),
        session_timeout_ms: 30_000,
        rebalance_timeout_ms: 1000,
        protocol_type: "consumer".into(),
        protocols: vec![Default::default()].into(),
        ..Default::default()
    };
    codes_of!(world, request, JoinGroupResponse, 6)
}

pub(super) fn sync(world: &mut World) -> String {
    let request = SyncGroupRequest { group_id: READERS.into(), member_id: "nobody".into(), ..Default::default() };
    codes_of!(world, request, SyncGroupResponse, 4)
}

pub(super) fn heartbeat(world: &mut World) -> String {
    let request = HeartbeatRequest { group_id: READERS.into(), member_id: "nobody".into(), ..Default::default() };
    codes_of!(world, request, HeartbeatResponse, 4)
}

pub(super) fn leave(world: &mut World) -> String {
    let request = LeaveGroupRequest { group_id: READERS.into(), member_id: "nobody".into(), ..Default::default() };
    codes_of!(world, request, LeaveGroupResponse, 2)
}

pub(super) fn commit(world: &mut World) -> String {
    let topics = NAMES.map(|name| {
        let partition = OffsetCommitRequestPartition { committed_offset: 1, ..Default::default() };
        OffsetCommitRequestTopic { name: name.into(), partitions: vec![partition].into(), ..Default::default() }
    });
    let request = OffsetCommitRequest {
        group_id: READERS.into(),
        generation_id_or_member_epoch: -1,
        topics: topics.to_vec().into(),
        ..Default::default()
    };
    codes_of!(world, request, OffsetCommitResponse, 8)
}

pub(super) fn committed(world: &mut World) -> String {
    let topics = NAMES.map(|name| OffsetFetchRequestTopic { name: name.into(), partition_indexes: vec![0].into() });
    let topics = Some(topics.to_vec().into());
    let request = OffsetFetchRequest { group_id: READERS.into(), topics, ..Default::default() };
    codes_of!(world, request, OffsetFetchResponse, 7)
}

pub(super) fn all_committed(world: &mut World) -> String {
    let request = OffsetFetchRequest { group_id: READERS.into(), topics: None, ..Default::default() };
    let bytes = answer(world, &request, 7);
    let response = read::<OffsetFetchResponse<'_>>(&bytes, 7);
    response.topics.iter().map(|topic| topic.name.into_owned()).collect::<Vec<_>>().join(" ")
}

pub(super) fn forget_offsets(world: &mut World) -> String {
    // Use a partition without a committed offset, so that the group survives.
    let topics = NAMES.map(|name| {
        let partition = OffsetDeleteRequestPartition { partition_index: 1 };
        OffsetDeleteRequestTopic { name: name.into(), partitions: vec![partition].into() }
    });
    let request = OffsetDeleteRequest { group_id: READERS.into(), topics: topics.to_vec().into() };
    codes_of!(world, request, OffsetDeleteResponse, 0)
}

pub(super) fn describe_groups(world: &mut World) -> String {
    let request = DescribeGroupsRequest { groups: vec![READERS.into()].into(), ..Default::default() };
    codes_of!(world, request, DescribeGroupsResponse, 5)
}

pub(super) fn consumer_heartbeat(world: &mut World) -> String {
    let request = ConsumerGroupHeartbeatRequest {
        group_id: "modern".into(),
        member_id: "m".into(),
        rebalance_timeout_ms: 60_000,
        subscribed_topic_names: Some(vec!["flights".into()].into()),
        subscribed_topic_regex: Some("fl.*".into()),
        topic_partitions: Some(Vec::new().into()),
        ..Default::default()
    };
    codes_of!(world, request, ConsumerGroupHeartbeatResponse, 1)
}

pub(super) fn consumer_describe(world: &mut World) -> String {
    let request = ConsumerGroupDescribeRequest { group_ids: vec!["modern".into()].into(), ..Default::default() };
    codes_of!(world, request, ConsumerGroupDescribeResponse, 1)
}

pub(super) fn streams_heartbeat(world: &mut World) -> String {
    codes_of!(world, crate::streams_groups::join("m", Vec::new()), StreamsGroupHeartbeatResponse, 1)
}

pub(super) fn streams_describe(world: &mut World) -> String {
    let request = StreamsGroupDescribeRequest { group_ids: vec!["app".into()].into(), ..Default::default() };
    codes_of!(world, request, StreamsGroupDescribeResponse, 1)
}

pub(super) fn list_groups(world: &mut World) -> String {
    let bytes = answer(world, &ListGroupsRequest::default(), 4);
    let response = read::<ListGroupsResponse<'_>>(&bytes, 4);
    response.groups.iter().map(|group| group.group_id.into_owned()).collect::<Vec<_>>().join(" ")
}

pub(super) fn delete_groups(world: &mut World) -> String {
    let request = DeleteGroupsRequest { groups_names: vec!["nobody".into()].into() };
    codes_of!(world, request, DeleteGroupsResponse, 2)
}

pub(super) fn describe_acls(world: &mut World) -> String {
    let request = DescribeAclsRequest {
        resource_type_filter: 1,
        resource_name_filter: None,
        pattern_type_filter: 1,
        principal_filter: None,
        host_filter: None,
        operation: 1,
        permission_type: 1,
    };
    codes_of!(world, request, DescribeAclsResponse, 3)
}

pub(super) fn create_acls(world: &mut World) -> String {
    let creation = AclCreation {
        resource_type: 2,
        resource_name: "flights".into(),
        principal: "User:alice".into(),
        host: "*".into(),
        operation: 3,
        permission_type: 3,
        ..Default::default()
    };
    codes_of!(world, CreateAclsRequest { creations: vec![creation].into() }, CreateAclsResponse, 3)
}

pub(super) fn delete_acls(world: &mut World) -> String {
    let filter = DeleteAclsFilter {
        resource_type_filter: 1,
        resource_name_filter: Some("nowhere".into()),
        pattern_type_filter: 1,
        principal_filter: None,
        host_filter: None,
        operation: 1,
        permission_type: 1,
    };
    codes_of!(world, DeleteAclsRequest { filters: vec![filter].into() }, DeleteAclsResponse, 3)
}

fn configs(world: &mut World, resource_type: i8, names: &[&'static str]) -> String {
    let resources = names.iter().map(|name| DescribeConfigsResource {
        resource_type,
        resource_name: (*name).into(),
        configuration_keys: Some(vec![].into()),
    });
    let request = DescribeConfigsRequest { resources: resources.collect(), ..Default::default() };
    codes_of!(world, request, DescribeConfigsResponse, 4)
}

pub(super) fn topic_configs(world: &mut World) -> String {
    configs(world, 2, &NAMES)
}

pub(super) fn group_configs(world: &mut World) -> String {
    configs(world, 32, &[READERS])
}

pub(super) fn broker_configs(world: &mut World) -> String {
    configs(world, 4, &["1"])
}

pub(super) fn alter_topic(world: &mut World) -> String {
    let resources = NAMES.map(|name| alter::AlterConfigsResource {
        resource_type: 2,
        resource_name: name.into(),
        configs: vec![].into(),
    });
    let request = AlterConfigsRequest { resources: resources.to_vec().into(), validate_only: true };
    codes_of!(world, request, AlterConfigsResponse, 2)
}

pub(super) fn alter_broker(world: &mut World) -> String {
    let resource =
        incremental::AlterConfigsResource { resource_type: 4, resource_name: "1".into(), configs: vec![].into() };
    let request = IncrementalAlterConfigsRequest { resources: vec![resource].into(), validate_only: true };
    codes_of!(world, request, IncrementalAlterConfigsResponse, 1)
}

pub(super) fn config_resources(world: &mut World) -> String {
    codes_of!(world, ListConfigResourcesRequest::default(), ListConfigResourcesResponse, 1)
}

pub(super) fn describe_quotas(world: &mut World) -> String {
    codes_of!(world, DescribeClientQuotasRequest::default(), DescribeClientQuotasResponse, 1)
}

pub(super) fn alter_quotas(world: &mut World) -> String {
    let request = crate::quotas::alteration(&["user=bob producer_byte_rate=5"]);
    codes_of!(world, request, AlterClientQuotasResponse, 1)
}

pub(super) fn subscribe(world: &mut World) -> String {
    codes_of!(world, GetTelemetrySubscriptionsRequest::default(), GetTelemetrySubscriptionsResponse, 0)
}

pub(super) fn push(world: &mut World) -> String {
    codes_of!(world, PushTelemetryRequest::default(), PushTelemetryResponse, 0)
}

pub(super) fn log_dirs(world: &mut World) -> String {
    codes_of!(
        world,
        DescribeLogDirsRequest { topics: None, include_load: false, ..Default::default() },
        DescribeLogDirsResponse,
        4
    )
}

pub(super) fn alter_log_dirs(world: &mut World) -> String {
    let topic = dirs::AlterReplicaLogDirTopic { name: "flights".into(), partitions: vec![0].into() };
    let directory = dirs::AlterReplicaLogDir { path: "/elsewhere".into(), topics: vec![topic].into() };
    codes_of!(world, AlterReplicaLogDirsRequest { dirs: vec![directory].into() }, AlterReplicaLogDirsResponse, 2)
}

pub(super) fn elect(world: &mut World) -> String {
    let topic = TopicPartitions { topic: "flights".into(), partitions: vec![0].into() };
    let request =
        ElectLeadersRequest { topic_partitions: Some(vec![topic].into()), timeout_ms: 100, ..Default::default() };
    codes_of!(world, request, ElectLeadersResponse, 2)
}

pub(super) fn reassign(world: &mut World) -> String {
    let partition = moves::ReassignablePartition { partition_index: 0, replicas: None };
    let topic = moves::ReassignableTopic { name: "flights".into(), partitions: vec![partition].into() };
    let request =
        AlterPartitionReassignmentsRequest { timeout_ms: 100, topics: vec![topic].into(), ..Default::default() };
    codes_of!(world, request, AlterPartitionReassignmentsResponse, 0)
}

pub(super) fn reassignments(world: &mut World) -> String {
    codes_of!(world, ListPartitionReassignmentsRequest::default(), ListPartitionReassignmentsResponse, 0)
}

pub(super) fn quorum(world: &mut World) -> String {
    let partitions = vec![quorum_request::PartitionData { partition_index: 0 }].into();
    let topic = quorum_request::TopicData { topic_name: "__cluster_metadata".into(), partitions };
    codes_of!(world, DescribeQuorumRequest { topics: vec![topic].into() }, DescribeQuorumResponse, 2)
}

pub(super) fn update_features(world: &mut World) -> String {
    let update = update_features_request::FeatureUpdateKey {
        feature: "metadata.version".into(),
        max_version_level: 33,
        upgrade_type: 1,
        ..Default::default()
    };
    let feature_updates = vec![update].into();
    let request = UpdateFeaturesRequest { feature_updates, validate_only: true, timeout_ms: 100 };
    codes_of!(world, request, UpdateFeaturesResponse, 2)
}

pub(super) fn unregister_broker(world: &mut World) -> String {
    codes_of!(world, UnregisterBrokerRequest { broker_id: 9 }, UnregisterBrokerResponse, 0)
}

pub(super) fn unregister_controller(world: &mut World) -> String {
    codes_of!(world, UnregisterControllerRequest { controller_id: 9 }, UnregisterControllerResponse, 0)
}

pub(super) fn remove_voter(world: &mut World) -> String {
    let request =
        RemoveRaftVoterRequest { cluster_id: None, voter_id: 9, voter_directory_id: ottla_vocabulary::Uuid([9; 16]) };
    codes_of!(world, request, RemoveRaftVoterResponse, 0)
}

pub(super) fn describe_cluster(world: &mut World) -> String {
    codes_of!(world, DescribeClusterRequest { endpoint_type: 1, ..Default::default() }, DescribeClusterResponse, 1)
}

pub(super) fn api_versions(world: &mut World) -> String {
    codes_of!(world, ApiVersionsRequest::default(), ApiVersionsResponse, 2)
}

pub(super) fn describe_controllers(world: &mut World) -> String {
    codes_of!(world, DescribeClusterRequest { endpoint_type: 2, ..Default::default() }, DescribeClusterResponse, 1)
}

pub(super) fn fetch_metadata(world: &mut World) -> String {
    let partition = FetchPartition { partition_max_bytes: 1 << 20, current_leader_epoch: -1, ..Default::default() };
    let topic =
        FetchTopic { topic: "__cluster_metadata".into(), partitions: vec![partition].into(), ..Default::default() };
    let request = FetchRequest { max_bytes: 1 << 20, topics: vec![topic].into(), ..FetchRequest::default() };
    codes_of!(world, request, FetchResponse, 11)
}

pub(super) fn broker_heartbeat(world: &mut World) -> String {
    codes_of!(world, BrokerHeartbeatRequest { broker_id: 9, ..Default::default() }, BrokerHeartbeatResponse, 0)
}

pub(super) fn broker_registration(world: &mut World) -> String {
    codes_of!(world, BrokerRegistrationRequest { broker_id: 9, ..Default::default() }, BrokerRegistrationResponse, 2)
}

pub(super) fn alter_partition(world: &mut World) -> String {
    codes_of!(world, AlterPartitionRequest { broker_id: 9, ..Default::default() }, AlterPartitionResponse, 3)
}

pub(super) fn allocate_ids(world: &mut World) -> String {
    codes_of!(world, AllocateProducerIdsRequest { broker_id: 9, broker_epoch: 0 }, AllocateProducerIdsResponse, 0)
}

pub(super) fn assign_directories(world: &mut World) -> String {
    codes_of!(
        world,
        AssignReplicasToDirsRequest { broker_id: 9, ..Default::default() },
        AssignReplicasToDirsResponse,
        0
    )
}

pub(super) fn fetch_snapshot(world: &mut World) -> String {
    codes_of!(world, FetchSnapshotRequest::default(), FetchSnapshotResponse, 0)
}

/// Sends an envelope around a request that must not be forwarded.
pub(super) fn envelope(world: &mut World) -> String {
    let frame = frame::request_frame(&ListGroupsRequest::default(), 4, 5, None).unwrap().into_bytes().split_off(4);
    codes_of!(world, EnvelopeRequest { request_data: frame.into(), ..Default::default() }, EnvelopeResponse, 0)
}

pub(super) fn vote(world: &mut World) -> String {
    codes_of!(world, VoteRequest::default(), VoteResponse, 0)
}

pub(super) fn begin_epoch(world: &mut World) -> String {
    codes_of!(world, BeginQuorumEpochRequest::default(), BeginQuorumEpochResponse, 0)
}

pub(super) fn end_epoch(world: &mut World) -> String {
    codes_of!(world, EndQuorumEpochRequest::default(), EndQuorumEpochResponse, 0)
}
