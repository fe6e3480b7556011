//! Gives a node new, empty disks when a user annotates its pod with `strimzi.io/delete-pod-and-pvc`.
//!
//! First the claims are deleted, which Kubernetes defers while they are in use. Then the pod is deleted, and its
//! StatefulSet recreates both. The node replicates everything from the other nodes, so it must hold nothing that they
//! lack. The same check applies to any restart of a pod whose claims were deleted by hand.

use ottla_model::view::{Claim, Pod};
use ottla_model::{ObjectKind, names};
use ottla_vocabulary::NodeId;

use crate::access;
use crate::model::{Node, Pool, Spec};
use crate::plan::{Action, Wait};
use crate::question::Inquiry;
use crate::world::World;

/// Returns whether a user asks for new disks.
pub(crate) fn are_requested(pod: Pod<'_>) -> bool {
    pod.annotation(names::DELETE_POD_AND_CLAIMS) == Some("true")
}

/// Deletes the claims of a node for which `goes` is true, except those that are being deleted already.
pub(crate) fn delete_claims(node: &Node, world: &World, goes: impl Fn(Claim<'_>) -> bool) -> Vec<Action> {
    let claims = claims(node, world).filter(|(_, claim)| goes(*claim) && !claim.is_terminating());
    let delete = |(name, claim): (&str, Claim<'_>)| Action::Delete {
        key: ObjectKind::PersistentVolumeClaim.named(name),
        uid: claim.uid().to_owned(),
    };
    claims.map(delete).collect()
}

fn claims<'a>(node: &'a Node, world: &'a World) -> impl Iterator<Item = (&'a str, Claim<'a>)> {
    world.claims().filter(|(name, _)| names::is_claim_of(name, &node.pod))
}

/// Checks that other nodes have everything that this node would lose with its pod. The error is the condition to wait
/// for.
pub(crate) fn check_copies(
    spec: &Spec,
    pool: &Pool,
    node: &Node,
    pod: Pod<'_>,
    inquiry: &Inquiry<'_>,
) -> Result<(), Option<Wait>> {
    // A removed volume has already been drained, so its claim does not count.
    let is_kept = |name: &str| pool.storage.ids().iter().any(|id| names::claim(&names::volume(*id), &node.pod) == name);
    let mut claims = claims(node, inquiry.world).filter(|(name, _)| is_kept(name));
    if !are_requested(pod) && !claims.any(|(_, claim)| claim.is_terminating()) {
        return Ok(());
    }
    check_dispensable(spec, pool, node, inquiry)
}

/// Checks that other nodes have all metadata and records of this node. The error is the condition to wait for.
pub(crate) fn check_dispensable(
    spec: &Spec,
    pool: &Pool,
    node: &Node,
    inquiry: &Inquiry<'_>,
) -> Result<(), Option<Wait>> {
    let wait = |what: String| Err(Some(Wait::Disks(node.pod.clone(), what)));
    let access = access::to_cluster(&spec.name, &spec.namespace, inquiry);
    if pool.is_controller {
        let members = match inquiry.members(access) {
            None => return Err(None),
            Some(Err(why)) => return wait(format!("the controllers say whether they have the metadata: {why}")),
            Some(Ok(members)) => members,
        };
        let others = members.voters.iter().filter(|(id, voter)| **id != node.id && voter.is_caught_up).count();
        if others <= members.voters.len() / 2 {
            return wait("most controllers have the latest metadata without it".to_owned());
        }
    }
    match pool.is_broker {
        true => {
            check_elsewhere(spec, node, inquiry).map_err(|what| what.map(|what| Wait::Disks(node.pod.clone(), what)))
        }
        false => Ok(()),
    }
}

/// Checks that each partition of this broker is in sync on another broker. The error is the condition to wait for, if
/// known.
pub(crate) fn check_elsewhere(spec: &Spec, node: &Node, inquiry: &Inquiry<'_>) -> Result<(), Option<String>> {
    let access = access::to_cluster(&spec.name, &spec.namespace, inquiry);
    let partitions = match inquiry.partitions(access) {
        None => return Err(None),
        Some(Err(why)) => return Err(Some(format!("the brokers say which replicas are in sync: {why}"))),
        Some(Ok(partitions)) => partitions,
    };
    let is_elsewhere = |id: &NodeId| *id != node.id;
    let mut held = partitions.iter().filter(|partition| partition.replicas.contains(&node.id));
    match held.find(|partition| !partition.in_sync.iter().any(is_elsewhere)) {
        Some(partition) => Err(Some(format!("partition {} is in sync on another broker", partition.name))),
        None => Ok(()),
    }
}
