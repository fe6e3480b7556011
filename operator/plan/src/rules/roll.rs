//! Rolling restarts: which pods need a restart and why, and whether one may be restarted now.
//!
//! Takes the validated cluster and the world, and returns the restart of one pod or one rack, or else the conditions to
//! wait for. The StatefulSets use `OnDelete`, so a pod gets the current template only after it is deleted.

mod controllers;
pub(crate) mod crashes;
pub(crate) mod rack;
pub(crate) mod spare;

use core::fmt;
use std::collections::BTreeSet;

use ottla_model::view::{Meta, Pod, StatefulSet};
use ottla_model::{Object, ObjectKey, ObjectKind, names};
use ottla_vocabulary::{NodeId, Timestamp};
use serde_json::Value;

pub use self::rack::RESTART_BY;
use crate::model::{Cluster, Node, Pool};
use crate::plan::{Action, Wait, first_of};
use crate::progress::needs;
use crate::question::Inquiry;
use crate::render::Changes;
use crate::rules::upgrade::origin;
use crate::rules::{Pass, Steps, add_volume, detached, new_disks, reconfigure, resizing, resources};
use crate::upkeep::Upkeep;
use crate::world::World;

/// The most keys or paths that the text of a reason names. An event has room for 1,024 bytes.
const NAMED_MAX: usize = 8;

/// Why a pod is restarted; the names are those of Strimzi's events.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum RestartReason {
    /// Its configuration has changed in these keys. The set is empty if they are unknown.
    ConfigChangeRequiresRestart(BTreeSet<String>),
    /// Its template has changed at these paths, such as `spec.containers[kafka].image`. The set is empty if they are unknown.
    PodHasOldRevision(BTreeSet<String>),
    /// A user asked for it by annotation.
    ManualRollingUpdate,
    /// A user asked for new disks by annotation.
    NewDisks,
    /// One of its volumes is gone for good.
    VolumeLost,
    /// Its volume was emptied while the pod lived, and only a new pod formats it.
    VolumeEmpty,
    /// One of its volumes has grown, and the file system grows only when it is mounted.
    FileSystemResizeNeeded,
    /// Its CPU or memory could not be changed in place.
    PodResourcesChanged,
    /// It changes between Strimzi and Ottla.
    Adoption,
}

impl RestartReason {
    /// Returns the reason used in the event that announces the restart.
    pub const fn name(&self) -> &'static str {
        match self {
            RestartReason::ConfigChangeRequiresRestart(_) => "ConfigChangeRequiresRestart",
            RestartReason::PodHasOldRevision(_) => "PodHasOldRevision",
            RestartReason::ManualRollingUpdate => "ManualRollingUpdate",
            RestartReason::NewDisks => "NewDisks",
            RestartReason::VolumeLost => "VolumeLost",
            RestartReason::VolumeEmpty => "VolumeEmpty",
            RestartReason::FileSystemResizeNeeded => "FileSystemResizeNeeded",
            RestartReason::PodResourcesChanged => "PodResourcesChanged",
            RestartReason::Adoption => "Adoption",
        }
    }
}

impl fmt::Display for RestartReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            RestartReason::ConfigChangeRequiresRestart(_) => "its configuration has changed",
            RestartReason::PodHasOldRevision(_) => "its template has changed",
            RestartReason::ManualRollingUpdate => "an annotation asks for it",
            RestartReason::NewDisks => "an annotation asks for new disks",
            RestartReason::VolumeLost => "a volume is lost, so it gets a new one and copies its replicas back",
            RestartReason::VolumeEmpty => "a volume is empty, so it formats it and copies its replicas back",
            RestartReason::FileSystemResizeNeeded => "a volume's file system grows only when it is mounted again",
            RestartReason::PodResourcesChanged => "its machine cannot resize it in place",
            RestartReason::Adoption => "an adoption, or its return, has changed its entry in the StrimziPodSet",
        })?;
        let (RestartReason::ConfigChangeRequiresRestart(changed) | RestartReason::PodHasOldRevision(changed)) = self
        else {
            return Ok(());
        };
        match changed.is_empty() {
            true => Ok(()),
            false => write!(f, " ({})", first_of(changed.iter().map(String::as_str), NAMED_MAX)),
        }
    }
}

