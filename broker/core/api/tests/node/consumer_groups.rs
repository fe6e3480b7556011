//! Consumer groups through their APIs: what enables them, invalid heartbeats, and regular expressions under access
//! rules.

use std::sync::Arc;

use ottla_api::authorizer::{Authorizer, AuthorizerState, Operation, Requester, Resource, Verdict};
use ottla_api::{Apis, Hooks};
use ottla_authorization::policy::{Action, Caller, PendingRuling, Policy, Ruling};
use ottla_waiting::{Disk, Work};
use ottla_wire::offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use ottla_wire::update_features_request::FeatureUpdateKey;
use ottla_wire::{
    ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse, ConsumerGroupHeartbeatRequest,
    ConsumerGroupHeartbeatResponse, ErrorCode, FindCoordinatorRequest, OffsetCommitRequest, UpdateFeaturesRequest,
    UpdateFeaturesResponse,
};

use crate::configs::{SET, TOPIC, alter};
use crate::world::{HELD_MS, World, later, read, reply};

const CONFIG: &str = "offsets.topic.replication.factor=1\noffsets.topic.num.partitions=1\n";
const GROUP: i8 = 32;

/// Allows everything except for topics whose names end in `-secret`.
struct HidesSecrets;

impl Authorizer for HidesSecrets {
    fn judge<'g>(
        &self,
        _: AuthorizerState<'g>,
        _: &Requester<'_>,
        operation: Operation,
        on: Resource<'_>,
    ) -> Verdict<'g> {
        Verdict::Default { allows: operation != Operation::Describe || !on.name().ends_with("-secret") }
    }

    fn judge_any_topic<'g>(&self, _: AuthorizerState<'g>, _: &Requester<'_>, _: Operation) -> Verdict<'g> {
        Verdict::Default { allows: true }
    }
}

/// A policy that has cached "allow" for the group `g`, and cannot reach its service.
struct Unreachable;

impl Policy for Unreachable {
    fn cached(&self, _: &Caller<'_>, action: &Action) -> Option<Ruling> {
        (action.name.as_deref() == Some("g")).then_some(Ruling::Allow("Cached"))
    }

    fn ask<'a>(&'a self, _: &'a Caller<'a>, _: &'a Action) -> PendingRuling<'a> {
        Box::pin(async { Err(Ruling::Deny("Unavailable")) })
    }
}

fn coordinating(mut world: World) -> World {
    world.ask(&FindCoordinatorRequest { key: "g".into(), ..Default::default() }, 3);
    world.pass(1000);
    world
}

fn join<'a>() -> ConsumerGroupHeartbeatRequest<'a> {
    ConsumerGroupHeartbeatRequest {
        group_id: "g".into(),
        member_id: "m".into(),
        rebalance_timeout_ms: 60_000,
        subscribed_topic_names: Some(Vec::new().into()),
        topic_partitions: Some(Vec::new().into()),
        ..Default::default()
    }
}

fn stay<'a>(member_epoch: i32) -> ConsumerGroupHeartbeatRequest<'a> {
    ConsumerGroupHeartbeatRequest { group_id: "g".into(), member_id: "m".into(), member_epoch, ..Default::default() }
}

/// Returns the member epoch and the interval, or the error with its message.
fn heartbeat(world: &mut World, request: &ConsumerGroupHeartbeatRequest<'_>) -> Result<(i32, i32), String> {
    let bytes = world.ask(request, 1);
    let response: ConsumerGroupHeartbeatResponse<'_> = read(&bytes, 1);
    match ErrorCode::from_code(response.error_code) {
        ErrorCode::None => Ok((response.member_epoch, response.heartbeat_interval_ms)),
        code => Err(format!("{code:?} {}", response.error_message.unwrap_or_default())),
    }
}

