//! The buffers of large frames. Each counts against a budget with its whole capacity, before its bytes are read. So a frame
//! that has begun can always be finished.

use std::sync::Arc;

use ottla_waiting::Shelves;

use crate::memory::{Caller, Share, TransientBudget};
use crate::threads::processors;

/// A larger buffer goes back to the allocator, and is never taken for a mere claim of its length.
const POOLED_BYTES_MAX: usize = (1 << 20) + 4;

/// While memory is short, a buffer of this size is worth its own mapping.
const MAPPED_BYTES_MIN: usize = 64 << 10;
/// No heap of glibc's threads has room for a block of this size.
const ALWAYS_MAPPED_BYTES: usize = 64 << 20;

/// Large buffers shared by all connections, so that memory scales with the frames in flight rather than with open
/// connections.
#[derive(Debug)]
pub(crate) struct Pool {
    idle: Shelves<Vec<u8>>,
    pub(crate) budget: Arc<TransientBudget>,
}

impl Pool {
    pub(crate) fn new(budget: Arc<TransientBudget>) -> Arc<Pool> {
        // A shelf keeps up to 4 MiB outside the budget.
        let shelves = processors().min(budget.total() >> 25).max(1);
        Arc::new(Pool { idle: Shelves::new(shelves), budget })
    }

    /// Returns a buffer of at least this capacity if memory is plentiful.
    pub(super) fn take_spare(&self, caller: Caller, capacity: usize) -> Option<(Vec<u8>, Share)> {
        if POOLED_BYTES_MAX < capacity {
            return None;
        }
        let mut buffer = self.reuse(capacity);
        let Some(share) = self.budget.reserve_spare(caller, capacity.max(buffer.capacity())) else {
            self.give(buffer);
            return None;
        };
        buffer.reserve_exact(capacity);
        Some((buffer, share))
    }

    /// Waits for a buffer of exactly this capacity.
    pub(super) async fn take(&self, caller: Caller, capacity: usize) -> (Vec<u8>, Share) {
        if let Some(share) = self.budget.reserve_spare(caller, capacity) {
            return (Vec::with_capacity(capacity), share);
        }
        let share = self.budget.reserve(caller, capacity).await;
        // Each of glibc's arenas keeps its peak, which would multiply the budget. A block with its own mapping returns to the
        // system when it is freed, and keeps that mapping when it shrinks.
        let mut buffer =
            Vec::with_capacity(if capacity < MAPPED_BYTES_MIN { capacity } else { capacity.max(ALWAYS_MAPPED_BYTES) });
        buffer.shrink_to(capacity);
        (buffer, share)
    }

    /// Returns an empty buffer. A small frame gets no large one, because it may be a fetch that waits.
    fn reuse(&self, capacity: usize) -> Vec<u8> {
        let mut buffer = self.idle.take();
        if 8 * capacity < buffer.capacity() {
            self.give(std::mem::take(&mut buffer));
        }
        buffer.clear();
        buffer
    }

    pub(super) fn give(&self, buffer: Vec<u8>) {
        if (1..=POOLED_BYTES_MAX).contains(&buffer.capacity()) {
            self.idle.give(buffer);
        }
    }

    /// Frees the pooled buffers. Called when the broker is idle.
    pub(crate) fn shrink(&self) {
        self.idle.clear();
    }
}
