//! Turns the source's batches into batches that the target accepts from a producer.
//!
//! Usually only the header changes. A batch is rebuilt from its records if it has holes, log append times or a delete
//! horizon, if it begins before the position, or if it must be recompressed. Consecutive small batches are merged,
//! because a request carries only one batch per partition.

use std::sync::Arc;

use ottla_records::{
    Attributes, BatchBuilder, BatchError, BatchHeader, BatchOptions, BatchView, BuildError, Codec, Compression,
    Decompressor, HEADER_BYTES, Record, TimestampType,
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
    /// The source offsets of its records, as ranges of a first offset and a count.
    pub sources: Vec<(Offset, i32)>,
}

/// Numbers and encodes consecutive batches of one producer.
#[derive(Debug)]
pub(crate) struct Packer {
    producer: (ProducerId, ProducerEpoch),
    /// The sequence number of the next batch.
    pub(crate) sequence: Sequence,
    open: Option<Open>,
    pub(crate) packed: Vec<Outgoing>,
}

/// A batch that is being rebuilt.
#[derive(Debug)]
struct Open {
    builder: BatchBuilder,
    codec: Codec,
    sources: Vec<(Offset, i32)>,
}

/// Returns whether a broker accepts a batch from a producer once its header is replaced.
pub(crate) fn is_intact(header: &BatchHeader) -> bool {
    0 < header.records_count
        && i64::from(header.records_count) == i64::from(header.last_offset_delta) + 1
        && header.attributes.timestamp_type() == TimestampType::CreateTime
        && !header.attributes.has_delete_horizon()
}

/// Iterates over the records of a batch. One that compaction has emptied may name a codec and have no compressed data.
pub(crate) fn records<'a>(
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
    pub(crate) fn new(producer: (ProducerId, ProducerEpoch), sequence: Sequence) -> Packer {
        Packer { producer, sequence, open: None, packed: Vec::new() }
    }

    /// Adds an intact batch without decoding it.
    pub(crate) fn forward(&mut self, batch: &BatchView<'_>) -> Result<(), CopyError> {
        self.close()?;
        let source = batch.header();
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

    /// Adds a record that has this offset on the source.
    pub(crate) fn add(&mut self, record: &Record<'_>, source: Offset, codec: Codec) -> Result<(), CopyError> {
        let is_full = |open: &Open| open.codec != codec || REBUILT_BYTES_MAX < open.builder.bytes() + record.bytes;
        if self.open.as_ref().is_some_and(is_full) {
            self.close()?;
        }
        let open = self.open.get_or_insert_with(|| {
            let builder = BatchBuilder::new(BatchOptions {
                compression: Compression::new(codec),
                producer_id: self.producer.0,
                producer_epoch: self.producer.1,
                base_sequence: self.sequence,
                ..BatchOptions::default()
            });
            Open { builder, codec, sources: Vec::new() }
        });
        open.builder.push_record(&Record { offset: Offset(open.builder.count().into()), ..*record })?;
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
            self.push(bytes, &header, open.sources);
        }
        Ok(())
    }

    fn push(&mut self, bytes: Vec<u8>, header: &BatchHeader, sources: Vec<(Offset, i32)>) {
        let (sequence, count, max_timestamp) = (self.sequence, header.records_count, header.max_timestamp);
        self.packed.push(Outgoing { bytes: Arc::new(bytes), sequence, count, max_timestamp, sources });
        self.sequence = sequence.plus(count);
    }
}

impl Outgoing {
    /// Divides the records among at least two batches. Every record keeps its sequence number.
    pub(crate) fn split(&self, decompressor: &mut Decompressor) -> Result<Vec<Outgoing>, CopyError> {
        let batch = BatchView::parse(&self.bytes)?;
        let codec = batch.header().attributes.codec()?;
        let mut packer = Packer::new((batch.header().producer_id, batch.header().producer_epoch), self.sequence);
        let sources = self.sources.iter().flat_map(|(first, count)| first.0..first.0 + i64::from(*count));
        for ((record, source), index) in records(&batch, decompressor)?.zip(sources).zip(0..) {
            if index == self.count / 2 {
                packer.close()?;
            }
            packer.add(&record?, Offset(source), codec)?;
        }
        packer.close()?;
        Ok(packer.packed)
    }
}
