//! Objects that admission policies mutate as the operator writes them.

use ottla_test_kubernetes::operator::{eventually, service_account};
use ottla_test_kubernetes::{Kubectl, api_server};
use serde_json::{Value, json};

use crate::{ALONE, await_condition, names, shared, start, status};

/// Makes the API server mutate objects in a namespace, as a webhook would: those of this group and resource whose names
/// end with `end`.
fn mutate(server: &Kubectl, namespace: &str, (group, resource): (&str, &str), end: &str, patch: &str) {
    let kind = |kind: &str, spec: &Value| {
        json!({
            "apiVersion": "admissionregistration.k8s.io/v1beta1",
            "kind": kind,
            "metadata": {"name": namespace},
            "spec": spec,
        })
    };
    let rule = json!({"apiGroups": [group], "apiVersions": ["v1"], "operations": ["CREATE", "UPDATE"], "resources": [resource]});
    server.apply(&kind(
        "MutatingAdmissionPolicy",
        &json!({
            "matchConstraints": {
                "resourceRules": [rule],
                "namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": namespace}},
            },
            "matchConditions": [{"name": "name", "expression": format!("object.metadata.name.endsWith('{end}')")}],
            "failurePolicy": "Fail",
            "reinvocationPolicy": "Never",
            "mutations": [{"patchType": "JSONPatch", "jsonPatch": {"expression": patch}}],
        }),
    ));
    server.apply(&kind("MutatingAdmissionPolicyBinding", &json!({"policyName": namespace})));
}

/// Undoes [`mutate`].
fn stop_mutating(server: &Kubectl, namespace: &str) {
    for kind in ["mutatingadmissionpolicybinding", "mutatingadmissionpolicy"] {
        server.run(&["delete", kind, namespace]);
    }
}

/// Returns a StatefulSet with one container, for probing a mutation.
fn stateful_set(namespace: &str, container: &Value) -> Value {
    let labels = json!({"a": "b"});
    json!({
        "apiVersion": "apps/v1",
        "kind": "StatefulSet",
        "metadata": {"name": "a-dual-role", "namespace": namespace},
        "spec": {
            "serviceName": "a",
            "selector": {"matchLabels": labels},
            "template": {"metadata": {"labels": labels}, "spec": {"containers": [container]}},
        },
    })
}

/// Waits until a dry run mutates an object so that it contains `text`.
fn await_mutation(server: &Kubectl, object: &Value, text: &str) {
    eventually("objects are changed on their way", || {
        let arguments = ["create", "--dry-run=server", "--output=json", "-f", "-"];
        server.try_run(&arguments, &object.to_string()).is_ok_and(|created| created.contains(text))
    });
}

#[test]
fn what_a_policy_adds_to_our_pods_is_left_alone() {
    let _shared = shared();
    let server = api_server();
    let namespace = server.namespace("added");
    let variable = "Object{name: 'INJECTED', value: 'by a policy'}";
    let patch = format!("[JSONPatch{{op: 'add', path: '/spec/template/spec/containers/0/env/-', value: {variable}}}]");
    mutate(server, &namespace, ("apps", "statefulsets"), "-dual-role", &patch);
    let probe = stateful_set(&namespace, &json!({"name": "a", "image": "a", "env": [{"name": "A"}]}));
    await_mutation(server, &probe, "INJECTED");
    server.apply_cluster(&namespace);
    let kubeconfig = service_account(server, &namespace, Some(&[&namespace]));
    let operator = start(&kubeconfig, &namespace, &namespace, &ALONE);
    eventually("the stateful set is there", || names(server, &namespace, "statefulsets").contains("dual-role"));
    let set = || server.get(&namespace, "statefulset", "my-cluster-dual-role");
    let environment = set()["spec"]["template"]["spec"]["containers"][0]["env"].to_string();
    assert!(environment.contains("INJECTED") && environment.contains("POD_NAME"), "{environment}");
    // A propagated label shows that the operator has reconciled again.
    let patch = json!({"metadata": {"labels": {"team": "a"}}}).to_string();
    server.run(&["--namespace", &namespace, "patch", "kafka/my-cluster", "--type=merge", "--patch", &patch]);
    eventually("the label is handed on", || set()["metadata"]["labels"]["team"] == "a");
    assert!(set()["spec"]["template"]["spec"]["containers"][0]["env"].to_string().contains("INJECTED"));
    assert_eq!(await_condition(server, &namespace)["reason"], "Creating", "{}", operator.log());
    assert!(!operator.log().contains("a step of the plan failed"), "{}", operator.log());
    stop_mutating(server, &namespace);
}

