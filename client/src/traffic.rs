//! Counts the connections and bytes of the clients that share one [`Settings`](crate::Settings), for metrics.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

/// The counters. Bytes are those of Kafka's protocol, without the overhead of TLS.
#[derive(Debug, Default)]
pub struct Traffic {
    /// The open connections.
    pub connections: AtomicU64,
    /// The bytes of requests.
    pub sent_bytes: AtomicU64,
    /// The bytes of responses.
    pub received_bytes: AtomicU64,
}

/// A connection that counts as open until it is dropped.
#[derive(Debug)]
pub(crate) struct Counted(Arc<Traffic>);

impl Counted {
    pub(crate) fn open(traffic: &Arc<Traffic>) -> Counted {
        traffic.connections.fetch_add(1, Ordering::Relaxed);
        Counted(Arc::clone(traffic))
    }

    pub(crate) fn on_sent(&self, bytes: usize) {
        self.0.sent_bytes.fetch_add(bytes as u64, Ordering::Relaxed);
    }

    pub(crate) fn on_received(&self, bytes: usize) {
        self.0.received_bytes.fetch_add(bytes as u64, Ordering::Relaxed);
    }
}

impl Drop for Counted {
    fn drop(&mut self) {
        self.0.connections.fetch_sub(1, Ordering::Relaxed);
    }
}
