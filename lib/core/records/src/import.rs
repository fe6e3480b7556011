//! Imports: produced batches that keep their offsets and timestamps. Only topics with `ottla.import=true` accept them.
//!
//! An import has an attribute bit that Kafka does not assign, and names the log end that it follows: the end of the
//! batch before it. The broker rejects it while the log ends earlier, so a lost batch never turns into a gap. That
//! offset travels as its complement in the producer id, which is therefore negative. Neither mark is stored.

use ottla_vocabulary::{LeaderEpoch, Offset, ProducerEpoch, ProducerId, Sequence, Timestamp};

use crate::batch::{Attributes, BatchHeader, HEADER_BYTES, PREFIX_BYTES};

/// The highest log end that an import can cause. A million records per second reach it after nine years, and sums of
/// offsets over many partitions stay within 64 bits.
pub const END_MAX: Offset = Offset(1 << 48);

/// The attribute bit of an import. Kafka assigns bits from the other end.
const MARK: i16 = 1 << 14;

/// Encodes a batch as an import for a log that has reached `follows`. Removes its producer and its transaction.
pub fn encode(header: &BatchHeader, records: &[u8], follows: Offset) -> Vec<u8> {
    let mut header = stored(header);
    header.attributes.0 |= MARK;
    header.producer_id = ProducerId(!follows.0);
    header.seal(records);
    [&header.to_bytes(), records].concat()
}

/// Encodes an import without records that moves the end of a log from `follows` to the higher offset `end`.
pub fn encode_end(end: Offset, follows: Offset) -> Vec<u8> {
    encode(&empty(Offset(end.0.saturating_sub(1)), 0), &[], follows)
}

/// Returns the log end that an import follows, or `None` if the batch is not an import.
pub fn follows(header: &BatchHeader) -> Option<Offset> {
    (header.attributes.0 & MARK != 0 && !header.has_producer_id()).then_some(Offset(!header.producer_id.0))
}

/// Returns a complete batch without records, like those that compaction leaves.
pub fn empty(base_offset: Offset, last_offset_delta: i32) -> BatchHeader {
    let mut header = BatchHeader {
        base_offset,
        batch_length: (HEADER_BYTES - PREFIX_BYTES) as i32,
        partition_leader_epoch: LeaderEpoch::NONE,
        crc: 0,
        attributes: Attributes::default(),
        last_offset_delta,
        base_timestamp: Timestamp::NONE,
        max_timestamp: Timestamp::NONE,
        producer_id: ProducerId::NONE,
        producer_epoch: ProducerEpoch::NONE,
        base_sequence: Sequence::NONE,
        records_count: 0,
    };
    header.seal(&[]);
    header
}

/// Returns the header with which an import is stored, without a valid checksum. The delete horizon is removed, because
/// readers of this log have not had the time to see the tombstones.
pub(crate) fn stored(header: &BatchHeader) -> BatchHeader {
    BatchHeader {
        attributes: Attributes(header.attributes.0 & !MARK).with_transactional(false).with_delete_horizon(false),
        producer_id: ProducerId::NONE,
        producer_epoch: ProducerEpoch::NONE,
        base_sequence: Sequence::NONE,
        ..*header
    }
}
