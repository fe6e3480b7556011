//! Turns the source's batches into batches that the target accepts from a producer.
//!
//! Usually only the header changes. A batch is rebuilt from its records if it has holes, log append times or a delete
//! horizon, if it begins before the position, or if it must be recompressed. Consecutive small batches are merged,
//! because a request carries only one batch per partition.
//!
//! For identical offsets the batches become imports, which keep their holes and their log append times.

use std::sync::Arc;

use ottla_records::{
    Attributes, BatchBuilder, BatchError, BatchHeader, BatchOptions, BatchView, BuildError, Codec, Compression,
    Decompressor, HEADER_BYTES, Record, TimestampType, import,
};
use ottla_vocabulary::{LeaderEpoch, Offset, ProducerEpoch, ProducerId, Sequence, Timestamp};

/// The maximum size of a batch's records after decompression, as in the client's consumer.
const DECOMPRESSED_BYTES_MAX: usize = 100 * 1024 * 1024;
/// The size below which batches are merged. Rebuilding so few bytes costs less than a request.
pub const SMALL_BYTES_MAX: usize = 4 * 1024;
/// The uncompressed size at which a rebuilt batch is closed: a quarter of what brokers accept by default.
const REBUILT_BYTES_MAX: usize = 256 * 1024;

/// Why a batch cannot be mirrored.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CopyError {
    /// The source's batch is malformed or too large.
    #[error("cannot read a batch: {0}")]
    Read(#[from] BatchError),
    /// The records cannot be encoded.
    #[error("cannot build a batch: {0}")]
    Build(#[from] BuildError),
}

/// A batch for the target.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Outgoing {
    /// The encoded batch.
    pub bytes: Arc<Vec<u8>>,
    /// The sequence number of its first record.
    pub sequence: Sequence,
    /// The number of records.
    pub count: i32,
    /// The latest timestamp of a record.
    pub max_timestamp: Timestamp,
    /// The source offsets of its records, as ranges of a first offset and a count. An import has one range, which
    /// includes its holes.
    pub sources: Vec<(Offset, i32)>,
}

/// Numbers and encodes consecutive batches of one producer.
#[derive(Debug)]
pub(crate) struct Packer {
    producer: (ProducerId, ProducerEpoch),
    /// The sequence number of the next batch.
    pub(crate) sequence: Sequence,
    /// For identical offsets, the end of the previous batch.
    follows: Option<Offset>,
    open: Option<Open>,
    pub(crate) packed: Vec<Outgoing>,
}

/// A batch that is being rebuilt.
#[derive(Debug)]
struct Open {
    builder: BatchBuilder,
    codec: Codec,
    append_time: Option<Timestamp>,
    sources: Vec<(Offset, i32)>,
}

/// Returns whether a broker accepts a batch from a producer once its header is replaced.
fn is_intact(header: &BatchHeader) -> bool {
    0 < header.records_count
        && i64::from(header.records_count) == i64::from(header.last_offset_delta) + 1
        && header.attributes.timestamp_type() == TimestampType::CreateTime
        && !header.attributes.has_delete_horizon()
}

/// Iterates over the records of a batch. One that compaction has emptied may name a codec and have no compressed data.
///
/// # Errors
/// If the batch is corrupt or too large.
pub fn records<'a>(
    batch: &BatchView<'a>,
    decompressor: &'a mut Decompressor,
) -> Result<impl Iterator<Item = Result<Record<'a>, BatchError>> + use<'a>, BatchError> {
    let records = match batch.header().records_count {
        0 => None,
        _ => Some(batch.records(decompressor, DECOMPRESSED_BYTES_MAX)?),
    };
    Ok(records.into_iter().flatten())
}

impl Packer {
    pub(crate) fn new(producer: (ProducerId, ProducerEpoch), sequence: Sequence, follows: Option<Offset>) -> Packer {
        Packer { producer, sequence, follows, open: None, packed: Vec::new() }
    }

    /// Returns whether a batch can be added without decoding it.
    pub(crate) fn can_forward(&self, header: &BatchHeader) -> bool {
        is_intact(header) || (self.follows.is_some() && 0 < header.records_count && header.last_offset_delta < i32::MAX)
    }

    /// Adds a batch without decoding it.
    pub(crate) fn forward(&mut self, batch: &BatchView<'_>) -> Result<(), CopyError> {
        self.close()?;
        let source = batch.header();
        if let Some(follows) = self.follows {
            self.push_import(source, batch.records_bytes(), follows);
            return Ok(());
        }
        let mut header = BatchHeader {
            base_offset: Offset::ZERO,
            partition_leader_epoch: LeaderEpoch::NONE,
            attributes: Attributes::default().with_codec(source.attributes.codec()?),
            producer_id: self.producer.0,
            producer_epoch: self.producer.1,
            base_sequence: self.sequence,
            ..*source
        };
        header.seal(batch.records_bytes());
        let mut bytes = Vec::with_capacity(HEADER_BYTES + batch.records_bytes().len());
        bytes.extend_from_slice(&header.to_bytes());
        bytes.extend_from_slice(batch.records_bytes());
        self.push(bytes, &header, vec![(source.base_offset, source.records_count)]);
        Ok(())
    }

