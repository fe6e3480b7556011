//! Decides who may read metrics. They need no login and name topics, groups and users, so NetworkPolicies keep other
//! namespaces from them. The chart has the policies of the operator and the console.

use k8s_openapi::api::networking::v1::NetworkPolicyPeer;

use crate::{Settings, parts};

/// Returns the peers that a metrics port in `namespace` admits, or `None` for everyone. `is_published` is true if the
/// resource asks for metrics with the field by which Strimzi opens the port.
pub fn peers(namespace: &str, is_published: bool, settings: &Settings) -> Option<Vec<NetworkPolicyPeer>> {
    if !settings.metrics_namespaces.is_empty() {
        return Some(vec![parts::namespaces_peer("In", settings.metrics_namespaces.iter().map(String::as_str))]);
    }
    (!is_published).then(|| vec![parts::namespaces_peer("In", [namespace, &settings.operator_namespace])])
}
