//! Compares the memory that a node charges for each kind of stored entry with the memory that it allocates.

use std::ops::Range;

use ottla_config::memory::PARTS;
use ottla_vocabulary::{Principal, Uuid};
use ottla_wire::add_partitions_to_txn_request::AddPartitionsToTxnTopic;
use ottla_wire::alter_client_quotas_request::EntityData;
use ottla_wire::alter_user_scram_credentials_request::ScramCredentialUpsertion;
use ottla_wire::create_acls_request::AclCreation;
use ottla_wire::fetch_request::{FetchPartition, FetchTopic};
use ottla_wire::incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig};
use ottla_wire::initialize_share_group_state_request::{InitializeStateData, PartitionData};
use ottla_wire::join_group_request::JoinGroupRequestProtocol;
use ottla_wire::offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use ottla_wire::share_fetch_request::FetchPartition as SharePartition;
use ottla_wire::streams_group_heartbeat_request::TaskIds;
use ottla_wire::sync_group_request::SyncGroupRequestAssignment;
use ottla_wire::*;

use crate::queues::client::Worker;
use crate::transactions::client::{Producer, TOPIC, create_coordinators};
use crate::world::{World, batch, later, read};
use crate::{quotas, streams_groups};

const CONFIG: &str = "ottla.memory.limit.bytes=4294967296\noffsets.topic.num.partitions=1\n\
    transaction.state.log.num.partitions=1\ngroup.initial.rebalance.delay.ms=10\ngroup.streams.initial.rebalance.delay.ms=0";
const PARTITIONS: i32 = 50;
/// The entries before these fill the buffers and caches.
const MEASURED: Range<i32> = 100..250;
/// The header and the average rounding of an allocation in glibc.
const ALLOCATION_BYTES: i64 = 16;

/// When the memory is measured.
#[derive(PartialEq)]
enum State {
    Running,
    /// After a restart. Groups then share no names with the metadata, and have no room reserved for growth.
    Loaded,
}

/// Returns the bytes that are charged for an entry, and those that are allocated.
fn measure(state: &State, settings: &str, add: fn(&mut World, i32)) -> [i64; 2] {
    let folder = tempfile::tempdir().unwrap();
    let start = || World::new(folder.path(), &format!("{CONFIG}\n{settings}"));
    let add_all = |mut world: World, numbers: Range<i32>| {
        numbers.for_each(|number| add(&mut world, number));
        if *state == State::Loaded {
            world.stop();
            drop(world);
            world = start();
        }
        world.pass(11_000);
        let charged: u64 = PARTS.iter().map(|(part, ..)| world.node.view().usage(*part).bytes()).sum();
        (world, charged as i64)
    };
    let mut world = start();
    assert_eq!([world.create(TOPIC, PARTITIONS), world.create("__share_group_state", 1)], [0, 0]);
    create_coordinators(&mut world);
    let (world, before) = add_all(world, 0..MEASURED.start);
    let mut grown = None;
    let heap = allocation_counter::measure(|| grown = Some(add_all(world, MEASURED)));
    let allocated = heap.bytes_current + heap.count_current * ALLOCATION_BYTES;
    [grown.unwrap().1 - before, allocated].map(|bytes| bytes / MEASURED.len() as i64)
}

/// Declares a test for each function that adds an entry. The range is the charge in percent of the allocated memory.
macro_rules! sizes {
    ($module:ident, $state:ident, $percent:expr, [$($add:ident $(with $settings:literal)?),*]) => {
        mod $module {$(
            #[test]
            fn $add() {
                let [charged, allocated] = super::measure(&super::State::$state, concat!($($settings)?), super::$add);
                assert!($percent.contains(&(100 * charged / allocated)), "{charged} bytes are charged for {allocated}");
            }
        )*}
    };
}

sizes! { running, Running, 100..=125, [
    small_fetch_session, wide_fetch_session, wide_transaction, group_with_one_offset, pending_offset,
    group_with_pending_offset, classic_group, consumer_group, consumer_member, streams_group, queue, quota_meter,
    credential
]}

