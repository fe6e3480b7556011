//! Removes a volume from running nodes.
//!
//! All nodes of a pool keep the volume until it is empty on each of them, because a pod that is recreated in the
//! meantime must find its replicas. The brokers cordon the volume (`cordoned.log.dirs`, set by `reconfigure`) and move
//! its replicas to their other volumes. Then the StatefulSet is recreated without it, and the pods are restarted one at
//! a time. Finally, claims with `deleteClaim` are deleted.
//!
//! Each plan derives the next step from the brokers and Kubernetes. The volume cannot be added again while any pod
//! still has it.

pub mod moves;

use std::collections::BTreeSet;

use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::view::{Claim, Pod};
use ottla_model::{ObjectKind, names};
use ottla_vocabulary::Timestamp;

use self::moves::Moves;
use crate::access;
use crate::model::{Node, Nodes, Pool, Spec, Storage, Volume, VolumeSource};
use crate::plan::{Action, Wait};
use crate::question::{Inquiry, ObservedDirectory};
use crate::render;
use crate::rules::removal::INTERVAL_MS;
use crate::rules::{Pass, Steps, add_volume, new_disks, roll};
use crate::world::World;

/// The effects on running pods of the volumes that are being emptied.
#[derive(Debug, Default)]
pub(crate) struct Emptying {
    /// Commands to brokers to move replicas to their other volumes.
    pub(crate) moves: Vec<Action>,
    /// Pods whose restart would take away a volume that still has replicas.
    pub(crate) occupied: BTreeSet<String>,
}

/// Decides the next steps. Returns the nodes without the volumes that are empty on all nodes of their pool.
pub(crate) fn decide(
    pass: &Pass<'_>,
    spec: &Spec,
    mut nodes: Nodes,
    findings: &mut Findings,
) -> (Nodes, Emptying, Steps) {
    let (mut emptying, mut steps) = (Emptying::default(), Steps::default());
    for pool in &mut nodes.pools {
        // All nodes drain concurrently, so this must not stop at the first one with data. Nodes that are not running
        // count too.
        let is_full = |node: &&Node| !empty(pass, spec, (&*pool, node), &mut emptying, &mut steps, findings);
        let full = pool.nodes.iter().filter(is_full).count();
        let mut removed = remembered(&spec.name, pool, pass.world);
        if full == 0 && !pool.leaving.is_empty() {
            removed.extend(take_leaving(pool, pass.world));
        }
        removed.retain(|volume| settle_claims(spec, pool, *volume, pass.world, &mut steps.actions));
        pool.removed = removed;
    }
    steps.again_at = (!steps.waits.is_empty()).then(|| Timestamp(pass.now.0 + INTERVAL_MS));
    (nodes, emptying, steps)
}

/// Returns the value of `cordoned.log.dirs` for a pod: the directories that must get no new replicas.
pub(crate) fn cordoned(spec: &Spec, pool: &Pool, node: &Node, pod: Pod<'_>) -> Option<String> {
    let directories: Vec<String> = directories(spec, pool, node, pod).into_iter().collect();
    (!directories.is_empty()).then(|| directories.join(","))
}

/// Returns the volumes that the pods of a pool have.
pub(crate) fn volumes_in_use(cluster: &str, pool: &str, world: &World) -> BTreeSet<Option<i64>> {
    let pods = world.pods_of(cluster).filter(|(_, pod)| pod.label(names::POOL_NAME) == Some(pool));
    pods.flat_map(|(_, pod)| render::volumes_of(pod)).collect()
}

/// Returns the log directories that a pod is going to lose.
fn directories(spec: &Spec, pool: &Pool, node: &Node, pod: Pod<'_>) -> BTreeSet<String> {
    let stays = |id: &Option<i64>| pool.storage.ids().contains(id) && !pool.leaving.contains(id);
    let volumes = render::volumes_of(pod).into_iter().filter(|id| !stays(id));
    volumes.map(|id| spec.platform.log_directory(&node.pod, id, &node.id.to_string())).collect()
}

/// Drains the volumes that a pod is going to lose. Returns whether they are empty.
fn empty(
    pass: &Pass<'_>,
    spec: &Spec,
    (pool, node): (&Pool, &Node),
    emptying: &mut Emptying,
    steps: &mut Steps,
    findings: &mut Findings,
) -> bool {
    let Pass { inquiry, now, .. } = *pass;
    if !pool.is_broker {
        return true;
    }
    let pod = inquiry.world.pod(&node.pod);
    let is_ready = pod.is_some_and(Pod::is_up);
    if !is_ready && pool.leaving.iter().all(|volume| was_never_there(pool, node, *volume, inquiry.world)) {
        return true;
    }
    let Some(pod) = pod.filter(|pod| !pod.is_terminating()) else { return false };
    let directories = directories(spec, pool, node, pod);
    if directories.is_empty() {
        return true;
    }
    // A starting pod is awaited anyway. A pod that gets another volume first may need that space.
    if (!is_ready && !roll::cannot_start(pod, now)) || add_volume::lacks_volume(pool, pod) {
        return false;
    }
    let emptied = match is_ready {
        true => relocate(spec, (pool, node), &directories, inquiry, emptying, findings),
        // This very volume may be what keeps the pod from starting.
        false => new_disks::check_elsewhere(spec, node, inquiry),
    };
    let Err(awaited) = emptied else { return true };
    steps.waits.extend(awaited.map(|what| Wait::Volume(node.pod.clone(), what)));
    // While the volume still belongs to the storage, a restarted pod keeps it.
    if is_ready && pool.leaving.is_empty() {
        emptying.occupied.insert(node.pod.clone());
    }
    false
}

