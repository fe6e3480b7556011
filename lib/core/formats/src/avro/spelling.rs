//! Decides which bytes a JSON string stands for.
//!
//! We print bytes in base64, and decimals as numbers. Avro's JSON encoding, which Confluent's console tools print, has one
//! character for each byte of both, and people put amounts in quotes. `"1250"` is valid in all three spellings. So a
//! string is accepted only if its record leaves one meaning, and `{"base64": "…"}` always has one.

use base64::prelude::{BASE64_STANDARD, Engine};

use super::decimal::Decimal;
use super::{Kind, Type};
use crate::data::{self, Fit, Mismatch};
use crate::value::Value;

const ADVICE: &str = "if Confluent's tools printed the input, use `ottla produce --avro-json`";

/// What is known about the JSON of a record.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Notation {
    /// Nothing, so it is expected to be like our output.
    Own,
    /// A part of it can only be Avro's JSON encoding.
    Mixed,
    /// All of it is Avro's JSON encoding.
    AvroJson,
}

/// The state of reading one record.
#[derive(Debug, Clone, Copy)]
pub(super) struct Spelling {
    pub notation: Notation,
    /// A string was taken as base64, which is a guess if the notation turns out to be mixed.
    pub has_base64: bool,
}

impl Spelling {
    /// Notes a part that can only be Avro's JSON encoding.
    pub(super) fn on_avro_json(&mut self) {
        if self.notation == Notation::Own {
            self.notation = Notation::Mixed;
        }
    }

    /// Returns the bytes of a value whose type is `bytes` or a fixed one.
    pub(super) fn bytes(&mut self, own: &Type, value: &Value) -> Fit<Vec<u8>> {
        let size = if let Kind::Fixed(size) = own.kind { Some(size.unsigned_abs() as usize) } else { None };
        let (decimal, has_size) = (own.decimal(), |bytes: &Vec<u8>| size.is_none_or(|size| size == bytes.len()));
        let misfit = |encoding| match (decimal, size) {
            (Some(_), _) => Mismatch::must_be("a number", value),
            (None, Some(size)) => Mismatch::must_be(format_args!("{size} bytes {encoding}"), value),
            (None, None) => Mismatch::must_be(format_args!("bytes {encoding}"), value),
        };
        let text = match (value, decimal, value.as_member()) {
            (Value::String(text), ..) => text,
            (Value::Number(number), Some(decimal), _) => return decimal.write(number),
            (.., Some(("base64", Value::String(text)))) => {
                return base64(text).filter(has_size).ok_or_else(|| misfit("in base64"));
            }
            _ => return Err(misfit("in base64")),
        };
        let characters = text.chars().map(u8::try_from).collect::<Result<Vec<_>, _>>().ok().filter(has_size);
        if self.notation == Notation::AvroJson {
            return characters.ok_or_else(|| misfit("as characters up to U+00FF"));
        }
        // Base64 without padding could be any word, such as "none".
        let decoded = base64(text).filter(has_size).filter(|_| decimal.is_none() || text.ends_with('='));
        let characters = characters.filter(|bytes| decimal.is_none_or(|decimal| decimal.holds(bytes)));
        let spelled = |bytes: &[u8]| match decimal.and_then(|decimal| decimal.read(bytes)) {
            Some(number) => number,
            None => Value::member("base64", data::from_bytes(bytes)),
        };
        let ambiguous =
            |one: &Value, other: &[u8]| Mismatch::ambiguous(value, [one, &spelled(other)]).with_advice(ADVICE);
        if let (Some(decimal), Ok(Value::Number(number))) = (decimal, Value::parse(text)) {
            return characters.map_or_else(
                || decimal.write(&number),
                |other| Err(ambiguous(&Value::Number(number.clone()), &other)),
            );
        }
        match (decoded, characters, self.notation) {
            (Some(one), Some(other), Notation::Mixed) if one != other => Err(ambiguous(&spelled(&one), &other)),
            (Some(bytes), ..) => {
                self.has_base64 = true;
                Ok(bytes)
            }
            // Nobody types a control character, except for white space. But people type amounts such as "12,50".
            (None, Some(bytes), notation)
                if (notation == Notation::Mixed && decimal.is_none())
                    || text.chars().any(|one| one.is_control() && !one.is_whitespace()) =>
            {
                self.on_avro_json();
                Ok(bytes)
            }
            (None, Some(_), _) => Err(misfit("in base64").with_advice(ADVICE)),
            (None, None, _) => Err(misfit("in base64")),
        }
    }
}

impl Type {
    /// Returns whether a value that fits this type is spelled as we print it: an integer without a point, and so on.
    pub(super) fn is_usual(&self, value: &Value) -> bool {
        match (&self.kind, value) {
            (Kind::Primitive("int" | "long"), Value::Number(number)) => number.is_integer(),
            // The shortest spelling of a large float is another whole number, which a later branch may hold exactly.
            (Kind::Primitive(keyword @ ("float" | "double")), Value::Number(number)) if number.is_integer() => {
                let nearest = if *keyword == "float" { f64::from(number.as_f64() as f32) } else { number.as_f64() };
                format!("{nearest:.0}") == number.as_str()
            }
            (Kind::Primitive("bytes") | Kind::Fixed(_), Value::String(text)) => base64(text).is_some(),
            (Kind::Primitive("bytes") | Kind::Fixed(_), Value::Object(_)) => false,
            _ => true,
        }
    }
}

impl Decimal {
    /// Returns whether bytes are a number that this type allows.
    fn holds(self, bytes: &[u8]) -> bool {
        matches!(self.read(bytes), Some(Value::Number(number)) if self.write(&number).is_ok())
    }
}

fn base64(text: &str) -> Option<Vec<u8>> {
    BASE64_STANDARD.decode(text).ok()
}
