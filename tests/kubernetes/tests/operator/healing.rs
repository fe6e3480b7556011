//! With the chart's permissions, the operator tells a deleted machine from one that is only unavailable.

use ottla_test_kubernetes::operator::{eventually, service_account};
use ottla_test_kubernetes::{api_server, use_ecdsa};
use serde_json::json;

use crate::{ALONE, await_condition, shared, start, status};

const POD: &str = "my-cluster-dual-role-0";
const CLAIM: &str = "data-my-cluster-dual-role-0";

#[test]
fn a_local_volume_is_lost_once_its_machine_is_deleted_and_stays_while_no_broker_has_a_copy() {
    let _shared = shared();
    let server = api_server();
    let namespace = server.namespace("healing");
    let run = |arguments: &[&str]| server.run(&[&["--namespace", &namespace], arguments].concat());
    server.apply_example(&namespace, "kafka-persistent.yaml", use_ecdsa);
    run(&["annotate", "kafka/my-cluster", "ottla.io/healing-graces=volume=0s"]);
    let operator = start(&service_account(server, &namespace, Some(&[&namespace])), &namespace, &namespace, &ALONE);
    await_condition(server, &namespace);

    // The machine's host name differs from its name, as it does on some clouds.
    let labels = json!({"kubernetes.io/hostname": namespace});
    let machine = format!("{namespace}.internal");
    server.apply(&json!({"apiVersion": "v1", "kind": "Node", "metadata": {"name": machine, "labels": labels}}));
    let term =
        json!({"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "In", "values": [namespace]}]});
    server.apply(&json!({"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": namespace}, "spec": {
        "accessModes": ["ReadWriteOnce"], "capacity": {"storage": "1Gi"}, "local": {"path": "/data"},
        "nodeAffinity": {"required": {"nodeSelectorTerms": [term]}},
    }}));
    let set = server.get(&namespace, "statefulset", "my-cluster-dual-role")["spec"].take();
    let (mut claim, mut pod) = (set["volumeClaimTemplates"][0].clone(), set["template"].clone());
    claim["spec"]["volumeName"] = json!(namespace);
    pod["spec"]["volumes"]
        .as_array_mut()
        .unwrap()
        .push(json!({"name": "data", "persistentVolumeClaim": {"claimName": CLAIM}}));
    for (kind, name, mut object) in [("PersistentVolumeClaim", CLAIM, claim), ("Pod", POD, pod)] {
        (object["apiVersion"], object["kind"]) = (json!("v1"), json!(kind));
        (object["metadata"]["name"], object["metadata"]["namespace"]) = (json!(name), json!(namespace));
        object["metadata"]["labels"] = set["template"]["metadata"]["labels"].clone();
        server.apply(&object);
    }
    let unschedule = |why: &str| {
        let condition = json!({"type": "PodScheduled", "status": "False", "reason": "Unschedulable", "message": why});
        let patch = json!({"status": {"conditions": [condition]}}).to_string();
        run(&["patch", "pod", POD, "--subresource=status", "--type=merge", "--patch", &patch]);
    };
    let says = |words: &str| status(server, &namespace).to_string().contains(words);
    let observed = json!({"status": {"observedGeneration": 100}}).to_string();
    run(&["patch", "statefulset/my-cluster-dual-role", "--subresource=status", "--type=merge", "--patch", &observed]);
    unschedule("the node is down");
    eventually("the pod is awaited", || says("the node is down"));
    assert!(!says("\"Healing\""), "{:#}", status(server, &namespace));

    server.run(&["delete", "node", &machine]);
    unschedule("there is no node");
    eventually("the loss is reported", || {
        says(&format!("claim {CLAIM} is tied to node {namespace}, which no longer exists"))
    });
    assert!(says("gets new disks once the brokers say"), "{:#}", status(server, &namespace));
    assert!(server.get(&namespace, "pvc", CLAIM)["metadata"]["deletionTimestamp"].is_null());
    assert!(!operator.log().contains("is forbidden"));
    server.run(&["delete", "persistentvolume", &namespace, "--wait=false"]);
}
