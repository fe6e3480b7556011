//! The replicas that a reassignment adds: whether they are throttled, and what their copying is charged.

use ottla_vocabulary::{Instant, NodeId};

use super::{Described, Followers};
use crate::load::Duty;
use crate::moves::Census;
use crate::moves::credit::Credit;

/// The account of a replica that is being copied. It starts over with each leader epoch.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Account {
    pub(crate) credit: Credit,
    /// On a follower: its last fetch cost nothing, so the next one need not wait.
    pub(crate) is_exempt: bool,
}

/// Counts the replicas outside the ISR that no reassignment is adding.
pub(super) fn count_lagging(described: &Described) -> usize {
    described.replicas.iter().filter(|node| !described.isr.contains(node) && !described.adding.contains(node)).count()
}

impl Followers {
    /// Returns whether a reassignment is adding replicas.
    pub(crate) fn has_adding(&self) -> bool {
        !self.described.adding.is_empty()
    }

    /// Returns whether a replica is being added, and the high watermark does not wait for it yet.
    pub(super) fn is_copying(&self, node: NodeId) -> bool {
        self.described.adding.contains(&node) && !self.has_in_sync(node)
    }

    /// Returns the account of a replica, if it is being copied. `None` names the local replica.
    pub(crate) fn account(&mut self, node: Option<NodeId>) -> Option<&mut Account> {
        let node = node.unwrap_or(self.own);
        self.is_copying(node).then(|| self.accounts.entry(node).or_default())
    }

    /// Counts the moves and the shrinks of the ISR of the partition.
    pub(crate) fn census(&self) -> Census {
        let described = &self.described;
        let (is_leader, is_copying) = (self.duty() == Duty::Leader, self.is_copying(self.own));
        Census {
            incoming: usize::from(is_copying),
            outgoing: described.adding.iter().filter(|node| is_leader && !described.isr.contains(node)).count(),
            shrinks: self.shrinks,
            rate_max: described.move_rate_max.filter(|_| is_leader || is_copying),
        }
    }

    /// Returns what the local replica does.
    pub(crate) fn duty(&self) -> Duty {
        match self.described.isr.contains(&self.own) {
            true if self.described.leader == Some(self.own) => Duty::Leader,
            true => Duty::Follower,
            false => Duty::OutOfSync,
        }
    }

    /// Returns when the current leader epoch began here.
    pub(crate) fn since(&self) -> Instant {
        self.since
    }
}
