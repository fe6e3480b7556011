//! Restarting nodes, which nothing else ever does: which pods must be restarted and why, and whether one may be now.
//!
//! Given the checked cluster and the world, it gives at most one restart, and what is awaited otherwise. The stateful sets
//! use `OnDelete`, so a pod is made from the present template only after it was deleted here.

use core::fmt;
use std::collections::{BTreeMap, BTreeSet};

use ottla_vocabulary::{NodeId, Timestamp};
use serde_json::Value;

use crate::access;
use crate::model::{Cluster, Node, Pool};
use crate::names;
use crate::new_disks;
use crate::object::{Object, ObjectKey, ObjectKind};
use crate::plan::{Action, Wait};
use crate::progress::needs;
use crate::question::{Inquiry, ObservedPartition};
use crate::widen;
use crate::world::{self, World};

/// Why a pod is restarted; the names are those of Strimzi's events.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum RestartReason {
    /// Its configuration has changed.
    ConfigChangeRequiresRestart,
    /// It was made from an older template.
    PodHasOldRevision,
    /// The cluster CA has a new key, and the pod's node is too old to report whether it has loaded it.
    ClusterCaCertKeyReplaced,
    /// The same for the clients CA.
    ClientCaCertKeyReplaced,
    /// A user asked for it by annotation.
    ManualRollingUpdate,
    /// A user asked for new disks by annotation.
    NewDisks,
}

impl RestartReason {
    /// The reason of the event that announces the restart.
    pub const fn name(self) -> &'static str {
        match self {
            RestartReason::ConfigChangeRequiresRestart => "ConfigChangeRequiresRestart",
            RestartReason::PodHasOldRevision => "PodHasOldRevision",
            RestartReason::ClusterCaCertKeyReplaced => "ClusterCaCertKeyReplaced",
            RestartReason::ClientCaCertKeyReplaced => "ClientCaCertKeyReplaced",
            RestartReason::ManualRollingUpdate => "ManualRollingUpdate",
            RestartReason::NewDisks => "NewDisks",
        }
    }
}

impl fmt::Display for RestartReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            RestartReason::ConfigChangeRequiresRestart => "its configuration has changed",
            RestartReason::PodHasOldRevision => "it was made from an older template",
            RestartReason::ClusterCaCertKeyReplaced => "the key of the cluster CA was replaced",
            RestartReason::ClientCaCertKeyReplaced => "the key of the clients CA was replaced",
            RestartReason::ManualRollingUpdate => "an annotation asks for it",
            RestartReason::NewDisks => "an annotation asks for new disks",
        })
    }
}

/// What restarts depend on besides the cluster and the world.
pub(crate) struct Circumstances {
    /// Objects that are about to change.
    pub(crate) pending: BTreeSet<ObjectKey>,
    /// Pods whose brokers cannot take up a changed setting while they run.
    pub(crate) restarts: BTreeSet<String>,
    /// Pods whose restart would take away a volume that still has replicas.
    pub(crate) occupied: BTreeSet<String>,
    /// Pods for which only a restart proves that they have the new key of an authority.
    pub(crate) new_keys: BTreeMap<String, RestartReason>,
    /// The pod of a founder that waits for a cluster which does not exist.
    pub(crate) outdated: Option<String>,
    /// The time.
    pub(crate) now: Timestamp,
}

/// What the nodes need next.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Roll {
    /// The one restart that may be done now.
    pub(crate) step: Option<Action>,
    /// Claims that are deleted before a restart.
    pub(crate) claims: Vec<Action>,
    /// What is awaited.
    pub(crate) waits: Vec<Wait>,
    /// When a restart is due that is not yet.
    pub(crate) restart_at: Option<Timestamp>,
    /// When to look again for another reason.
    pub(crate) again_at: Option<Timestamp>,
}

/// How long a pod that runs and is not ready is left alone: it may be reading its logs, or only seem to be away. So much is also between
/// the restarts of two such pods.
const RECOVERY_MS: i64 = 300_000;

/// A pod that has to be restarted.
struct Due<'a> {
    pool: &'a Pool,
    node: &'a Node,
    pod: &'a Value,
    reasons: Vec<RestartReason>,
}

