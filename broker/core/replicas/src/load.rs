//! The load of each replica, for balancing: bytes in, bytes out and requests per second.
//!
//! Appends and fetches only add to atomic counters. A background task folds them into moving averages. An average
//! divides by the time that was really measured, so it is correct from the first seconds and needs no warm-up.

use std::sync::atomic::{AtomicU64, Ordering};

use ottla_vocabulary::{Duration, Instant};
use ottla_waiting::{Lock, ranks};

/// The time constants of the averages. Traffic that is this old has about a third of its weight left.
pub const WINDOWS: [Duration; 2] = [Duration::from_secs(300), Duration::from_secs(3600)];

/// The shortest time that an average divides by. One batch in the first millisecond is not a rate.
const SECONDS_MIN: f64 = 1.0;

/// The traffic of a replica, per second.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Load {
    /// Bytes appended to the log. Catching up from outside the ISR does not count.
    pub bytes_in: f64,
    /// Bytes sent to consumers.
    pub bytes_out: f64,
    /// Appends, and fetch responses with records.
    pub requests: f64,
    /// The time that `bytes_in` covers. It approaches the length of the window.
    pub seconds: f64,
    /// The time that `bytes_out` and `requests` cover. They start over when the leadership is gained or lost.
    pub role_seconds: f64,
}

/// What a replica does for its partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Duty {
    Leader,
    Follower,
    OutOfSync,
}

/// Measures the load of one replica.
#[derive(Debug)]
pub(crate) struct LoadMeter {
    bytes_in: AtomicU64,
    bytes_out: AtomicU64,
    requests: AtomicU64,
    history: Lock<History>,
}

#[derive(Debug)]
struct History {
    /// The time, the duty and the three counters at the last sample.
    sampled: (Instant, Duty, [u64; 3]),
    /// The averages of the three counters, for each window.
    averages: [[Average; 3]; 2],
}

/// An exponentially weighted sum, with the equally weighted time in which it was counted.
#[derive(Clone, Copy, Debug, Default)]
struct Average {
    sum: f64,
    seconds: f64,
}

impl LoadMeter {
    pub(crate) fn new(duty: Duty, now: Instant) -> LoadMeter {
        let history = History { sampled: (now, duty, [0; 3]), averages: Default::default() };
        let zero = AtomicU64::default;
        LoadMeter { bytes_in: zero(), bytes_out: zero(), requests: zero(), history: Lock::new(ranks::TABLE, history) }
    }

    /// Counts an append.
    pub(crate) fn on_appended(&self, bytes: usize) {
        self.bytes_in.fetch_add(bytes as u64, Ordering::Relaxed);
        self.requests.fetch_add(1, Ordering::Relaxed);
    }

    /// Counts a fetch response with records. `bytes` is 0 for a follower, because replication follows from bytes in.
    pub(crate) fn on_fetched(&self, bytes: u64) {
        self.bytes_out.fetch_add(bytes, Ordering::Relaxed);
        self.requests.fetch_add(1, Ordering::Relaxed);
    }

    /// Returns the bytes appended since the broker started.
    pub(crate) fn bytes_in(&self) -> u64 {
        self.bytes_in.load(Ordering::Relaxed)
    }

    /// Updates the averages, and returns one for each of [`WINDOWS`]. Returns `None` if the replica has not been in
    /// sync yet.
    pub(crate) fn sample(&self, duty: Duty, now: Instant) -> Option<[Load; 2]> {
        self.history.with(|history| {
            let counts = [&self.bytes_in, &self.bytes_out, &self.requests].map(|count| count.load(Ordering::Relaxed));
            history.add(duty, now, counts);
            let load = |averages: [Average; 3]| {
                let [bytes_in, bytes_out, requests] = averages.map(|one| one.sum / one.seconds.max(SECONDS_MIN));
                Load { bytes_in, bytes_out, requests, seconds: averages[0].seconds, role_seconds: averages[1].seconds }
            };
            (0.0 < history.averages[0][0].seconds).then(|| history.averages.map(load))
        })
    }
}

impl History {
    fn add(&mut self, duty: Duty, now: Instant, counts: [u64; 3]) {
        let (then, former_duty, former_counts) = self.sampled;
        self.sampled = (now.max(then), duty, counts);
        if (former_duty == Duty::Leader) != (duty == Duty::Leader) {
            // Consumers and producers move with the leadership. Only the bytes in are the same in both roles.
            self.averages.iter_mut().for_each(|averages| averages[1..].fill(Average::default()));
        }
        if former_duty == Duty::OutOfSync || duty == Duty::OutOfSync {
            return;
        }
        let seconds = now.since(then).as_secs_f64();
        for (averages, window) in self.averages.iter_mut().zip(WINDOWS) {
            let kept = window.as_secs_f64() / (window.as_secs_f64() + seconds);
            for (average, (count, former)) in averages.iter_mut().zip(counts.into_iter().zip(former_counts)) {
                average.sum = average.sum * kept + (count - former) as f64;
                average.seconds = average.seconds * kept + seconds;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Runs steady traffic in phases of (seconds, duty, bytes in per second, bytes out per second). Returns the rounded
    /// bytes in and bytes out of both windows.
    fn measure(phases: &[(u64, Duty, usize, u64)]) -> Option<[(u64, u64); 2]> {
        let meter = LoadMeter::new(phases[0].1, Instant::default());
        let (mut now, mut loads) = (Instant::default(), None);
        for &(seconds, duty, bytes_in, bytes_out) in phases {
            for _ in 0..seconds / 5 {
                meter.on_appended(5 * bytes_in);
                meter.on_fetched(5 * bytes_out);
                now = now + Duration::from_secs(5);
                loads = meter.sample(duty, now);
            }
        }
        loads.map(|loads| loads.map(|load| (load.bytes_in.round() as u64, load.bytes_out.round() as u64)))
    }

    #[test]
    fn the_first_sample_is_already_the_rate() {
        assert_eq!(measure(&[(5, Duty::Leader, 100, 300)]), Some([(100, 300); 2]));
    }

    #[test]
    fn the_short_window_forgets_sooner() {
        let loads = measure(&[(36_000, Duty::Leader, 100, 0), (900, Duty::Leader, 0, 0)]);
        assert_eq!(loads, Some([(5, 0), (78, 0)]));
    }

    #[test]
    fn an_average_tells_the_time_that_it_covers() {
        let meter = LoadMeter::new(Duty::Follower, Instant::default());
        meter.sample(Duty::Follower, Instant::from_millis(60_000));
        let [_, hourly] = meter.sample(Duty::Leader, Instant::from_millis(65_000)).unwrap();
        assert_eq!((hourly.seconds.round(), hourly.role_seconds), (65.0, 5.0));
    }

    #[test]
    fn catching_up_is_not_load() {
        let copy = (60, Duty::OutOfSync, 1 << 26, 0);
        assert_eq!(measure(&[copy]), None);
        let joined = [copy, (5, Duty::Follower, 1 << 26, 0), (5, Duty::Follower, 100, 0)];
        assert_eq!(measure(&joined), Some([(100, 0); 2]));
    }

    #[test]
    fn a_new_leader_keeps_its_bytes_in_and_measures_its_bytes_out_anew() {
        assert_eq!(
            measure(&[(3600, Duty::Follower, 100, 0), (5, Duty::Leader, 0, 300)]),
            Some([(98, 300), (100, 300)])
        );
    }
}
