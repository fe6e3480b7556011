//! Decides whether a leader's partitions share one lane or are spread over several, if `num.replica.fetchers` is unset.
//!
//! Each lane costs a request and a response for a produce to many partitions. So there are several only while responses
//! are large enough to make that negligible. A lane that cannot keep up gets such responses by itself.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use ottla_vocabulary::{Duration, Instant};

/// A response of this weight takes far longer to append than to request.
const LARGE_BYTES: usize = 256 << 10;
/// The weight of a partition without its records.
const PARTITION_BYTES: usize = 1 << 10;
/// The score that counts as load. A large response adds two and another takes one away, so a short stall stays below it.
const SCORE_MAX: u32 = 6;
/// How long the lanes outlast their load. Producers wait for new connections, so bursts must not reopen them often.
const LINGER: Duration = Duration::from_secs(60);

/// The nanosecond until which several lanes are used. They share it.
#[derive(Clone, Debug, Default)]
pub(super) struct WideUntil(Arc<AtomicU64>);

/// The records of a response.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Payload {
    pub(super) bytes: usize,
    pub(super) partition_bytes_max: usize,
    partitions: usize,
}

/// One lane's view of the load.
#[derive(Debug)]
pub(super) struct Width {
    until: WideUntil,
    lanes_max: u32,
    score: u32,
    /// The number of lanes at the last check.
    known: u32,
}

impl WideUntil {
    /// Returns the number of lanes to use.
    pub(super) fn lanes(&self, lanes_max: u32, now: Instant) -> u32 {
        if now.nanos < self.0.load(Ordering::Relaxed) { lanes_max } else { 1 }
    }
}

impl Payload {
    /// Adds the records of a partition.
    pub(super) fn add_partition(&mut self, bytes: usize) {
        self.bytes += bytes;
        self.partition_bytes_max = self.partition_bytes_max.max(bytes);
        self.partitions += usize::from(0 < bytes);
    }
}

impl Width {
    pub(super) fn new(until: WideUntil, lanes_max: u32) -> Width {
        Width { until, lanes_max, score: 0, known: 1 }
    }

    pub(super) fn on_response(&mut self, payload: Payload, is_full: bool, now: Instant) {
        if payload.partitions == 0 {
            return;
        }
        let lanes = self.until.lanes(self.lanes_max, now) as usize;
        // Half of the load that has opened the lanes keeps them open.
        let large = if lanes == 1 { LARGE_BYTES } else { LARGE_BYTES / lanes / 2 };
        let is_large = is_full || large <= payload.bytes + payload.partitions * PARTITION_BYTES;
        self.score = if is_large { SCORE_MAX.min(self.score + 2) } else { self.score.saturating_sub(1) };
        // A single busy partition gains nothing from another lane.
        if self.score == SCORE_MAX && (1 < lanes || 1 < payload.partitions) {
            self.until.0.fetch_max((now + LINGER).nanos, Ordering::Relaxed);
        }
    }

    /// Returns the number of lanes if the lane with this number may have partitions that belong in another.
    pub(super) fn take_change(&mut self, number: u32, now: Instant) -> Option<u32> {
        let lanes = self.until.lanes(self.lanes_max, now);
        (std::mem::replace(&mut self.known, lanes) != lanes || lanes <= number).then_some(lanes)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the lanes after phases of one response a second. A phase has its seconds, partitions, and bytes of each.
    fn lanes_after(phases: &[(u32, usize, usize)]) -> u32 {
        let mut width = Width::new(WideUntil::default(), 8);
        let mut now = Instant::default();
        let mut millis = 0;
        for &(seconds, partitions, bytes) in phases {
            let mut payload = Payload::default();
            (0..partitions).for_each(|_| payload.add_partition(bytes));
            for _ in 0..seconds {
                millis += 1000;
                now = Instant::from_millis(millis);
                width.on_response(payload, false, now);
            }
        }
        width.until.lanes(8, now)
    }

    #[test]
    fn only_a_lasting_load_on_several_partitions_gets_several_lanes() {
        let bulk = (3, 16, 16 << 10);
        assert_eq!(lanes_after(&[(100, 50, 1100)]), 1, "records with keys");
        assert_eq!(lanes_after(&[(100, 1, 1 << 20)]), 1, "one partition");
        assert_eq!(lanes_after(&[(2, 50, 50_000), (4, 50, 1100), (2, 50, 50_000)]), 1, "stalls");
        assert_eq!(lanes_after(&[(3, 500, 100)]), 8, "very many small batches");
        assert_eq!(lanes_after(&[bulk, (100, 2, 16 << 10)]), 8, "the same load, spread");
        assert_eq!([59, 60].map(|seconds| lanes_after(&[bulk, (seconds, 2, 1100)])), [8, 1]);
    }
}
