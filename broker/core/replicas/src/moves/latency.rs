//! A histogram of latencies that takes no lock and allocates nothing.

use std::sync::atomic::{AtomicU32, Ordering};

use ottla_vocabulary::Duration;

/// Four buckets for each power of two, up to 2^26 µs (67 s). A percentile is thus at most 25 % too high.
const BUCKETS: usize = 100;
const MICROS_MAX: u64 = (1 << 26) - 1;

/// The latencies that were recorded since they were last taken.
#[derive(Debug)]
pub(crate) struct Latencies([AtomicU32; BUCKETS]);

/// The number of latencies in each bucket.
#[derive(Clone, Copy, Debug)]
pub(super) struct Histogram([u64; BUCKETS]);

impl Latencies {
    pub(super) const fn new() -> Latencies {
        Latencies([const { AtomicU32::new(0) }; BUCKETS])
    }

    /// Records one latency.
    pub(crate) fn record(&self, latency: Duration) {
        let micros = u64::try_from(latency.as_micros()).unwrap_or(u64::MAX).min(MICROS_MAX);
        let shift = (micros | 4).ilog2() - 2;
        self.0[(4 * u64::from(shift) + (micros >> shift)) as usize].fetch_add(1, Ordering::Relaxed);
    }

    /// Returns the recorded latencies, and starts over.
    pub(super) fn take(&self) -> Histogram {
        Histogram(self.0.each_ref().map(|count| count.swap(0, Ordering::Relaxed).into()))
    }
}

impl Histogram {
    pub(super) const EMPTY: Histogram = Histogram([0; BUCKETS]);

    pub(super) fn add(&mut self, other: &Histogram) {
        self.0.iter_mut().zip(other.0).for_each(|(count, more)| *count += more);
    }

    pub(super) fn count(&self) -> u64 {
        self.0.iter().sum()
    }

    /// Returns the upper end of the bucket that holds the 99th percentile.
    pub(super) fn p99(&self) -> Duration {
        let (ignored, mut above) = (self.count() / 100, 0);
        let bucket = self.0.iter().rposition(|count| {
            above += count;
            ignored < above
        });
        let bucket = bucket.unwrap_or(0) as u64;
        let shift = (bucket / 4).saturating_sub(1);
        Duration::from_micros((bucket - 4 * shift + 1) << shift)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_percentile_ignores_one_in_a_hundred_and_is_at_most_a_quarter_too_high() {
        for micros in [4, 7, 8, 100, 1023, 1024, 1_500_000, MICROS_MAX] {
            let latencies = Latencies::new();
            (0..98).for_each(|_| latencies.record(Duration::ZERO));
            latencies.record(Duration::from_micros(micros));
            latencies.record(Duration::MAX);
            let found = latencies.take().p99().as_micros() as u64;
            assert!(micros < found && 4 * found <= 5 * micros, "{micros} became {found}");
            assert_eq!(latencies.take().count(), 0);
        }
    }
}
