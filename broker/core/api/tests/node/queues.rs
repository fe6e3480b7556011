//! The leader of a partition delivers its records to a share group. The tests stand in for the group coordinator.

pub(crate) mod client;

use std::path::Path;
use std::sync::atomic::Ordering;

use ottla_api::zones::{self, Cause};
use ottla_config::memory::Part;
use ottla_records::{Decompressor, batches};
use ottla_replicas::counts::TopicCount;
use ottla_vocabulary::{Principal, Timestamp};
use ottla_waiting::{Disk, Work};
use ottla_wire::delete_records_request::{DeleteRecordsPartition, DeleteRecordsTopic};
use ottla_wire::initialize_share_group_state_request::{InitializeStateData, PartitionData};
use ottla_wire::*;

use self::client::{GROUP, Worker, acknowledged, delivered};
use crate::configs::{SET, alter, is_fine};
use crate::transactions::client::{Producer, TOPIC, create_coordinators};
use crate::world::{World, batch, batch_at, later, read, reply};

const ACCEPT: i8 = 1;
const RELEASE: i8 = 2;
const REJECT: i8 = 3;
const RENEW: i8 = 4;

const CONFIG: &str = "offsets.topic.num.partitions=1\ntransaction.state.log.num.partitions=1\ngroup.share.max.size=2\n\
                      group.share.max.share.sessions=2\nerrors.deadletterqueue.auto.create.topics.enable=true";
const DEAD_LETTER_TOPIC: &str = "errors.deadletterqueue.topic.name";

/// Starts a node whose topic has these values in one batch. The group starts at the earliest, unless `settings` differ.
fn begin(folder: &Path, values: &[&str], settings: &[(&str, &str)]) -> (World, [Worker; 2]) {
    let mut world = World::new(folder, CONFIG);
    assert_eq!(world.create(TOPIC, 2), 0);
    assert_eq!(world.create_with("__share_group_state", 1, &[("flush.messages", "1")]), 0);
    produce(&mut world, values);
    for (name, value) in [("share.auto.offset.reset", "earliest")].iter().chain(settings) {
        configure(&mut world, name, value);
    }
    reset(&mut world, 1, -1);
    let workers = workers(&mut world);
    (world, workers)
}

fn workers(world: &mut World) -> [Worker; 2] {
    ["ann", "bob"].map(|id| Worker::new(id, world.topic_id(TOPIC)))
}

fn configure(world: &mut World, name: &str, value: &str) {
    assert!(is_fine(&alter(world, 32, GROUP, &[(name, SET, value)])));
}

fn produce(world: &mut World, values: &[&str]) {
    assert_eq!(world.produce(TOPIC, &batch(values, None), -1).unwrap().0, ErrorCode::None);
}

fn reset(world: &mut World, state_epoch: i32, start_offset: i64) {
    let partitions = (0..2).map(|partition| PartitionData { partition, state_epoch, start_offset }).collect();
    let topics = vec![InitializeStateData { topic_id: world.topic_id(TOPIC), partitions }].into();
    world.ask(&InitializeShareGroupStateRequest { group_id: GROUP.into(), topics }, 0);
}

/// Returns the value and the headers' values of each record of a topic.
fn letters(world: &mut World, topic: &str) -> Vec<String> {
    let (bytes, mut found) = (reply(world.fetch(topic, 0, (0, -1), 0)), Vec::new());
    let topic = read::<FetchResponse<'_>>(&bytes, 17).responses.iter().next().unwrap();
    let Some(Records::Bytes(records)) = topic.partitions.iter().next().unwrap().records else { return found };
    for batch in batches(records) {
        for record in batch.unwrap().records(&mut Decompressor::new(), 1 << 20).unwrap().map(Result::unwrap) {
            let values = [record.value].into_iter().chain(record.headers.iter().map(|header| header.value));
            found
                .push(values.map(|value| String::from_utf8_lossy(value.unwrap_or(b"-"))).collect::<Vec<_>>().join(" "));
        }
    }
    found
}

