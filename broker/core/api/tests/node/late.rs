//! Every waiting request is eventually answered, or its connection is closed.

use ottla_api::Close;
use ottla_vocabulary::{NodeId, PartitionIndex};
use ottla_waiting::{Disk, Work};
use ottla_wire::create_topics_request::CreatableTopic;
use ottla_wire::frame::request_frame;
use ottla_wire::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use ottla_wire::metadata_request::MetadataRequestTopic;
use ottla_wire::produce_request::{PartitionProduceData, TopicProduceData};
use ottla_wire::{
    CreateTopicsRequest, DeleteTopicsRequest, DeleteTopicsResponse, DescribeGroupsRequest, ErrorCode,
    FindCoordinatorRequest, InitProducerIdRequest, InitProducerIdResponse, ListOffsetsRequest, ListOffsetsResponse,
    MetadataRequest, ProduceRequest, Records,
};

use crate::nearest::Racks;
use crate::world::{Came, World, batch, later, produced, read, reply, values};

#[test]
fn a_request_for_a_producer_id_times_out_with_a_retriable_error() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = World::new(folder.path(), "");
    let request = InitProducerIdRequest { producer_id: -1, producer_epoch: -1, ..InitProducerIdRequest::default() };
    let request = InitProducerIdRequest { transactional_id: None, ..request };
    // The disk does not sync, so the id block is not committed before the broker's request times out.
    world.stall_metadata(true);
    let token = later(&world.send(&request, 5));
    world.pass(29_000);
    assert_eq!(world.late(token), None);
    world.pass(2000);
    let answer = world.late(token).expect("it is answered without any other request");
    let code = read::<InitProducerIdResponse>(&answer, 5).error_code;
    assert_eq!(code, ErrorCode::CoordinatorLoadInProgress.code());
    world.stall_metadata(false);
    world.pass(1);
    let answer = reply(world.send(&request, 5));
    assert_eq!(read::<InitProducerIdResponse>(&answer, 5).error_code, 0, "the disk syncs again");
}

#[test]
fn a_late_answer_that_cannot_be_written_ends_its_connection() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = World::new(folder.path(), "");
    assert_eq!(world.create("__consumer_offsets", 1), 0);
    // The response embeds a name of maximum length in `Group … not found.`, which makes the string too long.
    let name = "g".repeat(32_767);
    let request = DescribeGroupsRequest { groups: vec![name.into()].into(), ..DescribeGroupsRequest::default() };
    assert!(matches!(world.send(&request, 6), Came::Close(Close::Unwritable(_))));
}

#[test]
fn a_batch_that_timed_out_is_not_written_when_its_disk_recovers() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = World::new(folder.path(), "");
    assert_eq!(world.create("orders", 1), 0);
    world.runtime.hang(Disk(1), Work::Serve, true);
    for attempt in 0..20 {
        let token = later(&world.send_batch("orders", &batch(&["the same"], None), -1));
        world.pass(5001);
        let answer = world.late(token).expect("a disk gets five seconds");
        assert_eq!(produced(&answer), (ErrorCode::RequestTimedOut, -1), "attempt {attempt}");
    }
    world.runtime.hang(Disk(1), Work::Serve, false);
    world.pass(1);
    assert_eq!(world.produce("orders", &batch(&["another"], None), -1), Some((ErrorCode::None, 0)));
}

#[test]
fn a_short_timeout_does_not_apply_to_a_produce_with_acks_1() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = World::new(folder.path(), "");
    assert_eq!(world.create("orders", 1), 0);
    world.runtime.hang(Disk(1), Work::Serve, true);
    let token = later(&world.send_batch("orders", &batch(&["late"], None), 1));
    world.pass(2000);
    world.runtime.hang(Disk(1), Work::Serve, false);
    world.pass(1);
    assert_eq!(produced(&world.late(token).unwrap()), (ErrorCode::None, 0));
}

#[test]
fn a_produce_with_acks_0_waits_for_its_disk_instead_of_closing_the_connection() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = World::new(folder.path(), "");
    assert_eq!(world.create("orders", 1), 0);
    world.runtime.hang(Disk(1), Work::Serve, true);
    let token = later(&world.send_batch("orders", &batch(&["late"], None), 0));
    world.pass(60_000);
    assert!(world.answer(token).is_none());
    world.runtime.hang(Disk(1), Work::Serve, false);
    assert!(matches!(world.answer(token), Some(Came::Silent)));
    assert_eq!(values(&reply(world.fetch("orders", 0, (0, -1), 0))), Ok(vec!["late".to_owned()]));
}

#[test]
fn an_abandoned_request_is_not_decided_when_the_metadata_disk_recovers() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = World::new(folder.path(), "");
    assert_eq!(world.create("orders", 1), 0);
    world.runtime.hang(Disk(0), Work::Arrange, true);
    let request = DeleteTopicsRequest { topic_names: vec!["orders".into()].into(), ..DeleteTopicsRequest::default() };
    let frame = request_frame(&request, 5, 5, None).unwrap().into_bytes();
    drop(world.apis.handle(world.now, &world.peer, &frame[4..])); // its connection ends
    world.runtime.hang(Disk(0), Work::Arrange, false);
    world.pass(1000);
    assert!(world.node.image().topics.by_text("orders").is_some());
}

