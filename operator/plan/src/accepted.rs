//! The last accepted version of a Kafka resource and its pools. Certificates, topics and users follow it while a later
//! version is refused.
//!
//! It is an entry of the operator's Secret, because a spec may contain passwords. See
//! docs/internals/design/planning.md#the-last-accepted-spec.

use std::collections::BTreeMap;

use ottla_crds::raw::{Kafka, KafkaNodePool};
use ottla_model::finding::Findings;
use ottla_model::names::{self, Keys};
use ottla_model::tenancy::TENANTS;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::model::Spec;
use crate::question::Inquiry;
use crate::rules::{Pass, certificates, settling};
use crate::{release, upkeep, validate};

/// The entry of the Secret.
pub(crate) const ENTRY: &str = "accepted.json";
/// A larger record is not kept: a Secret holds 1 MiB, and the certificates have to fit.
const BYTES_MAX: usize = 512 * 1024;
/// The annotations that certificates, topics and users depend on.
const ANNOTATIONS: [&str; 5] =
    [names::KEY_ALGORITHM, names::ISOLATE_KEYS, names::ADOPT_CLAIMS, names::CONSOLE, TENANTS];
/// The annotations whose present values apply. A user must be able to turn healing off without correcting the spec first.
const PRESENT: [&str; 5] =
    [upkeep::HEALING, upkeep::HEALING_GRACES, settling::SECONDS, release::RELEASE, release::IN_WINDOWS];

/// Later releases read this, so a new field needs a default.
#[derive(Serialize, Deserialize)]
struct Record {
    labels: Option<Keys>,
    annotations: Keys,
    spec: Value,
    /// The specs of the pools, by name.
    pools: BTreeMap<String, Value>,
}

/// Serializes the resources for [`recall`]. Returns `None` if the record is too large.
pub(crate) fn record(kafka: &Kafka, pools: &[&KafkaNodePool]) -> Option<String> {
    let annotation = |key: &str| Some((key.to_owned(), kafka.annotation(key)?.to_owned()));
    let record = Record {
        labels: kafka.metadata.labels.clone(),
        annotations: ANNOTATIONS.into_iter().filter_map(annotation).collect(),
        spec: kafka.spec.json().clone(),
        pools: pools.iter().map(|pool| (pool.name().to_owned(), pool.spec.json().clone())).collect(),
    };
    serde_json::to_string(&record).ok().filter(|text| text.len() <= BYTES_MAX)
}

/// Returns the resource and its pools as they were last accepted, with the present status.
pub(crate) fn recall(kafka: &Kafka, inquiry: &Inquiry<'_>) -> Option<(Kafka, Vec<KafkaNodePool>)> {
    let secret = certificates::stored(inquiry, &names::operator_certificates(kafka.name()))?.ok()?;
    let record: Record = serde_json::from_slice(secret.data.get(ENTRY)?).ok()?;
    let mut accepted = kafka.clone();
    accepted.metadata.labels = record.labels;
    let present = PRESENT.into_iter().filter_map(|key| Some((key.to_owned(), kafka.annotation(key)?.to_owned())));
    accepted.metadata.annotations = Some(record.annotations.into_iter().chain(present).collect());
    accepted.spec = record.spec.into();
    let pools = record.pools.into_iter().map(|(name, spec)| KafkaNodePool::new(kafka.namespace(), &name, spec));
    Some((accepted, pools.collect()))
}

/// Returns the resource as it was last accepted, with the result of validating it again.
pub(crate) fn revalidate(pass: &Pass<'_>) -> Option<(Kafka, Spec, Findings)> {
    let (accepted, pools) = recall(pass.kafka, pass.inquiry)?;
    let (spec, findings) = validate::validate(&Pass { kafka: &accepted, pools: &Vec::from_iter(&pools), ..*pass });
    Some((accepted, spec?, findings))
}
