//! What must hold throughout a balancing run. The checks read the metadata itself, and share no code with the planner.
//!
//! - No change of a partition's replicas takes its ISR below the minimum, or further below it.
//! - A partition that is not moving has its replication factor, and no bound for the rate of moves.
//! - No move crowds a rack with a partition's replicas while another rack could take one. A partition that was created
//!   crowded may stay so until a job repairs the racks.

use std::collections::BTreeMap;
use std::sync::Arc;

use ottla_balance::{Broker, BrokerState, DirectoryState, Move, World};
use ottla_metadata::Image;
use ottla_metadata::image::Partition;
use ottla_vocabulary::{NodeId, TopicName};

use super::{Run, node_at};
use crate::broken;
use crate::cluster::Cluster;
use crate::cluster::agreement::IN_SYNC_MIN;
use crate::model::Kept;

/// The replication factor with which topics are created.
const FACTOR: usize = 3;

/// Follows the metadata of a cluster.
pub(super) struct Laws {
    checked: Arc<Image>,
    /// The allowed replication factors of topics that have changed theirs: the old and the new one.
    factors: BTreeMap<TopicName, [usize; 2]>,
}

impl Laws {
    pub(super) fn new(cluster: &Cluster) -> Laws {
        Laws { checked: Arc::clone(cluster.newest_image().expect("the cluster serves")), factors: BTreeMap::new() }
    }

    /// Allows new replication factors next to the current ones.
    pub(super) fn allow_factors(&mut self, factors: &BTreeMap<TopicName, usize>) {
        for (topic, factor) in factors {
            self.factors.entry(topic.clone()).or_insert([FACTOR; 2])[1] = *factor;
        }
    }

    /// Allows only the new replication factors from now on.
    pub(super) fn require_factors(&mut self, factors: &BTreeMap<TopicName, usize>) {
        self.factors.extend(factors.iter().map(|(topic, factor)| (topic.clone(), [*factor; 2])));
    }

    /// Checks every image that a node has published since the last call.
    pub(super) fn check(&mut self, cluster: &Cluster) -> Kept {
        for image in cluster.agreement.images_after(self.checked.end) {
            for (topic, index, after) in image.topics.partitions() {
                let name = format_args!("{}-{index}", topic.name);
                if let Some(before) = self.checked.topics.partition(topic.id, index)
                    && shrinks_isr(before, after)
                {
                    broken!("a move took {name} below min ISR, from {before:?} to {after:?}");
                }
                let factors = self.factors.get(&topic.name).unwrap_or(&[FACTOR; 2]);
                if !after.is_reassigning()
                    && (!factors.contains(&after.replicas.len()) || after.move_rate_max.is_some())
                {
                    broken!("{name} is left with the wrong replication factor or a throttle: {after:?}");
                }
            }
            self.checked = Arc::clone(image);
        }
        Ok(())
    }
}

/// Returns whether the removal of replicas left too few in sync. Replicas that stay and have failed meanwhile are not
/// the move's fault, so they count as in sync.
fn shrinks_isr(before: &Partition, after: &Partition) -> bool {
    let kept = after.replicas.iter().filter(|id| before.isr.contains(id) || after.isr.contains(id));
    kept.count() < IN_SYNC_MIN.min(before.isr.len())
}

impl Run {
    /// Checks the racks of the replicas that a move adds.
    pub(super) fn check_move(&self, started: &Move, world: &World) -> Kept {
        let bytes = world.partitions.iter().find(|one| one.name == started.partition).map_or(0, |one| one.bytes());
        let can_take = |broker: &&Broker| {
            let mut open = broker.directories.iter().filter(|directory| directory.state == DirectoryState::Active);
            let has_room =
                open.any(|one| one.space.is_some_and(|space| space.total_bytes / 2 + bytes < space.free_bytes));
            broker.state == BrokerState::Active && !broker.is_fenced && has_room
        };
        let others: Vec<NodeId> = world.brokers.iter().filter(can_take).map(|broker| broker.id).collect();
        match started.added().find_map(|added| self.better_rack(&started.to, added, &others)) {
            Some(better) => broken!("{started:?} crowds a rack, although broker {better} could take the replica"),
            None => Ok(()),
        }
    }

    /// Checks that no partition has more replicas in a rack than necessary.
    pub(super) fn check_racks(&self) -> Kept {
        let brokers: Vec<NodeId> = self.brokers.iter().copied().map(node_at).collect();
        for (topic, index, partition) in self.laws.checked.topics.partitions() {
            let replicas = &partition.replicas;
            if let Some(better) = replicas.iter().find_map(|replica| self.better_rack(replicas, *replica, &brokers)) {
                broken!("{}-{index} on {replicas:?} crowds a rack, although broker {better} is free", topic.name);
            }
        }
        Ok(())
    }

    /// Returns one of `others` that would spread the replicas more evenly over the racks than `replica` does.
    fn better_rack(&self, replicas: &[NodeId], replica: NodeId, others: &[NodeId]) -> Option<NodeId> {
        let count = |id: NodeId| self.count_in_rack(replicas, id);
        let is_better = |other: &NodeId| self.rack(*other).is_some() && count(*other) + 1 < count(replica);
        others.iter().copied().filter(|other| !replicas.contains(other)).find(is_better)
    }

    /// Returns how many of the replicas are in the rack of a broker.
    fn count_in_rack(&self, replicas: &[NodeId], broker: NodeId) -> usize {
        replicas.iter().filter(|replica| self.rack(**replica) == self.rack(broker)).count()
    }

    fn rack(&self, broker: NodeId) -> Option<&str> {
        self.laws.checked.cluster.broker(broker)?.rack.as_deref()
    }
}
