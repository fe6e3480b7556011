//! Protobuf's binary encoding, as far as descriptors use it.

use crate::error::Error;

/// The fields of one message, in their order. Embedded messages are decoded on demand.
pub(super) struct Fields<'b>(Vec<(u64, Item<'b>)>);

#[derive(Clone, Copy)]
pub(super) enum Item<'b> {
    Integer(i32),
    Bytes(&'b [u8]),
}

/// A message that is being encoded.
#[derive(Default)]
pub(super) struct Encoder(pub Vec<u8>);

impl<'b> Fields<'b> {
    pub(super) fn decode(mut bytes: &'b [u8]) -> Result<Self, Error> {
        let mut fields = Vec::new();
        while !bytes.is_empty() {
            fields.push(field(&mut bytes).ok_or_else(|| Error::invalid("a field is truncated or malformed"))?);
        }
        Ok(Self(fields))
    }

    pub(super) fn items(&self, number: u64) -> impl Iterator<Item = Item<'b>> {
        self.0.iter().filter(move |(found, _)| *found == number).map(|(_, item)| *item)
    }

    /// Returns the values of a repeated integer field, packed or not.
    pub(super) fn integers(&self, number: u64) -> Vec<i32> {
        let unpack = |item| match item {
            Item::Integer(value) => vec![value],
            Item::Bytes(mut packed) => {
                std::iter::from_fn(|| read_varint(&mut packed)).map(|value| value as i32).collect()
            }
        };
        self.items(number).flat_map(unpack).collect()
    }

    pub(super) fn integer(&self, number: u64) -> Option<i32> {
        self.integers(number).pop()
    }

    pub(super) fn texts(&self, number: u64) -> impl Iterator<Item = String> {
        self.bytes(number).map(|bytes| String::from_utf8_lossy(bytes).into_owned())
    }

    pub(super) fn text(&self, number: u64) -> Option<String> {
        self.texts(number).last()
    }

    /// Converts each message of a repeated field.
    pub(super) fn messages<T>(
        &self,
        number: u64,
        convert: impl Fn(&Self) -> Result<T, Error>,
    ) -> Result<Vec<T>, Error> {
        let mut converted = Vec::new();
        for bytes in self.bytes(number) {
            converted.push(convert(&Self::decode(bytes)?)?);
        }
        Ok(converted)
    }

    /// Returns the message of a singular field. Several occurrences are merged, and none is an empty message.
    pub(super) fn message(&self, number: u64) -> Result<Self, Error> {
        let parts = self.bytes(number).map(Self::decode).collect::<Result<Vec<_>, _>>()?;
        Ok(Self(parts.into_iter().flat_map(|part| part.0).collect()))
    }

    fn bytes(&self, number: u64) -> impl Iterator<Item = &'b [u8]> {
        self.items(number).filter_map(|item| if let Item::Bytes(bytes) = item { Some(bytes) } else { None })
    }
}

impl Encoder {
    pub(super) fn integer(&mut self, number: u64, value: i32) {
        self.varint(number << 3);
        self.varint(i64::from(value).cast_unsigned());
    }

    pub(super) fn bytes(&mut self, number: u64, value: impl AsRef<[u8]>) {
        self.varint(number << 3 | 2);
        self.varint(value.as_ref().len() as u64);
        self.0.extend(value.as_ref());
    }

    /// Returns a message whose first field is a name.
    pub(super) fn named(name: &str) -> Self {
        let mut encoder = Self::default();
        encoder.bytes(1, name);
        encoder
    }

    fn varint(&mut self, value: u64) {
        write_varint(&mut self.0, value);
    }
}

impl AsRef<[u8]> for Encoder {
    fn as_ref(&self) -> &[u8] {
        &self.0
    }
}

/// Reads one field. Those of fixed size occur in custom options only, and count as bytes.
fn field<'b>(bytes: &mut &'b [u8]) -> Option<(u64, Item<'b>)> {
    let key = read_varint(bytes).filter(|key| 0 < key >> 3)?;
    let length = match key & 7 {
        0 => return Some((key >> 3, Item::Integer(read_varint(bytes)? as i32))),
        1 => 8,
        2 => usize::try_from(read_varint(bytes)?).ok()?,
        5 => 4,
        _ => return None,
    };
    Some((key >> 3, Item::Bytes(bytes.split_off(..length)?)))
}

pub(crate) fn read_varint(bytes: &mut &[u8]) -> Option<u64> {
    let length = bytes.iter().take(10).position(|byte| *byte < 0x80)? + 1;
    Some(bytes.split_off(..length)?.iter().rev().fold(0, |value, byte| value << 7 | u64::from(byte & 0x7f)))
}

pub(crate) fn write_varint(out: &mut Vec<u8>, mut value: u64) {
    while 0x80 <= value {
        out.push(value as u8 | 0x80);
        value >>= 7;
    }
    out.push(value as u8);
}
