//! The header of a record batch, format version 2: 61 bytes, of which the first 12 are the base offset and the length.
//!
//! This module parses and serializes the header, using Kafka's field names. It rejects only headers that cannot be read
//! at all. The records are parsed in `view` and `record`, and the produce checks are in `validate`.

use ottla_vocabulary::{LeaderEpoch, Offset, ProducerEpoch, ProducerId, Sequence, Timestamp};
use thiserror::Error;

use crate::compression::{Codec, DecompressError};
use crate::record::RecordError;

/// The size of a header. The records follow it.
pub const HEADER_BYTES: usize = 61;
/// The size of the base offset and batch length fields, which the batch length does not include.
pub const PREFIX_BYTES: usize = 12;
/// The only format that Kafka 4 writes.
pub const MAGIC: i8 = 2;

/// The smallest length in any format: a version 0 message without key and value.
const LENGTH_MIN: i32 = 14;

// Field positions. The CRC covers the bytes from ATTRIBUTES on.
pub(crate) const PARTITION_LEADER_EPOCH: usize = 12;
pub(crate) const MAGIC_AT: usize = 16;
pub(crate) const CRC: usize = 17;
pub(crate) const ATTRIBUTES: usize = 21;
const LAST_OFFSET_DELTA: usize = 23;
const BASE_TIMESTAMP: usize = 27;
const MAX_TIMESTAMP: usize = 35;
const PRODUCER_ID: usize = 43;
const PRODUCER_EPOCH: usize = 51;
const BASE_SEQUENCE: usize = 53;
const RECORDS_COUNT: usize = 57;

/// Why a batch cannot be read.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum BatchError {
    /// The batch is incomplete, as at the end of a file or of a fetch response that was cut at its size limit.
    #[error("batch is cut off: {have} bytes of at least {need}")]
    Partial {
        /// The number of bytes available.
        have: usize,
        /// The number of bytes needed to continue, as far as is known.
        need: usize,
    },
    /// The batch length is negative or smaller than a header.
    #[error("batch length {batch_length} is smaller than a header")]
    Length {
        /// The claimed length.
        batch_length: i32,
    },
    /// A message set from before Kafka 0.11 (magic 0 or 1), which only [`crate::stored_batches`] reads.
    #[error("message format version {magic} is not supported since Kafka 4.0")]
    Legacy {
        /// 0 or 1.
        magic: i8,
    },
    /// An unknown format version.
    #[error("unknown message format version {magic}")]
    Magic {
        /// The magic byte.
        magic: i8,
    },
    /// The checksum does not match.
    #[error("batch at offset {base_offset} is corrupt: stored crc {stored:#010x}, computed crc {computed:#010x}")]
    Crc {
        /// The base offset of the batch.
        base_offset: i64,
        /// The checksum in the header.
        stored: u32,
        /// The checksum of the bytes.
        computed: u32,
    },
    /// The attributes name a codec that does not exist.
    #[error("unknown compression codec {id}")]
    Codec {
        /// 5, 6 or 7.
        id: u8,
    },
    /// The records cannot be decompressed, or exceed the caller's limit.
    #[error(transparent)]
    Decompress(#[from] DecompressError),
    /// A record is malformed.
    #[error("record {index} of the batch: {error}")]
    Record {
        /// Its index in the batch.
        index: i32,
        /// The problem with the record.
        error: RecordError,
    },
    /// Bytes remain after the number of records that the header announces.
    #[error("bytes remain after the {count} records that the header counts")]
    Trailing {
        /// The header's count.
        count: i32,
    },
}

/// The source of a batch's timestamps.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum TimestampType {
    /// The producer, for each record.
    #[default]
    CreateTime,
    /// The broker, once for the whole batch, in the header's max timestamp.
    LogAppendTime,
}

/// The attribute bits of a batch. Unassigned bits are preserved.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Attributes(pub i16);

impl Attributes {
    const CODEC: i16 = 0b111;
    const TIMESTAMP_TYPE: i16 = 1 << 3;
    const TRANSACTIONAL: i16 = 1 << 4;
    const CONTROL: i16 = 1 << 5;
    const DELETE_HORIZON: i16 = 1 << 6;

    /// Returns the codec of the records, or an error if it is unknown.
    pub fn codec(self) -> Result<Codec, BatchError> {
        let id = (self.0 & Attributes::CODEC) as u8;
        Codec::from_id(id).ok_or(BatchError::Codec { id })
    }

    /// Returns the source of the timestamps.
    pub fn timestamp_type(self) -> TimestampType {
        if self.0 & Attributes::TIMESTAMP_TYPE == 0 { TimestampType::CreateTime } else { TimestampType::LogAppendTime }
    }