fn assigned_topics(world: &mut World) -> Vec<String> {
    let bytes =
        world.ask(&ConsumerGroupDescribeRequest { group_ids: vec!["g".into()].into(), ..Default::default() }, 1);
    let group = read::<ConsumerGroupDescribeResponse<'_>>(&bytes, 1).groups.iter().next().unwrap();
    let topics = group.members.iter().next().unwrap().assignment.topic_partitions;
    let mut names: Vec<String> = topics.iter().map(|topic| topic.topic_name.into_owned()).collect();
    names.sort();
    names
}

#[test]
fn the_feature_and_the_list_of_protocols_enable_consumer_groups() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = coordinating(World::new(folder.path(), CONFIG));
    let unsupported = Err("UnsupportedVersion ".to_owned());
    for (level, upgrade_type, expected) in [(0, 2, unsupported.clone()), (1, 1, Ok((1, 250)))] {
        let update = FeatureUpdateKey {
            feature: "group.version".into(),
            max_version_level: level,
            upgrade_type,
            ..Default::default()
        };
        let bytes = world.ask(&UpdateFeaturesRequest { feature_updates: vec![update].into(), ..Default::default() }, 2);
        assert_eq!(read::<UpdateFeaturesResponse<'_>>(&bytes, 2).error_code, 0);
        assert_eq!(heartbeat(&mut world, &join()), expected);
    }
    drop(world);
    let mut world = World::new(folder.path(), &format!("{CONFIG}group.coordinator.rebalance.protocols=classic\n"));
    assert_eq!(heartbeat(&mut world, &join()), unsupported);
}

#[test]
fn invalid_heartbeats_are_refused_with_kafkas_messages() {
    type Request<'a> = ConsumerGroupHeartbeatRequest<'a>;
    let folder = tempfile::tempdir().unwrap();
    let mut world = coordinating(World::new(folder.path(), CONFIG));
    let regex = |regex: &'static str| Request { subscribed_topic_regex: Some(regex.into()), ..join() };
    for (request, expected) in [
        (Request { member_id: " ".into(), ..join() }, "InvalidRequest MemberId can't be empty."),
        (
            Request { topic_partitions: None, ..join() },
            "InvalidRequest TopicPartitions must be empty when (re-)joining.",
        ),
        (stay(-2), "InvalidRequest InstanceId can't be null."),
        (stay(-3), "InvalidRequest MemberEpoch is invalid."),
        (
            Request { server_assignor: Some("sticky".into()), ..join() },
            "UnsupportedAssignor ServerAssignor sticky is not supported. Supported assignors: uniform, range.",
        ),
        (
            regex("["),
            "InvalidRegularExpression SubscribedTopicRegex `[` is not a valid regular expression: missing closing ].",
        ),
        (
            regex("(a{999}){999}"),
            "InvalidRegularExpression SubscribedTopicRegex `(a{999}){999}` is not a valid regular expression: expression too large.",
        ),
        (stay(1), "GroupIdNotFound Consumer group g not found."),
    ] {
        assert_eq!(heartbeat(&mut world, &request), Err(expected.to_owned()));
    }
}

#[test]
fn a_regular_expression_follows_the_topics_that_its_member_may_describe() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = coordinating(World::guarded(folder.path(), CONFIG, Box::new(HidesSecrets)));
    for topic in ["in-1", "in-secret", "begin-1"] {
        assert_eq!(world.create(topic, 1), 0);
    }
    let request = ConsumerGroupHeartbeatRequest { subscribed_topic_regex: Some("in-.*".into()), ..join() };
    assert_eq!(heartbeat(&mut world, &request), Ok((2, 250)));
    assert_eq!(assigned_topics(&mut world), ["in-1"]);
    assert_eq!(world.create("in-2", 1), 0);
    world.pass(1000);
    assert_eq!(heartbeat(&mut world, &stay(2)), Ok((3, 250)));
    assert_eq!(assigned_topics(&mut world), ["in-1", "in-2"]);
}