#[test]
fn a_waiting_member_gets_records_that_are_produced_released_expired_or_abandoned() {
    let folder = tempfile::tempdir().unwrap();
    let (mut world, [mut ann, mut bob]) = begin(folder.path(), &["a", "b", "c"], &[]);
    assert_eq!(ann.fetch(&mut world, 9), "a1 b1 c1");
    let anns_connection = world.peer.clone();
    world.peer.address.set_port(40_001);
    world.pass(20_000);
    let mut gets = |world: &mut World, event: &mut dyn FnMut(&mut World)| {
        let waiting = later(&bob.send(world, 9));
        event(world);
        delivered(&world.late(waiting).unwrap())
    };
    assert_eq!(gets(&mut world, &mut |world| produce(world, &["d"])), "d1");
    assert_eq!(gets(&mut world, &mut |world| _ = ann.acknowledge(world, 0, &[RELEASE, RENEW])), "a2");
    assert_eq!(gets(&mut world, &mut |world| world.pass(10_000)), "c2");
    assert_eq!(ann.acknowledge(&mut world, 1, &[ACCEPT, ACCEPT]), ErrorCode::InvalidRecordState);
    configure(&mut world, "share.renew.acknowledge.enable", "false");
    assert_eq!(ann.acknowledge(&mut world, 1, &[RENEW]), ErrorCode::InvalidRecordState);
    assert_eq!(gets(&mut world, &mut |world| world.apis.on_closed(&anns_connection)), "b2");
    let metrics = world.node.queues.metrics();
    assert_eq!((metrics.sessions, metrics.locks, metrics.expired, metrics.acknowledged), (1, 4, 1, [0, 0, 1, 0, 1]));
    assert_eq!((metrics.evictions, metrics.waiting_fetches), (1, 0));
    let queue = world.node.queues.metered().remove(0);
    assert_eq!((queue.records, queue.meters.expired.load(Ordering::Relaxed)), (4, 1));
    let batches = queue.meters.batch_records.read(world.node.runtime().now().instant);
    assert_eq!((batches.count, batches.sum), (2, 4));
    let counts = [TopicCount::Acknowledgements, TopicCount::FailedAcknowledgements];
    assert_eq!(counts.map(|count| world.node.replicas.traffic().1.rare[count as usize]), [3, 2]);
}

#[test]
fn few_records_are_in_flight_while_saved_state_exceeds_the_budget() {
    let folder = tempfile::tempdir().unwrap();
    begin(folder.path(), &["a"; 100], &[]);
    let mut world = World::new(folder.path(), &format!("{CONFIG}\nottla.memory.limit.bytes=268435456"));
    let [mut ann, _] = workers(&mut world);
    let saved = world.node.view().usage(Part::Queues).charge(256 << 20);
    assert_eq!(ann.fetch(&mut world, 100).split(' ').count(), 16);
    drop(saved);
    assert_eq!(ann.fetch(&mut world, 100).split(' ').count(), 84);
}

#[test]
fn delivered_records_count_as_traffic_of_consumers() {
    let folder = tempfile::tempdir().unwrap();
    let (mut world, [mut ann, _]) = begin(folder.path(), &["a", "b"], &[]);
    assert_eq!(ann.fetch(&mut world, 9), "a1 b1");
    let bytes = world.apis.zone_traffic.bytes(Cause::Consumers, zones::Path::Unknown);
    assert_eq!(bytes, batch(&["a", "b"], None).len() as u64);
}

#[test]
fn acknowledgements_are_confirmed_once_they_survive_a_crash() {
    let folder = tempfile::tempdir().unwrap();
    let (mut world, [mut ann, _]) = begin(folder.path(), &["a", "b", "c", "d", "e"], &[]);
    assert_eq!(ann.fetch(&mut world, 9), "a1 b1 c1 d1 e1");
    let stall = |world: &World, stalls| (0..2).for_each(|disk| world.runtime.hang(Disk(disk), Work::Sync, stalls));
    stall(&world, true);
    let waiting = later(&world.send(&ann.acknowledge_request(0, &[ACCEPT, RELEASE, REJECT, ACCEPT]), 2));
    stall(&world, false);
    assert_eq!(acknowledged(&world.late(waiting).unwrap()), ErrorCode::None);
    drop(world);
    let mut world = World::new(folder.path(), CONFIG);
    assert_eq!(ann.fetch(&mut world, 9), "SHARE_SESSION_NOT_FOUND");
    assert_eq!(workers(&mut world)[0].fetch(&mut world, 9), "b2 e1");
}

