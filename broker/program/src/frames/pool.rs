//! The buffers of large frames, and the budget that bounds their memory.
//!
//! The budget has two halves. While the spare half lasts, a frame reserves its whole length there, without a lock. After
//! that, frames pay for their bytes as they arrive, and queue for the scarce half.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use ottla_waiting::Shelves;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use crate::threads::processors;

/// The budget of all large frames if `queued.max.request.bytes` is not set. When many clients send large frames at
/// once, they wait instead of exhausting the memory.
pub(crate) const BUDGET_BYTES: u64 = 256 << 20;

/// The maximum initial capacity of a large buffer. It grows only with the bytes received, so a false length costs no
/// more memory.
pub(super) const FIRST_BYTES_MAX: usize = 1 << 20;

/// A larger buffer goes back to the allocator.
const POOLED_BYTES_MAX: usize = 1 << 20;

/// The interval at which a waiting frame retries the spare half.
const SPARE_POLL: Duration = Duration::from_millis(20);

/// Large buffers shared by all connections, so that memory scales with the frames in flight rather than with open
/// connections.
#[derive(Debug)]
pub(crate) struct Pool {
    idle: Shelves<Vec<u8>>,
    /// The remainder of the spare half, in kibibytes.
    spare: Arc<AtomicUsize>,
    /// The other half. It is never reserved ahead of the bytes that need it.
    scarce: Arc<Semaphore>,
    /// Allows one frame to exceed the budget. Without it, partly received frames could exhaust the budget and deadlock.
    pub(super) overdraft: Arc<Semaphore>,
}

/// A large frame's share of the memory budget.
#[derive(Debug, Default)]
pub(crate) struct Share {
    spare: Option<(Arc<AtomicUsize>, usize)>,
    scarce: Option<OwnedSemaphorePermit>,
    overdraft: Option<OwnedSemaphorePermit>,
}

impl Drop for Share {
    fn drop(&mut self) {
        if let Some((spare, kibibytes)) = &self.spare {
            spare.fetch_add(*kibibytes, Ordering::Relaxed);
        }
    }
}

impl Pool {
    /// Creates a pool with this budget for all large frames. One frame at a time may exceed it.
    pub(crate) fn new(budget_bytes: u64) -> Arc<Pool> {
        let half = usize::try_from(budget_bytes / 2048).unwrap_or(usize::MAX).min(Semaphore::MAX_PERMITS);
        Arc::new(Pool {
            idle: Shelves::new(processors()),
            spare: Arc::new(AtomicUsize::new(half)),
            scarce: Arc::new(Semaphore::new(half)),
            overdraft: Arc::new(Semaphore::new(1)),
        })
    }

    /// Reserves a whole frame if memory is plentiful, so that one system call can read it.
    pub(super) fn admit_whole(&self, length: usize) -> Option<Share> {
        let mut share = Share::default();
        (length <= FIRST_BYTES_MAX && self.take_spare(&mut share, length.div_ceil(1024))).then_some(share)
    }

    /// Waits until `bytes` more can be reserved, or until this frame gets the overdraft.
    pub(super) async fn admit(&self, share: &mut Share, bytes: usize) {
        let kibibytes = bytes.div_ceil(1024);
        let is_scarce = self.scarce.available_permits() < kibibytes;
        if share.overdraft.is_some() || (is_scarce && self.take_spare(share, kibibytes)) {
            return;
        }
        let paying = Arc::clone(&self.scarce).acquire_many_owned(u32::try_from(kibibytes).unwrap_or(u32::MAX));
        tokio::select! {
            biased;
            paid = paying => match (&mut share.scarce, paid) {
                (Some(paid), Ok(more)) => paid.merge(more),
                (paid, more) => *paid = more.ok(),
            },
            overdraft = Arc::clone(&self.overdraft).acquire_owned() => share.overdraft = overdraft.ok(),
            spare = self.await_spare(kibibytes) => share.spare.get_or_insert_with(|| (Arc::clone(&self.spare), 0)).1 += spare,
        }
    }

    /// Polls the spare half, which has no queue, until it has taken `kibibytes` of it.
    async fn await_spare(&self, kibibytes: usize) -> usize {
        loop {
            tokio::time::sleep(SPARE_POLL).await;
            if self.try_spare(kibibytes) {
                return kibibytes;
            }
        }
    }

    fn try_spare(&self, kibibytes: usize) -> bool {
        self.spare.fetch_update(Ordering::Relaxed, Ordering::Relaxed, |left| left.checked_sub(kibibytes)).is_ok()
    }

    fn take_spare(&self, share: &mut Share, kibibytes: usize) -> bool {
        let is_taken = self.try_spare(kibibytes);
        if is_taken {
            share.spare.get_or_insert_with(|| (Arc::clone(&self.spare), 0)).1 += kibibytes;
        }
        is_taken
    }

    pub(super) fn take(&self, length: usize) -> Vec<u8> {
        let mut buffer = self.idle.take();
        buffer.clear();
        buffer.reserve_exact(length.min(FIRST_BYTES_MAX));
        buffer
    }

    pub(super) fn give(&self, buffer: Vec<u8>) {
        if buffer.capacity() <= POOLED_BYTES_MAX {
            self.idle.give(buffer);
        }
    }

    /// Frees the pooled buffers. Called when the broker is idle.
    pub(crate) fn shrink(&self) {
        self.idle.clear();
    }

    /// Returns the remaining budget, in kibibytes.
    #[cfg(test)]
    pub(super) fn available(&self) -> usize {
        self.spare.load(Ordering::Relaxed) + self.scarce.available_permits()
    }
}
