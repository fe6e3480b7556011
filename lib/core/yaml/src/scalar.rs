//! Gives scalars their types, by the rules of Go's YAML library and of kubectl's conversion to JSON.

use base64::prelude::{BASE64_STANDARD, Engine};
use serde_json::Value;

use crate::Dialect;

/// A scalar before its conversion to JSON. Keys and values are converted differently.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Scalar {
    Null,
    Flag(bool),
    Whole(i128),
    Decimal(f64),
    Text(String),
}

impl Scalar {
    /// Reads a scalar that has neither quotes nor a tag.
    pub(crate) fn plain(text: &str, dialect: Dialect) -> Scalar {
        match text {
            "" | "~" | "null" | "Null" | "NULL" => Scalar::Null,
            "y" | "Y" | "n" | "N" if dialect == Dialect::Kubectl => Scalar::Flag(text.eq_ignore_ascii_case("y")),
            "yes" | "Yes" | "YES" | "true" | "True" | "TRUE" | "on" | "On" | "ON" => Scalar::Flag(true),
            "no" | "No" | "NO" | "false" | "False" | "FALSE" | "off" | "Off" | "OFF" => Scalar::Flag(false),
            ".nan" | ".NaN" | ".NAN" => Scalar::Decimal(f64::NAN),
            ".inf" | ".Inf" | ".INF" | "+.inf" | "+.Inf" | "+.INF" => Scalar::Decimal(f64::INFINITY),
            "-.inf" | "-.Inf" | "-.INF" => Scalar::Decimal(f64::NEG_INFINITY),
            _ => number(text).unwrap_or_else(|| Scalar::Text(text.to_owned())),
        }
    }

    /// Reads a scalar with a standard tag, such as `int` for `!!int`.
    pub(crate) fn tagged(text: &str, tag: &str, dialect: Dialect) -> Result<Scalar, String> {
        let unfit = || format!("the value does not fit its tag !!{tag}");
        match (tag, Scalar::plain(text, dialect)) {
            ("null", found @ Scalar::Null)
            | ("bool", found @ Scalar::Flag(_))
            | ("int", found @ Scalar::Whole(_))
            | ("float", found @ Scalar::Decimal(_)) => Ok(found),
            ("float", Scalar::Whole(number)) => Ok(Scalar::Decimal(number as f64)),
            ("null" | "bool" | "int" | "float", _) => Err(unfit()),
            ("binary", _) => {
                let bytes = BASE64_STANDARD.decode(text.replace(['\r', '\n'], "")).map_err(|_| unfit())?;
                Ok(Scalar::Text(String::from_utf8_lossy(&bytes).into_owned()))
            }
            _ => Ok(Scalar::Text(text.to_owned())),
        }
    }

    pub(crate) fn into_value(self, dialect: Dialect) -> Result<Value, String> {
        Ok(match self {
            Scalar::Null => Value::Null,
            Scalar::Flag(flag) => flag.into(),
            Scalar::Text(text) => text.into(),
            Scalar::Whole(number) => match (i64::try_from(number), u64::try_from(number), dialect) {
                (Ok(number), ..) => number.into(),
                (_, Ok(number), Dialect::Java) => number.into(),
                _ => (number as f64).into(),
            },
            Scalar::Decimal(number) if number.is_finite() => match (number.to_string().parse::<i64>(), dialect) {
                // Go writes 1.0 and 1e3 without a point, so the API server gets integers.
                (Ok(whole), Dialect::Kubectl) => whole.into(),
                _ => number.into(),
            },
            Scalar::Decimal(number) if dialect == Dialect::Java => decimal_key(number).into(),
            Scalar::Decimal(_) => return Err("a number must be finite; if it is text, put it in quotes".to_owned()),
        })
    }

    pub(crate) fn into_key(self) -> Result<String, String> {
        Ok(match self {
            Scalar::Null => return Err("a key must not be empty or null; if it is text, put it in quotes".to_owned()),
            Scalar::Flag(flag) => flag.to_string(),
            Scalar::Whole(number) => number.to_string(),
            Scalar::Decimal(number) => decimal_key(number),
            Scalar::Text(text) => text,
        })
    }
}

fn number(text: &str) -> Option<Scalar> {
    let is_number = match text.as_bytes().first()? {
        b'0'..=b'9' | b'+' | b'-' => true,
        // Here Go's own syntax applies, in which an underscore stands between two digits.
        b'.' => text.match_indices('_').all(|(place, _)| {
            [place - 1, place + 1].iter().all(|near| text.as_bytes().get(*near).is_some_and(u8::is_ascii_digit))
        }),
        _ => false,
    };
    let digits = is_number.then(|| text.replace('_', ""))?;
    // Rust's spellings of infinity are not finite either, so they stay text.
    let decimal = || digits.parse::<f64>().ok().filter(|number| number.is_finite());
    whole(&digits).map(Scalar::Whole).or_else(|| decimal().map(Scalar::Decimal))
}

/// Reads an integer of 64 bits. It may be unsigned only if it has no sign.
fn whole(text: &str) -> Option<i128> {
    let unsigned = text.strip_prefix(['+', '-']).unwrap_or(text);
    let (radix, digits) = match unsigned.as_bytes() {
        [b'0', b'x' | b'X', ..] => (16, &unsigned[2..]),
        [b'0', b'o' | b'O', ..] => (8, &unsigned[2..]),
        [b'0', b'b' | b'B', ..] => (2, &unsigned[2..]),
        [b'0', _, ..] => (8, &unsigned[1..]),
        _ => (10, unsigned),
    };
    let size = i128::from(u64::from_str_radix(digits, radix).ok().filter(|_| !digits.starts_with('+'))?);
    let number = if text.starts_with('-') { -size } else { size };
    (unsigned == text || i64::try_from(number).is_ok()).then_some(number)
}

/// Formats a key as kubectl does: with the precision of 32 bits, and with an exponent outside of 0.0001 to 999999.
fn decimal_key(number: f64) -> String {
    let number = number as f32;
    if !number.is_finite() {
        return number.to_string().to_lowercase().replace("inf", ".inf").replace("nan", ".nan");
    }
    let scientific = format!("{number:e}");
    match scientific.split_once('e').and_then(|(digits, exponent)| Some((digits, exponent.parse::<i32>().ok()?))) {
        Some((digits, exponent)) if !(-4..6).contains(&exponent) => format!("{digits}e{exponent:+03}"),
        _ => number.to_string(),
    }
}
