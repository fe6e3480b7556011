//! The NetworkPolicy that keeps tenants from the operator's metrics. `tests/end-to-end` tries it from a tenant's pod.

#![allow(clippy::unwrap_used)] // a failed test may panic anywhere

use std::path::PathBuf;

use ottla_test_kubernetes::operator::{Operator, eventually, service_account};
use ottla_test_kubernetes::{Kubectl, api_server, broker, use_ecdsa};
use serde_json::{Value, json};

use crate::{ALONE, shared};

const POLICY: &str = "networkpolicy/ottla-operator-metrics";

/// The operator's namespace, with a pod that stands for the operator's.
struct Home {
    server: &'static Kubectl,
    namespace: String,
    /// The value of `STRIMZI_NAMESPACE`.
    watched: String,
    kubeconfig: PathBuf,
}

impl Home {
    fn new(name: &str, teams: &[&str]) -> Home {
        let server = api_server();
        let namespace = server.namespace(name);
        let watched = [&[namespace.as_str()][..], teams].concat();
        let kubeconfig = service_account(server, &namespace, Some(watched.as_slice()));
        let watched = watched.join(",");
        let restricted = json!({
            "runAsNonRoot": true, "allowPrivilegeEscalation": false,
            "capabilities": {"drop": ["ALL"]}, "seccompProfile": {"type": "RuntimeDefault"},
        });
        let container = json!({"name": "operator", "image": "none", "securityContext": restricted});
        server.apply(&json!({
            "apiVersion": "v1", "kind": "Pod",
            "metadata": {"name": namespace, "namespace": namespace, "labels": {"team": "platform"}},
            "spec": {"serviceAccountName": "operator", "containers": [container]},
        }));
        Home { server, namespace, watched, kubeconfig }
    }

    fn start(&self, more: &[(&str, &str)]) -> Operator {
        let own = [ALONE[0], ("STRIMZI_OPERATOR_NAMESPACE", &self.namespace), ("STRIMZI_NAMESPACE", &self.watched)];
        let environment = [&own[..], more].concat();
        Operator::start(&self.kubeconfig, &self.namespace, &environment)
    }

    fn grant(&self, cluster: &str, tenants: &[&str]) {
        let mut kafka = broker::kafka(&self.namespace, cluster);
        use_ecdsa(&mut kafka);
        kafka["metadata"]["labels"] = json!({"name": cluster});
        kafka["spec"]["tenants"] = tenants.iter().map(|tenant| json!({"namespace": tenant})).collect();
        self.server.apply(&kafka);
    }

    fn use_grant(&self, tenant: &str, kind: &str, cluster: &str) {
        let labels = json!({"strimzi.io/cluster": cluster, "strimzi.io/cluster-namespace": self.namespace});
        self.server.apply(&json!({
            "apiVersion": "kafka.strimzi.io/v1", "kind": kind,
            "metadata": {"name": cluster, "namespace": tenant, "labels": labels},
            "spec": {},
        }));
    }

    fn add_policy(&self, name: &str, pods: &Value, direction: &str) {
        self.server.apply(&json!({
            "apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy",
            "metadata": {"name": name, "namespace": self.namespace},
            "spec": {"podSelector": pods, "policyTypes": [direction]},
        }));
    }

    fn delete(&self, object: &str) {
        self.server.run(&["--namespace", &self.namespace, "delete", object]);
    }

    fn policy(&self) -> Value {
        self.server.find(&self.namespace, POLICY)
    }

    /// Waits until the policy admits only the namespaces that are `In` or `NotIn` a list.
    fn await_rule(&self, operator: &str, namespaces: &[&str]) {
        let requirement = json!({"key": "kubernetes.io/metadata.name", "operator": operator, "values": namespaces});
        let rules = json!([{"from": [{"namespaceSelector": {"matchExpressions": [requirement]}}]}]);
        eventually(&format!("the policy has {rules}"), || self.policy()["spec"]["ingress"] == rules);
    }

    fn await_none(&self) {
        eventually("the policy is gone", || self.policy().is_null());
    }
}

#[test]
fn the_policy_follows_the_grants_of_all_clusters_across_restarts() {
    let _shared = shared();
    let teams = ["bank", "lab", "monitoring", "shop"].map(|team| api_server().namespace(&format!("own-policy-{team}")));
    let [bank, lab, monitoring, shop] = teams.each_ref().map(String::as_str);
    let home = Home::new("own-policy-grants", &[bank, lab, monitoring, shop]);
    home.use_grant(shop, "KafkaTopic", "a");
    home.use_grant(shop, "KafkaUser", "b");
    home.use_grant(lab, "KafkaTopic", "a");
    home.use_grant(bank, "KafkaUser", "b");
    // This namespace names another cluster than the one that lists it.
    home.use_grant(monitoring, "KafkaTopic", "b");
    home.grant("a", &[shop, lab, monitoring]);
    home.grant("b", &[shop, bank]);
    let operator = home.start(&[]);
    home.await_rule("NotIn", &[bank, lab, shop]);
    let account = home.server.get(&home.namespace, "serviceaccount", "operator");
    assert_eq!(home.policy()["metadata"]["ownerReferences"][0]["uid"], account["metadata"]["uid"]);
    drop(operator);

    // This operator never gets to `b`.
    home.grant("a", &[]);
    let operator = home.start(&[("STRIMZI_CUSTOM_RESOURCE_SELECTOR", "name=a")]);
    home.await_rule("NotIn", &[bank, shop]);
    drop(operator);

    home.delete("kafka/b");
    let operator = home.start(&[]);
    home.await_none();
    home.grant("a", &[lab]);
    home.await_rule("NotIn", &[lab]);
    drop(operator);

    let _operator = home.start(&[("STRIMZI_NETWORK_POLICY_GENERATION", "false")]);
    home.await_none();
}

#[test]
fn the_policy_never_admits_whom_another_policy_keeps_out() {
    let _shared = shared();
    let home = Home::new("own-policy-others", &[]);
    home.add_policy("outgoing", &json!({}), "Egress");
    home.add_policy("other-pods", &json!({"matchLabels": {"team": "shop"}}), "Ingress");
    let _operator = home.start(&[("OTTLA_METRICS_NAMESPACES", "monitoring")]);
    home.await_rule("In", &["monitoring"]);
    let exists = json!({"matchExpressions": [{"key": "team", "operator": "Exists"}]});
    for pods in [json!({}), json!({"matchLabels": {"team": "platform"}}), exists] {
        home.add_policy("deny", &pods, "Ingress");
        home.await_none();
        home.delete("networkpolicy/deny");
        home.await_rule("In", &["monitoring"]);
    }
    home.delete(POLICY);
    home.await_rule("In", &["monitoring"]);
}
