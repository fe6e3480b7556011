//! Decodes bytes into a value by interpreting the schema, without the generated code. The inverse of
//! [`encode`](mod@crate::encode).

use ottla_wire::{Reader, WireError};
use ottla_wire_schema::{Field, Message, Struct, Type};

use crate::value::Value;

/// Reads a message in one of its versions. Fields that the version lacks get their default.
///
/// Null is accepted wherever the encoding can express it, so that a caller sees a null that the schema forbids.
///
/// # Errors
/// Fails if the bytes end too early.
pub fn decode(message: &Message, version: i16, reader: &mut Reader<'_>) -> Result<Value, WireError> {
    Decoder { message, version, flexible: message.flexible.contains(version) }.part(message.top(), reader)
}

#[derive(Clone, Copy)]
struct Decoder<'d> {
    message: &'d Message,
    version: i16,
    flexible: bool,
}

impl Decoder<'_> {
    fn part(self, part: &Struct, reader: &mut Reader<'_>) -> Result<Value, WireError> {
        let mut values = Vec::new();
        for field in &part.fields {
            let is_inline = field.versions.contains(self.version) && !field.tagged().contains(self.version);
            values.push(if is_inline { self.field(field, reader)? } else { Value::default_of(self.message, field) });
        }
        let tags = if self.flexible { reader.unsigned_varint()? } else { 0 };
        for _ in 0..tags {
            let (tag, length) = (reader.unsigned_varint()?, reader.unsigned_varint()?);
            let bytes = reader.take(length as usize)?;
            let has_tag = |field: &Field| field.tag.is_some_and(|(own, at)| own == tag && at.contains(self.version));
            if let Some(place) = part.fields.iter().position(has_tag) {
                values[place] = self.field(&part.fields[place], &mut Reader::new(bytes))?;
            }
        }
        Ok(Value::Struct(values))
    }

    fn field(self, field: &Field, reader: &mut Reader<'_>) -> Result<Value, WireError> {
        let has_marker = field.nullable.contains(self.version) && matches!(field.ty, Type::Struct(_));
        if has_marker && reader.int8()? < 0 {
            return Ok(Value::Null);
        }
        Decoder { flexible: self.flexible && !field.rigid, ..self }.value(&field.ty, reader)
    }

    fn value(self, ty: &Type, reader: &mut Reader<'_>) -> Result<Value, WireError> {
        Ok(match ty {
            Type::Bool => Value::Bool(reader.bool()?),
            Type::Int8 => Value::Number(reader.int8()?.into()),
            Type::Int16 => Value::Number(reader.int16()?.into()),
            Type::Int32 => Value::Number(reader.int32()?.into()),
            Type::Int64 => Value::Number(reader.int64()?),
            Type::Uint16 => Value::Number(reader.uint16()?.into()),
            Type::Uint32 => Value::Number(reader.uint32()?.into()),
            Type::Float64 => Value::Float(reader.float64()?),
            Type::Uuid => Value::Uuid(reader.uuid()?.0),
            Type::Struct(name) => self.part(self.message.part(name), reader)?,
            Type::String | Type::Bytes | Type::Records | Type::Array(_) => match (ty, self.length(ty, reader)?) {
                (_, None) => Value::Null,
                (Type::String, Some(length)) => Value::Text(String::from_utf8_lossy(reader.take(length)?).into_owned()),
                (Type::Array(element), Some(count)) => {
                    Value::Array((0..count).map(|_| self.value(element, reader)).collect::<Result<_, _>>()?)
                }
                (_, Some(length)) => Value::Bytes(reader.take(length)?.to_vec()),
            },
        })
    }

    fn length(self, ty: &Type, reader: &mut Reader<'_>) -> Result<Option<usize>, WireError> {
        let length = match (self.flexible, ty) {
            (true, _) => i64::from(reader.unsigned_varint()?) - 1,
            (false, Type::String) => reader.int16()?.into(),
            (false, _) => reader.int32()?.into(),
        };
        Ok(usize::try_from(length).ok())
    }
}
