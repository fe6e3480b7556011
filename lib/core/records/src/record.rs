//! One record of a batch, format version 2. It borrows from the batch's (decompressed) bytes.
//!
//! The fields are length, attributes, timestamp delta, offset delta, key, value and headers. Lengths are varints, with
//! −1 for null. A record is fully validated when it is parsed, so iterating over its headers cannot fail.

use ottla_vocabulary::{Offset, Timestamp};
use thiserror::Error;

use crate::batch::{BatchHeader, TimestampType};
use crate::varint::{read_varint, read_varlong, varint_bytes, varlong_bytes, write_varint, write_varlong};

/// Why a record is malformed.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum RecordError {
    /// The record is truncated.
    #[error("the bytes end within it")]
    Cut,
    /// Its length is negative or too small for its fields.
    #[error("invalid record size {size}")]
    Size {
        /// The claimed size.
        size: i32,
    },
    /// Its length exceeds the caller's limit.
    #[error("record size {size} exceeds the configured maximum record size of {size_max}")]
    TooLarge {
        /// The claimed size.
        size: i32,
        /// The limit.
        size_max: i32,
    },
    /// A varint is too long, or extends beyond the record.
    #[error("invalid record structure")]
    Varint,
    /// A field extends beyond the record.
    #[error("a field of {length} bytes is longer than its record")]
    Field {
        /// The claimed length.
        length: i32,
    },
    /// The number of headers is negative or too large for the record.
    #[error("invalid number of record headers {count}")]
    HeaderCount {
        /// The claimed number.
        count: i32,
    },
    /// A header without a key.
    #[error("invalid negative header key size {length}")]
    HeaderKey {
        /// The claimed length.
        length: i32,
    },
    /// The fields end before the record does.
    #[error("record of {size} bytes has {left} bytes after its last field")]
    Trailing {
        /// The claimed size.
        size: i32,
        /// The number of trailing bytes.
        left: usize,
    },
}

/// One record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Record<'a> {
    /// Its offset in the partition.
    pub offset: Offset,
    /// The producer's timestamp, or the append time of its batch.
    pub timestamp: Timestamp,
    /// The key, or null.
    pub key: Option<&'a [u8]>,
    /// The value, or null: a tombstone on a compacted topic.
    pub value: Option<&'a [u8]>,
    /// Its headers in order, including duplicates.
    pub headers: Headers<'a>,
    /// Its uncompressed size, including the length prefix.
    pub bytes: usize,
}

/// The headers of a record. They are already validated, so iterating cannot fail.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Headers<'a> {
    count: i32,
    bytes: &'a [u8],
}

/// One header of a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Header<'a> {
    /// The key. It is text by convention, but this is not checked.
    pub key: &'a [u8],
    /// The value, or null.
    pub value: Option<&'a [u8]>,
}

impl<'a> Headers<'a> {
    /// Returns the number of headers.
    pub fn len(&self) -> usize {
        self.count as usize
    }

    /// Returns whether there are no headers.
    pub fn is_empty(&self) -> bool {
        self.count == 0
    }

    /// Iterates over the headers in order.
    pub fn iter(&self) -> impl ExactSizeIterator<Item = Header<'a>> + Clone + use<'a> {
        HeadersIter { left: self.count, rest: self.bytes }
    }

    /// Returns the last header with this key, like Kafka's `lastHeader`.
    pub fn last(&self, key: &[u8]) -> Option<Header<'a>> {
        self.iter().filter(|header| header.key == key).last()
    }
}

/// An iterator over the remaining headers.
#[derive(Clone)]
struct HeadersIter<'a> {
    left: i32,
    rest: &'a [u8],
}

impl<'a> Iterator for HeadersIter<'a> {
    type Item = Header<'a>;

    fn next(&mut self) -> Option<Header<'a>> {
        if self.left == 0 {
            return None;
        }
        self.left -= 1;
        read_header(&mut self.rest).ok()
    }

    fn size_hint(&self) -> (usize, Option<usize>) {
        (self.left as usize, Some(self.left as usize))
    }
}

impl ExactSizeIterator for HeadersIter<'_> {}

/// A record's raw fields, with deltas instead of absolute values.
pub(crate) struct Fields<'a> {
    pub(crate) timestamp_delta: i64,
    pub(crate) offset_delta: i32,
    pub(crate) key: Option<&'a [u8]>,
    pub(crate) value: Option<&'a [u8]>,
    pub(crate) headers: Headers<'a>,
}

/// Parses the record at the start of `rest`, and advances `rest` past it.
pub(crate) fn read_record<'a>(rest: &mut &'a [u8], batch: &BatchHeader) -> Result<Record<'a>, RecordError> {
    let before = rest.len();
    let size = take_varint(rest).map_err(|_| RecordError::Cut)?;
    let length = usize::try_from(size).map_err(|_| RecordError::Size { size })?;
    let (body, after) = rest.split_at_checked(length).ok_or(RecordError::Cut)?;
    *rest = after;
    let fields = read_fields(size, body)?;
    Ok(Record {
        offset: Offset(batch.base_offset.0.wrapping_add(i64::from(fields.offset_delta))),
        timestamp: record_timestamp(batch, fields.timestamp_delta),
        key: fields.key,
        value: fields.value,
        headers: fields.headers,
        bytes: before - after.len(),
    })
}

