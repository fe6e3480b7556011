//! A cluster as its resources ask for it (`Spec`), and as the rules decide that it should be now (`Cluster`).
//! `validate` builds the former, and the later stages read these instead of the resources.

mod authority;
mod cluster;
mod console;
mod copied_file;
mod exposure;
mod founding;
mod listener;
pub(crate) mod logging;
pub(crate) mod metrics;

use std::collections::{BTreeMap, BTreeSet};

use k8s_openapi::api::core::v1 as core;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::OwnerReference;
use ottla_model::names::Keys;
use ottla_model::view::Meta;
use ottla_model::window::Window;
use ottla_pki::{Carried, Role, Term};
use ottla_vocabulary::{NodeId, Uuid};
use serde::{Deserialize, Serialize};
use serde_json::Value;

pub use authority::{Authority, CertManager, KeyAlgorithm};
pub(crate) use cluster::{Cluster, Listeners, Nodes, Restore};
pub(crate) use console::Console;
pub use copied_file::{CopiedFile, FileKind};
pub use exposure::{Address, Entrance, Exposure, ListenerType};
pub use founding::Founding;
pub use listener::{Advertised, Authentication, Listener, OwnCertificate};

use crate::platform::Platform;
use crate::settings::KeyPattern;
use crate::tenancy::Tenants;

/// The cluster that the resources ask for. No rule changes it.
#[derive(Debug)]
pub(crate) struct Spec {
    /// The name of its Kafka resource.
    pub(crate) name: String,
    /// The namespace of all its objects.
    pub(crate) namespace: String,
    /// The Kafka resource, which owns all objects, including those of pools. If a pool owned its nodes, deleting it
    /// would remove them before their data had been moved.
    pub(crate) owner: OwnerReference,
    /// The labels of the Kafka resource that its objects inherit.
    pub(crate) inherited_labels: Keys,
    /// The Kafka cluster id.
    pub(crate) cluster_id: Uuid,
    /// Whether claims created by Strimzi are adopted.
    pub(crate) adopts_claims: bool,
    /// Where its nodes run.
    pub(crate) platform: Platform,
    /// The DNS domain of Kubernetes Services.
    pub(crate) service_domain: String,
    /// The keys of the configuration that the user does not set, and whose values are derived from the number of
    /// brokers or from the cluster's history. They restart no node.
    pub(crate) derived: BTreeSet<String>,
    /// The quotas of users that have none of their own.
    pub(crate) default_quotas: crate::quotas::Quotas,
    /// The web console's part, if it is enabled.
    pub(crate) console: Option<Console>,
    /// The release that its nodes run.
    pub(crate) release: crate::release::Choice,
    /// The image of every pod.
    pub(crate) image: String,
    /// The user's templates for cluster-wide objects.
    pub(crate) templates: Templates,
    /// The source of the brokers' racks, if they have any.
    pub(crate) rack: Option<Rack>,
    /// How many nodes may be down at once for maintenance.
    pub(crate) nodes_down_max: i32,
    /// The time for which a node must have been ready before another one stops.
    pub(crate) settling_ms: i64,
    /// The probe settings from the Kafka resource.
    pub(crate) probes: Probes,
    /// The CA for nodes and the operator.
    pub(crate) cluster_ca: Authority,
    /// The CA for users.
    pub(crate) clients_ca: Authority,
    /// The algorithm of new keys, if the resource names one.
    pub(crate) key_algorithm: Option<KeyAlgorithm>,
    /// True if pods mount encrypted keys, and only their own password.
    pub(crate) isolates_keys: bool,
    /// The windows in which certificates may be renewed. Empty means any time.
    pub(crate) maintenance: Vec<Window>,
    /// The topic controller, if enabled.
    pub(crate) topics: Option<TopicController>,
    /// The user controller, if enabled.
    pub(crate) users: Option<UserController>,
    /// The log levels that are asked for.
    pub(crate) logging: logging::Sections,
    /// How the nodes name their metrics.
    pub(crate) metrics: metrics::Naming,
    /// The fingerprint of the specs and labels of the resources.
    pub(crate) asked_for: String,
    /// The serialized resources, kept in case a later version is refused.
    pub(crate) record: Option<String>,
    /// True if leaving nodes are removed without moving their replicas.
    pub(crate) skips_scale_down_check: bool,
    /// Whether and how the cluster is founded.
    pub(crate) founding: Founding,
    /// The parts that rules complete. Later rules read the results instead.
    pub(crate) draft: Draft,
}

