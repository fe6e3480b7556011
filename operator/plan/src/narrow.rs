//! Taking a volume away from nodes that run.
//!
//! All nodes of a pool have the volume until it is empty on each of them, since a pod that is made anew meanwhile has to find its
//! replicas. Their brokers put nothing new on it (`cordoned.log.dirs`, which `reconfigure` sets) and move what they have there to
//! their other volumes. Then the StatefulSet is made without it, and the pods are restarted one after the other. Last go the claims
//! that were to be deleted.
//!
//! Which step is next is read off the brokers and Kubernetes each time. Until no pod has the volume any more, it cannot be added again.

mod moves;

use std::collections::BTreeSet;

use ottla_vocabulary::Timestamp;
use serde_json::Value;

use self::moves::Moves;
use crate::access;
use crate::finding::{Findings, Reason, Subject};
use crate::model::{Cluster, Node, Pool, Storage, Volume, VolumeSource};
use crate::names;
use crate::new_disks;
use crate::object::ObjectKind;
use crate::plan::{Action, Wait};
use crate::question::{Inquiry, ObservedDirectory};
use crate::removal::INTERVAL_MS;
use crate::render;
use crate::roll;
use crate::widen;
use crate::world::{self, World};

/// The next steps of all volumes that are removed.
#[derive(Debug, Default)]
pub(crate) struct Narrowing {
    /// Commands to brokers to move replicas to their other volumes.
    pub(crate) moves: Vec<Action>,
    /// Deletions and marks of claims.
    pub(crate) claims: Vec<Action>,
    /// What is awaited.
    pub(crate) waits: Vec<Wait>,
    /// Pods whose restart would take away a volume that still has replicas.
    pub(crate) occupied: BTreeSet<String>,
    /// When to look again.
    pub(crate) again_at: Option<Timestamp>,
}

/// Decides the next steps, and takes volumes out of the storage of pools that are empty on all nodes.
pub(crate) fn decide(
    cluster: &mut Cluster,
    inquiry: &Inquiry<'_>,
    now: Timestamp,
    findings: &mut Findings,
) -> Narrowing {
    let mut narrowing = Narrowing::default();
    for place in 0..cluster.pools.len() {
        let pool = &cluster.pools[place];
        // All nodes are emptied at the same time, so this does not stop at the first full one. Those that do not run count too.
        let full = pool.nodes.iter().filter(|node| !empty(cluster, pool, node, inquiry, now, &mut narrowing, findings));
        let full = full.count();
        let mut removed = remembered(&cluster.name, pool, inquiry.world);
        if full == 0 && !pool.leaving.is_empty() {
            removed.extend(take_leaving(&mut cluster.pools[place], inquiry.world));
        }
        let pool = &cluster.pools[place];
        removed.retain(|volume| settle_claims(cluster, pool, *volume, inquiry.world, &mut narrowing.claims));
        cluster.pools[place].removed = removed;
    }
    narrowing.again_at = (!narrowing.waits.is_empty()).then(|| Timestamp(now.0 + INTERVAL_MS));
    narrowing
}

/// The log directories of a pod on which its broker puts nothing new, as `cordoned.log.dirs` has them.
pub(crate) fn cordoned(cluster: &Cluster, pool: &Pool, node: &Node, pod: &Value) -> Option<String> {
    let directories: Vec<String> = directories(cluster, pool, node, pod).into_iter().collect();
    (!directories.is_empty()).then(|| directories.join(","))
}

/// The volumes that the pods of a pool have.
pub(crate) fn volumes_in_use(cluster: &str, pool: &str, world: &World) -> BTreeSet<Option<i64>> {
    let is_of_pool =
        |pod: &&Value| world::is_marked_ours(pod, cluster) && world::label(pod, names::POOL_NAME) == Some(pool);
    world.of_kind(ObjectKind::Pod).map(|(_, pod)| pod).filter(is_of_pool).flat_map(render::volumes_of).collect()
}

/// The log directories of a pod that it is going to lose.
fn directories(cluster: &Cluster, pool: &Pool, node: &Node, pod: &Value) -> BTreeSet<String> {
    let stays = |id: &Option<i64>| pool.storage.ids().contains(id) && !pool.leaving.contains(id);
    let volumes = render::volumes_of(pod).into_iter().filter(|id| !stays(id));
    volumes.map(|id| cluster.ground.log_directory(&node.pod, id, &node.id.to_string())).collect()
}

/// Has a broker empty the volumes that its pod is going to lose. Returns whether they are empty.
fn empty(
    cluster: &Cluster,
    pool: &Pool,
    node: &Node,
    inquiry: &Inquiry<'_>,
    now: Timestamp,
    narrowing: &mut Narrowing,
    findings: &mut Findings,
) -> bool {
    if !pool.is_broker {
        return true;
    }
    let pod = inquiry.world.named(ObjectKind::Pod, &node.pod);
    let is_ready = pod.is_some_and(|pod| world::is_ready(pod) && !world::is_terminating(pod));
    if !is_ready && pool.leaving.iter().all(|volume| was_never_there(pool, node, *volume, inquiry.world)) {
        return true;
    }
    let Some(pod) = pod.filter(|pod| !world::is_terminating(pod)) else { return false };
    let directories = directories(cluster, pool, node, pod);
    if directories.is_empty() {
        return true;
    }
    // One that starts is awaited anyway, and one that gets another volume first may need the room.
    if (!is_ready && !roll::cannot_start(pod, now)) || widen::lacks_volume(pool, pod) {
        return false;
    }
    let emptied = match is_ready {
        true => relocate(cluster, (pool, node), &directories, inquiry, narrowing, findings),
        // It may be this very volume that keeps the pod from starting.
        false => new_disks::check_elsewhere(cluster, node, inquiry),
    };
    let Err(awaited) = emptied else { return true };
    narrowing.waits.extend(awaited.map(|what| Wait::Volume(node.pod.clone(), what)));
    // While the volume still belongs to the storage, a restarted pod keeps it.
    if is_ready && pool.leaving.is_empty() {
        narrowing.occupied.insert(node.pod.clone());
    }
    false
}

