//! Bounds the memory of work that is queued for a disk: batches for a log directory, and requests for the controller.
//!
//! A batch is normally written straight from its request frame, whose memory is already accounted for. If the disk is
//! too slow for that, the batch is copied and counted here, so that retrying producers cannot exhaust memory while a
//! disk hangs. Requests for the controller are always copied.
//!
//! All backlogs of a node share one budget. Each may take as much as remains free, so one that is stuck leaves room for
//! the others.

use std::ops::Deref;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use ottla_vocabulary::{Duration, Instant};

use crate::{Charge, Usage};

/// The limit of one backlog, whatever the budget.
const BYTES_MAX: u64 = 256 << 20;

/// Work up to this size still finds room when larger work does not.
const SMALL_BYTES_MAX: usize = 64 << 10;

/// Requests up to this size are always accepted. Their number is bounded, because a connection has one request at a
/// time.
const TINY_BYTES_MAX: usize = 2 << 10;

/// A full backlog without progress for this long stops overflowing, or it would take the memory of all requests.
const STALL: Duration = Duration::from_secs(1);

/// The number of bytes queued for one disk.
#[derive(Debug)]
pub struct Backlog {
    own: Arc<Usage>,
    /// The bytes of all backlogs.
    total: Arc<Usage>,
    /// The bytes beyond the budget. Their connections keep the memory of their requests reserved instead.
    overflow: Arc<Usage>,
    /// The nanosecond of the first overflow since the last progress, or `u64::MAX`.
    full_since: AtomicU64,
}

/// A copy of queued bytes, which counts against the backlog until it is dropped.
#[derive(Debug)]
pub struct Waiting {
    bytes: Vec<u8>,
    _own: Charge,
    total: Option<Charge>,
}

impl Backlog {
    /// Creates an empty backlog that shares a budget with all others that count in `total`.
    pub fn new(total: &Arc<Usage>) -> Arc<Backlog> {
        let full_since = AtomicU64::new(u64::MAX);
        Arc::new(Backlog { own: Arc::default(), total: Arc::clone(total), overflow: Arc::default(), full_since })
    }

    /// Copies bytes that must wait. Returns `None` if the backlog is full, in which case the client has to retry.
    pub fn copy(&self, bytes: &[u8]) -> Option<Waiting> {
        self.try_copy(bytes, 0).or_else(|| self.refuse())
    }

    /// Like [`Backlog::copy`], for a request that its connection waits for.
    pub fn copy_request(&self, frame: &[u8]) -> Option<Waiting> {
        let exempt_bytes = if self.total.budget() == u64::MAX { SMALL_BYTES_MAX } else { TINY_BYTES_MAX };
        self.try_copy(frame, exempt_bytes).or_else(|| self.refuse())
    }

    /// Like [`Backlog::copy`], for another node. A small request is never refused, so clients cannot shut out ISR changes.
    pub fn copy_node_request(&self, frame: &[u8]) -> Option<Waiting> {
        self.try_copy(frame, SMALL_BYTES_MAX).or_else(|| self.refuse())
    }

    /// Like [`Backlog::copy`], for a produced batch. It overflows the budget if its producer would not retry, or if the
    /// disk is only busy.
    pub fn copy_batch(&self, batch: &[u8], is_retried: bool, now: Instant) -> Option<Waiting> {
        self.try_copy(batch, 0).or_else(|| {
            let full_since = Instant { nanos: self.full_since.fetch_min(now.nanos, Ordering::Relaxed).min(now.nanos) };
            if is_retried && (self.total.budget() == u64::MAX || STALL <= now.since(full_since)) {
                return self.refuse();
            }
            Some(Waiting { bytes: batch.to_vec(), _own: self.overflow.charge(batch.len() as u64), total: None })
        })
    }

    /// Notes that the disk has taken a batch.
    pub fn on_progress(&self) {
        if self.full_since.load(Ordering::Relaxed) != u64::MAX {
            self.full_since.store(u64::MAX, Ordering::Relaxed);
        }
    }

    /// Returns whether batches wait beyond the budget.
    pub fn has_overflow(&self) -> bool {
        0 < self.overflow.bytes()
    }

    fn try_copy(&self, bytes: &[u8], exempt_bytes: usize) -> Option<Waiting> {
        // One piece of any size may wait, or a large one could never be served.
        let is_exempt = bytes.len() <= exempt_bytes || self.own.bytes() == 0;
        let own = self.own.charge(bytes.len() as u64);
        let total = self.total.charge(bytes.len() as u64);
        let free = self.total.free_bytes();
        let room = if bytes.len() <= SMALL_BYTES_MAX { free.saturating_mul(2) } else { free };
        let fits = self.own.bytes() <= room.min(BYTES_MAX);
        (is_exempt || fits).then(|| Waiting { bytes: bytes.to_vec(), _own: own, total: Some(total) })
    }

    fn refuse(&self) -> Option<Waiting> {
        self.total.count_refusal();
        None
    }
}

impl Waiting {
    /// Returns whether the bytes are beyond the budget. Other requests may wait for their memory.
    pub fn is_overflow(&self) -> bool {
        self.total.is_none()
    }
}

impl Deref for Waiting {
    type Target = [u8];

    fn deref(&self) -> &[u8] {
        &self.bytes
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn fill(backlog: &Backlog, length: usize) -> Vec<Waiting> {
        std::iter::from_fn(|| backlog.copy(&vec![0; length])).collect()
    }

    #[test]
    fn queued_bytes_are_bounded_and_released() {
        let backlog = Backlog::new(&Arc::default());
        assert_eq!(fill(&backlog, 100 << 20).len(), 2);
        assert_eq!(backlog.total.bytes(), 0);
        assert!(backlog.copy(&vec![0; 300 << 20]).is_some(), "one batch may always wait");
    }

    #[test]
    fn a_full_backlog_leaves_room_for_other_backlogs_and_for_small_batches() {
        let total = Arc::new(Usage::within(8 << 20));
        let backlogs = [(); 3].map(|()| Backlog::new(&total));
        let large = fill(&backlogs[0], 1 << 20);
        assert_eq!((large.len(), fill(&backlogs[0], 64 << 10).len()), (4, 21));
        let more = backlogs.each_ref().map(|backlog| fill(backlog, 256 << 10));
        assert_eq!(more.each_ref().map(Vec::len), [0, 8, 4]);
        assert_eq!(total.bytes(), 7 << 20);
    }

    #[test]
    fn a_full_backlog_still_takes_small_requests() {
        let backlog = Backlog::new(&Arc::new(Usage::within(0)));
        let _full = fill(&backlog, 1);
        let frame = vec![0; SMALL_BYTES_MAX + 1];
        assert!(backlog.copy_node_request(&frame).is_none());
        assert!(backlog.copy_node_request(&frame[1..]).is_some());
        assert!(backlog.copy_request(&frame[1..]).is_none());
        assert!(backlog.copy_request(&frame[..TINY_BYTES_MAX]).is_some());
    }
}
