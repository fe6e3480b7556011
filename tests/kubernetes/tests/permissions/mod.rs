//! Compares the permissions that the chart grants with the requests that the operator makes, and with an upper bound.
//! The same resources provoke the events that are searched for secrets.

#![allow(clippy::unwrap_used)] // a failed test may panic anywhere

use std::collections::BTreeSet;

use ottla_test_kubernetes::operator::{Operator, eventually, roles, service_account};
use ottla_test_kubernetes::{Kubectl, api_server, checkout, documents};
use serde_json::{Value, json};

/// Permissions that this test cannot make the operator use, each with its purpose.
const NOT_PROVOKED: &[(&str, &str)] = &[
    ("get namespaces", "checked before a running broker deletes a topic"),
    ("delete persistentvolumeclaims", "after running brokers have emptied a volume"),
    ("patch kafkaconnectors", "after running workers have carried out a request; see tests/connect"),
    ("patch kafkamirrormaker2s", "after running workers have carried out a request; see tests/connect"),
    ("patch kafkamirrormakers", "after running workers have carried out a request"),
    ("create localsubjectaccessreviews", "for a connector of running workers; see tests/connect"),
    ("get persistentvolumes", "for a pod that cannot be scheduled; see tests/operator/healing.rs"),
    ("list nodes", "for a pod that cannot be scheduled; see tests/operator/healing.rs"),
    ("get kafkarebalances", "before an obeyed annotation is removed; see tests/operator/rebalances.rs"),
    ("patch kafkarebalances", "removes an obeyed annotation; see tests/operator/rebalances.rs"),
    ("create kafkarebalances", "when running brokers are scaled or healed"),
    ("delete kafkarebalances", "when running brokers have been scaled or healed"),
    ("delete kafkausers", "when the running servers of a registry no longer need their user"),
    ("patch kafkas", "during an adoption; see tests/end-to-end"),
    ("patch kafkabridges", "during an adoption; see tests/end-to-end"),
    ("patch strimzipodsets", "during an adoption; see tests/end-to-end"),
    ("delete strimzipodsets", "during an adoption; see tests/end-to-end"),
    ("delete deployments", "during an adoption; see tests/end-to-end"),
    ("list events", "while a StatefulSet cannot create a pod; see tests/end-to-end/tests/accidents"),
    ("patch events", "counts an event that repeats"),
    ("create routes/custom-host", "checked by OpenShift, never requested"),
    ("update routes/custom-host", "checked by OpenShift, never requested"),
];

/// Returns the permissions of some roles as "verb resource".
fn granted(is_meant: impl Fn(&Value) -> bool) -> BTreeSet<String> {
    let words = |list: &Value| serde_json::from_value::<Vec<String>>(list.clone()).unwrap();
    let mut all = BTreeSet::new();
    for rule in roles().iter().filter(|role| is_meant(role)).flat_map(|role| role["rules"].as_array().unwrap()) {
        for resource in words(&rule["resources"]) {
            all.extend(words(&rule["verbs"]).iter().map(|verb| format!("{verb} {resource}")));
        }
    }
    all
}

/// Returns the permission that a request needs; `None` for discovery, which everybody may use.
fn permission(method: &str, url: &str) -> Option<String> {
    let (path, query) = url.split_once('?').unwrap_or((url, ""));
    let segments: Vec<&str> = path.split('/').skip(3).collect();
    let (["api", _, rest @ ..] | ["apis", _, _, rest @ ..]) = &segments[..] else { return None };
    let rest = if let ["namespaces", _, _, ..] = rest { &rest[2..] } else { rest };
    let verb = match method {
        "GET" if query.contains("watch=true") => "watch",
        "GET" if rest.len() == 1 => "list",
        "POST" => "create",
        "PUT" => "update",
        other => &other.to_lowercase(),
    };
    let subresource = rest.get(2).map(|name| format!("/{name}")).unwrap_or_default();
    Some(format!("{verb} {}{subresource}", rest.first()?))
}

fn used(operator: &Operator) -> BTreeSet<String> {
    operator.requests().iter().filter_map(|(method, url)| permission(method, url)).collect()
}

