//! Large requests. Legitimate ones fit in the memory budget (twice the frame plus 1 MiB), and hostile ones cannot
//! multiply the broker's work.

use ottla_records::{BatchBuilder, BatchOptions, Codec, Compression};
use ottla_vocabulary::{Timestamp, Uuid};
use ottla_wire::alter_configs_request as alter;
use ottla_wire::alter_partition_reassignments_request::{ReassignablePartition, ReassignableTopic};
use ottla_wire::alter_replica_log_dirs_request::{AlterReplicaLogDir, AlterReplicaLogDirTopic};
use ottla_wire::create_partitions_request::CreatePartitionsTopic;
use ottla_wire::create_topics_request::CreatableTopic;
use ottla_wire::delete_records_request::{DeleteRecordsPartition, DeleteRecordsTopic};
use ottla_wire::delete_topics_request::DeleteTopicState;
use ottla_wire::describe_configs_request::DescribeConfigsResource;
use ottla_wire::describe_log_dirs_request::DescribableLogDirTopic;
use ottla_wire::describe_producers_request::TopicRequest as ProducersTopic;
use ottla_wire::describe_topic_partitions_request::TopicRequest as PartitionsTopic;
use ottla_wire::elect_leaders_request::TopicPartitions;
use ottla_wire::fetch_request::{FetchPartition, FetchTopic, ForgottenTopic};
use ottla_wire::incremental_alter_configs_request as incremental;
use ottla_wire::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use ottla_wire::list_partition_reassignments_request::ListPartitionReassignmentsTopics;
use ottla_wire::metadata_request::MetadataRequestTopic;
use ottla_wire::offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use ottla_wire::offset_delete_request::{OffsetDeleteRequestPartition, OffsetDeleteRequestTopic};
use ottla_wire::offset_fetch_request::{OffsetFetchRequestGroup, OffsetFetchRequestTopics};
use ottla_wire::offset_for_leader_epoch_request::{OffsetForLeaderPartition, OffsetForLeaderTopic};
use ottla_wire::produce_request::{PartitionProduceData, TopicProduceData};
use ottla_wire::*;

use crate::world::{Came, World, batch, read, reply};

const MANY: usize = 10_000;

fn names() -> impl Iterator<Item = std::borrow::Cow<'static, str>> {
    (0..MANY).map(|place| format!("topic-{place}").into())
}

/// Sends a request, and asserts that it is answered. Callers use the newest version with names, which has the smallest
/// frames.
fn answered<'q, M: Message<'q>>(world: &mut World, request: &M, version: i16) {
    let came = world.send(request, version);
    let is_answered = match came {
        Came::Reply(_) => true,
        Came::Later(token) => {
            let at_once = world.late(token).is_some();
            world.pass(60_000);
            at_once || world.late(token).is_some()
        }
        Came::Silent => false,
        Came::Close(close) => panic!("{} version {version}: {close}", M::NAME),
    };
    assert!(is_answered, "{} version {version}", M::NAME);
}