    /// Adds a record with its source offset, from a batch with this header.
    pub(crate) fn add(&mut self, record: &Record<'_>, header: &BatchHeader, codec: Codec) -> Result<(), CopyError> {
        let (source, keeps_offsets) = (record.offset, self.follows.is_some());
        let is_stamped = header.attributes.timestamp_type() == TimestampType::LogAppendTime;
        let append_time = (keeps_offsets && is_stamped).then_some(header.max_timestamp);
        let is_full = |open: &Open| {
            (open.codec, open.append_time) != (codec, append_time)
                || span(open.sources[0].0, Offset(source.0.saturating_add(1))).is_none()
                || REBUILT_BYTES_MAX < open.builder.bytes() + record.bytes
        };
        if self.open.as_ref().is_some_and(is_full) {
            self.close()?;
        }
        let open = self.open.get_or_insert_with(|| {
            let builder = BatchBuilder::new(BatchOptions {
                base_offset: if keeps_offsets { source } else { Offset::ZERO },
                append_time,
                compression: Compression::new(codec),
                producer_id: self.producer.0,
                producer_epoch: self.producer.1,
                base_sequence: self.sequence,
                ..BatchOptions::default()
            });
            Open { builder, codec, append_time, sources: Vec::new() }
        });
        let offset = if keeps_offsets { source } else { Offset(open.builder.count().into()) };
        open.builder.push_record(&Record { offset, ..*record })?;
        match open.sources.last_mut() {
            Some((first, count)) if first.0 + i64::from(*count) == source.0 => *count += 1,
            _ => open.sources.push((source, 1)),
        }
        Ok(())
    }

    /// Finishes the batch that is being rebuilt, if any.
    pub(crate) fn close(&mut self) -> Result<(), CopyError> {
        if let Some(open) = self.open.take() {
            let bytes = open.builder.finish()?;
            let header = BatchHeader::parse(&bytes)?;
            match self.follows {
                Some(follows) => self.push_import(&header, &bytes[HEADER_BYTES..], follows),
                None => self.push(bytes, &header, open.sources),
            }
        }
        Ok(())
    }

    /// Closes the open batch. With identical offsets, also moves the end of the target to `end`, past markers and aborted
    /// records. The last batch is stretched if possible, which saves a request.
    pub(crate) fn close_at(&mut self, end: Offset) -> Result<(), CopyError> {
        self.close()?;
        let Some(follows) = self.follows.filter(|follows| *follows < end) else { return Ok(()) };
        if let Some(count) = self.packed.last().and_then(|last| span(last.sources[0].0, end))
            && let Some(last) = self.packed.pop()
        {
            let header = BatchHeader { last_offset_delta: count - 1, ..BatchHeader::parse(&last.bytes)? };
            let follows = import::follows(&header).expect("all batches of this packer are imports");
            self.push_import(&header, &last.bytes[HEADER_BYTES..], follows);
        } else {
            self.push_import(&import::empty(Offset(end.0 - 1), 0), &[], follows);
        }
        Ok(())
    }

    fn push_import(&mut self, header: &BatchHeader, records: &[u8], follows: Offset) {
        let sources = vec![(header.base_offset, header.last_offset_delta + 1)];
        self.push(import::encode(header, records, follows), header, sources);
        self.follows = Some(header.next_offset());
    }

    fn push(&mut self, bytes: Vec<u8>, header: &BatchHeader, sources: Vec<(Offset, i32)>) {
        let (sequence, count, max_timestamp) = (self.sequence, header.records_count, header.max_timestamp);
        self.packed.push(Outgoing { bytes: Arc::new(bytes), sequence, count, max_timestamp, sources });
        self.sequence = sequence.plus(count);
    }
}

/// Returns the number of offsets from `base` to `end`, if one batch can cover them.
fn span(base: Offset, end: Offset) -> Option<i32> {
    i32::try_from(end.0.checked_sub(base.0)?).ok()
}

impl Outgoing {
    /// Returns the source offset after the batch.
    pub(crate) fn source_end(&self) -> Offset {
        let (first, count) = self.sources[self.sources.len() - 1];
        Offset(first.0.saturating_add(count.into()))
    }

    /// Divides the records among at least two batches. Every record keeps its sequence number.
    pub(crate) fn split(&self, decompressor: &mut Decompressor) -> Result<Vec<Outgoing>, CopyError> {
        let batch = BatchView::parse(&self.bytes)?;
        let codec = batch.header().attributes.codec()?;
        let (header, follows) = (batch.header(), import::follows(batch.header()));
        let mut packer = Packer::new((header.producer_id, header.producer_epoch), self.sequence, follows);
        let sources = self.sources.iter().flat_map(|(first, count)| first.0..first.0 + i64::from(*count));
        for ((record, source), index) in records(&batch, decompressor)?.zip(sources).zip(0..) {
            if index == self.count / 2 {
                packer.close()?;
            }
            let record = record?;
            let offset = if follows.is_some() { record.offset } else { Offset(source) };
            packer.add(&Record { offset, ..record }, header, codec)?;
        }
        packer.close_at(self.source_end())?;
        Ok(packer.packed)
    }
}
