//! Scans the batch headers of a segment's file without parsing the records, and verifies whole batches.
//!
//! A lookup scans a few headers from an index entry; recovery scans a whole file. Either uses one bounded buffer,
//! regardless of the lengths that the file claims. Only an intact message from before Kafka 0.11 is read whole, because
//! it has no header that gives its offsets.

use std::sync::Arc;

use crc_fast::{CrcAlgorithm, Digest};
use ottla_records::{
    BatchError, BatchHeader, BatchView, ControlRecordType, Decompressor, EndTransactionMarker, HEADER_BYTES,
    PREFIX_BYTES, import,
};
use ottla_vocabulary::Offset;

use crate::files::{FileError, LogFile};
use crate::producer_state::Marker;

/// The buffer size for a few adjacent headers: one page.
pub(crate) const LOOKUP_BYTES: usize = 4 << 10;
/// The buffer size for scanning a whole file, so that one read covers many small batches.
pub(crate) const SCAN_BYTES: usize = 256 << 10;

/// A control batch holds one record of about 20 bytes. Anything larger than this is not a transaction marker.
const MARKER_BYTES_MAX: usize = 1 << 10;

/// The CRC of a batch covers the bytes from its attributes on.
const SUMMED_FROM: u64 = 21;
/// The CRC of a message from before Kafka 0.11 covers the bytes from its format version on.
const LEGACY_SUMMED_FROM: u64 = 16;

/// A cursor over the batch headers of a file.
pub(crate) struct Walk {
    file: Arc<dyn LogFile>,
    /// Where the next batch begins.
    position: u64,
    end: u64,
    buffer: Vec<u8>,
    buffer_at: u64,
    chunk_bytes: usize,
}

/// A batch in a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct FoundBatch {
    pub(crate) position: u32,
    pub(crate) header: BatchHeader,
    /// Set for a message from before Kafka 0.11, which has another kind of checksum.
    is_legacy: bool,
}

/// Why a scan stopped early.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum WalkError {
    #[error(transparent)]
    File(#[from] FileError),
    /// The bytes at this position are not a complete, valid batch.
    #[error("at position {position}: {error}")]
    Batch { position: u64, error: BatchError },
    /// The batch at this position is not the one that the index entry describes.
    #[error("the index points to position {position}, where another batch begins")]
    Misdirected { position: u32 },
}

impl FoundBatch {
    /// Returns the position of the next batch.
    pub(crate) fn end(&self) -> u64 {
        u64::from(self.position) + self.header.batch_bytes() as u64
    }
}

impl Walk {
    /// Starts at a batch boundary. `end` is the end of the file, which may be in the middle of a batch.
    pub(crate) fn new(file: Arc<dyn LogFile>, position: u64, end: u64, chunk_bytes: usize) -> Walk {
        Walk { file, position, end, buffer: Vec::new(), buffer_at: 0, chunk_bytes }
    }

    /// Returns the next batch. It is complete, but its checksum is not verified.
    pub(crate) fn next(&mut self) -> Result<Option<FoundBatch>, WalkError> {
        let position = self.position;
        let left = self.end.saturating_sub(position);
        if left == 0 {
            return Ok(None);
        }
        let refuse = |error| WalkError::Batch { position, error };
        let (header, is_legacy) = match BatchHeader::parse(self.at(position, HEADER_BYTES)?) {
            Err(BatchError::Legacy { .. }) => (self.legacy_header(position)?, true),
            parsed => (parsed.map_err(refuse)?, false),
        };
        let need = header.batch_bytes();
        if need as u64 > left {
            return Err(refuse(BatchError::Partial { have: left as usize, need }));
        }
        self.position += need as u64;
        let position = u32::try_from(position).unwrap_or(u32::MAX); // segments are below 2 GiB
        Ok(Some(FoundBatch { position, header, is_legacy }))
    }

    /// Like [`Walk::next`], but returns `None` at an invalid batch.
    pub(crate) fn next_valid(&mut self) -> Result<Option<FoundBatch>, FileError> {
        match self.next() {
            Ok(batch) => Ok(batch),
            Err(WalkError::File(error)) => Err(error),
            Err(WalkError::Batch { .. } | WalkError::Misdirected { .. }) => Ok(None),
        }
    }

    /// Verifies the checksum of a batch, reading it in chunks.
    pub(crate) fn check_crc(&mut self, batch: &FoundBatch) -> Result<(), WalkError> {
        let (algorithm, summed_from) = if batch.is_legacy {
            (CrcAlgorithm::Crc32IsoHdlc, LEGACY_SUMMED_FROM)
        } else {
            (CrcAlgorithm::Crc32Iscsi, SUMMED_FROM)
        };
        let computed = self.checksum(algorithm, u64::from(batch.position) + summed_from, batch.end())?;
        let stored = batch.header.crc;
        if computed == stored {
            return Ok(());
        }
        let error = BatchError::Crc { base_offset: batch.header.base_offset.0, stored, computed };
        Err(WalkError::Batch { position: batch.position.into(), error })
    }

