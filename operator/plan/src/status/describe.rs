//! The fields of a status that describe a cluster or a pool: listeners, ids and versions.

use ottla_model::names;
use ottla_pki::Certificate;
use serde_json::{Map, Value, json};

use super::Report;
use crate::model::{Cluster, Listener, Pool};
use crate::rules::{addresses, metadata_version};
use crate::validate::KAFKA_VERSION;

pub(super) fn describe(cluster: &Cluster, report: &Report<'_>, status: &mut Map<String, Value>) {
    let listener = |listener: &Listener| {
        let texts: Vec<String> = listener.bootstrap.iter().map(addresses::text).collect();
        let addresses = listener.bootstrap.iter().map(|address| json!({"host": address.host, "port": address.port}));
        let mut shown = json!({
            "name": listener.name,
            "addresses": addresses.collect::<Vec<_>>(),
            "bootstrapServers": texts.join(","),
        });
        // Scripts written for the object form of `listeners` select a listener by this field.
        if report.kafka.spec["kafka"]["listeners"].is_object() {
            shown["type"] = json!(listener.name);
        }
        if listener.has_tls {
            shown["certificates"] = json!(certificates(cluster, listener));
        }
        shown
    };
    status.insert("listeners".to_owned(), cluster.listeners.open.iter().map(listener).collect());
    status.insert("clusterId".to_owned(), json!(cluster.cluster_id.to_string()));
    status.insert("kafkaVersion".to_owned(), json!(KAFKA_VERSION));
    if let Some(version) = report.upgrading.and_then(|upgrading| upgrading.completed.as_ref()) {
        status.insert("release".to_owned(), json!(version));
    }
    if let Some(version) = report.metadata_version {
        status.insert(metadata_version::FIELD.to_owned(), json!(version));
    }
    let is_virtual = report.kafka.spec["kafka"]["replicas"].is_number()
        && cluster.nodes.pools.len() == 1
        && cluster.nodes.pools[0].name == names::VIRTUAL_POOL;
    let pools: Vec<Value> = cluster.nodes.pools.iter().map(|pool| json!({"name": pool.name})).collect();
    match is_virtual {
        true => drop(status.remove("kafkaNodePools")),
        false => drop(status.insert("kafkaNodePools".to_owned(), Value::Array(pools))),
    }
    let ids: Vec<i32> = report.joined.iter().map(|node| node.0).collect();
    status.insert("registeredNodeIds".to_owned(), json!(ids));
}

/// Updates the certificates of the listeners in a status, and nothing else. KafkaAccess resources take them from there.
pub(crate) fn update_certificates(status: &mut Value, cluster: &Cluster) {
    for shown in status.get_mut("listeners").and_then(Value::as_array_mut).into_iter().flatten() {
        if let Some(listener) =
            cluster.listeners.open.iter().find(|listener| listener.has_tls && shown["name"] == listener.name)
        {
            shown["certificates"] = json!(certificates(cluster, listener));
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

pub(super) fn describe_pool(cluster: &Cluster, pool: &Pool, status: &mut Map<String, Value>) {
    let ids: Vec<i32> = pool.nodes.iter().map(|node| node.id.0).collect();
    let roles = [("controller", pool.is_controller), ("broker", pool.is_broker)];
    let roles: Vec<&str> = roles.into_iter().filter_map(|(role, has)| has.then_some(role)).collect();
    status.insert("nodeIds".to_owned(), json!(ids));
    status.insert("clusterId".to_owned(), json!(cluster.cluster_id.to_string()));
    status.insert("roles".to_owned(), json!(roles));
    status.insert("replicas".to_owned(), json!(pool.nodes.len()));
    let selector = names::selector_text(&names::pool_selector(&cluster.name, &pool.name));
    status.insert("labelSelector".to_owned(), json!(selector));
}
