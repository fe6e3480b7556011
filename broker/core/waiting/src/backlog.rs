//! Bounds the memory of work that is queued for a disk: batches for a log directory, and requests for the controller.
//!
//! A batch is normally written straight from its request frame, whose memory is already accounted for. If the disk is
//! too slow for that, the batch is copied and counted here, so that retrying producers cannot exhaust memory while a
//! disk hangs. Requests for the controller are always copied.

use std::ops::Deref;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

/// Requests up to this size are always accepted. Their number is bounded, because a connection has one request at a
/// time.
const SMALL_BYTES_MAX: usize = 64 << 10;

/// The number of bytes queued for one disk.
#[derive(Debug)]
pub struct Backlog {
    bytes: AtomicU64,
    bytes_max: u64,
}

/// A copy of queued bytes, which counts against the backlog until it is dropped.
#[derive(Debug)]
pub struct Waiting {
    bytes: Vec<u8>,
    backlog: Arc<Backlog>,
}

impl Backlog {
    /// Creates an empty backlog with this limit, up to 256 MiB.
    pub fn new(bytes_max: u64) -> Arc<Backlog> {
        Arc::new(Backlog { bytes: AtomicU64::new(0), bytes_max: bytes_max.min(256 << 20) })
    }

    /// Copies a request that must wait. A small one is never refused, so a few large ones cannot shut out heartbeats, votes and fetches.
    pub fn hold_request(self: &Arc<Backlog>, frame: &[u8]) -> Option<Waiting> {
        if SMALL_BYTES_MAX < frame.len() {
            return self.hold(frame);
        }
        self.bytes.fetch_add(frame.len() as u64, Ordering::Relaxed);
        Some(Waiting { bytes: frame.to_vec(), backlog: Arc::clone(self) })
    }

    /// Copies bytes that must wait. Returns `None` if the backlog is full, in which case the client has to retry.
    pub fn hold(self: &Arc<Backlog>, bytes: &[u8]) -> Option<Waiting> {
        let length = bytes.len() as u64;
        let before = self.bytes.fetch_add(length, Ordering::Relaxed);
        if 0 < before && self.bytes_max < before + length {
            self.bytes.fetch_sub(length, Ordering::Relaxed);
            return None;
        }
        Some(Waiting { bytes: bytes.to_vec(), backlog: Arc::clone(self) })
    }
}

impl Deref for Waiting {
    type Target = [u8];

    fn deref(&self) -> &[u8] {
        &self.bytes
    }
}

impl Drop for Waiting {
    fn drop(&mut self) {
        self.backlog.bytes.fetch_sub(self.bytes.len() as u64, Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const BACKLOG_BYTES_MAX: u64 = 256 << 20;

    #[test]
    fn queued_bytes_are_bounded_and_released() {
        let backlog = Backlog::new(BACKLOG_BYTES_MAX);
        let batch = vec![0; 100 << 20];
        let waiting: Vec<_> = (0..3).filter_map(|_| backlog.hold(&batch)).collect();
        assert_eq!(waiting.len(), 2);
        drop(waiting);
        assert_eq!(backlog.bytes.load(Ordering::Relaxed), 0);
        let largest = backlog.hold(&vec![0; 300 << 20]);
        assert!(largest.is_some(), "one batch may always wait");
    }

    #[test]
    fn a_full_backlog_still_takes_small_requests() {
        let backlog = Arc::new(Backlog { bytes: AtomicU64::new(BACKLOG_BYTES_MAX), bytes_max: BACKLOG_BYTES_MAX });
        let frame = vec![0; SMALL_BYTES_MAX + 1];
        assert!(backlog.hold_request(&frame).is_none());
        assert!(backlog.hold_request(&frame[1..]).is_some());
        assert_eq!(backlog.bytes.load(Ordering::Relaxed), BACKLOG_BYTES_MAX);
    }
}