#[test]
fn a_group_keeps_its_start_across_a_crash_before_its_first_acknowledgement() {
    let folder = tempfile::tempdir().unwrap();
    let (mut world, [mut ann, _]) = begin(folder.path(), &["a"], &[("share.auto.offset.reset", "latest")]);
    later(&ann.send(&mut world, 9));
    produce(&mut world, &["b"]);
    drop(world);
    let mut world = World::new(folder.path(), CONFIG);
    assert_eq!(workers(&mut world)[0].fetch(&mut world, 9), "b1");
}

#[test]
fn a_new_session_sees_a_reset_and_an_old_one_is_fenced() {
    let folder = tempfile::tempdir().unwrap();
    let (mut world, [mut ann, mut bob]) = begin(folder.path(), &["a", "b"], &[]);
    assert_eq!(ann.fetch(&mut world, 9), "a1 b1");
    assert_eq!(ann.acknowledge(&mut world, 0, &[ACCEPT, ACCEPT]), ErrorCode::None);
    reset(&mut world, 2, 1);
    assert_eq!(bob.fetch(&mut world, 9), "b1");
    reset(&mut world, 3, -1);
    assert_eq!(bob.acknowledge(&mut world, 1, &[ACCEPT]), ErrorCode::NotLeaderOrFollower);
    world.pass(60_000);
    world.produce(TOPIC, &batch_at(&["c"], None, Timestamp(world.now.wall.0 - 9000)), -1);
    configure(&mut world, "share.auto.offset.reset", "by_duration:PT10S");
    assert_eq!(bob.fetch(&mut world, 9), "c1");
    // An idle queue is dropped, and then knows no offset.
    world.pass(200_000);
    assert_eq!(bob.acknowledge(&mut world, 2, &[ACCEPT]), ErrorCode::UnknownTopicOrPartition);
    assert_eq!(bob.fetch(&mut world, 9), "c2");
}

#[test]
fn deleted_aborted_and_undecided_records_are_not_delivered() {
    let folder = tempfile::tempdir().unwrap();
    let (mut world, [mut ann, _]) =
        begin(folder.path(), &["a", "b", "c"], &[("share.isolation.level", "read_committed")]);
    assert_eq!(ann.fetch(&mut world, 1), "a1");
    let partitions = vec![DeleteRecordsPartition { partition_index: 0, offset: 2 }].into();
    let topics = vec![DeleteRecordsTopic { name: TOPIC.into(), partitions }].into();
    world.ask(&DeleteRecordsRequest { topics, timeout_ms: 1000 }, 2);
    assert_eq!(ann.acknowledge(&mut world, 0, &[RELEASE]), ErrorCode::None);
    create_coordinators(&mut world);
    let mut producer = Producer::init(&mut world, "payments", true, 60_000);
    for (value, commits) in [("d", true), ("e", false), ("f", true)] {
        assert_eq!(producer.produce(&mut world, value), ErrorCode::None);
        assert_eq!(producer.end(&mut world, commits), ErrorCode::None);
    }
    assert_eq!(producer.produce(&mut world, "g"), ErrorCode::None);
    assert_eq!(ann.fetch(&mut world, 99), "c1 d1 f1");
    let waiting = later(&ann.send(&mut world, 99));
    producer.end(&mut world, true);
    assert_eq!(delivered(&world.late(waiting).unwrap()), "g1");
}

