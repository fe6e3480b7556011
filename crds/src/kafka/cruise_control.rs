//! `spec.cruiseControl`, which configures the operator's balancer.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with_macros::skip_serializing_none;

use super::TlsSidecar;
use crate::schema::derive::shallow;
use crate::shared::{
    BudgetTemplate, ContainerTemplate, DeploymentTemplate, FreeObject, FromSecret, JvmOptions, Logging, MetricsConfig,
    ObjectTemplate, PodTemplate, Probe, Reference, Resources, ServiceTemplate,
};

const BYTE_RATE: &str = "[0-9]+([KMG]i?)?B/s";
const CORES: &str = "^[0-9]+([.][0-9]{0,3}|[m]?)$";

/// The value of [`super::KafkaSpec::cruise_control`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct CruiseControl {
    /// no effect: there is no pod
    pub image: Option<String>,
    /// goals, thresholds and limits, by Cruise Control's keys
    pub config: Option<FreeObject>,
    /// no effect: there is no pod
    pub resources: Option<Resources>,
    /// no effect: there is no pod
    pub liveness_probe: Option<Probe>,
    /// no effect: there is no pod
    pub readiness_probe: Option<Probe>,
    /// no effect: there is no pod
    pub jvm_options: Option<JvmOptions>,
    /// the operator's log level for this cluster's rebalances and healing
    pub logging: Option<Logging>,
    /// no effect: there is no pod
    pub metrics: Option<FreeObject>,
    /// no effect: there is no pod
    pub metrics_config: Option<MetricsConfig>,
    /// no effect: no sidecar is needed
    #[schemars(transform = shallow)]
    pub tls_sidecar: Option<TlsSidecar>,
    /// the load that a broker can carry
    pub broker_capacity: Option<BrokerCapacity>,
    /// no effect: Cruise Control's REST API is not served
    pub api_users: Option<ApiUsers>,
    /// the rebalances that the operator starts itself
    pub auto_rebalance: Option<Vec<AutoRebalance>>,
    /// no effect: there is no pod
    #[schemars(transform = shallow)]
    pub template: Option<CruiseControlTemplate>,
}

/// The value of [`CruiseControl::broker_capacity`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct BrokerCapacity {
    /// no effect: the brokers report the sizes of their volumes
    #[schemars(pattern("^[0-9]+([.][0-9]*)?([KMGTPE]i?|e[0-9]+)?$"))]
    pub disk: Option<String>,
    /// no effect: use cpu
    #[schemars(range(min = 0, max = 100))]
    pub cpu_utilization: Option<i64>,
    /// cores, such as 500m; by default from the broker's resources
    #[schemars(pattern(CORES))]
    pub cpu: Option<String>,
    /// a rate such as 10MiB/s
    #[schemars(pattern(BYTE_RATE))]
    pub inbound_network: Option<String>,
    /// a rate such as 10MiB/s
    #[schemars(pattern(BYTE_RATE))]
    pub outbound_network: Option<String>,
    /// other capacities for some brokers
    pub overrides: Option<Vec<CapacityOverride>>,
}

/// An element of [`BrokerCapacity::overrides`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct CapacityOverride {
    /// their ids
    #[schemars(required)]
    pub brokers: Option<Vec<i64>>,
    /// cores, such as 500m
    #[schemars(pattern(CORES))]
    pub cpu: Option<String>,
    /// a rate such as 10MiB/s
    #[schemars(pattern(BYTE_RATE))]
    pub inbound_network: Option<String>,
    /// a rate such as 10MiB/s
    #[schemars(pattern(BYTE_RATE))]
    pub outbound_network: Option<String>,
}

/// The value of [`CruiseControl::api_users`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ApiUsers {
    #[schemars(required, extend("description" = null))]
    pub type_: Option<ApiUsersType>,
    /// an entry of a Secret
    #[schemars(required)]
    pub value_from: Option<FromSecret>,
}

/// The value of [`ApiUsers::type_`].
#[derive(JsonSchema, Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub enum ApiUsersType {
    HashLoginService,
}

/// An element of [`CruiseControl::auto_rebalance`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct AutoRebalance {
    /// after a scale-up, before a scale-down, or when the load is uneven
    #[schemars(required)]
    pub mode: Option<AutoRebalanceMode>,
    /// a KafkaRebalance whose goals and limits are copied
    pub template: Option<Reference>,
}

/// The value of [`AutoRebalance::mode`].
#[derive(JsonSchema, Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum AutoRebalanceMode {
    AddBrokers,
    RemoveBrokers,
    Imbalance,
}

/// The value of [`CruiseControl::template`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct CruiseControlTemplate {
    /// metadata and strategy of the Deployment, or of the StatefulSet of workers
    pub deployment: Option<DeploymentTemplate>,
    /// template for the pods
    pub pod: Option<Box<PodTemplate>>,
    /// labels, annotations and IP families of the service
    pub api_service: Option<ServiceTemplate>,
    /// labels, annotations and maxUnavailable of the PodDisruptionBudget
    pub pod_disruption_budget: Option<BudgetTemplate>,
    /// template for the container
    pub cruise_control_container: Option<Box<ContainerTemplate>>,
    /// template for the container
    pub tls_sidecar_container: Option<Box<ContainerTemplate>>,
    /// labels and annotations of the object
    pub service_account: Option<ObjectTemplate>,
}
