//! The `metadata.version` of a cluster, for its status and for comparison with its spec.
//!
//! Clusters that Ottla creates have the newest version, which their status shows as a bare release. An adopted cluster
//! keeps its own, and a user can change that of any cluster, so the brokers are asked.

use ottla_crds::raw::Kafka;
use ottla_model::document::Place;
use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::names;

use crate::access;
use crate::adoption;
use crate::rules::Pass;
use crate::validate::METADATA_VERSION;
use crate::world::World;

/// The full name of the version that [`METADATA_VERSION`] stands for.
const NEWEST: &str = "4.4-IV2";

/// Warns if the spec of a cluster that Ottla creates names another version. [`decide`] checks all other clusters.
pub(crate) fn check(kafka: &Kafka, place: &Place<'_>, world: &World, findings: &mut Findings) {
    if let Some(wanted) = place.text()
        && !has_own_version(kafka, world)
        && !covers(METADATA_VERSION, wanted)
    {
        let message = format!("{} is {wanted}: clusters are made with {METADATA_VERSION}", place.path());
        findings.warn(&Subject::Kafka, Reason::KafkaMetadataVersion, message);
    }
}

/// Returns the last known version. Brokers are asked only while the plan `is_idle`, because they may be down otherwise.
pub(crate) fn decide<'a>(pass: &Pass<'a>, is_idle: bool, findings: &mut Findings) -> Option<&'a str> {
    let Pass { kafka, inquiry, .. } = *pass;
    let ask = || inquiry.members(access::to_cluster(kafka.name(), kafka.namespace(), inquiry))?.ok()?.metadata_version;
    let reported = is_idle.then(ask).flatten();
    if !has_own_version(kafka, inquiry.world) && reported.is_none_or(|version| version == NEWEST) {
        return Some(METADATA_VERSION);
    }
    let found = reported.or(kafka.status.kafka_metadata_version.as_deref())?;
    if let Some(wanted) = &kafka.spec.cluster().metadata_version
        && !covers(wanted, found)
    {
        let message = format!(
            "spec.kafka.metadataVersion is {wanted}, but the cluster has {found}, which the operator does not change; \
             use `ottla features`, or correct the field"
        );
        findings.warn(&Subject::Kafka, Reason::KafkaMetadataVersion, message);
    }
    Some(found)
}

/// Returns whether the cluster's data comes from Strimzi, or it was seen with another version. The status remembers both:
/// brokers report a full name such as `4.4-IV2`, never a bare release.
fn has_own_version(kafka: &Kafka, world: &World) -> bool {
    let mut claims = world.claims();
    claims.any(|(_, claim)| claim.label(names::CLUSTER) == Some(kafka.name()) && adoption::is_from_strimzi(claim))
        || kafka.status.kafka_metadata_version.as_deref().is_some_and(|shown| shown != METADATA_VERSION)
}

/// Returns whether `name` is `version` or its release.
fn covers(name: &str, version: &str) -> bool {
    name == version || version.split_once('-').is_some_and(|(release, _)| release == name)
}
