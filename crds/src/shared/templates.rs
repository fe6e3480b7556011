//! Templates for the objects that the operator creates.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with_macros::skip_serializing_none;

use super::{
    Affinity, ClaimVolume, ConfigMapVolume, ContainerSecurity, NamedValue, PlainMap, PodSecurity, QUANTITY, Reference,
    SecretKey, SecretVolume, Toleration, TopologySpread, Volume,
};

/// Labels and annotations, as in Kubernetes.
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Metadata {
    pub labels: Option<PlainMap>,
    pub annotations: Option<PlainMap>,
}

/// Labels and annotations of the object.
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ObjectTemplate {
    /// labels and annotations, as in Kubernetes
    pub metadata: Option<Metadata>,
}

/// Labels, annotations and IP families of the service.
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ServiceTemplate {
    /// labels and annotations, as in Kubernetes
    pub metadata: Option<Metadata>,
    /// as in Kubernetes
    pub ip_family_policy: Option<IpFamilyPolicy>,
    /// as in Kubernetes
    pub ip_families: Option<Vec<IpFamily>>,
}

/// The value of [`ServiceTemplate::ip_family_policy`].
#[derive(JsonSchema, Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
pub enum IpFamilyPolicy {
    SingleStack,
    PreferDualStack,
    RequireDualStack,
}

/// An element of [`ServiceTemplate::ip_families`].
#[derive(JsonSchema, Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
pub enum IpFamily {
    #[serde(rename = "IPv4")]
    Ipv4,
    #[serde(rename = "IPv6")]
    Ipv6,
}

/// Labels and annotations of the service. Its other fields moved to the listener in Strimzi 0.22.
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ExternalServiceTemplate {
    /// labels and annotations, as in Kubernetes
    pub metadata: Option<Metadata>,
    /// used if the listener's configuration has none
    pub external_traffic_policy: Option<ExternalTrafficPolicy>,
    /// used if the listener's configuration has none
    pub load_balancer_source_ranges: Option<Vec<String>>,
}

/// The value of [`ExternalServiceTemplate::external_traffic_policy`].
#[derive(JsonSchema, Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
pub enum ExternalTrafficPolicy {
    Local,
    Cluster,
}

/// Metadata and strategy of the Deployment, or of the StatefulSet of workers.
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct DeploymentTemplate {
    /// labels and annotations, as in Kubernetes
    pub metadata: Option<Metadata>,
    /// Recreate stops all pods before a change
    pub deployment_strategy: Option<DeploymentStrategy>,
}

/// The value of [`DeploymentTemplate::deployment_strategy`].
#[derive(JsonSchema, Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
pub enum DeploymentStrategy {
    RollingUpdate,
    Recreate,
}

/// Labels, annotations and pod management policy of the stateful set.
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct StatefulSetTemplate {
    /// labels and annotations, as in Kubernetes
    pub metadata: Option<Metadata>,
    /// no effect: pods are managed in parallel
    pub pod_management_policy: Option<PodManagementPolicy>,
}

/// The value of [`StatefulSetTemplate::pod_management_policy`].
#[derive(JsonSchema, Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
pub enum PodManagementPolicy {
    OrderedReady,
    Parallel,
}

/// Labels, annotations and maxUnavailable of the PodDisruptionBudget.
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct BudgetTemplate {
    /// labels and annotations, as in Kubernetes
    pub metadata: Option<Metadata>,
    /// pods that may be evicted at a time; 1 by default
    #[schemars(range(min = 0))]
    pub max_unavailable: Option<i64>,
}

/// Template for the pods.
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct PodTemplate {
    /// labels and annotations, as in Kubernetes
    pub metadata: Option<Metadata>,
    /// Secrets with credentials of a registry, as in Kubernetes
    pub image_pull_secrets: Option<Vec<Reference>>,
    /// users, groups and profiles that the pods run with, as in Kubernetes
    pub security_context: Option<Box<PodSecurity>>,
    /// time to shut down before the pod is killed
    #[schemars(range(min = 0))]
    pub termination_grace_period_seconds: Option<i64>,
    /// node and pod affinity, as in Kubernetes
    pub affinity: Option<Affinity>,
    /// taints of nodes that the pods tolerate, as in Kubernetes
    pub tolerations: Option<Vec<Toleration>>,
    /// how pods are spread over zones and nodes, as in Kubernetes
    pub topology_spread_constraints: Option<Vec<TopologySpread>>,
    /// as in Kubernetes
    pub priority_class_name: Option<String>,
    /// as in Kubernetes
    pub scheduler_name: Option<String>,
    /// as in Kubernetes
    pub host_aliases: Option<Vec<HostAlias>>,
    /// as in Kubernetes
    pub dns_policy: Option<DnsPolicy>,
    /// as in Kubernetes
    pub dns_config: Option<DnsConfig>,
    /// as in Kubernetes
    pub enable_service_links: Option<bool>,
    /// size of /tmp; by default 5Mi for nodes, and 64Mi for workers and servers
    #[schemars(pattern(QUANTITY))]
    pub tmp_dir_size_limit: Option<String>,
    /// as in Kubernetes
    pub host_users: Option<bool>,
    /// additional volumes, as in Kubernetes
    pub volumes: Option<Vec<Volume>>,
    /// nodes and workers only: volumes of single pods
    pub templated_volumes: Option<Vec<TemplatedVolume>>,
}

/// An element of [`PodTemplate::host_aliases`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct HostAlias {
    pub hostnames: Option<Vec<String>>,
    pub ip: Option<String>,
}

/// The value of [`PodTemplate::dns_policy`].
#[derive(JsonSchema, Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
pub enum DnsPolicy {
    ClusterFirst,
    ClusterFirstWithHostNet,
    Default,
    None,
}

/// The value of [`PodTemplate::dns_config`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct DnsConfig {
    pub nameservers: Option<Vec<String>>,
    pub options: Option<Vec<NamedValue>>,
    pub searches: Option<Vec<String>>,
}

/// An element of [`PodTemplate::templated_volumes`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct TemplatedVolume {
    /// the name that mounts refer to
    pub name: Option<String>,
    /// as in Kubernetes
    pub secret: Option<SecretVolume>,
    /// as in Kubernetes
    pub config_map: Option<ConfigMapVolume>,
    /// as in Kubernetes
    pub persistent_volume_claim: Option<ClaimVolume>,
}

/// Template for the container.
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ContainerTemplate {
    /// additional environment variables, as in Kubernetes
    pub env: Option<Vec<EnvVar>>,
    /// as in Kubernetes
    pub security_context: Option<ContainerSecurity>,
    /// mounts below /mnt, as in Kubernetes
    pub volume_mounts: Option<Vec<VolumeMount>>,
}

/// An element of [`ContainerTemplate::env`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct EnvVar {
    pub name: Option<String>,
    pub value: Option<String>,
    pub value_from: Option<EnvVarSource>,
}

/// The value of [`EnvVar::value_from`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct EnvVarSource {
    pub secret_key_ref: Option<SecretKey>,
    pub config_map_key_ref: Option<SecretKey>,
}

/// An element of [`ContainerTemplate::volume_mounts`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct VolumeMount {
    pub mount_path: Option<String>,
    pub mount_propagation: Option<String>,
    pub name: Option<String>,
    pub read_only: Option<bool>,
    pub recursive_read_only: Option<String>,
    pub sub_path: Option<String>,
    pub sub_path_expr: Option<String>,
}