#[test]
fn ten_thousand_topics_are_read_by_the_broker() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = World::new(folder.path(), "auto.create.topics.enable=false");
    let world = &mut world;
    assert_eq!(world.create("flights", 1), 0);

    let topic = |name| MetadataRequestTopic { name: Some(name), ..Default::default() };
    let topics = names().map(topic).collect::<Vec<_>>();
    answered(world, &MetadataRequest { topics: Some(topics.into()), ..Default::default() }, 13);

    let one = batch(&["a"], None);
    let partition = PartitionProduceData { index: 0, records: Some(Records::Bytes(&one)) };
    let topic = |name| TopicProduceData { name, partition_data: vec![partition.clone()].into(), ..Default::default() };
    let topic_data = names().map(topic).collect();
    answered(world, &ProduceRequest { acks: 1, timeout_ms: 1, topic_data, ..Default::default() }, 12);

    let topic =
        |name| FetchTopic { topic: name, partitions: vec![FetchPartition::default()].into(), ..Default::default() };
    let topics: Array<'_, FetchTopic<'_>> = names().map(topic).collect();
    for (session_epoch, version) in [(-1, 12), (0, 12), (-1, 4)] {
        let session_epoch = if version < 7 { -1 } else { session_epoch };
        answered(world, &FetchRequest { topics: topics.clone(), session_epoch, ..Default::default() }, version);
    }

    let topic = |name| ListOffsetsTopic { name, partitions: vec![ListOffsetsPartition::default()].into() };
    answered(world, &ListOffsetsRequest { topics: names().map(topic).collect(), ..Default::default() }, 10);

    let topic = |topic| OffsetForLeaderTopic { topic, partitions: vec![OffsetForLeaderPartition::default()].into() };
    let request = OffsetForLeaderEpochRequest { replica_id: -1, topics: names().map(topic).collect() };
    answered(world, &request, 4);

    let topic = |name| DeleteRecordsTopic { name, partitions: vec![DeleteRecordsPartition::default()].into() };
    answered(world, &DeleteRecordsRequest { topics: names().map(topic).collect(), timeout_ms: 1 }, 2);

    let topic = |name| ProducersTopic { name, partition_indexes: vec![0].into() };
    answered(world, &DescribeProducersRequest { topics: names().map(topic).collect() }, 0);

    let topic = |name| PartitionsTopic { name };
    let request = DescribeTopicPartitionsRequest { topics: names().map(topic).collect(), ..Default::default() };
    answered(world, &request, 0);

    let topic = |topic| DescribableLogDirTopic { topic, partitions: vec![0].into() };
    answered(
        world,
        &DescribeLogDirsRequest {
            topics: Some(names().map(topic).collect()),
            include_load: true,
            ..Default::default()
        },
        4,
    );
}

#[test]
fn ten_thousand_topics_are_read_by_the_controller() {
    let folder = tempfile::tempdir().unwrap();
    let world = &mut World::new(folder.path(), "");

    let topic = |name| CreatableTopic { name, num_partitions: 1, replication_factor: 1, ..Default::default() };
    let topics = names().map(topic).collect();
    answered(world, &CreateTopicsRequest { topics, timeout_ms: 1000, validate_only: true }, 7);

    let topic = |name| CreatePartitionsTopic { name, count: 2, assignments: None };
    let topics = names().map(topic).collect();
    answered(world, &CreatePartitionsRequest { topics, timeout_ms: 1000, validate_only: true }, 3);

    let partition = ReassignablePartition { partition_index: 0, replicas: Some(vec![1, 2, 3].into()) };
    let topic = |name| ReassignableTopic { name, partitions: vec![partition.clone()].into() };
    let topics = names().map(topic).collect();
    answered(world, &AlterPartitionReassignmentsRequest { topics, ..Default::default() }, 1);

    let topic = |name| ListPartitionReassignmentsTopics { name, partition_indexes: vec![0].into() };
    let topics = Some(names().map(topic).collect());
    answered(world, &ListPartitionReassignmentsRequest { topics, ..Default::default() }, 0);

    let topic = |topic| TopicPartitions { topic, partitions: vec![0].into() };
    let topic_partitions = Some(names().map(topic).collect());
    answered(world, &ElectLeadersRequest { topic_partitions, ..Default::default() }, 2);

    let topic = |name| DeleteTopicState { name: Some(name), ..Default::default() };
    let topics = names().map(topic).collect();
    answered(world, &DeleteTopicsRequest { topics, timeout_ms: 1000, ..Default::default() }, 6);
    let request = DeleteTopicsRequest { topic_names: names().collect(), timeout_ms: 1000, ..Default::default() };
    answered(world, &request, 5);
}

