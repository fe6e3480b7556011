//! Counts the connections and bytes of the clients that share one [`Settings`](crate::Settings), for metrics.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use ottla_wire::{
    ConsumerGroupHeartbeatRequest, FetchRequest, HeartbeatRequest, Message, OffsetCommitRequest, ProduceRequest,
};

/// The counters. Bytes are those of Kafka's protocol, without the overhead of TLS.
#[derive(Debug, Default)]
pub struct Traffic {
    /// The open connections.
    pub connections: AtomicU64,
    /// The bytes of requests.
    pub sent_bytes: AtomicU64,
    /// The bytes of responses.
    pub received_bytes: AtomicU64,
    /// The answered Produce requests.
    pub produces: Timing,
    /// The answered Fetch requests.
    pub fetches: Timing,
    /// The answered OffsetCommit requests.
    pub commits: Timing,
    /// When a heartbeat was last answered, in seconds since the Unix epoch; 0 if never.
    pub heartbeat_seconds: AtomicU64,
}

/// The number and the total duration of requests.
#[derive(Debug, Default)]
pub struct Timing {
    /// The requests.
    pub count: AtomicU64,
    /// The microseconds between sending them and receiving their responses.
    pub micros: AtomicU64,
}

/// A connection that counts as open until it is dropped.
#[derive(Debug)]
pub(crate) struct Counted(Arc<Traffic>);

impl Counted {
    pub(crate) fn open(traffic: &Arc<Traffic>) -> Counted {
        traffic.connections.fetch_add(1, Ordering::Relaxed);
        Counted(Arc::clone(traffic))
    }

    pub(crate) fn on_answered(&self, key: i16, duration: Duration) {
        let timing = match key {
            _ if key == ProduceRequest::KEY => &self.0.produces,
            _ if key == FetchRequest::KEY => &self.0.fetches,
            _ if key == OffsetCommitRequest::KEY => &self.0.commits,
            _ if key == HeartbeatRequest::KEY || key == ConsumerGroupHeartbeatRequest::KEY => {
                let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
                return self.0.heartbeat_seconds.store(now.as_secs(), Ordering::Relaxed);
            }
            _ => return,
        };
        timing.count.fetch_add(1, Ordering::Relaxed);
        timing.micros.fetch_add(duration.as_micros() as u64, Ordering::Relaxed);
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
