//! Sections of older manifests that have no effect.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with_macros::skip_serializing_none;

use crate::shared::{
    Affinity, BudgetTemplate, ContainerTemplate, DeploymentTemplate, FreeObject, JmxOptions, JvmOptions, Logging,
    MetricsConfig, ObjectTemplate, PodTemplate, Probe, Resources, ServiceTemplate, StatefulSetTemplate, Storage,
    Toleration,
};

/// The value of [`super::KafkaSpec::zookeeper`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ZooKeeper {
    #[schemars(required, range(min = 1))]
    pub replicas: Option<i64>,
    pub image: Option<String>,
    /// storage of the nodes
    #[schemars(required)]
    pub storage: Option<Storage>,
    pub config: Option<FreeObject>,
    pub affinity: Option<Affinity>,
    pub tolerations: Option<Vec<Toleration>>,
    /// timing of the probe, as in Kubernetes
    pub liveness_probe: Option<Probe>,
    /// timing of the probe, as in Kubernetes
    pub readiness_probe: Option<Probe>,
    /// options of the Java virtual machine
    pub jvm_options: Option<JvmOptions>,
    /// opens the JMX port 9999 of a Java worker
    pub jmx_options: Option<JmxOptions>,
    /// CPU and memory requests and limits, as in Kubernetes
    pub resources: Option<Resources>,
    pub metrics: Option<FreeObject>,
    /// which metrics are served, under which names
    pub metrics_config: Option<MetricsConfig>,
    /// log levels, here or in a ConfigMap
    pub logging: Option<Logging>,
    /// no effect: no sidecar is needed
    pub tls_sidecar: Option<TlsSidecar>,
    pub template: Option<Box<ZooKeeperTemplate>>,
}

/// The value of [`ZooKeeper::template`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ZooKeeperTemplate {
    /// labels, annotations and pod management policy of the stateful set
    pub statefulset: Option<StatefulSetTemplate>,
    /// labels and annotations of the object
    pub pod_set: Option<ObjectTemplate>,
    /// template for the pods
    pub pod: Option<Box<PodTemplate>>,
    /// template for the container
    pub zookeeper_container: Option<Box<ContainerTemplate>>,
    /// template for the container
    pub tls_sidecar_container: Option<Box<ContainerTemplate>>,
    /// labels, annotations and IP families of the service
    pub client_service: Option<ServiceTemplate>,
    /// labels, annotations and IP families of the service
    pub nodes_service: Option<ServiceTemplate>,
    /// labels and annotations of the object
    pub persistent_volume_claim: Option<ObjectTemplate>,
    /// labels, annotations and maxUnavailable of the PodDisruptionBudget
    pub pod_disruption_budget: Option<BudgetTemplate>,
    /// labels and annotations of the object
    pub service_account: Option<ObjectTemplate>,
    /// labels and annotations of the object
    pub jmx_secret: Option<ObjectTemplate>,
}

/// The value of [`super::KafkaSpec::jmx_trans`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct JmxTrans {
    pub image: Option<String>,
    #[schemars(required)]
    pub output_definitions: Option<Vec<JmxTransOutput>>,
    #[schemars(required)]
    pub kafka_queries: Option<Vec<JmxTransQuery>>,
    pub log_level: Option<String>,
    /// CPU and memory requests and limits, as in Kubernetes
    pub resources: Option<Resources>,
    pub template: Option<JmxTransTemplate>,
}

/// An element of [`JmxTrans::output_definitions`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct JmxTransOutput {
    #[schemars(required)]
    pub name: Option<String>,
    #[schemars(required)]
    pub output_type: Option<String>,
    pub host: Option<String>,
    pub port: Option<i64>,
    pub flush_delay_in_seconds: Option<i64>,
    pub type_names: Option<Vec<String>>,
}

/// An element of [`JmxTrans::kafka_queries`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct JmxTransQuery {
    #[schemars(required)]
    #[serde(rename = "targetMBean")]
    pub target_mbean: Option<String>,
    #[schemars(required)]
    pub attributes: Option<Vec<String>>,
    #[schemars(required)]
    pub outputs: Option<Vec<String>>,
}

/// The value of [`JmxTrans::template`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct JmxTransTemplate {
    /// metadata and strategy of the Deployment, or of the StatefulSet of workers
    pub deployment: Option<DeploymentTemplate>,
    /// template for the pods
    pub pod: Option<Box<PodTemplate>>,
    /// template for the container
    pub container: Option<Box<ContainerTemplate>>,
    /// labels and annotations of the object
    pub service_account: Option<ObjectTemplate>,
}

/// The proxy through which pods reached ZooKeeper.
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct TlsSidecar {
    pub image: Option<String>,
    pub log_level: Option<SidecarLogLevel>,
    /// CPU and memory requests and limits, as in Kubernetes
    pub resources: Option<Resources>,
    /// timing of the probe, as in Kubernetes
    pub liveness_probe: Option<Probe>,
    /// timing of the probe, as in Kubernetes
    pub readiness_probe: Option<Probe>,
}

/// The value of [`TlsSidecar::log_level`].
#[derive(JsonSchema, Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum SidecarLogLevel {
    Emerg,
    Alert,
    Crit,
    Err,
    Warning,
    Notice,
    Info,
    Debug,
}