/// The inputs of restart decisions besides the cluster and the world.
pub(crate) struct Inputs {
    /// Objects that are about to change.
    pub(crate) pending: BTreeSet<ObjectKey>,
    /// Pods whose brokers cannot apply a changed setting at run time.
    pub(crate) restarts: reconfigure::Restarts,
    /// Pods whose restart would take away a volume or a broker that may still have replicas.
    pub(crate) occupied: BTreeSet<String>,
    /// The founder's pod, if it is waiting to join a cluster that does not exist.
    pub(crate) outdated: Option<String>,
    /// Pods whose [upgrade](super::upgrade) has to wait.
    pub(crate) deferred: BTreeSet<String>,
    /// Pods whose CPU or memory changes in place.
    pub(crate) resizes: resources::Resizes,
    /// Whether the brokers of a rack may restart together.
    pub(crate) is_by_rack: bool,
}

/// How long a running but unready pod is left alone: it may be recovering its logs, or only appear to be down. This is
/// also the interval between restarts of such pods.
pub(crate) const RECOVERY_MS: i64 = 300_000;

/// A pod that has to be restarted.
struct Due<'a> {
    pool: &'a Pool,
    node: &'a Node,
    pod: Pod<'a>,
    reasons: Vec<RestartReason>,
}

impl Due<'_> {
    fn restart(&self) -> Action {
        Action::RestartPod { pod: self.node.pod.clone(), uid: self.pod.uid().to_owned(), reasons: self.reasons.clone() }
    }
}

/// Decides the next restart. A pool is skipped if its StatefulSet or one of its dependencies is in `pending`, because
/// its pods would be recreated from objects that are about to change. Other pending objects delay nothing.
///
/// Also returns the time of the restarts that an upgrade of the operator defers.
pub(crate) fn decide(
    pass: &Pass<'_>,
    cluster: &Cluster,
    objects: &[Object],
    upkeep: &Upkeep,
    inputs: &Inputs,
) -> (Option<Timestamp>, Steps) {
    let Pass { inquiry, world, now, .. } = *pass;
    let (mut roll, mut restart_at) = (Steps::default(), None);
    let mut due = Vec::new();
    for pool in &cluster.nodes.pools {
        if let Some(set) = stateful_set(cluster, pool, objects) {
            due.extend(examine_pool(pass, pool, set, objects, inputs, &mut roll, &mut restart_at));
        }
    }
    roll.waits.retain(|wait| !wait.pod().is_some_and(|pod| upkeep.is_emptied(pod)));
    // Nodes that are down come first, because restarting them costs no availability. Controllers come before the
    // brokers that depend on them, and the active controller is the last of them.
    let active = active_controller(cluster, &due, inquiry);
    let is_active = |due: &Due<'_>| Some(due.node.id) == active;
    due.sort_by_key(|due| (due.pod.is_ready(), !due.pool.is_controller, is_active(due), due.node.id));
    let idle_since = idle_since(cluster, world);
    let finish = |mut roll: Steps| {
        roll.look_at(restart_at);
        (restart_at, roll)
    };
    let mut reason_to_wait = None;
    for next in &due {
        let is_running =
            !next.pod.is_ready() && !next.pod.is_stuck() && inputs.outdated.as_deref() != Some(next.node.pod.as_str());
        if let Some(again_at) = idle_since.map(|since| Timestamp(since.0 + RECOVERY_MS)).filter(|_| is_running)
            && now < again_at
        {
            roll.again_at = Some(again_at);
            continue;
        }
        let mut waits = roll.waits.clone();
        waits.retain(|wait| !(next.pool.is_controller && controllers::may_cause(cluster, wait, world, now)));
        let is_available = spare::check_availability(cluster, next, is_running, &waits, inquiry);
        let check_copies = |()| match next.reasons.contains(&RestartReason::VolumeEmpty) {
            true => new_disks::check_dispensable(cluster, next.pool, next.node, inquiry),
            false => new_disks::check_copies(cluster, next.pool, next.node, next.pod, inquiry),
        };
        let check_settled = |()| spare::check_settled(pass, cluster, next);
        match is_available.and_then(check_copies).and_then(check_settled) {
            Ok(()) => {
                if new_disks::are_requested(next.pod) {
                    roll.actions = new_disks::delete_claims(next.node, world, |_| true);
                    // The restart follows once the claims are seen terminating.
                    if !roll.actions.is_empty() {
                        return finish(roll);
                    }
                }
                // The reason for the restart may be what keeps the pod from being ready, so do not wait for that.
                roll.waits.retain(|wait| !matches!(wait, Wait::PodReady(name, _) if *name == next.node.pod));
                let group = inputs.is_by_rack.then(|| rack::group(pass, cluster, objects, next, &due)).flatten();
                let group = group.unwrap_or_else(|| [next.node.id].into());
                roll.actions.extend(due.iter().filter(|due| group.contains(&due.node.id)).map(Due::restart));
                return finish(roll);
            }
            Err(wait) => reason_to_wait = reason_to_wait.or(wait),
        }
    }
    if let Some(Wait::Settling(_, _, end)) = reason_to_wait {
        roll.again_at = Some(end);
    }
    roll.waits.extend(reason_to_wait);
    finish(roll)
}

