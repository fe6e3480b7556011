//! The rule by which users share a budget for stored state: when it runs short, the user who uses the most gives way.
//!
//! If the state cannot be evicted, that user is refused while some of the budget is still free ([`Priority::allows`]). If it
//! can be evicted, the budget may fill up, and that user then yields to lighter ones ([`Tally::donor`]).

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

/// The priority of a request for memory. When memory is short, requests are refused in this order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Priority {
    /// Something new, from the last quarter of a budget whose other three are open to everybody.
    Reserve,
    /// Something new, such as a group.
    Creation,
    /// An addition to something that exists, such as a group's new member.
    Growth,
    /// The continued work of something that exists, such as a member's commits.
    Upkeep,
}

impl Priority {
    /// Returns whether a user may use so much while so much remains free.
    pub fn allows(self, used: u64, free: u64) -> bool {
        used <= free.saturating_mul(self.multiple())
    }

    /// Returns the most that a user can add to `used`, such that [`Priority::allows`] still holds.
    pub fn room(self, used: u64, free: u64) -> u64 {
        free.saturating_mul(self.multiple()).saturating_sub(used) / (self.multiple() + 1)
    }

    /// A sole user gets 50, 67, 86 and 96 percent of the free memory.
    fn multiple(self) -> u64 {
        match self {
            Priority::Reserve => 1,
            Priority::Creation => 2,
            Priority::Growth => 6,
            Priority::Upkeep => 24,
        }
    }
}

/// Each user's amount of one resource, such as bytes or slots, for state that a single lock guards.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Tally<User> {
    by_user: BTreeMap<User, usize>,
    total: usize,
}

impl<User> Default for Tally<User> {
    fn default() -> Tally<User> {
        Tally { by_user: BTreeMap::new(), total: 0 }
    }
}

impl<User: Ord> Tally<User> {
    /// Returns the amount of all users.
    pub fn total(&self) -> usize {
        self.total
    }

    /// Returns the amount of one user.
    pub fn of(&self, user: &User) -> usize {
        self.by_user.get(user).copied().unwrap_or(0)
    }

    /// Returns the stored copy of a user who has something.
    pub fn find(&self, user: &User) -> Option<&User> {
        self.by_user.get_key_value(user).map(|(known, _)| known)
    }

    /// Raises a user's amount.
    pub fn add(&mut self, user: User, amount: usize) {
        self.replace(user, 0, amount);
    }

    /// Replaces a part of a user's amount. A user who is left with nothing is forgotten.
    pub fn replace(&mut self, user: User, before: usize, after: usize) {
        self.total = self.total - before + after;
        let mut entry = match self.by_user.entry(user) {
            Entry::Occupied(entry) => entry,
            Entry::Vacant(entry) => entry.insert_entry(0),
        };
        *entry.get_mut() = entry.get() - before + after;
        if *entry.get() == 0 {
            entry.remove();
        }
    }

    /// Returns whether a user may have `wanted` more of `capacity`, whose last quarter is a [reserve](Priority::Reserve).
    pub fn has_room(&self, user: &User, wanted: usize, capacity: usize) -> bool {
        let total = self.total + wanted;
        total <= capacity / 4 * 3
            || Priority::Reserve.allows((self.of(user) + wanted) as u64, capacity.saturating_sub(total) as u64)
    }

    /// Returns the user who has the most.
    pub fn heaviest(&self) -> Option<&User> {
        self.by_user.iter().max_by_key(|(_, amount)| **amount).map(|(user, _)| user)
    }

    /// Returns the user who must give up the `missing` amount, so that `user` can have `wanted` more.
    ///
    /// Without the `missing` amount, the donor must have at least as much as `user` then has, or the two would evict each
    /// other in turn. A caller that evicts whole entries may take more than is missing.
    pub fn donor(&self, user: &User, wanted: usize, missing: usize) -> Option<&User> {
        self.heaviest().filter(|heaviest| self.of(user) + wanted + missing <= self.of(heaviest))
    }
}
