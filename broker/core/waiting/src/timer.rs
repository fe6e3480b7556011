//! Statistics of how long an operation takes, for metrics. As in Kafka, they cover two windows of 30 seconds.

use ottla_vocabulary::{Duration, Instant};
use parking_lot::Mutex;

use crate::Histogram;

const WINDOW_NANOS: u64 = 30_000_000_000;

/// Collects durations, or other values, in constant memory. No other lock is taken under its own.
#[derive(Debug, Default)]
pub struct Timer(Mutex<Timings>);

/// The values that a [`Timer`] has collected. Durations are in microseconds.
#[derive(Clone, Debug, Default)]
pub struct Timings {
    /// Their number since startup.
    pub count: u64,
    /// Their sum since startup.
    pub sum: u64,
    windows: [Option<Box<Window>>; 2],
}

#[derive(Clone, Debug)]
struct Window {
    number: u64,
    min: u64,
    max: u64,
    values: Histogram,
}

impl Timer {
    /// Adds an operation that has just ended.
    pub fn record(&self, began: Instant, now: Instant) {
        self.record_value(now.since(began).as_nanos().div_ceil(1000) as u64, now);
    }

    /// Adds a value.
    pub fn record_value(&self, value: u64, now: Instant) {
        let number = now.nanos / WINDOW_NANOS;
        let mut timings = self.0.lock();
        timings.count += 1;
        timings.sum = timings.sum.saturating_add(value);
        let slot = &mut timings.windows[(number % 2) as usize];
        slot.take_if(|window| window.number < number);
        let window = slot
            .get_or_insert_with(|| Box::new(Window { number, min: value, max: value, values: Histogram::default() }));
        window.min = window.min.min(value);
        window.max = window.max.max(value);
        window.values.record(value);
    }

    /// Returns the values of the current and the previous window.
    pub fn read(&self, now: Instant) -> Timings {
        let mut timings = self.0.lock().clone();
        for slot in &mut timings.windows {
            slot.take_if(|window| window.number + 1 < now.nanos / WINDOW_NANOS);
        }
        timings
    }
}

impl Timings {
    /// Returns the mean of the recent durations, if there are any.
    pub fn mean(&self) -> Option<Duration> {
        let values = self.recent()?.values;
        Some(Duration::from_micros(values.sum / values.count()))
    }

    /// Returns the longest recent duration.
    pub fn max(&self) -> Option<Duration> {
        self.quantile(1.0)
    }

    /// Estimates the duration that a share of the recent ones does not exceed.
    pub fn quantile(&self, share: f64) -> Option<Duration> {
        self.value_at(share).map(Duration::from_micros)
    }

    /// Estimates the value that a share of the recent ones does not exceed.
    pub fn value_at(&self, share: f64) -> Option<u64> {
        let Window { min, max, values, .. } = self.recent()?;
        Some(if share < 1.0 { (values.quantile(share) as u64).clamp(min, max) } else { max })
    }

    fn recent(&self) -> Option<Window> {
        self.windows.iter().filter_map(Option::as_deref).cloned().reduce(|mut both, other| {
            both.values.merge(&other.values);
            Window { min: both.min.min(other.min), max: both.max.max(other.max), ..both }
        })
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