/// Returns whether a node never had a volume, for example because its claim could not be bound.
fn was_never_there(pool: &Pool, node: &Node, volume: Option<i64>, world: &World) -> bool {
    let claim = names::claim(&names::volume(volume), &node.pod);
    let is_claimed = |one: &Volume| one.id == volume && matches!(one.source, VolumeSource::Claim { .. });
    match pool.storage.volumes.iter().any(is_claimed) {
        true => !world.claim(&claim).is_some_and(Claim::is_bound),
        false => world.pod(&node.pod).is_none(),
    }
}

/// Moves all replicas out of these directories. If any remain, the error describes what to wait for.
fn relocate(
    spec: &Spec,
    (pool, node): (&Pool, &Node),
    leaving: &BTreeSet<String>,
    inquiry: &Inquiry<'_>,
    emptying: &mut Emptying,
    findings: &mut Findings,
) -> Result<(), Option<String>> {
    let access = access::to_node(&spec.name, &spec.namespace, &node.pod, inquiry);
    let found = match inquiry.directories(access.clone()) {
        None => return Err(None),
        Some(Err(why)) => return Err(Some(format!("its broker reports the volume's contents: {why}"))),
        Some(Ok(found)) => found,
    };
    let (from, to): (Vec<&ObservedDirectory>, Vec<_>) = found.iter().partition(|one| leaving.contains(&one.path));
    if from.iter().any(|directory| directory.is_offline) {
        return new_disks::check_elsewhere(spec, node, inquiry);
    }
    if from.iter().any(|directory| !directory.is_cordoned) {
        return Err(Some("its broker has cordoned it".to_owned()));
    }
    let Moves { left, targets, unplaceable } = moves::decide(node.id, &from, &to);
    if left == 0 {
        return Ok(());
    }
    if let Some((partition, bytes)) = unplaceable {
        let message = format!(
            "a volume of pod {} is not removed: partition {partition} has {} MiB, and no other volume of the pod has room for it. \
             Make one larger{}",
            node.pod,
            bytes >> 20,
            if pool.leaving.is_empty() { "" } else { ", or keep the volume" }
        );
        findings.warn(&Subject::Kafka, Reason::KafkaStorage, message);
        return Err(None);
    }
    if !targets.is_empty() {
        emptying.moves.push(Action::Relocate { pod: node.pod.clone(), access, partitions: targets });
    }
    Err(Some(format!("{left} partitions have moved to its other volumes")))
}

/// Returns the previously removed volumes that may still have claims.
fn remembered(cluster: &str, pool: &Pool, world: &World) -> BTreeSet<Option<i64>> {
    let config = world.pool_config(cluster, &pool.name);
    let text = config.and_then(|config| config.annotation(names::REMOVED_VOLUMES));
    let mut removed: BTreeSet<Option<i64>> = text.and_then(|text| serde_json::from_str(text).ok()).unwrap_or_default();
    removed.retain(|id| !pool.storage.ids().contains(id));
    removed
}

/// Takes the leaving volumes out of the storage of a pool, and returns them.
pub(crate) fn take_leaving(pool: &mut Pool, world: &World) -> BTreeSet<Option<i64>> {
    let leaving = std::mem::take(&mut pool.leaving);
    let metadata = pool.storage.metadata_volume();
    let staying = pool.storage.volumes.iter().filter(|volume| !leaving.contains(&volume.id));
    pool.storage = Storage::new(staying.cloned().collect(), metadata);
    pool.storage_now = add_volume::storage_of_new_pods(pool, world);
    leaving
}

/// Deletes the claims of a removed volume if they have `deleteClaim`, and marks the others as empty. Each claim waits
/// until its pod no longer uses it. Returns whether any claims remain to be handled.
fn settle_claims(spec: &Spec, pool: &Pool, volume: Option<i64>, world: &World, actions: &mut Vec<Action>) -> bool {
    let goes = |claim: Claim<'_>| spec.owns(*claim);
    let mut is_left = false;
    for node in &pool.nodes {
        let name = names::claim(&names::volume(volume), &node.pod);
        let key = ObjectKind::PersistentVolumeClaim.named(name);
        let is_marked = |claim: Claim<'_>| claim.annotation(names::EMPTIED) == Some("true");
        let Some(claim) = world.claim(&key.name).filter(|claim| goes(*claim) || !is_marked(*claim)) else { continue };
        is_left = true;
        let pod = world.pod(&node.pod);
        if claim.is_terminating() || pod.is_some_and(|pod| render::volumes_of(pod).contains(&volume)) {
            continue;
        }
        actions.push(match goes(claim) {
            true => Action::Delete { key, uid: claim.uid().to_owned() },
            false => Action::Annotate { key, annotation: names::EMPTIED, value: Some("true".to_owned()) },
        });
    }
    is_left
}
