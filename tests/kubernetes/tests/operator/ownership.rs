//! The operator leaves foreign objects alone, and keeps its own as planned.

use ottla_test_kubernetes::operator::{eventually, service_account};
use ottla_test_kubernetes::{Kubectl, api_server, foreign_definition, use_ecdsa};
use serde_json::{Value, json};

use crate::{ALONE, await_condition, names, shared, start};

/// Installs a minimal CRD for StrimziPodSet.
fn define_pod_sets(server: &Kubectl) {
    server.apply(&foreign_definition("core.strimzi.io", "StrimziPodSet"));
    server.await_definitions();
}

#[test]
fn what_another_operator_runs_is_left_alone_whatever_kind_it_is() {
    let _shared = shared();
    let server = api_server();
    define_pod_sets(server);
    let pod = json!({"containers": [{"name": "a", "image": "b"}]});
    let claim = json!({"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}});
    let mut cases = Vec::new();
    for (index, (version, kind, name, spec)) in [
        ("core.strimzi.io/v1", "StrimziPodSet", "my-cluster-dual-role", json!({})),
        ("core.strimzi.io/v1", "StrimziPodSet", "my-cluster-kafka", json!({})),
        ("v1", "Pod", "my-cluster-dual-role-0", pod),
        ("v1", "PersistentVolumeClaim", "data-my-cluster-dual-role-0", claim),
        ("v1", "Secret", "my-cluster-cluster-ca", Value::Null),
    ]
    .into_iter()
    .enumerate()
    {
        let namespace = server.namespace(&format!("stranger-{index}"));
        // Foreign pods need not meet the restricted level.
        server.run(&["label", "namespace", &namespace, "pod-security.kubernetes.io/enforce-"]);
        let metadata = json!({"name": name, "namespace": namespace});
        let mut stranger = json!({"apiVersion": version, "kind": kind, "metadata": metadata});
        if !spec.is_null() {
            stranger["spec"] = spec;
        }
        if kind == "Pod" {
            // No controller is running to create the default service account.
            server.run(&["--namespace", &namespace, "create", "serviceaccount", "default"]);
        }
        server.apply(&stranger);
        let resource = if kind == "StrimziPodSet" { "strimzipodsets.core.strimzi.io" } else { kind };
        let before = server.get(&namespace, resource, name)["metadata"]["resourceVersion"].clone();
        server.apply_example(&namespace, "kafka-persistent.yaml", use_ecdsa);
        cases.push((namespace, kind, resource, name, before));
    }
    let served: Vec<&str> = cases.iter().map(|(namespace, ..)| namespace.as_str()).collect();
    let kubeconfig = service_account(server, served[0], Some(&served));
    let operator = start(&kubeconfig, served[0], &served.join(","), &ALONE);
    for (namespace, kind, resource, name, before) in &cases {
        let condition = await_condition(server, namespace);
        assert_eq!(condition["type"], "NotReady");
        let message = condition["message"].as_str().unwrap_or_default();
        assert!(message.contains(&format!("{kind} {name} ")), "{kind} {name}: {message}");
        assert_eq!(server.get(namespace, resource, name)["metadata"]["resourceVersion"], *before);
        let kinds = "statefulsets,services,configmaps,networkpolicies,poddisruptionbudgets";
        assert_eq!(names(server, namespace, kinds), "", "{}", operator.log());
    }
}

#[test]
fn unwanted_objects_are_pruned_and_manual_changes_reverted() {
    let _shared = shared();
    let server = api_server();
    let namespace = server.namespace("prune");
    server.apply_cluster(&namespace);
    let kubeconfig = service_account(server, &namespace, Some(&[&namespace]));
    let operator = start(&kubeconfig, &namespace, &namespace, &ALONE);
    let policies = || names(server, &namespace, "networkpolicies");
    eventually("the policy is there", || policies().contains("my-cluster-network-policy-kafka"));
    let service = || server.get(&namespace, "service", "my-cluster-kafka-bootstrap");
    eventually("the service is there", || names(server, &namespace, "services").contains("kafka-bootstrap"));
    let ports = service()["spec"]["ports"].clone();
    let patch = json!([{"op": "replace", "path": "/spec/ports/0/port", "value": 7}]).to_string();
    let target = "service/my-cluster-kafka-bootstrap";
    server.run(&["--namespace", &namespace, "patch", target, "--type=json", "--patch", &patch]);
    eventually("the port is as it was", || service()["spec"]["ports"] == ports);
    // Server-side apply alone would leave what others add to lists.
    let port = json!([{"op": "add", "path": "/spec/ports/-", "value": {"name": "more", "port": 8}}]).to_string();
    server.run(&["--namespace", &namespace, "patch", target, "--type=json", "--patch", &port]);
    eventually("the port is gone", || service()["spec"]["ports"] == ports);
    drop(operator);

    let stranger = json!({
        "apiVersion": "networking.k8s.io/v1",
        "kind": "NetworkPolicy",
        "metadata": {"name": "not-ours", "namespace": namespace, "labels": {"strimzi.io/cluster": "my-cluster"}},
        "spec": {"podSelector": {}},
    });
    server.apply(&stranger);
    let off = [ALONE[0], ("STRIMZI_NETWORK_POLICY_GENERATION", "false")];
    let _operator = start(&kubeconfig, &namespace, &namespace, &off);
    eventually("our policy is gone", || !policies().contains("my-cluster-network-policy-kafka"));
    assert!(policies().contains("not-ours"), "what is not ours stays");
}
