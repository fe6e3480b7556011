//! The NetworkPolicy. Inter-node ports admit the nodes and the operator. Listeners admit their `networkPolicyPeers`, or
//! everyone. The metrics port admits [`scrapers`].

use k8s_openapi::api::networking::v1::NetworkPolicyPeer;
use ottla_model::Object;
use ottla_model::names::{self, Keys};

use super::metadata;
use crate::model::{Cluster, Metadata, Restore};
use crate::parts::{ingress_rule, namespaces_peer, network_policy, operator_peer, peer};
use crate::scrapers;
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
    ingress.push(ingress_rule(names::METRICS_PORT, readers_of_metrics(cluster, settings)));
    let metadata = metadata(cluster, &names::network_policy(&cluster.name), &Keys::new(), &Metadata::default());
    network_policy(metadata, names::selector(&cluster.name), ingress)
}

/// Returns the peers of the metrics port. A port that is open to everyone else stays closed to tenants.
fn readers_of_metrics(cluster: &Cluster, settings: &Settings) -> Option<Vec<NetworkPolicyPeer>> {
    let peers = scrapers::peers(&cluster.namespace, cluster.metrics.source.is_some(), settings);
    let tenants = Vec::from_iter(cluster.topics.iter().flat_map(|topics| topics.tenants.namespaces()));
    if peers.is_none() && !tenants.is_empty() { Some(vec![namespaces_peer("NotIn", tenants)]) } else { peers }
}
