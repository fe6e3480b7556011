//! A real node freezes, which only the other nodes can report.

use ottla_test_local::Local;
use ottla_test_local::example::{KAFKA, start};
use ottla_test_local::local::{signal, wait};
use ottla_test_scenarios::Driver;
use serde_json::{Value, json};

const CLUSTER: &str = "
apiVersion: kafka.strimzi.io/v1
kind: Kafka
metadata: {name: my-cluster, annotations: {ottla.io/key-algorithm: ECDSA}}
spec:
  kafka: {listeners: [{name: plain, port: 9092, type: internal, tls: false}]}
  entityOperator: {topicOperator: {}}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaNodePool
metadata: {name: a, labels: {strimzi.io/cluster: my-cluster}}
spec: {replicas: 3, roles: [controller, broker], storage: {type: persistent-claim, size: 1Gi}}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaTopic
metadata: {name: my-topic, labels: {strimzi.io/cluster: my-cluster}}
spec: {partitions: 3, replicas: 3}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaTopic
metadata: {name: single, labels: {strimzi.io/cluster: my-cluster}}
spec: {partitions: 3, replicas: 1}
";

/// Waits until the status has these numbers of offline and under-replicated partitions, and returns it.
fn await_figures(local: &Local, expected: [u64; 2]) -> Value {
    let look = || {
        let status = local.get(KAFKA)?["status"].take();
        let found = json!([status["offlinePartitions"], status["underReplicatedPartitions"]]);
        Ok((found == json!(expected)).then_some(status))
    };
    wait("the figures", look).unwrap_or_else(|error| panic!("{error:#}\n{}", local.diagnosis()))
}

#[test]
fn the_status_counts_the_partitions_of_a_frozen_node_until_it_thaws() {
    let local = Local::new();
    local.write("kafka.yaml", CLUSTER).unwrap();
    start(&local);
    assert_eq!(local.await_condition("kafkatopic/single", "Ready", "").unwrap()["status"]["partitions"], 3);
    assert!(await_figures(&local, [0, 0])["clusterCaExpiry"].is_string());

    let (process, _) = local.nodes().unwrap().remove("my-cluster-a-0").unwrap();
    signal("STOP", process).unwrap();
    let status = await_figures(&local, [1, 4]);
    assert!([json!(1), json!(2)].contains(&status["quorumLeader"]), "{status:#}");
    local.await_condition(KAFKA, "NotReady", "partition single-").unwrap();

    signal("CONT", process).unwrap();
    await_figures(&local, [0, 0]);
    local.await_condition(KAFKA, "Ready", "").unwrap();
    local.end().unwrap();
}
