//! The NetworkPolicy. Inter-node ports admit the nodes and the operator. Listeners admit their `networkPolicyPeers`, or
//! everyone. The metrics port admits everyone.

use k8s_openapi::api::networking::v1::{NetworkPolicy, NetworkPolicySpec};
use ottla_model::names::{self, Keys};
use ottla_model::{Object, ObjectKind};

use super::metadata;
use crate::model::{Cluster, Metadata, Restore};
use crate::parts::{ingress_rule, operator_peer, peer, selector};
use crate::settings::Settings;

/// Renders the NetworkPolicy of a cluster.
pub(super) fn render(cluster: &Cluster, restore: Restore, settings: &Settings) -> Object {
    let nodes = peer(names::selector(&cluster.name), None);
    let operator = operator_peer(settings);
    let mut ingress = vec![
        ingress_rule(names::CONTROL_PLANE_PORT, Some(vec![nodes.clone(), operator.clone()])),
        ingress_rule(names::REPLICATION_PORT, Some(vec![nodes, operator])),
    ];
    // A single record would spoil a restore.
    if restore != Restore::Running {
        ingress.extend(cluster.served_listeners().map(|listener| ingress_rule(listener.port, listener.peers.clone())));
    }
    ingress.push(ingress_rule(names::METRICS_PORT, None));
    let policy = NetworkPolicy {
        metadata: metadata(cluster, &names::network_policy(&cluster.name), &Keys::new(), &Metadata::default()),
        spec: Some(NetworkPolicySpec {
            pod_selector: Some(selector(names::selector(&cluster.name))),
            policy_types: Some(vec!["Ingress".to_owned()]),
            ingress: Some(ingress),
            egress: None,
        }),
    };
    Object::new(ObjectKind::NetworkPolicy, &policy)
}
