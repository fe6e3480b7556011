//! The plan for a cluster. It leaves no choices to the shell, and gives the reason for every step and every wait.
//!
//! The shell answers [`Plan::questions`] first, and plans again until there are none. Then it carries out
//! [`Plan::actions`] in order, skips those that depend on a failed one ([`crate::progress`]), writes the statuses, and
//! plans again when the world changes. [`Plan::waits`] lists the conditions that block further progress.

mod display;

use std::collections::{BTreeMap, BTreeSet};

use ottla_crds::raw::{Kafka, KafkaNodePool};
use ottla_crds::{CommonStatus, Status};
use ottla_model::{Object, ObjectKey, ObjectKind};
use ottla_vocabulary::{NodeId, Timestamp, Uuid};
use serde_json::Value;

pub(crate) use self::display::first_of;
use crate::access::Access;
use crate::hibernation::Scaling;
use crate::progress::Progress;
use crate::question::Question;
use crate::render::WantedNode;
use crate::rules::roll::RestartReason;
use crate::status;

/// The plan for one Kafka resource and its pools.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Plan {
    /// Facts that the plan needs. While there are any, the rest is provisional and there are no actions.
    pub questions: Vec<Question>,
    /// All wanted objects, including those that already exist.
    pub objects: Vec<Object>,
    /// The nodes that should run as local processes. `None` on Kubernetes, where StatefulSets create them, and for a
    /// paused or refused cluster, whose nodes are left as they are.
    pub nodes: Option<Vec<WantedNode>>,
    /// The actions to carry out now, in order.
    pub actions: Vec<Action>,
    /// The conditions that block further progress.
    pub waits: Vec<Wait>,
    /// The certificates that the actions issue, with the reasons.
    pub issued: Vec<String>,
    /// The events to publish on the resource.
    pub events: Vec<Event>,
    /// The refusals of a Kafka resource and its pools. The statuses have them too, but joined.
    pub refusals: Vec<ottla_model::finding::Finding>,
    /// Messages about settings that are not needed.
    pub notes: Vec<String>,
    /// The time of restarts that are deferred after an operator upgrade.
    pub restart_at: Option<Timestamp>,
    /// When to plan again, even if no change has been observed.
    pub again_at: Option<Timestamp>,
    /// The status of the Kafka resource.
    pub status: Value,
    /// The statuses of its pools, by name.
    pub pool_statuses: BTreeMap<String, Value>,
    /// The health that the status shows, and where the shell asks for it again. `None` if no broker was asked.
    pub health: Option<(Access, crate::question::Health)>,
    /// How the operator reaches the brokers to serve topics and users. `None` for a refused cluster that has never run.
    pub access: Option<Access>,
    /// Whether topics and users must wait, because the brokers hibernate or are being restored.
    pub is_dormant: bool,
    /// The topic controller, if enabled.
    pub topics: Option<crate::model::TopicController>,
    /// The user controller, if enabled.
    pub users: Option<crate::model::UserController>,
    /// The levels at which the operator logs its work for this cluster.
    pub log_levels: crate::rules::logging::OperatorLevels,
    /// The facts for healing and automatic rebalances. `None` for a paused cluster, or a refused one without an
    /// accepted spec.
    pub upkeep: Option<crate::upkeep::Upkeep>,
    /// The settings for rebalances.
    pub balancing: crate::cruise_control::Balancing,
    /// The step for the resource's entry in the Secret of the web console.
    pub console: ottla_model::console::Publishing,
    /// The annotations of a resource that Strimzi runs, or whose adoption is unfinished.
    pub adoption: Option<crate::adoption::Report>,
}

/// An event on the resource that a plan is for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Event {
    /// Its reason, such as `CaRenewed`.
    pub reason: &'static str,
    /// Whether its type is `Warning` rather than `Normal`.
    pub is_warning: bool,
    /// Its message.
    pub note: String,
    /// The object whose write it reports. It is published only once that write has succeeded.
    pub after: Option<ObjectKey>,
}

