//! The fast path of a scan: parses a well-formed record that lies within one piece.
//!
//! It never rejects a record. It declines anything unusual, and the general path then accepts the record or names the
//! error. Without errors and field contents to return, its state fits into registers.

use super::RecordShape;
use crate::varint::{read_varlong, unzigzag32};

/// The zigzag encoding of −1, the length of a null field.
const NULL: usize = 1;

/// Parses the record at the start of `bytes`, and returns its shape and the bytes after it. Returns `None` if the
/// general path must decide.
#[inline(always)]
pub(super) fn record(bytes: &[u8], size_max: i32) -> Option<(RecordShape, &[u8])> {
    let mut at = 0;
    let size = length(zigzag(bytes, &mut at)?)?;
    if size_max < size as i32 {
        return None;
    }
    let (record, rest) = bytes.split_at_checked(at + size)?;
    at += 1; // attributes
    let timestamp_delta = varlong(record, &mut at)?;
    let offset_delta = unzigzag32(zigzag(record, &mut at)? as u32);
    let has_key = skip_field(record, &mut at)?;
    skip_field(record, &mut at)?;
    if record.get(at..)? != [0] {
        check_headers(record, at)?;
    }
    Some((RecordShape { timestamp_delta, offset_delta, has_key }, rest))
}

/// Checks that the headers at `at` end exactly with the record.
#[inline(never)]
fn check_headers(record: &[u8], mut at: usize) -> Option<()> {
    for _ in 0..length(zigzag(record, &mut at)?)? {
        let key_bytes = length(zigzag(record, &mut at)?)?;
        at += key_bytes;
        skip_field(record, &mut at)?;
    }
    (at == record.len()).then_some(())
}

/// Skips a nullable field, and returns whether it is present. A field that is too long moves `at` beyond the record,
/// where the next read fails.
#[inline(always)]
fn skip_field(record: &[u8], at: &mut usize) -> Option<bool> {
    let encoded = zigzag(record, at)?;
    if encoded == NULL {
        return Some(false);
    }
    *at += length(encoded)?;
    Some(true)
}

/// Decodes a number that must not be negative.
#[inline(always)]
fn length(encoded: usize) -> Option<usize> {
    (encoded & 1 == 0).then_some(encoded >> 1)
}

/// Reads a timestamp delta of any size, because the event times in one batch can be days apart.
#[inline(always)]
fn varlong(record: &[u8], at: &mut usize) -> Option<i64> {
    if let Some(encoded) = zigzag(record, at) {
        return Some(i64::from(unzigzag32(encoded as u32)));
    }
    core::hint::cold_path();
    let (value, taken) = read_varlong(record.get(*at..)?)?;
    *at += taken;
    Some(value)
}

/// Reads a varint of at most three bytes, and returns it still zigzag-encoded. That covers lengths below 1 MiB.
#[inline(always)]
fn zigzag(bytes: &[u8], at: &mut usize) -> Option<usize> {
    let first = usize::from(*bytes.get(*at)?);
    if first < 0x80 {
        *at += 1;
        return Some(first);
    }
    let second = usize::from(*bytes.get(*at + 1)?);
    if second < 0x80 {
        *at += 2;
        return Some(first & 0x7f | second << 7);
    }
    core::hint::cold_path();
    let third = usize::from(*bytes.get(*at + 2)?);
    if third < 0x80 {
        *at += 3;
        return Some(first & 0x7f | (second & 0x7f) << 7 | third << 14);
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::record::{Header, write_record};

    #[test]
    fn ordinary_records_take_the_fast_path() {
        let headers = [Header { key: b"trace", value: Some(b"1") }; 2];
        for (timestamp_delta, offset_delta, count) in [(0, 0, 0), (-100, 100, 1), (1 << 40, 10_000, 2)] {
            let (mut bytes, value) = (Vec::new(), vec![0; offset_delta as usize]);
            write_record(
                &mut bytes,
                timestamp_delta,
                offset_delta,
                None,
                Some(&value),
                headers.into_iter().take(count),
            );
            let shape = RecordShape { timestamp_delta, offset_delta, has_key: false };
            assert_eq!(record(&bytes, i32::MAX), Some((shape, &[][..])));
        }
    }
}
