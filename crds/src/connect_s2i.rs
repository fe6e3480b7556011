//! KafkaConnectS2I: a variant of KafkaConnect for OpenShift, which Strimzi 0.25 removed.

use kube_derive::CustomResource;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with_macros::skip_serializing_none;

use crate::connect::{Build, ConnectTemplate};
use crate::shared::{
    ClientAuthentication, ClientTls, ExternalConfiguration, FreeObject, JmxOptions, Rack, Resources, WorkerStatus,
    Workers,
};

/// The desired state of the workers; use KafkaConnect for new clusters.
#[derive(CustomResource, JsonSchema, Clone, Debug, Default, PartialEq)]
#[kube(group = "kafka.strimzi.io", version = "v1beta2", kind = "KafkaConnectS2I", shortname = "kcs2i", namespaced)]
#[kube(doc = "A former variant of KafkaConnect for OpenShift.", status = "KafkaConnectS2IStatus")]
#[kube(derive = "Default", derive = "PartialEq", attr = "cfg_attr(true, serde(default))")]
#[kube(schema = "disabled", crates(kube_core = "kube_core"))]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct KafkaConnectS2ISpec {
    #[serde(flatten)]
    pub workers: Workers,
    /// addresses of the brokers, separated by commas
    #[schemars(required)]
    pub bootstrap_servers: Option<String>,
    /// TLS for connections to the brokers; `tls: {}` trusts the public certificate authorities
    pub tls: Option<ClientTls>,
    /// how the pods authenticate to the brokers
    pub authentication: Option<Box<ClientAuthentication>>,
    /// configuration of the workers, with their group and storage topics, by Kafka's own keys
    pub config: Option<FreeObject>,
    /// opens the JMX port 9999 of a Java worker
    pub jmx_options: Option<JmxOptions>,
    /// how a worker learns its rack, so that it reads from the nearest replica
    pub rack: Option<Rack>,
    /// no effect: the operator tells the workers their racks
    pub client_rack_init_image: Option<String>,
    /// Secrets and ConfigMaps for connectors, as environment variables or files
    pub external_configuration: Option<ExternalConfiguration>,
    /// plugins to download
    pub build: Option<Build>,
    /// as in Kubernetes; used if build has no resources
    pub build_resources: Option<Resources>,
    /// no effect: there is no Source-to-Image build
    pub insecure_source_repository: Option<bool>,
    /// templates for the generated objects
    pub template: Option<Box<ConnectTemplate>>,
}

/// The observed state of the workers.
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct KafkaConnectS2IStatus {
    #[serde(flatten)]
    pub workers: WorkerStatus,
    /// only Strimzi writes it
    pub build_config_name: Option<String>,
}