#[test]
fn ten_thousand_topics_and_groups_are_read_by_the_coordinators() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = World::new(folder.path(), "auto.create.topics.enable=false\noffsets.topic.num.partitions=1");
    let world = &mut world;
    let coordinator_keys = || vec!["readers".into()].into();
    answered(world, &FindCoordinatorRequest { coordinator_keys: coordinator_keys(), ..Default::default() }, 6);
    answered(world, &FindCoordinatorRequest { coordinator_keys: names().collect(), ..Default::default() }, 6);

    let partition = OffsetCommitRequestPartition { committed_metadata: None, ..Default::default() };
    let topic =
        |name| OffsetCommitRequestTopic { name, partitions: vec![partition.clone()].into(), ..Default::default() };
    let topics = names().map(topic).collect();
    answered(world, &OffsetCommitRequest { group_id: "readers".into(), topics, ..Default::default() }, 9);

    let topic = |name| OffsetFetchRequestTopics { name, partition_indexes: vec![0].into(), ..Default::default() };
    let topics = Some(names().map(topic).collect());
    let group = OffsetFetchRequestGroup { group_id: "readers".into(), topics, ..Default::default() };
    let groups = vec![group].into();
    answered(world, &OffsetFetchRequest { groups, topics: Some(Array::default()), ..Default::default() }, 9);
    let group = |group_id| OffsetFetchRequestGroup { group_id, topics: None, ..Default::default() };
    let groups = names().map(group).collect();
    answered(world, &OffsetFetchRequest { groups, topics: Some(Array::default()), ..Default::default() }, 9);

    let partitions = || vec![OffsetDeleteRequestPartition::default()].into();
    let topics = names().map(|name| OffsetDeleteRequestTopic { name, partitions: partitions() }).collect();
    answered(world, &OffsetDeleteRequest { group_id: "readers".into(), topics }, 0);
    answered(world, &DescribeGroupsRequest { groups: names().collect(), ..Default::default() }, 6);
    answered(world, &DeleteGroupsRequest { groups_names: names().collect() }, 2);
}

#[test]
fn ten_thousand_configurations_are_read() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = World::new(folder.path(), "");
    let world = &mut world;
    let resource =
        |resource_name| DescribeConfigsResource { resource_type: 2, resource_name, configuration_keys: None };
    answered(world, &DescribeConfigsRequest { resources: names().map(resource).collect(), ..Default::default() }, 4);
    let config = || alter::AlterableConfig { name: "retention.ms".into(), value: Some("1".into()) };
    let resource =
        |resource_name| alter::AlterConfigsResource { resource_type: 2, resource_name, configs: vec![config()].into() };
    answered(world, &AlterConfigsRequest { resources: names().map(resource).collect(), validate_only: true }, 2);
    let config =
        || incremental::AlterableConfig { name: "retention.ms".into(), config_operation: 0, value: Some("1".into()) };
    let resource = |resource_name| incremental::AlterConfigsResource {
        resource_type: 2,
        resource_name,
        configs: vec![config()].into(),
    };
    let resources = names().map(resource).collect();
    answered(world, &IncrementalAlterConfigsRequest { resources, validate_only: true }, 1);
}

/// Large enough that a quadratic algorithm would take minutes.
const VERY_MANY: i32 = 200_000;

