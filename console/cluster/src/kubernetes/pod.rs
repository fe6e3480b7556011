//! Pods, claims and events, reduced to the fields that screens show.

use ottla_model::names;
use ottla_model::time::time_of;
use ottla_model::view::{self, Meta};
use ottla_vocabulary::{NodeId, Timestamp};
use serde_json::Value;

use super::{list, text};

/// A pod, or a process of `ottla up`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Pod {
    /// Its namespace.
    pub namespace: String,
    /// Its name.
    pub name: String,
    /// The id of the broker or controller that it runs.
    pub node: Option<NodeId>,
    /// The pool of that node.
    pub pool: Option<String>,
    /// The workload that replaces it, as kubectl names it: `deployment/billing`.
    pub workload: Option<String>,
    /// The Kubernetes node that it runs on.
    pub machine: Option<String>,
    /// True if it is ready.
    pub is_ready: bool,
    /// The time at which `is_ready` last changed.
    pub since: Option<Timestamp>,
    /// The reason why it is not ready, as a phrase: `CrashLoopBackOff: back-off 40s restarting failed container`.
    pub trouble: Option<String>,
    /// The number of restarts of its containers.
    pub restarts: u32,
    /// The reason and the time of the last end of a container, such as `OOMKilled`.
    pub last_exit: Option<(String, Timestamp)>,
    /// True if an annotation asks the operator to restart it.
    pub is_restart_requested: bool,
    pub(super) cluster: Option<String>,
    pub(super) uid: String,
}

/// The claim of a node's volume.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Claim {
    /// Its namespace.
    pub namespace: String,
    /// Its name.
    pub name: String,
    /// The node whose data it holds.
    pub node: Option<NodeId>,
    pub(super) cluster: Option<String>,
}

/// An event about a resource, a pod or a claim.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Event {
    /// The namespace of its object.
    pub namespace: String,
    /// The kind of its object, such as `Pod`.
    pub kind: String,
    /// The name of its object.
    pub name: String,
    /// The time at which it last occurred.
    pub at: Timestamp,
    /// True if its type is `Warning`.
    pub is_warning: bool,
    /// Its reason, such as `ManualRollingUpdate`.
    pub reason: String,
    /// Its message.
    pub message: String,
}

impl Pod {
    /// Reads a pod. Its `node` is left open, because a pod does not show it.
    pub fn read(document: &Value) -> Pod {
        let (metadata, pod) = (&document["metadata"], view::Pod::of(document));
        let containers = pod.init_containers().chain(pod.containers());
        let exits = containers.clone().map(|one| &one["lastState"]["terminated"]);
        let exits = exits.filter_map(|exit| Some((text(&exit["reason"]), time_of(&exit["finishedAt"])?)));
        let restarts: u64 = containers.filter_map(|one| one["restartCount"].as_u64()).sum();
        let is_ready = pod.is_up();
        Pod {
            namespace: text(&metadata["namespace"]),
            name: text(&metadata["name"]),
            node: None,
            pool: pod.label(names::POOL_NAME).map(str::to_owned),
            workload: workload(document),
            machine: pod.machine().map(str::to_owned),
            is_ready,
            since: Some(pod.ready_since()).filter(|at| 0 < at.0).or(pod.created()),
            trouble: trouble(pod).filter(|_| !is_ready),
            restarts: u32::try_from(restarts).unwrap_or(u32::MAX),
            last_exit: exits.max_by_key(|(_, at)| *at),
            is_restart_requested: pod.requests_restart(),
            cluster: kafka_of(document),
            uid: pod.uid().to_owned(),
        }
    }
}

impl Claim {
    pub(super) fn read(document: &Value) -> Claim {
        Claim {
            namespace: text(&document["metadata"]["namespace"]),
            name: text(&document["metadata"]["name"]),
            node: Meta::of(document).annotation(names::NODE_ID).and_then(|id| id.parse().ok()).map(NodeId),
            cluster: kafka_of(document),
        }
    }
}

impl Event {
    /// Reads an event of the core API. Those that were written through `events.k8s.io` have other times.
    pub(super) fn read(document: &Value) -> Option<Event> {
        let times = [&document["series"]["lastObservedTime"], &document["lastTimestamp"], &document["eventTime"]];
        let object = &document["involvedObject"];
        Some(Event {
            namespace: text(&document["metadata"]["namespace"]),
            kind: text(&object["kind"]),
            name: text(&object["name"]),
            at: times.into_iter().chain([&document["metadata"]["creationTimestamp"]]).find_map(time_of)?,
            is_warning: document["type"] == "Warning",
            reason: text(&document["reason"]),
            message: text(&document["message"]),
        })
    }
}

/// Returns the Kafka that an object was created for.
pub(super) fn kafka_of(document: &Value) -> Option<String> {
    let object = Meta::of(document);
    object.label(names::CLUSTER).filter(|_| object.label(names::KIND) == Some("Kafka")).map(str::to_owned)
}

fn workload(pod: &Value) -> Option<String> {
    let owner = list(&pod["metadata"]["ownerReferences"]).find(|owner| owner["controller"] == true)?;
    let (kind, name) = (owner["kind"].as_str()?, owner["name"].as_str()?);
    let deployment =
        Meta::of(pod).label("pod-template-hash").and_then(|hash| name.strip_suffix(hash)?.strip_suffix('-'));
    Some(match deployment.filter(|_| kind == "ReplicaSet") {
        Some(deployment) => format!("deployment/{deployment}"),
        None => format!("{}/{name}", kind.to_lowercase()),
    })
}

fn trouble(pod: view::Pod<'_>) -> Option<String> {
    let explained = |state: &Value| {
        let parts: Vec<&str> = ["reason", "message"].iter().filter_map(|field| state[field].as_str()).collect();
        (!parts.is_empty()).then(|| parts.join(": "))
    };
    let condition = |kind: &str, status: &str| {
        let found = pod.status().condition(kind).filter(|one| one.status() == status)?;
        explained(found.body())
    };
    condition("DisruptionTarget", "True")
        .or_else(|| pod.is_terminating().then(|| "Terminating".to_owned()))
        .or_else(|| condition("PodScheduled", "False"))
        .or_else(|| pod.init_containers().chain(pod.containers()).find_map(|one| explained(&one["state"]["waiting"])))
        .or_else(|| explained(&pod.body()["status"]))
}