/// One change to Kubernetes or to the brokers.
#[derive(Clone, Debug, PartialEq)]
pub enum Action {
    /// Server-side apply of a whole object, taking fields from other managers.
    Apply(Object),
    /// Create a pod or a claim in place of the StatefulSet controller. A later `Apply` of a part keeps the other fields.
    Create(Object),
    /// Delete an object of ours that is no longer wanted.
    Delete {
        /// The object.
        key: ObjectKey,
        /// The observed uid, used as a precondition.
        uid: String,
    },
    /// Delete a StatefulSet but keep its pods and claims, so that it can be recreated with other immutable fields.
    Replace {
        /// The StatefulSet.
        key: ObjectKey,
        /// The observed uid, used as a precondition.
        uid: String,
        /// The fields that cannot be changed.
        because: String,
    },
    /// Stop or start all pods of a StatefulSet, leaving the rest of it untouched.
    Scale {
        /// The StatefulSet.
        set: String,
        /// The change.
        scaling: Scaling,
    },
    /// Send a merge patch for an object that is not rendered, provided that it is as the plan saw it.
    Patch {
        /// The object.
        key: ObjectKey,
        /// The patch.
        patch: Value,
        /// Its purpose.
        because: String,
    },
    /// Set or remove one annotation, leaving the rest of the object untouched.
    Annotate {
        /// The object.
        key: ObjectKey,
        /// The annotation.
        annotation: &'static str,
        /// Its value; `None` removes it.
        value: Option<String>,
    },
    /// Change labels and annotations of a running pod. A value of `None` removes the key.
    Relabel {
        /// The pod.
        pod: String,
        /// Labels.
        labels: BTreeMap<String, Option<String>>,
        /// Annotations.
        annotations: BTreeMap<String, Option<String>>,
    },
    /// Change the CPU and memory of a running node.
    Resize {
        /// Its pod.
        pod: String,
        /// The resources of its container.
        resources: Value,
    },
    /// Change settings of a running broker.
    Configure {
        /// Its pod.
        pod: String,
        /// Where it is reached.
        access: Access,
        /// The scope of the settings.
        scope: Scope,
        /// The settings; `None` removes one.
        settings: BTreeMap<String, Option<String>>,
    },
    /// Change the quotas of users that have none of their own.
    SetDefaultQuotas {
        /// The pod of a broker.
        pod: String,
        /// Where the brokers are reached.
        access: Access,
        /// The changes.
        quotas: crate::quotas::QuotaChanges,
    },
    /// Change the ACLs and the password of a user that no KafkaUser describes.
    ChangeUser {
        /// The pod of a broker.
        pod: String,
        /// Where the brokers are reached.
        access: Access,
        /// The user.
        name: &'static str,
        /// The changes.
        change: crate::users::UserChange,
    },
    /// Create an internal topic, unless a broker has done so in the meantime.
    CreateTopic {
        /// The pod of a broker.
        pod: String,
        /// Where the brokers are reached.
        access: Access,
        /// The topic.
        name: &'static str,
        /// The number of partitions.
        partitions: usize,
        /// The replication factor.
        replicas: usize,
        /// The topic configuration.
        config: BTreeMap<String, String>,
    },
    /// Change one setting of several topics.
    ConfigureTopics {
        /// The pod of a node.
        pod: String,
        /// Where the brokers are reached.
        access: Access,
        /// The key of the setting.
        key: &'static str,
        /// The value, or `None` to remove the setting.
        value: Option<&'static str>,
        /// The topics.
        topics: Vec<String>,
    },
    /// Change the number of replicas of partitions of the internal topics.
    Replicate {
        /// The pod of a broker.
        pod: String,
        /// Where the brokers are reached.
        access: Access,
        /// The new replicas by partition.
        partitions: BTreeMap<String, Vec<NodeId>>,
    },
    /// Move replicas between the log directories of a broker.
    Relocate {
        /// Its pod.
        pod: String,
        /// Where it is reached.
        access: Access,
        /// The partitions by target directory.
        partitions: BTreeMap<String, BTreeSet<String>>,
    },
    /// Remove a controller from the voters of the metadata quorum.
    RemoveVoter {
        /// Its pod.
        pod: String,
        /// Where the brokers are reached.
        access: Access,
        /// Its id.
        node: NodeId,
        /// The directory id with which it votes.
        directory: Uuid,
    },
    /// Unregister a node whose pod is gone, or runs no broker any more.
    Unregister {
        /// The node's pod.
        pod: String,
        /// Where the brokers are reached.
        access: Access,
        /// Its id.
        node: NodeId,
        /// The ConfigMap that lists the node. It keeps doing so until this action has succeeded.
        config: ObjectKey,
        /// True if the node stays registered as a controller.
        stays_controller: bool,
    },
    /// Delete one pod, so that its StatefulSet recreates it from the current template.
    RestartPod {
        /// The pod.
        pod: String,
        /// The observed uid, used as a precondition.
        uid: String,
        /// The reasons; never empty.
        reasons: Vec<RestartReason>,
    },
}

