//! Counts how much of one resource each group of callers holds, and decides who gives way when it runs out.

use std::collections::HashMap;

use super::caller::{Caller, LEVELS};

/// The amounts that callers hold.
#[derive(Debug, Default)]
pub struct Shares {
    amounts: HashMap<u64, usize>,
    /// The largest group of each level, among those that have taken or asked for something recently. This avoids a search.
    largest: [u64; LEVELS],
}

impl Shares {
    /// Adds to the amount of a caller.
    pub fn add(&mut self, caller: Caller, amount: usize) {
        if 0 < amount {
            caller.0.into_iter().for_each(|group| *self.amounts.entry(group).or_default() += amount);
            self.compare_with_largest(caller);
        }
    }

    /// Subtracts an amount that was added.
    pub fn remove(&mut self, caller: Caller, amount: usize) {
        for group in caller.0 {
            match self.amounts.get_mut(&group) {
                Some(held) if amount < *held => *held -= amount,
                _ => _ = self.amounts.remove(&group),
            }
        }
    }

    /// Chooses the holder that gives up a place for a newcomer: one of the caller with the most places, and among those
    /// the greatest `T`. Returns `None` if that would not make the shares more even.
    pub fn displace<T: Ord>(&self, newcomer: Caller, holders: impl Iterator<Item = (Caller, T)>) -> Option<T> {
        let richer = holders.filter(|(holder, _)| self.is_richer(*holder, newcomer));
        richer.map(|(holder, item)| (self.of(holder), item)).max().map(|(_, item)| item)
    }

    /// Returns the amounts of a caller's groups, largest group first.
    pub(crate) fn of(&self, caller: Caller) -> [usize; LEVELS] {
        caller.0.map(|group| self.amount(group))
    }

    /// Returns whether `one` has at least two more than `other`, at the level where their groups part.
    pub(crate) fn is_richer(&self, one: Caller, other: Caller) -> bool {
        let parting = one.0.into_iter().zip(other.0).find(|(one, other)| one != other);
        parting.is_some_and(|(one, other)| self.amount(other) + 1 < self.amount(one))
    }

    /// Returns whether a caller may exceed `limit` because another one has used it up. The callers outside the largest
    /// group get a quarter of the limit on top. That can happen at each level, so they never need more than the limit again.
    pub(crate) fn is_crowded_out(&mut self, caller: Caller, total: usize, limit: usize) -> bool {
        self.compare_with_largest(caller);
        let mut levels = caller.0.into_iter().zip(self.largest);
        levels.any(|(own, largest)| own != largest && total.saturating_sub(self.amount(largest)) <= limit / LEVELS)
    }

    fn amount(&self, group: u64) -> usize {
        self.amounts.get(&group).copied().unwrap_or(0)
    }

    fn compare_with_largest(&mut self, caller: Caller) {
        for (level, group) in caller.0.into_iter().enumerate() {
            if group != self.largest[level] && self.amount(self.largest[level]) < self.amount(group) {
                self.largest[level] = group;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fair::caller::tests::caller;

    #[test]
    fn only_a_caller_with_more_gives_up_a_place() {
        let holders = ["10.0.0.1 for 1.1.1.1", "10.0.0.1 for 1.1.1.1", "10.0.0.1 for 2.2.2.2", "10.0.0.2"].map(caller);
        let mut shares = Shares::default();
        holders.into_iter().for_each(|holder| shares.add(holder, 1));
        for (newcomer, loser) in [
            ("10.0.0.3", Some(1)),
            ("10.0.0.2", Some(1)),
            ("10.0.0.1 for 3.3.3.3", Some(1)),
            ("10.0.0.1 for 2.2.2.2", None),
            ("10.0.0.1 for 1.1.1.1", None),
        ] {
            assert_eq!(shares.displace(caller(newcomer), holders.into_iter().zip(0..)), loser, "{newcomer}");
        }
        holders.into_iter().for_each(|holder| shares.remove(holder, 1));
        assert!(shares.amounts.is_empty());
    }
}
