//! Adds a volume to running nodes, one node at a time.
//!
//! Claim templates are immutable, so the StatefulSet is recreated, and its controller then finds pods that lack the new
//! volume. It can neither update nor skip them: it stops at the first such pod, and would not recreate an evicted pod
//! with a higher ordinal. So pods get the volume in ordinal order, which keeps those that lack it at the end. If a pod
//! after the first of those goes missing, the StatefulSet reverts to the old volumes until that pod is back. Pods with
//! more volumes than their StatefulSet cause no problem.

use ottla_model::names;
use ottla_model::view::Pod;

use crate::model::{Pool, Storage, VolumeSource};
use crate::rules::detached;
use crate::world::World;

/// Returns the storage for pods that are created now.
pub(crate) fn storage_of_new_pods(pool: &Pool, world: &World) -> Storage {
    let mut pods = detached::by_ordinal(&pool.nodes).into_iter().map(|node| world.pod(&node.pod));
    let lacking = pods.by_ref().flatten().find(|pod| !is_gone(*pod) && lacks_volume(pool, *pod));
    match lacking {
        Some(pod) if pods.any(|pod| pod.is_none_or(is_gone)) => storage_of_pod(pool, pod),
        _ => pool.storage.clone(),
    }
}

/// Returns the part of a pool's storage that a pod has.
pub(crate) fn storage_of_pod(pool: &Pool, pod: Pod<'_>) -> Storage {
    let all = &pool.storage;
    let volumes: Vec<_> = all.volumes.iter().filter(|volume| has_volume(pod, volume.id)).cloned().collect();
    match volumes.iter().position(|volume| volume.id == all.metadata_volume()) {
        Some(metadata) => Storage { volumes, metadata },
        // The metadata volume is never an added one, so a pod without it is not ours.
        None => all.clone(),
    }
}

/// Returns whether a pod lacks a claim that the pool's nodes should have.
pub(crate) fn lacks_volume(pool: &Pool, pod: Pod<'_>) -> bool {
    let mut volumes = pool.storage.volumes.iter();
    volumes.any(|volume| matches!(volume.source, VolumeSource::Claim { .. }) && !has_volume(pod, volume.id))
}

fn has_volume(pod: Pod<'_>, id: Option<i64>) -> bool {
    pod.has_volume(&names::volume(id))
}

/// Returns whether a pod has ended or is about to.
fn is_gone(pod: Pod<'_>) -> bool {
    pod.is_terminating() || pod.has_ended()
}
