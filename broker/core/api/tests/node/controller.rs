//! The controller refuses decisions that cannot be written, without affecting other requests.

mod memory;

use std::sync::Arc;

use ottla_api::{Listener, ListenerRole};
use ottla_controller::ActiveController;
use ottla_quorum::Event;
use ottla_vocabulary::{Duration, NodeId, Uuid};
use ottla_wire::broker_registration_request::{Feature, Listener as Told};
use ottla_wire::create_topics_request::CreatableTopic;
use ottla_wire::incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig};
use ottla_wire::{
    BrokerHeartbeatRequest, BrokerHeartbeatResponse, BrokerRegistrationRequest, BrokerRegistrationResponse,
    CreateTopicsRequest, ErrorCode, IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse,
};

use crate::world::{World, batch, later, read};

/// The minimum segment size, which also limits the size of a batch.
const SMALL: &str = "metadata.log.segment.bytes=8388608";

/// Sets `count` unknown keys as cluster defaults, producing one record each.
fn set(world: &mut World, count: usize, value_bytes: usize) -> ErrorCode {
    let value = "v".repeat(value_bytes);
    let config = |place| AlterableConfig {
        name: format!("plugin.key.{place}").into(),
        config_operation: 0,
        value: Some(value.clone().into()),
    };
    let configs: Vec<_> = (0..count).map(config).collect();
    let resource = AlterConfigsResource { resource_type: 4, resource_name: "".into(), configs: configs.into() };
    let request = IncrementalAlterConfigsRequest { resources: vec![resource].into(), validate_only: false };
    let bytes = world.ask(&request, 1);
    let response = read::<IncrementalAlterConfigsResponse<'_>>(&bytes, 1);
    ErrorCode::from_code(response.responses.iter().next().unwrap().error_code)
}

#[test]
fn a_request_that_makes_too_many_or_too_large_records_is_refused_and_the_controller_lives_on() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = World::new(folder.path(), SMALL);
    assert_eq!(set(&mut world, 10_001, 1), ErrorCode::PolicyViolation);
    assert_eq!(set(&mut world, 300, 30_000), ErrorCode::PolicyViolation);
    assert_eq!(world.create("flights", 1), 0);
    assert_eq!(set(&mut world, 10_000, 1), ErrorCode::None);
    assert_eq!(set(&mut world, 250, 30_000), ErrorCode::None);
}

/// A simulated second broker that uses the controller listener. Its rack is named after its id.
pub(crate) struct Other {
    id: i32,
    cluster: String,
    features: Vec<Feature<'static>>,
}

impl Other {
    pub(crate) fn begin(world: &mut World, id: i32) -> Other {
        let listener = Listener { name: "CONTROLLER".to_owned(), role: ListenerRole::Controller };
        world.peer.listener = Arc::new(listener);
        let image = world.node.image();
        let features = image.cluster.brokers.values().next().unwrap().features.iter().map(|(name, range)| Feature {
            name: name.clone().into(),
            min_supported_version: range.min,
            max_supported_version: range.max,
        });
        Other { id, cluster: world.node.identity().cluster_id.clone(), features: features.collect() }
    }

    /// Registers the broker, and returns the error code and the broker epoch.
    pub(crate) fn register(&self, world: &mut World, listeners: Vec<Told<'static>>) -> (ErrorCode, i64) {
        let request = BrokerRegistrationRequest {
            broker_id: self.id,
            cluster_id: self.cluster.clone().into(),
            incarnation_id: Uuid([self.id as u8; 16]),
            rack: Some(format!("rack-{}", self.id).into()),
            listeners: listeners.into(),
            features: self.features.clone().into(),
            log_dirs: vec![Uuid([10 + self.id as u8; 16])].into(),
            previous_broker_epoch: -1,
            ..BrokerRegistrationRequest::default()
        };
        let bytes = world.ask(&request, 4);
        let response = read::<BrokerRegistrationResponse>(&bytes, 4);
        (ErrorCode::from_code(response.error_code), response.broker_epoch)
    }

    /// Sends a heartbeat, and returns whether the broker is fenced.
    pub(crate) fn beat(&self, world: &mut World, broker_epoch: i64) -> bool {
        let current_metadata_offset = world.node.image().end.0 - 1;
        let request = BrokerHeartbeatRequest {
            broker_id: self.id,
            broker_epoch,
            current_metadata_offset,
            ..BrokerHeartbeatRequest::default()
        };
        let bytes = world.ask(&request, 1);
        let response = read::<BrokerHeartbeatResponse>(&bytes, 1);
        assert_eq!(response.error_code, 0);
        response.is_fenced
    }
}

pub(crate) fn listener(name: String, host: String) -> Told<'static> {
    Told { name: name.into(), host: host.into(), port: 9092, security_protocol: 0 }
}

