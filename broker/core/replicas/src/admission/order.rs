//! Keeps the second batch of a producer from overtaking a first one that was refused.
//!
//! A log accepts any sequence from a producer that it does not know, because it may have forgotten it (KIP-360). If a
//! partition becomes writable between two batches in flight, it would append the second and then refuse the first for
//! good (KAFKA-15591). Kafka 4.5 demands sequence 0 only while a log is empty, which protects only its first producer.
//!
//! So a broker remembers the first batches that it has refused. It cannot know those that another broker has refused, and
//! may have forgotten its own. No field tells an overtaking batch from that of a forgotten producer, but clients retry in
//! order. In doubt, a partition therefore refuses such a batch once, and the retries begin with the earliest batch.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use ottla_records::BatchHeader;
use ottla_records::crc::{crc32c, crc32c_of_two};
use ottla_vocabulary::{Duration, Instant, PartitionIndex, ProducerEpoch, ProducerId, Sequence, TopicPartition, Uuid};
use ottla_waiting::{Charge, Lock, Usage, ranks};
use ottla_wire::ErrorCode;

use super::{NotWritten, Reason};

/// How long a refusal counts: the default of `delivery.timeout.ms`, after which the producer has given up.
const REMEMBERED: Duration = Duration::from_secs(120);

/// The time after a refusal in which batches that were in flight with the refused one may still arrive.
const IN_FLIGHT: Duration = Duration::from_secs(10);

/// The number of refusals that are kept, in a few megabytes. The next batch follows within a round trip.
const REFUSALS_MAX: usize = 32_768;

/// The memory of one refusal.
const REFUSAL_BYTES: u64 = 100;

/// A producer's batch with sequence 0. Its last field is a checksum of the topic's name or id, whichever the request has.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct OpeningBatch(ProducerId, ProducerEpoch, PartitionIndex, u32);

/// The batches that this broker has refused, and that their producers will send again.
#[derive(Debug)]
pub struct ProducerOrder {
    refusals: Lock<Refusals<Instant>>,
    /// The nanosecond at which the latest refusal expires. From then on, no request takes the lock.
    expiry: AtomicU64,
    /// The doubts about producers, each with the time of its last refusal.
    doubted: Lock<Refusals<(Doubt, Instant)>>,
}

/// The highest sequence that was refused only to have its producer retry.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Doubt(Sequence);

impl Doubt {
    pub(crate) const NONE: Doubt = Doubt(Sequence(0));

    /// Refuses a batch, unless it is its producer's first, or follows the refusal of the same or a later batch.
    pub(crate) fn demand_retry(&mut self, header: &BatchHeader) -> Result<(), NotWritten> {
        let (producer, sequence) = (header.producer_id, header.base_sequence);
        if sequence.0 <= self.0.0 {
            return Ok(());
        }
        self.0 = sequence;
        Err(Reason::MayOvertake.with(format_args!("producer {} before sequence {}", producer.0, sequence.0)))
    }
}

#[derive(Debug)]
struct Refusals<T> {
    entries: BTreeMap<OpeningBatch, T>,
    /// The keys of `entries`, the oldest first.
    order: VecDeque<OpeningBatch>,
    charge: Charge,
}

impl<T> Refusals<T> {
    fn new(usage: &Arc<Usage>) -> Refusals<T> {
        Refusals { entries: BTreeMap::new(), order: VecDeque::new(), charge: usage.charge(0) }
    }

    fn insert(&mut self, batch: OpeningBatch, value: T) {
        if self.entries.insert(batch, value).is_none() {
            self.order.push_back(batch);
        }
        if REFUSALS_MAX < self.order.len()
            && let Some(oldest) = self.order.pop_front()
        {
            self.entries.remove(&oldest);
        }
        self.charge.resize(self.order.len() as u64 * REFUSAL_BYTES);
    }

    fn retain(&mut self, is_recent: impl Fn(&T) -> bool) {
        self.entries.retain(|_, value| is_recent(value));
        self.order.retain(|batch| self.entries.contains_key(batch));
        self.order.shrink_to_fit();
        self.charge.resize(self.order.len() as u64 * REFUSAL_BYTES);
    }
}

impl Refusals<(Doubt, Instant)> {
    /// Returns whether another entry evicts no recent one, whose retry would then be refused again.
    fn has_room(&self, now: Instant) -> bool {
        let oldest = self.order.front().and_then(|oldest| self.entries.get(oldest));
        self.order.len() < REFUSALS_MAX || oldest.is_none_or(|(_, at)| *at + REMEMBERED <= now)
    }
}

impl OpeningBatch {
    /// Returns `None` unless the batch is a producer's first for its partition.
    pub fn of(header: &BatchHeader, name: &str, id: Uuid, index: PartitionIndex) -> Option<OpeningBatch> {
        (header.has_producer_id() && header.base_sequence == Sequence(0)).then(|| {
            OpeningBatch(header.producer_id, header.producer_epoch, index, crc32c_of_two(name.as_bytes(), &id.0))
        })
    }
}

impl ProducerOrder {
    pub(crate) fn new(usage: &Arc<Usage>) -> ProducerOrder {
        ProducerOrder {
            refusals: Lock::new(ranks::TABLE, Refusals::new(usage)),
            expiry: AtomicU64::new(0),
            doubted: Lock::new(ranks::TABLE, Refusals::new(usage)),
        }
    }

    /// Records whether an opening batch was refused.
    pub fn on_outcome(&self, batch: OpeningBatch, refusal: Option<&NotWritten>, now: Instant) {
        let Some(&NotWritten { reason, code, .. }) = refusal else { return self.remove(batch, now) };
        // A producer splits a batch that is too large, and sends the parts.
        let is_retried = code.is_retriable() || code == ErrorCode::MessageTooLarge;
        // A flood of producers without memory would displace all others, so their partition keeps them in order.
        if is_retried && reason != Reason::ProducerMemory {
            self.insert(batch, now);
        }
    }

