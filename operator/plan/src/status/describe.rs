//! The fields of a status that describe a cluster or a pool: listeners, ids and versions.

use ottla_crds::kafka::{KafkaStatus, ListenerAddress, ListenerStatus, Listeners};
use ottla_crds::node_pool::{KafkaNodePoolStatus, Role};
use ottla_crds::shared::Reference;
use ottla_model::names;
use ottla_pki::Certificate;

use super::Report;
use crate::model::{Cluster, Listener, Pool};
use crate::rules::addresses;
use crate::validate::KAFKA_VERSION;

pub(super) fn describe(cluster: &Cluster, report: &Report<'_>, status: &mut KafkaStatus) {
    let spec = report.kafka.spec.cluster();
    let listener = |listener: &Listener| {
        let texts: Vec<String> = listener.bootstrap.iter().map(addresses::text).collect();
        let addresses = listener
            .bootstrap
            .iter()
            .map(|address| ListenerAddress { host: Some(address.host.clone()), port: Some(address.port.into()) });
        ListenerStatus {
            name: Some(listener.name.clone()),
            // Scripts written for the object form of `listeners` select a listener by this field.
            type_: matches!(spec.listeners, Some(Listeners::ByKind(_))).then(|| listener.name.clone()),
            addresses: Some(addresses.collect()),
            bootstrap_servers: Some(texts.join(",")),
            certificates: listener.has_tls.then(|| certificates(cluster, listener)),
        }
    };
    status.listeners = Some(cluster.listeners.open.iter().map(listener).collect());
    status.cluster_id = Some(cluster.cluster_id.to_string());
    status.kafka_version = Some(KAFKA_VERSION.to_owned());
    if let Some(version) = report.upgrading.and_then(|upgrading| upgrading.completed.as_ref()) {
        status.release = Some(version.clone());
    }
    if let Some(version) = report.metadata_version {
        status.kafka_metadata_version = Some(version.to_owned());
    }
    let is_virtual =
        spec.replicas.is_some() && cluster.nodes.pools.len() == 1 && cluster.nodes.pools[0].name == names::VIRTUAL_POOL;
    let pools = cluster.nodes.pools.iter().map(|pool| Reference { name: Some(pool.name.clone()) });
    status.kafka_node_pools = (!is_virtual).then(|| pools.collect());
    status.registered_node_ids = Some(report.joined.iter().map(|node| i64::from(node.0)).collect());
}

/// Updates the certificates of the listeners in a status, and nothing else. KafkaAccess resources take them from there.
pub(crate) fn update_certificates(status: &mut KafkaStatus, cluster: &Cluster) {
    for shown in status.listeners.iter_mut().flatten() {
        if let Some(listener) = cluster
            .listeners
            .open
            .iter()
            .find(|listener| listener.has_tls && shown.name.as_ref() == Some(&listener.name))
        {
            shown.certificates = Some(certificates(cluster, listener));
        }
    }
}

/// Returns the certificates that clients of a listener must trust: the CA's, or the user-provided chain.
fn certificates(cluster: &Cluster, listener: &Listener) -> Vec<String> {
    match listener.own_certificate.as_ref().and_then(|own| own.identity.as_ref()) {
        Some(identity) => vec![identity.chain.iter().map(Certificate::pem).collect()],
        None => cluster.listeners.trusted.clone(),
    }
}

pub(super) fn describe_pool(cluster: &Cluster, pool: &Pool, status: &mut KafkaNodePoolStatus) {
    let roles = [pool.is_controller.then_some(Role::Controller), pool.is_broker.then_some(Role::Broker)];
    status.node_ids = Some(pool.nodes.iter().map(|node| i64::from(node.id.0)).collect());
    status.cluster_id = Some(cluster.cluster_id.to_string());
    status.roles = Some(roles.into_iter().flatten().collect());
    status.replicas = i64::try_from(pool.nodes.len()).ok();
    let selector = names::selector_text(&names::pool_selector(&cluster.name, &pool.name));
    status.label_selector = Some(selector);
}
