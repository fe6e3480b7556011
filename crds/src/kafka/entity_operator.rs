//! The sections that turn on the management of topics and users.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with_macros::skip_serializing_none;

use super::TlsSidecar;
use crate::schema::derive::shallow;
use crate::shared::{
    Affinity, BudgetTemplate, ContainerTemplate, DeploymentTemplate, JvmOptions, Logging, ObjectTemplate, PodTemplate,
    Probe, Resources, Toleration,
};

/// The value of [`super::KafkaSpec::entity_operator`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct EntityOperator {
    /// manages KafkaTopic resources
    pub topic_operator: Option<Box<TopicOperator>>,
    /// manages KafkaUser resources
    pub user_operator: Option<Box<UserOperator>>,
    /// no effect: there is no pod
    #[schemars(transform = shallow)]
    pub affinity: Option<Affinity>,
    /// no effect: there is no pod
    pub tolerations: Option<Vec<Toleration>>,
    /// no effect: no sidecar is needed
    #[schemars(transform = shallow)]
    pub tls_sidecar: Option<TlsSidecar>,
    /// only some variables of the two containers are read
    #[schemars(transform = shallow)]
    pub template: Option<EntityOperatorTemplate>,
}

/// The value of [`EntityOperator::topic_operator`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct TopicOperator {
    /// namespace of the KafkaTopics, if the operator allows another than the cluster's
    pub watched_namespace: Option<String>,
    /// no effect: there is no pod
    pub image: Option<String>,
    /// time between full comparisons with the brokers; 120000 by default
    #[schemars(range(min = 0))]
    pub reconciliation_interval_ms: Option<i64>,
    /// the older form of reconciliationIntervalMs
    #[schemars(range(min = 0))]
    pub reconciliation_interval_seconds: Option<i64>,
    /// no effect
    #[schemars(range(min = 0))]
    pub zookeeper_session_timeout_seconds: Option<i64>,
    /// no effect
    #[schemars(range(min = 0))]
    pub topic_metadata_max_attempts: Option<i64>,
    /// no effect: there is no pod
    pub startup_probe: Option<Probe>,
    /// no effect: there is no pod
    pub liveness_probe: Option<Probe>,
    /// no effect: there is no pod
    pub readiness_probe: Option<Probe>,
    /// no effect: there is no pod
    pub resources: Option<Resources>,
    /// the operator's log level for this cluster's topics
    pub logging: Option<Logging>,
    /// no effect: there is no pod
    pub jvm_options: Option<JvmOptions>,
}

/// The value of [`EntityOperator::user_operator`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct UserOperator {
    /// namespace of the KafkaUsers, if the operator allows another than the cluster's
    pub watched_namespace: Option<String>,
    /// no effect: there is no pod
    pub image: Option<String>,
    /// time between full comparisons with the brokers; 120000 by default
    #[schemars(range(min = 0))]
    pub reconciliation_interval_ms: Option<i64>,
    /// the older form of reconciliationIntervalMs
    #[schemars(range(min = 0))]
    pub reconciliation_interval_seconds: Option<i64>,
    /// no effect
    #[schemars(range(min = 0))]
    pub zookeeper_session_timeout_seconds: Option<i64>,
    /// prefix of the names of users' Secrets
    pub secret_prefix: Option<String>,
    /// no effect: there is no pod
    pub liveness_probe: Option<Probe>,
    /// no effect: there is no pod
    pub readiness_probe: Option<Probe>,
    /// no effect: there is no pod
    pub resources: Option<Resources>,
    /// the operator's log level for this cluster's users
    pub logging: Option<Logging>,
    /// no effect: there is no pod
    pub jvm_options: Option<JvmOptions>,
}

/// The value of [`EntityOperator::template`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct EntityOperatorTemplate {
    /// no effect: there is no pod
    pub deployment: Option<DeploymentTemplate>,
    /// no effect: there is no pod
    pub pod: Option<Box<PodTemplate>>,
    /// only the variable STRIMZI_ALTERABLE_TOPIC_CONFIG is read
    pub topic_operator_container: Option<Box<ContainerTemplate>>,
    /// only the variables STRIMZI_IGNORED_USERS_PATTERN and STRIMZI_SCRAM_SHA_PASSWORD_LENGTH are read
    pub user_operator_container: Option<Box<ContainerTemplate>>,
    /// no effect: there is no pod
    pub tls_sidecar_container: Option<Box<ContainerTemplate>>,
    /// no effect: there is no pod
    pub service_account: Option<ObjectTemplate>,
    /// no effect: there is no pod
    pub pod_disruption_budget: Option<BudgetTemplate>,
    /// no effect: there is no pod
    pub entity_operator_role: Option<ObjectTemplate>,
    /// no effect: there is no pod
    pub topic_operator_role_binding: Option<ObjectTemplate>,
    /// no effect: there is no pod
    pub user_operator_role_binding: Option<ObjectTemplate>,
}

/// The value of [`super::KafkaSpec::topic_operator`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct StandaloneTopicOperator {
    /// namespace of the KafkaTopics, if the operator allows another than the cluster's
    pub watched_namespace: Option<String>,
    /// no effect: there is no pod
    pub image: Option<String>,
    /// time between full comparisons with the brokers; 120 by default
    #[schemars(range(min = 0))]
    pub reconciliation_interval_seconds: Option<i64>,
    /// no effect
    #[schemars(range(min = 0))]
    pub zookeeper_session_timeout_seconds: Option<i64>,
    /// no effect
    #[schemars(range(min = 0))]
    pub topic_metadata_max_attempts: Option<i64>,
    /// no effect: there is no pod
    #[schemars(transform = shallow)]
    pub affinity: Option<Affinity>,
    /// no effect: there is no pod
    pub resources: Option<Resources>,
    /// no effect: no sidecar is needed
    #[schemars(transform = shallow)]
    pub tls_sidecar: Option<TlsSidecar>,
    /// the operator's log level for this cluster's topics
    pub logging: Option<Logging>,
    /// no effect: there is no pod
    pub jvm_options: Option<JvmOptions>,
    /// no effect: there is no pod
    pub liveness_probe: Option<Probe>,
    /// no effect: there is no pod
    pub readiness_probe: Option<Probe>,
}
