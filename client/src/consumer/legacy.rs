//! Converts the message formats 0 and 1, which topics from before Kafka 0.11 may still hold, into record batches.
//!
//! A compressed message wraps further messages in its value, and has the offset of the last one. Their own offsets are
//! absolute in format 0, and relative in format 1.

use ottla_records::{
    BatchBuilder, BatchError, BatchHeader, BatchOptions, Codec, Compression, Decompressor, PREFIX_BYTES,
};
use ottla_vocabulary::{Offset, Timestamp};
use twox_hash::XxHash32;

/// The maximum decompressed size of one message.
const MESSAGE_BYTES_MAX: usize = 32 << 20;
/// The uncompressed size after which the remaining messages are left for the next fetch.
const CONVERTED_BYTES_MAX: usize = 4 << 20;

struct Message<'a> {
    offset: i64,
    magic: u8,
    attributes: u8,
    timestamp: Timestamp,
    key: Option<&'a [u8]>,
    value: Option<&'a [u8]>,
}

/// Replaces fetched bytes that start with old messages by batches, up to the first that cannot be converted.
pub(crate) fn upgrade(bytes: &mut Vec<u8>) {
    if !matches!(BatchHeader::parse(bytes), Err(BatchError::Legacy { .. })) {
        return;
    }
    if frame(&mut bytes.as_slice()).is_none() {
        // Without its format version, it is recognized as cut off.
        return bytes.truncate(PREFIX_BYTES);
    }
    let (mut rest, mut batches, mut plain_bytes) = (bytes.as_slice(), Vec::new(), 0);
    let mut decompressor = Decompressor::new();
    while plain_bytes < CONVERTED_BYTES_MAX
        && let Some(builder) = parse(&mut rest).and_then(|message| convert(&message, &mut decompressor))
    {
        plain_bytes += builder.bytes();
        let Ok(batch) = builder.finish() else { break };
        batches.extend(batch);
    }
    if !batches.is_empty() {
        *bytes = batches;
    }
}

fn convert(outer: &Message<'_>, decompressor: &mut Decompressor) -> Option<BatchBuilder> {
    const CODEC: u8 = 0b111;
    const APPEND_TIME: u8 = 1 << 3;
    let (codec, mut inner) = (Codec::from_id(outer.attributes & CODEC)?, Vec::new());
    if codec == Codec::None {
        inner.push(Message { ..*outer });
    } else {
        let mut value = outer.value?.to_vec();
        if (outer.magic, codec) == (0, Codec::Lz4) {
            repair_lz4(&mut value)?;
        }
        let mut rest = decompressor.decompress(codec, &value, MESSAGE_BYTES_MAX).ok()?;
        while !rest.is_empty() {
            inner.push(parse(&mut rest).filter(|message| message.attributes & CODEC == 0)?);
        }
    }
    let shift = outer.offset.checked_sub(inner.last()?.offset)?;
    let offset = |message: &Message<'_>| message.offset.checked_add(shift).map(Offset);
    let mut builder = BatchBuilder::new(BatchOptions {
        base_offset: offset(&inner[0])?,
        compression: Compression::new(codec),
        append_time: (outer.magic == 1 && outer.attributes & APPEND_TIME != 0).then_some(outer.timestamp),
        ..BatchOptions::default()
    });
    for message in &inner {
        builder.push_at(offset(message)?, message.timestamp, message.key, message.value, &[]).ok()?;
    }
    Some(builder)
}

/// Corrects the checksum of a frame's descriptor, which format 0 computes over the wrong bytes (KIP-57).
fn repair_lz4(frame: &mut [u8]) -> Option<()> {
    const HAS_CONTENT_SIZE: u8 = 1 << 3;
    let end = if frame.get(4)? & HAS_CONTENT_SIZE == 0 { 6 } else { 14 };
    *frame.get_mut(end)? = (XxHash32::oneshot(0, frame.get(4..end)?) >> 8) as u8;
    Some(())
}

/// Reads the next message. Returns `None` if it is incomplete, damaged or of a newer format.
fn parse<'a>(rest: &mut &'a [u8]) -> Option<Message<'a>> {
    let (offset, mut body) = frame(rest)?;
    let is_intact = u32::from_be_bytes(take(&mut body)?) == crc_fast::crc32_iso_hdlc(body);
    let [magic, attributes] = take(&mut body).filter(|[magic, _]| is_intact && *magic <= 1)?;
    let timestamp = if magic == 0 { Timestamp::NONE } else { Timestamp(i64::from_be_bytes(take(&mut body)?)) };
    let mut field = || match usize::try_from(i32::from_be_bytes(take(&mut body)?)) {
        Ok(length) => body.split_off(..length).map(Some),
        Err(_) => Some(None),
    };
    Some(Message { offset, magic, attributes, timestamp, key: field()?, value: field()? })
}

/// Reads the offset and the bytes of the next message.
fn frame<'a>(rest: &mut &'a [u8]) -> Option<(i64, &'a [u8])> {
    let (offset, length) = (i64::from_be_bytes(take(rest)?), u32::from_be_bytes(take(rest)?));
    Some((offset, rest.split_off(..length as usize)?))
}

fn take<const N: usize>(rest: &mut &[u8]) -> Option<[u8; N]> {
    rest.split_off(..N)?.try_into().ok()
}

#[cfg(test)]
mod tests {
    use base64::prelude::{BASE64_STANDARD, Engine};

    use super::*;

