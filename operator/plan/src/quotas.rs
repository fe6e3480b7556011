//! Client quotas: reads those of a KafkaUser and the defaults of `spec.kafka.quotas`, and compares them with what brokers have.
//!
//! The pools' ConfigMaps record that default quotas may be set. So brokers are asked only in clusters that use the
//! field, the quotas are removed with the field, and other clusters keep defaults that were set by hand.

use std::collections::BTreeMap;

use ottla_model::document::Place;
use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::names;
use ottla_model::view::Pod;
use ottla_vocabulary::Timestamp;

use crate::access;
use crate::model::Cluster;
use crate::plan::Action;
use crate::question::Inquiry;

/// Quotas by Kafka's keys.
pub type Quotas = BTreeMap<String, f64>;

/// New values by Kafka's keys; `None` removes a quota.
pub type QuotaChanges = BTreeMap<String, Option<f64>>;

/// Strimzi's fields, with Kafka's keys.
const KEYS: [(&str, &str); 4] = [
    ("producerByteRate", "producer_byte_rate"),
    ("consumerByteRate", "consumer_byte_rate"),
    ("requestPercentage", "request_percentage"),
    ("controllerMutationRate", "controller_mutation_rate"),
];

/// The retry interval for brokers that did not answer.
const RETRY_MS: i64 = 10_000;

/// The next step for the default quotas of a cluster.
#[derive(Debug, Default)]
pub(crate) struct Defaults {
    /// Whether brokers may have default quotas that the operator has set.
    pub(crate) may_be_set: bool,
    /// The change that brokers need.
    pub(crate) action: Option<Action>,
    /// When to plan again.
    pub(crate) again_at: Option<Timestamp>,
}

/// Reads the four quotas below a field.
pub(crate) fn read(place: &Place<'_>, subject: &Subject, findings: &mut Findings) -> Quotas {
    let place = place.enter();
    let mut quotas = Quotas::new();
    for (field, key) in KEYS {
        let field = place.field(field);
        match field.take().and_then(serde_json::Value::as_f64) {
            Some(value) if 0.0 < value => drop(quotas.insert(key.to_owned(), value)),
            Some(value) => {
                let why = format!("must be greater than 0 (got {value}); remove the field for no limit");
                findings.refuse(subject, field.path(), why);
            }
            None => {}
        }
    }
    quotas
}

/// Reads `spec.kafka.quotas`.
pub(crate) fn read_defaults(place: &Place<'_>, findings: &mut Findings) -> Quotas {
    if place.field("type").text() == Some("kafka") {
        return read(place, &Subject::Kafka, findings);
    }
    if place.take().is_some() {
        let message = format!(
            "{} has no effect: only type kafka is supported, which limits each user; Strimzi's quota plugin is not",
            place.path()
        );
        findings.warn(&Subject::Kafka, Reason::UnsupportedFields, message);
    }
    Quotas::new()
}

/// Returns the changes that turn the `present` quotas into the `wanted` ones.
pub fn changes(present: &Quotas, wanted: &Quotas) -> QuotaChanges {
    let keys = present.keys().chain(wanted.keys()).filter(|key| present.get(*key) != wanted.get(*key));
    keys.map(|key| (key.clone(), wanted.get(key).copied())).collect()
}

/// Decides how the default quotas of users change.
pub(crate) fn decide(cluster: &Cluster, inquiry: &Inquiry<'_>, now: Timestamp, findings: &mut Findings) -> Defaults {
    let world = inquiry.world;
    let mut configs = world.config_maps_of(&cluster.name);
    let is_recorded = configs.any(|(_, config)| config.annotation(names::DEFAULT_QUOTAS).is_some());
    let wanted = &cluster.default_quotas;
    let unchanged = Defaults { may_be_set: is_recorded || !wanted.is_empty(), ..Defaults::default() };
    let mut brokers = cluster.pools.iter().filter(|pool| pool.is_broker).flat_map(|pool| &pool.nodes[..pool.wanted]);
    let ready = brokers.find(|node| world.pod(&node.pod).is_some_and(Pod::is_ready));
    // The record is written first, so that no quota is ever set without it.
    let Some(node) = ready.filter(|_| is_recorded) else { return unchanged };
    let access = access::to_cluster(&cluster.name, &cluster.namespace, inquiry);
    let again_at = Some(Timestamp(now.0 + RETRY_MS));
    match inquiry.default_quotas(access.clone()) {
        None => unchanged,
        Some(Ok(present)) if present == wanted => Defaults { may_be_set: !wanted.is_empty(), ..unchanged },
        Some(Ok(present)) => {
            let action = Action::SetDefaultQuotas { pod: node.pod.clone(), access, quotas: changes(present, wanted) };
            Defaults { action: Some(action), again_at, ..unchanged }
        }
        Some(Err(why)) => {
            let message =
                format!("spec.kafka.quotas may not be in force, because the brokers do not report their quotas: {why}");
            findings.warn(&Subject::Kafka, Reason::Configuration, message);
            Defaults { again_at, ..unchanged }
        }
    }
}
