//! Producers and members that arrive before a migration has moved their topic or group.

use std::path::Path;

use ottla_api::authorizer::{Authorizer, AuthorizerState, Operation, Requester, Resource, Verdict};
use ottla_config::catalogue::{HOLD_KEY, IMPORT_KEY};
use ottla_records::{BatchView, import};
use ottla_replicas::counts::BrokerCount;
use ottla_vocabulary::Offset;
use ottla_wire::join_group_request::JoinGroupRequestProtocol;
use ottla_wire::*;

use crate::configs::{DELETE, SET, TOPIC, alter, is_fine};
use crate::rights::codes;
use crate::world::{Came, World, batch, later, read, reply, values};
use crate::{share_groups, streams_groups};

const GROUP: i8 = 32;
const WAITING: &[&str] = &["OttlaWaiting"];
const LOADING: &str = "COORDINATOR_LOAD_IN_PROGRESS";

/// Denies joining the group `closed`, and describing the cluster and the group `hidden`.
struct Guard;

impl Authorizer for Guard {
    fn judge<'g>(
        &self,
        _: AuthorizerState<'g>,
        _: &Requester<'_>,
        operation: Operation,
        on: Resource<'_>,
    ) -> Verdict<'g> {
        let is_denied = matches!(
            (operation, on),
            (Operation::Read, Resource::Group("closed"))
                | (Operation::Describe, Resource::Cluster | Resource::Group("hidden"))
        );
        Verdict::Default { allows: !is_denied }
    }

    fn judge_any_topic<'g>(&self, _: AuthorizerState<'g>, _: &Requester<'_>, _: Operation) -> Verdict<'g> {
        Verdict::Default { allows: true }
    }
}

fn begin(folder: &Path) -> World {
    let mut world = World::guarded(folder, "offsets.topic.num.partitions=1", Box::new(Guard));
    assert_eq!(world.create_with("flights", 1, &[(IMPORT_KEY, "true"), (HOLD_KEY, "wait")]), 0);
    world.ask(&FindCoordinatorRequest { key: "app".into(), ..Default::default() }, 3);
    world.pass(1000);
    world
}

fn release(world: &mut World) {
    assert!(is_fine(&alter(world, TOPIC, "flights", &[(IMPORT_KEY, DELETE, ""), (HOLD_KEY, DELETE, "")])));
}

fn first_import() -> Vec<u8> {
    let bytes = batch(&["old"], None);
    let view = BatchView::parse(&bytes).unwrap();
    import::encode(view.header(), view.records_bytes(), Offset::ZERO)
}

fn produce(world: &mut World, sequence: i32) -> ErrorCode {
    world.produce("flights", &batch(&[&sequence.to_string()], Some((7, sequence))), -1).unwrap().0
}

fn stored(world: &mut World) -> Vec<String> {
    values(&reply(world.fetch("flights", 0, (0, -1), 0))).unwrap()
}

fn dropped(world: &World) -> u64 {
    world.node.replicas.counts.get(BrokerCount::DroppedHeldBatches)
}

