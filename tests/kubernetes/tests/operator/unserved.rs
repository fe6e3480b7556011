//! Topics, users and clusters that cannot be served report the reason, and do not block anything else.

use ottla_test_kubernetes::operator::{eventually, service_account};
use ottla_test_kubernetes::{Kubectl, api_server, use_ecdsa};
use serde_json::{Value, json};

use crate::{ALONE, names, shared, start};

#[test]
fn an_unserved_user_and_an_overlong_cluster_name_are_reported() {
    let _shared = shared();
    let server = api_server();
    let namespace = server.namespace("told");
    server.apply_cluster(&namespace);
    let user = |name: &str, cluster: &str| {
        server.apply(&json!({
            "apiVersion": "kafka.strimzi.io/v1",
            "kind": "KafkaUser",
            "metadata": {"name": name, "namespace": namespace, "labels": {"strimzi.io/cluster": cluster}},
            "spec": {"authentication": {"type": "scram-sha-512"}},
        }));
    };
    user("ours", "my-cluster");
    user("of-another", "another-cluster");
    let long = "a".repeat(100);
    let listener = json!({"name": "plain", "port": 9092, "type": "internal", "tls": false});
    server.apply(&json!({
        "apiVersion": "kafka.strimzi.io/v1",
        "kind": "Kafka",
        "metadata": {"name": long, "namespace": namespace},
        "spec": {"kafka": {"listeners": [listener]}},
    }));
    let kubeconfig = service_account(server, &namespace, Some(&[&namespace]));
    let operator = start(&kubeconfig, &namespace, &namespace, &ALONE);
    let status = |kind: &str, name: &str| server.get(&namespace, kind, name)["status"].clone();
    eventually("the user has a condition", || status("kafkauser", "ours")["conditions"].is_array());
    let told = status("kafkauser", "ours");
    let condition = &told["conditions"][0];
    assert_eq!((&condition["type"], &condition["status"]), (&json!("NotReady"), &json!("True")), "{told}");
    assert!(condition["reason"] == "NotServed" && told["observedGeneration"] == 1, "{told}");
    eventually("the long name is named", || {
        let condition = status("kafka", &long)["conditions"][0].clone();
        condition["type"] == "NotReady" && condition["message"].as_str().unwrap_or_default().contains("47 characters")
    });
    assert!(!names(server, &namespace, "secrets").contains("ours"));
    assert!(!operator.log().contains("orbidden"), "{}", operator.log());
}

/// Returns a KafkaTopic of the example cluster.
fn topic(namespace: &str, name: &str, more: &Value) -> Value {
    let mut topic = json!({
        "apiVersion": "kafka.strimzi.io/v1",
        "kind": "KafkaTopic",
        "metadata": {"name": name, "namespace": namespace, "labels": {"strimzi.io/cluster": "my-cluster"}},
        "spec": {"partitions": 1, "replicas": 1},
    });
    let metadata = more.as_object().into_iter().flatten();
    metadata.for_each(|(field, value)| topic["metadata"][field] = value.clone());
    topic
}

/// Waits until a topic is not ready, with a message that contains `words`.
fn await_reason(server: &Kubectl, namespace: &str, name: &str, words: &str) {
    eventually(words, || {
        let condition = server.get(namespace, "kafkatopic", name)["status"]["conditions"][0].clone();
        condition["status"] == "False" && condition["message"].as_str().unwrap_or_default().contains(words)
    });
}

#[test]
fn a_topic_that_cannot_be_served_says_why_and_what_cannot_be_read_stops_no_other() {
    let _shared = shared();
    let server = api_server();
    let namespace = server.namespace("unserved");
    // Too deep for the parser, but allowed by the CRD.
    let deep = (0..300).fold(json!(1), |deep, _| json!({"a": deep}));
    let mut unreadable = topic(&namespace, "unreadable", &Value::Null);
    unreadable["spec"]["config"] = json!({"deep": deep});
    server.apply(&unreadable);
    server.apply(&json!({
        "apiVersion": "kafka.strimzi.io/v1",
        "kind": "Kafka",
        "metadata": {"name": "unreadable", "namespace": namespace},
        "spec": {"kafka": {"listeners": [], "config": {"deep": deep}}},
    }));
    server.apply(&topic(&namespace, "early", &Value::Null));
    let kubeconfig = service_account(server, &namespace, Some(&[&namespace]));
    let operator = start(&kubeconfig, &namespace, &namespace, &ALONE);
    eventually("the unreadable topic is told of", || operator.log().contains("a KafkaTopic cannot be read"));
    await_reason(server, &namespace, "early", "there is no Kafka my-cluster");

    server.apply_cluster(&namespace);
    await_reason(server, &namespace, "early", "my-cluster-kafka-bootstrap");
    let log = operator.log();
    assert!(!log.contains("orbidden") && !log.contains("a watch failed"), "{log}");
}

