//! The cluster that is wanted, checked: only what `validate` lets through exists in this form, and everything after it
//! reads nothing else.

mod authority;
mod copied_file;
mod exposure;
mod listener;

use std::collections::{BTreeMap, BTreeSet};

use k8s_openapi::api::core::v1 as core;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::OwnerReference;
use ottla_pki::{Carried, Role, Term};
use ottla_vocabulary::{NodeId, Uuid};
use serde::{Deserialize, Serialize};
use serde_json::Value;

pub use authority::{Authority, CertManager, KeyAlgorithm};
pub use copied_file::{CopiedFile, FileKind};
pub use exposure::{Address, Entrance, Exposure, ListenerType};
pub use listener::{Advertised, Authentication, Listener, OwnCertificate};

use crate::ground::Ground;
use crate::names::Keys;
use crate::object::ObjectKey;
use crate::settings::KeyPattern;
use crate::window::Window;

/// A cluster.
#[derive(Clone, Debug)]
pub struct Cluster {
    /// The name of its Kafka resource.
    pub name: String,
    /// The namespace of everything.
    pub namespace: String,
    /// The Kafka resource as the owner of everything, that of pools too: were a pool's nodes owned by the pool, deleting it
    /// would take them away before anybody had asked whether they still hold data.
    pub owner: OwnerReference,
    /// The labels of the Kafka resource that its objects inherit.
    pub inherited_labels: Keys,
    /// Kafka's id of the cluster.
    pub cluster_id: Uuid,
    /// Whether claims that Strimzi has made are taken over.
    pub adopts_claims: bool,
    /// Where its nodes run.
    pub ground: Ground,
    /// The domain of Kubernetes' services.
    pub service_domain: String,
    /// The nodes, pool by pool, in the order of the pools' names.
    pub pools: Vec<Pool>,
    /// The nodes of deleted pools while they run. They have data and votes until others have taken them over.
    pub departing: Vec<Departing>,
    /// The listeners that are opened.
    pub listeners: Vec<Listener>,
    /// Those that will be once their brokers have what they lack, such as addresses. What leads to them is made already.
    pub awaited: Vec<Listener>,
    /// The routes that lead to listeners, and those that did and are still there.
    pub routes: BTreeSet<ObjectKey>,
    /// Who may do what; everybody may do everything without it.
    pub authorization: Option<Authorization>,
    /// Configuration of every broker, without what differs from node to node.
    pub config: BTreeMap<String, String>,
    /// Keys of it that the user does not set, and whose values follow from the number of brokers.
    pub derived: BTreeSet<String>,
    /// The number of replicas that every partition of `__consumer_offsets` is known to have.
    pub offsets_copies: usize,
    /// The number of replicas that every partition of `__transaction_state` is known to have.
    pub transactions_copies: usize,
    /// The quotas of users that have none of their own.
    pub default_quotas: crate::quotas::Quotas,
    /// Whether brokers may have default quotas that the operator has set.
    pub may_have_default_quotas: bool,
    /// The image of every pod.
    pub image: String,
    /// What is laid over the objects of the whole cluster.
    pub templates: Templates,
    /// From where brokers learn their rack; they are in none without it.
    pub rack: Option<Rack>,
    /// How many nodes may be down at once for the sake of maintenance.
    pub nodes_down_max: i32,
    /// What the Kafka resource says of probes.
    pub probes: Probes,
    /// The authority of nodes and of the operator.
    pub cluster_ca: Authority,
    /// The authority of users.
    pub clients_ca: Authority,
    /// The algorithm of new keys, if the resource names one.
    pub key_algorithm: Option<KeyAlgorithm>,
    /// The certificates by which clients know brokers, as PEM texts.
    pub trusted: Vec<String>,
    /// When certificates may be renewed; at any time when there is none.
    pub maintenance: Vec<Window>,
    /// The controller of topics, where one is asked for.
    pub topics: Option<TopicController>,
    /// The controller of users, where one is asked for.
    pub users: Option<UserController>,
    /// Fingerprint of what the user asks for.
    pub asked_for: String,
    /// The resources as text, kept for the time when a later version is refused.
    pub record: Option<String>,
    /// Whether and how the cluster is founded.
    pub founding: Founding,
}

/// From where a broker learns its rack.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Rack {
    /// A label of the machine that it runs on.
    Label(String),
    /// A variable of its container's environment.
    Variable(String),
}

/// That requests need rights, which users get by ACLs.
#[derive(Clone, Debug, Default)]
pub struct Authorization {
    /// The names of users that may do everything.
    pub super_users: Vec<String>,
    /// The class and the settings of another authorizer than the one for ACLs.
    pub settings: BTreeMap<String, String>,
    /// The files that the settings name.
    pub files: Vec<CopiedFile>,
}

