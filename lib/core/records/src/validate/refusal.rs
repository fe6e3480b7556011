//! Why a produced batch is rejected: Kafka's error, the offending records, and the message for the client.

use core::fmt::{self, Display, Write as _};

use ottla_vocabulary::{Offset, ProducerId, Sequence, Timestamp};

use crate::batch::BatchError;
use crate::import::END_MAX;

/// The most records that one refusal lists, so that a million bad records do not cause a million messages. The message
/// still has the total count.
pub const RECORD_REFUSALS_MAX: usize = 1000;
/// The most records that the error message itself lists, as in Kafka.
const RECORDS_IN_MESSAGE_MAX: usize = 3;

/// The Kafka error for a refusal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Rejection {
    /// CORRUPT_MESSAGE (2): the bytes were corrupted in transit; clients retry.
    CorruptMessage,
    /// MESSAGE_TOO_LARGE (10): clients split the batch.
    MessageTooLarge,
    /// INVALID_TIMESTAMP (32).
    InvalidTimestamp,
    /// UNSUPPORTED_COMPRESSION_TYPE (76).
    UnsupportedCompressionType,
    /// INVALID_RECORD (87): retrying cannot help.
    InvalidRecord,
    /// UNKNOWN_SERVER_ERROR (−1): a failure of the broker.
    UnknownServerError,
}

impl Rejection {
    /// Returns the error code.
    pub const fn code(self) -> i16 {
        match self {
            Rejection::CorruptMessage => 2,
            Rejection::MessageTooLarge => 10,
            Rejection::InvalidTimestamp => 32,
            Rejection::UnsupportedCompressionType => 76,
            Rejection::InvalidRecord => 87,
            Rejection::UnknownServerError => -1,
        }
    }
}

/// The details of a rejected batch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Refusal {
    /// The reason.
    pub problem: Problem,
    /// The offending records, if any; at most [`RECORD_REFUSALS_MAX`].
    pub records: Vec<RecordRefusal>,
}

/// Why a partition's batch was rejected.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Problem {
    /// There is no complete batch.
    NoBatch {
        /// The request's version.
        produce_version: i16,
    },
    /// There is more than one batch.
    ManyBatches {
        /// The request's version.
        produce_version: i16,
    },
    /// The batch is not in format version 2.
    Magic {
        /// The request's version.
        produce_version: i16,
    },
    /// The batch cannot be parsed.
    Unreadable(BatchError),
    /// Zstandard in a version of Produce from before Kafka 2.1.
    ZstdTooEarly {
        /// The request's version.
        produce_version: i16,
    },
    /// LZ4 with linked blocks, which Java consumers reject.
    LinkedBlocks,
    /// The base offset is not 0.
    BaseOffset {
        /// The base offset.
        base_offset: Offset,
    },
    /// The batch exceeds `max.message.bytes`.
    TooLarge {
        /// The batch's size.
        bytes: usize,
        /// The limit.
        bytes_max: i32,
    },
    /// The last offset is before the first.
    OffsetRange {
        /// The value in the header.
        last_offset_delta: i32,
    },
    /// The offsets of an import are negative, reversed or too high.
    ImportRange {
        /// The value in the header.
        base_offset: Offset,
        /// The value in the header.
        last_offset_delta: i32,
    },
    /// The record count is zero or negative.
    Count {
        /// The value in the header.
        records_count: i32,
    },
    /// The record count does not match the offset range.
    CountAndRange {
        /// The value in the header.
        last_offset_delta: i32,
        /// The value in the header.
        records_count: i32,
    },
    /// The record offsets are not consecutive.
    OffsetGap {
        /// The index of the first offending record.
        index: i32,
    },
    /// A control batch, which only brokers may write.
    Control,
    /// A producer id without a sequence.
    Sequence {
        /// The value in the header.
        base_sequence: Sequence,
        /// The producer.
        producer_id: ProducerId,
    },
    /// Some records are invalid; see [`Refusal::records`].
    Records {
        /// The number of invalid records, including those not listed.
        count: usize,
    },
    /// The batch could not be recompressed with the topic's codec.
    Rebuild {
        /// The codec's error message.
        what: String,
    },
}

/// A rejected record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RecordRefusal {
    /// Its index in the batch.
    pub index: i32,
    /// The reason.
    pub problem: RecordProblem,
}

/// Why a record was rejected.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RecordProblem {
    /// The record has no key, and the topic is compacted.
    NoKey,
    /// The timestamp is too old or too far in the future.
    TimestampRange {
        /// The record's timestamp.
        timestamp: Timestamp,
        /// The record's offset as the producer numbered it.
        offset: Offset,
        /// The earliest allowed timestamp.
        earliest: Timestamp,
        /// The latest allowed timestamp.
        latest: Timestamp,
    },
    /// The timestamp type is LogAppendTime, which only a broker may set.
    TimestampType,
}

impl From<Problem> for Refusal {
    fn from(problem: Problem) -> Refusal {
        Refusal { problem, records: Vec::new() }
    }
}

impl Refusal {
    pub(super) fn of_records(records: Vec<RecordRefusal>, count: usize) -> Refusal {
        Refusal { problem: Problem::Records { count }, records }
    }

