//! The input of a pass: a sealed segment that is read sequentially without the log's lock, and the records of its
//! batches.

use std::collections::BTreeMap;
use std::sync::Arc;

use ottla_records::varint::VARLONG_BYTES_MAX;
use ottla_records::{BatchError, BatchHeader, BatchView, Codec, Decompressor, HEADER_BYTES};
use ottla_vocabulary::{Offset, ProducerId, Timestamp};

use super::CompactionError;
use super::offset_map::{Fingerprint, KeyHasher};
use crate::files::Descriptor;
use crate::log::Log;
use crate::settings::LogSettings;
use crate::transaction_index::AbortedTransaction;

/// A segment that is being read.
pub(super) struct Source {
    file: Arc<dyn Descriptor>,
    base: Offset,
    /// The base offset of the next segment.
    pub(super) end: Offset,
    size: u32,
    /// Where the next batch begins.
    pub(super) position: u32,
    /// The offset after the last batch that was taken.
    pub(super) next: Offset,
    /// The aborted transactions that overlap the segment, by producer and the offset of the marker.
    aborted: BTreeMap<(ProducerId, Offset), AbortedTransaction>,
}

impl Log {
    /// Opens a sealed segment at the position of a batch.
    pub(super) fn open_source(&mut self, index: usize, position: u32) -> Result<Source, CompactionError> {
        let (base, end) = (self.segments[index].base(), self.segments[index + 1].base());
        let aborted = self.aborted_transactions(base, end).map_err(|error| CompactionError::of_read(error, base))?;
        let aborted = aborted.into_iter().map(|one| ((one.producer, one.last_offset), one)).collect();
        let (place, segment) = self.segment(index);
        let file = segment.log(place).descriptor()?;
        Ok(Source { file, base, end, size: segment.size(), position, next: base, aborted })
    }
}

impl Source {
    pub(super) fn is_at_end(&self) -> bool {
        self.position == self.size
    }

    pub(super) fn bytes_left(&self) -> usize {
        (self.size - self.position) as usize
    }

    pub(super) fn rewind(&mut self) {
        (self.position, self.next) = (0, self.base);
    }

    /// Reads about `bytes` from the current position: at least one whole batch, unless the segment ends.
    pub(super) fn read<'b>(&self, buffer: &'b mut Vec<u8>, bytes: usize) -> Result<&'b [u8], CompactionError> {
        let left = self.bytes_left();
        let mut length = bytes.max(HEADER_BYTES).min(left);
        while 0 < length {
            if buffer.len() < length {
                buffer.resize(length, 0);
            }
            let read = self.file.read_at(self.position.into(), &mut buffer[..length])?;
            match BatchView::parse_stored(&buffer[..read]) {
                Ok(_) => return Ok(&buffer[..read]),
                Err(BatchError::Partial { need, .. }) if length < need && need <= left => length = need,
                Err(error) => return Err(CompactionError::batch(self.next, error)),
            }
        }
        Ok(&[])
    }

    /// Takes the next whole batch from the result of [`Source::read`] and verifies it, so that a new checksum cannot
    /// hide corruption.
    pub(super) fn take<'b>(&mut self, bytes: &mut &'b [u8]) -> Result<Option<BatchView<'b>>, CompactionError> {
        // The next read fetches a partial batch again, and reports a malformed one.
        let Ok(batch) = BatchView::parse_stored(bytes) else { return Ok(None) };
        let header = batch.header();
        batch.check_crc().map_err(|error| CompactionError::batch(self.next, error))?;
        if header.base_offset < self.next || header.last_offset_delta < 0 || self.end < header.next_offset() {
            let reason = format!("a batch claims offsets {} to {}", header.base_offset, header.last_offset());
            return Err(CompactionError::batch(self.next, reason));
        }
        *bytes = &bytes[batch.bytes().len()..];
        self.position += batch.bytes().len() as u32;
        self.next = header.next_offset();
        Ok(Some(batch))
    }

    /// Returns the aborted transaction that a batch belongs to, or that it ends.
    pub(super) fn aborted(&self, header: &BatchHeader) -> Option<AbortedTransaction> {
        if !header.attributes.is_transactional() {
            return None;
        }
        let (producer, offset) = (header.producer_id, header.last_offset());
        let (_, next) = self.aborted.range((producer, offset)..).next()?;
        (next.producer == producer && next.first_offset <= offset).then_some(*next)
    }
}

/// Decompresses batches within the topic's limits.
pub(super) struct Unpacker {
    decompressor: Decompressor,
    record_bytes_max: usize,
    batch_bytes_max: u64,
}

impl Unpacker {
    pub(super) fn new(settings: &LogSettings) -> Unpacker {
        Unpacker {
            decompressor: Decompressor::new(),
            record_bytes_max: settings.decompressed_record_bytes_max.unsigned_abs() as usize,
            batch_bytes_max: settings.decompressed_batch_bytes_max,
        }
    }

    /// Visits each record of a batch with the fingerprint of its key, and whether it is a tombstone.
    pub(super) fn visit(
        &mut self,
        batch: &BatchView<'_>,
        hasher: &KeyHasher,
        mut visit: impl FnMut(Option<Fingerprint>, bool),
    ) -> Result<(), CompactionError> {
        let offset = batch.header().base_offset;
        let corrupt = |error| CompactionError::batch(offset, error);
        let (is_compressed, limit) = (batch.header().attributes.codec() != Ok(Codec::None), self.record_bytes_max);
        let mut records = batch.stream(&mut self.decompressor, self.batch_bytes_max).map_err(corrupt)?;
        while let Some(record) = records.next_record().map_err(corrupt)? {
            // A delete horizon lengthens the timestamp deltas of records that were within the limit.
            if is_compressed && limit + VARLONG_BYTES_MAX < record.bytes {
                let reason = format!("max.decompressed.message.bytes is {limit}, and a record has {}", record.bytes);
                return Err(CompactionError::batch(offset, reason));
            }
            let mut hasher = hasher.clone();
            let has_key = records.field(|chunk| hasher.write(chunk)).map_err(corrupt)?;
            let has_value = records.field(|_| ()).map_err(corrupt)?;
            visit(has_key.then(|| hasher.finish()), !has_value);
        }
        Ok(())
    }

    /// Builds a batch of the retained records, which were already validated.
    pub(super) fn retain(
        &mut self,
        batch: &BatchView<'_>,
        stays: &[bool],
        delete_horizon: Option<Timestamp>,
    ) -> Result<Vec<u8>, CompactionError> {
        let retained = batch.retain(&mut self.decompressor, stays, delete_horizon);
        retained.map_err(|error| CompactionError::batch(batch.header().base_offset, error))
    }
}
