//! Counts the memory of one use, for its budget and for the metrics.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

/// The bytes that one part of the broker holds and may hold, and how often it has refused to hold more.
#[derive(Debug)]
pub struct Usage {
    bytes: AtomicU64,
    budget: AtomicU64,
    refusals: AtomicU64,
}

/// Bytes that count until this is dropped.
#[derive(Debug)]
pub struct Charge {
    usage: Arc<Usage>,
    bytes: u64,
}

impl Default for Usage {
    fn default() -> Usage {
        Usage::within(u64::MAX)
    }
}

impl Usage {
    /// Creates a counter with a budget. It only counts: [`fairness`](crate::fairness) decides who gets the memory.
    pub fn within(budget: u64) -> Usage {
        Usage { bytes: AtomicU64::new(0), budget: AtomicU64::new(budget), refusals: AtomicU64::new(0) }
    }

    /// Returns the current budget, or `u64::MAX` if there is none.
    pub fn budget(&self) -> u64 {
        self.budget.load(Ordering::Relaxed)
    }

    /// Changes the budget. Existing charges stay.
    pub fn set_budget(&self, bytes: u64) {
        self.budget.store(bytes, Ordering::Relaxed);
    }

    /// Returns the bytes that remain of the budget.
    pub fn free_bytes(&self) -> u64 {
        self.budget().saturating_sub(self.bytes())
    }

    /// Returns whether a cache may take these bytes. Caches leave half of the budget to the uses that need it.
    pub fn can_spare(&self, bytes: u64) -> bool {
        self.bytes().saturating_add(bytes) <= self.budget() / 2
    }

    /// Returns the sum of all charges.
    pub fn bytes(&self) -> u64 {
        self.bytes.load(Ordering::Relaxed)
    }

    /// Returns the number of refusals.
    pub fn refusals(&self) -> u64 {
        self.refusals.load(Ordering::Relaxed)
    }

    /// Counts a request or connection that was refused for lack of memory.
    pub fn count_refusal(&self) {
        self.refusals.fetch_add(1, Ordering::Relaxed);
    }

    /// Counts bytes.
    pub fn charge(self: &Arc<Self>, bytes: u64) -> Charge {
        let mut charge = Charge { usage: Arc::clone(self), bytes: 0 };
        charge.resize(bytes);
        charge
    }

    /// Adds a number of bytes that wraps around if it is negative.
    pub(crate) fn add(&self, change: u64) {
        self.bytes.fetch_add(change, Ordering::Relaxed);
    }
}

impl Charge {
    /// Changes the number of counted bytes.
    pub fn resize(&mut self, bytes: u64) {
        if bytes != self.bytes {
            self.usage.add(bytes.wrapping_sub(self.bytes));
            self.bytes = bytes;
        }
    }
}

impl Drop for Charge {
    fn drop(&mut self) {
        self.resize(0);
    }
}