/// The beginning of a cluster's metadata log.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Founding {
    /// Whether the founder may begin a new metadata log.
    pub is_allowed: bool,
    /// Whether the founder is the only controller and has no disk, so that each of its pods begins a new log.
    pub is_alone: bool,
    /// The pod that may begin a log.
    pub founder: String,
    /// The uid of the claim on which it did, or of the pods that have the log where there are no claims.
    pub founded_on: Option<String>,
    /// Whether the metadata log is Strimzi's and does not say who votes. The founder's configuration says it then.
    pub has_static_voter: bool,
    /// The uid of a founder that did not found the cluster and has to be replaced by one that does.
    pub outdated: Option<String>,
}

/// Nodes that are alike.
#[derive(Clone, Debug)]
pub struct Pool {
    /// Its name; `kafka` for a cluster without pools.
    pub name: String,
    /// Labels of the resource that its objects inherit.
    pub inherited_labels: Keys,
    /// Whether its nodes are brokers.
    pub is_broker: bool,
    /// Whether its nodes are controllers.
    pub is_controller: bool,
    /// Its nodes in the order of their ordinals, which are consecutive.
    pub nodes: Vec<Node>,
    /// The number of nodes that the resource asks for. Those after them are leaving the cluster.
    pub wanted: usize,
    /// How many of its nodes run now, from the first: fewer than all until the cluster is founded.
    pub started: usize,
    /// Where its nodes keep data.
    pub storage: Storage,
    /// The volumes of it that are no longer asked for, and stay until they are empty.
    pub leaving: BTreeSet<Option<i64>>,
    /// Volumes that the nodes had, and whose claims may still be there.
    pub removed: BTreeSet<Option<i64>>,
    /// The storage of pods that are made now, which is less while a volume is being added.
    pub storage_now: Storage,
    /// CPU and memory of a node.
    pub resources: Option<core::ResourceRequirements>,
    /// What is laid over its objects.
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
    /// Its pod.
    pub pod: String,
    /// Whether it is a broker.
    pub is_broker: bool,
    /// Whether it is a controller.
    pub is_controller: bool,
}

/// The data of a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Storage {
    /// Its volumes by id; one without an id, or several (or one) with.
    pub volumes: Vec<Volume>,
    /// The place in `volumes` of the one that holds the metadata log.
    pub metadata: usize,
}

/// One volume of a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Volume {
    /// Its id among several.
    pub id: Option<i64>,
    /// What it is made of.
    pub source: VolumeSource,
}

/// What a volume is made of.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum VolumeSource {
    /// Gone with the pod.
    Ephemeral {
        /// Its largest size.
        size_limit: Option<String>,
    },
    /// A claim that outlives the pod.
    Claim {
        /// How much is claimed.
        size: String,
        /// The class of storage.
        class: Option<String>,
        /// The class of attributes.
        attributes_class: Option<String>,
        /// Labels of the volumes that may be bound.
        selector: Keys,
        /// Whether it is deleted with the cluster.
        delete_claim: bool,
    },
}

/// What users lay over the objects of a cluster.
#[derive(Clone, Debug, Default)]
pub struct Templates {
    /// Over the bootstrap service.
    pub bootstrap_service: ServiceTemplate,
    /// Over the headless service.
    pub brokers_service: ServiceTemplate,
    /// Over the services that clients from outside begin with.
    pub listener_service: Metadata,
    /// Over the Ingresses to them.
    pub listener_ingress: Metadata,
    /// Over other routes to them.
    pub listener_route: Metadata,
    /// Over the service account.
    pub service_account: Metadata,
    /// Over the disruption budget.
    pub disruption_budget: Metadata,
    /// Over the Secret with the certificates of the cluster CA.
    pub cluster_ca_cert: Metadata,
}

/// What users lay over the objects of a pool.
#[derive(Clone, Debug, Default)]
pub struct PoolTemplates {
    /// Over the stateful set.
    pub stateful_set: Metadata,
    /// Over the pods' metadata.
    pub pod: Metadata,
    /// Over the pods' spec: fields set here win over ours.
    pub pod_spec: PodTemplate,
    /// Over the broker's container.
    pub container: ContainerTemplate,
    /// Over the container that prepares the log directories.
    pub init_container: ContainerTemplate,
    /// Over the claims.
    pub claim: Metadata,
    /// Over the services of single brokers.
    pub broker_service: Metadata,
    /// Over the Ingresses to them.
    pub broker_ingress: Metadata,
    /// Over other routes to them.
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

/// What users lay over a service.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ServiceTemplate {
    /// Labels and annotations.
    pub metadata: Metadata,
    /// One IP family or two.
    pub ip_family_policy: Option<String>,
    /// Which.
    pub ip_families: Vec<String>,
}

/// What users lay over a pod's spec.
#[derive(Clone, Debug, Default)]
pub struct PodTemplate {
    /// Fields of Kubernetes' pod spec that are taken over as they are.
    pub spec: core::PodSpec,
    /// The largest size of `/tmp`.
    pub tmp_size_limit: Option<String>,
}