/// Returns the pods of a pool that need a restart, and adds the waits to `roll`. Sets `restart_at` if any has to wait
/// for its turn.
fn examine_pool<'a>(
    pass: &Pass<'a>,
    pool: &'a Pool,
    wanted: &Object,
    objects: &[Object],
    inputs: &Inputs,
    roll: &mut Steps,
    restart_at: &mut Option<Timestamp>,
) -> Vec<Due<'a>> {
    let (Pass { world, now, .. }, pending) = (*pass, &inputs.pending);
    let mut pods = pool.nodes.iter().map(|node| ObjectKind::Pod.named(&node.pod));
    let is_changing = pending.contains(&wanted.key)
        || needs(objects, &wanted.key).iter().any(|key| pending.contains(key))
        || pods.any(|pod| pending.contains(&pod));
    if !world.stateful_set(&wanted.key.name).is_some_and(|set| set.is_observed()) {
        if !is_changing {
            roll.waits.push(Wait::StatefulSetObserved(wanted.key.name.clone()));
        } else {
            // A node that is down holds back restarts in other pools, also while its StatefulSet is being replaced.
            let existing = pool.nodes.iter().take(pool.started).filter(|node| world.pod(&node.pod).is_some());
            roll.waits.extend(existing.filter_map(|node| outage(&node.pod, world)));
        }
        return Vec::new();
    }
    let turn = Meta::of(&wanted.body).annotation(names::RESTART_AFTER).and_then(|text| text.parse().ok());
    let turn = turn.map(Timestamp).filter(|turn| now < *turn);
    let mut due = Vec::new();
    // Pods get an added volume in ordinal order, and none gets it while the StatefulSet is back on the old volumes; see
    // `add_volume`.
    let mut is_behind = pool.storage_now != pool.storage;
    for node in detached::by_ordinal(pool.nodes.iter().take(pool.started)) {
        roll.waits.extend(outage(&node.pod, world));
        let Some(pod) = world.pod(&node.pod).filter(|pod| !pod.is_terminating()) else { continue };
        let is_lacking = add_volume::lacks_volume(pool, pod);
        let is_next = !(is_lacking && is_behind);
        is_behind |= is_lacking;
        let must_restart = inputs.restarts.contains_key(&node.pod);
        let mut changes = origin::missed_by(pod, pass.kafka.name(), pool, world);
        changes.keys.extend(inputs.restarts.get(&node.pod).into_iter().flatten().cloned());
        let mut reasons = named_reasons(&wanted.body, pod, must_restart, changes);
        reasons.extend(crashes::needs_format(pod).then_some(RestartReason::VolumeEmpty));
        let must_remount = resizing::needs_remount(pod, world, now);
        reasons.extend(must_remount.then_some(RestartReason::FileSystemResizeNeeded));
        reasons.extend(inputs.resizes.failed.contains(&node.pod).then_some(RestartReason::PodResourcesChanged));
        let is_spared = inputs.occupied.contains(&node.pod) || inputs.resizes.begun.contains(&node.pod);
        if reasons.is_empty() || is_changing || !is_next || is_spared {
            continue;
        }
        let is_needed = pod.requests_restart() || new_disks::are_requested(pod) || crashes::needs_format(pod);
        match turn {
            _ if inputs.deferred.contains(&node.pod) && !is_needed => {}
            Some(turn) if pod.is_ready() && !must_restart && !must_remount && !is_needed => {
                *restart_at = Some(turn);
            }
            _ => due.push(Due { pool, node, pod, reasons }),
        }
    }
    due
}

/// Returns the wait for a pod, unless it serves.
pub(crate) fn outage(name: &str, world: &World) -> Option<Wait> {
    let Some(pod) = world.pod(name) else { return Some(Wait::PodCreated(name.to_owned())) };
    if pod.is_terminating() {
        return Some(Wait::PodGone(name.to_owned()));
    }
    (!pod.is_ready()).then(|| Wait::PodReady(name.to_owned(), crashes::explain(pod, pod.why_not_ready())))
}

/// Propagates the restart requests of all pools.
pub(crate) fn propagate_requests(pass: &Pass<'_>, cluster: &Cluster) -> Steps {
    let of_pool = |pool: &Pool| {
        let pods = pool.nodes.iter().map(|node| node.pod.as_str());
        propagate_request(&names::pool(&cluster.name, &pool.name), pods, pass.world)
    };
    Steps::of(cluster.nodes.pools.iter().flat_map(of_pool))
}

