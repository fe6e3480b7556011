//! Turns the text of a form into the bytes of a key, a value or a header: the reverse of `decode`.

use ottla_formats::Value;

use crate::decode::Format;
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

fn from_hex(text: &str) -> Option<Vec<u8>> {
    let digits = text.chars().filter(|one| !one.is_whitespace()).map(|one| one.to_digit(16));
    let digits: Vec<u32> = digits.collect::<Option<_>>()?;
    let (pairs, odd) = digits.as_chunks();
    odd.is_empty().then(|| pairs.iter().map(|[high, low]| (high << 4 | low) as u8).collect())
}
