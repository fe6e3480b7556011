//! KafkaRebalance: a request to move replicas and leaders.

use kube_derive::CustomResource;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with_macros::skip_serializing_none;

use crate::Condition;
use crate::shared::FreeObject;

/// What to balance, and how fast.
#[derive(CustomResource, JsonSchema, Clone, Debug, Default, PartialEq)]
#[kube(group = "kafka.strimzi.io", version = "v1", kind = "KafkaRebalance", shortname = "kr", namespaced)]
#[kube(doc = "A request to move replicas and leaders.", status = "KafkaRebalanceStatus")]
#[kube(derive = "Default", derive = "PartialEq", attr = "cfg_attr(true, serde(default))")]
#[kube(schema = "disabled", crates(kube_core = "kube_core"))]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct KafkaRebalanceSpec {
    /// full by default
    pub mode: Option<RebalanceMode>,
    /// the brokers to fill in mode add-brokers, or to empty in mode remove-brokers
    pub brokers: Option<Vec<i64>>,
    /// the volumes to empty in mode remove-disks
    pub move_replicas_off_volumes: Option<Vec<BrokerVolumes>>,
    /// what to balance, by the names of Cruise Control's goals; all by default
    pub goals: Option<Vec<String>>,
    /// whether goals may omit hard goals
    pub skip_hard_goal_check: Option<bool>,
    /// balance between the disks of each broker instead of between brokers
    pub rebalance_disk: Option<bool>,
    /// regular expression for the names of topics that are not moved
    pub excluded_topics: Option<String>,
    /// moves into or out of a broker at a time; 5 by default
    #[schemars(range(min = 0))]
    pub concurrent_partition_movements_per_broker: Option<i64>,
    /// moves between the disks of a broker at a time; 2 by default
    #[schemars(range(min = 0))]
    pub concurrent_intra_broker_partition_movements: Option<i64>,
    /// leader changes at a time; 1000 by default
    #[schemars(range(min = 0))]
    pub concurrent_leader_movements: Option<i64>,
    /// upper bound for copying, in bytes per second and broker
    #[schemars(range(min = 0))]
    pub replication_throttle: Option<i64>,
    /// the order of moves, by the names of Cruise Control's strategies
    pub replica_movement_strategies: Option<Vec<String>>,
}

/// The value of [`KafkaRebalanceSpec::mode`].
#[derive(JsonSchema, Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum RebalanceMode {
    Full,
    AddBrokers,
    RemoveBrokers,
    RemoveDisks,
}

/// An element of [`KafkaRebalanceSpec::move_replicas_off_volumes`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct BrokerVolumes {
    /// id of the broker
    pub broker_id: Option<i64>,
    /// ids of its volumes
    pub volume_ids: Option<Vec<i64>>,
}

/// The state of the rebalance.
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct KafkaRebalanceStatus {
    /// the state and any warnings, as in Kubernetes
    pub conditions: Option<Vec<Condition>>,
    /// the generation of the spec that this status describes
    pub observed_generation: Option<i64>,
    /// identifies the proposal
    pub session_id: Option<String>,
    /// where the progress is reported
    pub progress: Option<RebalanceProgress>,
    /// summary of the proposal
    pub optimization_result: Option<FreeObject>,
}

/// The value of [`KafkaRebalanceStatus::progress`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct RebalanceProgress {
    /// name of the ConfigMap with the progress
    pub rebalance_progress_config_map: Option<String>,
}
