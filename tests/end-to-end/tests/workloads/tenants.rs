//! A tenant's pod tries to read the metrics that name what others have.
//!
//! Connections are blocked only in `cargo xtask long kubernetes --policies`. Other runs end once the operator's pod has
//! its policy.

use std::net::SocketAddr;

use ottla_test_end_to_end::Namespace;
use ottla_test_end_to_end::kubernetes::{OPERATOR_NAMESPACE, checkout, enforces_policies, kubernetes};
use ottla_test_end_to_end::load::kafka;
use ottla_test_end_to_end::namespace::{CLUSTER, pod_address};
use ottla_test_kubernetes::documents;
use ottla_test_kubernetes::operator::eventually;
use serde_json::json;

const SHELL: &str = "
apiVersion: v1
kind: Pod
metadata: {name: shell, labels: {app.kubernetes.io/name: ottla-operator, strimzi.io/kind: cluster-operator}}
spec:
  terminationGracePeriodSeconds: 0
  securityContext: {runAsNonRoot: true, runAsUser: 1001, seccompProfile: {type: RuntimeDefault}}
  containers:
  - name: shell
    image: localhost/ottla/shell:1
    command: [sleep, '3600']
    securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
";

/// Creates a namespace with a shell, whose pod has copied the operator's labels.
fn team(name: &str) -> Namespace {
    let namespace = Namespace::new(name);
    namespace.apply(SHELL).unwrap();
    namespace.wait("pod/shell", "running", |pod| pod["status"]["phase"] == "Running").unwrap();
    namespace
}

fn connects(team: &Namespace, address: SocketAddr) -> bool {
    let script = format!("nc -w 3 {} {} -e sleep 0 && echo open || echo closed", address.ip(), address.port());
    team.ask(&["exec", "shell", "--", "sh", "-c", &script]).unwrap().trim() == "open"
}

fn await_name(team: &Namespace, address: SocketAddr) {
    eventually(&format!("{} reads the topic's name at {address}", team.name()), || {
        let url = format!("http://{address}/metrics");
        connects(team, address)
            && team.ask(&["exec", "shell", "--", "wget", "-qO-", &url]).unwrap().contains("my-topic")
    });
}

#[test]
fn a_tenant_reaches_the_listener_and_no_metrics() {
    let (owner, shop, monitoring) = (Namespace::new("owner"), team("shop"), team("monitoring"));
    for mut document in documents(&checkout().join("deploy/examples/kafka-ephemeral.yaml")) {
        if document["kind"] == "Kafka" {
            document["spec"]["kafka"]["authorization"] = json!({"type": "simple"});
            document["spec"]["entityOperator"]["userOperator"] = json!({});
        }
        owner.apply(&document.to_string()).unwrap();
    }
    owner.wait_ready(&kafka()).unwrap();
    owner.apply_example("topic.yaml").unwrap();
    owner.wait_ready("kafkatopic/my-topic").unwrap();
    let operators = kubernetes().reader().list(OPERATOR_NAMESPACE, "pods", "strimzi.io/kind=cluster-operator").unwrap();
    let operator = operators.iter().find(|pod| pod["metadata"]["deletionTimestamp"].is_null()).unwrap();
    let broker = |port| pod_address(&owner.pod().unwrap(), port).unwrap();
    let metrics = [broker(9404), pod_address(operator, 8080).unwrap()];
    metrics.into_iter().for_each(|address| await_name(&shop, address));

    owner.patch(&kafka(), &json!({"spec": {"tenants": [{"namespace": shop.name()}]}})).unwrap();
    owner.wait_ready(&kafka()).unwrap();
    let policy = || kubernetes().reader().get(OPERATOR_NAMESPACE, "networkpolicy/ottla-operator-metrics").unwrap();
    assert!(!policy()["spec"].to_string().contains(shop.name()), "a grant alone excludes nobody from the operator");
    let labels = json!({"strimzi.io/cluster": CLUSTER, "strimzi.io/cluster-namespace": owner.name()});
    let topic = json!({
        "apiVersion": "kafka.strimzi.io/v1", "kind": "KafkaTopic",
        "metadata": {"name": format!("{}.orders", shop.name()), "labels": labels},
        "spec": {"partitions": 1},
    });
    shop.apply(&topic.to_string()).unwrap();
    eventually("the operator's policy names the tenant", || policy()["spec"].to_string().contains(shop.name()));
    for (key, value) in policy()["spec"]["podSelector"]["matchLabels"].as_object().unwrap() {
        assert_eq!(operator["metadata"]["labels"][key], *value);
    }
    if enforces_policies() {
        for address in metrics {
            eventually(&format!("the tenant is kept from {address}"), || !connects(&shop, address));
            await_name(&monitoring, address);
        }
        assert_eq!([9090, 9091].map(|port| connects(&shop, broker(port))), [false; 2]);
        eventually("the tenant reaches the listener", || connects(&shop, broker(9092)));
    }
    [owner, shop, monitoring].iter().for_each(|namespace| namespace.discard().unwrap());
}
