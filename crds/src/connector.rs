//! KafkaConnector: a connector on the workers of a KafkaConnect.

use kube_derive::CustomResource;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with_macros::skip_serializing_none;

use crate::Condition;
use crate::shared::{FreeObject, Reference};

/// The desired state of the connector.
#[derive(CustomResource, JsonSchema, Clone, Debug, Default, PartialEq)]
#[kube(group = "kafka.strimzi.io", version = "v1", kind = "KafkaConnector", shortname = "kctr", namespaced)]
#[kube(doc = "A connector.", status = "KafkaConnectorStatus")]
#[kube(derive = "Default", derive = "PartialEq", attr = "cfg_attr(true, serde(default))")]
#[kube(schema = "disabled", crates(kube_core = "kube_core"))]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct KafkaConnectorSpec {
    #[serde(flatten)]
    pub connector: ConnectorSpec,
    /// Java class of the connector
    pub class: Option<String>,
}

/// The desired state of a connector. `pause` was replaced by `state` in 0.38.
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ConnectorSpec {
    /// maximum number of tasks
    #[schemars(range(min = 1))]
    pub tasks_max: Option<i64>,
    /// version of the plugin, or a range of versions
    pub version: Option<String>,
    /// configuration of the connector, by its own keys
    pub config: Option<FreeObject>,
    /// running by default
    pub state: Option<ConnectorState>,
    /// the older form of state: paused
    pub pause: Option<bool>,
    /// restarts a failed connector or task, with growing delays
    pub auto_restart: Option<AutoRestart>,
    /// where the annotation strimzi.io/connector-offsets=list writes offsets
    pub list_offsets: Option<ListOffsets>,
    /// where the annotation strimzi.io/connector-offsets=alter reads offsets
    pub alter_offsets: Option<AlterOffsets>,
}

/// The value of [`ConnectorSpec::state`].
#[derive(JsonSchema, Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum ConnectorState {
    Running,
    Paused,
    Stopped,
}

/// The value of [`ConnectorSpec::auto_restart`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct AutoRestart {
    /// true by default
    pub enabled: Option<bool>,
    /// unlimited by default
    pub max_restarts: Option<i64>,
}

/// The value of [`ConnectorSpec::list_offsets`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ListOffsets {
    /// the ConfigMap to write
    #[schemars(required)]
    pub to_config_map: Option<Reference>,
}

/// The value of [`ConnectorSpec::alter_offsets`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct AlterOffsets {
    /// the ConfigMap to read
    #[schemars(required)]
    pub from_config_map: Option<Reference>,
}

/// The observed state of the connector.
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct KafkaConnectorStatus {
    /// the state and any warnings, as in Kubernetes
    pub conditions: Option<Vec<Condition>>,
    /// the generation of the spec that this status describes
    pub observed_generation: Option<i64>,
    /// the status as the REST API reports it
    pub connector_status: Option<FreeObject>,
    /// the configured maximum number of tasks
    pub tasks_max: Option<i64>,
    /// selects the pods of the workers, for autoscalers
    pub label_selector: Option<String>,
    /// the topics that the connector uses
    pub topics: Option<Vec<String>>,
    /// the automatic restarts of a connector
    pub auto_restart: Option<AutoRestartStatus>,
    /// a refused configuration, and a request for offsets that waits
    pub deferred: Option<FreeObject>,
    /// the Secrets that the configuration names; the connector restarts when they change
    pub secrets: Option<SecretsStatus>,
}

/// The value of [`KafkaConnectorStatus::secrets`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct SecretsStatus {
    /// a fingerprint of each
    pub revision: Option<String>,
    /// when a change was noticed that still needs a restart
    pub changed_timestamp: Option<String>,
}

/// The automatic restarts of a connector.
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct AutoRestartStatus {
    /// name of the connector
    pub connector_name: Option<String>,
    /// number of restarts
    pub count: Option<i64>,
    /// time of the last one
    pub last_restart_timestamp: Option<String>,
}
