//! A pool of real nodes loses a named node, and then its broker role.

use ottla_test_local::Local;
use ottla_test_local::example::{consume, manifest, produce, start};
use ottla_test_local::local::wait;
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
metadata: {name: a, labels: {strimzi.io/cluster: my-cluster}, annotations: {strimzi.io/remove-node-ids: '[1]'}}
spec: {replicas: 3, roles: [controller, broker], storage: {type: persistent-claim, size: 1Gi}}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaNodePool
metadata: {name: b, labels: {strimzi.io/cluster: my-cluster}}
spec: {replicas: 1, roles: [broker], storage: {type: persistent-claim, size: 1Gi}}
";

/// Applies a manifest, and waits until the change is complete and the pool's status has this value.
fn change(local: &Local, text: &str, field: &str, expected: &Value) {
    local.write("kafka.yaml", text).unwrap();
    let look = || {
        let pool = local.get("kafkanodepool/a")?;
        let is_complete = pool["status"]["observedGeneration"] == pool["metadata"]["generation"];
        let is_ready = pool["status"]["conditions"][0]["type"] == "Ready";
        Ok((is_complete && is_ready && pool["status"][field] == *expected).then_some(()))
    };
    wait(field, look).unwrap_or_else(|error| panic!("{error:#}\n{}", local.diagnosis()));
}

#[test]
fn a_named_node_leaves_and_the_others_become_controllers_without_losing_a_record() {
    let local = Local::new();
    local.write("kafka.yaml", CLUSTER).unwrap();
    local.write("topic.yaml", &manifest("topic.yaml").replace("partitions: 3", "partitions: 4")).unwrap();
    start(&local);
    for partition in 0..4 {
        produce(&local, &["--partition", &partition.to_string()], partition * 10..partition * 10 + 10);
    }
    let mut processes = local.nodes().unwrap();
    processes.remove("my-cluster-a-1").unwrap();
    let smaller = CLUSTER.replace("replicas: 3", "replicas: 2");
    change(&local, &smaller, "nodeIds", &json!([0, 2]));
    wait("the named node has stopped", || Ok((!local.nodes()?.contains_key("my-cluster-a-1")).then_some(()))).unwrap();
    assert_eq!(local.nodes().unwrap(), processes);

    change(&local, &smaller.replace("controller, broker", "controller"), "roles", &json!(["controller"]));
    produce(&local, &[], 40..50);
    assert_eq!(consume(&local, &[]), (0..50).collect());
}
