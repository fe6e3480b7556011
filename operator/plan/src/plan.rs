//! What is to be done for a cluster: a plan leaves no choices, and says why of every step and every wait.
//!
//! The shell answers [`Plan::questions`] first, and plans again until there are none. Then it carries out [`Plan::actions`]
//! in their order, leaves out those that depend on one that failed ([`crate::progress`]), writes the statuses, and plans again
//! when the world has changed. [`Plan::waits`] say what the plan waits for before it can go on.

use core::fmt;
use std::collections::{BTreeMap, BTreeSet};

use ottla_crds::{Kafka, KafkaNodePool};
use ottla_vocabulary::{NodeId, Timestamp, Uuid};
use serde_json::Value;

use crate::access::Access;
use crate::names;
use crate::object::{Object, ObjectKey, ObjectKind};
use crate::progress::Progress;
use crate::question::Question;
use crate::render::WantedNode;
use crate::roll::RestartReason;
use crate::status;

/// What is to be done for one Kafka resource and its pools.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Plan {
    /// Facts that the plan needs. While there are any, the rest is provisional and there are no actions.
    pub questions: Vec<Question>,
    /// Every object that ought to be, whether or not it is there already.
    pub objects: Vec<Object>,
    /// The nodes that ought to run as processes of the machine; none in Kubernetes, where a stateful set makes them. Those of a cluster
    /// that is paused or refused go on as they are.
    pub nodes: Option<Vec<WantedNode>>,
    /// What to do now, in this order.
    pub actions: Vec<Action>,
    /// What is awaited.
    pub waits: Vec<Wait>,
    /// Which certificates are issued by the actions, and why.
    pub issued: Vec<String>,
    /// Settings that are not needed, in words.
    pub notes: Vec<String>,
    /// When pods are restarted whose cluster has its turn later.
    pub restart_at: Option<Timestamp>,
    /// When to plan again, even if nothing was seen to change by then.
    pub again_at: Option<Timestamp>,
    /// The status of the Kafka resource.
    pub status: Value,
    /// The statuses of its pools, by their names.
    pub pool_statuses: BTreeMap<String, Value>,
    /// How the operator reaches the brokers, whose topics and users it serves: not those of a cluster that it refuses and has never
    /// run.
    pub access: Option<Access>,
    /// The controller of topics, where one is asked for.
    pub topics: Option<crate::model::TopicController>,
    /// The controller of users, where one is asked for.
    pub users: Option<crate::model::UserController>,
}