#[test]
fn a_registration_that_is_refused_ends_no_session() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = World::new(folder.path(), SMALL);
    let world = &mut world;
    let other = Other::begin(world, 2);
    let (code, epoch) = other.register(world, vec![listener("PLAINTEXT".to_owned(), "h".to_owned())]);
    assert_eq!(code, ErrorCode::None);
    assert!(!other.beat(world, epoch));
    // 300 host names of 30,000 bytes each do not fit in a segment.
    let many = (0..300).map(|place| listener(format!("L{place}"), "h".repeat(30_000)));
    assert_eq!(other.register(world, many.collect()).0, ErrorCode::PolicyViolation);
    // Its session still times out.
    world.pass(60_000);
    assert_eq!(world.node.metrics().quorum.timed_out_heartbeats, 1);
}

#[test]
fn a_broker_that_dies_after_a_repeated_or_invalid_registration_is_fenced() {
    let folder = tempfile::tempdir().unwrap();
    let world = &mut World::new(folder.path(), "");
    let listeners = || vec![listener("PLAINTEXT".to_owned(), "h".to_owned())];
    let others = [2, 3].map(|id| Other::begin(world, id));
    for other in &others {
        let (_, epoch) = other.register(world, listeners());
        assert!(!other.beat(world, epoch));
    }
    assert_eq!(others[0].register(world, listeners()).0, ErrorCode::None);
    // Broker 3 takes the path of the controller's own broker, without the cluster's id.
    let invalid = BrokerRegistrationRequest { broker_id: 3, ..BrokerRegistrationRequest::default() };
    drop(world.node.controller.submit(move |controller, config, now| controller.register_own(config, &invalid, now)));
    world.runtime.run();
    world.pass(60_000);
    assert_eq!([2, 3].map(|id| world.node.image().cluster.is_active(NodeId(id))), [false, false]);
}

#[test]
fn a_leader_that_may_lack_records_is_counted_as_unclean_and_one_that_was_killed_has_all() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = World::new(folder.path(), "");
    assert_eq!((world.create("flights", 3), world.node.metrics().quorum.unclean_elections), (0, 0));
    drop(world); // a crash, not a clean stop
    let world = World::new(folder.path(), "");
    assert_eq!(world.node.metrics().quorum.unclean_elections, 0);
    drop(world);
    // Simulate a power loss.
    std::fs::remove_file(folder.path().join(".ottla_lives")).unwrap();
    let world = World::new(folder.path(), "");
    assert_eq!(world.node.metrics().quorum.unclean_elections, 3);
    // The partitions are still marked as recovering from that election.
    drop(world);
    std::fs::remove_file(folder.path().join(".ottla_lives")).unwrap();
    let world = World::new(folder.path(), "");
    assert_eq!(world.node.metrics().quorum.unclean_elections, 3);
}

#[test]
fn a_broker_that_lacks_a_segment_after_a_clean_stop_reports_the_loss() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = World::new(folder.path(), "");
    assert_eq!(world.create("flights", 1), 0);
    assert_eq!(world.produce("flights", &batch(&["a"], None), -1), Some((ErrorCode::None, 0)));
    world.stop();
    drop(world);
    std::fs::remove_file(folder.path().join("flights-0/00000000000000000000.log")).unwrap();
    assert_eq!(World::new(folder.path(), "").node.metrics().quorum.unclean_elections, 1);
}

/// Between two terms of this node, another leader may have committed different records at the decision's offsets.
#[test]
fn a_decision_that_is_uncommitted_when_its_term_ends_is_never_acknowledged() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = World::new(folder.path(), "");
    world.stall_metadata(true);
    let topic =
        CreatableTopic { name: "flights".into(), num_partitions: 1, replication_factor: 1, ..Default::default() };
    later(&world.send(&CreateTopicsRequest { topics: vec![topic].into(), timeout_ms: 1000, validate_only: false }, 7));
    // A decision without records depends on all earlier ones.
    let deciding = world.runtime.start(world.node.controller.submit(|controller, _, now| controller.append(&[], now)));
    world.runtime.run();
    let commit_point = deciding.take().flatten().unwrap().unwrap();
    for terms_ended in 1..=2 {
        drop(world.node.controller.submit(|controller, config, now| controller.on_event(config, Event::Resign, now)));
        world.runtime.run();
        world.stall_metadata(false);
        world.pass(5000);
        assert_eq!(world.node.controller.active(), ActiveController::Here, "the only voter is elected again");
        let node = Arc::clone(&world.node);
        let waiting =
            world.runtime.start(async move { node.wait_until_visible(Ok(commit_point), Duration::from_secs(1)).await });
        world.runtime.run();
        assert_eq!(waiting.take(), Some(Err(ErrorCode::NotController)), "after {terms_ended} terms");
    }
}
