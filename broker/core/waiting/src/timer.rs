//! Statistics of how long an operation takes, for metrics. As in Kafka, they cover two windows of 30 seconds.

use ottla_vocabulary::{Duration, Instant};
use parking_lot::Mutex;

const WINDOW_NANOS: u64 = 30_000_000_000;
/// A quantile is at most 19 % too high.
const BUCKETS_PER_DOUBLING: f64 = 4.0;
/// From a microsecond to an hour.
const BUCKETS: usize = 128;

/// Collects durations in constant memory. No other lock is taken under its own.
#[derive(Debug, Default)]
pub struct Timer(Mutex<Timings>);

/// The durations that a [`Timer`] has collected.
#[derive(Clone, Debug, Default)]
pub struct Timings {
    /// Their number since startup.
    pub count: u64,
    windows: [Window; 2],
}

#[derive(Clone, Debug, Default)]
struct Window {
    number: u64,
    count: u64,
    sum: Duration,
    max: Duration,
    /// Empty until the first duration.
    buckets: Vec<u64>,
}

impl Timer {
    /// Adds an operation that has just ended.
    pub fn record(&self, began: Instant, now: Instant) {
        let took = now.since(began);
        let bucket = ((took.as_secs_f64() * 1e6).log2() * BUCKETS_PER_DOUBLING).ceil() as usize;
        let number = now.nanos / WINDOW_NANOS;
        let mut timings = self.0.lock();
        timings.count += 1;
        let window = &mut timings.windows[(number % 2) as usize];
        if window.number < number || window.count == 0 {
            *window = Window { number, buckets: vec![0; BUCKETS], ..Window::default() };
        }
        window.count += 1;
        window.sum += took;
        window.max = window.max.max(took);
        window.buckets[bucket.min(BUCKETS - 1)] += 1;
    }

    /// Returns the durations of the current and the previous window.
    pub fn read(&self, now: Instant) -> Timings {
        let mut timings = self.0.lock().clone();
        for window in timings.windows.iter_mut().filter(|window| window.number + 1 < now.nanos / WINDOW_NANOS) {
            *window = Window::default();
        }
        timings
    }
}

impl Timings {
    /// Returns the mean of the recent durations, if there are any.
    pub fn mean(&self) -> Option<Duration> {
        let [a, b] = &self.windows;
        (a.sum + b.sum).checked_div(u32::try_from(a.count + b.count).ok()?)
    }

    /// Returns the longest recent duration.
    pub fn max(&self) -> Option<Duration> {
        self.windows.iter().filter(|window| 0 < window.count).map(|window| window.max).max()
    }

    /// Estimates the duration that a share of the recent ones does not exceed.
    pub fn quantile(&self, share: f64) -> Option<Duration> {
        let rank = share * self.windows.iter().map(|window| window.count).sum::<u64>() as f64;
        let mut seen = 0;
        let bucket = (0..BUCKETS).find(|bucket| {
            seen += self.windows.iter().filter_map(|window| window.buckets.get(*bucket)).sum::<u64>();
            rank <= seen as f64
        })?;
        Some(Duration::from_secs_f64((bucket as f64 / BUCKETS_PER_DOUBLING).exp2() / 1e6).min(self.max()?))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn statistics_cover_two_windows_and_the_count_covers_all() {
        let ms = Duration::from_millis;
        let at = |millis| Instant::default() + ms(millis);
        let timer = Timer::default();
        timer.record(at(0), at(910));
        (0..9).for_each(|_| timer.record(at(40_000), at(40_010)));
        let both = timer.read(at(59_000));
        assert_eq!([both.mean(), both.max(), both.quantile(0.99)], [100, 910, 910].map(ms).map(Some));
        assert!((Some(ms(10))..Some(ms(12))).contains(&both.quantile(0.5)));
        timer.record(at(60_000), at(60_000));
        assert_eq!(timer.read(at(60_000)).mean(), Some(ms(9)));
        let idle = timer.read(at(120_000));
        assert_eq!((idle.count, idle.mean(), idle.quantile(0.5)), (11, None, None));
    }
}
