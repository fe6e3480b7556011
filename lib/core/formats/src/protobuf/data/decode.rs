//! Decodes a Protobuf message. A field without presence that was left out is shown as its zero; unknown fields are skipped.

use super::{Field, Id, Item, SIZED, Shape, Types};
use crate::data::{self, Datum, Fit, Meter, Mismatch, take, take_array, take_varint, take_zigzag};
use crate::protobuf::syntax::Scalar;
use crate::value::{Object, Value};

impl Types {
    pub(crate) fn decode(&self, mut bytes: &[u8], meter: &mut Meter) -> Fit<Datum<'_>> {
        // A count of 0 stands for the first message.
        let path: Vec<i64> = match take_zigzag(&mut bytes)? {
            0 => vec![0],
            count @ 1..=64 => (0..count).map(|_| take_zigzag(&mut bytes)).collect::<Fit<_>>()?,
            _ => Vec::new(),
        };
        let id = self.roots.get(&path).ok_or_else(|| Mismatch::new("the message indexes name no message"))?;
        Ok(Datum { value: self.message(*id, bytes, meter, 0)?, type_name: Some(&self.messages[id].name), unread: 0 })
    }

    fn message(&self, id: Id, bytes: &[u8], meter: &mut Meter, depth: usize) -> Fit<Value> {
        let message = &self.messages[&id];
        meter.spend(message.fields.len() / 4)?;
        let mut occurrences = vec![Vec::new(); message.fields.len()];
        for (number, wire_type, content) in split(bytes, meter)? {
            if let Some(position) = message.numbers.get(&number) {
                occurrences[*position].push((wire_type, content));
            }
        }
        let mut members = Object::new();
        for (field, found) in message.fields.iter().zip(occurrences) {
            let value = self.field(field, &found, meter, depth + 1).map_err(|why| why.in_field(&field.name))?;
            if let Some(value) = value {
                members.insert(meter.name(&field.name)?, value);
            }
        }
        Ok(Value::Object(members.into()))
    }

    fn field(&self, field: &Field, found: &[(u64, &[u8])], meter: &mut Meter, depth: usize) -> Fit<Option<Value>> {
        Ok(Some(match field.shape {
            Shape::Optional | Shape::Required if found.is_empty() => return Ok(None),
            Shape::Optional | Shape::Required | Shape::Implicit => self.single(field.item, found, meter, depth)?,
            Shape::Repeated { .. } => {
                let mut items = Vec::new();
                for &(wire_type, mut content) in found {
                    if wire_type != SIZED || field.item.wire_type() == SIZED {
                        items.push(self.single(field.item, &[(wire_type, content)], meter, depth + 1)?);
                        continue;
                    }
                    while !content.is_empty() {
                        items.push(self.item(field.item, &mut content, meter, depth + 1)?);
                    }
                }
                Value::Array(items)
            }
            Shape::Map(key) => {
                let mut members = Object::new();
                for (_, entry) in found {
                    let parts = split(entry, meter)?;
                    let part = |wanted| -> Vec<_> {
                        parts.iter().filter(|part| part.0 == wanted).map(|part| (part.1, part.2)).collect()
                    };
                    let key = self.single(Item::Scalar(key), &part(1), meter, depth + 1)?;
                    let key = key.as_str().map_or_else(|| key.to_string(), str::to_owned);
                    members.insert(key, self.single(field.item, &part(2), meter, depth + 1)?);
                }
                Value::Object(members.into())
            }
        }))
    }

    /// Returns the last occurrence of a scalar, all occurrences of a message merged, or else the zero of the type.
    fn single(&self, item: Item, found: &[(u64, &[u8])], meter: &mut Meter, depth: usize) -> Fit<Value> {
        if found.iter().any(|(wire_type, _)| *wire_type != item.wire_type()) {
            return Err(Mismatch::new("is encoded as another type than the schema has"));
        }
        if matches!(item, Item::Message(_)) && 1 < found.len() {
            let merged: Vec<u8> = found.iter().flat_map(|(_, content)| *content).copied().collect();
            meter.spend(merged.len() / 32)?;
            return self.item(item, &mut merged.as_slice(), meter, depth);
        }
        let zero: &[u8] = if item.wire_type() == SIZED { &[] } else { &[0; 8] };
        self.item(item, &mut found.last().map_or(zero, |(_, content)| content), meter, depth)
    }

    /// Reads one value. A value that has a length takes all the bytes.
    fn item(&self, item: Item, bytes: &mut &[u8], meter: &mut Meter, depth: usize) -> Fit<Value> {
        meter.enter(depth)?;
        match item {
            Item::Message(id) => self.message(id, bytes, meter, depth),
            Item::Scalar(scalar) => read_scalar(scalar, bytes),
            Item::Enum(id) => {
                let (number, values) = (take_varint(bytes)? as i32, &self.enums[&id]);
                meter.spend(values.len() / 64)?;
                match values.iter().find(|(known, _)| *known == number) {
                    Some((_, name)) => meter.name(name).map(Value::String),
                    None => Ok(Value::integer(number)),
                }
            }
        }
    }
}

/// Returns the number, the wire type and the content of each field.
fn split<'b>(mut bytes: &'b [u8], meter: &mut Meter) -> Fit<Vec<(u64, u64, &'b [u8])>> {
    let mut fields = Vec::new();
    while !bytes.is_empty() {
        meter.spend(1)?;
        let key = take_varint(&mut bytes)?;
        let length = match key & 7 {
            _ if key >> 3 == 0 => return Err(Mismatch::new("a field has the number 0")),
            0 => {
                let mut after = bytes;
                take_varint(&mut after).map(|_| bytes.len() - after.len())?
            }
            1 => 8,
            SIZED => usize::try_from(take_varint(&mut bytes)?).unwrap_or(usize::MAX),
            5 => 4,
            _ => return Err(Mismatch::new("a field is a group, which is not supported, or is malformed")),
        };
        fields.push((key >> 3, key & 7, take(&mut bytes, length)?));
    }
    Ok(fields)
}

fn read_scalar(scalar: Scalar, bytes: &mut &[u8]) -> Fit<Value> {
    Ok(match scalar.keyword {
        "double" => Value::double(f64::from_le_bytes(take_array(bytes)?)),
        "float" => Value::float(f32::from_le_bytes(take_array(bytes)?)),
        "int64" => Value::integer(take_varint(bytes)?.cast_signed()),
        "uint64" => Value::integer(take_varint(bytes)?),
        "int32" => Value::integer(take_varint(bytes)? as i32),
        "uint32" => Value::integer(take_varint(bytes)? as u32),
        "sint32" | "sint64" => Value::integer(take_zigzag(bytes)?),
        "fixed64" => Value::integer(u64::from_le_bytes(take_array(bytes)?)),
        "fixed32" => Value::integer(u32::from_le_bytes(take_array(bytes)?)),
        "sfixed64" => Value::integer(i64::from_le_bytes(take_array(bytes)?)),
        "sfixed32" => Value::integer(i32::from_le_bytes(take_array(bytes)?)),
        "bool" => Value::Bool(take_varint(bytes)? != 0),
        "string" => Value::String(data::from_text(bytes)?),
        _ => data::from_bytes(bytes),
    })
}