/// One change of the world.
#[derive(Clone, Debug, PartialEq)]
pub enum Action {
    /// Server-side apply of a whole object, taking fields from other managers.
    Apply(Object),
    /// Delete what is ours and no longer wanted.
    Delete {
        /// Which object.
        key: ObjectKey,
        /// The uid that was seen: a precondition.
        uid: String,
    },
    /// Delete a stateful set and leave its pods and claims: fields of it cannot be changed, so it is made anew.
    Replace {
        /// Which object.
        key: ObjectKey,
        /// The uid that was seen: a precondition.
        uid: String,
        /// The fields that cannot be changed.
        because: String,
    },
    /// Set an annotation of an object, or take it away; nothing else of the object is touched.
    Annotate {
        /// Which object.
        key: ObjectKey,
        /// The annotation.
        annotation: &'static str,
        /// Its value; `None` takes it away.
        value: Option<String>,
    },
    /// Change labels and annotations of a running pod; values that are `None` take a key away.
    Relabel {
        /// The pod.
        pod: String,
        /// Labels.
        labels: BTreeMap<String, Option<String>>,
        /// Annotations.
        annotations: BTreeMap<String, Option<String>>,
    },
    /// Have a broker change settings while it runs.
    Configure {
        /// Its pod.
        pod: String,
        /// Where it is reached.
        access: Access,
        /// For whom the settings are.
        scope: Scope,
        /// The settings; those without a value are set no more.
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
    /// Have partitions copied to other brokers, and deleted where they are no longer wanted.
    Reassign {
        /// The pod of the broker that they leave.
        pod: String,
        /// Where the brokers are reached.
        access: Access,
        /// The new replicas by partition, such as `orders-3`.
        partitions: BTreeMap<String, Vec<NodeId>>,
    },
    /// Create a topic of coordinators, unless a broker has done so in the meantime.
    CreateTopic {
        /// The pod of a broker.
        pod: String,
        /// Where the brokers are reached.
        access: Access,
        /// The topic.
        name: &'static str,
        /// The number of its partitions.
        partitions: usize,
        /// The number of their replicas.
        replicas: usize,
        /// Its own settings.
        config: BTreeMap<String, String>,
    },
    /// Have partitions copied to more brokers.
    Replicate {
        /// The pod of a broker.
        pod: String,
        /// Where the brokers are reached.
        access: Access,
        /// The new replicas by partition.
        partitions: BTreeMap<String, Vec<NodeId>>,
    },
    /// Have a broker move replicas between its own log directories.
    Relocate {
        /// Its pod.
        pod: String,
        /// Where it is reached.
        access: Access,
        /// The partitions by the directories that they move to.
        partitions: BTreeMap<String, BTreeSet<String>>,
    },
    /// Take a controller's vote on the metadata log away.
    RemoveVoter {
        /// Its pod.
        pod: String,
        /// Where the brokers are reached.
        access: Access,
        /// Its id.
        node: NodeId,
        /// The directory by which it votes.
        directory: Uuid,
    },
    /// Have the cluster forget a node whose pod is gone.
    Unregister {
        /// The node's pod.
        pod: String,
        /// Where the brokers are reached.
        access: Access,
        /// Its id.
        node: NodeId,
        /// The configuration that remembers the node, and does so until this has succeeded.
        config: ObjectKey,
    },
    /// Delete one pod, so that its stateful set makes it anew from the present template.
    RestartPod {
        /// The pod.
        pod: String,
        /// The uid that was seen: a precondition.
        uid: String,
        /// Why; never empty.
        reasons: Vec<RestartReason>,
    },
}

/// For whom settings are that change at run time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Scope {
    /// For every broker of the cluster.
    Cluster,
    /// For one broker.
    Broker(NodeId),
    /// For a topic of coordinators.
    Topic(&'static str),
}

/// Something that has to happen before the plan can go on.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Wait {
    /// The stateful set controller has not seen the latest change.
    StatefulSetObserved(String),
    /// The object is being deleted and will be made anew.
    Gone(ObjectKey),
    /// The pod does not exist yet.
    PodCreated(String),
    /// The pod is created once its broker has an address for clients, which this object will get.
    Address(String, ObjectKey),
    /// The pod is being deleted.
    PodGone(String),
    /// The pod is not ready, and why as far as Kubernetes says.
    PodReady(String, String),
    /// The pod is leaving the cluster, and what has to happen first.
    Removal(String, String),
    /// The pod is to lose a volume, and what has to happen first.
    Volume(String, String),
    /// The pod has to be restarted, and the partition would have too few replicas in sync without it.
    InSync(String, String),
    /// The pod of a controller has to be restarted, and too few others would be left without this one, which is behind them.
    Quorum(String, NodeId),
    /// The pod is to get new disks, and what has to happen first.
    Disks(String, String),
    /// The pod has to be restarted, and the brokers do not say whether they can do without it.
    Brokers(String, String),
    /// The node of the pod has not reported its new certificates yet; with the reason if it does not answer.
    Loaded(String, Option<String>),
    /// cert-manager has not issued the first certificate of a pod, or of the operator, and what is known about it.
    Issued(String, String),
}

impl Wait {
    /// The pod that is awaited.
    pub(crate) fn pod(&self) -> Option<&str> {
        match self {
            Wait::PodCreated(pod) | Wait::PodGone(pod) | Wait::PodReady(pod, _) | Wait::Address(pod, _) => Some(pod),
            Wait::Removal(pod, _)
            | Wait::Volume(pod, _)
            | Wait::InSync(pod, _)
            | Wait::Quorum(pod, _)
            | Wait::Disks(pod, _)
            | Wait::Loaded(pod, _)
            | Wait::Brokers(pod, _) => Some(pod),
            Wait::StatefulSetObserved(_) | Wait::Gone(_) | Wait::Issued(..) => None,
        }
    }

