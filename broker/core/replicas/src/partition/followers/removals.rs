//! Which tombstones and markers a leader keeps for its followers, and which followers have missed one.

use ottla_commit_log::compaction::Removals;
use ottla_vocabulary::{Duration, Instant, LeaderEpoch, NodeId, Offset};

use super::{Followers, PartitionRequest};

/// For how many times `replica.lag.time.max.ms` a replica without progress postpones removals. The default of five
/// minutes outlasts a restart. Without a bound, a dead or stuck replica would fill the disks of the others.
const GRACE_LAGS: u32 = 10;

impl Followers {
    /// Returns the lowest log end of the followers that are worth waiting for, if this node leads. One that has fetched
    /// from it gets at least `delete.retention.ms`: a throttled copy pauses for long, and would never end otherwise.
    pub(crate) fn slowest(&self, lag_max: Duration, retention: Duration, now: Instant) -> Option<Offset> {
        let grace = lag_max.saturating_mul(GRACE_LAGS);
        let is_leader = self.described.leader == Some(self.own);
        let followers = self.described.replicas.iter().filter(|node| is_leader && **node != self.own);
        let awaited = followers.filter_map(|node| match self.progress.get(node) {
            Some(one) => (now.since(one.moved_at.max(one.caught_up_at)) <= grace.max(retention)).then_some(one.end),
            None => (now.since(self.since) <= grace).then_some(Offset::ZERO),
        });
        awaited.min()
    }

    /// Returns whether a follower has fetched in this leader epoch.
    pub(crate) fn has_any_fetched(&self) -> bool {
        !self.progress.is_empty()
    }

    /// Returns whether a follower may have missed a removal, and notes when it begins a new copy.
    pub(crate) fn has_missed(&mut self, node: NodeId, asked: &PartitionRequest, removals: Removals) -> bool {
        if asked.offset <= asked.log_start || asked.last_fetched_epoch == LeaderEpoch::NONE {
            self.copies.insert(node, removals);
        }
        removals.are_missed(asked.offset, self.copies.get(&node).copied().unwrap_or_default())
    }
}
