//! Mirrors: one status for pods and connectors, and conflicts between resources.

use ottla_test_kubernetes::operator::eventually;
use serde_json::{Value, json};

use crate::{Namespace, resource};

const SOURCE: &str = "a->b.MirrorSourceConnector";

/// Returns a mirror of the topic `orders`, with a group and internal topics of its own.
fn mirror(name: &str) -> Value {
    let target = json!({
        "alias": "b",
        "bootstrapServers": "b:9092",
        "groupId": name,
        "configStorageTopic": format!("{name}-configs"),
        "offsetStorageTopic": format!("{name}-offsets"),
        "statusStorageTopic": format!("{name}-status"),
    });
    // The operator probes the source. Looking up a name could take most of the time that it allows for a pass.
    let source = json!({"alias": "a", "bootstrapServers": "127.0.0.1:1"});
    let mirror = json!({"source": source, "topicsPattern": "orders", "sourceConnector": {}, "checkpointConnector": {}});
    resource("KafkaMirrorMaker2", name, &json!({"replicas": 1, "target": target, "mirrors": [mirror]}))
}

#[test]
fn a_mirror_is_ready_only_while_its_pods_and_its_tasks_run() {
    let namespace = Namespace::new("mirror");
    let (worker, target) = (namespace.worker("m-mirrormaker2"), "kafkamirrormaker2/m");
    namespace.apply([mirror("m")]);
    let operator = namespace.operator(&[]);
    namespace.start_pod("m-mirrormaker2");
    let ready = namespace.says(target, "Ready", "");
    assert_eq!(ready["status"]["connectors"][1]["name"], SOURCE);
    assert_eq!(worker.state().connectors[SOURCE].config["topics"], "orders");

    // A new operator neither changes a connector nor writes the status.
    drop(operator);
    let polls = worker.count(&format!("GET /connectors/{SOURCE}/config"));
    let _operator = namespace.operator(&[]);
    eventually("it is polled", || polls + 2 <= worker.count(&format!("GET /connectors/{SOURCE}/config")));
    assert_eq!(namespace.get(target)["metadata"]["resourceVersion"], ready["metadata"]["resourceVersion"]);

    worker.state().connectors.get_mut(SOURCE).unwrap().trace = Some("RecordTooLargeException: too large".to_owned());
    namespace.says(target, "NotReady", "too large");
    namespace.run(&["annotate", target, &format!("strimzi.io/restart-connector={SOURCE}")]);
    assert_eq!(namespace.says(target, "Ready", "")["metadata"]["annotations"], Value::Null);
    assert_eq!((worker.count(&format!("POST /connectors/{SOURCE}/restart")), worker.count("PUT")), (1, 0));

    let removal = json!([{"op": "remove", "path": "/spec/mirrors/0/checkpointConnector"}]).to_string();
    namespace.run(&["patch", target, "--type=json", "--patch", &removal]);
    assert_eq!(namespace.says(target, "Ready", "")["status"]["connectors"].as_array().unwrap().len(), 1);
    assert_eq!(Vec::from_iter(worker.state().connectors.keys()), [SOURCE]);
    namespace.run(&["scale", target, "--replicas=0"]);
    namespace.until("statefulset/m-mirrormaker2", "is scaled", |set| set["spec"]["replicas"] == 0);
}

#[test]
fn of_two_mirrors_that_write_the_same_topic_the_later_one_waits_for_the_other_to_go() {
    let namespace = Namespace::new("conflict");
    namespace.apply([mirror("first"), mirror("second")]);
    let _operator = namespace.operator(&[]);
    let refused = namespace.says("kafkamirrormaker2/second", "NotReady", "first");
    assert_eq!(refused["status"]["conditions"][0]["reason"], "ResourceConflict");
    namespace.until("statefulset/first-mirrormaker2", "exists", |_| true);
    assert!(namespace.get("statefulset/second-mirrormaker2").is_null());
    namespace.run(&["delete", "kafkamirrormaker2/first"]);
    namespace.until("statefulset/second-mirrormaker2", "exists", |_| true);
}
