//! Streams groups through their APIs: what enables them, their limits, internal topics, and endpoint information.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use ottla_api::authorizer::{Authorizer, AuthorizerState, Operation, Requester, Resource, Verdict};
use ottla_metadata::image::{self, ResourceType};
use ottla_wire::streams_group_heartbeat_request::{Endpoint, KeyValue, Subtopology, TopicInfo, Topology};
use ottla_wire::update_features_request::FeatureUpdateKey;
use ottla_wire::{
    ErrorCode, FindCoordinatorRequest, StreamsGroupHeartbeatRequest, StreamsGroupHeartbeatResponse,
    UpdateFeaturesRequest,
};

use crate::world::{World, read};

const CONFIG: &str = "offsets.topic.replication.factor=1\noffsets.topic.num.partitions=1\n\
    group.streams.initial.rebalance.delay.ms=0\ngroup.streams.assignment.interval.ms=0\ngroup.streams.max.size=2\n";

/// Allows everything, except for Create while the flag is false.
struct MayCreate(Arc<AtomicBool>);

impl Authorizer for MayCreate {
    fn judge<'g>(
        &self,
        _: AuthorizerState<'g>,
        _: &Requester<'_>,
        operation: Operation,
        _: Resource<'_>,
    ) -> Verdict<'g> {
        Verdict::Default { allows: operation != Operation::Create || self.0.load(Ordering::Relaxed) }
    }

    fn judge_any_topic<'g>(&self, _: AuthorizerState<'g>, _: &Requester<'_>, _: Operation) -> Verdict<'g> {
        Verdict::Default { allows: true }
    }
}

fn coordinating(mut world: World) -> World {
    world.create("flights", 2);
    world.ask(&FindCoordinatorRequest { key: "app".into(), ..Default::default() }, 3);
    world.pass(1000);
    world
}

/// Returns the first heartbeat of a member of the group `app`, which reads `flights`.
pub(crate) fn join<'a>(member: &'a str, changelogs: Vec<TopicInfo<'a>>) -> StreamsGroupHeartbeatRequest<'a> {
    let subtopology = Subtopology {
        subtopology_id: "0".into(),
        source_topics: vec!["flights".into()].into(),
        state_changelog_topics: changelogs.into(),
        ..Default::default()
    };
    StreamsGroupHeartbeatRequest {
        group_id: "app".into(),
        member_id: member.into(),
        process_id: Some(member.into()),
        rebalance_timeout_ms: 60_000,
        topology: Some(Topology { epoch: 0, subtopologies: vec![subtopology].into() }),
        active_tasks: Some(Vec::new().into()),
        standby_tasks: Some(Vec::new().into()),
        warmup_tasks: Some(Vec::new().into()),
        user_endpoint: Some(Endpoint { host: member.into(), port: 80 }),
        ..Default::default()
    }
}

/// Returns the details of the statuses, or the error.
fn statuses(world: &mut World, request: &StreamsGroupHeartbeatRequest<'_>) -> Result<String, ErrorCode> {
    let bytes = world.ask(request, 1);
    let response: StreamsGroupHeartbeatResponse<'_> = read(&bytes, 1);
    world.pass(100);
    match ErrorCode::from_code(response.error_code) {
        ErrorCode::None => Ok(response.status.iter().flatten().map(|status| status.status_detail).collect()),
        code => Err(code),
    }
}

#[test]
fn the_feature_and_the_list_of_protocols_enable_streams_groups() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = coordinating(World::new(folder.path(), CONFIG));
    for (max_version_level, upgrade_type, error) in [(0, 2, Some(ErrorCode::UnsupportedVersion)), (1, 1, None)] {
        let update = FeatureUpdateKey {
            feature: "streams.version".into(),
            max_version_level,
            upgrade_type,
            ..Default::default()
        };
        world.ask(&UpdateFeaturesRequest { feature_updates: vec![update].into(), ..Default::default() }, 2);
        assert_eq!(statuses(&mut world, &join("a", Vec::new())).err(), error);
    }
    drop(world);
    let mut world = World::new(folder.path(), &format!("{CONFIG}group.coordinator.rebalance.protocols=classic"));
    assert_eq!(statuses(&mut world, &join("a", Vec::new())), Err(ErrorCode::UnsupportedVersion));
}

#[test]
fn topologies_and_groups_are_limited_in_size() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = coordinating(World::new(folder.path(), CONFIG));
    let many = vec![TopicInfo { name: "log".into(), ..Default::default() }; 10_000];
    assert_eq!(statuses(&mut world, &join("a", many)), Err(ErrorCode::StreamsInvalidTopology));
    let errors = ["a", "b", "c", "a"].map(|member| statuses(&mut world, &join(member, Vec::new())).err());
    assert_eq!(errors, [None, None, Some(ErrorCode::GroupMaxSizeReached), None]);
}

#[test]
fn internal_topics_are_created_with_the_rights_of_the_member() {
    let (folder, may_create) = (tempfile::tempdir().unwrap(), Arc::new(AtomicBool::new(true)));
    let mut world = coordinating(World::guarded(folder.path(), CONFIG, Box::new(MayCreate(Arc::clone(&may_create)))));
    let topic_configs = vec![KeyValue { key: "cleanup.policy".into(), value: "compact".into() }].into();
    let request = join("a", vec![TopicInfo { name: "log".into(), topic_configs, ..Default::default() }]);
    may_create.store(false, Ordering::Relaxed);
    assert_eq!(statuses(&mut world, &request).unwrap(), "Internal topics are missing: log");

    // The next attempt waits for a few seconds.
    may_create.store(true, Ordering::Relaxed);
    let failed = "Internal topics are missing: log; Creation failed: log (Unauthorized to CREATE).";
    assert_eq!(statuses(&mut world, &request).unwrap(), failed);
    world.pass(5000);
    assert!(world.node.groups.meters().streams_groups().contains(&("NotReady", 1)));
    assert_eq!(statuses(&mut world, &request).unwrap(), failed);
    assert_eq!(statuses(&mut world, &request).unwrap(), "");

    let image = world.node.image();
    assert_eq!(image.topics.by_text("log").unwrap().partitions.len(), 2);
    assert_eq!(
        image.configs.value(&image::Resource::new(ResourceType::TOPIC, "log"), "cleanup.policy"),
        Some("compact")
    );
}

#[test]
fn endpoints_are_sent_when_they_have_changed_even_across_a_restart() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = coordinating(World::new(folder.path(), CONFIG));
    let mut known = -1;
    let mut endpoints = |world: &mut World| {
        let bytes =
            world.ask(&StreamsGroupHeartbeatRequest { endpoint_information_epoch: known, ..join("a", Vec::new()) }, 1);
        let response: StreamsGroupHeartbeatResponse<'_> = read(&bytes, 1);
        assert_eq!(response.error_code, 0);
        known = response.endpoint_information_epoch;
        response.partitions_by_user_endpoint.map(|all| all.len())
    };
    assert_eq!([endpoints(&mut world), endpoints(&mut world)], [Some(1), None]);
    drop(world);
    let mut world = coordinating(World::new(folder.path(), CONFIG));
    assert_eq!(endpoints(&mut world), None);
    statuses(&mut world, &join("b", Vec::new())).unwrap();
    assert_eq!([endpoints(&mut world), endpoints(&mut world)], [Some(2), None]);
}
