//! Finds registries on one Kafka cluster that share only their topic, or only their group.
//!
//! A group has one leader, which fences only the earlier leaders of that group. So two groups on one topic would assign an
//! id twice, and one group on two topics would write changes to the wrong one. Registries that share both act as one.

use ottla_connect_plan::validate::{Address, WORKERS, precedes};
use ottla_crds::{Kind, ServerResource};
use ottla_plan::document::Document;
use ottla_plan::finding::{Findings, Reason};

use crate::cluster::kafka_of;
use crate::validate::storage;

/// Refuses a registry that conflicts with one that takes precedence. As with workers, that is the one that runs.
pub(crate) fn check(resource: &ServerResource, others: &[&ServerResource], findings: &mut Findings) {
    if resource.kind != Kind::SchemaRegistry || resource.spec["replicas"] == 0 {
        return;
    }
    let ((topic, group), cluster) = (storage_of(resource), Address::new(&brokers(resource), resource.namespace()));
    for other in others.iter().filter(|other| other.kind == resource.kind && precedes(other, resource)) {
        // A pause or a refusal keeps a resource from being scaled down.
        let runs = other.spec["replicas"] != 0 || other.status["replicas"].as_i64().is_some_and(|count| 0 < count);
        let used = format!("{},{}", brokers(other), other.status["bootstrapServers"].as_str().unwrap_or_default());
        if !runs || !cluster.is_same_cluster(&Address::new(&used, other.namespace())) {
            continue;
        }
        let (their_topic, their_group) = storage_of(other);
        let harm = match (topic == their_topic, group == their_group) {
            (true, false) => "two leaders would give different schemas the same id",
            (false, true) => "one leader would write the changes of both to its own topic",
            _ => continue,
        };
        let message = format!(
            "spec.topic and spec.groupId must both differ from those of another registry on the same Kafka, or both be equal \
             (got {topic} and {group}, and SchemaRegistry {}/{} has {their_topic} and {their_group}): {harm}; change one",
            other.namespace(),
            other.name()
        );
        return findings.refuse_as(WORKERS, Reason::ResourceConflict, message);
    }
}

/// Returns the topic and the group. Each resource reports its own errors.
fn storage_of(resource: &ServerResource) -> (String, String) {
    storage(&Document::new("spec", &resource.spec).place(), &mut Findings::default())
}

/// Returns bootstrap addresses of the cluster that a spec names. All ports of a Kafka's Service count as one cluster.
fn brokers(resource: &ServerResource) -> String {
    match kafka_of(resource) {
        Some(kafka) => format!("{}:0", ottla_plan::names::bootstrap_service(kafka)),
        None => resource.spec["bootstrapServers"].as_str().unwrap_or_default().to_owned(),
    }
}
