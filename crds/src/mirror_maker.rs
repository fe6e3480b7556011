//! KafkaMirrorMaker: the predecessor of KafkaMirrorMaker2, which Strimzi 0.46 removed.

use kube_derive::CustomResource;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with_macros::skip_serializing_none;

use crate::mirror_maker2::MirrorStatus;
use crate::shared::{
    BudgetTemplate, ClientAuthentication, ClientTls, ContainerTemplate, DeploymentTemplate, FreeObject, ObjectTemplate,
    PodTemplate, Workers,
};

/// The desired state of the mirror; use KafkaMirrorMaker2 for new mirrors.
#[derive(CustomResource, JsonSchema, Clone, Debug, Default, PartialEq)]
#[kube(group = "kafka.strimzi.io", version = "v1beta2", kind = "KafkaMirrorMaker", shortname = "kmm", namespaced)]
#[kube(doc = "The predecessor of KafkaMirrorMaker2.", status = "MirrorStatus")]
#[kube(derive = "Default", derive = "PartialEq", attr = "cfg_attr(true, serde(default))")]
#[kube(schema = "disabled", crates(kube_core = "kube_core"))]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct KafkaMirrorMakerSpec {
    #[serde(flatten)]
    pub workers: Workers,
    /// regular expression for the topics to copy
    pub include: Option<String>,
    /// the older name of include
    pub whitelist: Option<String>,
    /// the source cluster
    #[schemars(required)]
    pub consumer: Option<MirrorMakerConsumer>,
    /// the target cluster
    #[schemars(required)]
    pub producer: Option<MirrorMakerProducer>,
    /// templates for the generated objects
    pub template: Option<MirrorMakerTemplate>,
}

/// The value of [`KafkaMirrorMakerSpec::consumer`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct MirrorMakerConsumer {
    /// addresses of the brokers, separated by commas
    #[schemars(required)]
    pub bootstrap_servers: Option<String>,
    /// the group whose committed offsets the mirror starts at
    #[schemars(required)]
    pub group_id: Option<String>,
    /// tasks for each worker
    #[schemars(range(min = 1))]
    pub num_streams: Option<i64>,
    /// milliseconds between commits of the mirrored positions
    pub offset_commit_interval: Option<i64>,
    /// TLS for connections to the brokers; `tls: {}` trusts the public certificate authorities
    pub tls: Option<ClientTls>,
    /// how the pods authenticate to the brokers
    pub authentication: Option<Box<ClientAuthentication>>,
    /// configuration of the consumer, by Kafka's own keys
    pub config: Option<FreeObject>,
}

/// The value of [`KafkaMirrorMakerSpec::producer`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct MirrorMakerProducer {
    /// addresses of the brokers, separated by commas
    #[schemars(required)]
    pub bootstrap_servers: Option<String>,
    /// no effect: a record that the target rejects is never skipped
    pub abort_on_send_failure: Option<bool>,
    /// TLS for connections to the brokers; `tls: {}` trusts the public certificate authorities
    pub tls: Option<ClientTls>,
    /// how the pods authenticate to the brokers
    pub authentication: Option<Box<ClientAuthentication>>,
    /// configuration of the producer, by Kafka's own keys
    pub config: Option<FreeObject>,
}

/// The value of [`KafkaMirrorMakerSpec::template`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct MirrorMakerTemplate {
    /// template for the pods
    pub pod: Option<Box<PodTemplate>>,
    /// metadata and strategy of the Deployment, or of the StatefulSet of workers
    pub deployment: Option<DeploymentTemplate>,
    /// template for the container
    pub mirror_maker_container: Option<Box<ContainerTemplate>>,
    /// labels, annotations and maxUnavailable of the PodDisruptionBudget
    pub pod_disruption_budget: Option<BudgetTemplate>,
    /// metadata of the workers' ServiceAccount
    pub service_account: Option<ObjectTemplate>,
}
