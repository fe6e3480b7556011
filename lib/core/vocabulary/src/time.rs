//! A broker's two clocks: the monotonic clock for sessions and timeouts, and the wall clock for record timestamps. A
//! core receives both as arguments and never reads them itself.

pub use core::time::Duration;

/// A point on the monotonic clock, in nanoseconds since an origin that only the shell knows.
///
/// Sessions, elections and timeouts use it, so a jump of the wall clock does not expire them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Instant {
    /// Nanoseconds since the shell's start.
    pub nanos: u64,
}

impl Instant {
    /// Returns the instant this many milliseconds after the origin.
    pub const fn from_millis(millis: u64) -> Instant {
        Instant { nanos: millis * 1_000_000 }
    }

    /// Returns the whole milliseconds since the origin.
    pub const fn as_millis(self) -> u64 {
        self.nanos / 1_000_000
    }

    /// Returns the time elapsed since `earlier`, or zero if `earlier` is later.
    pub const fn since(self, earlier: Instant) -> Duration {
        Duration::from_nanos(self.nanos.saturating_sub(earlier.nanos))
    }
}

impl core::ops::Add<Duration> for Instant {
    type Output = Instant;

    /// Saturates at the clock's maximum, 584 years after the origin, which serves as "never".
    fn add(self, wait: Duration) -> Instant {
        let wait = u64::try_from(wait.as_nanos()).unwrap_or(u64::MAX);
        Instant { nanos: self.nanos.saturating_add(wait) }
    }
}

/// A wall-clock time in milliseconds since 1970-01-01 UTC, as records carry it. Kafka writes "none" as −1.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Timestamp(pub i64);

impl Timestamp {
    /// Kafka's "no timestamp".
    pub const NONE: Timestamp = Timestamp(-1);
}

/// Both clocks, read together by the shell for one event.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Now {
    /// The monotonic clock.
    pub instant: Instant,
    /// The wall clock.
    pub wall: Timestamp,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_wait_without_end_saturates() {
        let never = Instant::from_millis(5) + Duration::MAX;
        assert_eq!(never.nanos, u64::MAX);
        assert_eq!(Instant::from_millis(5).since(never), Duration::ZERO);
    }
}
