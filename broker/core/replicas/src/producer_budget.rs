//! Divides the memory for the state of producers among users. `partition/producers.rs` applies its decisions.
//!
//! A follower cannot refuse a producer, so the leader charges the user for every replica. State that was loaded or replicated
//! has no user, and may fill the whole budget. So the last quarter is a reserve that only the producers admitted from it use up.

use std::sync::Arc;

use ottla_vocabulary::{Instant, Principal};
use ottla_waiting::{Budget, Charge, Lease, Priority, Usage};

/// The memory of one producer in one replica, with five batches and its [`Grant`].
pub(crate) const PRODUCER_BYTES: u64 = 320;

/// The memory for producers in all replicas of a broker.
#[derive(Debug)]
pub(crate) struct ProducerBudget {
    pub(crate) usage: Arc<Usage>,
    reserve: Arc<Usage>,
    /// Its leases do not count in `usage`, which has the replicas of this broker.
    users: Budget,
}

/// The memory that a leader has granted to one producer in one partition.
#[derive(Debug)]
pub(crate) struct Grant {
    _of_user: Lease,
    pub(crate) of_reserve: Option<Charge>,
}

impl ProducerBudget {
    pub(crate) fn new(usage: &Arc<Usage>) -> Arc<ProducerBudget> {
        Arc::new(ProducerBudget { usage: Arc::clone(usage), reserve: Arc::default(), users: Budget::default() })
    }

    /// Returns whether the broker has a memory limit.
    pub(crate) fn is_limited(&self) -> bool {
        self.usage.budget() != u64::MAX
    }

    /// Returns whether the replicas use more than the whole budget.
    pub(crate) fn is_exceeded(&self) -> bool {
        self.usage.budget() < self.usage.bytes()
    }

    /// Returns whether the broker uses at most half of the budget.
    pub(crate) fn is_ample(&self) -> bool {
        self.usage.bytes() <= self.usage.budget() / 2
    }

    /// Returns whether the broker or a user is close enough to refusals that idle producers should be forgotten.
    pub(crate) fn is_short(&self) -> bool {
        !self.is_ample() || self.usage.budget() / 2 < self.users.heaviest_bytes()
    }

    /// Returns how many producers each of so many partitions may have in all its replicas without causing a shortage.
    pub(crate) fn fair_share(&self, partitions: usize) -> usize {
        (self.usage.budget() / 4 / PRODUCER_BYTES) as usize / partitions.max(1)
    }

    /// Charges a user for a producer. Only a new producer can be refused.
    pub(crate) fn grant(
        &self,
        principal: Option<&Principal>,
        replicas: usize,
        is_new: bool,
        now: Instant,
    ) -> Option<Grant> {
        let bytes = PRODUCER_BYTES * replicas as u64;
        let mut lease = self.users.lease(principal);
        let reserve_max = self.usage.budget() / 4;
        if !is_new || self.usage.bytes().max(lease.user_bytes()) < self.usage.budget() - reserve_max {
            lease.resize(bytes as usize);
            return Some(Grant { _of_user: lease, of_reserve: None });
        }
        let of_reserve = Some(self.reserve.charge(bytes));
        if lease.try_grow(bytes as usize, Priority::Reserve, |_| reserve_max.saturating_sub(self.reserve.bytes())) {
            return Some(Grant { _of_user: lease, of_reserve });
        }
        self.usage.count_refusal();
        lease.warnings().write(now, |omitted_before| {
            tracing::warn!(
                principal = ?principal.map_or_else(|| "(unknown)".to_owned(), Principal::to_string),
                omitted_before,
                "refusing a user's new producers until idle ones expire; reuse producers, or raise the broker's memory limit"
            );
        });
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_leader_leaves_room_for_the_other_leaders_of_its_followers() {
        let granted = |replicas| {
            let budget = ProducerBudget::new(&Arc::new(Usage::within(400 * PRODUCER_BYTES)));
            Vec::from_iter(std::iter::from_fn(|| budget.grant(None, replicas, true, Instant::default()))).len()
        };
        assert_eq!([1, 3].map(granted), [300, 100]);
    }

    #[test]
    fn each_flood_after_a_restart_leaves_half_of_the_reserve() {
        let usage = Arc::new(Usage::within(3200 * PRODUCER_BYTES));
        let (budget, _loaded) = (ProducerBudget::new(&usage), usage.charge(2400 * PRODUCER_BYTES));
        let flood = |name| {
            let user = Principal::new("User", name);
            Vec::from_iter(std::iter::from_fn(|| budget.grant(Some(&user), 1, true, Instant::default())))
        };
        assert_eq!(["first", "second", "newcomer"].map(flood).map(|grants| grants.len()), [400, 200, 100]);
    }
}
