//! Chooses the partition of a record that does not name one.
//!
//! Keys are hashed as by one of the common client libraries, so that each key stays in the partition where they put it.
//! Records without a key stick to one partition until they fill a batch, because spreading them individually would make
//! many small batches.

use ottla_vocabulary::NodeId;

use crate::metadata::Partitions;
use crate::record::NewRecord;

/// The way from a key to a partition. The names are those of librdkafka's setting `partitioner`: with `Random`, records
/// without a key are spread over all partitions, and otherwise they count as having an empty key.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Partitioning {
    /// MurmurHash2: the default of Java, franz-go, KafkaJS and kafka-python.
    #[default]
    Murmur2Random,
    /// MurmurHash2.
    Murmur2,
    /// CRC-32: the default of librdkafka, which also spreads records with an empty key.
    ConsistentRandom,
    /// CRC-32.
    Consistent,
    /// FNV-1a: the default of Sarama.
    Fnv1aRandom,
    /// FNV-1a.
    Fnv1a,
    /// Keys do not count.
    Random,
}

impl Partitioning {
    /// Returns the partition of a key, or `None` if any will do. `partition_count` must not be 0.
    pub fn partition(self, key: Option<&[u8]>, partition_count: usize) -> Option<i32> {
        let (bytes, count) = (key.unwrap_or_default(), partition_count as u32);
        match self {
            Partitioning::Random => None,
            Partitioning::Murmur2Random | Partitioning::Fnv1aRandom if key.is_none() => None,
            Partitioning::ConsistentRandom if bytes.is_empty() => None,
            Partitioning::Murmur2Random | Partitioning::Murmur2 => Some(partition_for_key(bytes, partition_count)),
            Partitioning::ConsistentRandom | Partitioning::Consistent => {
                Some((crc_fast::crc32_iso_hdlc(bytes) % count) as i32)
            }
            Partitioning::Fnv1aRandom | Partitioning::Fnv1a => Some((fnv1a(bytes).unsigned_abs() % count) as i32),
        }
    }
}

/// Chooses partitions, rotating among them for records without a key.
#[derive(Debug)]
pub struct Partitioner {
    pub(crate) partitioning: Partitioning,
    turn: usize,
    /// The partition that records without a key go to now, and their bytes so far.
    batch: Option<(i32, usize)>,
}

impl Partitioner {
    /// Starts the rotation at `turn`, so that producers do not all fill the same partition first.
    pub fn new(turn: usize) -> Partitioner {
        Partitioner { partitioning: Partitioning::default(), turn, batch: None }
    }

    /// Returns the partition of a record. `partitions` must not be empty.
    pub fn choose(&mut self, record: &NewRecord, partitions: &Partitions, batch_bytes_max: usize) -> i32 {
        if let Some(partition) = record.partition {
            return partition;
        }
        if let Some(partition) = self.partitioning.partition(record.key.as_deref(), partitions.len()) {
            return partition;
        }
        let record_bytes = record_bytes(record);
        let (partition, bytes) = match self.batch {
            Some((partition, bytes)) if bytes + record_bytes <= batch_bytes_max => (partition, bytes),
            _ => (self.next(partitions), 0),
        };
        self.batch = Some((partition, bytes + record_bytes));
        partition
    }

    fn next(&mut self, partitions: &Partitions) -> i32 {
        self.turn = self.turn.wrapping_add(1);
        // A partition without a leader would hold up records that could go to any other.
        let led = partitions.iter().filter(|(_, leader)| leader.node != NodeId::NONE);
        let mut usable: Vec<i32> = led.map(|(partition, _)| *partition).collect();
        if usable.is_empty() {
            usable = partitions.keys().copied().collect();
        }
        usable[self.turn % usable.len()]
    }

    /// Lets the next record without a key begin in another partition.
    pub fn end_batch(&mut self) {
        self.batch = None;
    }
}

/// Returns the partition to which Java's default partitioner sends a key. `partition_count` must not be 0.
pub fn partition_for_key(key: &[u8], partition_count: usize) -> i32 {
    (murmur2(key) & i32::MAX) % partition_count as i32
}

/// Estimates the size of a record in a batch.
pub(crate) fn record_bytes(record: &NewRecord) -> usize {
    /// An estimate for the lengths and deltas of a record: above the typical size, below the maximum.
    const FRAME_BYTES: usize = 24;
    let length = |field: &Option<Vec<u8>>| field.as_ref().map_or(0, Vec::len);
    let headers: usize = record.headers.iter().map(|header| header.name.len() + length(&header.value) + 10).sum();
    length(&record.key) + length(&record.value) + headers + FRAME_BYTES
}

/// Computes the 32-bit MurmurHash2 with the seed of Kafka's Java client.
pub fn murmur2(bytes: &[u8]) -> i32 {
    const SEED: u32 = 0x9747_b28c;
    const M: u32 = 0x5bd1_e995;
    const R: u32 = 24;
    let mut hash = SEED ^ bytes.len() as u32;
    let (words, rest) = bytes.as_chunks::<4>();
    for word in words {
        let mut word = u32::from_le_bytes(*word).wrapping_mul(M);
        word ^= word >> R;
        hash = hash.wrapping_mul(M) ^ word.wrapping_mul(M);
    }
    if !rest.is_empty() {
        let word = rest.iter().rev().fold(0, |word, byte| word << 8 | u32::from(*byte));
        hash = (hash ^ word).wrapping_mul(M);
    }
    hash ^= hash >> 13;
    hash = hash.wrapping_mul(M);
    (hash ^ hash >> 15) as i32
}

/// Computes the 32-bit FNV-1a, which Sarama takes as a signed number.
fn fnv1a(bytes: &[u8]) -> i32 {
    bytes.iter().fold(0x811c_9dc5_u32, |hash, byte| (hash ^ u32::from(*byte)).wrapping_mul(0x0100_0193)) as i32
}
