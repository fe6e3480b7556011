//! Validation of the bytes that a producer sends for one partition, before they are appended.
//!
//! Given those bytes, the topic's rules and the time, it returns either the batch to write or a refusal with Kafka's
//! error. The checks, their order and their error codes match Apache Kafka 4.4, and a test compares them with Kafka's
//! own classes; comments explain the differences. A compressed batch is scanned once as a stream. The bytes are stored
//! unchanged unless the topic requires another codec.
//!
//! Checks that need the log or the producer state, such as sequences and the segment size, are in `commit-log`.

pub mod refusal;

use std::borrow::Cow;
use std::ops::Range;

use ottla_vocabulary::{Offset, Timestamp};

pub use refusal::{Problem, RecordProblem, RecordRefusal, Refusal, Rejection};

use crate::batch::{BatchError, BatchHeader, HEADER_BYTES, PREFIX_BYTES, TimestampType};
use crate::compression::{Codec, CompressError, Compression, Decompressor, Encoder};
use crate::import;
use crate::inspect::Inspector;
use crate::patch::stamp;
use crate::record::record_timestamp;
use crate::view::BatchView;
use crate::walk::{Plain, RecordShape, Visitor, Walk};

/// The first version of Produce that allows Zstandard.
const ZSTD_PRODUCE_VERSION_MIN: i16 = 7;
/// The limit on a batch's decompressed size, as a multiple of `max.message.bytes`. Real data compresses by a few dozen
/// times, bombs by a thousand (deflate) or more. Kafka has no such limit, so ours is generous.
const DECOMPRESSED_FACTOR: u64 = 100;

/// The requirements of a topic and a request version for a batch. Fields are named after the topic's configuration
/// keys.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ProduceRules {
    /// Version of the Produce request.
    pub produce_version: i16,
    /// `max.message.bytes`: the limit for the whole batch, both as sent and after recompression.
    pub max_message_bytes: i32,
    /// `max.decompressed.message.bytes`: the limit for one record of a compressed batch.
    pub max_decompressed_message_bytes: i32,
    /// The limit for all records of a compressed batch. It protects against decompression bombs and has no equivalent
    /// in Kafka.
    pub decompressed_batch_bytes_max: u64,
    /// `compression.type` with its level. `None` is `producer`, which keeps the producer's codec.
    pub compression: Option<Compression>,
    /// `message.timestamp.type`.
    pub timestamp_type: TimestampType,
    /// `message.timestamp.before.max.ms`.
    pub timestamp_before_max_ms: i64,
    /// `message.timestamp.after.max.ms`.
    pub timestamp_after_max_ms: i64,
    /// Whether `cleanup.policy` contains `compact`, so that every record needs a key.
    pub is_compacted: bool,
}

impl Default for ProduceRules {
    /// Returns Kafka's defaults, for the latest version of Produce.
    fn default() -> ProduceRules {
        ProduceRules {
            produce_version: 13,
            max_message_bytes: 1_048_588,
            max_decompressed_message_bytes: i32::MAX - 8,
            decompressed_batch_bytes_max: ProduceRules::decompressed_bytes_for(1_048_588),
            compression: None,
            timestamp_type: TimestampType::CreateTime,
            timestamp_before_max_ms: i64::MAX,
            timestamp_after_max_ms: 3_600_000,
            is_compacted: false,
        }
    }
}

impl ProduceRules {
    /// Returns the limit on a batch's decompressed size for a given `max.message.bytes`.
    pub fn decompressed_bytes_for(max_message_bytes: i32) -> u64 {
        u64::from(max_message_bytes.unsigned_abs()) * DECOMPRESSED_FACTOR
    }
}

/// A validated batch with a correct checksum. Its base offset and leader epoch are still the producer's: set them in
/// `header` (or with [`patch::place`](crate::patch::place)), then write `header.to_bytes()` followed by `records`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ValidBatch<'a> {
    /// The header to write.
    pub header: BatchHeader,
    /// The records: borrowed from the request, or recompressed.
    pub records: Cow<'a, [u8]>,
    /// The largest timestamp, or the append time.
    pub max_timestamp: Timestamp,
    /// The offset delta of the first record with that timestamp. With the append time, that of the last record.
    pub offset_delta_of_max_timestamp: i32,
}

