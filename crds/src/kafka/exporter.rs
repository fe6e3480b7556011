//! `spec.kafkaExporter`, whose metrics the brokers serve.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with_macros::skip_serializing_none;

use crate::schema::derive::shallow;
use crate::shared::{
    BudgetTemplate, ContainerTemplate, DeploymentTemplate, ObjectTemplate, PodTemplate, Probe, Resources,
};

/// The value of [`super::KafkaSpec::kafka_exporter`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct KafkaExporter {
    /// no effect: there is no pod
    pub image: Option<String>,
    /// the groups that are reported
    pub group_regex: Option<String>,
    /// the topics that are reported
    pub topic_regex: Option<String>,
    /// the groups that are left out
    pub group_exclude_regex: Option<String>,
    /// the topics that are left out
    pub topic_exclude_regex: Option<String>,
    /// no effect: there is no pod
    pub resources: Option<Resources>,
    /// no effect: there is no pod
    pub logging: Option<String>,
    /// no effect: there is no pod
    pub liveness_probe: Option<Probe>,
    /// no effect: there is no pod
    pub readiness_probe: Option<Probe>,
    /// no effect: there is no pod
    pub enable_sarama_logging: Option<bool>,
    /// also reports partitions that no member is assigned; true by default
    pub show_all_offsets: Option<bool>,
    /// no effect: there is no pod
    #[schemars(transform = shallow)]
    pub template: Option<ExporterTemplate>,
}

/// The value of [`KafkaExporter::template`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ExporterTemplate {
    /// metadata and strategy of the Deployment, or of the StatefulSet of workers
    pub deployment: Option<DeploymentTemplate>,
    /// template for the pods
    pub pod: Option<Box<PodTemplate>>,
    /// labels and annotations of the object
    pub service: Option<ObjectTemplate>,
    /// template for the container
    pub container: Option<Box<ContainerTemplate>>,
    /// labels and annotations of the object
    pub service_account: Option<ObjectTemplate>,
    /// labels, annotations and maxUnavailable of the PodDisruptionBudget
    pub pod_disruption_budget: Option<BudgetTemplate>,
}