#[test]
fn a_fetch_keeps_to_its_byte_limits_and_locks_nothing_while_it_waits() {
    let folder = tempfile::tempdir().unwrap();
    let (mut world, [mut ann, mut bob]) = begin(folder.path(), &["a"], &[]);
    let three_batches = 3 * batch(&["a"], None).len() as i32;
    let waiting = later(&world.send(&ShareFetchRequest { min_bytes: three_batches, ..ann.fetch_request(9) }, 2));
    produce(&mut world, &["b"]);
    assert_eq!(delivered(&world.ask(&ShareFetchRequest { max_bytes: 1, ..bob.fetch_request(9) }, 2)), "a1");
    produce(&mut world, &["c"]);
    produce(&mut world, &["d"]);
    assert_eq!(delivered(&world.late(waiting).unwrap()), "b1 c1 d1");
    produce(&mut world, &["e"]);
    let waiting = later(
        &world.send(&ShareFetchRequest { min_bytes: three_batches, max_wait_ms: 500, ..ann.fetch_request(9) }, 2),
    );
    world.pass(500);
    assert_eq!(delivered(&world.late(waiting).unwrap()), "e1");
}

#[test]
fn sessions_are_limited_and_release_their_locks_when_they_close() {
    let folder = tempfile::tempdir().unwrap();
    let (mut world, [mut ann, mut bob]) = begin(folder.path(), &["a", "b", "c"], &[]);
    assert_eq!([ann.fetch(&mut world, 2), bob.fetch(&mut world, 2)], ["a1 b1", "c1"]);
    let third = Worker::new("eve", world.topic_id(TOPIC)).fetch_request(9);
    assert_eq!(
        delivered(&world.ask(&ShareFetchRequest { max_wait_ms: 0, ..third.clone() }, 2)),
        "SHARE_SESSION_LIMIT_REACHED"
    );
    ann.epoch = 7;
    assert_eq!(ann.fetch(&mut world, 9), "INVALID_SHARE_SESSION_EPOCH");
    ann.epoch = -1;
    assert_eq!(ann.acknowledge(&mut world, 0, &[ACCEPT]), ErrorCode::None);
    assert_eq!(delivered(&world.ask(&third, 2)), "b2");
}

#[test]
fn a_user_that_has_all_sessions_gives_up_its_half() {
    let folder = tempfile::tempdir().unwrap();
    let (mut world, [mut ann, mut bob]) = begin(folder.path(), &["a", "b", "c"], &[]);
    assert_eq!([ann.fetch(&mut world, 2), bob.fetch(&mut world, 2)], ["a1 b1", "c1"]);
    world.peer.principal = Principal::new("User", "other");
    for (id, expected) in [("cat", "a2 b2"), ("dan", "SHARE_SESSION_LIMIT_REACHED")] {
        let request = ShareFetchRequest { max_wait_ms: 0, ..Worker::new(id, world.topic_id(TOPIC)).fetch_request(9) };
        assert_eq!(delivered(&world.ask(&request, 2)), expected);
    }
    assert_eq!(ann.fetch(&mut world, 9), "SHARE_SESSION_NOT_FOUND");
}

#[test]
fn failed_records_go_to_a_topic_that_is_created_for_them() {
    let folder = tempfile::tempdir().unwrap();
    let settings = [(DEAD_LETTER_TOPIC, "dlq.flights"), ("share.delivery.count.limit", "2")];
    let (mut world, [mut ann, _]) = begin(folder.path(), &["a", "b", "c"], &settings);
    ann.fetch(&mut world, 9);
    assert_eq!(ann.acknowledge(&mut world, 0, &[ACCEPT, REJECT, RELEASE]), ErrorCode::None);
    configure(&mut world, "errors.deadletterqueue.copy.record.enable", "true");
    assert_eq!(ann.fetch(&mut world, 9), "c2");
    world.pass(30_000);
    let expected = [
        "- flights 0 1 workers 1 Offset rejected by client.",
        "c flights 0 2 workers 2 Offset delivery count exceeded the threshold.",
    ];
    assert_eq!(letters(&mut world, "dlq.flights"), expected);
}

