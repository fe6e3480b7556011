//! Turns the text of a form into the bytes of a key, a value or a header: the reverse of `decode`.

use ottla_formats::{Codec, Error, Value};
use ottla_schema_log::Side;

use crate::decode::{Format, SUFFIXED};
use crate::message_pack;

/// Encodes text in a format that has no schema. Returns `None` for [`Format::Null`].
///
/// # Errors
/// The rule that the text breaks.
pub fn encode(text: &str, format: Format) -> Result<Option<Vec<u8>>, String> {
    let json = || Value::parse(text).map_err(|error| error.to_string());
    let too_large = |bits| format!("must be a whole number of {bits} bits");
    Ok(Some(match format {
        Format::Null => return Ok(None),
        Format::Text => text.into(),
        Format::Json => json().map(|_| text.into())?,
        Format::MessagePack => {
            let mut bytes = Vec::new();
            message_pack::encode(&json()?, &mut bytes);
            bytes
        }
        Format::Int32 => text.trim().parse::<i32>().map_err(|_| too_large(32))?.to_be_bytes().into(),
        Format::Int64 => text.trim().parse::<i64>().map_err(|_| too_large(64))?.to_be_bytes().into(),
        Format::Hex => from_hex(text).ok_or("must be pairs of hexadecimal digits, such as 00 1f")?,
        Format::Avro | Format::Protobuf | Format::JsonSchema => return Err("needs a schema; choose one".to_owned()),
        Format::Kafka => return Err("is one of Kafka's own records, which only brokers write".to_owned()),
    }))
}

/// Encodes JSON as the bytes after a schema id. An Avro key may have a suffix, in the form in which it is decoded.
///
/// # Errors
/// If the text does not fit the schema.
pub fn encode_with_schema(
    text: &str,
    side: Side,
    (format, codec): (Format, &Codec),
    type_name: Option<&str>,
) -> Result<Vec<u8>, Error> {
    codec.encode(text, type_name).or_else(|error| {
        let may_have_suffix = side == Side::Key && format == Format::Avro;
        let (key, suffix) = may_have_suffix.then(|| split_suffix(text)).flatten().ok_or(error)?;
        Ok([codec.encode(&key, type_name)?, suffix].concat())
    })
}

fn split_suffix(text: &str) -> Option<(String, Vec<u8>)> {
    let Value::Object(members) = Value::parse(text).ok()? else { return None };
    let [key, suffix] = SUFFIXED.map(|name| members.get(name).filter(|_| members.len() == SUFFIXED.len()));
    let Value::String(suffix) = suffix? else { return None };
    Some((key?.to_json(), from_hex(suffix)?))
}

fn from_hex(text: &str) -> Option<Vec<u8>> {
    let digits = text.chars().filter(|one| !one.is_whitespace()).map(|one| one.to_digit(16));
    let digits: Vec<u32> = digits.collect::<Option<_>>()?;
    let (pairs, odd) = digits.as_chunks();
    odd.is_empty().then(|| pairs.iter().map(|[high, low]| (high << 4 | low) as u8).collect())
}
