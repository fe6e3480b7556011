//! Bounds the work of decompressing the batches of one request.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use futures_channel::oneshot;
use ottla_records::BatchView;
use ottla_records::compression::memory::QUICK_BYTES_MAX;
use parking_lot::Mutex;

use super::{NotWritten, Reason};
use crate::partition::Partition;

/// Counts the decompressed bytes of one request beyond a normal compression ratio. Each batch has its own limit, but a
/// request can hold thousands of batches and would keep a thread busy for minutes.
#[derive(Clone, Debug)]
pub struct Expansion(Option<Arc<Expanded>>);

#[derive(Debug, Default)]
struct Expanded {
    bytes: AtomicU64,
    /// Ends with the last slow batch so far.
    last_slow: Mutex<Option<oneshot::Receiver<()>>>,
}

impl Expansion {
    /// A batch may grow by this factor without being counted.
    const USUAL_FACTOR: u64 = 20;
    /// Beyond this total, batches are rejected with a retriable error. With acks=0 they are lost, like all rejected
    /// batches.
    const BYTES_MAX: u64 = 256 << 20;

    /// Creates the counter of one request. A request without compressed batches needs none, which saves an allocation.
    pub fn new(has_compressed_batch: bool) -> Expansion {
        Expansion(has_compressed_batch.then(Arc::default))
    }

    pub(super) fn count(&self, batch: &[u8], output_bytes: u64) {
        let Some(total) = &self.0 else { return };
        total.bytes.fetch_add(output_bytes.saturating_sub(Self::USUAL_FACTOR * batch.len() as u64), Ordering::Relaxed);
    }

    /// Returns whether a batch should be validated on the threads for decompression.
    pub(super) fn is_slow(&self, partition: &Partition, batch: &[u8]) -> bool {
        let Some(total) = &self.0 else { return false };
        let Ok(batch) = BatchView::parse(batch) else { return false };
        let target = partition.settings.load().rules.compression;
        let is_recompressed = target.is_some_and(|target| batch.header().attributes.codec() != Ok(target.codec));
        let work = batch.cost().output_bytes * if is_recompressed { 8 } else { 1 };
        QUICK_BYTES_MAX < work.max(total.bytes.load(Ordering::Relaxed))
    }

    /// Waits for the request's earlier slow batches, so that requests take turns. Later ones wait until the result is dropped.
    pub(super) async fn take_turn(&self) -> oneshot::Sender<()> {
        let (turn, ended) = oneshot::channel();
        let previous = self.0.as_ref().and_then(|total| total.last_slow.lock().replace(ended));
        if let Some(previous) = previous {
            let _dropped = previous.await;
        }
        turn
    }

    pub(super) fn check(&self) -> Result<(), NotWritten> {
        if self.0.as_ref().is_none_or(|total| total.bytes.load(Ordering::Relaxed) < Self::BYTES_MAX) {
            return Ok(());
        }
        Err(Reason::RequestExpanded.with(Self::BYTES_MAX))
    }
}