impl ValidBatch<'_> {
    /// Returns whether the producer's records are written unchanged.
    pub fn is_unchanged(&self) -> bool {
        matches!(self.records, Cow::Borrowed(_))
    }
}

/// Checks the `records` of one partition of a Produce request of version 3 or later.
pub fn validate_produce<'a>(
    bytes: &'a [u8],
    rules: &ProduceRules,
    now: Timestamp,
    decompressor: &mut Decompressor,
) -> Result<ValidBatch<'a>, Refusal> {
    validate_inspected(bytes, rules, now, decompressor, &mut ())
}

/// Like [`validate_produce`], and shows the records to an inspector. It has seen all of them only if the batch is valid.
pub fn validate_inspected<'a>(
    bytes: &'a [u8],
    rules: &ProduceRules,
    now: Timestamp,
    decompressor: &mut Decompressor,
    inspector: &mut impl Inspector,
) -> Result<ValidBatch<'a>, Refusal> {
    let batch = only_batch(bytes, rules.produce_version)?;
    let codec = check_codec(&batch, rules)?;
    check_outside(&batch, rules)?;
    check_header(batch.header())?;
    let survey = survey(&batch, codec, rules, now, decompressor, inspector)?;

    let target = rules.compression.unwrap_or(Compression::new(codec));
    let mut valid = if target.codec == codec {
        ValidBatch {
            header: *batch.header(),
            records: Cow::Borrowed(batch.records_bytes()),
            max_timestamp: survey.max_timestamp,
            offset_delta_of_max_timestamp: survey.offset_delta_of_max_timestamp,
        }
    } else {
        rebuild(&batch, codec, target, rules, &survey, decompressor)?
    };
    if rules.timestamp_type == TimestampType::LogAppendTime {
        valid.max_timestamp = now;
        valid.offset_delta_of_max_timestamp = valid.header.last_offset_delta;
    }
    stamp(&mut valid.header, &valid.records, rules.timestamp_type, valid.max_timestamp);
    Ok(valid)
}

/// Checks an [`import`]. Its offsets may have gaps, and it may have no records. The topic's rules for timestamps, keys
/// and the codec do not apply, because another log has already accepted the records.
pub fn validate_import<'a>(
    bytes: &'a [u8],
    rules: &ProduceRules,
    decompressor: &mut Decompressor,
) -> Result<ValidBatch<'a>, Refusal> {
    let batch = only_batch(bytes, rules.produce_version)?;
    let codec = check_codec(&batch, rules)?;
    check_size(batch.bytes().len(), rules)?;
    batch.check_crc().map_err(Problem::Unreadable)?;
    let mut header = import::stored(batch.header());
    let BatchHeader { base_offset, last_offset_delta, records_count, .. } = header;
    if base_offset < Offset::ZERO || last_offset_delta < 0 || import::END_MAX < header.next_offset() {
        return Err(Problem::ImportRange { base_offset, last_offset_delta }.into());
    }
    if records_count < 0 {
        return Err(Problem::Count { records_count }.into());
    }
    if header.attributes.is_control() {
        return Err(Problem::Control.into());
    }
    let (mut latest, mut previous, mut disorder) = ((Timestamp::NONE, -1), -1, None);
    let mut visit = |index, shape: RecordShape| {
        if shape.offset_delta <= previous || last_offset_delta < shape.offset_delta {
            disorder = disorder.or(Some(index));
        }
        previous = shape.offset_delta;
        let timestamp = record_timestamp(&header, shape.timestamp_delta);
        if latest.0 < timestamp {
            latest = (timestamp, shape.offset_delta);
        }
    };
    // A batch that compaction has emptied may name a codec and have no compressed data.
    let codec = if records_count == 0 { Codec::None } else { codec };
    scan(&batch, codec, rules, decompressor, &mut (), &mut visit)?;
    if let Some(index) = disorder {
        return Err(Problem::OffsetGap { index }.into());
    }
    let (max_timestamp, offset_delta_of_max_timestamp) = latest;
    (header.attributes, header.max_timestamp) = (header.attributes.with_codec(codec), max_timestamp);
    header.seal(batch.records_bytes());
    Ok(ValidBatch {
        header,
        records: Cow::Borrowed(batch.records_bytes()),
        max_timestamp,
        offset_delta_of_max_timestamp,
    })
}