/// What users lay over a container.
#[derive(Clone, Debug, Default)]
pub struct ContainerTemplate {
    /// Further environment.
    pub environment: Vec<core::EnvVar>,
    /// In the place of our own.
    pub security_context: Option<core::SecurityContext>,
    /// Further mounts.
    pub volume_mounts: Vec<core::VolumeMount>,
}

/// When a node counts as alive and as ready; what is absent is ours.
#[derive(Clone, Debug, Default)]
pub struct Probes {
    /// Alive.
    pub liveness: core::Probe,
    /// Ready.
    pub readiness: core::Probe,
}

/// The controller of topics of a cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TopicController {
    /// The namespace whose KafkaTopics it serves.
    pub namespace: String,
    /// How often it looks at every topic even when nothing has changed.
    pub interval_ms: i64,
}

/// The controller of users of a cluster, with what it has to know of the cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UserController {
    /// The namespace whose KafkaUsers it serves.
    pub namespace: String,
    /// How often it looks at every user even when nothing has changed.
    pub interval_ms: i64,
    /// What the names of users' Secrets begin with.
    pub secret_prefix: String,
    /// Users that are left alone although they have no KafkaUser.
    pub ignored: Option<KeyPattern>,
    /// Those who may do everything, by the names that a KafkaUser would have.
    pub super_users: BTreeSet<String>,
    /// Whether brokers check what users may do.
    pub has_authorization: bool,
    /// Whether the cluster's authorizer uses the ACLs of KafkaUsers.
    pub manages_acls: bool,
    /// How long certificates of users are valid, unless they say so themselves.
    pub term: Term,
    /// The keys of the clients CA that nodes trust.
    pub trust: BTreeSet<Carried>,
    /// Whether the clients CA is an issuer of cert-manager, whose key the operator does not have.
    pub has_external_ca: bool,
    /// When they may be renewed; at any time when there is none.
    pub maintenance: Vec<Window>,
}

impl Cluster {
    /// What the resource says of an authority.
    pub fn authority(&self, role: Role) -> &Authority {
        match role {
            Role::Cluster => &self.cluster_ca,
            Role::Clients => &self.clients_ca,
        }
    }

    /// Closes the listeners for which this does not hold. What leads to them stays, so that their addresses do.
    pub(crate) fn keep_open(&mut self, mut is_open: impl FnMut(&mut Listener) -> bool) {
        self.awaited.extend(self.listeners.extract_if(.., |listener| !is_open(listener)));
    }

    /// The settings of single listeners that can change while brokers run, as broker configuration.
    pub fn listener_settings(&self) -> BTreeMap<String, String> {
        let of_listener = |listener: &Listener| {
            let prefix = listener.prefix();
            let settings = listener.settings.iter();
            settings.map(|(key, value)| (format!("{prefix}{key}"), value.clone())).collect::<Vec<_>>()
        };
        self.listeners.iter().flat_map(of_listener).collect()
    }

    /// Whether clients reach some brokers by addresses that do not follow from the names of their pods.
    pub fn has_own_addresses(&self) -> bool {
        let has_own = |listener: &Listener| listener.kind != ListenerType::Internal || !listener.advertised.is_empty();
        self.ground.machine().is_none() && self.listeners.iter().any(has_own)
    }

    /// How many nodes are brokers, those that are leaving included.
    pub fn broker_count(&self) -> usize {
        let departing = self.departing.iter().filter(|node| node.is_broker).count();
        self.pools.iter().filter(|pool| pool.is_broker).map(|pool| pool.nodes.len()).sum::<usize>() + departing
    }

    /// How many nodes are controllers, those that are leaving included.
    pub fn controller_count(&self) -> usize {
        let departing = self.departing.iter().filter(|node| node.is_controller).count();
        self.pools.iter().filter(|pool| pool.is_controller).map(|pool| pool.nodes.len()).sum::<usize>() + departing
    }

    /// How many nodes there are, those that are leaving included.
    pub fn node_count(&self) -> usize {
        self.pools.iter().map(|pool| pool.nodes.len()).sum::<usize>() + self.departing.len()
    }
}

impl Storage {
    /// Storage of these volumes, of which one holds the metadata log.
    pub(crate) fn new(mut volumes: Vec<Volume>, metadata: Option<i64>) -> Storage {
        volumes.sort_by_key(|volume| volume.id);
        let metadata = volumes.iter().position(|volume| volume.id == metadata).unwrap_or(0);
        Storage { volumes, metadata }
    }

    /// The id of the volume that holds the metadata log.
    pub(crate) fn metadata_volume(&self) -> Option<i64> {
        self.volumes[self.metadata].id
    }

    /// The ids of its volumes.
    pub fn ids(&self) -> Vec<Option<i64>> {
        self.volumes.iter().map(|volume| volume.id).collect()
    }

    /// The storage as it is remembered on the stateful set.
    pub fn to_value(&self) -> Value {
        let volumes: Vec<Value> = self.volumes.iter().map(Volume::to_value).collect();
        serde_json::json!({ "volumes": volumes, "metadata": self.metadata })
    }

    /// The storage that was remembered.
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
