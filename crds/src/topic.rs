//! KafkaTopic: a topic of one cluster. Strimzi required partitions and replicas until 0.21.

use kube_derive::CustomResource;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with_macros::skip_serializing_none;

use crate::Condition;
use crate::shared::FreeObject;

/// The desired state of the topic.
#[derive(CustomResource, JsonSchema, Clone, Debug, Default, PartialEq)]
#[kube(group = "kafka.strimzi.io", version = "v1", kind = "KafkaTopic", shortname = "kt", namespaced)]
#[kube(doc = "A topic.", status = "KafkaTopicStatus")]
#[kube(derive = "Default", derive = "PartialEq", attr = "cfg_attr(true, serde(default))")]
#[kube(schema = "disabled", crates(kube_core = "kube_core"))]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct KafkaTopicSpec {
    /// name in Kafka; the resource's own name when absent
    pub topic_name: Option<String>,
    /// number of partitions, which can only grow; the brokers' default for a new topic
    #[schemars(range(min = 1))]
    pub partitions: Option<i64>,
    /// replication factor; the brokers' default for a new topic
    #[schemars(range(min = 1, max = 32767))]
    pub replicas: Option<i64>,
    /// configuration of the topic, by Kafka's own keys; other settings are reset to their defaults, unless the topic would then keep less
    pub config: Option<FreeObject>,
}

/// The observed state of the topic.
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct KafkaTopicStatus {
    /// the state and any warnings, as in Kubernetes
    pub conditions: Option<Vec<Condition>>,
    /// the generation of the spec that this status describes
    pub observed_generation: Option<i64>,
    /// name in Kafka
    pub topic_name: Option<String>,
    /// Kafka's id of the topic
    pub topic_id: Option<String>,
    /// number of partitions that the topic has
    pub partitions: Option<i64>,
    /// present while the replication factor changes
    pub replicas_change: Option<ReplicasChange>,
    /// the settings for keeping and admitting records that this resource has given the topic, and that are reset if it omits them
    pub applied_retention: Option<Vec<String>>,
}

/// The value of [`KafkaTopicStatus::replicas_change`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ReplicasChange {
    /// the wanted factor
    pub target_replicas: Option<i64>,
    /// ongoing while partitions move
    pub state: Option<ReplicasChangeState>,
    /// what a pending change waits for
    pub message: Option<String>,
    /// identifies an ongoing change
    pub session_id: Option<String>,
}

/// The value of [`ReplicasChange::state`].
#[derive(JsonSchema, Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum ReplicasChangeState {
    Pending,
    Ongoing,
}