sizes! { loaded, Loaded, 100..=135, [
    group_with_one_offset, group_with_many_offsets, classic_group, large_classic_group, consumer_group, consumer_member
]}

// The charge also covers a later state: a load, a rebalance, a waiting fetch, or half-empty nodes of a map. Each key of
// a quota pays for the entity.
sizes! { with_margin, Running, 100..200, [
    group_with_many_offsets, large_classic_group, share_session, telemetry_instance, audit_count, three_quotas
]}

// These estimates are known to be low. Higher ones would refuse work that fits today.
sizes! { low, Running, 75..=125, [
    producer, transactional_id, small_transaction, streams_member, share_state, waiting_share_session,
    audit_event with "ottla.audit.enable=true\noffsets.topic.replication.factor=3"
]}

// This node has both roles, so it keeps the metadata twice. With higher estimates, a cluster whose settings fit today could
// add none after an upgrade.
sizes! { metadata, Running, 50..=125, [setting, three_settings, quota] }

/// A replica is also charged for its replication and its metrics, which this node lacks. An ACL counts as a partition.
#[test]
fn topics_and_acls_are_charged_with_a_margin() {
    let settings =
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\nsuper.users=User:ANONYMOUS";
    for add in [topic, acl] {
        let [charged, allocated] = measure(&State::Running, settings, add);
        assert!((allocated..3 * allocated).contains(&charged), "{charged} bytes are charged for {allocated}");
    }
}

fn name(number: i32) -> String {
    format!("application-{number}")
}

fn producer(world: &mut World, number: i32) {
    for sequence in 0..5 {
        world.produce(TOPIC, &batch(&["a"], Some((number.into(), sequence))), -1);
    }
}

fn open_fetch_session(world: &mut World, count: i32) {
    let partitions = (0..count).map(|partition| FetchPartition { partition, ..Default::default() }).collect();
    let topics = vec![FetchTopic { topic_id: world.topic_id(TOPIC), partitions, ..Default::default() }].into();
    world.ask(&FetchRequest { session_epoch: 0, topics, ..Default::default() }, 17);
}

fn wide_fetch_session(world: &mut World, _: i32) {
    open_fetch_session(world, PARTITIONS);
}

fn small_fetch_session(world: &mut World, _: i32) {
    open_fetch_session(world, 1);
}

fn transactional_id(world: &mut World, number: i32) {
    Producer::init(world, &name(number), false, 60_000);
}

fn begin_transaction(world: &mut World, number: i32, count: i32) {
    let mut request = Producer::init(world, &name(number), false, 60_000).add_request(&[TOPIC]);
    let topic = request.v3_and_below_topics.iter().next().unwrap();
    request.v3_and_below_topics = vec![AddPartitionsToTxnTopic { partitions: (0..count).collect(), ..topic }].into();
    world.ask(&request, 3);
}

fn small_transaction(world: &mut World, number: i32) {
    begin_transaction(world, number, 1);
}

fn wide_transaction(world: &mut World, number: i32) {
    begin_transaction(world, number, PARTITIONS);
}

fn commit(world: &mut World, number: i32, count: i32) {
    let partition = |partition_index| OffsetCommitRequestPartition { partition_index, ..Default::default() };
    let partitions = (0..count).map(partition).collect();
    let topics = vec![OffsetCommitRequestTopic { name: TOPIC.into(), partitions, ..Default::default() }].into();
    world.ask(&OffsetCommitRequest { group_id: name(number).into(), topics, ..Default::default() }, 8);
}

fn group_with_one_offset(world: &mut World, number: i32) {
    commit(world, number, 1);
}

fn group_with_many_offsets(world: &mut World, number: i32) {
    commit(world, number, PARTITIONS);
}

fn pending_offset(world: &mut World, number: i32) {
    let request = Producer::init(world, &name(number), true, 60_000).offsets_request(&[TOPIC], 1);
    world.ask(&request, 5);
}