/// The parts of a [`Spec`] that depend on the state of the cluster.
#[derive(Debug)]
pub(crate) struct Draft {
    /// The pools, sorted by name, with the nodes and volumes that have yet to leave.
    pub(crate) pools: Vec<Pool>,
    /// The listeners, without their addresses and certificates.
    pub(crate) listeners: Vec<Listener>,
    /// The authorization settings, without the contents of their files.
    pub(crate) authorization: Option<Authorization>,
    /// The configuration that all nodes share, without the settings for logs and metrics.
    pub(crate) config: BTreeMap<String, String>,
    /// The settings for healing and automatic rebalances, without the brokers.
    pub(crate) upkeep: crate::upkeep::Upkeep,
    /// The settings for rebalances, without the capacities and directories that follow from the pools.
    pub(crate) balancing: crate::cruise_control::Balancing,
}

impl Spec {
    /// Returns the settings of a CA.
    pub(crate) fn authority(&self, role: Role) -> &Authority {
        match role {
            Role::Cluster => &self.cluster_ca,
            Role::Clients => &self.clients_ca,
        }
    }

    /// Returns whether the operator has created an object for this very resource.
    pub(crate) fn owns(&self, object: Meta<'_>) -> bool {
        object.has_our_labels(&self.name) && object.is_owned_by(&self.owner.uid)
    }

    /// Returns whether nodes read the key for delegation tokens from the Secret of their pool.
    pub(crate) fn has_token_key_file(&self) -> bool {
        self.console.as_ref().is_some_and(|console| console.needs_token_key)
    }
}

/// The source of a broker's rack.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Rack {
    /// A label of the machine that it runs on.
    Label(String),
    /// A variable of its container's environment.
    Variable(String),
}

/// The authorization settings of a cluster.
#[derive(Clone, Debug, Default)]
pub struct Authorization {
    /// The names of the super users.
    pub super_users: Vec<String>,
    /// The class and settings of the authorizer, if it is not the standard ACL authorizer.
    pub settings: BTreeMap<String, String>,
    /// The files that the settings refer to.
    pub files: Vec<CopiedFile>,
}

/// A group of nodes with the same roles and settings.
#[derive(Clone, Debug)]
pub struct Pool {
    /// Its name; `kafka` for a cluster without pools.
    pub name: String,
    /// The resource labels that its objects inherit.
    pub inherited_labels: Keys,
    /// Whether its nodes are brokers.
    pub is_broker: bool,
    /// True while the pool's nodes give up the broker role. They may still be registered as brokers.
    pub drops_broker_role: bool,
    /// Whether its nodes are controllers.
    pub is_controller: bool,
    /// Its nodes: the wanted ones by ordinal, then the leaving ones, of which the last stops first.
    pub nodes: Vec<Node>,
    /// The number of nodes that the resource asks for. Any further nodes are leaving the cluster.
    pub wanted: usize,
    /// How many of its nodes run now, counting from the first. This is less than all until the cluster is founded.
    pub started: usize,
    /// The storage of its nodes.
    pub storage: Storage,
    /// The volumes in `storage` that are no longer wanted, and stay until they are empty.
    pub leaving: BTreeSet<Option<i64>>,
    /// The removed volumes whose claims may still exist.
    pub removed: BTreeSet<Option<i64>>,
    /// The storage of pods that are created now. It can lack a volume that is being added.
    pub storage_now: Storage,
    /// The size up to which each of its claims may grow.
    pub storage_bytes_max: Option<u64>,
    /// CPU and memory of a node.
    pub resources: Option<core::ResourceRequirements>,
    /// The user's templates for its objects.
    pub templates: PoolTemplates,
}

/// One broker or controller.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Node {
    /// Its id.
    pub id: NodeId,
    /// The number in its pod's name.
    pub ordinal: i32,
    /// Its pod.
    pub pod: String,
}

/// A node whose pool was deleted.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Departing {
    /// Its id.
    pub id: NodeId,
    /// Its pod.
    pub pod: String,
    /// Whether it is a broker.
    pub is_broker: bool,
    /// Whether it is a controller.
    pub is_controller: bool,
}

/// The storage of a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Storage {
    /// The volumes, sorted by id: either one without an id, or one or more with ids (JBOD).
    pub volumes: Vec<Volume>,
    /// The index in `volumes` of the volume that holds the metadata log.
    pub metadata: usize,
}

/// One volume of a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Volume {
    /// Its JBOD id.
    pub id: Option<i64>,
    /// The storage that backs it.
    pub source: VolumeSource,
}

