//! A new cluster has a trash, and a KafkaTopic lets a restore fill the topic that it has created again.

use ottla_test_local::Local;
use ottla_test_local::example::{await_ready, consume, manifest, produce, start};
use ottla_test_local::local::wait;

/// The disk of this machine may be nearly full, which would empty the trash.
const CLUSTER: &str = "
apiVersion: kafka.strimzi.io/v1
kind: Kafka
metadata: {name: my-cluster, annotations: {ottla.io/key-algorithm: ECDSA}}
spec:
  kafka:
    listeners: [{name: plain, port: 9092, type: internal, tls: false}]
    config: {ottla.trash.disk.used.percent.max: 100}
  entityOperator: {topicOperator: {reconciliationIntervalMs: 200}}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaNodePool
metadata: {name: a, labels: {strimzi.io/cluster: my-cluster}}
spec: {replicas: 1, roles: [controller, broker], storage: {type: persistent-claim, size: 1Gi}}
";

#[test]
fn a_deleted_topic_is_restored_under_its_kafka_topic() {
    let local = Local::new();
    local.write("kafka.yaml", CLUSTER).unwrap();
    local.write("topic.yaml", &manifest("topic.yaml")).unwrap();
    start(&local);
    produce(&local, &[], 0..10);
    local.said(&["topics", "delete", "my-topic", "--yes"]).unwrap();
    let listed = |arguments: &[&str]| local.said(arguments).map(|said| said.contains("my-topic").then_some(()));
    wait("the topic is in the trash", || listed(&["topics", "list", "--deleted"])).unwrap();
    wait("the topic is created again", || listed(&["topics", "list"])).unwrap();

    local.said(&["topics", "restore", "my-topic"]).unwrap();
    await_ready(&local);
    produce(&local, &[], 10..20);
    assert_eq!(Vec::from_iter(consume(&local, &[])), Vec::from_iter(0..20));
}