    /// Returns the Kafka error.
    pub fn rejection(&self) -> Rejection {
        match &self.problem {
            Problem::Unreadable(error) => unreadable(error),
            Problem::ZstdTooEarly { .. } => Rejection::UnsupportedCompressionType,
            Problem::TooLarge { .. } => Rejection::MessageTooLarge,
            Problem::Rebuild { .. } => Rejection::UnknownServerError,
            Problem::Records { .. } => {
                let of_time = |record: &RecordRefusal| !matches!(record.problem, RecordProblem::NoKey);
                if self.records.iter().any(of_time) { Rejection::InvalidTimestamp } else { Rejection::InvalidRecord }
            }
            Problem::NoBatch { .. }
            | Problem::ManyBatches { .. }
            | Problem::Magic { .. }
            | Problem::OffsetGap { .. }
            | Problem::LinkedBlocks
            | Problem::BaseOffset { .. }
            | Problem::OffsetRange { .. }
            | Problem::ImportRange { .. }
            | Problem::Count { .. }
            | Problem::CountAndRange { .. }
            | Problem::Control
            | Problem::Sequence { .. } => Rejection::InvalidRecord,
        }
    }

    /// Returns the `error_message` of the partition's response, in Kafka's wording.
    pub fn message(&self, partition: &dyn Display) -> String {
        match &self.problem {
            Problem::Records { .. } if self.rejection() == Rejection::InvalidTimestamp => {
                "One or more records have been rejected due to invalid timestamp".to_owned()
            }
            Problem::Records { count } => self.summary(*count, partition),
            Problem::NoBatch { produce_version } => {
                format!(
                    "Produce requests with version {produce_version} must have at least one record batch per partition"
                )
            }
            Problem::ManyBatches { produce_version } => format!(
                "Produce requests with version {produce_version} are only allowed to contain exactly one record batch \
                 per partition"
            ),
            Problem::Magic { produce_version } => format!(
                "Produce requests with version {produce_version} are only allowed to contain record batches with magic \
                 version 2"
            ),
            Problem::OffsetGap { index } => {
                format!("Offset of record {index} does not follow the one before it in topic partition {partition}")
            }
            Problem::Unreadable(error) => format!("{error} in topic partition {partition}"),
            Problem::ZstdTooEarly { produce_version } => {
                format!("Produce requests with version {produce_version} are not allowed to use ZStandard compression")
            }
            Problem::LinkedBlocks => {
                format!(
                    "LZ4 frames with dependent blocks are not supported by consumers in topic partition {partition}"
                )
            }
            Problem::BaseOffset { base_offset } => format!(
                "The baseOffset of the record batch in the append to {partition} should be 0, but it is {base_offset}"
            ),
            Problem::TooLarge { bytes, bytes_max } => format!(
                "The record batch size in the append to {partition} is {bytes} bytes which exceeds the maximum \
                 configured value of {bytes_max} bytes."
            ),
            Problem::OffsetRange { last_offset_delta } => {
                format!("Batch has an invalid offset range: [0, {last_offset_delta}] in topic partition {partition}")
            }
            Problem::ImportRange { base_offset, last_offset_delta } => format!(
                "The offsets of an import to {partition} must be at least 0 and below {END_MAX}; got base offset \
                 {base_offset} and last offset delta {last_offset_delta}"
            ),
            Problem::Count { records_count } => {
                format!("Invalid reported count for record batch: {records_count} in topic partition {partition}")
            }
            Problem::CountAndRange { last_offset_delta, records_count } => format!(
                "Inconsistent batch offset range [0, {last_offset_delta}] and count of records {records_count} in \
                 topic partition {partition}"
            ),
            Problem::Control => {
                format!("Clients are not allowed to write control records in topic partition {partition}")
            }
            Problem::Sequence { base_sequence, producer_id } => format!(
                "Invalid sequence number {} in record batch with producerId {} in topic partition {partition}",
                base_sequence.0, producer_id.0
            ),
            Problem::Rebuild { what } => format!("{what} in topic partition {partition}"),
        }
    }

    fn summary(&self, count: usize, partition: &dyn Display) -> String {
        let mut out = format!(
            "One or more records have been rejected due to {count} record errors in total, and only showing the first \
             three errors at most: ["
        );
        for (nth, record) in self.records.iter().take(RECORDS_IN_MESSAGE_MAX).enumerate() {
            let comma = if nth == 0 { "" } else { ", " };
            let (index, message) = (record.index, record.message(partition));
            // Writing to a string cannot fail.
            let _ = write!(out, "{comma}RecordError(batchIndex={index}, message='{message}')");
        }
        out.push(']');
        out
    }
}

impl RecordRefusal {
    /// Returns the `batch_index_error_message` of the response, in Kafka's wording.
    pub fn message(&self, partition: &dyn Display) -> String {
        match self.problem {
            RecordProblem::NoKey => {
                format!("Compacted topic cannot accept message without key in topic partition {partition}")
            }
            RecordProblem::TimestampRange { timestamp, offset, earliest, latest } => format!(
                "Timestamp {} of message with offset {offset} is out of range. The timestamp should be within [{}, {}]",
                timestamp.0, earliest.0, latest.0
            ),
            RecordProblem::TimestampType => format!(
                "Invalid timestamp type in message {}. Producer should not set timestamp type to LogAppendTime.",
                self.index
            ),
        }
    }
}

impl Display for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}: {:?}", self.rejection(), self.problem)
    }
}

impl core::error::Error for Refusal {}

/// Maps a parse error to a Kafka error. Only corruption in transit is retriable; anything else is the producer's fault.
/// Kafka returns UNKNOWN_SERVER_ERROR when a codec throws, which tells the producer nothing.
fn unreadable(error: &BatchError) -> Rejection {
    match error {
        BatchError::Length { .. } | BatchError::Crc { .. } | BatchError::Magic { .. } => Rejection::CorruptMessage,
        BatchError::Codec { .. } => Rejection::UnsupportedCompressionType,
        BatchError::Partial { .. }
        | BatchError::Legacy { .. }
        | BatchError::Decompress(_)
        | BatchError::Record { .. }
        | BatchError::Trailing { .. } => Rejection::InvalidRecord,
    }
}