    /// Whether something is missing meanwhile that clients may need.
    pub(crate) fn is_outage(&self) -> bool {
        match self {
            Wait::PodCreated(_) | Wait::PodGone(_) | Wait::PodReady(..) | Wait::Address(..) => true,
            Wait::Gone(key) => !key.kind.is_optional(),
            Wait::StatefulSetObserved(_)
            | Wait::Removal(..)
            | Wait::Volume(..)
            | Wait::InSync(..)
            | Wait::Quorum(..)
            | Wait::Disks(..)
            | Wait::Loaded(..)
            | Wait::Issued(..)
            | Wait::Brokers(..) => false,
        }
    }
}

impl Action {
    /// The object that the step changes.
    pub fn target(&self) -> ObjectKey {
        match self {
            Action::Apply(object) => object.key.clone(),
            Action::Delete { key, .. } | Action::Replace { key, .. } | Action::Annotate { key, .. } => key.clone(),
            Action::Unregister { config, .. } => config.clone(),
            Action::RestartPod { pod, .. }
            | Action::Configure { pod, .. }
            | Action::SetDefaultQuotas { pod, .. }
            | Action::Relabel { pod, .. }
            | Action::Reassign { pod, .. }
            | Action::CreateTopic { pod, .. }
            | Action::Replicate { pod, .. }
            | Action::Relocate { pod, .. }
            | Action::RemoveVoter { pod, .. } => ObjectKind::Pod.named(pod),
        }
    }
}

impl Plan {
    /// Takes into the statuses what became of the steps.
    pub fn conclude(&mut self, kafka: &Kafka, pools: &[KafkaNodePool], progress: &Progress, now: Timestamp) {
        let is_rest_done = self.actions.len() <= progress.missing();
        let conclude = |status: &mut Value, old: &Value, generation: Option<i64>| {
            *status = status::with_failures(status, old, &progress.failures, now);
            if is_rest_done && progress.failures.iter().any(|failure| failure.reason.is_some()) {
                status["observedGeneration"] = generation.unwrap_or(0).into();
            }
        };
        conclude(&mut self.status, &kafka.status, kafka.metadata.generation);
        for pool in pools {
            if let Some(status) = self.pool_statuses.get_mut(pool.name()) {
                conclude(status, &pool.status, pool.metadata.generation);
            }
        }
    }

    /// Whether nothing is to be done, asked or awaited.
    pub fn is_settled(&self) -> bool {
        self.questions.is_empty() && self.actions.is_empty() && self.waits.is_empty()
    }
}

impl fmt::Display for Wait {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Wait::StatefulSetObserved(name) => {
                write!(f, "waiting for Kubernetes to take up the change of StatefulSet {name}")
            }
            Wait::Gone(key) => write!(f, "waiting for the deletion of {key}, which will be created anew"),
            Wait::PodCreated(pod) => write!(f, "waiting for Kubernetes to create pod {pod}"),
            Wait::Address(pod, source) => {
                write!(f, "pod {pod} is created once {source} has an address for clients, or after a minute without")
            }
            Wait::PodGone(pod) => write!(f, "waiting for pod {pod} to stop"),
            Wait::PodReady(pod, why) if why.is_empty() => write!(f, "waiting for pod {pod} to become ready"),
            Wait::PodReady(pod, why) => write!(f, "waiting for pod {pod} to become ready: {why}"),
            Wait::Removal(pod, what) => write!(f, "pod {pod} is removed once {what}"),
            Wait::Volume(pod, what) => write!(f, "a volume of pod {pod} is removed once {what}"),
            Wait::InSync(pod, partition) => {
                write!(f, "pod {pod} is restarted once partition {partition} has enough other replicas in sync")
            }
            Wait::Quorum(pod, behind) => {
                write!(f, "pod {pod} is restarted once controller {behind} has the latest metadata")
            }
            Wait::Disks(pod, what) => write!(f, "pod {pod} gets new disks once {what}"),
            Wait::Loaded(pod, None) => write!(f, "waiting for pod {pod} to load its new certificates"),
            Wait::Loaded(pod, Some(why)) => write!(f, "waiting for pod {pod} to report its certificates: {why}"),
            Wait::Issued(name, why) => write!(f, "waiting for cert-manager to issue Certificate {name}: {why}"),
            Wait::Brokers(pod, why) => {
                write!(f, "pod {pod} is restarted once the brokers say which replicas are in sync: {why}")
            }
        }
    }
}