/// Returns the single batch that a request may hold for a partition. Like Kafka, ignores a partial batch after it,
/// because an old client may send its whole buffer.
fn only_batch(bytes: &[u8], produce_version: i16) -> Result<BatchView<'_>, Refusal> {
    let batch = match BatchView::parse(bytes) {
        Ok(batch) => batch,
        Err(BatchError::Partial { .. }) => return Err(Problem::NoBatch { produce_version }.into()),
        Err(BatchError::Legacy { .. }) => return Err(Problem::Magic { produce_version }.into()),
        Err(error) => return Err(Problem::Unreadable(error).into()),
    };
    match BatchView::parse(&bytes[batch.bytes().len()..]) {
        Err(BatchError::Partial { .. }) => Ok(batch),
        Err(error @ BatchError::Length { .. }) => Err(Problem::Unreadable(error).into()),
        Ok(_) | Err(_) => Err(Problem::ManyBatches { produce_version }.into()),
    }
}

fn check_codec(batch: &BatchView<'_>, rules: &ProduceRules) -> Result<Codec, Refusal> {
    let codec = match batch.header().attributes.codec() {
        Ok(codec) => codec,
        // Corruption is more likely than a client with a newer codec.
        Err(error) => {
            batch.check_crc().map_err(Problem::Unreadable)?;
            return Err(Problem::Unreadable(error).into());
        }
    };
    if codec == Codec::Zstd && rules.produce_version < ZSTD_PRODUCE_VERSION_MIN {
        return Err(Problem::ZstdTooEarly { produce_version: rules.produce_version }.into());
    }
    Ok(codec)
}

/// Checks the base offset, the size and the checksum, which does not require parsing the records.
fn check_outside(batch: &BatchView<'_>, rules: &ProduceRules) -> Result<(), Refusal> {
    let base_offset = batch.header().base_offset;
    if base_offset != Offset::ZERO {
        return Err(Problem::BaseOffset { base_offset }.into());
    }
    check_size(batch.bytes().len(), rules)?;
    batch.check_crc().map_err(|error| Problem::Unreadable(error).into())
}

fn check_size(bytes: usize, rules: &ProduceRules) -> Result<(), Refusal> {
    let bytes_max = rules.max_message_bytes;
    if bytes as u64 > u64::from(bytes_max.unsigned_abs()) {
        return Err(Problem::TooLarge { bytes, bytes_max }.into());
    }
    Ok(())
}

fn check_header(header: &BatchHeader) -> Result<(), Refusal> {
    let (last_offset_delta, records_count) = (header.last_offset_delta, header.records_count);
    if last_offset_delta < 0 {
        return Err(Problem::OffsetRange { last_offset_delta }.into());
    }
    if records_count <= 0 {
        return Err(Problem::Count { records_count }.into());
    }
    if i64::from(records_count) != i64::from(last_offset_delta) + 1 {
        return Err(Problem::CountAndRange { last_offset_delta, records_count }.into());
    }
    if header.attributes.is_control() {
        return Err(Problem::Control.into());
    }
    if header.has_producer_id() && header.base_sequence.0 < 0 {
        return Err(Problem::Sequence { base_sequence: header.base_sequence, producer_id: header.producer_id }.into());
    }
    Ok(())
}

