//! The operator against a real API server, with exactly the chart's permissions: watched namespaces, leader election,
//! foreign objects, pruning, and metrics.
//!
//! There are no nodes, so no pod ever runs. Tests that need pods are in `tests/end-to-end`.

use std::path::Path;
use std::sync::{PoisonError, RwLock};

use ottla_test_kubernetes::operator::{Operator, SERVING_ROLE, eventually, grant, roles, service_account};
use ottla_test_kubernetes::{Kubectl, api_server, checkout, documents, foreign_definition};
use serde_json::{Value, json};

const ALONE: [(&str, &str); 1] = [("STRIMZI_LEADER_ELECTION_ENABLED", "false")];

/// Applies the single-node example cluster.
fn apply_cluster(server: &Kubectl, namespace: &str) {
    for mut document in documents(&checkout().join("deploy/examples/kafka-ephemeral.yaml")) {
        document["metadata"]["namespace"] = json!(namespace);
        server.apply(&document);
    }
}

fn serving_role() -> Value {
    roles().into_iter().find(|role| role["metadata"]["name"] == SERVING_ROLE).expect("the chart has it")
}

fn status(server: &Kubectl, namespace: &str) -> Value {
    server.get(namespace, "kafka", "my-cluster")["status"].clone()
}

/// Waits for the cluster's first condition, and returns it.
fn judged(server: &Kubectl, namespace: &str) -> Value {
    let mut condition = Value::Null;
    eventually("the cluster has a condition", || {
        condition = status(server, namespace)["conditions"][0].clone();
        !condition.is_null()
    });
    condition
}

fn names(server: &Kubectl, namespace: &str, kind: &str) -> String {
    server.run(&["--namespace", namespace, "get", kind, "--output=name"])
}

fn start(kubeconfig: &Path, home: &str, namespaces: &str, more: &[(&str, &str)]) -> Operator {
    let own = [("STRIMZI_NAMESPACE", namespaces), ("STRIMZI_OPERATOR_NAMESPACE", home)];
    Operator::start(kubeconfig, home, &[&own[..], more].concat())
}

/// Starts an operator for `count` namespaces or for all. Returns it, the `count` namespaces, and one other namespace.
fn scope(name: &str, count: usize, is_all: bool) -> (Operator, Vec<String>, String) {
    let server = api_server();
    let served: Vec<String> = (0..count).map(|index| server.namespace(&format!("{name}-{index}"))).collect();
    let other = server.namespace(&format!("{name}-other"));
    served.iter().chain([&other]).for_each(|namespace| apply_cluster(server, namespace));
    let list: Vec<&str> = served.iter().map(String::as_str).collect();
    let kubeconfig = service_account(server, &served[0], (!is_all).then_some(&list[..]));
    let namespaces = if is_all { "*".to_owned() } else { list.join(",") };
    let operator = start(&kubeconfig, &served[0], &namespaces, &ALONE);
    for namespace in &served {
        assert_eq!(judged(server, namespace)["reason"], "Creating");
        // An operator for all namespaces also generates keys for other tests' clusters, so this one's turn may come
        // late.
        eventually("the stateful set is there", || {
            is_all || names(server, namespace, "statefulsets").contains("dual-role")
        });
    }
    let log = operator.log();
    assert!(!log.contains("orbidden"), "{log}");
    (operator, served, other)
}

/// An operator for all namespaces would also serve those that the other scope tests expect to be left alone.
static NAMESPACES: RwLock<()> = RwLock::new(());

#[test]
fn with_the_rights_of_the_chart_it_serves_one_namespace() {
    let _shared = NAMESPACES.read().unwrap_or_else(PoisonError::into_inner);
    let (operator, served, other) = scope("one", 1, false);
    assert_eq!(status(api_server(), &other), Value::Null, "what it was not told of is left alone");
    let figures = operator.get("/metrics");
    let line = format!("strimzi_resources{{kind=\"Kafka\",namespace=\"{}\"}} 1", served[0]);
    assert!(figures.contains(&line), "{figures}");
    assert!(operator.get("/healthy").contains(" 200 ") && operator.get("/nothing").contains(" 404 "));
    let account = format!("--as=system:serviceaccount:{}:operator", served[0]);
    let may = |act: &str, kind: &str| {
        let arguments = ["--namespace", &served[0], "auth", "can-i", act, kind, &account];
        api_server().try_run(&arguments, "").is_ok_and(|said| said.trim() == "yes")
    };
    assert!(may("get", "secrets") && !may("list", "secrets"), "whoever lists Secrets reads them");
}

