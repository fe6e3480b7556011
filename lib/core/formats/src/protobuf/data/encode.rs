//! Encodes a Protobuf message as the generated code of Java does: fields by number, and zeros without presence left out.

use std::collections::BTreeMap;

use super::{Field, Id, Item, SIZED, Shape, Types};
use crate::data::{self, Fit, Meter, Mismatch, put_zigzag, to_float, to_integer};
use crate::protobuf::syntax::Scalar;
use crate::protobuf::write_varint;
use crate::value::Value;

impl Types {
    pub(crate) fn encode(&self, value: &Value, type_name: Option<&str>, meter: &mut Meter) -> Fit<Vec<u8>> {
        let is_wanted = |id: &Id| type_name.is_none_or(|name| self.messages[id].name == name);
        let absent = || Mismatch::new(format!("the schema has no message {}", type_name.unwrap_or("at all")));
        let (path, id) = self.roots.iter().find(|(_, id)| is_wanted(id)).ok_or_else(absent)?;
        let (mut out, path) = (Vec::new(), if path == &[0] { &[][..] } else { path.as_slice() });
        put_zigzag(&mut out, path.len() as i64);
        for index in path {
            put_zigzag(&mut out, *index);
        }
        out.extend(self.message_bytes(*id, value, meter, 0)?);
        Ok(out)
    }

    fn message_bytes(&self, id: Id, value: &Value, meter: &mut Meter, depth: usize) -> Fit<Vec<u8>> {
        let message = &self.messages[&id];
        let members = value.as_object().ok_or_else(|| Mismatch::must_be(format_args!("a {}", message.name), value))?;
        meter.spend(message.fields.len() * (1 + members.len() / 16) / 4)?;
        if let Some(unknown) = members.keys().find(|key| message.fields.iter().all(|field| !field.is_named(key))) {
            let known = data::listed(message.fields.iter().map(|field| field.name.as_str()));
            return Err(Mismatch::new(format!("is not in the schema, whose fields are {known}")).in_field(unknown));
        }
        let (mut out, mut oneofs) = (Vec::new(), BTreeMap::new());
        for field in message.numbers.values().map(|position| &message.fields[*position]) {
            let alias = field.json_name.as_deref().filter(|name| members.contains_key(*name));
            let key = alias.unwrap_or(&field.name);
            let is_repeated = alias.is_some() && members.contains_key(&field.name);
            let written = match members.get(key).filter(|value| **value != Value::Null) {
                _ if is_repeated => Err(Mismatch::new(format!("is the same field as {}; give only one", field.name))),
                None if matches!(field.shape, Shape::Required) => Err(Mismatch::new("is required, and missing")),
                None => Ok(()),
                Some(value) => match field.oneof.and_then(|oneof| oneofs.insert(oneof, &field.name)) {
                    Some(other) => Err(Mismatch::new(format!("excludes {other}, which is in the same oneof"))),
                    None => self.write_field(&mut out, field, value, meter, depth + 1),
                },
            };
            written.map_err(|why| why.in_field(key))?;
        }
        Ok(out)
    }

    fn write_field(&self, out: &mut Vec<u8>, field: &Field, value: &Value, meter: &mut Meter, depth: usize) -> Fit<()> {
        let wire_type = field.item.wire_type();
        match (field.shape, value) {
            (Shape::Repeated { is_packed }, Value::Array(items)) => {
                let mut packed = Vec::new();
                for (index, item) in items.iter().enumerate() {
                    let content = self.content(field.item, item, meter, depth + 1).map_err(|why| why.in_item(index))?;
                    if is_packed { packed.extend(content) } else { put(out, field.number, wire_type, &content) }
                }
                if !packed.is_empty() {
                    put(out, field.number, SIZED, &packed);
                }
            }
            (Shape::Map(key_type), Value::Object(members)) => {
                for (name, value) in members.iter() {
                    let flag = name.parse().ok().filter(|_| key_type.keyword == "bool");
                    let key = flag.map_or_else(|| Value::String(name.clone()), Value::Bool);
                    let mut entry = Vec::new();
                    for (number, item, part) in [(1, Item::Scalar(key_type), &key), (2, field.item, value)] {
                        let content = self.content(item, part, meter, depth + 1).map_err(|why| why.in_field(name))?;
                        put(&mut entry, number, item.wire_type(), &content);
                    }
                    put(out, field.number, SIZED, &entry);
                }
            }
            (Shape::Repeated { .. }, _) => return Err(Mismatch::must_be("an array", value)),
            (Shape::Map(_), _) => return Err(Mismatch::must_be("an object", value)),
            (shape, _) => {
                let content = self.content(field.item, value, meter, depth)?;
                let is_zero = if wire_type == SIZED { content.is_empty() } else { content.iter().all(|one| *one == 0) };
                if !(is_zero && matches!(shape, Shape::Implicit)) {
                    put(out, field.number, wire_type, &content);
                }
            }
        }
        Ok(())
    }