#[test]
fn dead_letters_fit_their_topic_and_need_its_consent() {
    let folder = tempfile::tempdir().unwrap();
    let (large, settings) = ("x".repeat(1000), [("errors.deadletterqueue.copy.record.enable", "true")]);
    let (mut world, [mut ann, _]) = begin(folder.path(), &["a", "b", "c", &large, "e"], &settings);
    let consent = ("errors.deadletterqueue.group.enable", "true");
    world.create("dlq.private", 1);
    world.create_with("payments", 1, &[consent]);
    world.create_with("dlq.small", 1, &[consent, ("max.message.bytes", "400")]);
    ann.fetch(&mut world, 9);
    for (topic, offset, count, expected) in
        [("dlq.private", 0, 1, ""), ("payments", 1, 1, ""), ("dlq.small", 2, 3, "c-e")]
    {
        configure(&mut world, DEAD_LETTER_TOPIC, topic);
        assert_eq!(ann.acknowledge(&mut world, offset, &[REJECT; 3][..count]), ErrorCode::None);
        assert_eq!(letters(&mut world, topic).iter().map(|letter| &letter[..1]).collect::<String>(), expected);
    }
    let metrics = world.node.queues.metrics();
    assert_eq!((metrics.dead_letters, metrics.dead_letters_dropped), (3, 2));
}

#[test]
fn a_recreated_group_does_not_inherit_the_window_of_its_predecessor() {
    let folder = tempfile::tempdir().unwrap();
    let (mut world, [mut ann, mut bob]) = begin(folder.path(), &["a", "b"], &[]);
    ann.fetch(&mut world, 9);
    assert_eq!(ann.acknowledge(&mut world, 0, &[RELEASE, ACCEPT]), ErrorCode::None);
    let partitions = vec![delete_share_group_state_request::PartitionData::default()].into();
    let topic = delete_share_group_state_request::DeleteStateData { topic_id: world.topic_id(TOPIC), partitions };
    world.ask(&DeleteShareGroupStateRequest { group_id: GROUP.into(), topics: vec![topic].into() }, 0);
    reset(&mut world, 1, 0);
    assert_eq!(bob.fetch(&mut world, 9), "a1 b1");
}

#[test]
fn a_last_attempt_has_no_company_from_another_partition() {
    let folder = tempfile::tempdir().unwrap();
    let (mut world, _) = begin(folder.path(), &["a"], &[("share.delivery.count.limit", "3")]);
    let (topic_id, records) = (world.topic_id(TOPIC), batch(&["b"], None));
    let partition_data =
        vec![produce_request::PartitionProduceData { index: 1, records: Some(Records::Bytes(&records)) }].into();
    let topic_data = vec![produce_request::TopicProduceData { topic_id, partition_data, ..Default::default() }].into();
    world.ask(&ProduceRequest { acks: -1, timeout_ms: 1000, topic_data, ..Default::default() }, 13);
    let partitions =
        (0..2).map(|partition_index| share_fetch_request::FetchPartition { partition_index, ..Default::default() });
    let topics: Array<'_, _> =
        vec![share_fetch_request::FetchTopic { topic_id, partitions: partitions.collect() }].into();
    // The first fetch only loads both queues.
    for (wanted, locked) in [(0, 0), (9, 2), (9, 2), (9, 1), (9, 1)] {
        world.ask(
            &ShareFetchRequest { topics: topics.clone(), ..Worker::new("ann", topic_id).fetch_request(wanted) },
            2,
        );
        assert_eq!(world.node.queues.metrics().locks, locked);
        world.apis.on_closed(&world.peer);
    }
}

#[test]
fn a_member_over_its_quota_gets_nothing_but_can_acknowledge_in_time() {
    let folder = tempfile::tempdir().unwrap();
    let (mut world, [mut ann, _]) = begin(folder.path(), &[&"x".repeat(100_000), "b"], &[]);
    let entity = vec![alter_client_quotas_request::EntityData { entity_type: "user".into(), entity_name: None }].into();
    let ops =
        vec![alter_client_quotas_request::OpData { key: "consumer_byte_rate".into(), value: 1000.0, remove: false }]
            .into();
    let entries = vec![alter_client_quotas_request::EntryData { entity, ops }].into();
    world.ask(&AlterClientQuotasRequest { entries, validate_only: false }, 1);
    assert_eq!((ann.fetch(&mut world, 1).len(), world.mute_ms), (100_001, 3000));
    world.pass(3000);
    assert_eq!(ann.acknowledge(&mut world, 0, &[ACCEPT]), ErrorCode::None);
    assert_eq!(ann.fetch(&mut world, 1), "");
    world.pass(100_000);
    assert_eq!(ann.fetch(&mut world, 1), "b1");
}
