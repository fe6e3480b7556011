//! Sizes a lane's fetches for the distance to its leader. A follower cannot fetch ahead, because a fetch acknowledges
//! everything before its offset. So a partition's rate is at most its fetch size divided by the round trip.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use ottla_config::BrokerConfig;
use ottla_config::broker::sections::ReplicationConfig;
use ottla_vocabulary::Duration;

/// With the default limits, a partition gets at most 16 MiB, and a response twice that.
const FACTOR_MAX: u32 = 16;

/// A full response that takes longer shows a slow link or disk. Larger ones would only come closer to the timeouts.
const FULL_TIME_MAX: Duration = Duration::from_secs(1);

/// The growth of all lanes together, which adds at most 128 MiB to their responses.
const GROWTH_MAX: u32 = 64;

/// A smaller share of the budget would leave a lane too slow to stay in sync.
const SHARE_BYTES_MIN: u64 = 128 << 10;

/// The sum by which the factors of a broker's lanes exceed 1.
#[derive(Debug, Default)]
pub(super) struct Growth(AtomicU32);

/// The factor by which a lane exceeds `replica.fetch.max.bytes`.
#[derive(Debug)]
pub(super) struct FetchSize {
    factor: u32,
    /// The time of the fastest recent response. It falls at once and rises slowly, because a route can become longer.
    round_trip: Duration,
    /// The time spent on responses since one was full, or the factor was lowered.
    underused: Duration,
    growth: Arc<Growth>,
}

impl FetchSize {
    pub(super) fn new(growth: &Arc<Growth>) -> FetchSize {
        FetchSize { factor: 1, round_trip: Duration::MAX, underused: Duration::ZERO, growth: Arc::clone(growth) }
    }

    /// Goes back to the configured size.
    pub(super) fn reset(&mut self) {
        self.resize(1);
    }

    /// Returns the limits for one partition and for the response.
    pub(super) fn limits(&self, replication: &ReplicationConfig) -> (u32, u32) {
        let (partition, response) = (replication.fetch_bytes_max, replication.fetch_response_bytes_max);
        let grown = partition.saturating_mul(self.factor);
        if replication.fetches_grow { (grown, response.max(grown.saturating_mul(2))) } else { (partition, response) }
    }

    /// Returns the most that the memory limit allows for a response.
    pub(super) fn share(&self, config: &BrokerConfig, budget: u64) -> u32 {
        if config.ottla.memory_limit.is_none() || config.values.is_set("replica.fetch.response.max.bytes") {
            return u32::MAX;
        }
        // The table of lanes has one reference, and each running lane another.
        let lanes = (Arc::strong_count(&self.growth) as u64 - 1).max(1);
        u32::try_from((budget / lanes).max(SHARE_BYTES_MIN)).unwrap_or(u32::MAX)
    }

    /// Measures the round trip of a response, without the time for which the leader had no records.
    ///
    /// A burst makes brokers slow, and so looks like a longer route. Larger responses would then delay the lane's other partitions, so
    /// with several partitions the estimate rises by only 1 ms in two seconds.
    pub(super) fn on_round_trip(&mut self, time: Duration, partitions: usize) {
        let rise = time / if partitions == 1 { 16 } else { 2048 };
        self.round_trip = time.min(self.round_trip.saturating_add(rise));
    }

    /// Adapts to a response. The factor stays below the round trip in milliseconds, which suffices for 1 GB/s.
    pub(super) fn on_response(&mut self, elapsed: Duration, is_full: bool) {
        self.underused = if is_full { Duration::ZERO } else { self.underused + elapsed };
        let wanted = if FULL_TIME_MAX < elapsed.max(self.underused) {
            self.underused = Duration::ZERO;
            self.factor / 2
        } else if is_full && 2 * elapsed < FULL_TIME_MAX {
            self.factor * 2
        } else {
            self.factor
        };
        self.resize(u128::from(wanted).min(self.round_trip.as_millis()).clamp(1, FACTOR_MAX.into()) as u32);
    }

    fn resize(&mut self, factor: u32) {
        let grown = |growth: u32| Some(growth + factor - self.factor).filter(|growth| *growth <= GROWTH_MAX);
        if factor != self.factor && self.growth.0.fetch_update(Ordering::Relaxed, Ordering::Relaxed, grown).is_ok() {
            self.factor = factor;
        }
    }
}

impl Drop for FetchSize {
    fn drop(&mut self) {
        self.reset();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the factor after full responses of one mebibyte for each unit of the factor.
    fn factor_after(responses: u32, partitions: usize, round_trip_us: u64, mebibyte_us: u64) -> u32 {
        let mut size = FetchSize::new(&Arc::default());
        size.on_round_trip(Duration::from_micros(50), partitions); // the leader was near at first
        for _ in 0..responses {
            let elapsed = Duration::from_micros(round_trip_us + u64::from(size.factor) * mebibyte_us);
            size.on_round_trip(elapsed, partitions);
            size.on_response(elapsed, true);
        }
        size.factor
    }

    #[test]
    fn fetches_grow_with_the_distance_but_not_on_a_slow_link() {
        for (responses, partitions) in [(100, 1), (10_000, 2)] {
            let settled = |round_trip| factor_after(responses, partitions, round_trip, 500);
            assert_eq!([100, 2000, 10_000, 80_000].map(settled), [1, 3, 16, 16]);
            assert_eq!(factor_after(responses, partitions, 80_000, 900_000), 1);
        }
    }

    #[test]
    fn a_burst_from_a_busy_leader_does_not_delay_other_partitions() {
        assert_eq!(factor_after(100, 2, 100, 30_000), 1);
    }

    #[test]
    fn the_running_lanes_divide_the_budget_unless_the_response_size_is_set() {
        let config = |more: &str| {
            let text = format!(
                "process.roles=broker\nnode.id=1\ncontroller.listener.names=CONTROLLER\n\
                 controller.quorum.bootstrap.servers=127.0.0.1:9093\nottla.memory.limit.bytes=268435456\n{more}"
            );
            BrokerConfig::load(&ottla_config::Properties::parse(&text).unwrap()).unwrap().0
        };
        let growth = Arc::default();
        let lanes = [(); 4].map(|()| FetchSize::new(&growth));
        assert_eq!(lanes[0].share(&config(""), 8 << 20), 2 << 20);
        assert_eq!(lanes[0].share(&config("replica.fetch.response.max.bytes=10485760"), 8 << 20), u32::MAX);
    }

    #[test]
    fn all_lanes_share_one_limit_and_idle_ones_give_their_share_back() {
        let growth = Arc::default();
        let mut lanes: Vec<_> = (0..40).map(|_| FetchSize::new(&growth)).collect();
        let mut factors = |busy: usize| -> Vec<u32> {
            for turn in 0..4000 {
                lanes[turn % 40].on_response(Duration::from_millis(100), turn % 40 < busy);
            }
            lanes.iter().map(|lane| lane.factor).collect()
        };
        assert_eq!(factors(40).iter().sum::<u32>(), 40 + GROWTH_MAX);
        assert_eq!(factors(2)[..3], [16, 16, 1]);
        drop(lanes);
        assert_eq!(growth.0.load(Ordering::Relaxed), 0);
    }
}
