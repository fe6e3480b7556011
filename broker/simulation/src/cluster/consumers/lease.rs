//! The partitions of a member that no other member may get.
//!
//! A heartbeat that changes nothing is answered without a write, as in Kafka. So in two cases, which no client can
//! detect, a renewed session promises nothing:
//!
//! - The coordinator was deposed, and did not know it yet.
//! - An eligible leader outside the ISR is elected afterwards. It may hold an uncommitted removal of the member.

use ottla_vocabulary::{Instant, NodeId};

use super::{Partitions, shard};
use crate::cluster::Cluster;
use crate::cluster::groups::Commits;

#[derive(Default)]
pub(super) struct Lease {
    pub(super) partitions: Partitions,
    end: Instant,
    /// The eligible leaders of the group's partition that have been outside the ISR since the last renewal.
    outsiders: Vec<NodeId>,
}

impl Lease {
    /// Records that a broker has confirmed an assignment until `end`.
    pub(super) fn renew(&mut self, cluster: &Cluster, broker: usize, assigned: &Partitions, end: Instant) {
        let shard = cluster.newest_image().and_then(|image| shard(image));
        let Some(shard) = shard.filter(|_| Commits::knows_latest(cluster, broker)) else { return };
        self.partitions.extend(assigned);
        self.end = end;
        self.outsiders = shard.elr.to_vec();
    }

    /// Removes the partitions that the member has given up, or all of them if the lease has ended.
    pub(super) fn review(&mut self, cluster: &Cluster, owned: &Partitions) {
        let Some(shard) = cluster.newest_image().and_then(|image| shard(image)) else { return };
        let is_overruled = shard.leader.is_some_and(|leader| self.outsiders.contains(&leader));
        let is_valid = cluster.now().instant < self.end && !is_overruled;
        self.partitions.retain(|partition| is_valid && owned.contains(partition));
        self.outsiders.retain(|outsider| !shard.isr.contains(outsider));
    }
}
