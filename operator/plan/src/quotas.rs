//! Client quotas: reads those of a KafkaUser and of `spec.kafka.quotas`, and compares them with what brokers have.

use std::collections::BTreeMap;

use ottla_config::broker::shared_quotas;
use ottla_model::document::Place;
use ottla_model::finding::{Findings, Reason, Subject};

/// Quotas by Kafka's keys.
pub type Quotas = BTreeMap<String, f64>;

/// New values by Kafka's keys; `None` removes a quota.
pub type QuotaChanges = BTreeMap<String, Option<f64>>;

/// Strimzi's fields, with Kafka's keys.
pub(crate) const KEYS: [(&str, &str); 4] = [
    ("producerByteRate", "producer_byte_rate"),
    ("consumerByteRate", "consumer_byte_rate"),
    ("requestPercentage", "request_percentage"),
    ("controllerMutationRate", "controller_mutation_rate"),
];

/// The numbers of the type `strimzi`, with the brokers' keys.
const SHARED_KEYS: [(&str, &str); 4] = [
    ("producerByteRate", shared_quotas::PRODUCE),
    ("consumerByteRate", shared_quotas::FETCH),
    ("minAvailableBytesPerVolume", shared_quotas::AVAILABLE_BYTES),
    ("minAvailableRatioPerVolume", shared_quotas::AVAILABLE_RATIO),
];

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

/// Reads `spec.kafka.quotas` if it has the type `kafka`.
pub(crate) fn read_defaults(place: &Place<'_>, findings: &mut Findings) -> Quotas {
    if place.field("type").text() == Some("kafka") { read(place, &Subject::Kafka, findings) } else { Quotas::new() }
}

/// Adds `spec.kafka.quotas` to the brokers' settings if it has the type `strimzi`.
pub(crate) fn read_shared(place: &Place<'_>, config: &mut BTreeMap<String, String>, findings: &mut Findings) {
    if place.field("type").text() != Some("strimzi") {
        return;
    }
    let place = place.enter();
    config.insert(shared_quotas::ENABLE.to_owned(), "true".to_owned());
    for (field, key) in SHARED_KEYS {
        let number = place.field(field).take().and_then(serde_json::Value::as_f64);
        config.extend(number.map(|number| (key.to_owned(), number.to_string())));
    }
    let mut excluded = Vec::new();
    for entry in place.field("excludedPrincipals").enter().elements() {
        // Strimzi joins the entries with semicolons, so one entry can hold several principals.
        for principal in entry.text().unwrap_or_default().split_terminator(';') {
            if shared_quotas::excluded_user(principal).is_some() {
                excluded.push(principal);
            } else {
                let message =
                    format!("{} must have the form User:name (got {principal:?}), and excludes nobody", entry.path());
                findings.warn(&Subject::Kafka, Reason::Configuration, message);
            }
        }
    }
    if !excluded.is_empty() {
        config.insert(shared_quotas::EXCLUDED.to_owned(), excluded.join(";"));
    }
}

/// Returns the changes that turn the `present` quotas into the `wanted` ones.
pub fn changes(present: &Quotas, wanted: &Quotas) -> QuotaChanges {
    let keys = present.keys().chain(wanted.keys()).filter(|key| present.get(*key) != wanted.get(*key));
    keys.map(|key| (key.clone(), wanted.get(key).copied())).collect()
}