    /// Returns one value without its key and length.
    fn content(&self, item: Item, value: &Value, meter: &mut Meter, depth: usize) -> Fit<Vec<u8>> {
        meter.enter(depth)?;
        match item {
            Item::Message(id) => self.message_bytes(id, value, meter, depth),
            Item::Scalar(scalar) => scalar_bytes(scalar, value),
            Item::Enum(id) => {
                let values = &self.enums[&id];
                meter.spend(values.len() / 64)?;
                let named = values.iter().find(|(_, name)| value.as_str() == Some(name)).map(|(number, _)| *number);
                let one_of = || format!("one of {}", data::listed(values.iter().map(|(_, name)| name.as_str())));
                let number = named.or_else(|| to_integer(value, "an enum", false).ok());
                Ok(varint(number.ok_or_else(|| Mismatch::must_be(one_of(), value))?.into()))
            }
        }
    }
}

fn scalar_bytes(scalar: Scalar, value: &Value) -> Fit<Vec<u8>> {
    let (keyword, mut out) = (scalar.keyword, Vec::new());
    match (keyword, value) {
        ("double", _) => out.extend(to_float::<f64>(value)?.to_le_bytes()),
        ("float", _) => out.extend(to_float::<f32>(value)?.to_le_bytes()),
        ("int64", _) => out = varint(to_integer(value, keyword, true)?),
        ("int32", _) => out = varint(to_integer::<i32>(value, keyword, true)?.into()),
        ("uint64", _) => write_varint(&mut out, to_integer(value, keyword, true)?),
        ("uint32", _) => write_varint(&mut out, to_integer::<u32>(value, keyword, true)?.into()),
        ("sint64", _) => put_zigzag(&mut out, to_integer(value, keyword, true)?),
        ("sint32", _) => put_zigzag(&mut out, to_integer::<i32>(value, keyword, true)?.into()),
        ("fixed64", _) => out.extend(to_integer::<u64>(value, keyword, true)?.to_le_bytes()),
        ("fixed32", _) => out.extend(to_integer::<u32>(value, keyword, true)?.to_le_bytes()),
        ("sfixed64", _) => out.extend(to_integer::<i64>(value, keyword, true)?.to_le_bytes()),
        ("sfixed32", _) => out.extend(to_integer::<i32>(value, keyword, true)?.to_le_bytes()),
        ("bool", Value::Bool(flag)) => out.push((*flag).into()),
        ("string", Value::String(text)) => out.extend(text.bytes()),
        ("bytes", _) => out = data::to_bytes(value)?,
        _ => return Err(Mismatch::must_be(format_args!("a {keyword}"), value)),
    }
    Ok(out)
}

fn varint(value: i64) -> Vec<u8> {
    let mut out = Vec::new();
    write_varint(&mut out, value.cast_unsigned());
    out
}

fn put(out: &mut Vec<u8>, number: u64, wire_type: u64, content: &[u8]) {
    write_varint(out, number << 3 | wire_type);
    if wire_type == SIZED {
        write_varint(out, content.len() as u64);
    }
    out.extend(content);
}
