//! The checks that a cluster can spare a node: it keeps its quorum, and each partition keeps enough replicas in sync.

use ottla_vocabulary::NodeId;

use super::{Due, controllers};
use crate::access;
use crate::model::{Cluster, Nodes};
use crate::plan::Wait;
use crate::question::{Inquiry, Members, ObservedPartition};
use crate::rules::{Pass, settling};

/// Checks that the cluster can spare a node during its restart. The error is the condition to wait for, unless `waits`
/// already has it.
///
/// A ready pod is restarted only while all other pods are up. A running but unready pod may still be serving. In both
/// cases a majority of controllers and enough in-sync replicas of each partition must remain. A single-broker cluster
/// has no second replica to wait for.
pub(super) fn check_availability(
    cluster: &Cluster,
    next: &Due<'_>,
    is_running: bool,
    waits: &[Wait],
    inquiry: &Inquiry<'_>,
) -> Result<(), Option<Wait>> {
    if !next.pod.is_ready() && !is_running {
        return Ok(());
    }
    if !is_running && !waits.is_empty() {
        return Err(None);
    }
    check_quorum(cluster, next, is_running, inquiry)?;
    if !next.pool.is_broker || cluster.nodes.broker_count() < 2 {
        return Ok(());
    }
    let access = access::to_cluster(&cluster.name, &cluster.namespace, inquiry);
    let pod = next.node.pod.clone();
    match inquiry.partitions(access) {
        None => Err(None),
        // If no broker answers, no client is being served either.
        Some(Err(_)) if is_running => Ok(()),
        Some(Err(why)) => Err(Some(Wait::Brokers(pod, why.to_owned()))),
        Some(Ok(partitions)) => {
            match partitions.iter().find(|partition| !can_lose(&cluster.nodes, partition, next.node.id)) {
                Some(partition) => Err(Some(Wait::InSync(pod, partition.name.clone()))),
                None => Ok(()),
            }
        }
    }
}

/// Checks that all other nodes have [settled](crate::rules::settling). A pod that is not ready need not wait for that.
pub(super) fn check_settled(pass: &Pass<'_>, cluster: &Cluster, next: &Due<'_>) -> Result<(), Option<Wait>> {
    let others = cluster.nodes.iter().filter(|node| node.id != next.node.id);
    let last = settling::last_to_settle(others.map(|node| node.pod.as_str()), cluster.settling_ms, pass);
    match last.filter(|_| next.pod.is_ready()) {
        Some((end, other)) => Err(Some(Wait::Settling(next.node.pod.clone(), other.to_owned(), end))),
        None => Ok(()),
    }
}

/// Checks that a majority of controllers remains without this one. Even a ready pod may be cut off from the others.
fn check_quorum(
    cluster: &Cluster,
    next: &Due<'_>,
    is_running: bool,
    inquiry: &Inquiry<'_>,
) -> Result<(), Option<Wait>> {
    if !next.pool.is_controller || cluster.nodes.controller_count() < 2 {
        return Ok(());
    }
    let pod = next.node.pod.clone();
    let members = match controllers::quorum(cluster, inquiry) {
        None => return Err(None),
        Some(Err(_)) if is_running => return Ok(()),
        Some(Err(why)) => return Err(Some(Wait::Brokers(pod, why.to_owned()))),
        Some(Ok(members)) => members,
    };
    members.awaited_before(next.node.id).map_or(Ok(()), |lagging| Err(Some(Wait::Quorum(pod, lagging))))
}

impl Members {
    /// Returns a voter that must catch up before a controller may stop.
    pub(crate) fn awaited_before(&self, controller: NodeId) -> Option<NodeId> {
        let mut others = self.voters.iter().filter(|(id, _)| **id != controller);
        let left = others.clone().filter(|(_, voter)| voter.is_caught_up).count();
        // With two controllers no majority ever remains, so only a lagging voter blocks the restart.
        others.find(|(_, voter)| !voter.is_caught_up).filter(|_| left <= self.voters.len() / 2).map(|(id, _)| *id)
    }
}

impl ObservedPartition {
    /// Returns whether stopping a broker would not take the partition below `min.insync.replicas`.
    pub(crate) fn has_enough_without(&self, broker: NodeId) -> bool {
        !self.in_sync.contains(&broker) || self.in_sync_min < self.in_sync.len()
    }
}

/// Returns whether a partition accepts writes while a broker is down. A partition with no more replicas than
/// `min.insync.replicas` never does, and must not block restarts forever; it allows one while all replicas are in sync.
/// The replicas that a forced scale-down left on removed nodes never catch up, and do not count.
pub(crate) fn can_lose(nodes: &Nodes, partition: &ObservedPartition, broker: NodeId) -> bool {
    let is_removed = |id: &NodeId| nodes.departing.is_empty() && nodes.iter().all(|node| node.id != *id);
    partition.has_enough_without(broker)
        || partition.replicas.iter().all(|id| partition.in_sync.contains(id) || is_removed(id))
}
