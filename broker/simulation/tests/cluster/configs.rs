//! Configuration changes sent to a broker that is not the active controller.

use std::collections::BTreeMap;

use ottla_simulation::cluster::{Cluster, DIRECTORIES, Death, THREE};
use ottla_vocabulary::NodeId;
use ottla_wire::incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig};
use ottla_wire::{
    AlterConfigsRequest, AlterConfigsResponse, ErrorCode, IncrementalAlterConfigsRequest,
    IncrementalAlterConfigsResponse, alter_configs_request,
};

use crate::directories::{partition, started_apart};

pub(crate) const TOPIC: i8 = 2;
pub(crate) const BROKER: i8 = 4;
const LOGGER: i8 = 8;

/// Sets a value for each of these resources in one request. Returns their error codes.
pub(crate) fn set(cluster: &mut Cluster, place: usize, asked: &[(i8, &str, &str, &str)]) -> Vec<ErrorCode> {
    let resources = asked.iter().map(|(kind, resource, name, value)| {
        let value = Some((*value).to_owned().into());
        let config = AlterableConfig { name: (*name).to_owned().into(), config_operation: 0, value };
        let resource_name = (*resource).to_owned().into();
        AlterConfigsResource { resource_type: *kind, resource_name, configs: vec![config].into() }
    });
    let resources = resources.collect::<Vec<_>>().into();
    let request = IncrementalAlterConfigsRequest { resources, validate_only: false };
    let bytes = cluster.ask(place, &request, 1, 10_000).unwrap().unwrap();
    let response: IncrementalAlterConfigsResponse<'_> = cluster.read(&bytes, 1).unwrap();
    let reported: BTreeMap<(i8, String), ErrorCode> = (response.responses.iter())
        .map(|one| ((one.resource_type, one.resource_name.into_owned()), ErrorCode::from_code(one.error_code)))
        .collect();
    asked.iter().map(|(kind, resource, _, _)| reported[&(*kind, (*resource).to_owned())]).collect()
}

/// Replaces the configuration of each of these brokers with one value. Returns their error codes.
fn replace(cluster: &mut Cluster, place: usize, brokers: &[&str], (name, value): (&str, &str)) -> Vec<ErrorCode> {
    let resources = brokers.iter().map(|broker| {
        let config = alter_configs_request::AlterableConfig {
            name: name.to_owned().into(),
            value: Some(value.to_owned().into()),
        };
        alter_configs_request::AlterConfigsResource {
            resource_type: BROKER,
            resource_name: (*broker).to_owned().into(),
            configs: vec![config].into(),
        }
    });
    let request = AlterConfigsRequest { resources: resources.collect::<Vec<_>>().into(), validate_only: false };
    let bytes = cluster.ask(place, &request, 2, 10_000).unwrap().unwrap();
    let response: AlterConfigsResponse<'_> = cluster.read(&bytes, 2).unwrap();
    let reported: BTreeMap<String, ErrorCode> = (response.responses.iter())
        .map(|one| (one.resource_name.into_owned(), ErrorCode::from_code(one.error_code)))
        .collect();
    brokers.iter().map(|broker| reported[*broker]).collect()
}

/// Waits until a broker has applied a retention setting from the metadata log.
fn await_retention(cluster: &mut Cluster, place: usize, millis: i64) {
    let has_it = |cluster: &Cluster| cluster.node(place).unwrap().config().topic_defaults.retention_ms == millis;
    assert!(cluster.until(5000, has_it).unwrap());
}