#[test]
fn an_outage_of_the_policy_takes_no_topics_from_a_regular_expression() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = coordinating(World::new(folder.path(), CONFIG));
    assert_eq!(world.create("in-1", 1), 0);
    let request = ConsumerGroupHeartbeatRequest { subscribed_topic_regex: Some("in-.*".into()), ..join() };
    let hooks = Hooks { policy: Some(Arc::new(Unreachable)), throttle_ms_min: HELD_MS, ..Hooks::default() };
    let healthy = std::mem::replace(&mut world.apis, Apis::new(Arc::clone(&world.node), hooks));
    assert_eq!(heartbeat(&mut world, &request), Err("CoordinatorLoadInProgress ".to_owned()));
    world.apis = healthy;
    assert_eq!(heartbeat(&mut world, &request), Ok((2, 250)));
    assert_eq!(assigned_topics(&mut world), ["in-1"]);
}

#[test]
fn a_groups_configuration_takes_effect_and_the_group_is_measured() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = coordinating(World::new(folder.path(), CONFIG));
    assert_eq!(heartbeat(&mut world, &join()), Ok((1, 250)));
    world.pass(20_000);
    assert_eq!(heartbeat(&mut world, &stay(1)), Ok((1, 5000)));
    let changes = [("consumer.heartbeat.interval.ms", SET, "7000"), ("consumer.session.timeout.ms", SET, "55000")];
    assert_eq!(alter(&mut world, GROUP, "g", &changes).0, ErrorCode::None);
    assert_eq!(heartbeat(&mut world, &stay(1)), Ok((1, 7000)));
    let states = |world: &World| {
        let counts = world.node.groups.meters().consumer_groups().into_iter();
        counts.flat_map(|(state, count)| vec![state.as_str(); count as usize]).collect::<Vec<_>>()
    };
    world.pass(54_000);
    assert_eq!(states(&world), ["Stable"]);
    (0..5).for_each(|_| world.pass(1000));
    assert_eq!(states(&world), ["Empty"]);
}

#[test]
fn an_assignment_larger_than_max_message_bytes_is_written_and_survives_a_crash() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = coordinating(World::new(folder.path(), CONFIG));
    assert_eq!(world.create("t", 4), 0);
    assert_eq!(alter(&mut world, TOPIC, "__consumer_offsets", &[("max.message.bytes", SET, "200")]).0, ErrorCode::None);
    let request = ConsumerGroupHeartbeatRequest { subscribed_topic_names: Some(vec!["t".into()].into()), ..join() };
    assert_eq!(heartbeat(&mut world, &request), Ok((2, 250)));
    drop(world);
    let mut world = coordinating(World::new(folder.path(), CONFIG));
    assert_eq!(assigned_topics(&mut world), ["t"]);
}

#[test]
fn other_members_are_served_while_a_regular_expression_is_matched() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = coordinating(World::new(folder.path(), CONFIG));
    world.runtime.hang(Disk(0), Work::Compute, true);
    let subscribed_topic_regex = Some("in-.*".into());
    let request = ConsumerGroupHeartbeatRequest { member_id: "slow".into(), subscribed_topic_regex, ..join() };
    let slow = later(&world.send(&request, 1));
    assert_eq!(heartbeat(&mut world, &join()), Ok((1, 250)));
    world.runtime.hang(Disk(0), Work::Compute, false);
    assert_eq!(read::<ConsumerGroupHeartbeatResponse<'_>>(&world.late(slow).unwrap(), 1).error_code, 0);
}

#[test]
fn a_commit_by_topic_name_stores_the_topic_id() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = coordinating(World::new(folder.path(), CONFIG));
    assert_eq!(world.create("t", 1), 0);
    let partitions = vec![OffsetCommitRequestPartition::default()].into();
    let topics = vec![OffsetCommitRequestTopic { name: "t".into(), partitions, ..Default::default() }].into();
    world.ask(&OffsetCommitRequest { group_id: "g".into(), topics, ..Default::default() }, 9);
    let (id, records) = (world.topic_id("t"), reply(world.fetch("__consumer_offsets", 0, (0, -1), 0)));
    assert!(records.windows(16).any(|bytes| bytes == id.0));
}
