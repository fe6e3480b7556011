//! The validated description of a cluster of workers, whatever its kind and API version. `validate` builds it, and the
//! later stages read it instead of the resource.

mod connection;
mod connector;
mod plugins;
mod process;

use std::collections::BTreeMap;
use std::fmt;
use std::ops::Deref;

use k8s_openapi::api::core::v1 as core;
use ottla_plan::model::{ContainerTemplate, Metadata, PodTemplate, ServiceTemplate};
use serde::{Deserialize, Serialize};

use crate::workload::Workload;

pub use connection::{Authentication, Certificates, Connection, OAuth, SecretEntry, TrustedCertificate};
pub use connector::{AutoRestart, Connector, State};
pub use plugins::{Artifact, Build, Download, ImageVolume, MavenArtifact, MavenMirror, MountedPlugin, Output, Plugin};
pub use process::{ConfigMapEntry, Jmx, JvmOptions, Logging, Metrics};

/// Settings by Kafka's own keys.
pub type Properties = BTreeMap<String, String>;

/// A cluster of workers.
#[derive(Clone, Debug)]
pub struct Workers {
    /// The parts that servers have too. Its kind is one of [`ottla_crds::Kind::WORKERS`].
    pub workload: Workload,
    /// The program that the workers run. It is always Java for Kafka Connect.
    pub runtime: Runtime,
    /// Why they run this program, as a sentence for a condition.
    pub runtime_reason: String,
    /// The user's own image. Without it, the operator's image for the runtime is used.
    pub image: Option<String>,
    /// The cluster that stores the workers' state. For a mirror, this is the target.
    pub connection: Connection,
    /// The group of the workers.
    pub group_id: String,
    /// The topics with the workers' state.
    pub topics: StorageTopics,
    /// The user's worker settings, without forbidden keys and without defaults.
    pub config: Properties,
    /// Whether the operator manages the connectors, and deletes all others. It always does for a mirror.
    pub manages_connectors: bool,
    /// The source clusters of a mirror.
    pub sources: Vec<Source>,
    /// The connectors of a mirror. Their configuration has the placeholders of [`crate::names`] for Secrets.
    pub connectors: Vec<Connector>,
    /// The plugins that are mounted from OCI images.
    pub mounted_plugins: Vec<MountedPlugin>,
    /// The plugins that are downloaded.
    pub build: Option<Build>,
    /// True if CPU and memory change without a restart where they can.
    pub resizes_in_place: bool,
    /// True if a resize waits until the pod's machine has room.
    pub waits_for_room: bool,
    /// The options of the JVM. They are empty for the native runtime.
    pub jvm: JvmOptions,
    /// JMX access, if it is enabled. It never is for the native runtime.
    pub jmx: Option<Jmx>,
    /// The Secret with the certificate of the REST API, if that has TLS.
    pub rest_tls_secret: Option<String>,
    /// The log levels.
    pub logging: Logging,
    /// How metrics are served, if they are.
    pub metrics: Option<Metrics>,
    /// Whether records are traced with OpenTelemetry.
    pub has_tracing: bool,
    /// The variables of `externalConfiguration.env`.
    pub external_environment: Vec<core::EnvVar>,
    /// The volumes of `externalConfiguration.volumes`, under the user's names. Each has a Secret or a ConfigMap.
    pub external_volumes: Vec<core::Volume>,
}

impl Deref for Workers {
    type Target = Workload;

    fn deref(&self) -> &Workload {
        &self.workload
    }
}

/// The program that workers run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Runtime {
    /// Apache's worker.
    Java,
    /// Our own worker, which runs only MirrorMaker's connectors.
    Native,
}

/// The three topics in which workers store their state.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StorageTopics {
    /// `config.storage.topic`.
    pub config: String,
    /// `offset.storage.topic`.
    pub offset: String,
    /// `status.storage.topic`.
    pub status: String,
}

/// A cluster that a mirror reads from, or the workers' own under a second alias.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Source {
    /// Its alias, which is unique within the resource.
    pub alias: String,
    /// How it is reached.
    pub connection: Connection,
}

/// The user's templates for the objects of a cluster of workers.
#[derive(Clone, Debug, Default)]
pub struct Templates {
    /// For the StatefulSet: `podSet` and the older `deployment`.
    pub stateful_set: Metadata,
    /// Whether all workers stop before new ones start: `deployment.deploymentStrategy: Recreate`.
    pub recreates: bool,
    /// For the pods' metadata.
    pub pod: Metadata,
    /// For the pods' spec. Fields set here override the defaults.
    pub pod_spec: PodTemplate,
    /// The volumes with placeholders, which differ between workers.
    pub templated_volumes: Vec<core::Volume>,
    /// For the worker's container.
    pub container: ContainerTemplate,
    /// For the init containers.
    pub init_container: ContainerTemplate,
    /// For the Service of the REST API.
    pub api_service: ServiceTemplate,
    /// For the headless Service.
    pub headless_service: ServiceTemplate,
    /// For the ServiceAccount.
    pub service_account: Metadata,
    /// For the PodDisruptionBudget.
    pub disruption_budget: Metadata,
    /// For the Secret with the JMX password.
    pub jmx_secret: Metadata,
}

impl Runtime {
    /// Returns the name used in the annotation and the status.
    pub const fn name(self) -> &'static str {
        match self {
            Runtime::Java => "java",
            Runtime::Native => "native",
        }
    }
}

impl fmt::Display for Runtime {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl StorageTopics {
    /// Returns the three names.
    pub fn all(&self) -> [&str; 3] {
        [&self.config, &self.offset, &self.status]
    }
}
