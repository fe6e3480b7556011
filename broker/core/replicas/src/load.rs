//! The load of each replica, for balancing: bytes in, bytes out and requests per second.
//!
//! Appends and fetches only add to atomic counters. A background task folds them into moving averages. An average
//! divides by the time that was really measured, so it is correct from the first seconds and needs no warm-up.
//! `handover` carries the averages to new replicas and leaders, and across restarts.

mod handover;

use std::sync::atomic::{AtomicU64, Ordering};

use ottla_vocabulary::{Duration, Instant};
use ottla_waiting::{Lock, ranks};

pub(crate) use self::handover::{LOADS_MAX, SavedLoads};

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
    /// The time that `bytes_out` and `requests` cover. They are averaged separately for the leader and a follower.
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
    averages: Averages,
}

/// The averages of a replica, for each window: the bytes in, and then the bytes out and the requests of a leader and of a
/// follower. Consumers and producers move with the leadership, so only the bytes in are the same in both roles.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(crate) struct Averages([[Average; 5]; 2]);

/// The positions in [`Averages`] of the three counters, for each role.
const OF_LEADER: [usize; 3] = [0, 1, 2];
const OF_FOLLOWER: [usize; 3] = [0, 3, 4];

/// An exponentially weighted sum, with the equally weighted time in which it was counted.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
struct Average {
    sum: f64,
    seconds: f64,
}

impl LoadMeter {
    pub(crate) fn new(duty: Duty, now: Instant) -> LoadMeter {
        let history = History { sampled: (now, duty, [0; 3]), averages: Averages::default() };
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

    /// Updates the averages, and returns those of the duty for each of [`WINDOWS`]. Returns `None` if the replica has no
    /// history yet.
    pub(crate) fn sample(&self, duty: Duty, now: Instant) -> Option<[Load; 2]> {
        let Averages(windows) = self.averages(duty, now);
        let load = |all: [Average; 5]| {
            let averages = duty.positions().map(|position| all[position]);
            let [bytes_in, bytes_out, requests] = averages.map(|one| one.sum / one.seconds.max(SECONDS_MIN));
            Load { bytes_in, bytes_out, requests, seconds: averages[0].seconds, role_seconds: averages[1].seconds }
        };
        (0.0 < windows[0][0].seconds).then(|| windows.map(load))
    }

    /// Updates the averages, and returns those of both roles.
    pub(crate) fn averages(&self, duty: Duty, now: Instant) -> Averages {
        self.history.with(|history| {
            let counts = [&self.bytes_in, &self.bytes_out, &self.requests].map(|count| count.load(Ordering::Relaxed));
            history.add(duty, now, counts);
            history.averages
        })
    }

    /// Continues the averages that the replica had before a restart.
    fn restore(&self, averages: Averages) {
        self.history.with(|history| history.averages = averages);
    }

    /// Takes over what the leader has measured, unless the replica knows much more.
    fn inherit(&self, Averages(of_leader): &Averages) {
        self.history.with(|history| {
            for (own, of_leader) in history.averages.0.iter_mut().zip(of_leader) {
                for position in OF_LEADER {
                    if own[position].seconds < 2.0 * of_leader[position].seconds {
                        own[position] = of_leader[position];
                    }
                }
            }
        });
    }
}

impl Duty {
    fn positions(self) -> [usize; 3] {
        if self == Duty::Leader { OF_LEADER } else { OF_FOLLOWER }
    }
}

impl History {
    fn add(&mut self, duty: Duty, now: Instant, counts: [u64; 3]) {
        let (then, former_duty, former_counts) = self.sampled;
        self.sampled = (now.max(then), duty, counts);
        let seconds = now.since(then).as_secs_f64();
        for (averages, window) in self.averages.0.iter_mut().zip(WINDOWS) {
            let kept = window.as_secs_f64() / (window.as_secs_f64() + seconds);
            *averages = averages.map(|one| Average { sum: one.sum * kept, seconds: one.seconds * kept });
            if former_duty == Duty::OutOfSync || duty == Duty::OutOfSync {
                continue;
            }
            for (position, (count, former)) in duty.positions().into_iter().zip(counts.into_iter().zip(former_counts)) {
                averages[position].sum += (count - former) as f64;
                averages[position].seconds += seconds;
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
    fn a_leader_without_history_does_not_erase_that_of_its_follower() {
        let [old, young] = [Duty::Follower, Duty::Leader].map(|duty| LoadMeter::new(duty, Instant::default()));
        old.on_appended(6000);
        let now = Instant::from_millis(60_000);
        old.sample(Duty::Follower, now);
        old.inherit(&young.averages(Duty::Leader, Instant::from_millis(5000)));
        assert_eq!(old.sample(Duty::Follower, now).unwrap()[1].bytes_in.round(), 100.0);
    }

    #[test]
    fn a_new_leader_keeps_its_bytes_in_and_measures_its_bytes_out_anew() {
        assert_eq!(
            measure(&[(3600, Duty::Follower, 100, 0), (5, Duty::Leader, 0, 300)]),
            Some([(98, 300), (100, 300)])
        );
    }
}