    /// Returns whether the batch is part of a transaction.
    pub fn is_transactional(self) -> bool {
        self.0 & Attributes::TRANSACTIONAL != 0
    }

    /// Returns whether this is a control batch, which brokers write and applications never see.
    pub fn is_control(self) -> bool {
        self.0 & Attributes::CONTROL != 0
    }

    /// Returns whether the base timestamp is the time from which compaction may remove the batch's tombstones and
    /// markers.
    pub fn has_delete_horizon(self) -> bool {
        self.0 & Attributes::DELETE_HORIZON != 0
    }

    /// Returns a copy with this codec.
    #[must_use]
    pub fn with_codec(self, codec: Codec) -> Attributes {
        Attributes(self.0 & !Attributes::CODEC | i16::from(codec.id()))
    }

    /// Returns a copy with this timestamp type.
    #[must_use]
    pub fn with_timestamp_type(self, timestamp_type: TimestampType) -> Attributes {
        self.with(Attributes::TIMESTAMP_TYPE, timestamp_type == TimestampType::LogAppendTime)
    }

    /// Returns a copy with the transactional bit set or cleared.
    #[must_use]
    pub fn with_transactional(self, set: bool) -> Attributes {
        self.with(Attributes::TRANSACTIONAL, set)
    }

    /// Returns a copy with the control bit set or cleared.
    #[must_use]
    pub fn with_control(self, set: bool) -> Attributes {
        self.with(Attributes::CONTROL, set)
    }

    /// Returns a copy with the delete-horizon bit set or cleared.
    #[must_use]
    pub fn with_delete_horizon(self, set: bool) -> Attributes {
        self.with(Attributes::DELETE_HORIZON, set)
    }

    fn with(self, bit: i16, set: bool) -> Attributes {
        Attributes(if set { self.0 | bit } else { self.0 & !bit })
    }
}

/// The fields of a batch header.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BatchHeader {
    /// The offset of the first record. It is preserved when compaction removes that record.
    pub base_offset: Offset,
    /// The number of bytes after the first [`PREFIX_BYTES`]. It is never negative.
    pub batch_length: i32,
    /// The epoch of the leader that appended the batch.
    pub partition_leader_epoch: LeaderEpoch,
    /// CRC-32C from the attributes to the end.
    pub crc: u32,
    /// Codec, timestamp type and flags.
    pub attributes: Attributes,
    /// The offset of the last record minus the base offset. It is preserved when compaction removes that record.
    pub last_offset_delta: i32,
    /// The base of the records' timestamp deltas. It may also be the delete horizon.
    pub base_timestamp: Timestamp,
    /// The largest timestamp, or the append time.
    pub max_timestamp: Timestamp,
    /// The idempotent producer, or none.
    pub producer_id: ProducerId,
    /// Its epoch, or none.
    pub producer_epoch: ProducerEpoch,
    /// Sequence of the first record, or none.
    pub base_sequence: Sequence,
    /// The number of records. After compaction there may be fewer records than offsets.
    pub records_count: i32,
}

impl BatchHeader {
    /// Parses the header at the start of `bytes`. The records need not be present.
    pub fn parse(bytes: &[u8]) -> Result<BatchHeader, BatchError> {
        let Some(header) = bytes.first_chunk::<HEADER_BYTES>() else {
            return Err(cut_header(bytes));
        };
        let batch_length = i32_at(header, 8);
        check_start(batch_length, header[MAGIC_AT])?;
        if batch_length < (HEADER_BYTES - PREFIX_BYTES) as i32 {
            return Err(BatchError::Length { batch_length });
        }
        Ok(BatchHeader {
            base_offset: Offset(i64_at(header, 0)),
            batch_length,
            partition_leader_epoch: LeaderEpoch(i32_at(header, PARTITION_LEADER_EPOCH)),
            crc: i32_at(header, CRC) as u32,
            attributes: Attributes(i16_at(header, ATTRIBUTES)),
            last_offset_delta: i32_at(header, LAST_OFFSET_DELTA),
            base_timestamp: Timestamp(i64_at(header, BASE_TIMESTAMP)),
            max_timestamp: Timestamp(i64_at(header, MAX_TIMESTAMP)),
            producer_id: ProducerId(i64_at(header, PRODUCER_ID)),
            producer_epoch: ProducerEpoch(i16_at(header, PRODUCER_EPOCH)),
            base_sequence: Sequence(i32_at(header, BASE_SEQUENCE)),
            records_count: i32_at(header, RECORDS_COUNT),
        })
    }

