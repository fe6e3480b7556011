//! Applies the [rule of fairness](crate::fairness) to state that cannot be evicted, and that many threads change.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use ottla_vocabulary::Principal;
use parking_lot::Mutex;

use crate::{LogLimit, Priority, Usage};

/// A few refused users without leases are remembered, so that they keep their limits on warnings.
const PRUNE_AT_MIN: usize = 64;

/// The memory that users have leased for one kind of state.
#[derive(Debug, Default)]
pub struct Budget {
    /// Stands for all unknown users.
    unknown: Arc<User>,
    /// No other lock is taken while it is locked.
    users: Mutex<Users>,
}

#[derive(Debug, Default)]
struct Users {
    by_name: BTreeMap<Principal, Arc<User>>,
    /// The number of users at which those without leases are forgotten. It doubles, so that the scan is amortized.
    prune_at: usize,
}

#[derive(Debug, Default)]
struct User {
    name: Option<Principal>,
    bytes: AtomicU64,
    totals: Arc<[Arc<Usage>]>,
    warnings: LogLimit<1>,
}

/// Memory that is charged to a user until this is dropped. Resizing it takes no lock.
#[derive(Debug)]
pub struct Lease {
    user: Arc<User>,
    bytes: usize,
}

impl Budget {
    /// Creates a budget whose leases also count in each of `totals`.
    pub fn counting_in(totals: &[Arc<Usage>]) -> Budget {
        Budget { unknown: Arc::new(User { totals: totals.into(), ..User::default() }), users: Mutex::default() }
    }

    /// Returns an empty lease. `None` stands for all unknown users.
    pub fn lease(&self, name: Option<&Principal>) -> Lease {
        let Some(name) = name else { return Lease { user: Arc::clone(&self.unknown), bytes: 0 } };
        let mut users = self.users.lock();
        if let Some(user) = users.by_name.get(name) {
            return Lease { user: Arc::clone(user), bytes: 0 };
        }
        if users.prune_at <= users.by_name.len() {
            users.by_name.retain(|_, user| 1 < Arc::strong_count(user));
            users.prune_at = PRUNE_AT_MIN.max(2 * users.by_name.len());
        }
        let totals = Arc::clone(&self.unknown.totals);
        let user = Arc::new(User { name: Some(name.clone()), bytes: 0.into(), totals, warnings: LogLimit::default() });
        users.by_name.insert(name.clone(), Arc::clone(&user));
        Lease { user, bytes: 0 }
    }

    /// Returns the memory of the user who has leased the most.
    pub fn heaviest_bytes(&self) -> u64 {
        let users = self.users.lock();
        users.by_name.values().chain([&self.unknown]).map(|user| user.bytes.load(Ordering::Relaxed)).fold(0, u64::max)
    }
}

impl Lease {
    /// Raises the size to at least `bytes` if the user may have that much, and returns whether it may.
    ///
    /// `free_bytes` is called with the raised lease, so that two threads cannot take the same room.
    pub fn try_grow(&mut self, bytes: usize, priority: Priority, free_bytes: impl FnOnce(&Lease) -> u64) -> bool {
        let before = self.bytes;
        if bytes <= before {
            return true;
        }
        self.resize(bytes);
        let is_allowed = priority.allows(self.user_bytes(), free_bytes(self));
        if !is_allowed {
            self.resize(before);
        }
        is_allowed
    }

    /// Changes the size unconditionally.
    pub fn resize(&mut self, bytes: usize) {
        let change = (bytes as u64).wrapping_sub(self.bytes as u64);
        if change != 0 {
            self.bytes = bytes;
            self.user.bytes.fetch_add(change, Ordering::Relaxed);
            self.user.totals.iter().for_each(|total| total.add(change));
        }
    }

    /// Returns the size.
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    /// Returns the user, if it is known.
    pub fn user(&self) -> Option<&Principal> {
        self.user.name.as_ref()
    }

    /// Returns the sum of all leases of the same user.
    pub fn user_bytes(&self) -> u64 {
        self.user.bytes.load(Ordering::Relaxed)
    }

    /// Returns the user's own limit on warnings, so that the refusals of a flood do not hide those of its victims.
    pub fn warnings(&self) -> &LogLimit<1> {
        &self.user.warnings
    }
}

impl Drop for Lease {
    fn drop(&mut self) {
        self.resize(0);
    }
}
