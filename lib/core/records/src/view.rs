//! Zero-copy iteration over the batches and records in a slice of a file or frame.
//!
//! Checksums are only verified by an explicit `check_crc`, because batches in the log were verified when they were
//! written. A compressed batch is decompressed in full into the caller's [`Decompressor`], up to the caller's limit.
//! Callers that need no keys or values stream it instead, as `find_record` and `validate` do.

use ottla_vocabulary::{Offset, Timestamp};

use crate::batch::{ATTRIBUTES, BatchError, BatchHeader, HEADER_BYTES, MAGIC, MAGIC_AT};
use crate::compression::{Codec, Cost, Decompressor};
use crate::crc::crc32c;
use crate::legacy;
use crate::record::{Record, read_record, record_timestamp};
use crate::walk::{Plain, RecordShape, Walk};

/// A batch within a slice: its parsed header and all its bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BatchView<'a> {
    header: BatchHeader,
    bytes: &'a [u8],
}

/// Iterates over the batches in `bytes`. If the bytes do not end at a batch boundary, the last item is an error:
/// [`BatchError::Partial`] for a truncated batch. Iteration ends after any error.
pub fn batches(bytes: &[u8]) -> Batches<'_> {
    Batches { rest: bytes, is_stored: false }
}

/// Like [`batches`], for the bytes of a topic's log; see [`BatchView::parse_stored`].
pub fn stored_batches(bytes: &[u8]) -> Batches<'_> {
    Batches { rest: bytes, is_stored: true }
}

/// See [`batches`].
#[derive(Clone, Debug)]
pub struct Batches<'a> {
    rest: &'a [u8],
    is_stored: bool,
}

impl<'a> Iterator for Batches<'a> {
    type Item = Result<BatchView<'a>, BatchError>;

    fn next(&mut self) -> Option<Self::Item> {
        if self.rest.is_empty() {
            return None;
        }
        let view = if self.is_stored { BatchView::parse_stored(self.rest) } else { BatchView::parse(self.rest) };
        self.rest = match &view {
            Ok(batch) => &self.rest[batch.bytes.len()..],
            Err(_) => &[],
        };
        Some(view)
    }
}

impl<'a> BatchView<'a> {
    /// Parses the batch at the start of `bytes`, ignoring anything after it.
    pub fn parse(bytes: &'a [u8]) -> Result<BatchView<'a>, BatchError> {
        let header = BatchHeader::parse(bytes)?;
        let need = header.batch_bytes();
        let partial = BatchError::Partial { have: bytes.len(), need };
        Ok(BatchView { header, bytes: bytes.get(..need).ok_or(partial)? })
    }

    /// Like [`BatchView::parse`], but also accepts a message in a format from before Kafka 0.11. Such a message is verified
    /// and decompressed at once, to derive its header.
    pub fn parse_stored(bytes: &'a [u8]) -> Result<BatchView<'a>, BatchError> {
        match BatchView::parse(bytes) {
            Err(BatchError::Legacy { .. }) => {
                legacy::header(bytes).map(|header| BatchView { header, bytes: &bytes[..header.batch_bytes()] })
            }
            parsed => parsed,
        }
    }

    /// Returns whether this is a message in a format from before Kafka 0.11.
    pub fn is_legacy(&self) -> bool {
        self.bytes[MAGIC_AT] as i8 != MAGIC
    }

    /// Returns the header.
    pub fn header(&self) -> &BatchHeader {
        &self.header
    }

    /// Returns the bytes of the whole batch.
    pub fn bytes(&self) -> &'a [u8] {
        self.bytes
    }

    /// Returns the bytes after the header, which may be compressed.
    ///
    /// # Panics
    /// For a [legacy](BatchView::is_legacy) message, which has no such bytes.
    pub fn records_bytes(&self) -> &'a [u8] {
        assert!(!self.is_legacy(), "a legacy message has no records in the format of a batch");
        &self.bytes[HEADER_BYTES..]
    }

    /// Returns the cost of decompressing the records. It is zero if they are uncompressed, or in a legacy format.
    pub fn cost(&self) -> Cost {
        let codec = self.header.attributes.codec().ok().filter(|codec| *codec != Codec::None && !self.is_legacy());
        codec.map(|codec| Cost::of(codec, self.records_bytes())).unwrap_or_default()
    }

    /// Verifies the checksum.
    pub fn check_crc(&self) -> Result<(), BatchError> {
        if self.is_legacy() {
            return Ok(()); // it was verified when it was parsed
        }
        let computed = crc32c(&self.bytes[ATTRIBUTES..]);
        let stored = self.header.crc;
        if computed == stored {
            return Ok(());
        }
        Err(BatchError::Crc { base_offset: self.header.base_offset.0, stored, computed })
    }