#[test]
fn a_topic_that_no_cluster_serves_says_why_and_can_be_deleted() {
    let _shared = shared();
    let server = api_server();
    let namespace = server.namespace("nowhere");
    server.apply_example(&namespace, "kafka-ephemeral.yaml", |kafka| {
        use_ecdsa(kafka);
        kafka["spec"].as_object_mut().expect("it is an object").remove("entityOperator");
    });
    let orphan = json!({"labels": {"strimzi.io/cluster": "gone"}, "finalizers": ["strimzi.io/topic-operator"]});
    server.apply(&topic(&namespace, "orphan", &orphan));
    server.run(&["--namespace", &namespace, "delete", "kafkatopic/orphan", "--wait=false"]);
    server.apply(&topic(&namespace, "without-operator", &Value::Null));
    server.apply(&topic(&namespace, "unlabelled", &json!({"labels": {}})));
    server.apply(&topic(&namespace, "misspelled", &json!({"labels": {"strimzi.io/cluster": "my-clutser"}})));
    let kubeconfig = service_account(server, &namespace, Some(&[&namespace]));
    let operator = start(&kubeconfig, &namespace, &namespace, &ALONE);
    await_reason(server, &namespace, "without-operator", "add `topicOperator: {}` to its spec.entityOperator");
    await_reason(server, &namespace, "unlabelled", "the label strimzi.io/cluster is missing");
    await_reason(server, &namespace, "misspelled", "there is no Kafka my-clutser in the namespace");
    eventually("the deleted topic is gone", || !names(server, &namespace, "kafkatopics").contains("orphan"));
    assert!(!operator.log().contains("orbidden"), "{}", operator.log());
}

#[test]
fn a_new_operator_serves_topics_of_a_paused_and_of_a_refused_cluster() {
    let _shared = shared();
    let server = api_server();
    let (paused, refused) = (server.namespace("restart-paused"), server.namespace("restart-refused"));
    let cases = [
        (&paused, json!({"metadata": {"annotations": {"strimzi.io/pause-reconciliation": "true"}}})),
        (&refused, json!({"spec": {"kafka": {"listeners": []}}})),
    ];
    let (kubeconfig, both) =
        (service_account(server, &paused, Some(&[&paused, &refused])), format!("{paused},{refused}"));
    let operator = start(&kubeconfig, &paused, &both, &ALONE);
    for (namespace, _) in &cases {
        server.apply_cluster(namespace);
        eventually("the service is there", || names(server, namespace, "services").contains("kafka-bootstrap"));
    }
    drop(operator);
    for (namespace, patch) in &cases {
        let patch = patch.to_string();
        server.run(&["--namespace", namespace, "patch", "kafka/my-cluster", "--type=merge", "--patch", &patch]);
    }
    let _operator = start(&kubeconfig, &paused, &both, &ALONE);
    for (namespace, _) in &cases {
        server.apply(&topic(namespace, "late", &Value::Null));
    }
    for (namespace, _) in &cases {
        // No broker is listening, since no pod runs. The failed connection shows that the topic is served.
        await_reason(server, namespace, "late", "my-cluster-kafka-bootstrap");
    }
}

#[test]
fn invalid_unlabelled_and_unmanaged_topics_are_deleted_without_brokers() {
    let _shared = shared();
    let server = api_server();
    let namespace = server.namespace("let-go");
    server.apply_cluster(&namespace);
    let held = json!(["strimzi.io/topic-operator"]);
    let mut misnamed = topic(&namespace, "misnamed", &json!({"finalizers": held}));
    misnamed["spec"]["topicName"] = json!("no name!");
    server.apply(&misnamed);
    server.apply(&topic(&namespace, "unlabelled", &json!({"finalizers": held, "labels": {}})));
    let unmanaged = json!({"finalizers": held, "annotations": {"strimzi.io/managed": "false"}});
    server.apply(&topic(&namespace, "unmanaged", &unmanaged));
    let kubeconfig = service_account(server, &namespace, Some(&[&namespace]));
    let operator = start(&kubeconfig, &namespace, &namespace, &ALONE);
    eventually("the service is there", || names(server, &namespace, "services").contains("kafka-bootstrap"));
    server.run(&["--namespace", &namespace, "delete", "kafkatopics", "--all", "--wait=false"]);
    eventually("the topics are gone", || names(server, &namespace, "kafkatopics").is_empty());
    assert!(!operator.log().contains("control the topic"), "no broker is there to be asked:\n{}", operator.log());
}