fn group_with_pending_offset(world: &mut World, number: i32) {
    commit(world, number, 1);
    let request = Producer::init(world, &name(number), true, 60_000).offsets_request(&[TOPIC], 1);
    world.ask(&TxnOffsetCommitRequest { group_id: name(number).into(), ..request }, 5);
}

/// Forms a stable classic group.
fn join(world: &mut World, number: i32, members: usize) {
    let request = JoinGroupRequest {
        group_id: name(number).into(),
        session_timeout_ms: 60_000,
        rebalance_timeout_ms: 60_000,
        protocol_type: "consumer".into(),
        protocols: vec![JoinGroupRequestProtocol { name: "range".into(), metadata: vec![0; 50].into() }].into(),
        ..Default::default()
    };
    let waiting: Vec<_> = (0..members).map(|_| later(&world.send(&request, 3))).collect();
    world.pass(50);
    for bytes in waiting.into_iter().map(|token| world.late(token).unwrap()).collect::<Vec<_>>() {
        let JoinGroupResponse { member_id, generation_id, members, .. } = read(&bytes, 3);
        let assign = |member_id| SyncGroupRequestAssignment { member_id, assignment: vec![0; 50].into() };
        let assignments = members.iter().map(|member| assign(member.member_id)).collect();
        world.send(
            &SyncGroupRequest {
                group_id: name(number).into(),
                member_id,
                generation_id,
                assignments,
                ..Default::default()
            },
            3,
        );
    }
}

fn classic_group(world: &mut World, number: i32) {
    commit(world, number, 1);
    join(world, number, 1);
}

fn large_classic_group(world: &mut World, number: i32) {
    join(world, number, 20);
}

fn heartbeat(world: &mut World, group: String, member: String) {
    let request = ConsumerGroupHeartbeatRequest {
        group_id: group.into(),
        member_id: member.into(),
        rebalance_timeout_ms: 60_000,
        subscribed_topic_names: Some(vec![TOPIC.into()].into()),
        topic_partitions: Some(Vec::new().into()),
        ..Default::default()
    };
    world.send(&request, 1);
}

fn consumer_group(world: &mut World, number: i32) {
    heartbeat(world, name(number), name(0));
}

fn consumer_member(world: &mut World, number: i32) {
    heartbeat(world, name(0), name(number));
}

fn streams_group(world: &mut World, number: i32) {
    let join = StreamsGroupHeartbeatRequest { group_id: name(number).into(), ..streams_groups::join("a", Vec::new()) };
    let member_epoch = read::<StreamsGroupHeartbeatResponse<'_>>(&world.ask(&join, 1), 1).member_epoch;
    let tasks = TaskIds { subtopology_id: "0".into(), partitions: (0..PARTITIONS).collect() };
    let active_tasks = Some(vec![tasks].into());
    world.ask(&StreamsGroupHeartbeatRequest { member_epoch, active_tasks, topology: None, ..join }, 1);
}

fn streams_member(world: &mut World, number: i32) {
    world.send(&streams_groups::join(&name(number), Vec::new()), 1);
}

fn initialize(world: &mut World, number: i32, count: i32) {
    let partitions = (0..count).map(|partition| PartitionData { partition, state_epoch: 1, start_offset: 0 }).collect();
    let topics = vec![InitializeStateData { topic_id: world.topic_id(TOPIC), partitions }].into();
    world.ask(&InitializeShareGroupStateRequest { group_id: name(number).into(), topics }, 0);
}

fn share_state(world: &mut World, number: i32) {
    initialize(world, number, 10);
}