/// Decides about the next restart. A pool whose StatefulSet, or anything that its pods need, is in `pending` is left for later:
/// its pods would be made from what is about to change. What is pending elsewhere delays nothing here.
pub(crate) fn decide_step(
    cluster: &Cluster,
    objects: &[Object],
    circumstances: &Circumstances,
    inquiry: &Inquiry<'_>,
) -> Roll {
    let world = inquiry.world;
    let mut roll = Roll::default();
    let mut due = Vec::new();
    for pool in &cluster.pools {
        if let Some(set) = stateful_set(cluster, pool, objects) {
            due.extend(look_at_pool(pool, set, objects, circumstances, world, &mut roll));
        }
    }
    // One at a time. A node that is down comes first, since restarting it takes nothing away from anybody; controllers come
    // before brokers, which depend on them, and the one that leads the others is the last of them.
    let active = active_controller(cluster, &due, inquiry);
    let is_active = |due: &Due<'_>| Some(due.node.id) == active;
    due.sort_by_key(|due| (world::is_ready(due.pod), !due.pool.is_controller, is_active(due), due.node.id));
    let idle_since = idle_since(cluster, world);
    let mut reason_to_wait = None;
    for next in due {
        let is_running = !world::is_ready(next.pod)
            && !is_stuck(next.pod)
            && circumstances.outdated.as_deref() != Some(next.node.pod.as_str());
        if let Some(again_at) = idle_since.map(|since| Timestamp(since.0 + RECOVERY_MS)).filter(|_| is_running)
            && circumstances.now < again_at
        {
            roll.again_at = Some(again_at);
            continue;
        }
        let is_available = check_availability(cluster, &next, is_running, &roll.waits, inquiry);
        match is_available.and_then(|()| new_disks::check_copies(cluster, next.pool, next.node, next.pod, inquiry)) {
            Ok(()) => {
                if new_disks::are_asked_for(next.pod) {
                    roll.claims = new_disks::delete_claims(next.node, world, |_| true);
                    // The restart comes after them, once they are seen to go.
                    if !roll.claims.is_empty() {
                        return roll;
                    }
                }
                // What it is restarted for may be what keeps it from being ready, so its readiness is not awaited.
                roll.waits.retain(|wait| !matches!(wait, Wait::PodReady(name, _) if *name == next.node.pod));
                let (pod, uid) = (next.node.pod.clone(), world::uid(next.pod).to_owned());
                roll.step = Some(Action::RestartPod { pod, uid, reasons: next.reasons });
                return roll;
            }
            Err(wait) => reason_to_wait = reason_to_wait.or(wait),
        }
    }
    roll.waits.extend(reason_to_wait);
    roll
}

/// Finds the pods of a pool that have to be restarted, and notes what is awaited.
fn look_at_pool<'a>(
    pool: &'a Pool,
    wanted: &Object,
    objects: &[Object],
    circumstances: &Circumstances,
    world: &'a World,
    roll: &mut Roll,
) -> Vec<Due<'a>> {
    let Circumstances { pending, now, .. } = circumstances;
    let mut pods = pool.nodes.iter().map(|node| ObjectKind::Pod.named(&node.pod));
    let is_changing = pending.contains(&wanted.key)
        || needs(objects, &wanted.key).iter().any(|key| pending.contains(key))
        || pods.any(|pod| pending.contains(&pod));
    if !world.get(&wanted.key).is_some_and(is_observed) {
        if !is_changing {
            roll.waits.push(Wait::StatefulSetObserved(wanted.key.name.clone()));
        } else {
            // A node that is down holds back restarts in other pools, also while its StatefulSet is being replaced.
            roll.waits.extend(pool.nodes.iter().take(pool.started).filter_map(|node| outage(node, world)));
        }
        return Vec::new();
    }
    let turn = world::annotation(&wanted.body, names::RESTART_AFTER).and_then(|text| text.parse().ok());
    let turn = turn.map(Timestamp).filter(|turn| now < turn);
    let mut due = Vec::new();
    // Pods get an added volume in their order, and none while the old volumes are needed once more: see `widen`.
    let mut is_behind = pool.storage_now != pool.storage;
    for node in pool.nodes.iter().take(pool.started) {
        let Some(pod) = world.named(ObjectKind::Pod, &node.pod) else {
            roll.waits.push(Wait::PodCreated(node.pod.clone()));
            continue;
        };
        roll.waits.extend(outage(node, world));
        if world::is_terminating(pod) {
            continue;
        }
        let is_lacking = widen::lacks_volume(pool, pod);
        let is_next = !(is_lacking && is_behind);
        is_behind |= is_lacking;
        let must_restart = circumstances.restarts.contains(&node.pod);
        let reasons = restart_reasons(&wanted.body, pod, must_restart, circumstances.new_keys.get(&node.pod).copied());
        if reasons.is_empty() || is_changing || !is_next || circumstances.occupied.contains(&node.pod) {
            continue;
        }
        match turn {
            Some(turn)
                if world::is_ready(pod)
                    && !must_restart
                    && !asks_for_restart(pod)
                    && !new_disks::are_asked_for(pod) =>
            {
                roll.restart_at = Some(turn);
            }
            _ => due.push(Due { pool, node, pod, reasons }),
        }
    }
    due
}

