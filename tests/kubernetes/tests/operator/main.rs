//! The operator against a real API server, with exactly the chart's permissions: watched namespaces, leader election,
//! foreign objects, pruning, and metrics.
//!
//! There are no nodes, so no pod ever runs, except as a stand-in process in `rebalances`, `hold`, `tenants` and `console`. Other tests that need pods are
//! in `tests/end-to-end`.

mod admission;
mod client_zones;
mod console;
mod election;
mod healing;
mod hold;
mod ownership;
mod rebalances;
mod tenants;
mod unserved;
mod watched_namespaces;

use std::path::Path;
use std::sync::{PoisonError, RwLock, RwLockReadGuard};

use ottla_test_kubernetes::Kubectl;
use ottla_test_kubernetes::operator::{Operator, eventually};
use serde_json::Value;

const ALONE: [(&str, &str); 1] = [("STRIMZI_LEADER_ELECTION_ENABLED", "false")];

/// An operator for all namespaces also reconciles the clusters of other tests, so its test holds this lock exclusively.
static NAMESPACES: RwLock<()> = RwLock::new(());

/// Keeps the operator for all namespaces away while the guard lives.
fn shared() -> RwLockReadGuard<'static, ()> {
    NAMESPACES.read().unwrap_or_else(PoisonError::into_inner)
}

fn status(server: &Kubectl, namespace: &str) -> Value {
    server.get(namespace, "kafka", "my-cluster")["status"].clone()
}

/// Waits for the cluster's first condition, and returns it.
fn await_condition(server: &Kubectl, namespace: &str) -> Value {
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