    /// Iterates lazily over the records. A compressed batch is first decompressed into `decompressor`, which uses at
    /// most `bytes_max` for it and keeps the buffer for the next batch.
    pub fn records<'s>(&self, decompressor: &'s mut Decompressor, bytes_max: usize) -> Result<Records<'s>, BatchError>
    where
        'a: 's,
    {
        let rest = match self.header.attributes.codec()? {
            _ if self.is_legacy() => {
                let records = legacy::records(self.bytes, decompressor, bytes_max)?;
                decompressor.hold(records)
            }
            Codec::None => self.records_bytes(),
            codec => decompressor.decompress(codec, self.records_bytes(), bytes_max)?,
        };
        Ok(Records { header: self.header, rest, index: 0 })
    }

    /// Finds the first record whose offset and timestamp satisfy `wanted`. Unlike [`records`](BatchView::records), it
    /// skips keys and values, so it needs little memory however large they are. `record_bytes_max` is
    /// `max.decompressed.message.bytes`; `bytes_max` limits the total decompressed size.
    pub fn find_record(
        &self,
        decompressor: &mut Decompressor,
        record_bytes_max: i32,
        bytes_max: u64,
        mut wanted: impl FnMut(Offset, Timestamp) -> bool,
    ) -> Result<Option<(Offset, Timestamp)>, BatchError> {
        let place = |shape: RecordShape| {
            let offset = self.header.base_offset.0.wrapping_add(i64::from(shape.offset_delta));
            (Offset(offset), record_timestamp(&self.header, shape.timestamp_delta))
        };
        let wanted = |shape| {
            let (offset, timestamp) = place(shape);
            wanted(offset, timestamp)
        };
        let found = match self.header.attributes.codec()? {
            _ if self.is_legacy() => {
                let records = legacy::records(self.bytes, decompressor, bytes_max.try_into().unwrap_or(usize::MAX))?;
                Walk::new(Plain { bytes: &records }, i32::MAX).find(&self.header, wanted)?
            }
            Codec::None => Walk::new(Plain { bytes: self.records_bytes() }, i32::MAX).find(&self.header, wanted)?,
            codec => {
                let pieces = decompressor.pieces(codec, self.records_bytes(), bytes_max);
                Walk::new(pieces, record_bytes_max).find(&self.header, wanted)?
            }
        };
        Ok(found.map(place))
    }
}

/// An iterator over the records of a batch; see [`BatchView::records`]. It ends after any error. If bytes remain after
/// the header's record count, the last item is [`BatchError::Trailing`].
#[derive(Clone, Debug)]
pub struct Records<'s> {
    header: BatchHeader,
    rest: &'s [u8],
    index: i32,
}

impl<'s> Iterator for Records<'s> {
    type Item = Result<Record<'s>, BatchError>;

    fn next(&mut self) -> Option<Self::Item> {
        let count = self.header.records_count;
        if self.index >= count {
            let trailing = !self.rest.is_empty();
            self.rest = &[];
            return trailing.then_some(Err(BatchError::Trailing { count }));
        }
        let index = self.index;
        self.index += 1;
        let record = read_record(&mut self.rest, &self.header);
        Some(record.map_err(|error| {
            self.rest = &[];
            self.index = count;
            BatchError::Record { index, error }
        }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::batch::PREFIX_BYTES;
    use crate::builder::{BatchBuilder, BatchOptions};
    use crate::record::RecordError;

    /// Builds a batch of two records, changes its header, cuts its end, and returns the items of its iterator.
    fn items(change: impl FnOnce(&mut BatchHeader), cut: usize) -> Vec<Result<Offset, BatchError>> {
        let mut builder = BatchBuilder::new(BatchOptions::default());
        builder.push(Timestamp(0), Some(b"key"), None, &[]);
        builder.push(Timestamp(0), None, Some(b"value"), &[]);
        let bytes = builder.finish().unwrap();
        let mut header = BatchHeader::parse(&bytes).unwrap();
        header.batch_length -= cut as i32;
        change(&mut header);
        let bytes = [&header.to_bytes(), &bytes[HEADER_BYTES..bytes.len() - cut]].concat();
        assert_eq!(header.batch_bytes(), PREFIX_BYTES + header.batch_length as usize);
        let view = BatchView::parse(&bytes).unwrap();
        let mut decompressor = Decompressor::new();
        view.records(&mut decompressor, 0).unwrap().map(|record| record.map(|record| record.offset)).collect()
    }

    #[test]
    fn records_end_as_the_header_says_or_with_an_error() {
        let cut = |index| Err(BatchError::Record { index, error: RecordError::Cut });
        let (first, second) = (Ok(Offset(0)), Ok(Offset(1)));
        assert_eq!(items(|_| {}, 0), [first.clone(), second.clone()]);
        assert_eq!(items(|_| {}, 1), [first.clone(), cut(1)]);
        assert_eq!(items(|header| header.records_count = 3, 0), [first.clone(), second, cut(2)]);
        assert_eq!(items(|header| header.records_count = 1, 0), [first, Err(BatchError::Trailing { count: 1 })]);
        assert_eq!(items(|header| header.records_count = -1, 0), [Err(BatchError::Trailing { count: -1 })]);
    }
}