/// The inputs and the result of one scan over the records.
struct Survey {
    header: BatchHeader,
    rules: ProduceRules,
    now: Timestamp,
    /// See [`valid_timestamps`].
    valid_timestamps: Range<i64>,
    /// The uncompressed size of the records.
    plain_bytes: u64,
    max_timestamp: Timestamp,
    offset_delta_of_max_timestamp: i32,
    /// The index of the first record whose offset is not consecutive.
    gap: Option<i32>,
    refusals: Vec<RecordRefusal>,
    refusals_count: usize,
}

fn survey(
    batch: &BatchView<'_>,
    codec: Codec,
    rules: &ProduceRules,
    now: Timestamp,
    decompressor: &mut Decompressor,
    inspector: &mut impl Inspector,
) -> Result<Survey, Refusal> {
    let header = batch.header();
    let mut survey = Survey {
        header: *header,
        rules: *rules,
        now,
        valid_timestamps: valid_timestamps(header, rules, now),
        plain_bytes: 0,
        max_timestamp: Timestamp::NONE,
        offset_delta_of_max_timestamp: -1,
        gap: None,
        refusals: Vec::new(),
        refusals_count: 0,
    };
    survey.plain_bytes = scan(batch, codec, rules, decompressor, inspector, &mut survey)?;
    if survey.refusals_count > 0 {
        return Err(Refusal::of_records(survey.refusals, survey.refusals_count));
    }
    // Kafka stores such a batch if it is uncompressed, although its records contradict its header, and fails on it if
    // it is compressed. No client sends it.
    if let Some(index) = survey.gap {
        return Err(Problem::OffsetGap { index }.into());
    }
    Ok(survey)
}

/// Returns a range of timestamps that [`check_record`] is certain to accept. It may accept others too.
fn valid_timestamps(header: &BatchHeader, rules: &ProduceRules, now: Timestamp) -> Range<i64> {
    match (header.attributes.timestamp_type(), rules.timestamp_type) {
        (TimestampType::LogAppendTime, _) => 0..0,
        (TimestampType::CreateTime, TimestampType::LogAppendTime) => i64::MIN..i64::MAX,
        (TimestampType::CreateTime, TimestampType::CreateTime) => {
            now.0.saturating_sub(rules.timestamp_before_max_ms)..now.0.saturating_add(rules.timestamp_after_max_ms)
        }
    }
}

/// Parses all records and passes their shapes to `visitor`. Returns their uncompressed size.
#[inline]
fn scan(
    batch: &BatchView<'_>,
    codec: Codec,
    rules: &ProduceRules,
    decompressor: &mut Decompressor,
    inspector: &mut impl Inspector,
    visitor: &mut impl Visitor,
) -> Result<u64, Refusal> {
    let header = batch.header();
    let unreadable = |error| Refusal::from(Problem::Unreadable(error));
    if codec == Codec::None {
        // The batch's own size bounds its records.
        Walk::new(Plain { bytes: batch.records_bytes() }, i32::MAX)
            .records(header, inspector, visitor)
            .map_err(unreadable)?;
        Ok(batch.records_bytes().len() as u64)
    } else {
        let output_before = decompressor.output_bytes();
        let pieces = decompressor.pieces(codec, batch.records_bytes(), rules.decompressed_batch_bytes_max);
        let mut walk = Walk::new(pieces, rules.max_decompressed_message_bytes);
        walk.records(header, inspector, visitor).map_err(unreadable)?;
        if !walk.source().readable_by_all() {
            return Err(Problem::LinkedBlocks.into());
        }
        drop(walk);
        Ok(decompressor.output_bytes() - output_before)
    }
}

impl Visitor for Survey {
    #[inline]
    fn visit(&mut self, index: i32, shape: RecordShape) {
        let timestamp = record_timestamp(&self.header, shape.timestamp_delta);
        if let Some(problem) = check_record(shape, timestamp, &self.header, &self.rules, self.now) {
            self.refuse(index, problem);
        }
        if shape.offset_delta != index {
            self.gap = self.gap.or(Some(index));
        }
        self.track_max_timestamp(index, timestamp);
    }

