//! Counts the memory of one use, for its budget and for the metrics.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

/// The bytes that one part of the broker holds, and how often it has refused to hold more.
#[derive(Debug, Default)]
pub struct Usage {
    bytes: AtomicU64,
    refusals: AtomicU64,
}

/// Bytes that count until this is dropped.
#[derive(Debug)]
pub struct Charge {
    usage: Arc<Usage>,
    bytes: u64,
}

impl Usage {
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
}

impl Charge {
    /// Changes the number of counted bytes.
    pub fn resize(&mut self, bytes: u64) {
        if bytes != self.bytes {
            self.usage.bytes.fetch_add(bytes.wrapping_sub(self.bytes), Ordering::Relaxed);
            self.bytes = bytes;
        }
    }
}

impl Drop for Charge {
    fn drop(&mut self) {
        self.resize(0);
    }
}