/// The storage that backs a volume.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum VolumeSource {
    /// An `emptyDir`, which is deleted with the pod.
    Ephemeral {
        /// The size limit.
        size_limit: Option<String>,
    },
    /// A claim that outlives the pod.
    Claim {
        /// The requested size.
        size: String,
        /// The storage class.
        class: Option<String>,
        /// The volume attributes class.
        attributes_class: Option<String>,
        /// Labels of the volumes that may be bound.
        selector: Keys,
        /// Whether it is deleted with the cluster.
        delete_claim: bool,
    },
}

/// The user's templates for cluster-wide objects.
#[derive(Clone, Debug, Default)]
pub struct Templates {
    /// For the bootstrap Service.
    pub bootstrap_service: ServiceTemplate,
    /// For the headless Service.
    pub brokers_service: ServiceTemplate,
    /// For the bootstrap Services of external listeners.
    pub listener_service: Metadata,
    /// For their Ingresses.
    pub listener_ingress: Metadata,
    /// For their other routes.
    pub listener_route: Metadata,
    /// For the ServiceAccount.
    pub service_account: Metadata,
    /// For the PodDisruptionBudget.
    pub disruption_budget: Metadata,
    /// For the Secret with the cluster CA certificates.
    pub cluster_ca_cert: Metadata,
}

/// The user's templates for the objects of a pool.
#[derive(Clone, Debug, Default)]
pub struct PoolTemplates {
    /// For the StatefulSet.
    pub stateful_set: Metadata,
    /// For the pods' metadata.
    pub pod: Metadata,
    /// For the pods' spec. Fields set here override the defaults.
    pub pod_spec: PodTemplate,
    /// The volumes with placeholders for each pod's name and node id.
    pub templated_volumes: Vec<core::Volume>,
    /// For the broker's container.
    pub container: ContainerTemplate,
    /// For the init container, which formats the log directories.
    pub init_container: ContainerTemplate,
    /// For the claims.
    pub claim: Metadata,
    /// For the per-broker Services.
    pub broker_service: Metadata,
    /// For their Ingresses.
    pub broker_ingress: Metadata,
    /// For their other routes.
    pub broker_route: Metadata,
}

/// Labels and annotations.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Metadata {
    /// Labels.
    pub labels: Keys,
    /// Annotations.
    pub annotations: Keys,
}

/// The user's template for a Service.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ServiceTemplate {
    /// Labels and annotations.
    pub metadata: Metadata,
    /// The IP family policy: single-stack or dual-stack.
    pub ip_family_policy: Option<String>,
    /// The IP families.
    pub ip_families: Vec<String>,
}

/// The user's template for a pod's spec.
#[derive(Clone, Debug, Default)]
pub struct PodTemplate {
    /// Pod spec fields that are copied unchanged.
    pub spec: core::PodSpec,
    /// The size limit of `/tmp`.
    pub tmp_size_limit: Option<String>,
}

/// The user's template for a container.
#[derive(Clone, Debug, Default)]
pub struct ContainerTemplate {
    /// Additional environment variables.
    pub environment: Vec<core::EnvVar>,
    /// Replaces the default security context.
    pub security_context: Option<core::SecurityContext>,
    /// Additional volume mounts.
    pub volume_mounts: Vec<core::VolumeMount>,
}

/// The user's probe settings. Unset fields get defaults.
#[derive(Clone, Debug, Default)]
pub struct Probes {
    /// The liveness probe.
    pub liveness: core::Probe,
    /// The readiness probe.
    pub readiness: core::Probe,
}

/// The topic controller of a cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TopicController {
    /// The namespace whose KafkaTopics it serves.
    pub namespace: String,
    /// The interval at which it checks every topic, even if nothing has changed.
    pub interval_ms: i64,
    /// The settings that a restore gave all topics, and that KafkaTopics must not undo.
    pub restored: Keys,
    /// The keys of the brokers' dynamic defaults, once they have been read. `ottla restore` pins settings there.
    pub default_keys: Vec<String>,
    /// The configuration of a broker, once it has been read. Topics inherit from it.
    pub broker_config: Keys,
    /// True if the operator chooses the `min.insync.replicas` of the cluster, and may raise it to 2.
    pub has_derived_minimum: bool,
    /// The settings of existing topics that KafkaTopics may change, or `None` for all.
    pub alterable: Option<BTreeSet<String>>,
    /// The other namespaces that it serves.
    pub tenants: Tenants,
    /// The prunes that the owner of the cluster has approved or cancelled.
    pub prunes: crate::prune::Answers,
}

