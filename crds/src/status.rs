//! The fields that the statuses of all kinds have: conditions and the observed generation.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use serde_with_macros::skip_serializing_none;

use crate::part::{Part, part};

/// The type of a status. Only statuses can be encoded again: a decoded spec lacks its faulty fields, and must not be written back.
pub trait Status: Part {
    /// Returns all conditions.
    fn conditions(&self) -> &[Condition];

    /// Replaces the conditions.
    fn set_conditions(&mut self, conditions: Vec<Condition>);

    /// Returns the generation of the spec that the status describes.
    fn observed_generation(&self) -> Option<i64>;

    /// Marks a generation as observed.
    fn set_observed_generation(&mut self, generation: i64);

    /// Returns the status as JSON.
    fn encode(&self) -> Value;

    /// Returns the first condition of a type, whatever its status.
    fn condition(&self, kind: &str) -> Option<&Condition> {
        self.conditions().iter().find(|condition| condition.kind() == kind)
    }

    /// Returns whether the condition of a type is true.
    fn holds(&self, kind: &str) -> bool {
        self.condition(kind).is_some_and(Condition::is_true)
    }

    /// Returns the status as JSON, together with the fields of `old` that this type lacks. They may belong to a wider type,
    /// to Strimzi or to a later release.
    fn encode_over(&self, old: &Value) -> Value {
        let mut json = self.encode();
        for (name, value) in old.as_object().into_iter().flatten() {
            if Self::schema().field(name).is_none() {
                json[name] = value.clone();
            }
        }
        json
    }

    /// Changes an encoded status, and keeps the fields that this type lacks.
    fn edit(json: &mut Value, change: impl FnOnce(&mut Self)) {
        let mut status = Self::decode(json);
        change(&mut status);
        *json = status.encode_over(json);
    }
}

/// The status of a resource of any kind.
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct CommonStatus {
    pub conditions: Option<Vec<Condition>>,
    pub observed_generation: Option<i64>,
}

/// One aspect of a resource's state, as in Kubernetes.
#[derive(JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Condition {
    pub type_: Option<String>,
    pub status: Option<String>,
    pub last_transition_time: Option<String>,
    pub reason: Option<String>,
    pub message: Option<String>,
}

impl Condition {
    /// Creates a condition without a reason, a message or a time.
    pub fn new(kind: &str, status: &str) -> Condition {
        Condition { type_: Some(kind.to_owned()), status: Some(status.to_owned()), ..Condition::default() }
    }

    /// Returns the type, such as `Ready`.
    pub fn kind(&self) -> &str {
        self.type_.as_deref().unwrap_or_default()
    }

    /// Returns the status: `True`, `False` or `Unknown`.
    pub fn status(&self) -> &str {
        self.status.as_deref().unwrap_or_default()
    }

    /// Returns whether the status is `True`.
    pub fn is_true(&self) -> bool {
        self.status() == "True"
    }

    /// Returns the reason, which is empty if the condition has none.
    pub fn reason(&self) -> &str {
        self.reason.as_deref().unwrap_or_default()
    }

    /// Returns the message.
    pub fn message(&self) -> Option<&str> {
        self.message.as_deref()
    }
}

/// Implements [`Status`]. `in` names the flattened field that has the conditions.
macro_rules! statuses {
    ($($type:path $(: in $base:ident)?,)*) => {$(
        part!($type);

        impl Status for $type {
            fn conditions(&self) -> &[Condition] {
                self$(.$base)?.conditions.as_deref().unwrap_or_default()
            }

            fn set_conditions(&mut self, conditions: Vec<Condition>) {
                self$(.$base)?.conditions = Some(conditions);
            }

            fn observed_generation(&self) -> Option<i64> {
                self$(.$base)?.observed_generation
            }

            fn set_observed_generation(&mut self, generation: i64) {
                self$(.$base)?.observed_generation = Some(generation);
            }

            fn encode(&self) -> Value {
                serde_json::to_value(self).expect("all keys are strings")
            }
        }
    )*};
}

statuses! {
    CommonStatus,
    crate::access::KafkaAccessStatus,
    crate::connect_s2i::KafkaConnectS2IStatus: in workers,
    crate::connector::KafkaConnectorStatus,
    crate::kafka::KafkaStatus,
    crate::mirror_maker2::MirrorStatus,
    crate::node_pool::KafkaNodePoolStatus,
    crate::rebalance::KafkaRebalanceStatus,
    crate::registry::SchemaRegistryStatus: in servers,
    crate::registry_schema::SchemaStatus,
    crate::shared::ServerStatus,
    crate::shared::WorkerStatus,
    crate::topic::KafkaTopicStatus,
    crate::user::KafkaUserStatus,
}
