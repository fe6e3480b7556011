//! Decides whether the wall clock can be trusted for deleting things by age.
//!
//! A clock that jumps years ahead would empty every topic, here and then on all followers. So time-based deletion
//! pauses for an hour after a jump, which leaves time to correct the clock.

use ottla_vocabulary::{Duration, Instant, Now};

use crate::{Lock, ranks};

/// The largest tolerated jump. Time services correct larger errors only at boot.
const LEAP_MS: i64 = 5 * 60 * 1000;

/// How long time-based deletion pauses after a jump.
const DOUBT: Duration = Duration::from_secs(60 * 60);

/// Watches the wall clock.
#[derive(Debug)]
pub struct WallClock(Lock<Option<Watch>>);

#[derive(Clone, Copy, Debug)]
struct Watch {
    /// The wall-clock time at which the monotonic clock was zero.
    start_ms: i64,
    doubted_until: Instant,
}

impl Default for WallClock {
    fn default() -> WallClock {
        WallClock(Lock::new(ranks::TABLE, None))
    }
}

impl WallClock {
    /// Starts to watch the clock at this time, instead of at the first question.
    pub fn since(now: Now) -> WallClock {
        let clock = WallClock::default();
        clock.is_trusted(now);
        clock
    }

    /// Returns whether records, committed offsets and tokens may be deleted by age. Call it often, so that a jump is noticed.
    pub fn is_trusted(&self, now: Now) -> bool {
        let start_ms = now.wall.0.saturating_sub_unsigned(now.instant.as_millis());
        self.0.with(|watch| {
            let watch = watch.get_or_insert(Watch { start_ms, doubted_until: now.instant });
            let leap = start_ms.saturating_sub(std::mem::replace(&mut watch.start_ms, start_ms));
            if LEAP_MS < leap.saturating_abs() {
                let seconds = leap / 1000;
                tracing::error!(
                    target: "ottla_replicas::wall_clock",
                    seconds,
                    "the wall clock was moved: for an hour nothing is deleted for its age"
                );
                watch.doubted_until = now.instant + DOUBT;
            }
            watch.doubted_until <= now.instant
        })
    }
}

#[cfg(test)]
mod tests {
    use ottla_vocabulary::Timestamp;

    use super::*;

    #[test]
    fn a_clock_that_jumps_is_distrusted_for_an_hour() {
        const HOUR: u64 = 60 * 60 * 1000;
        let clock = WallClock::default();
        let trusts = |millis: u64, ahead: i64| {
            let wall = Timestamp(1_700_000_000_000 + millis as i64 + ahead);
            clock.is_trusted(Now { instant: Instant::from_millis(millis), wall })
        };
        assert!(trusts(5, 0));
        assert!(trusts(1000, 200_000), "it is set right by minutes");
        assert!(!trusts(2000, 1 << 40));
        assert!(!trusts(3000, 1 << 40));
        assert!(!trusts(HOUR, 0), "another leap, back to the truth");
        assert!(!trusts(2 * HOUR - 1, 0));
        assert!(trusts(2 * HOUR, 0));
    }
}
