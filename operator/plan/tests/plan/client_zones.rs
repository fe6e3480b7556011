//! The zones of clients: listener names are translated, and the map of addresses follows the machines.

use ottla_config::Properties;
use ottla_config::client_zones::{ADDRESS_LISTENERS, ADDRESS_ZONES, ADDRESS_ZONES_FILE, LISTENER_ZONES};
use ottla_crds::raw::{Kafka, KafkaNodePool};
use ottla_model::ObjectKind;
use ottla_plan::platform::{LOOPBACK, Machine, Platform, Socket};
use ottla_plan::rules::client_zones::{MAP_FILE, MachineNetwork};
use ottla_plan::{Question, plan_kafka};
use serde_json::{Value, json};

use crate::support::{Namespace, messages, pool, pooled, restarted, smallest, state, with};

const BROKER: [&str; 1] = ["my-cluster-b-0"];
const NONE: [&str; 0] = [];
const MAP: &str = "10.0.0.1 10.8.1.0/24=a,10.0.0.2 fd00::/64=b";

/// A running cluster of one broker and one controller, with racks and a store.
struct Rig {
    namespace: Namespace,
    kafka: Kafka,
    pools: [KafkaNodePool; 2],
}

impl Rig {
    fn new(config: Value) -> Rig {
        let store = json!({"storage.backend.class": "S3Storage", "storage.s3.bucket.name": "parcels"});
        let store = json!({"type": "custom", "remoteStorageManager": {"config": store}});
        let kafka =
            with(&with(&pooled(), "/kafka/tieredStorage", store), "/kafka/rack", json!({"topologyKey": "rack"}));
        let mut namespace = Namespace::default();
        namespace.machines.extend((0..2).map(|index| (format!("machine-{index}"), "a".to_owned())));
        namespace.networks = Some(vec![machine("a", "10.0.0.1 10.8.1.0/24 host"), machine("b", "10.0.0.2 fd00::/64")]);
        let pools = [pool("b", 1, &json!(["broker"])), pool("c", 1, &json!(["controller"]))];
        let mut rig = Rig { namespace, kafka, pools };
        rig.edit("/kafka/config", config);
        rig
    }

    /// Returns the pods that were restarted.
    fn run(&mut self) -> Vec<String> {
        restarted(&self.namespace.converge(&mut self.kafka, &mut self.pools)).into_iter().map(str::to_owned).collect()
    }

    fn edit(&mut self, pointer: &str, value: Value) -> Vec<String> {
        self.kafka = with(&self.kafka, pointer, value);
        self.run()
    }

    fn files(&self) -> &Value {
        &self.namespace.world.named(ObjectKind::ConfigMap, "my-cluster-b-config").unwrap()["data"]
    }

    fn setting(&self, key: &str) -> Option<String> {
        let mut files = self.files().as_object().unwrap().values();
        files.find_map(|text| Properties::parse(text.as_str()?).unwrap().remove(key))
    }

    fn assert_says(&self, words: &str) {
        assert!(
            messages(self.kafka.status.json()).join("; ").contains(words),
            "{words}: {:#?}",
            messages(self.kafka.status.json())
        );
    }
}

fn machine(zone: &str, addresses: &str) -> MachineNetwork {
    MachineNetwork { zone: zone.to_owned(), addresses: addresses.split(' ').map(str::to_owned).collect() }
}

#[test]
fn opting_in_restarts_only_brokers_and_only_addresses_need_the_machines() {
    let mut rig = Rig::new(json!({}));
    let before = rig.files().clone();
    let lists_machines = |Rig { namespace, kafka, pools }: &Rig| {
        let plan = plan_kafka(kafka, pools, &namespace.world, &namespace.settings, namespace.now());
        plan.questions.contains(&Question::MachineNetworks("rack".to_owned()))
    };
    assert_eq!(rig.edit("/kafka/config", json!({LISTENER_ZONES: "plain:eu-1A"})), BROKER);
    assert_eq!((rig.setting(LISTENER_ZONES).unwrap().as_str(), lists_machines(&rig)), ("PLAIN-9092:eu-1A", false));
    assert_eq!(rig.edit("/kafka/config", json!({ADDRESS_LISTENERS: ["plain"]})), BROKER);
    assert_eq!((rig.setting(ADDRESS_LISTENERS).unwrap().as_str(), lists_machines(&rig)), ("PLAIN-9092", true));
    assert_eq!(rig.files()[rig.setting(ADDRESS_ZONES_FILE).unwrap()], MAP);
    assert_eq!(messages(rig.kafka.status.json()), NONE);
    assert_eq!(rig.edit("/kafka/config", json!({})), BROKER);
    assert_eq!((rig.files(), lists_machines(&rig)), (&before, false));
}

