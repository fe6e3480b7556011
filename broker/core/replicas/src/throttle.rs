//! Limits the rate of replication, so that moving partitions does not slow down clients (KIP-73).
//!
//! Copied bytes are a debt that shrinks at the configured rate. Copying pauses while there is too much debt.

use std::sync::atomic::{AtomicU64, Ordering};

use ottla_vocabulary::{Duration, Instant};
use ottla_waiting::{Lock, ranks};

/// Copying may be this far ahead of its rate. Otherwise timers and round trips would keep it below the rate.
const BURST: Duration = Duration::from_millis(50);

/// The smallest step, as a time at the rate. Smaller ones would mostly cost requests.
const STEP_MIN: Duration = Duration::from_millis(4);

/// Older debt is forgiven, as at the end of Kafka's quota window. In-sync replicas are charged but never paused, so their
/// peaks would otherwise stop all other copying for hours.
const MEMORY: Duration = Duration::from_secs(11);
/// The debt that is never forgiven, so that large batches cannot outrun a low rate.
const REMEMBERED_BYTES_MIN: u64 = 16 << 20;

/// The throttles that Kafka's configuration keys control.
#[derive(Debug, Default)]
pub(crate) struct Throttles {
    /// Limits what this broker sends to followers.
    pub(crate) leader: Throttle,
    /// Limits what it fetches from leaders.
    pub(crate) follower: Throttle,
}

/// A rate limit.
#[derive(Debug)]
pub(crate) struct Throttle {
    /// Bytes per second; `i64::MAX` or more means unlimited.
    rate: AtomicU64,
    bytes: AtomicU64,
    debt: Lock<Debt>,
}

/// The bytes copied in excess of the rate, as of some time.
#[derive(Clone, Copy, Debug, Default)]
struct Debt {
    bytes: u64,
    at: Instant,
}

impl Default for Throttle {
    fn default() -> Throttle {
        let debt = Lock::new(ranks::TABLE, Debt::default());
        Throttle { rate: AtomicU64::new(u64::MAX), bytes: AtomicU64::new(0), debt }
    }
}

impl Throttle {
    /// Returns how long copying must pause, if it must.
    pub(crate) fn pause(&self, now: Instant) -> Option<Duration> {
        let rate = self.rate()?;
        let excess = self.debt.with(|debt| debt.left(rate, now)).saturating_sub(bytes_in(BURST, rate));
        let millis = excess.saturating_mul(1000).checked_div(rate).unwrap_or(u64::MAX);
        (0 < excess).then(|| Duration::from_millis(millis.saturating_add(1)))
    }

    /// Notes that bytes were copied.
    pub(crate) fn on_copied(&self, bytes: u64, now: Instant) {
        if bytes == 0 {
            return;
        }
        self.bytes.fetch_add(bytes, Ordering::Relaxed);
        if let Some(rate) = self.rate() {
            let carried_max = bytes_in(MEMORY, rate).max(REMEMBERED_BYTES_MIN);
            let add = |debt: &Debt| Debt {
                bytes: debt.left(rate, now).min(carried_max).saturating_add(bytes),
                at: now.max(debt.at),
            };
            self.debt.with(|debt| *debt = add(debt));
        }
    }

    /// Returns the bytes that were copied since startup.
    pub(crate) fn bytes(&self) -> u64 {
        self.bytes.load(Ordering::Relaxed)
    }

    /// Returns the most that the next step should copy. Steps are small while the rate holds copying back, because produces
    /// wait for the thread that copies. A long link or a slow disk leaves some of the burst unused, and so gets larger steps.
    pub(crate) fn step_bytes(&self, now: Instant) -> u64 {
        self.rate().map_or(u64::MAX, |rate| {
            let unused = bytes_in(BURST, rate).saturating_sub(self.debt.with(|debt| debt.left(rate, now)));
            (2 * unused).max(bytes_in(STEP_MIN, rate))
        })
    }

    /// Returns whether copying is ahead of its rate.
    pub(crate) fn is_ahead(&self, now: Instant) -> bool {
        self.rate().is_some_and(|rate| 0 < self.debt.with(|debt| debt.left(rate, now)))
    }

    /// Returns the bytes per second, unless they are unlimited.
    pub(crate) fn rate(&self) -> Option<u64> {
        Some(self.rate.load(Ordering::Relaxed)).filter(|rate| *rate < i64::MAX as u64)
    }

    pub(crate) fn set_rate(&self, rate: u64) {
        self.rate.store(rate, Ordering::Relaxed);
    }
}

impl Debt {
    fn left(&self, rate: u64, now: Instant) -> u64 {
        self.bytes.saturating_sub(bytes_in(now.since(self.at), rate))
    }
}

/// Returns the bytes that a rate allows in some time.
fn bytes_in(time: Duration, rate: u64) -> u64 {
    u64::try_from(time.as_nanos().saturating_mul(rate.into()) / 1_000_000_000).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn copied_bytes_are_paid_off_over_time() {
        let (throttle, at) = (Throttle::default(), Instant::from_millis);
        throttle.on_copied(u64::MAX, at(0));
        assert_eq!(throttle.pause(at(0)), None, "without a rate there is no debt");
        throttle.set_rate(1000);
        assert_eq!(throttle.pause(at(5)), None);
        throttle.on_copied(3000, at(10));
        throttle.on_copied(1000, at(1010));
        assert_eq!(throttle.pause(at(3900)), Some(Duration::from_millis(61)));
        assert_eq!(throttle.pause(at(3960)), None);
        throttle.on_copied(1 << 40, at(5000));
        throttle.set_rate(1 << 40);
        assert_eq!(throttle.pause(at(6000)), None, "another rate holds at once");
        throttle.set_rate(0);
        throttle.on_copied(1, at(6000));
        assert!(throttle.pause(at(1 << 40)).is_some(), "a rate of 0 stops everything");
    }

    #[test]
    fn steps_shorter_than_a_millisecond_pay_too() {
        let throttle = Throttle::default();
        throttle.set_rate(1_000_000);
        (0..10_000).for_each(|step| throttle.on_copied(100, Instant { nanos: step * 100_000 }));
        assert_eq!(throttle.pause(Instant::from_millis(1000)), None);
    }

    #[test]
    fn steps_are_small_on_a_short_link_and_reach_the_rate_on_a_long_one() {
        for (round_trip_ms, step_max) in [(1, 250_000), (10, 700_000), (40, 3_000_000)] {
            let (throttle, mut now, mut last) = (Throttle::default(), Instant::from_millis(0), 0);
            throttle.set_rate(50_000_000);
            while now < Instant::from_millis(10_000) {
                last = throttle.step_bytes(now);
                throttle.on_copied(last, now);
                now = now + Duration::from_millis(round_trip_ms);
                now = now + throttle.pause(now).unwrap_or_default();
            }
            assert!(last <= step_max, "{last} bytes a step at {round_trip_ms} ms");
            assert!((490..=510).contains(&(throttle.bytes() / 1_000_000)), "{} bytes", throttle.bytes());
        }
    }

    #[test]
    fn a_long_peak_of_in_sync_replicas_is_soon_forgotten() {
        let throttle = Throttles::default().leader;
        throttle.set_rate(10 << 20);
        (0..3600).for_each(|second| throttle.on_copied(50 << 20, Instant::from_millis(second * 1000)));
        assert!(throttle.pause(Instant::from_millis(3_605_000)).is_some());
        assert_eq!(throttle.pause(Instant::from_millis(3_630_000)), None);
    }
}