#[test]
fn with_the_rights_of_the_chart_it_serves_several_namespaces() {
    let _shared = NAMESPACES.read().unwrap_or_else(PoisonError::into_inner);
    let (_operator, _, other) = scope("several", 2, false);
    assert_eq!(status(api_server(), &other), Value::Null, "what it was not told of is left alone");
}

#[test]
fn with_the_rights_of_the_chart_it_serves_all_namespaces() {
    let _alone = NAMESPACES.write().unwrap_or_else(PoisonError::into_inner);
    let server = api_server();
    let (operator, _, other) = scope("all", 1, true);
    assert_eq!(judged(server, &other)["reason"], "Creating");
    let late = server.namespace("all-late");
    apply_cluster(server, &late);
    assert_eq!(judged(server, &late)["reason"], "Creating", "{}", operator.log());
}

#[test]
fn rights_that_come_late_are_found_soon() {
    let server = api_server();
    let (home, late) = (server.namespace("late-home"), server.namespace("late"));
    let kubeconfig = service_account(server, &home, Some(&[&home]));
    let operator = start(&kubeconfig, &home, &format!("{home},{late}"), &ALONE);
    eventually("every watch was refused", || 10 < operator.log().matches("a watch failed").count());
    apply_cluster(server, &late);
    grant(server, &home, &serving_role(), Some(&late));
    eventually("the cluster is served", || status(server, &late)["conditions"][0]["reason"] == "Creating");
}

#[test]
fn a_standby_takes_over_when_the_leader_exits_or_hangs() {
    let server = api_server();
    let namespace = server.namespace("leaders");
    let kubeconfig = service_account(server, &namespace, Some(&[&namespace]));
    let start = |name: &str| {
        let quick = [
            ("STRIMZI_NAMESPACE", namespace.as_str()),
            ("STRIMZI_LEADER_ELECTION_LEASE_DURATION_MS", "3000"),
            ("STRIMZI_LEADER_ELECTION_RENEW_DEADLINE_MS", "2000"),
            ("STRIMZI_LEADER_ELECTION_RETRY_PERIOD_MS", "200"),
        ];
        Operator::start(&kubeconfig, &format!("{namespace}-{name}"), &quick)
    };
    let holder = || {
        let lease = server.get(&namespace, "lease", "ottla-cluster-operator");
        let holder = lease["spec"]["holderIdentity"].as_str().unwrap_or_default();
        holder.strip_prefix(&format!("{namespace}-")).unwrap_or(holder).to_owned()
    };
    let mut first = start("first");
    eventually("the first leads", || holder() == "first");
    let mut second = start("second");
    assert!(!second.log().contains("elected as leader"), "one that stands by does not work");

    first.signal("TERM");
    assert!(first.ended(), "it was told to stop");
    eventually("the second leads", || second.log().contains("elected as leader") && holder() == "second");

    let third = start("third");
    second.signal("STOP");
    eventually("the third leads", || third.log().contains("elected as leader") && holder() == "third");
    second.signal("CONT");
    assert!(!second.ended(), "one that lost its lease ends, and not well");
    apply_cluster(server, &namespace);
    assert_eq!(judged(server, &namespace)["reason"], "Creating");
    assert!(third.log().contains("apply    StatefulSet") && !second.log().contains("apply    "));
}

/// Installs a minimal CRD for StrimziPodSet.
fn define_pod_sets(server: &Kubectl) {
    server.apply(&foreign_definition("core.strimzi.io", "StrimziPodSet"));
    server.await_definitions();
}