#[test]
fn a_broker_checks_what_is_set_for_it_before_the_controller_decides() {
    let mut cluster = Cluster::new(THREE, 7);
    cluster.start_all();
    assert!(cluster.until(30_000, |cluster| (0..3).all(|place| cluster.serves(place))).unwrap());
    let place = (cluster.active()[0] + 1) % 3;
    let (own, other) = ((place + 1).to_string(), ((place + 1) % 3 + 1).to_string());
    let asked = [
        (BROKER, own.as_str(), "log.retention.ms", "7000"),
        (BROKER, other.as_str(), "log.retention.ms", "7000"),
        (BROKER, "one", "log.retention.ms", "7000"),
        (BROKER, "-1", "log.retention.ms", "7000"),
        (TOPIC, "none", "retention.ms", "7000"),
        (LOGGER, own.as_str(), "root", "INFO"),
    ];
    let (wrong, unknown) = (ErrorCode::InvalidRequest, ErrorCode::UnknownTopicOrPartition);
    // The simulated process has no loggers.
    let expected = [ErrorCode::None, wrong, wrong, wrong, unknown, ErrorCode::InvalidConfig];
    assert_eq!(set(&mut cluster, place, &asked), expected);
    await_retention(&mut cluster, place, 7000);
    // It contradicts the broker's file.
    assert_eq!(set(&mut cluster, place, &[(BROKER, &own, "max.connections.per.ip", "0")]), [wrong]);
    assert_eq!(set(&mut cluster, place, &[(BROKER, "", "max.connections.per.ip", "0")]), [wrong]);
    assert_eq!(set(&mut cluster, place, &[(BROKER, "", "log.retention.ms", "8000")]), [ErrorCode::None]);
    let brokers = [own.as_str(), other.as_str()];
    assert_eq!(replace(&mut cluster, place, &brokers, ("log.retention.ms", "9000")), [ErrorCode::None, wrong]);
    assert_eq!(replace(&mut cluster, place, &brokers, ("max.connections.per.ip", "0")), [wrong, wrong]);
    await_retention(&mut cluster, place, 9000);
}

#[test]
fn a_change_is_in_force_on_every_node_within_a_second() {
    let (mut cluster, _) = started_apart(3);
    // Several rounds, so that changes meet heartbeats and fetches at different points of their waits.
    for round in 1..=6 {
        cluster.pass(330).unwrap();
        let (began, cordoned) = (cluster.now().instant, if round % 2 == 1 { DIRECTORIES[1] } else { "" });
        let asked = [
            (BROKER, "", "log.retention.ms", &*format!("{round}000000")),
            (BROKER, "4", "cordoned.log.dirs", cordoned),
        ];
        assert_eq!(set(&mut cluster, 3, &asked), [ErrorCode::None; 2]);
        let has_it = |cluster: &Cluster, place| {
            let (node, image) = (cluster.node(place).unwrap(), cluster.image(place).unwrap());
            // Controllers learn of cordoned directories from the broker's heartbeat.
            let is_cordoned = image.cluster.broker(NodeId(4)).unwrap().cordoned.iter().flatten().count() == 1;
            node.config().topic_defaults.retention_ms == round * 1_000_000 && is_cordoned != cordoned.is_empty()
        };
        assert!(cluster.until(5000, |cluster| (0..6).all(|place| has_it(cluster, place))).unwrap());
        let took = cluster.now().instant.since(began);
        assert!(took.as_millis() < 1000, "round {round} took {took:?}");
    }
}

#[test]
fn allowing_unclean_elections_gives_a_leaderless_partition_its_leader_at_once() {
    for (kind, name) in [(TOPIC, "flights"), (BROKER, "")] {
        let (mut cluster, _) = started_apart(4);
        for place in 3..6 {
            cluster.end(place, Death::Kill);
            let is_out =
                |cluster: &Cluster| cluster.image(0).unwrap().cluster.broker(NodeId(place as i32 + 1)).unwrap().fenced;
            assert!(cluster.until(20_000, is_out).unwrap());
        }
        cluster.start(3);
        assert!(cluster.until(20_000, |cluster| cluster.serves(3)).unwrap());
        let is_led = |cluster: &Cluster| partition(&cluster.image(3).unwrap(), 0).leader.is_some();
        assert!(!cluster.until(2000, is_led).unwrap());
        assert_eq!(set(&mut cluster, 3, &[(kind, name, "unclean.leader.election.enable", "true")]), [ErrorCode::None]);
        assert!(cluster.until(1000, is_led).unwrap());
    }
}