/// Returns the wait for a pod that exists and does not serve.
fn outage(node: &Node, world: &World) -> Option<Wait> {
    let pod = world.named(ObjectKind::Pod, &node.pod)?;
    if world::is_terminating(pod) {
        return Some(Wait::PodGone(node.pod.clone()));
    }
    (!world::is_ready(pod)).then(|| Wait::PodReady(node.pod.clone(), why_not_ready(pod)))
}

/// A request to restart a whole pool is handed on to its pods, and taken back once every pod has it: a pod's request goes with
/// the pod, so that each is restarted once, however often the operator itself is.
pub(crate) fn hand_on_requests(cluster: &Cluster, world: &World) -> Vec<Action> {
    let annotation = names::MANUAL_ROLLING_UPDATE;
    let mut actions = Vec::new();
    for pool in &cluster.pools {
        let set = ObjectKind::StatefulSet.named(names::pool(&cluster.name, &pool.name));
        if !world.get(&set).is_some_and(asks_for_restart) {
            continue;
        }
        let pods = pool.nodes.iter().map(|node| ObjectKind::Pod.named(&node.pod));
        let pods: Vec<ObjectKey> =
            pods.filter(|key| world.get(key).is_some_and(|pod| !asks_for_restart(pod))).collect();
        match pods.is_empty() {
            true => actions.push(Action::Annotate { key: set, annotation, value: None }),
            false => {
                let ask = |key| Action::Annotate { key, annotation, value: Some("true".to_owned()) };
                actions.extend(pods.into_iter().map(ask));
            }
        }
    }
    actions
}

fn stateful_set<'a>(cluster: &Cluster, pool: &Pool, objects: &'a [Object]) -> Option<&'a Object> {
    let key = ObjectKind::StatefulSet.named(names::pool(&cluster.name, &pool.name));
    objects.iter().find(|object| object.key == key)
}

fn asks_for_restart(object: &Value) -> bool {
    world::annotation(object, names::MANUAL_ROLLING_UPDATE) == Some("true")
}