/// The scope of dynamic settings.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Scope {
    /// All brokers of the cluster.
    Cluster,
    /// One broker.
    Broker(NodeId),
    /// An internal topic.
    Topic(&'static str),
}

/// Something that has to happen before the plan can go on.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Wait {
    /// The StatefulSet controller has not observed the latest change.
    StatefulSetObserved(String),
    /// The object is being deleted and will be recreated.
    Gone(ObjectKey),
    /// The pod does not exist yet.
    PodCreated(String),
    /// The pod is created once its broker has an address for clients, which this object will get.
    Address(String, ObjectKey),
    /// The pod is being deleted.
    PodGone(String),
    /// The pod is not ready, with the reason that Kubernetes gives, if any.
    PodReady(String, String),
    /// The pod is leaving the cluster once the given condition holds.
    Removal(String, String),
    /// The pod stops being a broker once the given condition holds.
    BrokerRole(String, String),
    /// The pod loses a volume once the given condition holds.
    Volume(String, String),
    /// The pod needs a restart, but the partition would have too few in-sync replicas without it.
    InSync(String, String),
    /// The controller's pod needs a restart, but that would lose the quorum, because the given voter is behind.
    Quorum(String, NodeId),
    /// The first pod needs a restart, but others may not reach the second until the given time.
    Settling(String, String, Timestamp),
    /// The pod gets new disks once the given condition holds.
    Disks(String, String),
    /// The pod needs a restart, but the brokers cannot be asked whether that is safe.
    Brokers(String, String),
    /// The pod's node has not reported its new certificates yet. Includes the reason if it does not answer.
    Loaded(String, Option<String>),
    /// cert-manager has not issued a certificate for a pod or for the operator. Includes any known reason.
    Issued(String, String),
    /// An upgrade cannot go on. The text says why.
    Upgrade(String),
    /// The Job that builds an image with plugins has not finished. Includes any known reason.
    Build(String, String),
    /// The workers of Kafka Connect start once all earlier ones have stopped, for the given reason.
    WorkersStopped(String),
}

impl Wait {
    /// Returns the pod that the wait is about.
    pub fn pod(&self) -> Option<&str> {
        match self {
            Wait::PodCreated(pod) | Wait::PodGone(pod) | Wait::PodReady(pod, _) | Wait::Address(pod, _) => Some(pod),
            Wait::Removal(pod, _)
            | Wait::BrokerRole(pod, _)
            | Wait::Volume(pod, _)
            | Wait::InSync(pod, _)
            | Wait::Quorum(pod, _)
            | Wait::Settling(pod, ..)
            | Wait::Disks(pod, _)
            | Wait::Loaded(pod, _)
            | Wait::Brokers(pod, _) => Some(pod),
            Wait::StatefulSetObserved(_)
            | Wait::Gone(_)
            | Wait::Issued(..)
            | Wait::Upgrade(_)
            | Wait::Build(..)
            | Wait::WorkersStopped(_) => None,
        }
    }

    /// Returns whether clients may be affected during the wait.
    pub fn is_outage(&self) -> bool {
        match self {
            Wait::PodCreated(_)
            | Wait::PodGone(_)
            | Wait::PodReady(..)
            | Wait::Address(..)
            | Wait::WorkersStopped(_) => true,
            Wait::Gone(key) => !key.kind.is_optional(),
            Wait::StatefulSetObserved(_)
            | Wait::Removal(..)
            | Wait::BrokerRole(..)
            | Wait::Volume(..)
            | Wait::InSync(..)
            | Wait::Quorum(..)
            | Wait::Settling(..)
            | Wait::Disks(..)
            | Wait::Loaded(..)
            | Wait::Issued(..)
            | Wait::Upgrade(_)
            | Wait::Build(..)
            | Wait::Brokers(..) => false,
        }
    }
}