fn listed(world: &mut World, states: &[&'static str]) -> Vec<String> {
    let states_filter = states.iter().map(|state| (*state).into()).collect();
    let bytes = world.ask(&ListGroupsRequest { states_filter, ..Default::default() }, 5);
    read::<ListGroupsResponse<'_>>(&bytes, 5).groups.iter().map(|group| group.group_id.into_owned()).collect()
}

fn join_classic(world: &mut World, group: &'static str) -> String {
    let request = JoinGroupRequest {
        group_id: group.into(),
        session_timeout_ms: 30_000,
        rebalance_timeout_ms: 30_000,
        protocol_type: "consumer".into(),
        protocols: vec![JoinGroupRequestProtocol { name: "range".into(), ..Default::default() }].into(),
        ..Default::default()
    };
    codes(&read::<JoinGroupResponse<'_>>(&world.ask(&request, 9), 9))
}

/// Joins one group of each type.
fn join_all(world: &mut World) -> [String; 4] {
    let consumer = ConsumerGroupHeartbeatRequest {
        group_id: "consumer".into(),
        member_id: "m".into(),
        rebalance_timeout_ms: 60_000,
        subscribed_topic_names: Some(Vec::new().into()),
        topic_partitions: Some(Vec::new().into()),
        ..Default::default()
    };
    [
        codes(&read::<StreamsGroupHeartbeatResponse<'_>>(&world.ask(&streams_groups::join("m", Vec::new()), 1), 1)),
        join_classic(world, "classic"),
        codes(&read::<ConsumerGroupHeartbeatResponse<'_>>(&world.ask(&consumer, 1), 1)),
        codes(&read::<ShareGroupHeartbeatResponse<'_>>(
            &world.ask(&share_groups::requests::heartbeat("share", 0), 1),
            1,
        )),
    ]
}

#[test]
fn producers_wait_only_for_a_topic_that_imports_and_is_held() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = begin(folder.path());
    for (imports, mark, code) in [
        ("true", "wait", ErrorCode::NotEnoughReplicas),
        ("true", "fence", ErrorCode::NotEnoughReplicas),
        ("true", "confirm", ErrorCode::NotEnoughReplicas),
        ("true", "", ErrorCode::PolicyViolation),
        ("false", "wait", ErrorCode::None),
    ] {
        assert!(is_fine(&alter(&mut world, TOPIC, "flights", &[(IMPORT_KEY, SET, imports), (HOLD_KEY, SET, mark)])));
        assert_eq!(produce(&mut world, 0), code, "{imports} {mark}");
    }
    assert_eq!(alter(&mut world, TOPIC, "flights", &[(HOLD_KEY, SET, "off")]).0, ErrorCode::InvalidConfig);
    assert_eq!(alter(&mut world, GROUP, "app", &[(HOLD_KEY, SET, "off")]).0, ErrorCode::InvalidConfig);
}

#[test]
fn no_batch_overtakes_a_held_one_even_if_its_refusal_is_forgotten() {
    for (pause_ms, code) in [(0, ErrorCode::OutOfOrderSequenceNumber), (121_000, ErrorCode::NotEnoughReplicas)] {
        let folder = tempfile::tempdir().unwrap();
        let mut world = begin(folder.path());
        assert_eq!(produce(&mut world, 0), ErrorCode::NotEnoughReplicas);
        world.pass(pause_ms);
        release(&mut world);
        assert!(is_fine(&alter(&mut world, TOPIC, "flights", &[("retention.ms", SET, "-1")])));
        assert_eq!([1, 0, 1].map(|sequence| produce(&mut world, sequence)), [code, ErrorCode::None, ErrorCode::None]);
        assert_eq!(stored(&mut world), ["0", "1"]);
    }
}

#[test]
fn a_batch_without_acks_is_appended_after_the_imports() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = begin(folder.path());
    let parked = later(&world.send_batch("flights", &batch(&["new"], None), 0));
    assert_eq!(world.produce("flights", &first_import(), 0), None);
    assert!(is_fine(&alter(&mut world, TOPIC, "flights", &[(HOLD_KEY, SET, "fence")])));
    world.pass(119_000);
    assert!(world.answer(parked).is_none());
    release(&mut world);
    assert!(matches!(world.answer(parked), Some(Came::Silent)));
    assert_eq!(stored(&mut world), ["old", "new"]);
    assert_eq!(dropped(&world), 0);
}

#[test]
fn parked_batches_are_bounded_and_each_loss_is_counted() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = begin(folder.path());
    let large = batch(&[&"x".repeat(1_000_000)], None);
    let parked = Vec::from_iter((0..33).map(|_| later(&world.send_batch("flights", &large, 0))));
    assert!(matches!(world.send_batch("flights", &large, 0), Came::Close(_)));
    assert_eq!(dropped(&world), 1);
    assert_eq!(world.produce("flights", &first_import(), -1), Some((ErrorCode::None, 0)));
    world.pass(121_000);
    assert!(parked.into_iter().all(|token| matches!(world.answer(token), Some(Came::Close(_)))));
    assert_eq!(dropped(&world), 34);

    let parked = later(&world.send_batch("flights", &large, 0));
    let topic_names = vec!["flights".into()].into();
    world.ask(&DeleteTopicsRequest { topic_names, timeout_ms: 1000, ..Default::default() }, 5);
    world.pass(1000);
    assert!(matches!(world.answer(parked), Some(Came::Close(_))));
    assert_eq!(dropped(&world), 35);
}

#[test]
fn members_of_every_type_wait_and_create_no_group() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = begin(folder.path());
    let groups = ["app", "classic", "consumer", "share"];
    for group in groups {
        assert!(is_fine(&alter(&mut world, GROUP, group, &[(HOLD_KEY, SET, "wait")])));
    }
    assert_eq!(join_all(&mut world), [LOADING; 4]);
    assert_eq!(listed(&mut world, WAITING), groups);
    assert!(listed(&mut world, &[]).is_empty());
    world.pass(15_000);
    assert!(listed(&mut world, WAITING).is_empty());
    assert_eq!(join_all(&mut world), [LOADING; 4]);
    for group in groups {
        assert!(is_fine(&alter(&mut world, GROUP, group, &[(HOLD_KEY, DELETE, "")])));
    }
    assert!(listed(&mut world, WAITING).is_empty());
    assert_eq!(join_all(&mut world), ["NONE", "MEMBER_ID_REQUIRED", "NONE", "NONE"]);
}

#[test]
fn waiting_and_seeing_who_waits_need_the_usual_rights() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = begin(folder.path());
    for (group, code) in [("closed", "GROUP_AUTHORIZATION_FAILED"), ("hidden", LOADING), ("open", LOADING)] {
        assert!(is_fine(&alter(&mut world, GROUP, group, &[(HOLD_KEY, SET, "confirm")])));
        assert_eq!(join_classic(&mut world, group), code);
    }
    assert_eq!(listed(&mut world, WAITING), ["open"]);
}
