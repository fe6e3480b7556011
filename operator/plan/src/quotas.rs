//! Client quotas: reads those of a KafkaUser and the defaults of `spec.kafka.quotas`, and compares them with what brokers have.

use std::collections::BTreeMap;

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
