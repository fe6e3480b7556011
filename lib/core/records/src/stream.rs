//! Reads and filters the records of a stored batch in little memory, however large the batch or one record is.
//!
//! The headers of records are skipped or copied, but not parsed.

use ottla_vocabulary::{Offset, Timestamp};
use thiserror::Error;

use crate::batch::{Attributes, BatchError, BatchHeader, HEADER_BYTES, PREFIX_BYTES};
use crate::builder::BuildError;
use crate::compression::memory::USUAL_BYTES_MAX;
use crate::compression::{Codec, CompressError, Compression, Decompressor, Encoder, PIECE_BYTES, Pieces};
use crate::legacy;
use crate::record::{RecordError, record_timestamp};
use crate::varint::{
    VARLONG_BYTES_MAX, read_varint, read_varlong, varint_bytes, varlong_bytes, write_varint, write_varlong,
};
use crate::view::BatchView;

/// Retained records up to this size are collected and then compressed. More take a second pass over their batch, because
/// some consumers need a Zstandard frame to declare its size.
const COLLECTED_BYTES_MAX: u64 = 512 << 10;

/// The fields of a record before its key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RecordStart {
    /// Its offset in the partition.
    pub offset: Offset,
    /// The producer's timestamp, or the append time of its batch.
    pub timestamp: Timestamp,
    /// Its uncompressed size, without the length prefix.
    pub bytes: usize,
}

/// A cursor over the records of a batch; see [`BatchView::stream`].
pub struct RecordStream<'s> {
    header: BatchHeader,
    pieces: Pieces<'s>,
    /// How much of the current piece was moved to `buffer`.
    moved: usize,
    buffer: Vec<u8>,
    at: usize,
    /// The index and the unread bytes of the current record.
    index: i32,
    left: usize,
}

/// Why [`BatchView::retain`] failed.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum RetainError {
    /// The batch is malformed.
    #[error(transparent)]
    Read(#[from] BatchError),
    /// The retained records do not fit the format.
    #[error(transparent)]
    Build(#[from] BuildError),
    /// The codec failed.
    #[error(transparent)]
    Compress(#[from] CompressError),
}

impl BatchView<'_> {
    /// Starts reading the records, which may decompress to `bytes_max`. It waits like [`Decompressor::pieces`].
    pub fn stream<'s>(
        &'s self,
        decompressor: &'s mut Decompressor,
        bytes_max: u64,
    ) -> Result<RecordStream<'s>, BatchError> {
        self.stream_with(decompressor, bytes_max, 0)
    }

    /// Builds a batch of the records whose flag in `stays` is set. Like Kafka, uses the same codec at its default level.
    pub fn retain(
        &self,
        decompressor: &mut Decompressor,
        stays: &[bool],
        delete_horizon: Option<Timestamp>,
    ) -> Result<Vec<u8>, RetainError> {
        let compression = Compression::new(self.header().attributes.codec()?);
        let mut plain = Vec::new();
        let mut plain_bytes = 0;
        let mut header = self.stream(decompressor, u64::MAX)?.copy(stays, delete_horizon, |bytes| {
            plain_bytes += bytes.len() as u64;
            if plain_bytes <= COLLECTED_BYTES_MAX {
                plain.extend_from_slice(bytes);
            }
            Ok(())
        })?;
        let mut out = vec![0; HEADER_BYTES];
        if plain_bytes <= COLLECTED_BYTES_MAX {
            compression.compress(&plain, &mut out)?;
        } else {
            plain.clear();
            let mut encoder = Encoder::new(compression, plain_bytes, &mut out)?;
            // With a smaller window than the producer's, the batch could grow many times over.
            let added = encoder.widen(self.cost().memory_bytes.min(USUAL_BYTES_MAX))?;
            let mut stream =
                self.stream_with(decompressor, u64::MAX, added + Encoder::memory_bytes(compression, plain_bytes))?;
            stream.copy(stays, delete_horizon, |bytes| {
                plain.extend_from_slice(bytes);
                if PIECE_BYTES <= plain.len() {
                    encoder.write(plain.drain(..PIECE_BYTES).as_slice())?;
                }
                Ok(())
            })?;
            encoder.write(&plain)?;
            encoder.finish()?;
        }
        header.batch_length = length_of(out.len() - PREFIX_BYTES)?;
        header.seal(&out[HEADER_BYTES..]);
        out[..HEADER_BYTES].copy_from_slice(&header.to_bytes());
        Ok(out)
    }

    fn stream_with<'s>(
        &'s self,
        decompressor: &'s mut Decompressor,
        bytes_max: u64,
        encoder_bytes: u64,
    ) -> Result<RecordStream<'s>, BatchError> {
        let mut buffer = Vec::new();
        let pieces = match self.header().attributes.codec()? {
            _ if self.is_legacy() => {
                buffer = legacy::records(self.bytes(), decompressor, bytes_max.try_into().unwrap_or(usize::MAX))?;
                decompressor.pieces(Codec::None, &[], 0)
            }
            Codec::None => decompressor.pieces(Codec::None, self.records_bytes(), u64::MAX),
            codec => decompressor.pieces_with(codec, self.records_bytes(), bytes_max, encoder_bytes),
        };
        Ok(RecordStream { header: *self.header(), pieces, moved: 0, buffer, at: 0, index: -1, left: 0 })
    }
}

