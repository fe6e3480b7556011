//! The broker's own throttle for replicas that a reassignment adds. It needs no configuration, and ends with the move.
//!
//! One rate limits what the broker sends to such replicas, and separately what it fetches for its own. Replicas that
//! the high watermark waits for are never limited. `rate` adapts the rate to the `latency` of other work, and `credit`
//! exempts the partition's new records, so that every move finishes.

pub(crate) mod credit;
mod latency;
mod rate;

use std::num::NonZeroU64;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use ottla_config::BrokerConfig;
use ottla_vocabulary::Instant;
use ottla_waiting::{Lock, ranks};

use self::latency::Latencies;
use self::rate::{AdaptiveRate, Observation};
use crate::agenda::visit;
use crate::relocations::Relocations;
use crate::table::Table;
use crate::throttle::Throttle;

/// The metrics of replicas that move to, from or within this broker.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct MoveMetrics {
    /// The number of local replicas that are being copied from another broker.
    pub replicas_in: usize,
    /// The number of replicas that are being copied from this broker.
    pub replicas_out: usize,
    /// The bytes received for added replicas since startup.
    pub bytes_in: u64,
    /// The bytes sent to added replicas since startup.
    pub bytes_out: u64,
    /// The bytes per second that are now allowed in each direction.
    pub rate: u64,
    /// How often the rate was halved because the latency of producers, consumers or replication rose.
    pub latency_backoffs: u64,
    /// How often the rate was halved because a replica left an ISR.
    pub isr_backoffs: u64,
    /// The number of replicas that are moving between log directories.
    pub directory_replicas: usize,
    /// The bytes copied between log directories since startup.
    pub directory_bytes: u64,
}

/// The moves of one partition, or of all local ones.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Census {
    /// The local replicas that are being copied.
    pub(crate) incoming: usize,
    /// The replicas that are being copied from here.
    pub(crate) outgoing: usize,
    /// How often an ISR has shrunk since the local replica was created.
    pub(crate) shrinks: usize,
    /// The lowest bound of the reassignments that this broker copies for.
    pub(crate) rate_max: Option<NonZeroU64>,
}

/// The throttle of a broker, and what it adapts to.
#[derive(Debug)]
pub(crate) struct Moves {
    pub(crate) sending: Direction,
    pub(crate) receiving: Direction,
    /// The times from the arrival of a produced batch to its acknowledgement.
    pub(crate) produces: Latencies,
    /// The times that consumers' reads have waited for a disk.
    pub(crate) reads: Latencies,
    /// The times that in-sync followers took to fetch and append records, without the leader's wait for them.
    pub(crate) copies: Latencies,
    /// The metadata of a local partition has changed since the last census.
    is_census_stale: AtomicBool,
    state: Lock<State>,
}

/// The throttle of one direction.
#[derive(Debug, Default)]
pub(crate) struct Direction {
    pub(crate) throttle: Throttle,
    /// All bytes since startup, including the exempt ones.
    bytes: AtomicU64,
}

#[derive(Debug)]
struct State {
    rate: AdaptiveRate,
    census: Census,
    /// The lowest bound of the reassignments that began since the last census did. That census may have missed them.
    new_rate_max: Option<NonZeroU64>,
}

impl Direction {
    /// Counts copied bytes, of which `charged` count against the rate.
    pub(crate) fn on_copied(&self, bytes: u64, charged: u64, now: Instant) {
        self.bytes.fetch_add(bytes, Ordering::Relaxed);
        self.throttle.on_copied(charged, now);
    }
}

impl Moves {
    pub(crate) fn new(config: &BrokerConfig, now: Instant) -> Moves {
        let rate = AdaptiveRate::new(rate_min(config), now);
        let state = Lock::new(ranks::TABLE, State { rate, census: Census::default(), new_rate_max: None });
        let moves = Moves {
            sending: Direction::default(),
            receiving: Direction::default(),
            produces: Latencies::new(),
            reads: Latencies::new(),
            copies: Latencies::new(),
            is_census_stale: AtomicBool::new(true),
            state,
        };
        moves.state.with(|state| moves.publish(state));
        moves
    }

    /// Asks for a new census. Call it after the change.
    pub(crate) fn on_partition_changed(&self) {
        self.is_census_stale.store(true, Ordering::Release);
    }

    /// Applies the bound of a reassignment immediately.
    pub(crate) fn limit(&self, rate_max: NonZeroU64) {
        self.state.with(|state| {
            state.new_rate_max = lowest(state.new_rate_max, Some(rate_max));
            self.publish(state);
        });
    }

    fn publish(&self, state: &State) {
        let bound = lowest(state.census.rate_max, state.new_rate_max);
        let rate = state.rate.get().min(bound.map_or(u64::MAX, NonZeroU64::get));
        self.sending.throttle.set_rate(rate);
        self.receiving.throttle.set_rate(rate);
    }

    /// Adapts the rate to the latencies and the moves since the last call.
    pub(crate) fn adapt(&self, table: &Table, config: &BrokerConfig, now: Instant) {
        let census = self.take_census(table);
        self.state.with(|state| {
            let observation = Observation {
                is_moving: 0 < census.incoming + census.outgoing,
                has_isr_shrunk: state.census.shrinks < census.shrinks,
                latencies: [&self.produces, &self.reads, &self.copies].map(Latencies::take),
                charged: [self.sending.throttle.bytes(), self.receiving.throttle.bytes()],
                rate_min: rate_min(config),
                rate_max: census.rate_max.map_or(u64::MAX, NonZeroU64::get),
            };
            state.rate.adapt(&observation, now);
            state.census = census;
            self.publish(state);
        });
    }

    /// Counts the moves of all local partitions, if any has changed.
    fn take_census(&self, table: &Table) -> Census {
        if !self.is_census_stale.swap(false, Ordering::AcqRel) {
            return self.state.with(|state| state.census);
        }
        self.state.with(|state| state.census.rate_max = lowest(state.census.rate_max, state.new_rate_max.take()));
        let mut all = Census::default();
        visit(table.all(), |partitions| {
            for partition in partitions {
                let one = partition.census();
                all.incoming += one.incoming;
                all.outgoing += one.outgoing;
                all.shrinks += one.shrinks;
                all.rate_max = lowest(all.rate_max, one.rate_max);
            }
        });
        all
    }

    /// Returns the metrics of moves between brokers, and of the relocations within this one.
    pub(crate) fn metrics(&self, relocations: &Relocations) -> MoveMetrics {
        let (census, latency_backoffs, isr_backoffs) =
            self.state.with(|state| (state.census, state.rate.latency_backoffs, state.rate.isr_backoffs));
        MoveMetrics {
            replicas_in: census.incoming,
            replicas_out: census.outgoing,
            bytes_in: self.receiving.bytes.load(Ordering::Relaxed),
            bytes_out: self.sending.bytes.load(Ordering::Relaxed),
            rate: self.sending.throttle.rate().unwrap_or(i64::MAX as u64),
            latency_backoffs,
            isr_backoffs,
            directory_replicas: relocations.all().len(),
            directory_bytes: relocations.throttle.bytes(),
        }
    }
}

fn rate_min(config: &BrokerConfig) -> u64 {
    config.ottla.move_rate_min.map_or(ottla_config::ottla::MOVE_RATE_MIN_DEFAULT, NonZeroU64::get)
}

fn lowest(one: Option<NonZeroU64>, other: Option<NonZeroU64>) -> Option<NonZeroU64> {
    one.into_iter().chain(other).min()
}