/// The user controller of a cluster, with the cluster settings that it needs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UserController {
    /// The namespace whose KafkaUsers it serves.
    pub namespace: String,
    /// The interval at which it checks every user, even if nothing has changed.
    pub interval_ms: i64,
    /// The other namespaces that it serves.
    pub tenants: Tenants,
    /// Whether their users wait, because some broker has not restarted with the authorizer yet.
    pub tenants_wait: bool,
    /// The prefix of the names of users' Secrets.
    pub secret_prefix: String,
    /// The length of new passwords, if the cluster asks for one.
    pub password_length: Option<usize>,
    /// The uid of the Kafka, if its brokers may have passwords from a backup.
    pub restored: Option<String>,
    /// Users that are left alone although they have no KafkaUser.
    pub ignored: Option<KeyPattern>,
    /// The super users, by the names that their KafkaUsers would have.
    pub super_users: BTreeSet<String>,
    /// Whether brokers check access rights.
    pub has_authorization: bool,
    /// Whether the cluster's authorizer uses the ACLs of KafkaUsers.
    pub manages_acls: bool,
    /// The validity of user certificates, unless a KafkaUser sets its own.
    pub term: Term,
    /// The keys of the clients CA that nodes trust.
    pub trust: BTreeSet<Carried>,
    /// The `issuerRef` of users' Certificates, if the clients CA is a cert-manager issuer.
    pub issuer: Option<Value>,
    /// The name of the cluster, if its nodes have Certificates of cert-manager in the users' namespace.
    pub certified_cluster: Option<String>,
    /// The windows in which certificates may be renewed. Empty means any time.
    pub maintenance: Vec<Window>,
}

impl Pool {
    /// Returns whether clients may reach its pods, which then need their addresses and certificates.
    pub(crate) fn may_serve_clients(&self) -> bool {
        self.is_broker || self.drops_broker_role
    }
}

impl Storage {
    /// Creates the storage. `metadata` is the id of the volume that holds the metadata log.
    pub(crate) fn new(mut volumes: Vec<Volume>, metadata: Option<i64>) -> Storage {
        volumes.sort_by_key(|volume| volume.id);
        let metadata = volumes.iter().position(|volume| volume.id == metadata).unwrap_or(0);
        Storage { volumes, metadata }
    }

    /// Returns the id of the volume that holds the metadata log.
    pub(crate) fn metadata_volume(&self) -> Option<i64> {
        self.volumes[self.metadata].id
    }

    /// Returns the ids of the volumes.
    pub fn ids(&self) -> Vec<Option<i64>> {
        self.volumes.iter().map(|volume| volume.id).collect()
    }

    /// Serializes the storage for the [`STORAGE`](ottla_model::names::STORAGE) annotation.
    pub fn to_value(&self) -> Value {
        let volumes: Vec<Value> = self.volumes.iter().map(Volume::to_value).collect();
        serde_json::json!({ "volumes": volumes, "metadata": self.metadata })
    }

    /// Parses the result of [`Storage::to_value`].
    pub fn from_value(value: &Value) -> Option<Storage> {
        let volumes: Vec<Volume> =
            value["volumes"].as_array()?.iter().map(Volume::from_value).collect::<Option<_>>()?;
        let metadata = usize::try_from(value["metadata"].as_u64()?).ok().filter(|place| *place < volumes.len())?;
        Some(Storage { volumes, metadata })
    }
}

impl Volume {
    fn to_value(&self) -> Value {
        match &self.source {
            VolumeSource::Ephemeral { size_limit } => {
                serde_json::json!({ "id": self.id, "type": "ephemeral", "sizeLimit": size_limit })
            }
            VolumeSource::Claim { size, class, attributes_class, selector, delete_claim } => serde_json::json!({
                "id": self.id,
                "type": "persistent-claim",
                "size": size,
                "class": class,
                "volumeAttributesClass": attributes_class,
                "selector": selector,
                "deleteClaim": delete_claim,
            }),
        }
    }

    fn from_value(value: &Value) -> Option<Volume> {
        let text = |name: &str| value[name].as_str().map(str::to_owned);
        let source = match value["type"].as_str()? {
            "ephemeral" => VolumeSource::Ephemeral { size_limit: text("sizeLimit") },
            "persistent-claim" => VolumeSource::Claim {
                size: text("size")?,
                class: text("class"),
                attributes_class: text("volumeAttributesClass"),
                selector: serde_json::from_value(value["selector"].clone()).unwrap_or_default(),
                delete_claim: value["deleteClaim"].as_bool().unwrap_or(false),
            },
            _ => return None,
        };
        Some(Volume { id: value["id"].as_i64(), source })
    }
}