    /// Serializes the header with its current `crc`.
    pub fn to_bytes(&self) -> [u8; HEADER_BYTES] {
        let mut out = [0; HEADER_BYTES];
        out[..8].copy_from_slice(&self.base_offset.0.to_be_bytes());
        out[8..PARTITION_LEADER_EPOCH].copy_from_slice(&self.batch_length.to_be_bytes());
        out[PARTITION_LEADER_EPOCH..MAGIC_AT].copy_from_slice(&self.partition_leader_epoch.0.to_be_bytes());
        out[MAGIC_AT] = MAGIC as u8;
        out[CRC..ATTRIBUTES].copy_from_slice(&self.crc.to_be_bytes());
        out[ATTRIBUTES..LAST_OFFSET_DELTA].copy_from_slice(&self.attributes.0.to_be_bytes());
        out[LAST_OFFSET_DELTA..BASE_TIMESTAMP].copy_from_slice(&self.last_offset_delta.to_be_bytes());
        out[BASE_TIMESTAMP..MAX_TIMESTAMP].copy_from_slice(&self.base_timestamp.0.to_be_bytes());
        out[MAX_TIMESTAMP..PRODUCER_ID].copy_from_slice(&self.max_timestamp.0.to_be_bytes());
        out[PRODUCER_ID..PRODUCER_EPOCH].copy_from_slice(&self.producer_id.0.to_be_bytes());
        out[PRODUCER_EPOCH..BASE_SEQUENCE].copy_from_slice(&self.producer_epoch.0.to_be_bytes());
        out[BASE_SEQUENCE..RECORDS_COUNT].copy_from_slice(&self.base_sequence.0.to_be_bytes());
        out[RECORDS_COUNT..].copy_from_slice(&self.records_count.to_be_bytes());
        out
    }

    /// Computes and stores the checksum of this header and these records.
    pub fn seal(&mut self, records: &[u8]) {
        self.crc = crate::crc::crc32c_of_two(&self.to_bytes()[ATTRIBUTES..], records);
    }

    /// Returns the size of the whole batch, including the header.
    pub fn batch_bytes(&self) -> usize {
        PREFIX_BYTES + self.batch_length as usize
    }

    /// Returns the offset of the last record that the batch originally contained.
    pub fn last_offset(&self) -> Offset {
        Offset(self.base_offset.0.saturating_add(i64::from(self.last_offset_delta)))
    }

    /// Returns the first offset after the batch.
    pub fn next_offset(&self) -> Offset {
        Offset(self.last_offset().0.saturating_add(1))
    }

    /// Returns the sequence of the last record, or [`Sequence::NONE`].
    pub fn last_sequence(&self) -> Sequence {
        let inside = self.base_sequence != Sequence::NONE && self.last_offset_delta >= 0;
        if inside { self.base_sequence.plus(self.last_offset_delta) } else { Sequence::NONE }
    }

    /// Returns whether an idempotent or transactional producer wrote the batch.
    pub fn has_producer_id(&self) -> bool {
        self.producer_id.0 > ProducerId::NONE.0
    }

    /// Returns the time from which compaction may remove the batch's tombstones and markers, if one is set.
    pub fn delete_horizon(&self) -> Option<Timestamp> {
        self.attributes.has_delete_horizon().then_some(self.base_timestamp)
    }
}

/// Returns the error for a slice shorter than a header. Garbage and legacy batches can be recognized from the first 17
/// bytes.
fn cut_header(bytes: &[u8]) -> BatchError {
    let partial = BatchError::Partial { have: bytes.len(), need: HEADER_BYTES };
    match bytes.get(MAGIC_AT) {
        Some(magic) => check_start(i32_at(bytes, 8), *magic).err().unwrap_or(partial),
        None => partial,
    }
}

/// Checks the length, which all formats have, and then the format version.
fn check_start(batch_length: i32, magic: u8) -> Result<(), BatchError> {
    if batch_length < LENGTH_MIN {
        return Err(BatchError::Length { batch_length });
    }
    match magic as i8 {
        MAGIC => Ok(()),
        magic @ (0 | 1) => Err(BatchError::Legacy { magic }),
        magic => Err(BatchError::Magic { magic }),
    }
}

fn i16_at(bytes: &[u8], at: usize) -> i16 {
    i16::from_be_bytes(array_at(bytes, at))
}

fn i32_at(bytes: &[u8], at: usize) -> i32 {
    i32::from_be_bytes(array_at(bytes, at))
}

fn i64_at(bytes: &[u8], at: usize) -> i64 {
    i64::from_be_bytes(array_at(bytes, at))
}

fn array_at<const N: usize>(bytes: &[u8], at: usize) -> [u8; N] {
    *bytes[at..].first_chunk().expect("the caller holds a whole header")
}
