//! Renders a KafkaTopic for each topic that has moved. It describes the copy, so applying it changes no retention.
//!
//! These resources never share a file with the mirror, which its owner deletes in the end. Marking them as unmanaged would
//! not make that safe: `kubectl delete -f` goes by name, and would delete the owner's own KafkaTopics with their topics.

use ottla_config::catalogue::{DELETION_PROTECTION_KEY, HOLD_KEY, IMPORT_KEY, IMPORT_SOURCE_KEY};
use ottla_model::names;
use ottla_records::crc::crc32c;
use serde_json::{Value, json};

use super::survey::TopicFacts;

/// Leaves room for a checksum within the 253 characters of a resource's name.
const STEM_LENGTH_MAX: usize = 240;

/// Builds the resource for a topic of the Kafka resource `kafka`. It has no `replicas`, so no partition is reassigned.
pub(super) fn render(kafka: &str, topic: &str, copy: &TopicFacts) -> Value {
    let mut config = copy.config.overrides.clone();
    config.retain(|key, _| {
        ![HOLD_KEY, IMPORT_KEY, IMPORT_SOURCE_KEY].contains(&key.as_str()) && !key.ends_with(".throttled.replicas")
    });
    // A later plan lacks the topics that the old cluster no longer has, and a GitOps tool would prune their resources.
    config.entry(DELETION_PROTECTION_KEY.to_owned()).or_insert_with(|| "true".to_owned());
    let name = resource_name(topic);
    let metadata = json!({"name": name, "labels": {(names::CLUSTER): kafka}});
    let mut spec = json!({"partitions": copy.partitions, "config": config});
    if name != topic {
        spec["topicName"] = json!(topic);
    }
    let kind = ottla_crds::Kind::KafkaTopic;
    json!({"apiVersion": kind.api_version(), "kind": kind.name(), "metadata": metadata, "spec": spec})
}

/// Returns a name that Kubernetes accepts. It depends on no other topic, so that every plan gives the same one.
fn resource_name(topic: &str) -> String {
    if topic.split('.').all(names::is_valid) {
        return topic.to_owned();
    }
    let letters = topic.chars().take(STEM_LENGTH_MAX);
    let stem: String = letters.map(|one| if one.is_ascii_alphanumeric() { one } else { '-' }).collect();
    format!("{stem}-{:08x}", crc32c(topic.as_bytes())).trim_start_matches('-').to_ascii_lowercase()
}