/// Acts as the StatefulSet controller and the scheduler: creates the claim and the pod of the only node.
fn create_node(server: &Kubectl, namespace: &str) {
    let set = server.get(namespace, "statefulset", "c-a");
    let spec = &set["spec"];
    assert_eq!(spec["template"]["spec"]["automountServiceAccountToken"], false);
    let mut pod = spec["template"].clone();
    pod["spec"]["nodeName"] = json!("absent");
    let volume = json!({"name": "data", "persistentVolumeClaim": {"claimName": "data-c-a-0"}});
    pod["spec"]["volumes"].as_array_mut().unwrap().push(volume);
    for (kind, name, mut object) in
        [("PersistentVolumeClaim", "data-c-a-0", spec["volumeClaimTemplates"][0].clone()), ("Pod", "c-a-0", pod)]
    {
        (object["apiVersion"], object["kind"]) = (json!("v1"), json!(kind));
        (object["metadata"]["name"], object["metadata"]["namespace"]) = (json!(name), json!(namespace));
        object["metadata"]["labels"] = spec["template"]["metadata"]["labels"].clone();
        server.apply(&object);
    }
}

/// Copies objects of the cluster under a name that no plan has, so that the operator prunes them.
fn create_leftovers(server: &Kubectl, namespace: &str) {
    for (kind, name) in [
        ("serviceaccount", "c-kafka"),
        ("configmap", "c-a-config"),
        ("networkpolicy", "c-network-policy-kafka"),
        ("poddisruptionbudget", "c-kafka"),
        ("statefulset", "c-a"),
    ] {
        let mut object = server.get(namespace, kind, name);
        let labels = json!({"strimzi.io/cluster": "c", "app.kubernetes.io/managed-by": "ottla-operator"});
        object["metadata"] = json!({"name": "leftover", "namespace": namespace, "labels": labels, "ownerReferences": object["metadata"]["ownerReferences"]});
        server.apply(&object);
    }
}

/// Applies the resources in a new namespace, and starts an operator for it.
fn start(server: &Kubectl, name: &str) -> (String, Operator) {
    server.define_routes();
    let namespace = server.namespace(name);
    let mut resources = documents(&checkout().join("tests/kubernetes/tests/permissions/resources.yaml"));
    for resource in &mut resources {
        resource["metadata"]["namespace"] = json!(namespace);
    }
    server.apply_all(&resources);
    let kubeconfig = service_account(server, &namespace, Some(&[&namespace]));
    let environment = [("STRIMZI_LOG_LEVEL", "info,kube_client=debug"), ("STRIMZI_OPERATOR_NAMESPACE", &namespace)];
    let operator = Operator::start(&kubeconfig, &namespace, &environment);
    (namespace, operator)
}

fn merge(server: &Kubectl, namespace: &str, target: &[&str], patch: &Value) {
    server.run(&[&["--namespace", namespace, "patch", "--type=merge", "--patch", &patch.to_string()], target].concat());
}

#[test]
fn the_operator_uses_the_permissions_that_it_is_granted_and_no_others() {
    let server = api_server();
    let (namespace, operator) = start(server, "permissions");
    let patch = |target: &[&str], patch: Value| merge(server, &namespace, target, &patch);
    eventually("the binding is ready", || {
        server.get(&namespace, "kafkaaccess", "app")["status"]["binding"].is_object()
    });
    create_node(server, &namespace);
    eventually("the rack is looked up", || used(&operator).contains("get nodes"));
    create_leftovers(server, &namespace);
    for build in ["kafkaconnect/b", "kafkaconnects2i/s"] {
        let job = format!("job/{}-connect-build", &build[build.len() - 1..]);
        eventually("the build has begun", || server.try_run(&["--namespace", &namespace, "get", &job], "").is_ok());
        patch(&[build], json!({"metadata": {"annotations": {"strimzi.io/force-rebuild": "true"}}}));
    }
    patch(
        &["kafkaaccess/app"],
        json!({"spec": {"user": {"apiGroup": "kafka.strimzi.io", "kind": "KafkaUser", "name": "absent"}}}),
    );
    patch(&["kafka/c"], json!({"metadata": {"labels": {"team": "a"}}}));
    eventually("the pod is relabelled", || used(&operator).contains("patch pods"));
    let plain = json!({"name": "plain", "port": 9092, "type": "internal", "tls": false});
    patch(&["kafka/c"], json!({"spec": {"kafka": {"listeners": [plain]}}}));

    let (granted, mut unused) = (granted(|_| true), BTreeSet::new());
    eventually("every permission is used", || {
        let generation = server.get(&namespace, "statefulset", "c-a")["metadata"]["generation"].clone();
        patch(&["statefulset/c-a", "--subresource=status"], json!({"status": {"observedGeneration": generation}}));
        let used = used(&operator);
        let mut rest = &granted - &used;
        // Server-side apply is a patch, which needs `create` for a new object.
        rest.retain(|each| {
            !used.contains(&each.replace("create ", "patch ")) && NOT_PROVOKED.iter().all(|(known, _)| known != each)
        });
        if rest != unused {
            eprintln!("not used so far: {rest:?}");
            unused = rest;
        }
        unused.is_empty()
    });
    assert_eq!(&used(&operator) - &granted, BTreeSet::new());
    assert!(!operator.log().contains("is forbidden: User"));
    assert_eq!(NOT_PROVOKED.iter().find(|(known, _)| !granted.contains(*known)), None);
}

