//! Reads and writes the data that a schema describes: the bytes of a key or a value after its schema id.
//!
//! Data of every format becomes a JSON [`Value`] with exact numbers, and bytes become base64. The registry itself never
//! looks at data; the console does.

mod mismatch;
mod scalar;

use crate::error::Error;
use crate::value::Value;
use crate::{avro, json, protobuf};
pub(crate) use mismatch::{Fit, Mismatch, listed};
pub(crate) use scalar::{from_bytes, to_float, to_integer};

/// The nesting of data. Decoders and their callers recurse, on a stack of 2 MiB.
pub(crate) const DEPTH_MAX: usize = 64;
/// The values in one message, each about 50 bytes in memory. An Avro array of nulls takes no bytes, whatever its length.
const STEPS_MAX: usize = 400_000;

/// Converts between the bytes of one schema and values. [`Schema::into_codec`](crate::Schema::into_codec) returns it.
#[derive(Debug)]
pub struct Codec(pub(crate) Rules);

#[derive(Debug)]
pub(crate) enum Rules {
    Avro(Box<avro::Schema>, avro::Notation),
    Json(Box<json::Validator>),
    Protobuf(protobuf::Types),
}

/// Decoded data.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Datum<'c> {
    /// The data.
    pub value: Value,
    /// The name of its Avro type or Protobuf message.
    pub type_name: Option<&'c str>,
    /// The number of bytes that follow the data. It is 0 for Protobuf and JSON, which have no end of their own.
    pub unread: usize,
}

impl Codec {
    /// Makes `encode` take Avro's JSON encoding, in which each character of a string is one byte. Other formats are unaffected.
    pub fn for_avro_json(self) -> Self {
        match self.0 {
            Rules::Avro(schema, _) => Self(Rules::Avro(schema, avro::Notation::AvroJson)),
            other => Self(other),
        }
    }

    /// Decodes the bytes after a schema id. For Protobuf they begin with Confluent's message indexes.
    ///
    /// # Errors
    /// When the bytes are not data of this schema, or exceed a limit. JSON is not checked against its schema.
    pub fn decode(&self, bytes: &[u8]) -> Result<Datum<'_>, Error> {
        self.decode_with_fields(bytes, &|_| false)
    }

    /// Decodes data so that each field whose name `is_needed` appears under that name. The standard JSON of Protobuf's
    /// well-known types leaves their own fields out, so a mask would not find them.
    ///
    /// # Errors
    /// See [`Codec::decode`].
    pub fn decode_with_fields(&self, bytes: &[u8], is_needed: &dyn Fn(&str) -> bool) -> Result<Datum<'_>, Error> {
        let decoded = match &self.0 {
            Rules::Avro(schema, _) => schema.decode(bytes, &mut Meter::new()),
            Rules::Protobuf(types) => types.decode(bytes, is_needed),
            Rules::Json(_) => {
                let text = str::from_utf8(bytes).map_err(|_| Error::invalid("invalid JSON: not UTF-8"))?;
                Ok(Datum { value: Value::parse(text)?, type_name: None, unread: 0 })
            }
        };
        Ok(decoded?)
    }

    /// Encodes JSON text as the bytes after a schema id. `type_name` chooses a Protobuf message; the default is the first.
    ///
    /// # Errors
    /// When the text is not JSON, does not fit the schema, or fits it in two ways. The message names the field.
    pub fn encode(&self, text: &str, type_name: Option<&str>) -> Result<Vec<u8>, Error> {
        let (value, meter) = (Value::parse_with_unique_keys(text)?, &mut Meter::new());
        Ok(match &self.0 {
            Rules::Avro(schema, notation) => schema.encode(&value, *notation, meter)?,
            Rules::Protobuf(types) => types.encode(&value, type_name, meter)?,
            Rules::Json(validator) => validator.validate(&value, meter).map(|()| text.into())?,
        })
    }
}

/// Bounds the work and the memory for one message.
pub(crate) struct Meter {
    steps: usize,
}

impl Meter {
    pub(crate) fn new() -> Self {
        Self { steps: 0 }
    }

    /// Counts one value.
    pub(crate) fn enter(&mut self, depth: usize) -> Fit<()> {
        if DEPTH_MAX < depth {
            self.steps = usize::MAX;
            return Err(Mismatch::new(format!("the data is nested more than {DEPTH_MAX} levels deep")));
        }
        self.spend(1)
    }

    /// Copies a name of the schema into a value.
    pub(crate) fn name(&mut self, name: &str) -> Fit<String> {
        self.spend(1 + name.len() / 32).map(|()| name.to_owned())
    }

    pub(crate) fn spend(&mut self, steps: usize) -> Fit<()> {
        self.steps = self.steps.saturating_add(steps);
        if self.is_spent() { Err(Mismatch::new(format!("the data has more than {STEPS_MAX} parts"))) } else { Ok(()) }
    }

    /// Returns whether a limit was exceeded, after which no alternative is worth trying.
    pub(crate) fn is_spent(&self) -> bool {
        STEPS_MAX < self.steps
    }
}

/// Reads one of Avro's integers. Confluent's message indexes have the same form.
pub(crate) fn take_zigzag(bytes: &mut &[u8]) -> Fit<i64> {
    let value = protobuf::read_varint(bytes).ok_or_else(|| Mismatch::new("a number is truncated or too long"))?;
    Ok((value >> 1).cast_signed() ^ -(value & 1).cast_signed())
}

pub(crate) fn put_zigzag(out: &mut Vec<u8>, value: i64) {
    protobuf::write_varint(out, ((value << 1) ^ (value >> 63)).cast_unsigned());
}
