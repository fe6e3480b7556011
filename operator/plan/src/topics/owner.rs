//! Decides which of several KafkaTopics controls a topic. A new owner applies its own retention, which can
//! delete its records, so a resource keeps its topic until it is deleted or unmanaged.

use ottla_crds::Status;
use ottla_crds::raw::KafkaTopic;
use ottla_model::finding::Reason;
use ottla_model::tenancy::cluster_of;
use ottla_vocabulary::Uuid;

use super::{is_managed, topic_id, topic_name};

/// Returns the topic that a resource claims. A change of `spec.topicName` is refused, and does not release the old topic.
pub fn claimed_topic(resource: &KafkaTopic) -> &str {
    resource.status.topic_name.as_deref().unwrap_or(topic_name(resource))
}

/// Returns the other resource that controls the topic of this one, if any. `id` is the topic's, if it was observed.
/// Until then, neither of two resources that report different ids loses: one of them may come from another cluster.
pub(super) fn winner<'a>(
    resource: &KafkaTopic,
    siblings: &'a [KafkaTopic],
    id: Option<Uuid>,
) -> Option<&'a KafkaTopic> {
    let is_undecided = |other: &KafkaTopic| {
        id.is_none() && has_topic(resource) && has_topic(other) && topic_id(other) != topic_id(resource)
    };
    let rivals = siblings.iter().filter(|other| claims_same(resource, other) && !is_undecided(other));
    rivals.min_by_key(|other| precedence(other, id)).filter(|first| precedence(first, id) < precedence(resource, id))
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

fn has_topic(resource: &KafkaTopic) -> bool {
    resource.status.topic_name.is_some() && resource.status.condition("Unmanaged").is_none()
}

/// Orders the claims. Age alone would not do: it counts whole seconds, and an old resource may be edited to name the topic
/// or its cluster.
fn precedence(resource: &KafkaTopic, id: Option<Uuid>) -> impl Ord {
    let says = |reason: &str| resource.status.condition("Ready").is_some_and(|ready| ready.reason() == reason);
    let has_lost = says(Reason::ResourceConflict.name());
    let has_topic = has_topic(resource);
    let has_other_topic = has_topic && id.is_some() && topic_id(resource) != id;
    let was_away = has_topic && says("NotServed");
    let created = resource.metadata.creation_timestamp.as_ref().map(|time| time.0);
    (has_lost, !has_topic, has_other_topic, was_away, created, resource.namespace(), resource.name())
}
