//! The objects of a KafkaConnect: next to a Kafka of the same name, next to other operators, and with Secrets.

use ottla_test_kubernetes::api_server;
use ottla_test_kubernetes::operator::eventually;
use serde_json::json;

use crate::{Namespace, kafka_connect, sink};

/// The kinds that both a Kafka and a KafkaConnect have.
const KINDS: &str = "statefulsets,services,configmaps,serviceaccounts,networkpolicies,poddisruptionbudgets";

#[test]
fn a_kafka_and_a_kafka_connect_of_the_same_name_leave_each_other_alone() {
    let namespace = Namespace::new("same-name");
    let _worker = namespace.worker("my-cluster-connect");
    api_server().apply_cluster(&namespace.name);
    namespace.apply([kafka_connect("my-cluster")]);
    let operator = namespace.operator(&[]);
    namespace.start_pod("my-cluster-connect");
    namespace.says("kafkaconnect/my-cluster", "Ready", "");
    namespace.says("kafka/my-cluster", "NotReady", "my-cluster-dual-role");
    let uids = || namespace.run(&["get", &format!("{KINDS},pods"), "--output=jsonpath={.items[*].metadata.uid}"]);
    let before = uids();
    // Each is planned again while the objects of the other exist.
    for (resource, set) in [("kafka", "dual-role"), ("kafkaconnect", "connect")] {
        namespace.run(&["label", &format!("{resource}/my-cluster"), "team=a"]);
        namespace.until(&format!("statefulset/my-cluster-{set}"), "is labelled", |set| {
            set["metadata"]["labels"]["team"] == "a"
        });
    }
    // Only the shared watch of Services can reveal this.
    let service = "service/my-cluster-connect-api";
    namespace.patch(service, &json!({"spec": {"ports": [{"name": "other", "port": 7}]}}));
    namespace.until(service, "is repaired", |service| service["spec"]["ports"][0]["port"] == 8083);
    assert_eq!(uids(), before);
    assert!(!operator.log().contains("no longer wanted"));
}

#[test]
fn workers_wait_for_a_missing_secret_and_restart_when_it_changes() {
    let namespace = Namespace::new("secrets");
    let _worker = namespace.worker("c-connect");
    let mut connect = kafka_connect("c");
    connect["spec"]["authentication"] =
        json!({"type": "scram-sha-512", "username": "u", "passwordSecret": {"secretName": "login", "password": "p"}});
    namespace.apply([connect, sink("c", "x")]);
    let operator = namespace.operator(&[("STRIMZI_FULL_RECONCILIATION_INTERVAL_MS", "2000")]);
    namespace.says("kafkaconnect/c", "NotReady", "Secret login");
    namespace.says("kafkaconnector/x", "NotReady", "Secret login");
    assert!(namespace.get("statefulset/c-connect").is_null());
    let secret = |password: &str| json!({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "login"}, "stringData": {"p": password}});
    namespace.apply([secret("marked-first")]);
    namespace.start_pod("c-connect");
    namespace.says("kafkaconnector/x", "Ready", "");

    namespace.apply([secret("marked-second")]);
    namespace.until("statefulset/c-connect", "has changed", |set| set["metadata"]["generation"] == 2);
    let observed = json!({"status": {"observedGeneration": 2}}).to_string();
    namespace.run(&["patch", "statefulset/c-connect", "--subresource=status", "--type=merge", "--patch", &observed]);
    eventually("the worker is restarted", || namespace.run(&["get", "events"]).contains("c-connect-0 was restarted"));
    assert!(namespace.get("pod/c-connect-0").is_null());
    let visible = namespace.run(&["get", &format!("{KINDS},events,kafkaconnects"), "--output=json"]) + &operator.log();
    assert!(!visible.contains("marked-"));
}

#[test]
fn the_workers_and_connectors_of_other_operators_are_left_alone() {
    let namespace = Namespace::new("others");
    let selected = |name: &str| {
        let mut connect = kafka_connect(name);
        connect["metadata"]["labels"] = json!({"operator": "ottla"});
        connect
    };
    let labels = json!({"app.kubernetes.io/managed-by": "strimzi-cluster-operator", "strimzi.io/cluster": "strimzis"});
    let metadata = json!({"name": "strimzis-connect-api", "labels": labels});
    let service =
        json!({"apiVersion": "v1", "kind": "Service", "metadata": metadata, "spec": {"ports": [{"port": 8083}]}});
    namespace.apply([
        service,
        kafka_connect("excluded"),
        selected("strimzis"),
        sink("excluded", "x"),
        sink("strimzis", "y"),
    ]);
    let operator = namespace.operator(&[("STRIMZI_CUSTOM_RESOURCE_SELECTOR", "operator=ottla")]);
    namespace.says("kafkaconnect/strimzis", "NotReady", "Service strimzis-connect-api");
    // This one is reconciled after the others.
    namespace.apply([sink("absent", "z")]);
    namespace.says("kafkaconnector/z", "NotReady", "there is no KafkaConnect absent");
    for target in ["kafkaconnect/excluded", "kafkaconnector/x", "kafkaconnector/y"] {
        let resource = namespace.get(target);
        let unseen = ottla_crds::Kind::from_name(resource["kind"].as_str().unwrap()).unwrap().unseen_status();
        assert_eq!(resource["status"], unseen, "{target}\n{}", operator.log());
    }
    assert_eq!(namespace.run(&["get", "statefulsets,configmaps", "--output=name"]), "");
}
