//! Applies the [rule of fairness](crate::fairness) to state that cannot be evicted, and that many threads change.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use ottla_vocabulary::Principal;
use parking_lot::Mutex;

use crate::{Need, Usage};

/// The memory that users have leased for one kind of state.
#[derive(Debug)]
pub struct Budget {
    /// The account of all unknown users.
    unknown: Arc<Account>,
    /// No other lock is taken while it is locked.
    users: Mutex<BTreeMap<Principal, Arc<Account>>>,
}

#[derive(Debug)]
struct Account {
    user: Option<Principal>,
    bytes: AtomicU64,
    /// The sum over all accounts.
    leased: Arc<Usage>,
    part: Arc<Usage>,
}

/// Memory that is charged to a user until this is dropped. Resizing it takes no lock.
#[derive(Debug)]
pub struct Lease {
    account: Arc<Account>,
    bytes: usize,
}

impl Budget {
    /// Creates a budget whose leases also count in `part`.
    pub fn new(part: &Arc<Usage>) -> Budget {
        let unknown = Account { user: None, bytes: AtomicU64::new(0), leased: Arc::default(), part: Arc::clone(part) };
        Budget { unknown: Arc::new(unknown), users: Mutex::default() }
    }

    /// Returns an empty lease. `None` stands for all unknown users.
    pub fn lease(&self, user: Option<&Principal>) -> Lease {
        let Some(user) = user else { return Lease { account: Arc::clone(&self.unknown), bytes: 0 } };
        let mut users = self.users.lock();
        if !users.contains_key(user) {
            users.retain(|_, account| 1 < Arc::strong_count(account));
            let (leased, part) = (Arc::clone(&self.unknown.leased), Arc::clone(&self.unknown.part));
            let account = Account { user: Some(user.clone()), bytes: AtomicU64::new(0), leased, part };
            users.insert(user.clone(), Arc::new(account));
        }
        Lease { account: Arc::clone(&users[user]), bytes: 0 }
    }

    /// Returns the sum of all leases.
    pub fn leased_bytes(&self) -> u64 {
        self.unknown.leased.bytes()
    }

    /// Returns the memory of the user who has leased the most.
    pub fn heaviest_bytes(&self) -> u64 {
        let users = self.users.lock();
        users.values().chain([&self.unknown]).map(|account| account.bytes.load(Ordering::Relaxed)).fold(0, u64::max)
    }
}

impl Lease {
    /// Raises the size to at least `bytes` if the user may have that much, and returns whether it may.
    ///
    /// `free_bytes` is called with the raised lease, so that two threads cannot take the same room.
    pub fn try_grow(&mut self, bytes: usize, need: Need, free_bytes: impl FnOnce(&Lease) -> u64) -> bool {
        let before = self.bytes;
        if bytes <= before {
            return true;
        }
        self.resize(bytes);
        let is_allowed = need.allows(self.user_bytes(), free_bytes(self));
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
            self.account.bytes.fetch_add(change, Ordering::Relaxed);
            self.account.leased.add(change);
            self.account.part.add(change);
        }
    }

    /// Returns the size.
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    /// Returns the user, if it is known.
    pub fn user(&self) -> Option<&Principal> {
        self.account.user.as_ref()
    }

    /// Returns the sum of all leases of the same user.
    pub fn user_bytes(&self) -> u64 {
        self.account.bytes.load(Ordering::Relaxed)
    }
}

impl Drop for Lease {
    fn drop(&mut self) {
        self.resize(0);
    }
}
