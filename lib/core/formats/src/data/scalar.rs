//! The JSON of numbers and bytes, which Avro and Protobuf share. A number is converted exactly, or refused.

use std::fmt::Display;
use std::str::FromStr;

use base64::prelude::{BASE64_STANDARD, Engine};

use super::{Fit, Mismatch};
use crate::value::{Number, Value};

/// No integer type has more digits.
const INTEGER_DIGITS_MAX: usize = 20;
/// Every float holds the whole numbers of this many characters.
const FLOAT_DIGITS_SAFE: usize = 7;

/// Returns an integer of the type that `keyword` names. It may be written as `1.0` or `1e3`.
pub(crate) fn to_integer<T: FromStr>(value: &Value, keyword: &str) -> Fit<T> {
    let whole = |number: &Number| number.shifted(0, INTEGER_DIGITS_MAX)?.parse().ok();
    let parsed = value.as_number().and_then(|number| number.as_str().parse().ok().or_else(|| whole(number)));
    parsed.ok_or_else(|| Mismatch::must_be(format_args!("a whole number that fits {keyword}"), value))
}

/// Returns the nearest float or double, or one of those that [`Value::double`] spells as strings.
///
/// A fraction may be rounded, because few have an exact binary form. A whole number such as an id may not, and no number
/// may become zero or infinite.
pub(crate) fn to_float<T: FromStr + Display + Into<f64> + Copy>(value: &Value, keyword: &str) -> Fit<T> {
    let special = value.as_str().filter(|text| ["NaN", "Infinity", "-Infinity"].contains(text));
    let parsed = value.as_number().map(Number::as_str).or(special).and_then(|text| text.parse::<T>().ok());
    let nearest = parsed.ok_or_else(|| Mismatch::must_be("a number", value))?;
    let Some(number) = value.as_number() else { return Ok(nearest) };
    let (wide, text): (f64, _) = (nearest.into(), number.as_str());
    if wide.is_infinite() || (wide == 0.0 && !number.decimal().1.is_empty()) {
        return Err(Mismatch::must_be(format_args!("in the range of {keyword}"), value));
    }
    // Programs print a large float with all its digits, or with the fewest that identify it.
    let spellings = || [format!("{wide:.0}"), wide.to_string(), nearest.to_string()];
    if number.is_integer() && FLOAT_DIGITS_SAFE < text.len() && !spellings().iter().any(|own| own == text) {
        return Err(Mismatch::must_be(format_args!("a number that {keyword} can hold, such as {wide:.0}"), value));
    }
    Ok(nearest)
}

pub(crate) fn from_bytes(bytes: &[u8]) -> Value {
    Value::String(BASE64_STANDARD.encode(bytes))
}