#[test]
fn updating_a_large_fetch_session_takes_no_quadratic_time() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = World::new(folder.path(), "");
    let topic_id = Uuid([7; 16]);
    let partition = |partition| FetchPartition { partition, ..Default::default() };
    let topic = FetchTopic { topic_id, partitions: (0..VERY_MANY).map(partition).collect(), ..Default::default() };
    let named = FetchRequest { topics: vec![topic].into(), ..Default::default() };
    // As many per request as the memory budget allows.
    const FORGOTTEN: i32 = 20_000;
    let forgets = [0, FORGOTTEN].map(|from| {
        let partitions = (from..from + FORGOTTEN).collect();
        let forgotten = ForgottenTopic { topic_id, partitions, ..Default::default() };
        FetchRequest { forgotten_topics_data: vec![forgotten].into(), ..Default::default() }
    });
    let mut session_id = 0;
    for (session_epoch, request) in (0..).zip([named.clone(), named].into_iter().chain(forgets)) {
        let bytes = reply(world.send(&FetchRequest { session_id, session_epoch, ..request }, 17));
        let response = read::<FetchResponse<'_>>(&bytes, 17);
        assert_eq!(response.error_code, 0);
        session_id = response.session_id;
        // Every partition has an error, and errors are reported in every response.
        let told: usize = response.responses.iter().map(|topic| topic.partitions.len()).sum();
        assert_eq!(told as i32, VERY_MANY - FORGOTTEN * (session_epoch - 1).max(0));
    }
}

#[test]
fn repeated_topics_in_a_deletion_take_no_quadratic_time() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = World::new(folder.path(), "");
    let flights = "flights".repeat(10);
    assert_eq!(world.create(&flights, 1), 0);
    let unknown = (0..VERY_MANY / 2).map(|place| format!("{place:0>70}").into());
    let topic_names = unknown.chain((0..VERY_MANY / 2).map(|_| flights.as_str().into())).collect();
    let request = DeleteTopicsRequest { topic_names, timeout_ms: 1000, ..Default::default() };
    let bytes = world.ask(&request, 5);
    let response = read::<DeleteTopicsResponse<'_>>(&bytes, 5);
    let last = response.responses.iter().last().unwrap();
    assert_eq!((last.name.as_deref(), last.error_code), (Some(&*flights), ErrorCode::InvalidRequest.code()));
}

#[test]
fn an_answer_keeps_a_bounded_number_of_files_open_and_the_next_ones_bring_the_others() {
    const PARTITIONS: i32 = 600;
    let folder = tempfile::tempdir().unwrap();
    let mut world = World::new(folder.path(), "");
    assert_eq!(world.create("flights", PARTITIONS), 0);
    let topic_id = world.topic_id("flights");
    let one = batch(&["a"], None);
    let partition = |index| PartitionProduceData { index, records: Some(Records::Bytes(&one)) };
    let data =
        TopicProduceData { topic_id, partition_data: (0..PARTITIONS).map(partition).collect(), ..Default::default() };
    answered(
        &mut world,
        &ProduceRequest { acks: 1, timeout_ms: 1, topic_data: vec![data].into(), ..Default::default() },
        13,
    );

    let mut asked: Vec<(i32, i64)> = (0..PARTITIONS).map(|partition| (partition, 0)).collect();
    let (mut session_id, mut brought) = (0, Vec::new());
    for session_epoch in 0..3 {
        let wish = |(partition, fetch_offset)| FetchPartition {
            partition,
            fetch_offset,
            partition_max_bytes: 1 << 20,
            ..Default::default()
        };
        let topic = FetchTopic { topic_id, partitions: asked.drain(..).map(wish).collect(), ..Default::default() };
        // A response that has reached its limit is sent without waiting for `min_bytes`.
        let request = FetchRequest {
            max_wait_ms: if session_epoch < 2 { 10_000 } else { 0 },
            min_bytes: 1 << 20,
            max_bytes: 1 << 20,
            session_id,
            session_epoch,
            topics: vec![topic].into(),
            ..Default::default()
        };
        let bytes = reply(world.send(&request, 17));
        let response = read::<FetchResponse<'_>>(&bytes, 17);
        session_id = response.session_id;
        let partitions = response.responses.iter().flat_map(|topic| topic.partitions.iter().collect::<Vec<_>>());
        let partitions = partitions.inspect(|partition| assert_eq!(partition.error_code, 0));
        let with_records =
            partitions.filter(|partition| partition.records.as_ref().is_some_and(|records| !records.is_empty()));
        asked = with_records.map(|partition| (partition.partition_index, 1)).collect();
        assert!(asked.len() <= 256, "{} spans", asked.len());
        brought.extend(asked.iter().map(|(partition, _)| *partition));
    }
    brought.sort_unstable();
    assert!(brought.into_iter().eq(0..PARTITIONS), "each partition once");
}

