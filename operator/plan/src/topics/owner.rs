//! Decides which of several KafkaTopics controls a topic. A change of the owner replaces the topic's settings, which can
//! delete its records, so a resource keeps its topic until it is deleted or unmanaged.

use ottla_crds::Status;
use ottla_crds::raw::KafkaTopic;
use ottla_model::finding::Reason;
use ottla_model::tenancy::cluster_of;

use super::{is_managed, topic_name};

/// Returns the topic that a resource claims. A change of `spec.topicName` is refused, and does not release the old topic.
pub fn claimed_topic(resource: &KafkaTopic) -> &str {
    resource.status.topic_name.as_deref().unwrap_or(topic_name(resource))
}

/// Returns the other resource that controls the topic of this one, if any.
pub(super) fn winner<'a>(resource: &KafkaTopic, siblings: &'a [KafkaTopic]) -> Option<&'a KafkaTopic> {
    let rivals = siblings.iter().filter(|other| claims_same(resource, other));
    rivals.min_by_key(|other| precedence(other)).filter(|first| precedence(first) < precedence(resource))
}

fn claims_same(resource: &KafkaTopic, other: &KafkaTopic) -> bool {
    // A resource that was deleted and recreated under the same name is a different resource.
    let is_self = (other.namespace(), other.name(), &other.metadata.uid)
        == (resource.namespace(), resource.name(), &resource.metadata.uid);
    !is_self
        && is_managed(other)
        && cluster_of(other) == cluster_of(resource)
        && claimed_topic(other) == topic_name(resource)
}

/// Orders the claims. Age alone would not do: it counts whole seconds, and an old resource may be edited to name the topic.
fn precedence(resource: &KafkaTopic) -> impl Ord {
    let status = &resource.status;
    let has_lost = status.condition("Ready").is_some_and(|ready| ready.reason() == Reason::ResourceConflict.name());
    let has_topic = status.topic_name.is_some() && status.condition("Unmanaged").is_none();
    let created = resource.metadata.creation_timestamp.as_ref().map(|time| time.0);
    (has_lost, !has_topic, created, resource.namespace(), resource.name())
}
