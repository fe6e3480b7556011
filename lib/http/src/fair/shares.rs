//! Counts how much of one resource each group of callers holds, and decides who gives way when it runs out.

use std::collections::HashMap;

use super::caller::{Caller, LEVELS};

/// The amounts that callers hold.
#[derive(Debug, Default)]
pub struct Shares {
    total: usize,
    amounts: HashMap<u64, usize>,
    /// The largest group of each level, among those that have taken or asked for something recently. This avoids a search.
    largest: [u64; LEVELS],
}

impl Shares {
    /// Adds to the amount of a caller.
    pub fn add(&mut self, caller: Caller, amount: usize) {
        if 0 < amount {
            self.total += amount;
            caller.0.into_iter().for_each(|group| *self.amounts.entry(group).or_default() += amount);
            self.compare_with_largest(caller);
        }
    }

    /// Subtracts an amount that was added.
    pub fn remove(&mut self, caller: Caller, amount: usize) {
        self.total -= amount;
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

    /// Returns whether a newcomer gets a place beyond `limit`, because a richer holder cannot be displaced.
    ///
    /// Each level adds a quarter of the limit, and a group stops growing when it has as many places as are left. No
    /// caller can therefore use up the extra places of a larger group, whatever it claims.
    pub fn may_exceed(&self, newcomer: Caller, mut holders: impl Iterator<Item = Caller>, limit: usize) -> bool {
        let has_room = |level: usize| {
            self.total + self.amount(newcomer.0[level]) < limit + (limit * (LEVELS - level)).div_ceil(LEVELS)
        };
        holders.any(|holder| self.is_richer(holder, newcomer) && parting(holder, newcomer).is_some_and(has_room))
    }

    /// Returns the sum of all amounts.
    pub(crate) fn total(&self) -> usize {
        self.total
    }

    /// Returns the amounts of a caller's groups, largest group first.
    pub(crate) fn of(&self, caller: Caller) -> [usize; LEVELS] {
        caller.0.map(|group| self.amount(group))
    }

    /// Returns whether `one` has at least two more than `other`, at the level where their groups part.
    pub(crate) fn is_richer(&self, one: Caller, other: Caller) -> bool {
        parting(one, other).is_some_and(|level| self.amount(other.0[level]) + 1 < self.amount(one.0[level]))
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

/// Returns the first level at which two callers are in different groups.
fn parting(one: Caller, other: Caller) -> Option<usize> {
    (0..LEVELS).find(|&level| one.0[level] != other.0[level])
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

    #[test]
    fn a_caller_that_keeps_all_places_leaves_extra_ones_for_others_whatever_it_claims() {
        let (mut shares, mut holders) = (Shares::default(), Vec::new());
        let mut take_all = |text: &str| {
            let (newcomer, before) = (caller(text), holders.len());
            while holders.len() < 100 || shares.may_exceed(newcomer, holders.iter().copied(), 100) {
                shares.add(newcomer, 1);
                holders.push(newcomer);
            }
            holders.len() - before
        };
        let first = take_all("10.0.0.1 for 1.1.1.1");
        let forged: usize = (2..99).map(|host| take_all(&format!("10.0.0.1 for 1.1.1.{host}"))).sum();
        let other = take_all("10.0.0.2");
        let crowd: usize = (3..99).map(|host| take_all(&format!("10.0.0.{host}"))).sum();
        assert_eq!([first, forged, other, crowd], [100, 75, 13, 12]);
    }
}