#[test]
fn only_a_few_requests_of_clients_queue_ahead_of_a_heartbeat() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = World::new(folder.path(), "");
    let hang =
        |world: &World, hangs| [Work::Arrange, Work::Decide].map(|work| world.runtime.hang(Disk(0), work, hangs));
    hang(&world, true);
    let request = DeleteTopicsRequest { topic_names: vec!["orders".into()].into(), ..DeleteTopicsRequest::default() };
    let tokens = Vec::from_iter((0..100).map(|_| later(&world.send(&request, 5))));
    assert_eq!(world.runtime.queued(Disk(0), Work::Arrange), 8);
    hang(&world, false);
    world.pass(1);
    assert!(tokens.into_iter().all(|token| world.late(token).is_some()));
}

/// Other brokers take over the partitions of a hanging disk. That would not help a disk that is merely busy.
#[test]
fn a_disk_with_a_long_queue_does_not_hang() {
    let folder = tempfile::tempdir().unwrap();
    // The other brokers send nothing after their registration.
    let mut racks = Racks::new(folder.path(), "broker.session.timeout.ms=3600000\nreplica.lag.time.max.ms=3600000");
    let leader = |racks: &Racks| {
        let image = racks.world.node.image();
        image.topics.by_text("flights").unwrap().partition(PartitionIndex(0)).unwrap().leader
    };
    racks.world.runtime.hang(Disk(1), Work::Serve, true);
    for _ in 0..30 {
        later(&racks.world.send_batch("flights", &batch(&["a"], None), 1));
    }
    for _ in 0..25 {
        racks.world.pass(4000);
        racks.world.runtime.run_one_job(Disk(1), Work::Serve);
        assert_eq!(leader(&racks), Some(NodeId(1)));
    }
    racks.world.pass(30_000);
    assert_ne!(leader(&racks), Some(NodeId(1)), "now it hangs");
}

#[test]
fn a_deletion_finds_a_topic_that_is_not_in_the_nodes_image_yet() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = World::new(folder.path(), "");
    world.stall_metadata(true);
    let topic =
        CreatableTopic { name: "orders".into(), num_partitions: 1, replication_factor: 1, ..Default::default() };
    later(&world.send(&CreateTopicsRequest { topics: vec![topic].into(), timeout_ms: 1000, validate_only: false }, 7));
    let request =
        DeleteTopicsRequest { topic_names: vec!["orders".into()].into(), timeout_ms: 1000, ..Default::default() };
    let deletion = later(&world.send(&request, 5));
    world.stall_metadata(false);
    let answer = world.late(deletion).unwrap();
    assert_eq!(read::<DeleteTopicsResponse<'_>>(&answer, 5).responses.iter().next().unwrap().error_code, 0);
    assert!(world.node.image().topics.is_empty());
}

#[test]
fn retries_for_missing_topics_do_not_pile_up_at_a_hanging_controller() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = World::new(folder.path(), "offsets.topic.num.partitions=1");
    let topics = vec![MetadataRequestTopic { name: Some("orders".into()), ..Default::default() }];
    let metadata =
        MetadataRequest { topics: Some(topics.into()), allow_auto_topic_creation: true, ..Default::default() };
    world.runtime.hang(Disk(0), Work::Arrange, true);
    for _ in 0..50 {
        world.ask(&metadata, 12);
        world.ask(&FindCoordinatorRequest { key: "readers".into(), ..Default::default() }, 3);
    }
    assert_eq!(world.runtime.queued(Disk(0), Work::Arrange), 2);
    world.runtime.hang(Disk(0), Work::Arrange, false);
    world.pass(1);
    assert_eq!(world.node.image().topics.len(), 2);

    // A finished creation does not block the next one.
    let request =
        DeleteTopicsRequest { topic_names: vec!["orders".into()].into(), timeout_ms: 1000, ..Default::default() };
    world.ask(&request, 5);
    assert_eq!(world.node.image().topics.len(), 1);
    world.ask(&metadata, 12);
    assert_eq!(world.node.image().topics.len(), 2);
}

#[test]
fn the_reads_of_fetches_that_gave_up_do_not_pile_up_at_a_hanging_disk() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = World::new(folder.path(), "");
    assert_eq!(world.create("orders", 1), 0);
    assert_eq!(world.produce("orders", &batch(&["a"], None), -1), Some((ErrorCode::None, 0)));
    world.runtime.hang(Disk(1), Work::Serve, true);
    for _ in 0..20 {
        let token = later(&world.fetch("orders", 0, (0, -1), 0));
        world.pass(5001);
        assert_eq!(values(&world.late(token).unwrap()), Ok(Vec::new()));
    }
    assert_eq!(world.runtime.queued(Disk(1), Work::Serve), 2, "one read, and the probe that detects the hang");
    let token = later(&world.fetch("orders", 0, (0, -1), 0));
    world.runtime.hang(Disk(1), Work::Serve, false);
    assert_eq!(values(&world.late(token).unwrap()), Ok(vec!["a".to_owned()]));
}