/// Parses `body` as exactly one record. `size` is its claimed length.
#[inline]
pub(crate) fn read_fields(size: i32, body: &[u8]) -> Result<Fields<'_>, RecordError> {
    let (_attributes, mut rest) = body.split_first().ok_or(RecordError::Size { size })?;
    let fields = Fields {
        timestamp_delta: take_varlong(&mut rest)?,
        offset_delta: take_varint(&mut rest)?,
        key: take_nullable(&mut rest)?,
        value: take_nullable(&mut rest)?,
        headers: take_headers(&mut rest)?,
    };
    if !rest.is_empty() {
        return Err(RecordError::Trailing { size, left: rest.len() });
    }
    Ok(fields)
}

/// Returns a record's timestamp: the batch's base plus the delta, or the batch's append time.
pub(crate) fn record_timestamp(batch: &BatchHeader, delta: i64) -> Timestamp {
    match batch.attributes.timestamp_type() {
        TimestampType::CreateTime => Timestamp(batch.base_timestamp.0.wrapping_add(delta)),
        TimestampType::LogAppendTime => batch.max_timestamp,
    }
}

/// Appends a record with these deltas. The caller keeps each length within 31 bits.
pub(crate) fn write_record<'h>(
    out: &mut Vec<u8>,
    timestamp_delta: i64,
    offset_delta: i32,
    key: Option<&[u8]>,
    value: Option<&[u8]>,
    headers: impl ExactSizeIterator<Item = Header<'h>> + Clone,
) {
    let nullable_bytes = |field: Option<&[u8]>| match field {
        None => varint_bytes(-1),
        Some(field) => varint_bytes(field.len() as i32) + field.len(),
    };
    let headers_bytes: usize =
        headers.clone().map(|header| nullable_bytes(Some(header.key)) + nullable_bytes(header.value)).sum();
    let size = 1
        + varlong_bytes(timestamp_delta)
        + varint_bytes(offset_delta)
        + nullable_bytes(key)
        + nullable_bytes(value)
        + varint_bytes(headers.len() as i32)
        + headers_bytes;

    write_varint(out, size as i32);
    let start = out.len();
    out.push(0); // attributes of a record: none exist
    write_varlong(out, timestamp_delta);
    write_varint(out, offset_delta);
    write_nullable(out, key);
    write_nullable(out, value);
    write_varint(out, headers.len() as i32);
    for header in headers {
        write_nullable(out, Some(header.key));
        write_nullable(out, header.value);
    }
    debug_assert_eq!(out.len() - start, size);
}

fn write_nullable(out: &mut Vec<u8>, field: Option<&[u8]>) {
    match field {
        None => write_varint(out, -1),
        Some(field) => {
            write_varint(out, field.len() as i32);
            out.extend_from_slice(field);
        }
    }
}

fn take_headers<'a>(body: &mut &'a [u8]) -> Result<Headers<'a>, RecordError> {
    let count = take_varint(body)?;
    // Java's bound is the number of remaining bytes. It is generous, since a header takes at least two.
    if count < 0 || count as usize > body.len() {
        return Err(RecordError::HeaderCount { count });
    }
    let bytes = *body;
    for _ in 0..count {
        read_header(body)?;
    }
    Ok(Headers { count, bytes: &bytes[..bytes.len() - body.len()] })
}

fn read_header<'a>(rest: &mut &'a [u8]) -> Result<Header<'a>, RecordError> {
    let length = take_varint(rest)?;
    if length < 0 {
        return Err(RecordError::HeaderKey { length });
    }
    let key = take_bytes(rest, length)?;
    Ok(Header { key, value: take_nullable(rest)? })
}

fn take_nullable<'a>(rest: &mut &'a [u8]) -> Result<Option<&'a [u8]>, RecordError> {
    // Java treats every negative length as null.
    let length = take_varint(rest)?;
    if length < 0 { Ok(None) } else { take_bytes(rest, length).map(Some) }
}

fn take_bytes<'a>(rest: &mut &'a [u8], length: i32) -> Result<&'a [u8], RecordError> {
    let (field, after) = rest.split_at_checked(length as usize).ok_or(RecordError::Field { length })?;
    *rest = after;
    Ok(field)
}

#[inline]
fn take_varint(rest: &mut &[u8]) -> Result<i32, RecordError> {
    let (value, taken) = read_varint(rest).ok_or(RecordError::Varint)?;
    *rest = &rest[taken..];
    Ok(value)
}

#[inline]
fn take_varlong(rest: &mut &[u8]) -> Result<i64, RecordError> {
    let (value, taken) = read_varlong(rest).ok_or(RecordError::Varint)?;
    *rest = &rest[taken..];
    Ok(value)
}
