//! KafkaBridge: servers that produce and consume over HTTP.

use kube_derive::CustomResource;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with_macros::skip_serializing_none;

use crate::shared::{
    CertificateAndKey, ContainerTemplate, FreeObject, JvmOptions, MetricsConfig, ObjectTemplate, Rack, ServerStatus,
    ServerTemplate, Servers, Tracing,
};

/// The desired state of the bridge.
#[derive(CustomResource, JsonSchema, Clone, Debug, Default, PartialEq)]
#[kube(group = "kafka.strimzi.io", version = "v1", kind = "KafkaBridge", shortname = "kb", namespaced)]
#[kube(doc = "Servers that produce and consume over HTTP.", status = "ServerStatus")]
#[kube(derive = "Default", derive = "PartialEq", attr = "cfg_attr(true, serde(default))")]
#[kube(schema = "disabled", crates(kube_core = "kube_core"))]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct KafkaBridgeSpec {
    #[serde(flatten)]
    pub servers: Servers,
    /// addresses of the brokers, separated by commas
    #[schemars(required)]
    pub bootstrap_servers: Option<String>,
    /// the HTTP API
    pub http: Option<BridgeHttp>,
    /// the consuming half of the API
    pub consumer: Option<BridgeConsumer>,
    /// the producing half of the API
    pub producer: Option<BridgeProducer>,
    /// the client that reads and creates topics
    pub admin_client: Option<BridgeAdminClient>,
    /// configuration of the bridge itself, such as bridge.http.authentication
    pub config: Option<FreeObject>,
    /// no effect: the bridge has no Java virtual machine
    pub jvm_options: Option<JvmOptions>,
    /// rules of the JMX exporter, in the first releases
    pub metrics: Option<FreeObject>,
    /// false turns the metrics off; metricsConfig takes precedence
    pub enable_metrics: Option<bool>,
    /// which metrics are served, under which names
    pub metrics_config: Option<MetricsConfig>,
    /// how a server learns its rack, so that it reads from the nearest replica
    pub rack: Option<Rack>,
    /// no effect: the operator tells the servers their racks
    pub client_rack_init_image: Option<String>,
    /// distributed tracing
    pub tracing: Option<Tracing>,
    /// templates for the generated objects
    pub template: Option<BridgeTemplate>,
}

/// The value of [`KafkaBridgeSpec::http`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct BridgeHttp {
    /// 8080 by default
    #[schemars(range(min = 1023, max = 65535))]
    pub port: Option<i64>,
    /// serves HTTPS
    pub tls: Option<BridgeTls>,
    /// lets web pages of other origins call the API
    pub cors: Option<Cors>,
}

/// The value of [`BridgeHttp::tls`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct BridgeTls {
    /// a certificate and its private key in a Secret, in PEM form
    #[schemars(required)]
    pub certificate_and_key: Option<CertificateAndKey>,
    /// ssl.enabled.protocols, ssl.enabled.cipher.suites, and ssl.truststore.* for client certificates
    pub config: Option<FreeObject>,
}

/// The value of [`BridgeHttp::cors`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Cors {
    /// origins, or regular expressions for them
    #[schemars(required)]
    pub allowed_origins: Option<Vec<String>>,
    /// HTTP methods, such as GET
    #[schemars(required)]
    pub allowed_methods: Option<Vec<String>>,
}

/// The value of [`KafkaBridgeSpec::consumer`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct BridgeConsumer {
    /// true by default
    pub enabled: Option<bool>,
    /// an idle consumer is deleted after this time; never by default
    pub timeout_seconds: Option<i64>,
    /// configuration of the consumers, by Kafka's own keys
    pub config: Option<FreeObject>,
}

/// The value of [`KafkaBridgeSpec::producer`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct BridgeProducer {
    /// true by default
    pub enabled: Option<bool>,
    /// configuration of the producer, by Kafka's own keys
    pub config: Option<FreeObject>,
}

/// The value of [`KafkaBridgeSpec::admin_client`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct BridgeAdminClient {
    /// configuration of the admin client, by Kafka's own keys
    pub config: Option<FreeObject>,
}

/// The value of [`KafkaBridgeSpec::template`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct BridgeTemplate {
    #[serde(flatten)]
    pub servers: ServerTemplate,
    /// template for the container
    pub bridge_container: Option<Box<ContainerTemplate>>,
    /// template for the container that waits for the rack
    pub init_container: Option<Box<ContainerTemplate>>,
    /// no effect: the servers need no rights in Kubernetes
    pub cluster_role_binding: Option<ObjectTemplate>,
}
