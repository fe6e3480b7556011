//! Warns when brokers cannot use an identity provider, a policy engine or the store of tiered storage.
//!
//! The operator never calls these services itself: it would have other network rules and trust than the brokers, and a manifest could
//! make it call any address. Each broker reports its own failures.

use std::collections::BTreeMap;

use ottla_config::broker::service::FAILURES;
use ottla_config::broker::tiered::STORE_FAILURES;
use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::view::Pod;
use ottla_vocabulary::Timestamp;

use crate::access;
use crate::model::{Authentication, Cluster, Listener};
use crate::rules::{Pass, Steps, tiered};

/// How often brokers are asked.
const INTERVAL_MS: i64 = 30_000;

/// Asks the brokers of a cluster that depends on such a service, at an interval.
pub(crate) fn decide(pass: &Pass<'_>, cluster: &Cluster, findings: &mut Findings) -> Steps {
    let Pass { inquiry, now, .. } = *pass;
    let listeners = cluster.listeners.open.iter().filter(|listener| uses_oauth(listener));
    let mut fields: BTreeMap<String, String> = listeners
        .map(|listener| (listener.prefix() + FAILURES, listener.path.field("authentication").to_string()))
        .collect();
    if cluster.listeners.authorization.as_ref().is_some_and(|authorization| !authorization.settings.is_empty()) {
        fields.insert(FAILURES.to_owned(), "spec.kafka.authorization".to_owned());
    }
    if tiered::is_enabled(cluster) {
        fields.insert(STORE_FAILURES.to_owned(), "spec.kafka.tieredStorage".to_owned());
    }
    if fields.is_empty() {
        return Steps::default();
    }
    let mut failures = BTreeMap::new();
    for node in cluster.nodes.brokers() {
        if inquiry.world.pod(&node.pod).is_some_and(Pod::is_ready) {
            let access = access::to_node(&cluster.name, &cluster.namespace, &node.pod, inquiry);
            let reported = inquiry.settings(node.id, access, fields.keys().cloned().collect()).and_then(Result::ok);
            let reported = reported.into_iter().flatten();
            failures.extend(
                reported.filter_map(|(key, setting)| Some((fields.get(key)?, (&node.pod, setting.value.as_ref()?)))),
            );
        }
    }
    for (field, (pod, error)) in failures {
        let message = format!(
            "{field}: pod {pod} reports that {error}; check the service, its URL, and the certificates and credentials for it"
        );
        findings.warn(&Subject::Kafka, Reason::ServiceUnavailable, message);
    }
    Steps { again_at: Some(Timestamp(now.0 + INTERVAL_MS)), ..Steps::default() }
}

fn uses_oauth(listener: &Listener) -> bool {
    match &listener.authentication {
        Authentication::OAuth { .. } => true,
        Authentication::Custom { settings, .. } => {
            settings.iter().any(|(key, value)| key.contains("oauth") || value.contains("oauth"))
        }
        _ => false,
    }
}
