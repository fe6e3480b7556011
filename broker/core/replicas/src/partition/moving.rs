//! A partition during a reassignment: what the [throttle](crate::moves) charges for it.
//!
//! The functions on the fetch path take no lock unless the partition has a replica that is being added.

use std::sync::atomic::Ordering;

use ottla_records::stored_batches;
use ottla_vocabulary::{Instant, NodeId, Offset};

use super::followers::Account;
use super::{Copied, Partition};
use crate::agenda::Chore;
use crate::load::{Duty, Load};
use crate::moves::Census;

impl Partition {
    /// Counts the moves and the shrinks of the ISR of the partition.
    pub(crate) fn census(&self) -> Census {
        self.followers.with(|followers| followers.census())
    }

    /// Adds a response with records to the replica's load.
    pub(crate) fn on_fetched(&self, bytes: u64) {
        self.load.on_fetched(bytes);
        self.schedule(Chore::Load);
    }

    /// Updates the averages of the replica's load, and returns them.
    pub(crate) fn sample_load(&self, now: Instant) -> Option<[Load; 2]> {
        self.load.sample(self.duty(), now)
    }

    /// Returns what the replica does for its partition.
    pub(crate) fn duty(&self) -> Duty {
        self.followers.with(|followers| followers.duty())
    }

    fn with_account<T>(&self, node: Option<NodeId>, act: impl FnOnce(&mut Account) -> T) -> Option<T> {
        let has_adding = self.has_adding.load(Ordering::Acquire);
        has_adding.then(|| self.followers.with(|followers| followers.account(node).map(act)))?
    }
}

/// The leader's side.
impl Partition {
    /// Returns the bytes that a follower may fetch free of charge, or `None` if it is not throttled. One that has
    /// reached the high watermark joins the maximal ISR with this fetch.
    pub(crate) fn credit_of(&self, node: NodeId, offset: Offset) -> Option<u64> {
        let credit = self.with_account(Some(node), |account| account.credit.available(self.load.bytes_in()))?;
        (offset < self.status.seen().mark).then_some(credit)
    }

    /// Returns how many of the bytes sent to a follower count against the rate, or `None` if it is not being copied.
    pub(crate) fn charge_sent(&self, node: NodeId, bytes: u64) -> Option<u64> {
        self.with_account(Some(node), |account| account.credit.spend(self.load.bytes_in(), bytes))
    }
}

/// The follower's side.
impl Partition {
    /// Returns whether the next fetch must wait for the throttle.
    pub(crate) fn is_throttled_move(&self) -> bool {
        self.with_account(None, |account| !account.is_exempt).unwrap_or(false)
    }

    /// Returns how many of the bytes fetched from `offset` count against the rate, or `None` if the replica is not being
    /// copied.
    pub(crate) fn charge_fetched(&self, offset: Offset, copied: &Copied<'_>) -> Option<u64> {
        self.with_account(None, |_| ())?;
        let last = stored_batches(copied.records).map_while(Result::ok).last();
        let end = last.map_or(offset, |batch| Offset(batch.header().last_offset().0.saturating_add(1)));
        let offsets = u64::try_from(end.0.saturating_sub(offset.0)).unwrap_or(0);
        let position = u64::try_from(copied.high_watermark.0).unwrap_or(0);
        self.with_account(None, |account| {
            // An empty response may carry a lowered high watermark, which would turn the backlog into credit.
            let charged = if offsets == 0 { 0 } else { account.credit.spend(position, offsets) };
            // At the high watermark, the leader may already count this replica to its maximal ISR.
            account.is_exempt = charged == 0 || copied.high_watermark <= end;
            (copied.records.len() as u128 * u128::from(charged) / u128::from(offsets.max(1))) as u64
        })
    }
}