    // Segments that Kafka 2.4.1 has written: two records each without compression, with gzip, with snappy and with lz4.
    const FORMAT_0: &str = "\
        AAAAAAAAAAAAAAARTPL+iwAAAAAAATAAAAACTEgAAAAAAAAAAQAAAA/iIdOcAAAAAAABMf////8AAAAAAAAAAwAAAEU0TOuXAAH/////AAAA\
        Nx+LCAAAAAAAAP9jYAADJiAWvJ37fhGYx2gEEvLxgMgxMAMx/4yHDX8gksb/gQAAemEsWDgAAAAAAAAAAAAABQAAAFXkQ3jtAAL/////AAAA\
        R4JTTkFQUFkAAAAAAQAAAAEAAAAzOAAACQEgBAAAABG4vdqYBQ8cATQAAAACTEgFDVQAAAUAAAAPF6F1XAAAAAAAATX/////AAAAAAAAAAcA\
        AABQhfq3EQAD/////wAAAEIEIk0YYEAaMwAAABIAAQCRBgAAABEvIsuxDwCBATYAAAACTEgNAPAHAAAHAAAAD21hJjwAAAAAAAE3/////wAA\
        AAA=";
    const FORMAT_1: &str = "\
        AAAAAAAAAAAAAAAZbgvnxAEAAAAAAAAAA+gAAAABMAAAAAJMSAAAAAAAAAABAAAAF9ZZa/0BAAAAAAAAAAPpAAAAATH/////AAAAAAAAAAMA\
        AABRi8jPKAEBAAAAAAAAA+v/////AAAAOx+LCAAAAAAAAP9jYIADSdH1GUWMUA7zKyDBaAQkmHw8oGIgOfEVOS8WwBW9Boka/wcCADIKypFI\
        AAAAAAAAAAAAAAUAAABi6I4BdQECAAAAAAAAA+3/////AAAATIJTTkFQUFkAAAAAAQAAAAEAAAA4SAAAGQEUGZlC+KgBDRAwA+wAAAABNAAA\
        AAJMSA0UARwQFyoybUcBCTgAAAAAA+0AAAABNf////8AAAAAAAAABwAAAFwXcMJGAQMAAAAAAAAD7/////8AAABGBCJNGGBAgjcAAAAWAAEA\
        Yxni5nceARAA0wPuAAAAATYAAAACTEgUAAAcAFAXVAfuGgkAAAIAsAPvAAAAATf/////AAAAAA==";
    const STAMPED: &str = "\
        AAAAAAAAAAAAAAAZOcajFwEIAAABorpgEbgAAAABMAAAAAJMSAAAAAAAAAABAAAAF8LYH+QBCAAAAaK6YBG4AAAAATH/////AAAAAAAAAAMA\
        AABVdCLeIgEJAAABorpgExH/////AAAAPx+LCAAAAAAAAP9jYIADSe2ozj+MHAwMjIt2JQgLAkUYjYAEk48HVAEjEItvtbwSh6rI+D8QAABC\
        qWD+SAAAAAAAAAAAAAAFAAAAYEMsvD0BCgAAAaK6YBVq/////wAAAEqCU05BUFBZAAAAAAEAAAABAAAANkgAABkBaBm9t0bhAQgAAAGiumAV\
        agAAAAE0AAAAAkxIAAkBIAEAAAAX3GWV0jYlABA1/////wAAAAAAAAAHAAAAWemrY+0BCwAAAaK6YBaS/////wAAAEMEIk0YYECCNAAAABYA\
        AQDzCxnVY6PsAQgAAAGiumAWkgAAAAE2AAAAAkxIJACaAQAAABc83GzeJQBQN/////8AAAAA";

    /// Checks the converted records, and returns their timestamps.
    fn timestamps(mut bytes: Vec<u8>) -> Result<Vec<i64>, BatchError> {
        upgrade(&mut bytes);
        let (mut timestamps, mut decompressor) = (Vec::new(), Decompressor::new());
        for batch in ottla_records::batches(&bytes) {
            for record in batch?.records(&mut decompressor, 1000)? {
                let (record, number) = (record?, timestamps.len() as i64);
                assert_eq!((record.offset.0, record.key), (number, Some(number.to_string().as_bytes())));
                assert_eq!(record.value, (number % 2 == 0).then_some(&b"LH"[..]));
                timestamps.push(record.timestamp.0);
            }
        }
        Ok(timestamps)
    }

    #[test]
    fn old_messages_keep_their_offsets_and_timestamps() {
        let [old, newer, stamped] =
            [FORMAT_0, FORMAT_1, STAMPED].map(|text| timestamps(BASE64_STANDARD.decode(text).unwrap()).unwrap());
        assert_eq!((old, newer), (vec![-1; 8], Vec::from_iter(1000..1008)));
        assert_eq!(stamped.iter().filter(|time| 1_700_000_000_000 < **time).count(), 8);
    }

    #[test]
    fn conversion_stops_at_a_cut_or_damaged_message() {
        let mut bytes = BASE64_STANDARD.decode(FORMAT_0).unwrap();
        assert_eq!(timestamps(bytes[..bytes.len() - 1].to_vec()), Ok(vec![-1; 6]));
        assert!(matches!(timestamps(bytes[..20].to_vec()), Err(BatchError::Partial { .. })));
        bytes[28] ^= 1;
        assert_eq!(timestamps(bytes), Err(BatchError::Legacy { magic: 0 }));
    }
}