#[test]
fn only_a_produce_whose_batches_are_appended_overlaps_with_the_next_request() {
    let folder = tempfile::tempdir().unwrap();
    let racks = Racks::new(folder.path(), "");
    let world = &racks.world;
    // The fixture's own handlers throttle every request.
    let apis = ottla_api::Apis::new(std::sync::Arc::clone(&world.node), ottla_api::Hooks::default());
    let handle = |name: &'static str, acks| {
        let batch = batch(&["a"], None);
        let partition_data = vec![PartitionProduceData { index: 0, records: Some(Records::Bytes(&batch)) }].into();
        let topic_data = vec![TopicProduceData { name: name.into(), partition_data, ..Default::default() }].into();
        let request = ProduceRequest { acks, timeout_ms: 1000, topic_data, ..Default::default() };
        let frame = request_frame(&request, 9, 5, None).unwrap().into_bytes();
        [&apis, &world.apis].map(|apis| apis.handle_pipelined(world.now, &world.peer, &frame[4..]))
    };
    let overlaps = |name: &'static str, acks: i16| handle(name, acks).map(|handled| handled.overlap.is_allowed());
    assert_eq!([overlaps("flights", -1), overlaps("flights", 1)], [[true, false]; 2]);
    assert_eq!([overlaps("flights", 0), overlaps("unknown", -1)], [[false; 2]; 2]);
    world.runtime.hang(Disk(1), Work::Serve, true);
    let late = handle("flights", -1).map(|handled| (handled.overlap, world.runtime.start(handled.answer.get())));
    for (hangs, expected) in [(true, [false; 2]), (false, [true, false])] {
        world.runtime.hang(Disk(1), Work::Serve, hangs);
        world.runtime.run();
        assert_eq!(late.each_ref().map(|(overlap, _)| overlap.is_allowed()), expected);
    }
    assert!(late[0].1.take().is_none(), "no follower has the batch");
}

/// Asks for one timestamp in each partition of `orders`, with a timeout of two seconds.
fn list(world: &mut World, timestamps: [i64; 2]) -> Came {
    let partitions = (0..).zip(timestamps).map(|(partition_index, timestamp)| ListOffsetsPartition {
        partition_index,
        current_leader_epoch: -1,
        timestamp,
    });
    let topics = vec![ListOffsetsTopic { name: "orders".into(), partitions: partitions.collect() }].into();
    world.send(&ListOffsetsRequest { replica_id: -1, topics, timeout_ms: 2000, ..Default::default() }, 10)
}

fn listed(bytes: &[u8]) -> Vec<(ErrorCode, i64)> {
    let topic = read::<ListOffsetsResponse<'_>>(bytes, 10).topics.iter().next().unwrap();
    topic.partitions.iter().map(|one| (ErrorCode::from_code(one.error_code), one.offset)).collect()
}

#[test]
fn a_hanging_disk_withholds_only_searches_by_time_and_only_until_the_timeout() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = World::new(folder.path(), "");
    assert_eq!(world.create("orders", 2), 0);
    assert_eq!(world.produce("orders", &batch(&["a"], None), -1), Some((ErrorCode::None, 0)));
    world.runtime.hang(Disk(1), Work::Serve, true);
    assert_eq!(listed(&reply(list(&mut world, [-1, -2]))), [(ErrorCode::None, 1), (ErrorCode::None, 0)]);
    assert_eq!(world.runtime.queued(Disk(1), Work::Serve), 0, "polling leaves nothing behind");
    let token = later(&list(&mut world, [-1, 5]));
    world.pass(1999);
    assert_eq!(world.late(token), None);
    world.pass(2);
    assert_eq!(listed(&world.late(token).unwrap()), [(ErrorCode::None, 1), (ErrorCode::RequestTimedOut, -1)]);
}

#[test]
fn the_second_batch_of_a_producer_does_not_overtake_a_first_that_came_before_its_topic() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = World::new(folder.path(), "auto.create.topics.enable=false");
    let [first, second] = [0, 1].map(|sequence| batch(&["a"], Some((7, sequence))));
    let partition_data = vec![PartitionProduceData { index: 0, records: Some(Records::Bytes(&first)) }].into();
    let topic_data = vec![TopicProduceData { name: "flights".into(), partition_data, ..Default::default() }].into();
    world.ask(&ProduceRequest { acks: -1, timeout_ms: 1000, topic_data, ..Default::default() }, 12);
    world.create("flights", 1);
    // Another producer may continue at any sequence, as it does after its topic was recreated.
    let other = batch(&["b"], Some((8, 5)));
    let written = [&other, &second, &first, &second].map(|batch| world.produce("flights", batch, -1).unwrap());
    let (fine, early) = (ErrorCode::None, ErrorCode::OutOfOrderSequenceNumber);
    assert_eq!(written, [(fine, 0), (early, -1), (fine, 1), (fine, 2)]);
}