#[test]
fn what_another_operator_runs_is_left_alone_whatever_kind_it_is() {
    let server = api_server();
    define_pod_sets(server);
    let pod = json!({"containers": [{"name": "a", "image": "b"}]});
    let claim = json!({"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}});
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
        for mut document in documents(&checkout().join("deploy/examples/kafka-persistent.yaml")) {
            document["metadata"]["namespace"] = json!(namespace);
            server.apply(&document);
        }
        let kubeconfig = service_account(server, &namespace, Some(&[&namespace]));
        let operator = start(&kubeconfig, &namespace, &namespace, &ALONE);
        let condition = judged(server, &namespace);
        assert_eq!(condition["type"], "NotReady");
        let message = condition["message"].as_str().unwrap_or_default();
        assert!(message.contains(&format!("{kind} {name} ")), "{kind} {name}: {message}");
        assert_eq!(server.get(&namespace, resource, name)["metadata"]["resourceVersion"], before);
        for kind in ["statefulsets", "services", "configmaps", "networkpolicies", "poddisruptionbudgets"] {
            assert_eq!(names(server, &namespace, kind), "", "{kind} were made:\n{}", operator.log());
        }
    }
}

#[test]
fn unwanted_objects_are_pruned_and_manual_changes_reverted() {
    let server = api_server();
    let namespace = server.namespace("prune");
    apply_cluster(server, &namespace);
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
    let server = api_server();
    let namespace = server.namespace("added");
    let variable = "Object{name: 'INJECTED', value: 'by a policy'}";
    let patch = format!("[JSONPatch{{op: 'add', path: '/spec/template/spec/containers/0/env/-', value: {variable}}}]");
    mutate(server, &namespace, ("apps", "statefulsets"), "-dual-role", &patch);
    let probe = stateful_set(&namespace, &json!({"name": "a", "image": "a", "env": [{"name": "A"}]}));
    await_mutation(server, &probe, "INJECTED");
    apply_cluster(server, &namespace);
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
    assert_eq!(judged(server, &namespace)["reason"], "Creating", "{}", operator.log());
    assert!(!operator.log().contains("a step of the plan failed"), "{}", operator.log());
    stop_mutating(server, &namespace);
}

/// Platforms redirect images to their own registry, and raise resource requests.
#[test]
fn what_a_policy_changes_in_our_pods_is_named_and_stops_no_later_change() {
    let server = api_server();
    let namespace = server.namespace("mirrored");
    let patch = "[JSONPatch{op: 'replace', path: '/spec/template/spec/containers/0/image', value: 'mirror/broker'}]";
    mutate(server, &namespace, ("apps", "statefulsets"), "-dual-role", patch);
    let probe = stateful_set(&namespace, &json!({"name": "a", "image": "a"}));
    await_mutation(server, &probe, "mirror/broker");
    apply_cluster(server, &namespace);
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
    assert_eq!(judged(server, &namespace)["reason"], "Creating", "{}", operator.log());
    assert!(!operator.log().contains("a step of the plan failed"), "{}", operator.log());
    stop_mutating(server, &namespace);
}

#[test]
fn a_mutated_service_is_reported_and_rewritten_with_backoff() {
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
    apply_cluster(server, &namespace);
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
    apply_cluster(server, &namespace);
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
    let times = operator.log().matches("replace  StatefulSet").count();
    assert!(times <= 5, "{times} times:\n{}", operator.log());
    stop_mutating(server, &namespace);
}

#[test]
fn a_missing_permission_is_reported_in_the_status() {
    let server = api_server();
    let (home, poor) = (server.namespace("rights-home"), server.namespace("rights-poor"));
    let kubeconfig = service_account(server, &home, Some(&[&home]));
    let mut role = serving_role();
    let rules = role["rules"].as_array_mut().expect("a role has rules");
    for rule in rules.iter_mut() {
        let resources = rule["resources"].as_array_mut().expect("a rule names resources");
        resources.retain(|resource| resource != "networkpolicies");
    }
    rules.retain(|rule| rule["resources"] != json!([]));
    grant(server, &home, &role, Some(&poor));
    apply_cluster(server, &poor);
    let _operator = start(&kubeconfig, &home, &poor, &ALONE);
    let condition = judged(server, &poor);
    assert_eq!((&condition["type"], &condition["reason"]), (&json!("NotReady"), &json!("KubernetesClientException")));
    assert!(condition["message"].as_str().is_some_and(|why| why.contains("NetworkPolicy")), "{condition}");
    assert_eq!(status(server, &poor)["observedGeneration"], 1);
}

#[test]
fn a_topic_whose_cluster_is_gone_is_let_go() {
    let server = api_server();
    let namespace = server.namespace("orphan");
    server.apply(&json!({
        "apiVersion": "kafka.strimzi.io/v1",
        "kind": "KafkaTopic",
        "metadata": {
            "name": "orphan",
            "namespace": namespace,
            "labels": {"strimzi.io/cluster": "gone"},
            "finalizers": ["strimzi.io/topic-operator"],
        },
        "spec": {"partitions": 1, "replicas": 1},
    }));
    server.run(&["--namespace", &namespace, "delete", "kafkatopic/orphan", "--wait=false"]);
    let kubeconfig = service_account(server, &namespace, Some(&[&namespace]));
    let operator = start(&kubeconfig, &namespace, &namespace, &ALONE);
    eventually("the topic is gone", || names(server, &namespace, "kafkatopics").is_empty());
    assert!(!operator.log().contains("orbidden"), "{}", operator.log());
}

#[test]
fn an_unserved_user_and_an_overlong_cluster_name_are_reported() {
    let server = api_server();
    let namespace = server.namespace("told");
    apply_cluster(server, &namespace);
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
    eventually("the user has a condition", || !status("kafkauser", "ours").is_null());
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

    apply_cluster(server, &namespace);
    await_reason(server, &namespace, "early", "my-cluster-kafka-bootstrap");
    let log = operator.log();
    assert!(!log.contains("orbidden") && !log.contains("a watch failed"), "{log}");
}

#[test]
fn a_topic_that_no_cluster_serves_says_why() {
    let server = api_server();
    let namespace = server.namespace("nowhere");
    for mut document in documents(&checkout().join("deploy/examples/kafka-ephemeral.yaml")) {
        document["metadata"]["namespace"] = json!(namespace);
        if document["kind"] == "Kafka" {
            document["spec"].as_object_mut().expect("it is an object").remove("entityOperator");
        }
        server.apply(&document);
    }
    server.apply(&topic(&namespace, "without-operator", &Value::Null));
    server.apply(&topic(&namespace, "unlabelled", &json!({"labels": {}})));
    server.apply(&topic(&namespace, "misspelled", &json!({"labels": {"strimzi.io/cluster": "my-clutser"}})));
    let kubeconfig = service_account(server, &namespace, Some(&[&namespace]));
    let operator = start(&kubeconfig, &namespace, &namespace, &ALONE);
    await_reason(server, &namespace, "without-operator", "add `topicOperator: {}` to its spec.entityOperator");
    await_reason(server, &namespace, "unlabelled", "the label strimzi.io/cluster is missing");
    await_reason(server, &namespace, "misspelled", "there is no Kafka my-clutser in the namespace");
    assert!(!operator.log().contains("orbidden"), "{}", operator.log());
}

#[test]
fn a_new_operator_serves_topics_of_a_paused_and_of_a_refused_cluster() {
    let server = api_server();
    for (name, patch) in [
        ("paused", json!({"metadata": {"annotations": {"strimzi.io/pause-reconciliation": "true"}}})),
        ("refused", json!({"spec": {"kafka": {"listeners": []}}})),
    ] {
        let namespace = server.namespace(&format!("restart-{name}"));
        apply_cluster(server, &namespace);
        let kubeconfig = service_account(server, &namespace, Some(&[&namespace]));
        let operator = start(&kubeconfig, &namespace, &namespace, &ALONE);
        eventually("the service is there", || names(server, &namespace, "services").contains("kafka-bootstrap"));
        drop(operator);
        let patch = patch.to_string();
        server.run(&["--namespace", &namespace, "patch", "kafka/my-cluster", "--type=merge", "--patch", &patch]);
        let _operator = start(&kubeconfig, &namespace, &namespace, &ALONE);
        server.apply(&topic(&namespace, "late", &Value::Null));
        // No broker is listening, since no pod runs. The failed connection shows that the topic is served.
        await_reason(server, &namespace, "late", "my-cluster-kafka-bootstrap");
    }
}

#[test]
fn invalid_unlabelled_and_unmanaged_topics_are_deleted_without_brokers() {
    let server = api_server();
    let namespace = server.namespace("let-go");
    apply_cluster(server, &namespace);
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
