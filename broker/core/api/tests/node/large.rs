//! Large requests cannot multiply the broker's work.

use ottla_records::{BatchBuilder, BatchOptions, Codec, Compression};
use ottla_vocabulary::{Timestamp, Uuid};
use ottla_wire::alter_partition_reassignments_request::{ReassignablePartition, ReassignableTopic};
use ottla_wire::alter_replica_log_dirs_request::{AlterReplicaLogDir, AlterReplicaLogDirTopic};
use ottla_wire::elect_leaders_request::TopicPartitions;
use ottla_wire::fetch_request::{FetchPartition, FetchTopic, ForgottenTopic};
use ottla_wire::list_partition_reassignments_request::ListPartitionReassignmentsTopics;
use ottla_wire::produce_request::{PartitionProduceData, TopicProduceData};
use ottla_wire::*;

use crate::world::{Came, World, batch, read, reply};

/// Sends a request, and asserts that it is answered.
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
    let bytes = world.ask(&DeleteTopicsRequest { topic_names, ..Default::default() }, 5);
    let codes = Vec::from_iter(read::<DeleteTopicsResponse<'_>>(&bytes, 5).responses.iter().map(|one| one.error_code));
    assert_eq!(codes, [ErrorCode::PolicyViolation.code(); 600]);
}