#[test]
fn a_request_cannot_multiply_a_long_name_by_many_partitions() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = World::new(folder.path(), "");
    for (length, count, is_refused) in [(249, 1000, false), (32_000, 1, false), (32_000, 1000, true)] {
        let name = || std::borrow::Cow::from("x".repeat(length));
        let partitions = (0..count).map(|partition| FetchPartition { partition, ..Default::default() }).collect();
        let fetched = vec![FetchTopic { topic: name(), partitions, ..Default::default() }].into();
        let elected = Some(vec![TopicPartitions { topic: name(), partitions: (0..count).collect() }].into());
        let partitions = (0..count).map(|partition_index| ReassignablePartition { partition_index, replicas: None });
        let reassigned = vec![ReassignableTopic { name: name(), partitions: partitions.collect() }].into();
        let listed = vec![ListPartitionReassignmentsTopics { name: name(), partition_indexes: (0..count).collect() }];
        let moved = vec![AlterReplicaLogDirTopic { name: name(), partitions: (0..count).collect() }].into();
        let dirs = vec![AlterReplicaLogDir { path: "/elsewhere".into(), topics: moved }].into();
        let outcomes = [
            world.send(&FetchRequest { topics: fetched, ..Default::default() }, 12),
            world.send(&ElectLeadersRequest { topic_partitions: elected, ..Default::default() }, 2),
            world.send(&AlterPartitionReassignmentsRequest { topics: reassigned, ..Default::default() }, 1),
            world.send(&ListPartitionReassignmentsRequest { topics: Some(listed.into()), ..Default::default() }, 0),
            world.send(&AlterReplicaLogDirsRequest { dirs }, 2),
        ];
        let refused = outcomes.map(|came| matches!(came, Came::Close(_)));
        assert_eq!(refused, [is_refused; 5], "{count} partitions, a name of {length} bytes");
    }
}

#[test]
fn a_produce_cannot_multiply_a_bomb_by_many_batches() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = World::new(folder.path(), "");
    assert_eq!(world.create("flights", 1), 0);
    let compression = Compression::new(Codec::Zstd);
    let mut builder = BatchBuilder::new(BatchOptions { compression, ..BatchOptions::default() });
    builder.push(Timestamp(0), None, Some(&vec![0; 60 << 20]), &[]);
    let bomb = builder.finish().unwrap();
    let partition_data = vec![PartitionProduceData { index: 0, records: Some(Records::Bytes(&bomb)) }; 100].into();
    let topic_data = vec![TopicProduceData { name: "flights".into(), partition_data, ..Default::default() }].into();

    let answer = world.ask(&ProduceRequest { acks: 1, timeout_ms: 1000, topic_data, ..Default::default() }, 12);
    let answer = read::<ProduceResponse<'_>>(&answer, 12);
    let topic = answer.responses.iter().next().unwrap();
    let codes: Vec<i16> = topic.partition_responses.iter().map(|partition| partition.error_code).collect();
    assert_eq!(codes, [vec![0; 5], vec![ErrorCode::RequestTimedOut.code(); 95]].concat());
    assert_eq!(world.produce("flights", &bomb, 1), Some((ErrorCode::None, 5)), "the next request starts afresh");
}

#[test]
fn a_huge_request_does_not_reach_the_thread_of_the_quorum() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = World::new(folder.path(), "");
    let topic_names = (0..600).map(|place| format!("{place:>30000}").into()).collect();
    let came = world.send(&DeleteTopicsRequest { topic_names, ..Default::default() }, 5);
    assert!(matches!(came, Came::Close(why) if why.to_string().contains("for the controller")));
}
