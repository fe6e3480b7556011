//! KafkaNodePool: similar nodes of one cluster, since Strimzi 0.36.

use kube_derive::CustomResource;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with_macros::skip_serializing_none;

use crate::Condition;
use crate::shared::{ContainerTemplate, JvmOptions, ObjectTemplate, PodTemplate, Resources, Storage};

/// The desired state of the nodes.
#[derive(CustomResource, JsonSchema, Clone, Debug, Default, PartialEq)]
#[kube(group = "kafka.strimzi.io", version = "v1", kind = "KafkaNodePool", shortname = "knp", namespaced)]
#[kube(doc = "A group of similar nodes in a cluster.", status = "KafkaNodePoolStatus")]
#[kube(derive = "Default", derive = "PartialEq", attr = "cfg_attr(true, serde(default))")]
#[kube(schema = "disabled", crates(kube_core = "kube_core"))]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct KafkaNodePoolSpec {
    /// number of nodes
    #[schemars(required, range(min = 0))]
    pub replicas: Option<i64>,
    /// roles of the nodes
    #[schemars(required)]
    pub roles: Option<Vec<Role>>,
    /// storage of the nodes
    #[schemars(required)]
    pub storage: Option<Storage>,
    /// CPU and memory of each node, as in Kubernetes; replaces that of the Kafka resource
    pub resources: Option<Resources>,
    /// no effect: the brokers have no Java virtual machine
    pub jvm_options: Option<JvmOptions>,
    /// templates for the objects of this pool; each part replaces that of the Kafka resource
    pub template: Option<PoolTemplate>,
}

/// An element of [`KafkaNodePoolSpec::roles`].
#[derive(JsonSchema, Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Role {
    Controller,
    Broker,
}

/// The value of [`KafkaNodePoolSpec::template`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct PoolTemplate {
    /// metadata of the StatefulSet
    pub pod_set: Option<ObjectTemplate>,
    /// template for the pods
    pub pod: Option<Box<PodTemplate>>,
    /// metadata of each broker's Services
    pub per_pod_service: Option<ObjectTemplate>,
    /// metadata of each broker's Routes and TLSRoutes
    pub per_pod_route: Option<ObjectTemplate>,
    /// metadata of each broker's Ingresses
    pub per_pod_ingress: Option<ObjectTemplate>,
    /// metadata of the claims
    pub persistent_volume_claim: Option<ObjectTemplate>,
    /// template for the node's container
    pub kafka_container: Option<Box<ContainerTemplate>>,
    /// template for the container that formats the volumes
    pub init_container: Option<Box<ContainerTemplate>>,
}

/// The observed state of the nodes.
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct KafkaNodePoolStatus {
    /// the state and any warnings, as in Kubernetes
    pub conditions: Option<Vec<Condition>>,
    /// the generation of the spec that this status describes
    pub observed_generation: Option<i64>,
    /// ids of the nodes
    pub node_ids: Option<Vec<i64>>,
    /// Kafka's id of the cluster
    pub cluster_id: Option<String>,
    /// the roles that the nodes have
    pub roles: Option<Vec<Role>>,
    /// number of nodes, with those that are leaving
    pub replicas: Option<i64>,
    /// selects the pods, for autoscalers
    pub label_selector: Option<String>,
}