/// Copies a StatefulSet's restart request to its pods, and removes it once every pod has it. A pod's annotation
/// disappears with the pod, so each pod is restarted once, however often the operator restarts.
pub fn propagate_request<'a>(set: &str, pods: impl Iterator<Item = &'a str>, world: &World) -> Vec<Action> {
    let (set, annotation) = (ObjectKind::StatefulSet.named(set), names::MANUAL_ROLLING_UPDATE);
    if !world.stateful_set(&set.name).is_some_and(|set| set.requests_restart()) {
        return Vec::new();
    }
    let pods = pods.map(|pod| ObjectKind::Pod.named(pod));
    let pods = pods.filter(|key| world.pod(&key.name).is_some_and(|pod| !pod.requests_restart()));
    let asked: Vec<Action> =
        pods.map(|key| Action::Annotate { key, annotation, value: Some("true".to_owned()) }).collect();
    if asked.is_empty() { vec![Action::Annotate { key: set, annotation, value: None }] } else { asked }
}

/// Returns the rendered StatefulSet of a pool.
pub(super) fn stateful_set<'a>(cluster: &Cluster, pool: &Pool, objects: &'a [Object]) -> Option<&'a Object> {
    let key = ObjectKind::StatefulSet.named(names::pool(&cluster.name, &pool.name));
    objects.iter().find(|object| object.key == key)
}

/// Returns the active controller, if several controllers are due for a restart.
fn active_controller(cluster: &Cluster, due: &[Due<'_>], inquiry: &Inquiry<'_>) -> Option<NodeId> {
    if due.iter().filter(|due| due.pool.is_controller && due.pod.is_ready()).count() < 2 {
        return None;
    }
    controllers::quorum(cluster, inquiry)?.ok()?.active
}

/// Returns the latest time at which a running pod became unready.
fn idle_since(cluster: &Cluster, world: &World) -> Option<Timestamp> {
    let pods = cluster.nodes.iter().filter_map(|node| world.pod(&node.pod));
    pods.filter(|pod| !pod.is_ready() && !pod.is_stuck()).map(Pod::ready_since).max()
}

/// Returns whether a pod is stuck rather than starting. Kubernetes gives the same reasons for a normal start as for a
/// volume that cannot be mounted, so only time tells them apart.
pub(crate) fn cannot_start(pod: Pod<'_>, now: Timestamp) -> bool {
    let may_be_starting = matches!(pod.why_not_ready().as_str(), "PodInitializing" | "ContainerCreating");
    pod.is_stuck() && !(may_be_starting && now.0 < pod.ready_since().0 + RECOVERY_MS)
}

/// Returns whether a pod was created from one of the wanted templates.
pub(crate) fn is_current(pod: Pod<'_>, objects: &[Object]) -> bool {
    let sets = objects.iter().filter(|object| object.key.kind == ObjectKind::StatefulSet);
    let mut templates = sets.map(|set| StatefulSet::of(&set.body).template());
    let marks = [names::REVISION, names::CONFIGURATION_HASH];
    templates.any(|template| marks.iter().all(|key| template.annotation(key) == pod.annotation(key)))
}

/// Returns why a pod must be restarted, given the wanted StatefulSet.
pub fn restart_reasons(wanted: &Value, pod: Pod<'_>, must_restart: bool) -> Vec<RestartReason> {
    named_reasons(wanted, pod, must_restart, Changes::default())
}

/// Like [`restart_reasons`], with the changes that the pod has missed.
pub(crate) fn named_reasons(wanted: &Value, pod: Pod<'_>, must_restart: bool, changes: Changes) -> Vec<RestartReason> {
    let template = StatefulSet::of(wanted).template();
    let differs = |key: &str| template.annotation(key) != pod.annotation(key);
    let mut reasons = Vec::new();
    if must_restart || differs(names::CONFIGURATION_HASH) {
        reasons.push(RestartReason::ConfigChangeRequiresRestart(changes.keys));
    }
    // The revision covers the configuration too.
    if differs(names::REVISION) && (reasons.is_empty() || !changes.fields.is_empty()) {
        reasons.push(RestartReason::PodHasOldRevision(changes.fields));
    }
    if pod.requests_restart() {
        reasons.push(RestartReason::ManualRollingUpdate);
    }
    if new_disks::are_requested(pod) {
        reasons.push(RestartReason::NewDisks);
    }
    reasons
}