    #[inline]
    fn try_visit(&mut self, index: i32, shape: RecordShape) -> bool {
        let timestamp = self.header.base_timestamp.0.wrapping_add(shape.timestamp_delta);
        let is_valid = self.valid_timestamps.contains(&timestamp)
            && shape.offset_delta == index
            && (shape.has_key || !self.rules.is_compacted);
        if is_valid {
            self.track_max_timestamp(index, Timestamp(timestamp));
        }
        is_valid
    }
}

impl Survey {
    #[inline]
    fn track_max_timestamp(&mut self, index: i32, timestamp: Timestamp) {
        if timestamp > self.max_timestamp {
            self.max_timestamp = timestamp;
            self.offset_delta_of_max_timestamp = index;
        }
    }

    #[cold]
    fn refuse(&mut self, index: i32, problem: RecordProblem) {
        self.refusals_count += 1;
        if self.refusals.len() < refusal::RECORD_REFUSALS_MAX {
            self.refusals.push(RecordRefusal { index, problem });
        }
    }
}

#[inline]
fn check_record(
    shape: RecordShape,
    timestamp: Timestamp,
    header: &BatchHeader,
    rules: &ProduceRules,
    now: Timestamp,
) -> Option<RecordProblem> {
    if rules.is_compacted && !shape.has_key {
        return Some(RecordProblem::NoKey);
    }
    if rules.timestamp_type == TimestampType::CreateTime && timestamp != Timestamp::NONE {
        let later = i128::from(timestamp.0) - i128::from(now.0);
        let (before, after) = (rules.timestamp_before_max_ms, rules.timestamp_after_max_ms);
        return (-later > i128::from(before) || later > i128::from(after)).then(|| RecordProblem::TimestampRange {
            timestamp,
            offset: Offset(header.base_offset.0 + i64::from(shape.offset_delta)),
            earliest: Timestamp(now.0.wrapping_sub(before)),
            latest: Timestamp(now.0.wrapping_add(after)),
        });
    }
    let stamped = header.attributes.timestamp_type() == TimestampType::LogAppendTime;
    stamped.then_some(RecordProblem::TimestampType)
}

/// Recompresses the batch with another codec. Streams the records unchanged, and stops as soon as the result exceeds
/// the size limit.
fn rebuild<'a>(
    batch: &BatchView<'_>,
    codec: Codec,
    target: Compression,
    rules: &ProduceRules,
    survey: &Survey,
    decompressor: &mut Decompressor,
) -> Result<ValidBatch<'a>, Refusal> {
    if target.codec == Codec::None {
        check_size(usize::try_from(survey.plain_bytes).unwrap_or(usize::MAX).saturating_add(HEADER_BYTES), rules)?;
    }
    let failed = |error: CompressError| Problem::Rebuild { what: error.to_string() };
    let mut records = Vec::new();
    let mut encoder = Encoder::new(target, survey.plain_bytes, &mut records).map_err(failed)?;
    let encoder_bytes = Encoder::memory_bytes(target, survey.plain_bytes);
    let bytes_max = survey.plain_bytes.max(rules.decompressed_batch_bytes_max);
    let mut pieces = decompressor.pieces_with(codec, batch.records_bytes(), bytes_max, encoder_bytes);
    while pieces.advance().map_err(|error| Problem::Unreadable(error.into()))? {
        check_size(HEADER_BYTES + encoder.write(pieces.piece()).map_err(failed)?, rules)?;
    }
    encoder.finish().map_err(failed)?;
    check_size(HEADER_BYTES + records.len(), rules)?;

    let mut header = *batch.header();
    header.batch_length = (HEADER_BYTES - PREFIX_BYTES + records.len()) as i32;
    header.attributes = header.attributes.with_codec(target.codec);
    header.seal(&records);
    Ok(ValidBatch {
        header,
        records: Cow::Owned(records),
        max_timestamp: survey.max_timestamp,
        offset_delta_of_max_timestamp: survey.offset_delta_of_max_timestamp,
    })
}
