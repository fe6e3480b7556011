//! The plugins of Kafka Connect: mounted from images, or downloaded.

use k8s_openapi::api::core::v1 as core;
use ottla_plan::model::{ContainerTemplate, Metadata, PodTemplate};
use serde::{Deserialize, Serialize};

/// A plugin of `spec.plugins`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MountedPlugin {
    /// The name of its directory, which is unique among all plugins.
    pub name: String,
    /// Its images. There is at least one.
    pub images: Vec<ImageVolume>,
}

/// An OCI image that is mounted as a volume.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ImageVolume {
    /// The image.
    pub reference: String,
    /// The pull policy, or `None` for the Kubernetes default.
    pub pull_policy: Option<String>,
}

/// The plugins of `spec.build`, and how they reach the workers.
#[derive(Clone, Debug)]
pub struct Build {
    /// The plugins. There is at least one.
    pub plugins: Vec<Plugin>,
    /// The image that a Job pushes. Without it, an init container downloads the plugins in each pod.
    pub output: Option<Output>,
    /// CPU and memory of the container that downloads, in the Job or in the pod.
    pub resources: Option<core::ResourceRequirements>,
    /// The user's template for that container.
    pub container: ContainerTemplate,
}

/// The image with the plugins, and the Job that pushes it.
#[derive(Clone, Debug)]
pub struct Output {
    /// The name of the image.
    pub image: String,
    /// The Secret with the credentials of the registry, in the entry `.dockerconfigjson`.
    pub push_secret: Option<String>,
    /// The Secret with the credentials for the base image, in the same format.
    pub pull_secret: Option<String>,
    /// Whether registries may use plain HTTP or an unverified certificate.
    pub is_insecure: bool,
    /// The user's template for the Job.
    pub job: Metadata,
    /// For the metadata of its pod.
    pub pod: Metadata,
    /// For the spec of its pod.
    pub pod_spec: PodTemplate,
    /// For its ServiceAccount.
    pub service_account: Metadata,
}

/// A plugin to download. Its JSON form is that of the resource, which `ottla-connect plugins` reads.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Plugin {
    /// The name of its directory, which is unique among all plugins.
    pub name: String,
    /// Its files. There is at least one.
    pub artifacts: Vec<Artifact>,
}

/// A part of a plugin.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "lowercase")]
pub enum Artifact {
    /// A Java archive.
    Jar(Download),
    /// A compressed tar archive, which is unpacked.
    Tgz(Download),
    /// A zip archive, which is unpacked.
    Zip(Download),
    /// Any other file.
    Other(Download),
    /// A Maven artifact with its dependencies.
    Maven(MavenArtifact),
}

/// A file at a URL.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Download {
    /// The URL.
    pub url: String,
    /// The SHA-512 checksum, in hexadecimal digits.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sha512sum: Option<String>,
    /// Whether the server's certificate is not verified.
    #[serde(default)]
    pub insecure: bool,
    /// The name of the stored file, for [`Artifact::Other`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub file_name: Option<String>,
}

/// The coordinates of a Maven artifact.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct MavenArtifact {
    /// The group id.
    pub group: String,
    /// The artifact id.
    pub artifact: String,
    /// The version.
    pub version: String,
    /// The URL of a repository besides Maven Central.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub repository: Option<String>,
    /// The mirrors of all repositories.
    #[serde(default)]
    pub mirrors: Vec<MavenMirror>,
    /// The scope of the dependencies to include.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub include_scope: Option<String>,
    /// Skips the verification of TLS certificates.
    #[serde(default)]
    pub insecure: bool,
}

/// A mirror of Maven repositories.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MavenMirror {
    /// Its URL.
    pub url: String,
}