impl Action {
    /// Returns whether the action changes the cluster as a whole. Its pod is only a broker that is known to be ready.
    pub(crate) fn is_for_cluster(&self) -> bool {
        matches!(
            self,
            Action::Configure { scope: Scope::Topic(_), .. }
                | Action::SetDefaultQuotas { .. }
                | Action::ChangeUser { .. }
                | Action::CreateTopic { .. }
                | Action::ConfigureTopics { .. }
                | Action::Replicate { .. }
        )
    }

    /// Returns whether the action only [opens or closes the disruption budget](crate::rules::evictions), which changes
    /// nothing for clients.
    pub(crate) fn is_for_budget(&self) -> bool {
        match self {
            Action::Apply(object) => object.key.kind == ObjectKind::PodDisruptionBudget,
            Action::Relabel { labels, .. } => labels.contains_key(ottla_model::names::CAUGHT_UP),
            _ => false,
        }
    }

    /// Returns the object that the action changes.
    pub fn target(&self) -> ObjectKey {
        match self {
            Action::Apply(object) | Action::Create(object) => object.key.clone(),
            Action::Delete { key, .. }
            | Action::Replace { key, .. }
            | Action::Annotate { key, .. }
            | Action::Patch { key, .. } => key.clone(),
            Action::Scale { set, .. } => ObjectKind::StatefulSet.named(set),
            Action::Unregister { config, .. } => config.clone(),
            Action::RestartPod { pod, .. }
            | Action::Configure { pod, .. }
            | Action::SetDefaultQuotas { pod, .. }
            | Action::ChangeUser { pod, .. }
            | Action::Relabel { pod, .. }
            | Action::Resize { pod, .. }
            | Action::CreateTopic { pod, .. }
            | Action::ConfigureTopics { pod, .. }
            | Action::Replicate { pod, .. }
            | Action::Relocate { pod, .. }
            | Action::RemoveVoter { pod, .. } => ObjectKind::Pod.named(pod),
        }
    }
}

impl Plan {
    /// Updates the statuses with the outcome of the actions.
    pub fn conclude(&mut self, kafka: &Kafka, pools: &[KafkaNodePool], progress: &Progress, now: Timestamp) {
        self.adoption.iter_mut().for_each(|report| report.conclude(progress));
        let is_rest_done = self.actions.len() <= progress.missing();
        let conclude = |status: &mut Value, old: &Value, generation: Option<i64>| {
            *status = status::with_failures(status, old, &progress.failures, now);
            if is_rest_done && progress.failures.iter().any(|failure| failure.reason.is_some()) {
                CommonStatus::edit(status, |status| status.set_observed_generation(generation.unwrap_or(0)));
            }
        };
        conclude(&mut self.status, kafka.status.json(), kafka.metadata.generation);
        for pool in pools {
            if let Some(status) = self.pool_statuses.get_mut(pool.name()) {
                conclude(status, pool.status.json(), pool.metadata.generation);
            }
        }
    }

    /// Returns whether the plan has no questions, actions or waits.
    pub fn is_settled(&self) -> bool {
        self.questions.is_empty() && self.actions.is_empty() && self.waits.is_empty()
    }

    /// Returns whether the plan is settled, apart from opening or closing the disruption budget.
    pub fn is_at_rest(&self) -> bool {
        self.questions.is_empty() && self.actions.iter().all(Action::is_for_budget) && self.waits.is_empty()
    }

    /// Returns whether the plan is at rest, apart from growing volumes, the identity of pods and the ConfigMaps with the
    /// zones of addresses. Those change routinely, which is no reason to reconcile all topics and users again.
    pub fn are_brokers_at_rest(&self) -> bool {
        let maps =
            self.objects.iter().filter(|object| object.body["data"][crate::rules::client_zones::MAP_FILE].is_string());
        let is_routine = |action: &Action| {
            action.is_for_budget()
                || crate::rules::pod_identity::is_own(action)
                || crate::rules::growth::is_own(action)
                || maps.clone().any(|map| map.key == action.target())
        };
        self.questions.is_empty() && self.actions.iter().all(is_routine) && self.waits.is_empty()
    }
}