impl RecordStream<'_> {
    /// Skips the rest of the current record, and starts the next one.
    pub fn next_record(&mut self) -> Result<Option<RecordStart>, BatchError> {
        while 0 < self.left {
            self.take(self.left.min(PIECE_BYTES))?;
        }
        let count = self.header.records_count;
        if count <= self.index + 1 {
            return if self.peek(1)?.is_empty() { Ok(None) } else { Err(BatchError::Trailing { count }) };
        }
        self.index += 1;
        self.left = usize::MAX;
        let size = self.number(read_varint)?;
        let bytes = usize::try_from(size).map_err(|_| self.malformed(RecordError::Size { size }))?;
        self.left = bytes;
        let _attributes = self.take(1)?;
        let timestamp_delta = self.number(read_varlong)?;
        let offset = Offset(self.header.base_offset.0.wrapping_add(self.number(read_varint)?.into()));
        Ok(Some(RecordStart { offset, timestamp: record_timestamp(&self.header, timestamp_delta), bytes }))
    }

    /// Passes the key to `read`, or the value on the second call. Equal fields arrive in equal chunks. Returns false for null.
    pub fn field(&mut self, mut read: impl FnMut(&[u8])) -> Result<bool, BatchError> {
        let Ok(mut length) = usize::try_from(self.number(read_varint)?) else { return Ok(false) };
        while 0 < length {
            let chunk = self.take(length.min(PIECE_BYTES))?;
            length -= chunk.len();
            read(chunk);
        }
        Ok(true)
    }

    /// Like [`RecordStream::field`], but returns a copy of at most the first `bytes_max` bytes.
    pub fn field_up_to(&mut self, bytes_max: usize) -> Result<Option<Vec<u8>>, BatchError> {
        let mut copy = Vec::new();
        let is_set = self.field(|chunk| copy.extend_from_slice(&chunk[..chunk.len().min(bytes_max - copy.len())]))?;
        Ok(is_set.then_some(copy))
    }

    /// Passes the retained records to `write`. Returns their header, without its length and checksum.
    fn copy(
        &mut self,
        stays: &[bool],
        delete_horizon: Option<Timestamp>,
        mut write: impl FnMut(&[u8]) -> Result<(), CompressError>,
    ) -> Result<BatchHeader, RetainError> {
        let old = self.header.attributes;
        let attributes = Attributes::default()
            .with_codec(old.codec()?)
            .with_timestamp_type(old.timestamp_type())
            .with_transactional(old.is_transactional())
            .with_control(old.is_control())
            .with_delete_horizon(delete_horizon.is_some());
        let mut header = BatchHeader { attributes, records_count: 0, max_timestamp: Timestamp::NONE, ..self.header };
        let mut start = Vec::new();
        for stays in stays {
            let Some(record) = self.next_record()?.filter(|_| *stays) else { continue };
            if header.records_count == 0 {
                header.base_timestamp = delete_horizon.unwrap_or(record.timestamp);
            }
            header.records_count += 1;
            header.max_timestamp = header.max_timestamp.max(record.timestamp);
            let timestamp_delta = record.timestamp.0.wrapping_sub(header.base_timestamp.0);
            let offset_delta = record.offset.0.wrapping_sub(header.base_offset.0) as i32;
            start.clear();
            write_varint(
                &mut start,
                length_of(1 + varlong_bytes(timestamp_delta) + varint_bytes(offset_delta) + self.left)?,
            );
            start.push(0); // attributes
            write_varlong(&mut start, timestamp_delta);
            write_varint(&mut start, offset_delta);
            write(&start)?;
            while 0 < self.left {
                write(self.take(self.left.min(PIECE_BYTES))?)?;
            }
        }
        Ok(header)
    }

    #[inline]
    fn number<N>(&mut self, read: impl Fn(&[u8]) -> Option<(N, usize)>) -> Result<N, BatchError> {
        let (number, length) =
            read(self.peek(VARLONG_BYTES_MAX)?).ok_or_else(|| self.malformed(RecordError::Varint))?;
        self.take(length)?;
        Ok(number)
    }

    /// Consumes bytes of the current record.
    #[inline]
    fn take(&mut self, length: usize) -> Result<&[u8], BatchError> {
        if self.left < length || self.peek(length)?.len() < length {
            return Err(self.malformed(RecordError::Cut));
        }
        self.left -= length;
        self.at += length;
        Ok(&self.buffer[self.at - length..self.at])
    }

    /// Returns at least `length` unread bytes, unless the batch ends first.
    #[inline]
    fn peek(&mut self, length: usize) -> Result<&[u8], BatchError> {
        while self.buffer.len() - self.at < length && self.refill()? {}
        Ok(&self.buffer[self.at..])
    }

    /// Adds output to the buffer. Returns false at the end.
    fn refill(&mut self) -> Result<bool, BatchError> {
        if self.moved == self.pieces.piece().len() {
            self.moved = 0;
            self.pieces.advance()?;
        }
        let Some(chunk) = self.pieces.piece()[self.moved..].chunks(PIECE_BYTES).next() else { return Ok(false) };
        self.buffer.drain(..std::mem::take(&mut self.at));
        self.buffer.extend_from_slice(chunk);
        self.moved += chunk.len();
        Ok(true)
    }

    fn malformed(&self, error: RecordError) -> BatchError {
        BatchError::Record { index: self.index, error }
    }
}

fn length_of(bytes: usize) -> Result<i32, BuildError> {
    i32::try_from(bytes).map_err(|_| BuildError::TooLarge { bytes })
}
