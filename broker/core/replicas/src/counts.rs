//! The counters of topics and of the broker. They are used only for metrics.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};

use ottla_records::validate::{Problem, RecordProblem};
use ottla_records::{BatchError, Refusal};
use ottla_vocabulary::{PartitionIndex, TopicId};
use ottla_waiting::{Histogram, Shards};
use ottla_wire::ErrorCode;

use crate::replicas::Replicas;

/// A counter of a topic's use of tiered storage.
#[derive(Clone, Copy, Debug)]
pub enum RemoteCount {
    /// Attempts to copy a segment.
    Copies,
    /// Bytes of the segments that were copied.
    CopiedBytes,
    /// Failed copies.
    FailedCopies,
    /// Reads of offloaded records.
    Fetches,
    /// The bytes that they returned.
    FetchedBytes,
    /// Failed reads.
    FailedFetches,
    /// Attempts to delete a segment.
    Deletions,
    /// Failed deletions.
    FailedDeletions,
    /// Searches by time that ended without a result.
    ExpiredSearches,
    /// A follower's attempts to continue after the offloaded records.
    Skips,
    /// Failed ones among these.
    FailedSkips,
}

const REMOTE_COUNTS: usize = RemoteCount::FailedSkips as usize + 1;

/// A counter that most topics never use. Requests count once for each of their topics.
#[derive(Clone, Copy, Debug)]
pub enum TopicCount {
    /// Fetches of share groups.
    ShareFetches,
    /// Failed ones among these.
    FailedShareFetches,
    /// Requests with acknowledgements.
    Acknowledgements,
    /// Failed ones among these.
    FailedAcknowledgements,
    /// Records that were converted to the topic's codec.
    Conversions,
}

const TOPIC_COUNTS: usize = TopicCount::Conversions as usize + 1;

/// The cost of the produced batches that were compressed or converted to another codec.
#[derive(Clone, Debug, Default)]
pub struct CodecCosts {
    /// The uncompressed bytes that were read and written.
    pub bytes: Histogram,
    /// The microseconds of the conversions.
    pub conversion_micros: Histogram,
}

/// A counter that is kept only for the whole broker.
#[derive(Clone, Copy, Debug)]
pub enum BrokerCount {
    /// Bytes received from leaders.
    ReplicatedIn,
    /// Bytes sent to followers.
    ReplicatedOut,
    /// Accepted requests to remove replicas from an ISR.
    IsrShrinks,
    /// Replicas that were added to an ISR.
    IsrExpands,
    /// Failed requests to change an ISR.
    FailedIsrUpdates,
    /// Batches with acks=0 that waited for the end of a hold in vain.
    DroppedHeldBatches,
    /// Records without a key for a compacted topic.
    MissingKeys,
    /// Batches with a wrong checksum.
    InvalidCrcs,
    /// Batches with invalid offsets or sequences.
    InvalidOffsets,
}

/// The values of [`BrokerCount`] since startup.
#[derive(Debug, Default)]
pub struct BrokerCounts([AtomicU64; BrokerCount::InvalidOffsets as usize + 1], Shards<CodecCosts>);

impl BrokerCounts {
    /// Returns a current value.
    pub fn get(&self, count: BrokerCount) -> u64 {
        self.0[count as usize].load(Ordering::Relaxed)
    }

    pub(crate) fn add(&self, count: BrokerCount, more: u64) {
        self.0[count as usize].fetch_add(more, Ordering::Relaxed);
    }

    /// Returns the cost of codecs since startup.
    pub fn codec_costs(&self) -> CodecCosts {
        let mut all = CodecCosts::default();
        for costs in self.1.each() {
            all.bytes.merge(&costs.bytes);
            all.conversion_micros.merge(&costs.conversion_micros);
        }
        all
    }

    pub(crate) fn on_codec_used(&self, bytes: u64, conversion_micros: u64) {
        let mut costs = self.1.lock();
        costs.bytes.record(bytes);
        costs.conversion_micros.record(conversion_micros);
    }

    pub(crate) fn on_invalid(&self, refusal: &Refusal) {
        match refusal.problem {
            Problem::Unreadable(BatchError::Crc { .. }) => self.add(BrokerCount::InvalidCrcs, 1),
            Problem::OffsetRange { .. }
            | Problem::Count { .. }
            | Problem::CountAndRange { .. }
            | Problem::Control
            | Problem::Sequence { .. } => self.add(BrokerCount::InvalidOffsets, 1),
            _ => {
                let keyless = refusal.records.iter().filter(|record| record.problem == RecordProblem::NoKey);
                self.add(BrokerCount::MissingKeys, keyless.count() as u64);
            }
        }
    }
}

/// The counters of one topic, or of several, since startup.
pub type TrafficCounts = Traffic<AtomicU64>;

