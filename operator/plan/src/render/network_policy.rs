//! The NetworkPolicy. Inter-node ports admit the nodes and the operator. Listeners admit their `networkPolicyPeers`, or
//! everyone. The metrics port admits everyone but tenants.

use k8s_openapi::api::networking::v1::NetworkPolicyPeer;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{LabelSelector, LabelSelectorRequirement};
use ottla_model::Object;
use ottla_model::names::{self, Keys};

use super::metadata;
use crate::model::{Cluster, Metadata, Restore};
use crate::parts::{ingress_rule, network_policy, operator_peer, peer};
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
    ingress.push(ingress_rule(names::METRICS_PORT, all_but_tenants(cluster).map(|peer| vec![peer])));
    let metadata = metadata(cluster, &names::network_policy(&cluster.name), &Keys::new(), &Metadata::default());
    network_policy(metadata, names::selector(&cluster.name), ingress)
}

/// Returns the pods of all namespaces without a grant, if the cluster has tenants. Metrics need no login, and name all
/// topics and groups.
fn all_but_tenants(cluster: &Cluster) -> Option<NetworkPolicyPeer> {
    let tenants = Vec::from_iter(cluster.topics.as_ref()?.tenants.namespaces().map(str::to_owned));
    (!tenants.is_empty()).then(|| {
        let (key, operator) = ("kubernetes.io/metadata.name".to_owned(), "NotIn".to_owned());
        let others = LabelSelectorRequirement { key, operator, values: Some(tenants) };
        let namespaces = LabelSelector { match_expressions: Some(vec![others]), match_labels: None };
        NetworkPolicyPeer { namespace_selector: Some(namespaces), ..NetworkPolicyPeer::default() }
    })
}
