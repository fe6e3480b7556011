//! Finds registries on one Kafka cluster that share only their topic, or only their group.
//!
//! A group has one leader, which fences only the earlier leaders of that group. So two groups on one topic would assign an
//! id twice, and one group on two topics would write changes to the wrong one. Registries that share both act as one.

use ottla_connect_plan::validate::{Address, WORKERS, precedes};
use ottla_crds::raw::ServerResource;
use ottla_crds::registry::{SchemaRegistrySpec, SchemaRegistryStatus};
use ottla_crds::shared::Servers;
use ottla_crds::{Kind, Part, Status};
use ottla_model::condition;
use ottla_model::document::Document;
use ottla_model::finding::{Findings, Reason};

use crate::cluster::kafka_of;
use crate::validate::storage;

/// Refuses a registry that conflicts with one that takes precedence. As with workers, that is the one that runs.
pub(crate) fn check(resource: &ServerResource, others: &[&ServerResource], findings: &mut Findings) {
    if resource.kind != Kind::SchemaRegistry || !wants_servers(resource) {
        return;
    }
    let (wanted, cluster) = (storage_of(resource), Address::new(&brokers(resource), resource.namespace()));
    let is_other = |other: &&&ServerResource| {
        other.kind == resource.kind && (other.namespace(), other.name()) != (resource.namespace(), resource.name())
    };
    for other in others.iter().filter(is_other) {
        let status = SchemaRegistryStatus::decode(&other.status);
        let used = format!("{},{}", brokers(other), status.bootstrap_servers.as_deref().unwrap_or_default());
        if !cluster.is_same_cluster(&Address::new(&used, other.namespace())) {
            continue;
        }
        for (their_topic, their_group) in claims(other, &status, resource, &wanted) {
            let (topic, group) = &wanted;
            let harm = match (*topic == their_topic, *group == their_group) {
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
}

/// Returns the topics and groups for which `resource` must yield to `other`: those of its spec if it takes precedence, and
/// those with which its servers run. A pause or a refusal keeps the two apart.
fn claims(
    other: &ServerResource,
    status: &SchemaRegistryStatus,
    resource: &ServerResource,
    wanted: &(String, String),
) -> Vec<(String, String)> {
    let (is_first, asked) = (precedes(other, resource), storage_of(other));
    let is_held = status.condition(condition::PAUSED).is_some()
        || status.condition("NotReady").is_some_and(|why| why.reason() != Reason::ResourceConflict.name());
    // Two registries that act as one and change together would wait for each other.
    let follows = asked == *wanted && !is_held;
    let is_new = running(&SchemaRegistryStatus::decode(&resource.status)).as_ref() != Some(wanted);
    let present = running(status).filter(|_| (is_first || is_new) && !follows);
    let runs = wants_servers(other) || has_servers(status);
    (is_first && runs).then_some(asked).into_iter().chain(present).collect()
}

/// Returns the topic and the group with which the servers of a registry were last started.
fn running(status: &SchemaRegistryStatus) -> Option<(String, String)> {
    status.topic.clone().zip(status.group_id.clone()).filter(|_| has_servers(status))
}

fn has_servers(status: &SchemaRegistryStatus) -> bool {
    status.servers.replicas.is_some_and(|count| 0 < count)
}

fn wants_servers(resource: &ServerResource) -> bool {
    Servers::decode(&resource.spec).replicas != Some(0)
}

/// Returns the topic and the group. Each resource reports its own errors.
fn storage_of(resource: &ServerResource) -> (String, String) {
    storage(&Document::new("spec", &resource.spec).place(), &mut Findings::default())
}

/// Returns bootstrap addresses of the cluster that a spec names. All ports of a Kafka's Service count as one cluster.
fn brokers(resource: &ServerResource) -> String {
    match kafka_of(resource) {
        Some(kafka) => format!("{}:0", ottla_model::names::bootstrap_service(kafka)),
        None => SchemaRegistrySpec::decode(&resource.spec).bootstrap_servers.unwrap_or_default(),
    }
}
