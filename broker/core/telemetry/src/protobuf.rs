//! Walks the fields of a Protocol Buffers message in place. Nothing is allocated, and nested messages are not entered.

use ottla_wire::Reader;

/// Bytes that are not a valid message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Malformed;

/// The value of a field, by its wire type.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Value<'a> {
    Varint(u64),
    Fixed64(u64),
    Bytes(&'a [u8]),
    Fixed32,
}

/// Calls `visit` with the number and the value of each field.
pub(crate) fn fields<'a>(
    message: &'a [u8],
    mut visit: impl FnMut(u64, Value<'a>) -> Result<(), Malformed>,
) -> Result<(), Malformed> {
    let mut reader = Reader::new(message);
    while 0 < reader.remaining() {
        let (number, value) = field(&mut reader).ok_or(Malformed)?;
        visit(number, value)?;
    }
    Ok(())
}

/// Calls `visit` with each nested message in the field of this number.
pub(crate) fn nested<'a>(
    message: &'a [u8],
    number: u64,
    mut visit: impl FnMut(&'a [u8]) -> Result<(), Malformed>,
) -> Result<(), Malformed> {
    fields(message, |found, value| match value {
        Value::Bytes(inner) if found == number => visit(inner),
        _ => Ok(()),
    })
}

fn field<'a>(reader: &mut Reader<'a>) -> Option<(u64, Value<'a>)> {
    let tag = reader.unsigned_varlong().ok()?;
    let value = match tag & 7 {
        0 => Value::Varint(reader.unsigned_varlong().ok()?),
        1 => Value::Fixed64(u64::from_le_bytes(*reader.take(8).ok()?.first_chunk()?)),
        2 => {
            let length = usize::try_from(reader.unsigned_varlong().ok()?).ok()?;
            Value::Bytes(reader.take(length).ok()?)
        }
        5 => reader.take(4).ok().map(|_| Value::Fixed32)?,
        // Groups, which OTLP does not use.
        _ => return None,
    };
    (8 <= tag).then_some((tag >> 3, value))
}