#[test]
fn the_map_follows_machines_and_subnets_without_a_restart() {
    let mut rig = Rig::new(json!({ADDRESS_LISTENERS: "plain"}));
    let again_at = rig.namespace.plan(&rig.kafka, &rig.pools).again_at.unwrap();
    assert_eq!(again_at.0 - rig.namespace.now().0, 30_000);
    let machines = [("b", "10.0.0.2 192.0.2.1"), ("c", "10.0.0.3 192.0.2.1"), ("b", "192.0.2.1"), ("", "10.0.0.4")];
    rig.namespace.networks = Some(machines.map(|(zone, addresses)| machine(zone, addresses)).into());
    let plan = rig.namespace.plan(&rig.kafka, &rig.pools);
    assert!(plan.are_brokers_at_rest() && !plan.is_settled(), "{plan}");
    assert_eq!(plan.status["conditions"], rig.kafka.status.json()["conditions"]);
    assert_eq!(rig.run(), NONE);
    assert_eq!(rig.files()[MAP_FILE], "10.0.0.2=b,10.0.0.3=c");
    assert_eq!(rig.edit("/kafka/config", json!({ADDRESS_LISTENERS: "plain", ADDRESS_ZONES: "10.0.0.2=none"})), NONE);
    assert_eq!(rig.setting(ADDRESS_ZONES).unwrap(), "10.0.0.2=none");
    assert_eq!(rig.files()[MAP_FILE], "10.0.0.3=c");
}

#[test]
fn the_last_map_stays_while_no_new_one_can_be_made() {
    let mut rig = Rig::new(json!({ADDRESS_LISTENERS: "plain"}));
    let many = (0..15_000).map(|index| machine("a", &format!("fd00:1111:2222:3333:4444:5555:6666:{index:x}")));
    for (networks, expected) in [
        (None, "the Nodes cannot be listed (forbidden); check the chart's rbac.readNodes"),
        (Some(many.collect()), "must fit into 524288 bytes"),
        (Some(Vec::new()), "no Node with an address has the label rack"),
    ] {
        rig.namespace.networks = networks;
        assert_eq!(rig.run(), NONE);
        rig.assert_says(expected);
        assert_eq!((&rig.files()[MAP_FILE], state(rig.kafka.status.json()).as_str()), (&json!(MAP), "Ready"));
    }
    for field in ["rack", "tieredStorage"] {
        rig.edit(&format!("/kafka/{field}"), Value::Null);
        rig.assert_says(&format!("has no effect: diskless topics need spec.kafka.{field}"));
        assert_eq!(rig.files()[MAP_FILE], MAP);
    }
}

#[test]
fn five_thousand_machines_with_both_address_families_fit() {
    let mut rig = Rig::new(json!({ADDRESS_LISTENERS: "plain"}));
    let machines = (0..5000).map(|index| {
        let (v4, v6) = (format!("{}.{}", 100 + index / 250, index % 250), format!("2001:db8:1234:{index:x}"));
        machine(["a", "b", "c"][index % 3], &format!("172.16.{v4} 10.{v4}.0/24 {v6}:1111:2222:3333:4444 {v6}::/80"))
    });
    rig.namespace.networks = Some(machines.collect());
    assert_eq!(rig.run(), NONE);
    assert_eq!(rig.files()[MAP_FILE].as_str().unwrap().split([' ', ',']).count(), 20_000);
}

#[test]
fn a_listener_gets_its_zone_once_it_has_addresses() {
    let mut rig = Rig::new(json!({}));
    let outside = json!({"name": "outside", "port": 9094, "type": "loadbalancer", "tls": false});
    rig.kafka.spec.json_mut()["kafka"]["listeners"].as_array_mut().unwrap().push(outside);
    rig.kafka.spec.json_mut()["kafka"]["config"] = json!({LISTENER_ZONES: "outside:a,plain:b"});
    rig.namespace.reconcile(&mut rig.kafka, &mut rig.pools);
    assert_eq!(rig.setting(LISTENER_ZONES).unwrap(), "PLAIN-9092:b");
    rig.namespace.has_balancers = true;
    rig.namespace.settle();
    rig.run();
    assert_eq!(rig.setting(LISTENER_ZONES).unwrap(), "PLAIN-9092:b,OUTSIDE-9094:a");
}

#[test]
fn mistakes_are_refused_before_they_reach_a_broker() {
    let rig = Rig::new(json!({}));
    for (key, value, expected) in [
        (ADDRESS_LISTENERS, "replication", "listeners of spec.kafka.listeners (got replication); choose from plain"),
        (LISTENER_ZONES, "PLAIN-9092:a", "(got plain-9092)"),
        (LISTENER_ZONES, "plain", "must be listener:zone (got plain)"),
        (ADDRESS_ZONES, "10.0.0.0/33=a", "(got 10.0.0.0/33)"),
    ] {
        let plan = rig.namespace.plan(&with(&rig.kafka, "/kafka/config", json!({key: value})), &rig.pools);
        assert!(plan.actions.is_empty() && plan.refusals[0].message.contains(expected), "{plan}");
    }
}

#[test]
fn local_processes_use_only_the_given_subnets() {
    let mut namespace = Namespace::default();
    let socket = |port| (Socket { pod: "my-cluster-kafka-0".to_owned(), port }, port);
    let ports = [9090, 9091, 9092, 9404].map(socket).into();
    namespace.world.platform = Platform::Machine(Machine { host: LOOPBACK, folder: "/data".to_owned(), ports });
    let kafka = with(&smallest(), "/kafka/config", json!({ADDRESS_LISTENERS: "plain", ADDRESS_ZONES: "127.0.0.2=a"}));
    let plan = namespace.plan(&kafka, &[]);
    assert!(messages(&plan.status).concat().contains("there are no Kubernetes Nodes here"), "{plan}");
    let nodes = json!(plan.nodes).to_string();
    assert!(nodes.contains("address.listeners=PLAIN-9092") && nodes.contains("address.zones=127.0.0.2=a"), "{nodes}");
    assert!(!nodes.contains(ADDRESS_ZONES_FILE), "{nodes}");
}
