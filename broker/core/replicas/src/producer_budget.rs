//! Divides the memory for the state of producers among users. `partition/producers.rs` applies its decisions.
//!
//! Three quarters of the budget are open to everybody. The last quarter is a reserve for users who hold less than remains
//! of it. A follower cannot refuse a producer, so the leader charges the user for every replica.

use std::collections::BTreeMap;
use std::sync::Arc;

use ottla_vocabulary::{Duration, Instant, Principal};
use ottla_waiting::{Charge, Usage};
use parking_lot::Mutex;

/// The memory of one producer in one replica, with five batches and its [`Grant`].
pub(crate) const PRODUCER_BYTES: u64 = 320;

/// How often the refusals of one user are logged.
const WARNING_INTERVAL: Duration = Duration::from_secs(60);

/// The memory for producers in all replicas of a broker.
#[derive(Debug)]
pub(crate) struct ProducerBudget {
    pub(crate) usage: Arc<Usage>,
    /// Counted apart, because state that was loaded or replicated has no user, and may fill the whole budget.
    reserve: Arc<Usage>,
    /// No other lock is taken while it is held.
    users: Mutex<BTreeMap<Option<Principal>, User>>,
}

#[derive(Debug, Default)]
struct User {
    usage: Arc<Usage>,
    next_warning: Instant,
}

/// The memory that a leader has granted to one producer in one partition.
#[derive(Debug)]
pub(crate) struct Grant {
    _of_user: Charge,
    pub(crate) of_reserve: Option<Charge>,
}

impl ProducerBudget {
    pub(crate) fn new(usage: &Arc<Usage>) -> Arc<ProducerBudget> {
        Arc::new(ProducerBudget { usage: Arc::clone(usage), reserve: Arc::default(), users: Mutex::default() })
    }

    /// Returns whether the broker has a memory limit.
    pub(crate) fn is_limited(&self) -> bool {
        self.usage.budget() != u64::MAX
    }

    /// Returns whether the replicas hold more than the whole budget.
    pub(crate) fn is_exceeded(&self) -> bool {
        self.usage.budget() < self.usage.bytes()
    }

    /// Returns whether the broker holds at most half of the budget.
    pub(crate) fn is_ample(&self) -> bool {
        self.usage.bytes() <= self.usage.budget() / 2
    }

    /// Returns whether the broker or a user is close enough to refusals that idle producers should be forgotten.
    pub(crate) fn is_short(&self) -> bool {
        let mut users = self.users.lock();
        users.retain(|_, user| 0 < user.usage.bytes());
        !self.is_ample() || users.values().any(|user| self.usage.budget() / 2 < user.usage.bytes())
    }

    /// Returns how many producers each of so many partitions may hold in all its replicas without causing a shortage.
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
        let reserve_max = self.usage.budget() / 4;
        let mut users = self.users.lock();
        let user = users.entry(principal.cloned()).or_default();
        let held_bytes = user.usage.bytes();
        let needs_reserve = is_new && self.usage.budget() - reserve_max <= self.usage.bytes().max(held_bytes);
        if !needs_reserve || held_bytes + self.reserve.bytes() < reserve_max {
            let of_reserve = needs_reserve.then(|| self.reserve.charge(bytes));
            return Some(Grant { _of_user: user.usage.charge(bytes), of_reserve });
        }
        self.usage.count_refusal();
        if user.next_warning <= now {
            user.next_warning = now + WARNING_INTERVAL;
            drop(users);
            tracing::warn!(
                principal = ?principal.map_or_else(|| "(unknown)".to_owned(), Principal::to_string),
                "refusing a user's new producers until idle ones expire; reuse producers, or raise the broker's memory limit"
            );
        }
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
}