/// Platforms redirect images to their own registry, and raise resource requests.
#[test]
fn what_a_policy_changes_in_our_pods_is_named_and_stops_no_later_change() {
    let _shared = shared();
    let server = api_server();
    let namespace = server.namespace("mirrored");
    let patch = "[JSONPatch{op: 'replace', path: '/spec/template/spec/containers/0/image', value: 'mirror/broker'}]";
    mutate(server, &namespace, ("apps", "statefulsets"), "-dual-role", patch);
    let probe = stateful_set(&namespace, &json!({"name": "a", "image": "a"}));
    await_mutation(server, &probe, "mirror/broker");
    server.apply_cluster(&namespace);
    let kubeconfig = service_account(server, &namespace, Some(&[&namespace]));
    let operator = start(&kubeconfig, &namespace, &namespace, &ALONE);
    let is_named = || {
        let conditions = status(server, &namespace)["conditions"].to_string();
        conditions.contains("ChangedOnAdmission")
            && conditions.contains("StatefulSet my-cluster-dual-role: spec.template.spec.containers[0].image")
    };
    eventually("the field is named", is_named);
    let template = || server.get(&namespace, "statefulset", "my-cluster-dual-role")["spec"]["template"].clone();
    let configuration = || template()["metadata"]["annotations"]["strimzi.io/configuration-hash"].clone();
    let before = configuration();
    let patch = json!({"spec": {"kafka": {"config": {"num.partitions": 3}}}}).to_string();
    server.run(&["--namespace", &namespace, "patch", "kafka/my-cluster", "--type=merge", "--patch", &patch]);
    eventually("a later change arrives", || configuration() != before);
    eventually("the field is named again", is_named);
    assert_eq!(template()["spec"]["containers"][0]["image"], "mirror/broker");
    assert_eq!(await_condition(server, &namespace)["reason"], "Creating", "{}", operator.log());
    assert!(!operator.log().contains("a step of the plan failed"), "{}", operator.log());
    stop_mutating(server, &namespace);
}

#[test]
fn a_mutated_service_is_reported_and_rewritten_with_backoff() {
    let _shared = shared();
    let server = api_server();
    let namespace = server.namespace("rewritten");
    let patch = "[JSONPatch{op: 'replace', path: '/metadata/labels/app.kubernetes.io~1part-of', value: 'another'}]";
    mutate(server, &namespace, ("", "services"), "-bootstrap", patch);
    let service = json!({
        "apiVersion": "v1",
        "kind": "Service",
        "metadata": {"name": "a-bootstrap", "namespace": namespace, "labels": {"app.kubernetes.io/part-of": "a"}},
        "spec": {"ports": [{"port": 1}]},
    });
    await_mutation(server, &service, "another");
    server.apply_cluster(&namespace);
    let kubeconfig = service_account(server, &namespace, Some(&[&namespace]));
    let operator = start(&kubeconfig, &namespace, &namespace, &ALONE);
    eventually("the field is named", || {
        let condition = status(server, &namespace)["conditions"][0].clone();
        let message = condition["message"].as_str().unwrap_or_default();
        condition["type"] == "NotReady"
            && message.contains("Service my-cluster-kafka-bootstrap")
            && message.contains("metadata.labels.app.kubernetes.io/part-of")
    });
    assert_eq!(status(server, &namespace)["observedGeneration"], 1);
    assert_eq!(status(server, &namespace)["phase"], "Blocked");
    eventually("the event is on the Kafka resource", || {
        let on_kafka = "--field-selector=involvedObject.kind=Kafka,involvedObject.name=my-cluster";
        server.run(&["--namespace", &namespace, "get", "events", on_kafka, "--output=yaml"]).contains("StepFailed")
    });
    let service = || server.get(&namespace, "service", "my-cluster-kafka-bootstrap");
    // Each attempt makes three writes. With delays of 1, 2 and 4 seconds there are at most four attempts.
    let before = service()["metadata"]["resourceVersion"].to_string();
    let mut versions = std::collections::BTreeSet::from([before]);
    let begin = std::time::Instant::now();
    while begin.elapsed().as_secs() < 5 {
        versions.insert(service()["metadata"]["resourceVersion"].to_string());
        std::thread::sleep(std::time::Duration::from_millis(200));
    }
    assert!(versions.len() <= 12, "{} versions within 5 s:\n{}", versions.len(), operator.log());
    stop_mutating(server, &namespace);
    eventually("it is as it ought to be", || {
        service()["metadata"]["labels"]["app.kubernetes.io/part-of"] == "strimzi-my-cluster"
            && names(server, &namespace, "statefulsets").contains("dual-role")
    });
}

#[test]
fn a_stateful_set_that_is_mutated_at_creation_is_recreated_with_backoff() {
    let _shared = shared();
    let server = api_server();
    let namespace = server.namespace("remade");
    let patch = "[JSONPatch{op: 'add', path: '/metadata/annotations/ottla.io~1fixed', value: 'another'}]";
    mutate(server, &namespace, ("apps", "statefulsets"), "-dual-role", patch);
    let labels = json!({"a": "b"});
    let probe = json!({
        "apiVersion": "apps/v1",
        "kind": "StatefulSet",
        "metadata": {"name": "a-dual-role", "namespace": namespace, "annotations": labels},
        "spec": {
            "serviceName": "a",
            "selector": {"matchLabels": labels},
            "template": {"metadata": {"labels": labels}, "spec": {"containers": [{"name": "a", "image": "a"}]}},
        },
    });
    await_mutation(server, &probe, "another");
    server.apply_cluster(&namespace);
    let kubeconfig = service_account(server, &namespace, Some(&[&namespace]));
    let operator = start(&kubeconfig, &namespace, &namespace, &ALONE);
    eventually("the field is named", || {
        // No garbage collector is running to remove the orphan finalizer.
        let released = json!({"metadata": {"finalizers": null}}).to_string();
        let set = ["--namespace", &namespace, "patch", "statefulset/my-cluster-dual-role", "--type=merge"];
        let _ = server.try_run(&[&set[..], &["--patch", &released]].concat(), "");
        let condition = status(server, &namespace)["conditions"][0].clone();
        condition["message"].as_str().unwrap_or_default().contains("metadata.annotations.ottla.io/fixed")
    });
    // The log also has the replacements that the backoff has prevented, so count the creations.
    let times = operator.log().matches("apply    StatefulSet").count();
    assert!(times <= 5, "{times} times:\n{}", operator.log());
    stop_mutating(server, &namespace);
}
