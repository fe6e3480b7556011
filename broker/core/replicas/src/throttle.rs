//! Limits the rate of replication, so that moving partitions does not slow down clients (KIP-73).
//!
//! Copied bytes are a debt that shrinks at the configured rate. Nothing is copied while there is debt.

use std::sync::atomic::{AtomicU64, Ordering};

use ottla_config::BrokerConfig;
use ottla_vocabulary::Instant;
use ottla_waiting::{Lock, ranks};

/// The throttles of a broker.
#[derive(Debug, Default)]
pub(crate) struct Throttles {
    /// Limits what this broker sends to followers.
    pub(crate) leader: Throttle,
    /// Limits what it fetches from leaders.
    pub(crate) follower: Throttle,
    /// Limits what it copies between its own log directories.
    pub(crate) relocation: Throttle,
}

/// A rate limit.
#[derive(Debug)]
pub(crate) struct Throttle {
    /// Bytes per second; `i64::MAX` or more means unlimited.
    rate: AtomicU64,
    debt: Lock<Debt>,
}

/// The bytes copied in excess of the rate, as of some time.
#[derive(Clone, Copy, Debug)]
struct Debt {
    bytes: u64,
    at: Instant,
}

impl Throttles {
    /// Applies the configured rates.
    pub(crate) fn configure(&self, config: &BrokerConfig) {
        let replication = &config.replication;
        self.leader.rate.store(replication.leader_rate_max, Ordering::Relaxed);
        self.follower.rate.store(replication.follower_rate_max, Ordering::Relaxed);
        self.relocation.rate.store(replication.relocation_rate_max, Ordering::Relaxed);
    }
}

impl Default for Throttle {
    fn default() -> Throttle {
        let debt = Debt { bytes: 0, at: Instant::from_millis(0) };
        Throttle { rate: AtomicU64::new(u64::MAX), debt: Lock::new(ranks::TABLE, debt) }
    }
}

impl Throttle {
    /// Returns whether copying must pause.
    pub(crate) fn is_exceeded(&self, now: Instant) -> bool {
        self.rate().is_some_and(|rate| self.debt.with(|debt| 0 < debt.left(rate, now)))
    }

    /// Notes that bytes were copied.
    pub(crate) fn on_copied(&self, bytes: u64, now: Instant) {
        if let Some(rate) = self.rate().filter(|_| 0 < bytes) {
            self.debt.with(|debt| *debt = Debt { bytes: debt.left(rate, now).saturating_add(bytes), at: now });
        }
    }

    fn rate(&self) -> Option<u64> {
        Some(self.rate.load(Ordering::Relaxed)).filter(|rate| *rate < i64::MAX as u64)
    }
}

impl Debt {
    fn left(&self, rate: u64, now: Instant) -> u64 {
        let millis = u64::try_from(now.since(self.at).as_millis()).unwrap_or(u64::MAX);
        self.bytes.saturating_sub(rate.saturating_mul(millis) / 1000)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn copied_bytes_are_paid_off_over_time() {
        let (throttle, at) = (Throttle::default(), Instant::from_millis);
        throttle.on_copied(u64::MAX, at(0));
        assert!(!throttle.is_exceeded(at(0)), "without a rate there is no debt");
        throttle.rate.store(1000, Ordering::Relaxed);
        assert!(!throttle.is_exceeded(at(5)));
        throttle.on_copied(3000, at(10));
        throttle.on_copied(1000, at(1010));
        assert!(throttle.is_exceeded(at(4009)));
        assert!(!throttle.is_exceeded(at(4010)));
        throttle.on_copied(1 << 40, at(5000));
        throttle.rate.store(1 << 40, Ordering::Relaxed);
        assert!(!throttle.is_exceeded(at(6000)), "another rate holds at once");
        throttle.rate.store(0, Ordering::Relaxed);
        throttle.on_copied(1, at(6000));
        assert!(throttle.is_exceeded(at(1 << 40)), "a rate of 0 stops everything");
    }
}