#[test]
fn the_chart_grants_nothing_that_leads_out_of_a_namespace() {
    let cluster_wide = granted(|role| role["kind"] == "ClusterRole");
    let reads = ["get customresourcedefinitions", "get nodes", "get persistentvolumes", "list nodes"];
    assert_eq!(Vec::from_iter(cluster_wide), reads);
    let forbidden = [
        "*",
        "escalate ",
        "bind ",
        "impersonate ",
        "role",
        "pods/",
        "/token",
        "endpoint",
        "list secrets",
        "watch secrets",
        "create pods",
    ];
    assert_eq!(granted(|_| true).iter().find(|each| forbidden.iter().any(|word| each.contains(word))), None);
}

/// Returns a piece of each private key of the cluster, both as text and as a Secret encodes it.
fn pieces_of_keys(server: &Kubectl, namespace: &str) -> Vec<String> {
    let pieces = |(name, entry): (&str, &str)| {
        let (text, secret) =
            (server.secret_entry(namespace, name, entry).unwrap(), server.get(namespace, "secret", name));
        [text.lines().nth(2).unwrap().to_owned(), secret["data"][entry].as_str().unwrap()[120..160].to_owned()]
    };
    let keys = [
        ("c-cluster-ca", "ca.key"),
        ("c-clients-ca", "ca.key"),
        ("c-a-node-certs", "c-a-0.pem"),
        ("c-cluster-operator-certs", "cluster-operator.key"),
    ];
    keys.into_iter().flat_map(pieces).collect()
}

#[test]
fn events_of_restarts_and_refused_writes_reveal_no_secret() {
    let server = api_server();
    let (namespace, operator) = start(server, "events");
    let patch = |target: &[&str], patch: Value| merge(server, &namespace, target, &patch);
    let events = || server.run(&["--namespace", &namespace, "get", "events", "--output=json"]);
    eventually("the StatefulSet exists", || {
        server.try_run(&["--namespace", &namespace, "get", "statefulset/c-a"], "").is_ok()
    });
    create_node(server, &namespace);
    let jaas = r#"org.apache.kafka.common.security.plain.PlainLoginModule required user_a="marked-password";"#;
    let config = json!({"sasl.enabled.mechanisms": "PLAIN", "plain.sasl.jaas.config": jaas});
    let authentication = json!({"type": "custom", "sasl": true, "listenerConfig": config});
    let marked = json!({
        "listeners": [{"name": "plain", "port": 9092, "type": "internal", "tls": false, "authentication": authentication}],
        "config": {"delegation.token.secret.key": "marked-token-key", "ssl.keystore.password": "marked-forbidden"},
        "template": {"kafkaContainer": {"env": [{"name": "API_KEY", "value": "marked-variable"}]}},
    });
    patch(&["kafka/c"], json!({"spec": {"kafka": marked}}));
    eventually("a restart is reported", || {
        let generation = server.get(&namespace, "statefulset", "c-a")["metadata"]["generation"].clone();
        patch(&["statefulset/c-a", "--subresource=status"], json!({"status": {"observedGeneration": generation}}));
        events().contains("was restarted")
    });

    // The API server refuses the next write of a Secret with a key and the marked spec, and the event quotes its answer.
    patch(&["secret/c-cluster-operator-certs"], json!({"immutable": true}));
    patch(&["kafka/c"], json!({"spec": {"kafka": {"config": {"delegation.token.secret.key": "marked-other-key"}}}}));
    let status = || server.get(&namespace, "kafka", "c")["status"].to_string();
    eventually("the refusal is reported", || {
        status().contains("Secret c-cluster-operator-certs: ") && events().contains("StepFailed")
    });

    let secrets = [pieces_of_keys(server, &namespace), vec!["marked-".to_owned()]].concat();
    for text in [events(), status(), operator.log()] {
        assert_eq!(text.lines().find(|line| secrets.iter().any(|secret| line.contains(secret))), None);
    }
    // Other tests serve all namespaces, and would keep failing on this cluster.
    server.run(&["--namespace", &namespace, "delete", "kafka/c"]);
}
