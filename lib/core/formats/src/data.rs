//! Reads and writes the data that a schema describes: the bytes of a key or a value after its schema id.
//!
//! Data of every format becomes a JSON [`Value`] with exact numbers, and bytes become base64. The registry itself never
//! looks at data; the console does.

use base64::prelude::{BASE64_STANDARD, Engine};

use crate::error::{Error, excerpt};
use crate::value::{Number, Value};
use crate::{avro, json, protobuf};

/// The nesting of data. Decoders and their callers recurse, on a stack of 2 MiB.
pub(crate) const DEPTH_MAX: usize = 64;
/// The values in one message, each about 50 bytes in memory. An Avro array of nulls takes no bytes, whatever its length.
const STEPS_MAX: usize = 400_000;

/// Converts between the bytes of one schema and values. [`Schema::into_codec`](crate::Schema::into_codec) returns it.
#[derive(Debug)]
pub struct Codec(pub(crate) Rules);

#[derive(Debug)]
pub(crate) enum Rules {
    Avro(Box<avro::Schema>),
    Json(Box<json::Schema>),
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
    /// Decodes the bytes after a schema id. For Protobuf they begin with Confluent's message indexes.
    ///
    /// # Errors
    /// When the bytes are not data of this schema, or exceed a limit. JSON is not checked against its schema.
    pub fn decode(&self, bytes: &[u8]) -> Result<Datum<'_>, Error> {
        let decoded = match &self.0 {
            Rules::Avro(schema) => schema.decode(bytes, &mut Meter::new()),
            Rules::Protobuf(types) => types.decode(bytes, &mut Meter::new()),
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
    /// When the text is not JSON or does not fit the schema. The message names the field.
    pub fn encode(&self, text: &str, type_name: Option<&str>) -> Result<Vec<u8>, Error> {
        let (value, meter) = (Value::parse(text)?, &mut Meter::new());
        Ok(match &self.0 {
            Rules::Avro(schema) => schema.encode(&value, meter)?,
            Rules::Protobuf(types) => types.encode(&value, type_name, meter)?,
            Rules::Json(schema) => schema.validate(&value, meter).map(|()| text.into())?,
        })
    }
}

/// Why data does not fit its schema, and where.
#[derive(Debug)]
pub(crate) struct Mismatch {
    path: String,
    rule: String,
}

pub(crate) type Fit<T> = Result<T, Mismatch>;

impl Mismatch {
    pub(crate) fn new(rule: impl Into<String>) -> Self {
        Self { path: String::new(), rule: rule.into() }
    }

    pub(crate) fn must_be(expected: impl std::fmt::Display, found: &Value) -> Self {
        let found = match found {
            Value::Array(_) => "an array".to_owned(),
            Value::Object(_) => "an object".to_owned(),
            scalar => excerpt(&scalar.to_string()),
        };
        Self::new(format!("must be {expected}; got {found}"))
    }

    pub(crate) fn in_field(self, name: &str) -> Self {
        Self { path: format!(".{}{}", excerpt(name), self.path), ..self }
    }

    pub(crate) fn in_item(self, index: usize) -> Self {
        Self { path: format!("[{index}]{}", self.path), ..self }
    }

    /// Returns whether the mismatch is in a part of the value, whose own type therefore fits.
    pub(crate) fn is_nested(&self) -> bool {
        !self.path.is_empty()
    }
}

impl From<Mismatch> for Error {
    fn from(Mismatch { path, rule }: Mismatch) -> Self {
        Self::invalid(if path.is_empty() { rule } else { format!("{}: {rule}", path.trim_start_matches('.')) })
    }
}

/// Bounds the work and the memory for one message.
pub(crate) struct Meter {
    steps: usize,
}

impl Meter {
    fn new() -> Self {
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

pub(crate) fn take<'b>(bytes: &mut &'b [u8], length: usize) -> Fit<&'b [u8]> {
    bytes.split_off(..length).ok_or_else(|| Mismatch::new("the bytes end too early"))
}

pub(crate) fn take_array<const N: usize>(bytes: &mut &[u8]) -> Fit<[u8; N]> {
    Ok(take(bytes, N)?.try_into().expect("N bytes were taken"))
}

pub(crate) fn take_varint(bytes: &mut &[u8]) -> Fit<u64> {
    protobuf::read_varint(bytes).ok_or_else(|| Mismatch::new("a number is truncated or too long"))
}

pub(crate) fn take_zigzag(bytes: &mut &[u8]) -> Fit<i64> {
    take_varint(bytes).map(|value| (value >> 1).cast_signed() ^ -(value & 1).cast_signed())
}

pub(crate) fn put_zigzag(out: &mut Vec<u8>, value: i64) {
    protobuf::write_varint(out, ((value << 1) ^ (value >> 63)).cast_unsigned());
}

pub(crate) fn from_text(bytes: &[u8]) -> Fit<String> {
    String::from_utf8(bytes.to_vec()).map_err(|_| Mismatch::new("a string is not UTF-8"))
}

pub(crate) fn from_bytes(bytes: &[u8]) -> Value {
    Value::String(BASE64_STANDARD.encode(bytes))
}

pub(crate) fn to_bytes(value: &Value) -> Fit<Vec<u8>> {
    let decoded = value.as_str().and_then(|text| BASE64_STANDARD.decode(text).ok());
    decoded.ok_or_else(|| Mismatch::must_be("bytes in base64", value))
}

/// Returns an integer of the type that `keyword` names. It may be in quotes, as in Protobuf's JSON.
pub(crate) fn to_integer<T: std::str::FromStr>(value: &Value, keyword: &str, may_be_quoted: bool) -> Fit<T> {
    let text = value.as_number().map(Number::as_str).or(value.as_str().filter(|_| may_be_quoted));
    let parsed = text.and_then(|text| text.parse().ok());
    parsed.ok_or_else(|| Mismatch::must_be(format_args!("a whole number that fits {keyword}"), value))
}

/// Returns a float or a double, including those that [`Value::double`] spells as strings.
pub(crate) fn to_float<T: std::str::FromStr>(value: &Value) -> Fit<T> {
    let special = value.as_str().filter(|text| ["NaN", "Infinity", "-Infinity"].contains(text));
    let parsed = value.as_number().map(Number::as_str).or(special).and_then(|text| text.parse().ok());
    parsed.ok_or_else(|| Mismatch::must_be("a number", value))
}

/// Returns a list of names for a message.
pub(crate) fn listed<'n>(names: impl IntoIterator<Item = &'n str>) -> String {
    excerpt(&names.into_iter().take(50).collect::<Vec<_>>().join(", "))
}
