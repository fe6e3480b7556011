//! Restarts the brokers of one rack together, as far as every partition and the quorum can spare them.
//!
//! The rack only suggests the group. Replicas may be placed in any way, so each further broker is checked against the
//! in-sync replicas, and one that fails the check waits for a later group.

use std::collections::BTreeSet;

use ottla_model::Object;
use ottla_model::finding::{Findings, Reason, Subject};
use ottla_vocabulary::NodeId;

use super::{Due, RestartReason, is_current, spare};
use crate::access;
use crate::model::{Cluster, Node, Nodes};
use crate::question::{Members, ObservedPartition};
use crate::rules::Pass;

/// Annotation that users set on a cluster: `node` or `rack`.
pub const RESTART_BY: &str = "ottla.io/restart-by";

/// Returns whether a cluster asks for restarts by rack.
pub(crate) fn is_requested(pass: &Pass<'_>, cluster: &Cluster, findings: &mut Findings) -> bool {
    let why = match pass.kafka.annotation(RESTART_BY) {
        None | Some("node") => return false,
        Some("rack") if cluster.rack.is_some() => return true,
        Some("rack") => "has no effect without spec.kafka.rack".to_owned(),
        Some(other) => format!("must be node or rack (got {other:?})"),
    };
    let message = format!("the annotation {RESTART_BY} {why}; nodes restart one at a time");
    findings.warn(&Subject::Kafka, Reason::InvalidAnnotation, message);
    false
}

/// Returns the nodes that restart together with `first`, which has passed the checks for a single restart. Returns
/// `None` if it must restart alone.
pub(super) fn group(
    pass: &Pass<'_>,
    cluster: &Cluster,
    objects: &[Object],
    first: &Due<'_>,
    due: &[Due<'_>],
) -> Option<BTreeSet<NodeId>> {
    // A change is tried on one broker of each pool first, so that a mistake does not cost a rack.
    let has_tried = |node: &Node| {
        pass.world.pod(&node.pod).is_some_and(|pod| pod.is_up() && is_current(pod, objects))
            && due.iter().all(|other| other.node.id != node.id)
    };
    let may_join = |one: &Due<'_>| is_ordinary(one) && one.pool.nodes.iter().any(has_tried);
    if !may_join(first) {
        return None;
    }
    let access = access::to_cluster(&cluster.name, &cluster.namespace, pass.inquiry);
    let (members, partitions) = (pass.inquiry.members(access.clone())?.ok()?, pass.inquiry.partitions(access)?.ok()?);
    let rack_of = |due: &Due<'_>| members.brokers.iter().find(|broker| broker.id == due.node.id)?.rack.as_deref();
    let (rack, mut group) = (rack_of(first)?, BTreeSet::from([first.node.id]));
    // Controllers still go before the other brokers.
    let is_alike = |other: &&Due<'_>| other.pool.is_controller == first.pool.is_controller && may_join(other);
    for id in due.iter().filter(is_alike).filter(|other| rack_of(other) == Some(rack)).map(|other| other.node.id) {
        if quorum_can_spare(members, &group, id)
            && partitions.iter().all(|it| can_spare(&cluster.nodes, it, &group, id))
        {
            group.insert(id);
        }
    }
    Some(group)
}

/// Returns whether a restart is of a ready broker that keeps its volumes.
fn is_ordinary(due: &Due<'_>) -> bool {
    let loses_data = |reason: &RestartReason| matches!(reason, RestartReason::NewDisks | RestartReason::VolumeEmpty);
    due.pool.is_broker && due.pod.is_ready() && !due.reasons.iter().any(loses_data)
}

/// Returns whether the active controller and a caught-up majority remain if a node joins the group.
fn quorum_can_spare(members: &Members, group: &BTreeSet<NodeId>, node: NodeId) -> bool {
    let left = members.voters.iter().filter(|(id, voter)| voter.is_caught_up && **id != node && !group.contains(id));
    !members.voters.contains_key(&node) || (members.active != Some(node) && members.voters.len() / 2 < left.count())
}

/// Returns whether a partition keeps `min.insync.replicas` if a broker joins the group, or else loses only that broker,
/// as it would in a single restart.
fn can_spare(nodes: &Nodes, partition: &ObservedPartition, group: &BTreeSet<NodeId>, broker: NodeId) -> bool {
    if !partition.in_sync.contains(&broker) || !partition.in_sync.iter().any(|id| group.contains(id)) {
        return spare::can_lose(nodes, partition, broker);
    }
    partition.in_sync_min <= partition.in_sync.iter().filter(|id| **id != broker && !group.contains(id)).count()
}