fn share_fetch(world: &mut World, group: i32, member: i32, count: i32, max_wait_ms: i32) {
    if member == 0 {
        initialize(world, group, count);
    }
    let mut request = Worker::new("", world.topic_id(TOPIC)).fetch_request(1);
    let mut topic = request.topics.iter().next().unwrap();
    topic.partitions =
        (0..count).map(|partition_index| SharePartition { partition_index, ..Default::default() }).collect();
    request.topics = vec![topic].into();
    world.send(
        &ShareFetchRequest {
            group_id: Some(name(group).into()),
            member_id: Some(name(member).into()),
            max_wait_ms,
            ..request
        },
        2,
    );
}

fn share_session(world: &mut World, number: i32) {
    share_fetch(world, 0, number, 1, 0);
}

fn waiting_share_session(world: &mut World, number: i32) {
    share_fetch(world, 0, number, PARTITIONS, 100_000);
}

fn queue(world: &mut World, number: i32) {
    share_fetch(world, number, 0, 5, 0);
}

fn telemetry_instance(world: &mut World, _: i32) {
    world.ask(&GetTelemetrySubscriptionsRequest { client_instance_id: Uuid::ZERO }, 0);
}

fn quota_meter(world: &mut World, number: i32) {
    if number == 0 {
        world.ask(&quotas::alteration(&["user producer_byte_rate=1"]), 1);
    }
    world.peer.principal = Principal::new("User", &name(number));
    world.produce(TOPIC, &batch(&["a"; 100], None), -1);
}

fn audit_count(world: &mut World, number: i32) {
    (0..20).for_each(|event| _ = world.node.view().audit.count("user", (number, event), world.now.instant));
}

fn audit_event(world: &mut World, _: i32) {
    assert!(world.node.view().audit.accept(&format!("{}\n", "x".repeat(100)).repeat(10)));
}

fn topic(world: &mut World, number: i32) {
    assert_eq!(world.create(&name(number), 1), 0);
}

fn acl(world: &mut World, number: i32) {
    let creation = AclCreation {
        resource_type: 2,
        resource_name: name(number).into(),
        principal: "User:alice".into(),
        host: "*".into(),
        operation: 3,
        permission_type: 3,
        ..Default::default()
    };
    world.ask(&CreateAclsRequest { creations: vec![creation].into() }, 3);
}

fn set(world: &mut World, number: i32, settings: &[(&str, &str)]) {
    let configs = settings
        .iter()
        .map(|&(name, value)| AlterableConfig { name: name.into(), config_operation: 0, value: Some(value.into()) })
        .collect();
    let resource = AlterConfigsResource { resource_type: 32, resource_name: name(number).into(), configs };
    world.ask(&IncrementalAlterConfigsRequest { resources: vec![resource].into(), validate_only: false }, 1);
}

fn setting(world: &mut World, number: i32) {
    set(world, number, &[("consumer.session.timeout.ms", "50000")]);
}

fn three_settings(world: &mut World, number: i32) {
    setting(world, number);
    set(world, number, &[("share.session.timeout.ms", "50000"), ("streams.session.timeout.ms", "50000")]);
}

fn set_quotas(world: &mut World, number: i32, line: &'static str) {
    let mut entry = quotas::alteration(&[line]).entries.iter().next().unwrap();
    entry.entity = vec![EntityData { entity_type: "user".into(), entity_name: Some(name(number).into()) }].into();
    world.ask(&AlterClientQuotasRequest { entries: vec![entry].into(), validate_only: false }, 1);
}

fn quota(world: &mut World, number: i32) {
    set_quotas(world, number, "user producer_byte_rate=5");
}

fn three_quotas(world: &mut World, number: i32) {
    set_quotas(world, number, "user producer_byte_rate=5 consumer_byte_rate=5 request_percentage=5");
}

fn credential(world: &mut World, number: i32) {
    let upsertion = ScramCredentialUpsertion {
        name: name(number).into(),
        mechanism: 1,
        iterations: 4096,
        salt: vec![1; 16].into(),
        salted_password: vec![1; 32].into(),
        ..Default::default()
    };
    world.ask(&AlterUserScramCredentialsRequest { upsertions: vec![upsertion].into(), ..Default::default() }, 0);
}
