//! MessagePack, as far as it maps to JSON. Binary data and extensions become base64, and keys become strings.

use base64::prelude::{BASE64_STANDARD, Engine};
use ottla_formats::{Object, Value};

/// The nesting of a value, as for the other formats. The decoder and the masks recurse.
const DEPTH_MAX: usize = 64;
/// The parts of a value. Each takes one byte in the message, and about 50 in memory.
const PARTS_MAX: usize = 400_000;

/// Returns whether bytes begin like a map or an array. Any other value could as well be text or noise.
pub(crate) fn begins_container(bytes: &[u8]) -> bool {
    matches!(bytes.first(), Some(0x80..=0x9f | 0xdc..=0xdf))
}

/// Decodes one value that fills the bytes.
pub(crate) fn decode(bytes: &[u8]) -> Option<Value> {
    let mut decoder = Decoder { rest: bytes, parts_left: PARTS_MAX };
    decoder.value(0).filter(|_| decoder.rest.is_empty())
}

struct Decoder<'b> {
    rest: &'b [u8],
    parts_left: usize,
}

impl<'b> Decoder<'b> {
    fn value(&mut self, depth: usize) -> Option<Value> {
        self.parts_left = self.parts_left.checked_sub(1).filter(|_| depth <= DEPTH_MAX)?;
        let marker = self.take(1)?[0];
        let length = match marker {
            0x80..=0x9f => u64::from(marker & 0x0f),
            0xa0..=0xbf => u64::from(marker & 0x1f),
            0xc4..=0xc6 => self.unsigned(1 << (marker - 0xc4))?,
            // An extension's type counts as its first byte.
            0xc7..=0xc9 => self.unsigned(1 << (marker - 0xc7))? + 1,
            0xd4..=0xd8 => (1 << (marker - 0xd4)) + 1,
            0xd9..=0xdb => self.unsigned(1 << (marker - 0xd9))?,
            0xdc..=0xdf => self.unsigned(2 << (marker & 1))?,
            _ => 0,
        };
        Some(match marker {
            0x00..=0x7f | 0xe0..=0xff => Value::integer(marker.cast_signed()),
            0x80..=0x8f | 0xde | 0xdf => {
                let mut members = Object::new();
                for _ in 0..length {
                    let name = match self.value(depth + 1)? {
                        Value::String(name) => name,
                        // The text of nested keys would double its escapes at every level.
                        Value::Array(_) | Value::Object(_) => return None,
                        scalar => scalar.to_json(),
                    };
                    members.insert(name, self.value(depth + 1)?);
                }
                Value::Object(members.into())
            }
            0x90..=0x9f | 0xdc | 0xdd => {
                Value::Array((0..length).map(|_| self.value(depth + 1)).collect::<Option<_>>()?)
            }
            0xa0..=0xbf | 0xd9..=0xdb => Value::String(str::from_utf8(self.take(length)?).ok()?.to_owned()),
            0xc0 => Value::Null,
            0xc1 => return None,
            0xc2 | 0xc3 => Value::Bool(marker == 0xc3),
            0xc4..=0xc9 | 0xd4..=0xd8 => Value::String(BASE64_STANDARD.encode(self.take(length)?)),
            0xca => Value::float(f32::from_bits(self.unsigned(4)? as u32)),
            0xcb => Value::double(f64::from_bits(self.unsigned(8)?)),
            0xcc..=0xcf => Value::integer(self.unsigned(1 << (marker - 0xcc))?),
            0xd0..=0xd3 => {
                let size = 1 << (marker - 0xd0);
                let unused_bits = 64 - 8 * size;
                Value::integer((self.unsigned(size)? << unused_bits).cast_signed() >> unused_bits)
            }
        })
    }

    fn unsigned(&mut self, size: u64) -> Option<u64> {
        Some(self.take(size)?.iter().fold(0, |number, byte| number << 8 | u64::from(*byte)))
    }

    fn take(&mut self, length: u64) -> Option<&'b [u8]> {
        self.rest.split_off(..usize::try_from(length).ok()?)
    }
}

/// Appends a value in its shortest encoding.
pub(crate) fn encode(value: &Value, out: &mut Vec<u8>) {
    match value {
        Value::Null => out.push(0xc0),
        Value::Bool(flag) => out.push(0xc2 + u8::from(*flag)),
        Value::Number(number) => match (number.as_str().parse::<u64>(), number.as_str().parse::<i64>()) {
            (_, Ok(small @ -32..=127)) => out.push(small as u8),
            (Ok(positive), _) => put_sized(out, 0xcc, 0, positive, positive),
            (_, Ok(negative)) => put_sized(out, 0xd0, 0, (!negative << 1).cast_unsigned(), negative.cast_unsigned()),
            _ => out.extend([0xcb].into_iter().chain(number.as_f64().to_be_bytes())),
        },
        Value::String(text) => put_text(out, text),
        Value::Array(items) => {
            put_count(out, 0x90, 0xdc, items.len());
            items.iter().for_each(|item| encode(item, out));
        }
        Value::Object(members) => {
            put_count(out, 0x80, 0xde, members.len());
            for (name, member) in members.iter() {
                put_text(out, name);
                encode(member, out);
            }
        }
    }
}

fn put_text(out: &mut Vec<u8>, text: &str) {
    match text.len() as u64 {
        length @ 0..32 => out.push(0xa0 | length as u8),
        length => put_sized(out, 0xd9, 0, length, length),
    }
    out.extend(text.bytes());
}

fn put_count(out: &mut Vec<u8>, short_marker: u8, long_marker: u8, count: usize) {
    match count as u64 {
        count @ 0..16 => out.push(short_marker | count as u8),
        count => put_sized(out, long_marker, 1, count, count),
    }
}

/// Appends `bits` in the first size that holds `magnitude`. `marker` is that of `1 << first_power` bytes.
fn put_sized(out: &mut Vec<u8>, marker: u8, first_power: u8, magnitude: u64, bits: u64) {
    let power = (first_power..3).find(|power| magnitude >> (8 << power) == 0).unwrap_or(3);
    out.push(marker + power - first_power);
    out.extend(&bits.to_be_bytes()[8 - (1 << power)..]);
}
