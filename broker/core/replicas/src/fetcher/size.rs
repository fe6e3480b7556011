//! Sizes a lane's fetches for the distance to its leader. A follower cannot fetch ahead, because a fetch acknowledges
//! everything before its offset. So a partition's rate is at most its fetch size divided by the round trip.

use ottla_config::broker::sections::ReplicationConfig;
use ottla_vocabulary::Duration;

/// With the default limits, a partition gets at most 16 MiB, and a response twice that.
const FACTOR_MAX: u32 = 16;

/// A full response that takes longer shows a slow link or disk. Larger ones would only come closer to the timeouts.
const FULL_TIME_MAX: Duration = Duration::from_secs(1);

/// The factor by which a lane exceeds `replica.fetch.max.bytes`.
#[derive(Clone, Copy, Debug)]
pub(super) struct FetchSize {
    factor: u32,
    /// The time of the fastest response.
    round_trip: Duration,
}

impl FetchSize {
    pub(super) const INITIAL: FetchSize = FetchSize { factor: 1, round_trip: Duration::MAX };

    /// Returns the limits for one partition and for the response.
    pub(super) fn limits(self, config: &ReplicationConfig) -> (u32, u32) {
        let (partition, response) = (config.fetch_bytes_max, config.fetch_response_bytes_max);
        let grown = partition.saturating_mul(self.factor);
        if config.fetches_grow { (grown, response.max(grown.saturating_mul(2))) } else { (partition, response) }
    }

    /// Adapts to a response. The factor stays below the round trip in milliseconds, which suffices for 1 GB/s.
    pub(super) fn on_response(&mut self, elapsed: Duration, is_full: bool) {
        self.round_trip = self.round_trip.min(elapsed);
        let wanted = match is_full {
            true if FULL_TIME_MAX < elapsed => self.factor / 2,
            true if 2 * elapsed < FULL_TIME_MAX => self.factor * 2,
            _ => self.factor,
        };
        self.factor = u128::from(wanted).min(self.round_trip.as_millis()).clamp(1, FACTOR_MAX.into()) as u32;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the factor after full responses of one mebibyte for each unit of the factor.
    fn settled(round_trip_us: u64, mebibyte_us: u64) -> u32 {
        let mut size = FetchSize::INITIAL;
        for _ in 0..20 {
            size.on_response(Duration::from_micros(round_trip_us + u64::from(size.factor) * mebibyte_us), true);
        }
        size.factor
    }

    #[test]
    fn fetches_grow_with_the_distance_but_not_on_a_slow_link() {
        assert_eq!([100, 2000, 10_000, 80_000].map(|round_trip| settled(round_trip, 500)), [1, 2, 10, 16]);
        assert_eq!(settled(80_000, 900_000), 1);
    }
}
