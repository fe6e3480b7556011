//! SchemaRegistry: servers with Confluent's API for schemas.

use kube_derive::CustomResource;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with_macros::skip_serializing_none;

use crate::shared::{
    CertificateAndKey, ContainerTemplate, FreeObject, Peer, ServerStatus, ServerTemplate, Servers, TrustedCertificate,
};

/// The desired state of the registry; the label strimzi.io/cluster names its Kafka.
#[derive(CustomResource, JsonSchema, Clone, Debug, Default, PartialEq)]
#[kube(group = "ottla.io", version = "v1alpha1", kind = "SchemaRegistry", shortname = "ksr", namespaced)]
#[kube(doc = "Servers that store schemas.", status = "SchemaRegistryStatus")]
#[kube(derive = "Default", derive = "PartialEq", attr = "cfg_attr(true, serde(default))")]
#[kube(schema = "disabled", crates(kube_core = "kube_core"))]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct SchemaRegistrySpec {
    #[serde(flatten)]
    pub servers: Servers,
    /// name of a listener of that Kafka; by default the operator chooses one
    pub listener: Option<String>,
    /// addresses of the brokers, separated by commas; replaces the label
    pub bootstrap_servers: Option<String>,
    /// the topic that stores the schemas; _schemas by default
    pub topic: Option<String>,
    /// the group in which all servers of the topic elect their leader
    pub group_id: Option<String>,
    /// the level that applies until one is set through the API; BACKWARD by default
    pub compatibility: Option<Compatibility>,
    /// the HTTP API
    pub http: Option<RegistryHttp>,
    /// configuration of the registry, by Confluent's keys
    pub config: Option<FreeObject>,
    /// templates for the generated objects
    pub template: Option<RegistryTemplate>,
}

/// The value of [`SchemaRegistrySpec::compatibility`].
#[derive(JsonSchema, Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum Compatibility {
    None,
    Backward,
    BackwardTransitive,
    Forward,
    ForwardTransitive,
    Full,
    FullTransitive,
}

impl Compatibility {
    /// Returns the name of the level in manifests and in the registry's API.
    pub const fn name(self) -> &'static str {
        match self {
            Compatibility::None => "NONE",
            Compatibility::Backward => "BACKWARD",
            Compatibility::BackwardTransitive => "BACKWARD_TRANSITIVE",
            Compatibility::Forward => "FORWARD",
            Compatibility::ForwardTransitive => "FORWARD_TRANSITIVE",
            Compatibility::Full => "FULL",
            Compatibility::FullTransitive => "FULL_TRANSITIVE",
        }
    }
}

/// The value of [`SchemaRegistrySpec::http`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct RegistryHttp {
    /// 8081 by default
    #[schemars(range(min = 1023, max = 65535))]
    pub port: Option<i64>,
    /// serves HTTPS
    pub tls: Option<RegistryTls>,
    /// how callers log in; their ACLs on topics then apply to schemas. By default they must log in if the Kafka's clients must
    pub authentication: Option<RegistryAuthentication>,
    /// who may connect, as in Kubernetes; everybody when absent
    pub network_policy_peers: Option<Vec<Peer>>,
}

/// The value of [`RegistryHttp::tls`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct RegistryTls {
    /// a certificate and its private key in a Secret, in PEM form
    #[schemars(required)]
    pub certificate_and_key: Option<CertificateAndKey>,
    /// the CAs of callers' certificates, for the type mtls
    pub trusted_certificates: Option<Vec<TrustedCertificate>>,
}

/// The value of [`RegistryHttp::authentication`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct RegistryAuthentication {
    /// passwords, access tokens or client certificates, which the brokers check; none admits everybody
    #[schemars(required)]
    pub type_: Option<RegistryAuthenticationType>,
    /// accepts passwords and tokens without TLS
    pub allow_plaintext: Option<bool>,
}

/// The value of [`RegistryAuthentication::type_`].
#[derive(JsonSchema, Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum RegistryAuthenticationType {
    Basic,
    Bearer,
    Mtls,
    None,
}

/// The value of [`SchemaRegistrySpec::template`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct RegistryTemplate {
    #[serde(flatten)]
    pub servers: ServerTemplate,
    /// template for the container
    pub registry_container: Option<Box<ContainerTemplate>>,
}

/// The observed state of the servers.
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct SchemaRegistryStatus {
    #[serde(flatten)]
    pub servers: ServerStatus,
    /// addresses of the brokers that store the schemas
    pub bootstrap_servers: Option<String>,
    /// the topic with which the servers run
    pub topic: Option<String>,
    /// the group with which the servers run
    pub group_id: Option<String>,
}