/// Returns the active controller, if several could be restarted.
fn active_controller(cluster: &Cluster, due: &[Due<'_>], inquiry: &Inquiry<'_>) -> Option<NodeId> {
    let controllers = due.iter().filter(|due| due.pool.is_controller && world::is_ready(due.pod));
    if controllers.count() < 2 {
        return None;
    }
    let access = access::to_cluster(&cluster.name, &cluster.namespace, inquiry);
    inquiry.members(access)?.ok()?.active
}

/// Returns since when the pod is not ready that became so last, among those that run.
fn idle_since(cluster: &Cluster, world: &World) -> Option<Timestamp> {
    let nodes = cluster.pools.iter().flat_map(|pool| &pool.nodes);
    let pods = nodes.filter_map(|node| world.named(ObjectKind::Pod, &node.pod));
    pods.filter(|pod| !world::is_ready(pod) && !is_stuck(pod)).map(world::ready_since).max()
}

/// Whether a pod's node does not run: the pod cannot be scheduled, or its containers cannot be started or fail again and again. A node
/// beside a broken sidecar still replicates and serves.
fn is_stuck(pod: &Value) -> bool {
    let mut containers = pod["status"]["containerStatuses"].as_array().into_iter().flatten();
    let is_running = containers.any(|one| one["name"] == names::CONTAINER && one["state"]["running"].is_object());
    !is_running && !why_not_ready(pod).is_empty()
}

/// Whether a pod is stuck, and not merely starting. Kubernetes gives the same reasons for a normal start as for a volume that cannot be
/// mounted, so only time tells them apart.
pub(crate) fn cannot_start(pod: &Value, now: Timestamp) -> bool {
    let may_be_starting = matches!(why_not_ready(pod).as_str(), "PodInitializing" | "ContainerCreating");
    is_stuck(pod) && !(may_be_starting && now.0 < world::ready_since(pod).0 + RECOVERY_MS)
}

/// Whether the cluster can do without a node for the time of a restart; otherwise what has to happen first, if that is not
/// among the waits already.
///
/// A pod that is ready is restarted only while every other one is up. One that runs and is not ready may serve all the same. Without either
/// of them most controllers must remain, and enough replicas of each partition in sync. A cluster of one broker has no second replica to
/// wait for.
fn check_availability(
    cluster: &Cluster,
    next: &Due<'_>,
    is_running: bool,
    waits: &[Wait],
    inquiry: &Inquiry<'_>,
) -> Result<(), Option<Wait>> {
    if !world::is_ready(next.pod) && !is_running {
        return Ok(());
    }
    if !is_running && !waits.is_empty() {
        return Err(None);
    }
    check_quorum(cluster, next, is_running, inquiry)?;
    if !next.pool.is_broker || cluster.broker_count() < 2 {
        return Ok(());
    }
    let access = access::to_cluster(&cluster.name, &cluster.namespace, inquiry);
    let pod = next.node.pod.clone();
    match inquiry.partitions(access) {
        None => Err(None),
        // Where nobody answers, nobody is served either.
        Some(Err(_)) if is_running => Ok(()),
        Some(Err(why)) => Err(Some(Wait::Brokers(pod, why.to_owned()))),
        Some(Ok(partitions)) => match partitions.iter().find(|partition| !can_lose(partition, next.node.id)) {
            Some(partition) => Err(Some(Wait::InSync(pod, partition.name.clone()))),
            None => Ok(()),
        },
    }
}

/// Checks that most controllers are there without this one. A pod that is ready may be cut off from the others.
fn check_quorum(
    cluster: &Cluster,
    next: &Due<'_>,
    is_running: bool,
    inquiry: &Inquiry<'_>,
) -> Result<(), Option<Wait>> {
    if !next.pool.is_controller || cluster.controller_count() < 2 {
        return Ok(());
    }
    let access = access::to_cluster(&cluster.name, &cluster.namespace, inquiry);
    let pod = next.node.pod.clone();
    let members = match inquiry.members(access) {
        None => return Err(None),
        Some(Err(_)) if is_running => return Ok(()),
        Some(Err(why)) => return Err(Some(Wait::Brokers(pod, why.to_owned()))),
        Some(Ok(members)) => members,
    };
    let others = members.voters.iter().filter(|(id, _)| **id != next.node.id);
    let left = others.clone().filter(|(_, voter)| voter.is_caught_up).count();
    // Of two controllers none can ever be spared.
    match others.into_iter().find(|(_, voter)| !voter.is_caught_up) {
        Some((lagging, _)) if left <= members.voters.len() / 2 => Err(Some(Wait::Quorum(pod, *lagging))),
        _ => Ok(()),
    }
}

/// Whether a partition takes writes while a broker is down. One that has no more replicas than it needs in sync can never
/// spare any, and must not stop a restart for ever; it is restarted while all are in sync.
fn can_lose(partition: &ObservedPartition, broker: NodeId) -> bool {
    !partition.in_sync.contains(&broker)
        || partition.in_sync_min < partition.in_sync.len()
        || partition.in_sync.len() == partition.replicas.len()
}

/// The controller of stateful sets makes pods from the template that it has seen last.
fn is_observed(stateful_set: &Value) -> bool {
    let generation = stateful_set["metadata"]["generation"].as_i64().unwrap_or(0);
    generation <= stateful_set["status"]["observedGeneration"].as_i64().unwrap_or(-1)
}

fn restart_reasons(
    wanted: &Value,
    pod: &Value,
    must_restart: bool,
    new_key: Option<RestartReason>,
) -> Vec<RestartReason> {
    let template = &wanted["spec"]["template"];
    let differs = |key: &str| world::annotation(template, key) != world::annotation(pod, key);
    let mut reasons = Vec::new();
    if must_restart || differs(names::CONFIGURATION_HASH) {
        reasons.push(RestartReason::ConfigChangeRequiresRestart);
    } else if differs(names::REVISION) {
        reasons.push(RestartReason::PodHasOldRevision);
    }
    reasons.extend(new_key);
    if asks_for_restart(pod) {
        reasons.push(RestartReason::ManualRollingUpdate);
    }
    if new_disks::are_asked_for(pod) {
        reasons.push(RestartReason::NewDisks);
    }
    reasons
}

/// What Kubernetes says of a pod that is not ready: that it cannot be scheduled, or what its containers wait for.
fn why_not_ready(pod: &Value) -> String {
    let status = &pod["status"];
    let conditions = status["conditions"].as_array().into_iter().flatten();
    let unscheduled = conditions.into_iter().find(|c| c["type"] == "PodScheduled" && c["status"] == "False");
    if let Some(condition) = unscheduled {
        return said(&condition["reason"], &condition["message"]);
    }
    let containers = ["initContainerStatuses", "containerStatuses"];
    let mut containers = containers.iter().filter_map(|name| status[*name].as_array()).flatten();
    let waiting = containers.find_map(|container| container["state"].get("waiting"));
    waiting.map(|waiting| said(&waiting["reason"], &waiting["message"])).unwrap_or_default()
}

fn said(reason: &Value, message: &Value) -> String {
    let parts: Vec<&str> = [reason, message].iter().filter_map(|part| part.as_str()).collect();
    parts.join(": ")
}
