//! Remembers the producers whose first batch for a partition was refused, so that their second cannot overtake it.
//!
//! A log accepts any sequence from a producer that it does not know, because it may have forgotten it (KIP-360). If a
//! partition becomes writable between two batches in flight, it would append the second and then refuse the first for
//! good (KAFKA-15591). Kafka 4.5 demands sequence 0 only while a log is empty, which protects only its first producer.

use std::collections::{BTreeMap, VecDeque};

use ottla_records::BatchHeader;
use ottla_vocabulary::{Duration, Instant, PartitionIndex, ProducerEpoch, ProducerId, Sequence};
use ottla_waiting::{Lock, ranks};

/// How long a refusal counts: the default of `delivery.timeout.ms`, after which the producer has given up.
const REMEMBERED: Duration = Duration::from_secs(120);

/// The number of refusals that are kept, in a few megabytes. The next batch follows within a round trip.
const REFUSALS_MAX: usize = 32_768;

/// A producer's batch with sequence 0. It names no topic, because the broker may not know the topic yet.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct OpeningBatch(ProducerId, ProducerEpoch, PartitionIndex);

/// The opening batches that this broker has refused, and that their producers will send again.
#[derive(Debug)]
pub struct RefusedOpenings(Lock<Refusals>);

#[derive(Debug, Default)]
struct Refusals {
    times: BTreeMap<OpeningBatch, Instant>,
    /// The keys of `times`, the oldest first.
    order: VecDeque<OpeningBatch>,
}

impl OpeningBatch {
    /// Returns `None` unless the batch is a producer's first for its partition.
    pub fn of(header: &BatchHeader, index: PartitionIndex) -> Option<OpeningBatch> {
        (header.has_producer_id() && header.base_sequence == Sequence(0)).then_some(OpeningBatch(
            header.producer_id,
            header.producer_epoch,
            index,
        ))
    }
}

impl RefusedOpenings {
    pub(crate) fn new() -> RefusedOpenings {
        RefusedOpenings(Lock::new(ranks::TABLE, Refusals::default()))
    }

    /// Notes a refusal.
    pub fn insert(&self, batch: OpeningBatch, now: Instant) {
        self.0.with(|Refusals { times, order }| {
            if times.insert(batch, now).is_none() {
                order.push_back(batch);
            }
            if REFUSALS_MAX < order.len()
                && let Some(oldest) = order.pop_front()
            {
                times.remove(&oldest);
            }
        });
    }

    /// Returns whether the batch of a producer that a log does not know would overtake a refused one.
    pub(crate) fn would_overtake(&self, header: &BatchHeader, index: PartitionIndex, now: Instant) -> bool {
        let opening = OpeningBatch(header.producer_id, header.producer_epoch, index);
        header.base_sequence != Sequence(0)
            && self.0.with(|refusals| refusals.times.get(&opening).is_some_and(|at| now < *at + REMEMBERED))
    }
}