/// The traffic since startup: a snapshot, or else the [counters](TrafficCounts).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Traffic<T = u64> {
    /// Bytes of batches that were appended.
    pub bytes_in: T,
    /// Bytes of batches that were sent to consumers.
    pub bytes_out: T,
    /// Records that were appended.
    pub records_in: T,
    /// Bytes of batches that were too large.
    pub bytes_rejected: T,
    /// Produce requests, counted per partition.
    pub produces: T,
    /// Failed produce requests, counted per partition.
    pub failed_produces: T,
    /// Fetch requests, counted per partition.
    pub fetches: T,
    /// Failed fetch requests, counted per partition.
    pub failed_fetches: T,
    /// The value of each [`RemoteCount`].
    pub remote: [T; REMOTE_COUNTS],
    /// The value of each [`TopicCount`].
    pub rare: [T; TOPIC_COUNTS],
}

impl TrafficCounts {
    pub(crate) fn produced(&self, bytes: u64, records: u64) {
        self.produces.fetch_add(1, Ordering::Relaxed);
        self.bytes_in.fetch_add(bytes, Ordering::Relaxed);
        self.records_in.fetch_add(records, Ordering::Relaxed);
    }

    /// Counts a rejected batch. As in Kafka, some expected errors are no failures.
    pub(crate) fn produce_failed(&self, bytes: u64, code: ErrorCode) {
        self.produces.fetch_add(1, Ordering::Relaxed);
        match code {
            ErrorCode::MessageTooLarge => self.bytes_rejected.fetch_add(bytes, Ordering::Relaxed),
            ErrorCode::UnknownTopicOrPartition
            | ErrorCode::NotLeaderOrFollower
            | ErrorCode::RecordListTooLarge
            | ErrorCode::CorruptMessage
            | ErrorCode::KafkaStorageError => return,
            _ => self.failed_produces.fetch_add(1, Ordering::Relaxed),
        };
    }

    pub(crate) fn fetched(&self, bytes: u64) {
        self.fetches.fetch_add(1, Ordering::Relaxed);
        self.bytes_out.fetch_add(bytes, Ordering::Relaxed);
    }

    /// Counts a fetch with an error. As in Kafka, errors about leaders, offsets and offline disks are no failures.
    pub(crate) fn fetch_failed(&self, code: ErrorCode) {
        self.fetches.fetch_add(1, Ordering::Relaxed);
        if matches!(code, ErrorCode::CorruptMessage | ErrorCode::UnknownServerError) {
            self.failed_fetches.fetch_add(1, Ordering::Relaxed);
        }
    }

    pub(crate) fn add(&self, count: TopicCount, more: u64) {
        self.rare[count as usize].fetch_add(more, Ordering::Relaxed);
    }

    pub(crate) fn add_remote(&self, count: RemoteCount, more: u64) {
        self.remote[count as usize].fetch_add(more, Ordering::Relaxed);
    }

    /// Adds the values of other counters.
    pub(crate) fn absorb(&self, other: Traffic) {
        let add = |count: &AtomicU64, more| count.fetch_add(more, Ordering::Relaxed);
        add(&self.bytes_in, other.bytes_in);
        add(&self.bytes_out, other.bytes_out);
        add(&self.records_in, other.records_in);
        add(&self.bytes_rejected, other.bytes_rejected);
        add(&self.produces, other.produces);
        add(&self.failed_produces, other.failed_produces);
        add(&self.fetches, other.fetches);
        add(&self.failed_fetches, other.failed_fetches);
        for (count, more) in self.remote.iter().zip(other.remote).chain(self.rare.iter().zip(other.rare)) {
            add(count, more);
        }
    }

    /// Returns the current values.
    pub fn read(&self) -> Traffic {
        let get = |count: &AtomicU64| count.load(Ordering::Relaxed);
        Traffic {
            bytes_in: get(&self.bytes_in),
            bytes_out: get(&self.bytes_out),
            records_in: get(&self.records_in),
            bytes_rejected: get(&self.bytes_rejected),
            produces: get(&self.produces),
            failed_produces: get(&self.failed_produces),
            fetches: get(&self.fetches),
            failed_fetches: get(&self.failed_fetches),
            remote: self.remote.each_ref().map(get),
            rare: self.rare.each_ref().map(get),
        }
    }
}

impl Replicas {
    /// Counts a request once for each topic of these partitions.
    pub fn count_topics(&self, count: TopicCount, partitions: impl Iterator<Item = (TopicId, PartitionIndex)>) {
        let topics: BTreeMap<TopicId, PartitionIndex> = partitions.collect();
        for (topic, index) in topics {
            match self.get(topic, index) {
                Ok(partition) => partition.counts.add(count, 1),
                Err(_) => self.other_counts.add(count, 1),
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn codec_costs_include_every_thread() {
        let counts = BrokerCounts::default();
        std::thread::scope(|scope| {
            for _ in 0..3 {
                scope.spawn(|| counts.on_codec_used(100, 7));
            }
        });
        let costs = counts.codec_costs();
        assert_eq!((costs.bytes.count(), costs.bytes.sum, costs.conversion_micros.sum), (3, 300, 21));
    }
}
