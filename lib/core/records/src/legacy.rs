//! Reads the message formats 0 and 1, which logs from before Kafka 0.11 may still hold.
//!
//! Like Kafka 4, a broker keeps, serves and replicates such messages unchanged, and accepts none from producers. Each
//! message is presented as a batch without a producer and a leader epoch, so that no other code needs a second format.
//!
//! A compressed message wraps further messages in its value, and has the offset of the last one. Their own offsets are
//! absolute in format 0, and relative in format 1. The first offset is therefore known only after decompression.

use std::borrow::Cow;

use ottla_vocabulary::{LeaderEpoch, Offset, ProducerEpoch, ProducerId, Sequence, Timestamp};

use crate::batch::{Attributes, BatchError, BatchHeader, PREFIX_BYTES, TimestampType};
use crate::compression::{Codec, Decompressor, lz4};
use crate::record::{RecordError, write_record};

/// The most bytes that one message is decompressed to. Brokers of that time accepted 1 MB by default.
const UNPACKED_BYTES_MAX: usize = 64 << 20;

/// The checksum follows the offset and the length, and covers all bytes after it.
const SUMMED_FROM: usize = PREFIX_BYTES + 4;

#[derive(Clone, Copy)]
struct Message<'a> {
    offset: i64,
    magic: u8,
    attributes: Attributes,
    timestamp: Timestamp,
    key: Option<&'a [u8]>,
    value: Option<&'a [u8]>,
}

/// Verifies the message at the start of `bytes`, and returns the header of an equivalent batch, but with the size of
/// the message. [`BatchHeader::parse`] must have recognized the format.
pub(crate) fn header(bytes: &[u8]) -> Result<BatchHeader, BatchError> {
    let [length, stored] = [2, 3].map(|word| u32::from_be_bytes(bytes.as_chunks().0[word]));
    let need = PREFIX_BYTES + length as usize;
    let mut bytes = bytes.get(..need).ok_or(BatchError::Partial { have: bytes.len(), need })?;
    let computed = crc_fast::crc32_iso_hdlc(&bytes[SUMMED_FROM..]);
    if computed != stored {
        return Err(BatchError::Crc { base_offset: i64::from_be_bytes(bytes.as_chunks().0[0]), stored, computed });
    }
    let outer = take_message(&mut bytes).ok_or(malformed(0))?;
    // An intact message that cannot be unpacked counts as its last offset alone. An error would make recovery truncate it.
    let (first, count) = unpack(outer, &mut Decompressor::new(), UNPACKED_BYTES_MAX)
        .map_or((outer.offset, 1), |inner| (inner[0].offset, inner.len()));
    Ok(BatchHeader {
        base_offset: Offset(first),
        batch_length: length as i32,
        partition_leader_epoch: LeaderEpoch::NONE,
        crc: stored,
        attributes: outer.attributes,
        last_offset_delta: (outer.offset - first) as i32,
        base_timestamp: outer.timestamp,
        max_timestamp: outer.timestamp,
        producer_id: ProducerId::NONE,
        producer_epoch: ProducerEpoch::NONE,
        base_sequence: Sequence::NONE,
        records_count: count as i32,
    })
}

/// Returns the uncompressed records of the batch whose header [`header`] returns.
pub(crate) fn records(
    mut bytes: &[u8],
    decompressor: &mut Decompressor,
    bytes_max: usize,
) -> Result<Vec<u8>, BatchError> {
    let outer = take_message(&mut bytes).ok_or(malformed(0))?;
    let (inner, mut records) = (unpack(outer, decompressor, bytes_max.min(UNPACKED_BYTES_MAX))?, Vec::new());
    for message in &inner {
        let timestamp_delta = message.timestamp.0.wrapping_sub(outer.timestamp.0);
        let offset_delta = (message.offset - inner[0].offset) as i32;
        write_record(&mut records, timestamp_delta, offset_delta, message.key, message.value, std::iter::empty());
    }
    Ok(records)
}

/// Returns the messages that one message stands for: at least one, with ascending offsets that fit one batch.
fn unpack<'a>(
    outer: Message<'a>,
    decompressor: &'a mut Decompressor,
    bytes_max: usize,
) -> Result<Vec<Message<'a>>, BatchError> {
    let (codec, mut value) = (outer.attributes.codec()?, Cow::Borrowed(outer.value.unwrap_or_default()));
    if codec == Codec::None {
        return Ok(vec![outer]);
    }
    if (outer.magic, codec) == (0, Codec::Lz4) {
        lz4::repair_descriptor(value.to_mut()).ok_or(malformed(0))?;
    }
    let (mut rest, mut inner) = (decompressor.decompress(codec, &value, bytes_max)?, Vec::<Message<'_>>::new());
    while !rest.is_empty() {
        let follows = |next: &Message<'_>| inner.last().map_or(0 <= next.offset, |last| last.offset < next.offset);
        let message =
            take_message(&mut rest).filter(|next| follows(next) && next.attributes.codec() == Ok(Codec::None));
        inner.push(message.ok_or(malformed(inner.len()))?);
    }
    let (first, last) = inner.first().zip(inner.last()).map(|(a, b)| (a.offset, b.offset)).ok_or(malformed(0))?;
    if outer.offset < last - first || i64::from(i32::MAX) < last - first {
        return Err(malformed(0));
    }
    for message in &mut inner {
        message.offset = outer.offset - (last - message.offset);
    }
    Ok(inner)
}

/// Reads the next message, without verifying its checksum.
fn take_message<'a>(rest: &mut &'a [u8]) -> Option<Message<'a>> {
    let (offset, length) = (i64::from_be_bytes(take(rest)?), u32::from_be_bytes(take(rest)?));
    let mut body = rest.split_off(..length as usize)?;
    let [_, _, _, _, magic, flags] = take(&mut body)?;
    // The codec and the timestamp type have the same bits as in a batch.
    let flags = Attributes(i16::from(flags & 0b1111));
    let (attributes, timestamp) = match magic {
        0 => (flags.with_timestamp_type(TimestampType::CreateTime), Timestamp::NONE),
        1 => (flags, Timestamp(i64::from_be_bytes(take(&mut body)?))),
        _ => return None,
    };
    let mut field = || match usize::try_from(i32::from_be_bytes(take(&mut body)?)) {
        Ok(length) => body.split_off(..length).map(Some),
        Err(_) => Some(None),
    };
    Some(Message { offset, magic, attributes, timestamp, key: field()?, value: field()? })
}

fn take<const N: usize>(rest: &mut &[u8]) -> Option<[u8; N]> {
    rest.split_off(..N)?.try_into().ok()
}

fn malformed(index: usize) -> BatchError {
    BatchError::Record { index: index as i32, error: RecordError::Cut }
}
