//! `spec.tenants`. The API server takes it in any form, because it would silently drop a misspelled cap.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Number, Value};
use serde_with_macros::skip_serializing_none;

/// The grant of one namespace.
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Tenant {
    /// the namespace whose KafkaTopics and KafkaUsers may name this cluster
    #[schemars(required)]
    pub namespace: Option<String>,
    /// the start of its topics, groups and transactional ids; the namespace and a dot by default
    pub prefix: Option<String>,
    /// the most partitions of all its topics; 1000 by default
    #[schemars(range(min = 0))]
    pub max_partitions: Option<i64>,
    /// the most that all replicas of its topics may be configured to retain, such as 100Gi
    pub max_storage: Option<Value>,
    /// the most users; 100 by default
    #[schemars(range(min = 0))]
    pub max_users: Option<i64>,
    /// the default and the maximum for each of its users
    pub quotas: Option<TenantQuotas>,
    /// further topic settings that it may use, or other bounds for the usual ones
    pub topic_config: Option<Vec<TopicSetting>>,
    /// lets its clients create and alter topics, which no cap restricts; false by default
    pub allow_topic_admin: Option<bool>,
}

/// The value of [`Tenant::quotas`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct TenantQuotas {
    /// bytes per second that a user may write to each broker
    #[schemars(range(min = 1))]
    pub producer_byte_rate: Option<i64>,
    /// bytes per second that a user may read from each broker
    #[schemars(range(min = 1))]
    pub consumer_byte_rate: Option<i64>,
    /// share of one thread's time on each broker
    #[schemars(range(min = 1))]
    pub request_percentage: Option<i64>,
    /// partitions created or deleted per second
    #[schemars(range(min = 0))]
    pub controller_mutation_rate: Option<Number>,
}

/// An element of [`Tenant::topic_config`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct TopicSetting {
    /// the key
    #[schemars(required)]
    pub name: Option<String>,
    /// the least value
    pub min: Option<Number>,
    /// the greatest value
    pub max: Option<Number>,
}