    /// Notes a refusal.
    fn insert(&self, batch: OpeningBatch, now: Instant) {
        self.expiry.fetch_max((now + REMEMBERED).nanos, Ordering::AcqRel);
        self.refusals.with(|refusals| refusals.insert(batch, now));
    }

    /// Forgets the refusal of a batch that has been appended after all.
    fn remove(&self, batch: OpeningBatch, now: Instant) {
        if self.has_recent_refusal(now) {
            self.refusals.with(|refusals| refusals.entries.remove(&batch));
        }
    }

    /// Returns whether the batch of a producer that a log does not know would overtake a refused one. That may be of any topic,
    /// because the broker may not have known the topic then.
    pub fn would_overtake(&self, header: &BatchHeader, index: PartitionIndex, now: Instant) -> bool {
        let of_topic = |checksum| OpeningBatch(header.producer_id, header.producer_epoch, index, checksum);
        let is_refused = |refusals: &mut Refusals<Instant>| {
            refusals.entries.range(of_topic(0)..=of_topic(u32::MAX)).any(|(_, at)| now < *at + REMEMBERED)
        };
        header.base_sequence != Sequence(0) && self.has_recent_refusal(now) && self.refusals.with(is_refused)
    }

    /// Doubts a producer for [`REMEMBERED`] from `since`. Accepts its batch if the table is full.
    pub(crate) fn demand_retry(
        &self,
        header: &BatchHeader,
        partition: &TopicPartition,
        since: Instant,
        now: Instant,
    ) -> Result<(), NotWritten> {
        let doubt_ends = since + REMEMBERED;
        let checksum = crc32c(partition.topic.as_str().as_bytes());
        let opening = OpeningBatch(header.producer_id, header.producer_epoch, partition.partition, checksum);
        if header.base_sequence.0 <= 0 || doubt_ends + IN_FLIGHT <= now {
            return Ok(());
        }
        self.doubted.with(|doubted| {
            let mut doubt = match doubted.entries.get(&opening) {
                Some((doubt, _)) => *doubt,
                None if now < doubt_ends && doubted.has_room(now) => Doubt::NONE,
                None => return Ok(()),
            };
            doubt.demand_retry(header).inspect_err(|_| doubted.insert(opening, (doubt, now)))
        })
    }

    /// Frees the memory of the refusals that no longer count.
    pub(crate) fn expire(&self, now: Instant) {
        self.refusals.with(|refusals| refusals.retain(|at| now < *at + REMEMBERED));
        self.doubted.with(|doubted| doubted.retain(|(_, at)| now < *at + REMEMBERED + IN_FLIGHT));
    }

    fn has_recent_refusal(&self, now: Instant) -> bool {
        now.nanos < self.expiry.load(Ordering::Acquire)
    }
}

#[cfg(test)]
mod tests {
    use ottla_records::{BatchBuilder, BatchOptions};
    use ottla_vocabulary::{Timestamp, TopicName};

    use super::*;

    #[test]
    fn a_full_table_has_room_only_when_its_oldest_entry_has_expired() {
        let (mut doubted, now) = (Refusals::<(Doubt, Instant)>::new(&Arc::default()), Instant::default());
        for id in (0..).take(REFUSALS_MAX) {
            assert!(doubted.has_room(now));
            doubted.insert(OpeningBatch(ProducerId(id), ProducerEpoch(0), PartitionIndex(0), 0), (Doubt::NONE, now));
        }
        assert!(!doubted.has_room(now));
        assert!(doubted.has_room(now + REMEMBERED));
    }

    fn header(producer: i64, sequence: i32) -> BatchHeader {
        let mut builder = BatchBuilder::new(BatchOptions::default());
        builder.push(Timestamp(0), None, None, &[]);
        let plain = BatchHeader::parse(&builder.finish().unwrap()).unwrap();
        BatchHeader {
            producer_id: ProducerId(producer),
            producer_epoch: ProducerEpoch(0),
            base_sequence: Sequence(sequence),
            ..plain
        }
    }

    #[test]
    fn no_batch_overtakes_a_refused_one_when_the_table_of_doubts_is_full() {
        let (order, now) = (ProducerOrder::new(&Arc::default()), Instant::default());
        let partition = TopicPartition::new(TopicName::new("flights").unwrap(), PartitionIndex(0));
        let passes = |producer, sequence| order.demand_retry(&header(producer, sequence), &partition, now, now).is_ok();
        assert!((0..REFUSALS_MAX as i64).all(|producer| !passes(producer, 1)));
        assert!(passes(REFUSALS_MAX as i64, 1), "a doubt about this producer would evict another");
        assert_eq!([2, 0, 1, 2].map(|sequence| passes(0, sequence)), [false, true, true, true]);
    }

    #[test]
    fn a_refusal_ends_when_the_opening_batches_of_all_topics_are_appended() {
        let first = header(7, 0);
        let (refused, index, now) = (ProducerOrder::new(&Arc::default()), PartitionIndex(0), Instant::default());
        let openings = ["a", "b"].map(|topic| OpeningBatch::of(&first, topic, Uuid::ZERO, index).unwrap());
        for opening in openings {
            refused.insert(opening, now);
        }
        let second = BatchHeader { base_sequence: Sequence(1), ..first };
        for (opening, would_overtake) in openings.into_iter().zip([true, false]) {
            refused.remove(opening, now);
            assert_eq!(refused.would_overtake(&second, index, now), would_overtake);
        }
    }
}