    /// Derives the header of a message of format 0 or 1. Its checksum comes first, so that garbage allocates nothing.
    /// As with a batch, only [`Walk::check_crc`] fails on damage, so that recovery keeps the synced records after it.
    fn legacy_header(&mut self, position: u64) -> Result<BatchHeader, WalkError> {
        let refuse = |error| WalkError::Batch { position, error };
        let start = self.at(position, HEADER_BYTES)?;
        let need = match BatchView::parse_stored(start) {
            Err(BatchError::Partial { need, .. }) => need,
            Err(BatchError::Crc { base_offset, stored, .. }) => {
                let length = u32::from_be_bytes(start.as_chunks().0[2]);
                return Ok(damaged_header(Offset(base_offset), length as usize, stored));
            }
            parsed => return parsed.map(|message| *message.header()).map_err(refuse),
        };
        // After the offset come the length of the rest, and the CRC-32 of the rest.
        let (base_offset, stored) =
            (i64::from_be_bytes(start.as_chunks().0[0]), u32::from_be_bytes(start.as_chunks().0[3]));
        let end = position + need as u64;
        if self.end < end {
            return Err(refuse(BatchError::Partial { have: (self.end - position) as usize, need }));
        }
        let computed = self.checksum(CrcAlgorithm::Crc32IsoHdlc, position + LEGACY_SUMMED_FROM, end)?;
        if computed != stored {
            return Ok(damaged_header(Offset(base_offset), need - PREFIX_BYTES, stored));
        }
        BatchView::parse_stored(self.at(position, need)?).map(|message| *message.header()).map_err(refuse)
    }

    fn checksum(&mut self, algorithm: CrcAlgorithm, mut position: u64, end: u64) -> Result<u32, FileError> {
        let mut digest = Digest::new(algorithm);
        while position < end {
            let left = usize::try_from(end - position).unwrap_or(usize::MAX);
            let piece = self.at(position, left.min(self.chunk_bytes))?;
            if piece.is_empty() {
                break; // the file has shrunk, so the checksum will not match
            }
            digest.update(piece);
            position += piece.len() as u64;
        }
        Ok(digest.finalize() as u32)
    }

    /// Reads the marker of a control batch. Returns `None` if the batch does not end a transaction or compaction has
    /// emptied it.
    pub(crate) fn marker(&mut self, batch: &FoundBatch) -> Result<Option<Marker>, FileError> {
        let bytes = batch.header.batch_bytes();
        if !batch.header.attributes.is_control() || bytes > MARKER_BYTES_MAX {
            return Ok(None);
        }
        let bytes = self.at(batch.position.into(), bytes)?;
        Ok(BatchView::parse(bytes).ok().and_then(|view| marker_of(&view)))
    }

    /// Reads bytes through the buffer. Returns fewer than requested at the end of the file.
    fn at(&mut self, position: u64, length: usize) -> Result<&[u8], FileError> {
        let length = length.min(usize::try_from(self.end.saturating_sub(position)).unwrap_or(usize::MAX));
        let buffered = self.buffer_at..self.buffer_at + self.buffer.len() as u64;
        if !(buffered.contains(&position) && position + length as u64 <= buffered.end) {
            let ahead = (self.end - position).min(self.chunk_bytes.max(length) as u64) as usize;
            self.buffer.clear(); // a failed read must not leave stale bytes in the buffer
            let mut buffer = std::mem::take(&mut self.buffer);
            buffer.resize(ahead, 0);
            let mut read = self.file.read_at(position, &mut buffer);
            if read.is_err() && length < ahead {
                // The unreadable part may be in the read-ahead, so retry with only the requested bytes.
                buffer.truncate(length);
                read = self.file.read_at(position, &mut buffer);
            }
            let read = read?;
            buffer.truncate(read);
            (self.buffer, self.buffer_at) = (buffer, position);
        }
        let from = (position - self.buffer_at) as usize;
        Ok(&self.buffer[from..self.buffer.len().min(from + length)])
    }
}

/// Parses the marker of a control batch that is in memory.
pub(crate) fn marker_of(batch: &BatchView<'_>) -> Option<Marker> {
    if !batch.header().attributes.is_control() || batch.bytes().len() > MARKER_BYTES_MAX {
        return None;
    }
    let mut decompressor = Decompressor::new();
    let record = batch.records(&mut decompressor, MARKER_BYTES_MAX).ok()?.next()?.ok()?;
    let aborts = match ControlRecordType::of(&record)? {
        ControlRecordType::Abort => true,
        ControlRecordType::Commit => false,
        _ => return None,
    };
    let coordinator_epoch = EndTransactionMarker::parse(record.value?)?.coordinator_epoch;
    Some(Marker { aborts, coordinator_epoch })
}

/// Returns a header for a message of format 0 or 1 whose checksum is wrong. It counts as its last offset alone.
fn damaged_header(last_offset: Offset, length: usize, crc: u32) -> BatchHeader {
    BatchHeader { batch_length: length as i32, crc, records_count: 1, ..import::empty(last_offset, 0) }
}
