//! The status of a Kafka.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with_macros::skip_serializing_none;

use super::AutoRebalanceMode;
use crate::Condition;
use crate::shared::{FreeObject, Reference};

/// The observed state of the cluster.
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct KafkaStatus {
    /// the state and any warnings, as in Kubernetes
    pub conditions: Option<Vec<Condition>>,
    /// the generation of the spec that this status describes
    pub observed_generation: Option<i64>,
    /// short description of the state of the cluster
    pub phase: Option<String>,
    /// ready and total brokers, such as 1/1
    pub ready_brokers: Option<String>,
    /// partitions without a leader; absent while unknown
    pub offline_partitions: Option<i64>,
    /// partitions with a replica that is out of sync; absent while unknown
    pub under_replicated_partitions: Option<i64>,
    /// node id of the active controller; absent while there is none, or it is unknown
    pub quorum_leader: Option<i64>,
    /// when the certificate of the cluster CA expires
    pub cluster_ca_expiry: Option<String>,
    /// when the certificate of the clients CA expires
    pub clients_ca_expiry: Option<String>,
    /// addresses for clients
    pub listeners: Option<Vec<ListenerStatus>>,
    /// the pools of the cluster
    pub kafka_node_pools: Option<Vec<Reference>>,
    /// the nodes that have joined the cluster
    pub registered_node_ids: Option<Vec<i64>>,
    /// Kafka's id of the cluster
    pub cluster_id: Option<String>,
    /// the release of the operator that last found the cluster ready and settled
    pub operator_last_successful_version: Option<String>,
    /// the release of Ottla that the nodes run; it changes when an upgrade has ended
    pub release: Option<String>,
    /// version of Kafka that the brokers speak
    pub kafka_version: Option<String>,
    /// version of the metadata log's format
    pub kafka_metadata_version: Option<String>,
    /// only Strimzi writes it
    pub kafka_metadata_state: Option<MetadataState>,
    /// the state of spec.cruiseControl.autoRebalance
    pub auto_rebalance: Option<AutoRebalanceStatus>,
    /// only Strimzi writes it
    pub cluster_security: Option<FreeObject>,
}

impl KafkaStatus {
    /// Returns whether the cluster has been ready at least once.
    pub fn has_been_ready(&self) -> bool {
        self.operator_last_successful_version.is_some()
    }

    /// Returns the phase, which is empty if the status has none.
    pub fn phase(&self) -> &str {
        self.phase.as_deref().unwrap_or_default()
    }
}

/// An element of [`KafkaStatus::listeners`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ListenerStatus {
    /// name of the listener
    pub name: Option<String>,
    /// the name again, if spec.kafka.listeners is an object
    pub type_: Option<String>,
    /// the bootstrap addresses
    pub addresses: Option<Vec<ListenerAddress>>,
    /// the same, as a value for bootstrap.servers
    pub bootstrap_servers: Option<String>,
    /// the certificates that clients must trust, in PEM form
    pub certificates: Option<Vec<String>>,
}

/// An element of [`ListenerStatus::addresses`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ListenerAddress {
    /// a name or an IP address
    pub host: Option<String>,
    /// its port
    pub port: Option<i64>,
}

/// The value of [`KafkaStatus::kafka_metadata_state`].
#[derive(JsonSchema, Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
pub enum MetadataState {
    ZooKeeper,
    KRaftMigration,
    KRaftDualWriting,
    KRaftPostMigration,
    PreKRaft,
    KRaft,
}

/// The value of [`KafkaStatus::auto_rebalance`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct AutoRebalanceStatus {
    /// the rebalance in progress
    pub state: Option<AutoRebalanceState>,
    /// when the state last changed
    pub last_transition_time: Option<String>,
    /// the rebalances that are due
    pub modes: Option<Vec<DueRebalance>>,
}

/// The value of [`AutoRebalanceStatus::state`].
#[derive(JsonSchema, Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
pub enum AutoRebalanceState {
    Idle,
    RebalanceOnScaleDown,
    RebalanceOnScaleUp,
    RebalanceOnImbalance,
}

/// An element of [`AutoRebalanceStatus::modes`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct DueRebalance {
    /// the kind of rebalance
    pub mode: Option<AutoRebalanceMode>,
    /// the brokers to fill or to empty
    pub brokers: Option<Vec<i64>>,
}
