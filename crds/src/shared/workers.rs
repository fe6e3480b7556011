//! The fields of all kinds that run Connect workers.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with_macros::skip_serializing_none;

use super::{
    Affinity, BudgetTemplate, ConfigMapVolume, ContainerTemplate, DeploymentTemplate, EnvVarSource, FreeObject,
    JvmOptions, Logging, Metadata, MetricsConfig, ObjectTemplate, PodTemplate, Probe, Resources, SecretVolume,
    ServiceTemplate, Toleration, Tracing,
};
use crate::Condition;

/// The fields in the spec of every kind that runs workers.
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Workers {
    /// number of workers; 3 by default
    #[schemars(range(min = 0))]
    pub replicas: Option<i64>,
    /// version of Kafka; the image decides which one runs
    pub version: Option<String>,
    /// image of the workers; the operator's default when absent, and always for KafkaMirrorMaker and KafkaConnectS2I
    pub image: Option<String>,
    /// CPU and memory of each worker, as in Kubernetes
    pub resources: Option<Resources>,
    /// timing of the probe, as in Kubernetes
    pub liveness_probe: Option<Probe>,
    /// timing of the probe, as in Kubernetes
    pub readiness_probe: Option<Probe>,
    /// options of the Java virtual machine, which a native mirror does not have
    pub jvm_options: Option<JvmOptions>,
    /// log levels, here or in a ConfigMap
    pub logging: Option<Logging>,
    /// rules of the JMX exporter, until 0.22; metricsConfig takes precedence
    pub metrics: Option<FreeObject>,
    /// which metrics are served, under which names
    pub metrics_config: Option<MetricsConfig>,
    /// distributed tracing
    pub tracing: Option<Tracing>,
    /// as in Kubernetes; template.pod.affinity takes precedence
    pub affinity: Option<Affinity>,
    /// as in Kubernetes; template.pod.tolerations takes precedence
    pub tolerations: Option<Vec<Toleration>>,
}

/// Templates for the generated objects.
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct WorkerTemplate {
    /// template for the pods
    pub pod: Option<Box<PodTemplate>>,
    /// metadata of the StatefulSet
    pub pod_set: Option<ObjectTemplate>,
    /// metadata and strategy of the Deployment, or of the StatefulSet of workers
    pub deployment: Option<DeploymentTemplate>,
    /// template for the worker's container
    pub connect_container: Option<Box<ContainerTemplate>>,
    /// template for the container that waits for the rack
    pub init_container: Option<Box<ContainerTemplate>>,
    /// the Service of the REST API
    pub api_service: Option<ServiceTemplate>,
    /// the headless Service of the workers
    pub headless_service: Option<ServiceTemplate>,
    /// labels, annotations and maxUnavailable of the PodDisruptionBudget
    pub pod_disruption_budget: Option<BudgetTemplate>,
    /// metadata of the workers' ServiceAccount
    pub service_account: Option<ObjectTemplate>,
    /// no effect: the workers need no rights in Kubernetes
    pub cluster_role_binding: Option<ObjectTemplate>,
    /// metadata of the Secret with the JMX password
    pub jmx_secret: Option<ObjectTemplate>,
    /// metadata of the build's ServiceAccount
    pub build_service_account: Option<ObjectTemplate>,
    /// metadata of the build's Job
    pub build_config: Option<BuildConfigTemplate>,
}

/// The value of [`WorkerTemplate::build_config`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct BuildConfigTemplate {
    /// labels and annotations, as in Kubernetes
    pub metadata: Option<Metadata>,
    /// Secret with the credentials for pulling the base image
    pub pull_secret: Option<String>,
}

/// Secrets and ConfigMaps for connectors, as environment variables or files. Replaced by the pod and container
/// templates in 1.0.
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ExternalConfiguration {
    /// environment variables, as in Kubernetes
    pub env: Option<Vec<ExternalVariable>>,
    /// as in Kubernetes; mounted in /opt/kafka/external-configuration
    pub volumes: Option<Vec<ExternalVolume>>,
}

/// An element of [`ExternalConfiguration::env`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ExternalVariable {
    #[schemars(required)]
    pub name: Option<String>,
    #[schemars(required, extend("description" = null))]
    pub value_from: Option<EnvVarSource>,
}

/// An element of [`ExternalConfiguration::volumes`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ExternalVolume {
    #[schemars(required)]
    pub name: Option<String>,
    pub secret: Option<SecretVolume>,
    pub config_map: Option<ConfigMapVolume>,
}

/// The observed state of the workers.
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct WorkerStatus {
    /// the state and any warnings, as in Kubernetes
    pub conditions: Option<Vec<Condition>>,
    /// the generation of the spec that this status describes
    pub observed_generation: Option<i64>,
    /// address of the REST API
    pub url: Option<String>,
    /// number of workers
    pub replicas: Option<i64>,
    /// selects the pods, for autoscalers
    pub label_selector: Option<String>,
    /// the group and the storage topics that the workers use
    pub applied: Option<FreeObject>,
    /// the installed connectors
    pub connector_plugins: Option<Vec<ConnectorPlugin>>,
}

/// An element of [`WorkerStatus::connector_plugins`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ConnectorPlugin {
    /// its Java class
    pub class: Option<String>,
    /// source or sink
    pub type_: Option<String>,
    /// its version
    pub version: Option<String>,
}