impl fmt::Display for Action {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Action::Apply(object) => write!(f, "apply    {}", object.key),
            Action::Delete { key, .. } => write!(f, "delete   {key}: no longer wanted"),
            Action::Replace { key, because, .. } => write!(f, "replace  {key}, leaving its pods: {because}"),
            Action::Annotate { key, annotation, value: Some(value) } => {
                write!(f, "annotate {key}: {annotation}={value}")
            }
            Action::Annotate { key, annotation, value: None } => write!(f, "annotate {key}: no {annotation}"),
            Action::Relabel { pod, labels, annotations } => {
                let own = names::GIVEN;
                let keys = labels.iter().chain(annotations).filter(|(key, _)| *key != own);
                write!(f, "label    Pod {pod}: {}", listed(keys))
            }
            Action::Configure { scope: Scope::Topic(name), settings, .. } => {
                write!(f, "set      topic {name}: {}", listed(settings.iter()))
            }
            Action::Configure { pod, settings, .. } => write!(f, "set      Pod {pod}: {}", listed(settings.iter())),
            Action::SetDefaultQuotas { quotas, .. } => {
                write!(f, "limit    users by default: {}", listed(quotas.iter()))
            }
            Action::Reassign { pod, partitions, .. } => {
                write!(f, "move     Pod {pod}: {} partitions to other brokers", partitions.len())
            }
            Action::CreateTopic { name, replicas, .. } => {
                write!(f, "create   topic {name} with replication factor {replicas}")
            }
            Action::Replicate { partitions, .. } => {
                write!(f, "copy     {} partitions of an internal topic to more brokers", partitions.len())
            }
            Action::Relocate { pod, partitions, .. } => {
                let count: usize = partitions.values().map(BTreeSet::len).sum();
                write!(f, "relocate Pod {pod}: {count} partitions to other volumes")
            }
            Action::RemoveVoter { pod, node, .. } => write!(f, "retire   Pod {pod}: controller {node} votes no more"),
            Action::Unregister { pod, node, .. } => write!(f, "forget   Pod {pod}: node {node} has left the cluster"),
            Action::RestartPod { pod, reasons, .. } => {
                let reasons: Vec<String> = reasons.iter().map(ToString::to_string).collect();
                write!(f, "restart  Pod {pod}: {}", reasons.join("; "))
            }
        }
    }
}

/// Values that are set, and keys that are set no more.
fn listed<'a, T: fmt::Display + 'a>(changes: impl Iterator<Item = (&'a String, &'a Option<T>)>) -> String {
    let change = |(key, value): (&String, &Option<T>)| match value {
        Some(value) => format!("{key}={value}"),
        None => format!("no {key}"),
    };
    changes.map(change).collect::<Vec<_>>().join(", ")
}

/// A summary for people, then the objects as YAML.
impl fmt::Display for Plan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "# Conditions")?;
        for condition in self.status["conditions"].as_array().into_iter().flatten() {
            let text = |name: &str| condition[name].as_str().unwrap_or_default().to_owned();
            writeln!(f, "#   {}={} {} {}", text("type"), text("status"), text("reason"), text("message"))?;
        }
        if !self.questions.is_empty() {
            writeln!(f, "# Questions")?;
        }
        for question in &self.questions {
            writeln!(f, "#   {question}")?;
        }
        if !self.notes.is_empty() {
            writeln!(f, "# Notes")?;
        }
        for note in &self.notes {
            writeln!(f, "#   {note}")?;
        }
        if !self.issued.is_empty() {
            writeln!(f, "# Certificates")?;
        }
        for certificate in &self.issued {
            writeln!(f, "#   {certificate}")?;
        }
        writeln!(f, "# Actions")?;
        for action in &self.actions {
            writeln!(f, "#   {action}")?;
        }
        if !self.waits.is_empty() {
            writeln!(f, "# Waits")?;
        }
        for wait in &self.waits {
            writeln!(f, "#   {wait}")?;
        }
        for object in &self.objects {
            let yaml = serde_yaml::to_string(&object.shown()).map_err(|_| fmt::Error)?;
            write!(f, "---\n{yaml}")?;
        }
        Ok(())
    }
}