/// Whether a node never had a volume, for example because no disk can be had for its claim.
fn was_never_there(pool: &Pool, node: &Node, volume: Option<i64>, world: &World) -> bool {
    let claim = names::claim(&names::volume(volume), &node.pod);
    let is_claimed = |one: &Volume| one.id == volume && matches!(one.source, VolumeSource::Claim { .. });
    match pool.storage.volumes.iter().any(is_claimed) {
        true => !world.named(ObjectKind::PersistentVolumeClaim, &claim).is_some_and(world::is_bound),
        false => world.named(ObjectKind::Pod, &node.pod).is_none(),
    }
}

/// Has a broker move everything out of these directories. Returns what is awaited, if anything is left there.
fn relocate(
    cluster: &Cluster,
    (pool, node): (&Pool, &Node),
    leaving: &BTreeSet<String>,
    inquiry: &Inquiry<'_>,
    narrowing: &mut Narrowing,
    findings: &mut Findings,
) -> Result<(), Option<String>> {
    let access = access::to_node(&cluster.name, &cluster.namespace, &node.pod, inquiry);
    let found = match inquiry.directories(access.clone()) {
        None => return Err(None),
        Some(Err(why)) => return Err(Some(format!("its broker says what lies there: {why}"))),
        Some(Ok(found)) => found,
    };
    let (from, to): (Vec<&ObservedDirectory>, Vec<_>) = found.iter().partition(|one| leaving.contains(&one.path));
    if from.iter().any(|directory| directory.is_offline) {
        return new_disks::check_elsewhere(cluster, node, inquiry);
    }
    if from.iter().any(|directory| !directory.is_cordoned) {
        return Err(Some("its broker puts nothing new there".to_owned()));
    }
    let Moves { left, targets, homeless } = moves::decide(&from, &to);
    if left == 0 {
        return Ok(());
    }
    if let Some((partition, bytes)) = homeless {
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
        narrowing.moves.push(Action::Relocate { pod: node.pod.clone(), access, partitions: targets });
    }
    Err(Some(format!("{left} partitions have moved to its other volumes")))
}

/// The volumes that were taken away before and may have left claims.
fn remembered(cluster: &str, pool: &Pool, world: &World) -> BTreeSet<Option<i64>> {
    let config = world.named(ObjectKind::ConfigMap, &names::pool_config(cluster, &pool.name));
    let text = config.and_then(|config| world::annotation(config, names::REMOVED_VOLUMES));
    let mut removed: BTreeSet<Option<i64>> = text.and_then(|text| serde_json::from_str(text).ok()).unwrap_or_default();
    removed.retain(|id| !pool.storage.ids().contains(id));
    removed
}

/// Takes the leaving volumes out of the storage of a pool, and returns them.
fn take_leaving(pool: &mut Pool, world: &World) -> BTreeSet<Option<i64>> {
    let leaving = std::mem::take(&mut pool.leaving);
    let metadata = pool.storage.metadata_volume();
    let staying = pool.storage.volumes.iter().filter(|volume| !leaving.contains(&volume.id));
    pool.storage = Storage::new(staying.cloned().collect(), metadata);
    pool.storage_now = widen::storage_of_new_pods(pool, world);
    leaving
}

/// Deletes the claims of a removed volume that were to go with the cluster, and marks the others as empty, each once its pod is without
/// it. Returns whether any are left.
fn settle_claims(
    cluster: &Cluster,
    pool: &Pool,
    volume: Option<i64>,
    world: &World,
    actions: &mut Vec<Action>,
) -> bool {
    let goes =
        |claim: &Value| world::is_marked_ours(claim, &cluster.name) && world::is_owned_by(claim, &cluster.owner.uid);
    let mut is_left = false;
    for node in &pool.nodes {
        let name = names::claim(&names::volume(volume), &node.pod);
        let key = ObjectKind::PersistentVolumeClaim.named(name);
        let is_marked = |claim: &Value| world::annotation(claim, names::EMPTIED) == Some("true");
        let Some(claim) = world.get(&key).filter(|claim| goes(claim) || !is_marked(claim)) else { continue };
        is_left = true;
        let pod = world.named(ObjectKind::Pod, &node.pod);
        if world::is_terminating(claim) || pod.is_some_and(|pod| render::volumes_of(pod).contains(&volume)) {
            continue;
        }
        actions.push(match goes(claim) {
            true => Action::Delete { key, uid: world::uid(claim).to_owned() },
            false => Action::Annotate { key, annotation: names::EMPTIED, value: Some("true".to_owned()) },
        });
    }
    is_left
}
