//! KafkaConnect: a cluster of Connect workers.

use kube_derive::CustomResource;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with_macros::skip_serializing_none;

use crate::shared::{
    ClientAuthentication, ClientTls, ContainerTemplate, ExternalConfiguration, FreeObject, JmxOptions, PodTemplate,
    Rack, Resources, WorkerStatus, WorkerTemplate, Workers,
};

const PLUGIN_NAME: &str = "^[a-z0-9][-_a-z0-9]*[a-z0-9]$";

/// The desired state of the workers.
#[derive(CustomResource, JsonSchema, Clone, Debug, Default, PartialEq)]
#[kube(group = "kafka.strimzi.io", version = "v1", kind = "KafkaConnect", shortname = "kc", namespaced)]
#[kube(doc = "A cluster of Kafka Connect workers.", status = "WorkerStatus")]
#[kube(derive = "Default", derive = "PartialEq", attr = "cfg_attr(true, serde(default))")]
#[kube(schema = "disabled", crates(kube_core = "kube_core"))]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct KafkaConnectSpec {
    #[serde(flatten)]
    pub workers: Workers,
    /// addresses of the brokers, separated by commas
    #[schemars(required)]
    pub bootstrap_servers: Option<String>,
    /// group of the workers, which no other Connect cluster may use
    pub group_id: Option<String>,
    /// topic for the configuration of connectors
    pub config_storage_topic: Option<String>,
    /// topic for the offsets of source connectors
    pub offset_storage_topic: Option<String>,
    /// topic for the status of connectors
    pub status_storage_topic: Option<String>,
    /// TLS for connections to the brokers; `tls: {}` trusts the public certificate authorities
    pub tls: Option<ClientTls>,
    /// how the pods authenticate to the brokers
    pub authentication: Option<Box<ClientAuthentication>>,
    /// configuration of the workers, by Kafka's own keys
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
    /// plugins that are mounted from OCI images
    pub plugins: Option<Vec<MountedPlugin>>,
    /// templates for the generated objects
    pub template: Option<Box<ConnectTemplate>>,
}

/// An element of [`KafkaConnectSpec::plugins`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct MountedPlugin {
    /// name of the plugin's directory
    #[schemars(required, pattern(PLUGIN_NAME))]
    pub name: Option<String>,
    /// the images with its files
    #[schemars(required)]
    pub artifacts: Option<Vec<ImageArtifact>>,
}

/// An element of [`MountedPlugin::artifacts`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ImageArtifact {
    /// always image
    #[schemars(required)]
    pub type_: Option<ImageArtifactType>,
    /// name of the image
    #[schemars(required)]
    pub reference: Option<String>,
    /// Always, Never or IfNotPresent
    pub pull_policy: Option<String>,
}

/// The value of [`ImageArtifact::type_`].
#[derive(JsonSchema, Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum ImageArtifactType {
    Image,
}

/// The value of [`KafkaConnectSpec::template`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ConnectTemplate {
    #[serde(flatten)]
    pub workers: WorkerTemplate,
    /// template for the pod that builds the image
    pub build_pod: Option<Box<PodTemplate>>,
    /// template for the containers of the build
    pub build_container: Option<Box<ContainerTemplate>>,
}

/// Plugins to download. Strimzi requires `output`. Without it, each pod downloads the plugins when it starts.
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Build {
    /// the plugins, each in its own directory
    #[schemars(required)]
    pub plugins: Option<Vec<Plugin>>,
    /// the image to push; without it, each pod downloads the plugins when it starts
    pub output: Option<BuildOutput>,
    /// CPU and memory of the build, as in Kubernetes
    pub resources: Option<Resources>,
}

/// An element of [`Build::plugins`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Plugin {
    /// name of the plugin's directory
    #[schemars(required, pattern(PLUGIN_NAME))]
    pub name: Option<String>,
    /// the files of the plugin
    #[schemars(required)]
    pub artifacts: Option<Vec<Artifact>>,
}

/// An element of [`Plugin::artifacts`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Artifact {
    /// tgz and zip are unpacked, and maven is resolved with its dependencies
    #[schemars(required)]
    pub type_: Option<ArtifactType>,
    /// where to download it, for all types but maven
    pub url: Option<String>,
    /// checksum that the download must have
    pub sha512sum: Option<String>,
    /// skips the verification of the server's certificate
    pub insecure: Option<bool>,
    /// name of the file, for the type other
    pub file_name: Option<String>,
    /// maven: the group id
    pub group: Option<String>,
    /// maven: the artifact id
    pub artifact: Option<String>,
    /// maven: the version
    pub version: Option<String>,
    /// URL of the Maven repository; Maven Central by default
    pub repository: Option<String>,
    /// maven: the scope of the dependencies to download
    pub include_scope: Option<MavenScope>,
    /// mirrors of all Maven repositories
    pub mirrors: Option<Vec<MavenMirror>>,
}

/// The value of [`Artifact::type_`].
#[derive(JsonSchema, Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum ArtifactType {
    Jar,
    Tgz,
    Zip,
    Maven,
    Other,
}

/// The value of [`Artifact::include_scope`].
#[derive(JsonSchema, Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum MavenScope {
    Compile,
    Provided,
    Runtime,
    System,
    Test,
}

/// An element of [`Artifact::mirrors`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct MavenMirror {
    /// URL of the mirror
    #[schemars(required)]
    pub url: Option<String>,
}

/// The value of [`Build::output`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct BuildOutput {
    /// docker pushes to a registry; with imagestream the section has no effect
    #[schemars(required)]
    pub type_: Option<BuildOutputType>,
    /// name of the image
    #[schemars(required)]
    pub image: Option<String>,
    /// Secret with the credentials of the registry
    pub push_secret: Option<String>,
    /// only the options for an insecure registry, such as --insecure, are read
    pub additional_kaniko_options: Option<Vec<String>>,
    /// only the options for an insecure registry, such as --insecure, are read
    pub additional_build_options: Option<Vec<String>>,
    /// only the options for an insecure registry, such as --insecure, are read
    pub additional_push_options: Option<Vec<String>>,
}

/// The value of [`BuildOutput::type_`].
#[derive(JsonSchema, Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum BuildOutputType {
    Docker,
    Imagestream,
}
