//! Reads Avro's binary encoding into the JSON that `encode` turns into the same data again.
//!
//! A union with one branch besides `null` is shown as its value. In other unions the value is wrapped in an object that
//! names its branch, as in Avro's JSON encoding.

use super::{Id, Kind, Schema, Type};
use crate::data::{self, Datum, Fit, Meter, Mismatch, take_zigzag};
use crate::value::{Object, Value};

impl Schema {
    pub(crate) fn decode(&self, mut bytes: &[u8], meter: &mut Meter) -> Fit<Datum<'_>> {
        let root = &self.types[self.root];
        if root.is_unframed() {
            return Ok(Datum { value: data::from_bytes(bytes), type_name: None, unread: 0 });
        }
        let value = self.read(self.root, &mut bytes, meter, 0)?;
        Ok(Datum { value, type_name: root.name().map(|name| name.0.as_str()), unread: bytes.len() })
    }

    fn read(&self, id: Id, bytes: &mut &[u8], meter: &mut Meter, depth: usize) -> Fit<Value> {
        meter.enter(depth)?;
        let own = &self.types[id];
        Ok(match &own.kind {
            Kind::Primitive("null") | Kind::Undefined => Value::Null,
            Kind::Primitive("boolean") => Value::Bool(take(bytes, 1)? == [1]),
            Kind::Primitive("int") => Value::integer(
                i32::try_from(take_zigzag(bytes)?).map_err(|_| Mismatch::new("is too large for an int"))?,
            ),
            Kind::Primitive("long") => Value::integer(take_zigzag(bytes)?),
            Kind::Primitive("float") => Value::float(f32::from_le_bytes(take_array(bytes)?)),
            Kind::Primitive("double") => Value::double(f64::from_le_bytes(take_array(bytes)?)),
            Kind::Primitive("string") => Value::String(take_text(bytes)?),
            Kind::Primitive(_) => own.shown(take_sized(bytes)?),
            Kind::Fixed(size) => own.shown(take(bytes, size.unsigned_abs() as usize)?),
            Kind::Enum { symbols, .. } => Value::String(meter.name(&symbols[take_index(bytes, symbols.len())?])?),
            Kind::Union(branches) => {
                let branch = branches[take_index(bytes, branches.len())?];
                let value = self.read(branch, bytes, meter, depth + 1)?;
                if value == Value::Null || (self.optional(branches).is_some() && !self.names(branch, &value, meter)) {
                    return Ok(value);
                }
                Value::Object(Object::from([(meter.name(self.types[branch].label())?, value)]).into())
            }
            Kind::Record { fields, .. } => {
                let mut members = Object::with_capacity(fields.len());
                for (name, field) in fields.iter() {
                    let value = self.read(field.type_id, bytes, meter, depth + 1).map_err(|why| why.in_field(name))?;
                    members.insert(meter.name(name)?, value);
                }
                Value::Object(members.into())
            }
            Kind::Array(item) => {
                let mut items = Vec::new();
                read_blocks(bytes, |bytes| self.read(*item, bytes, meter, depth + 1).map(|item| items.push(item)))?;
                Value::Array(items)
            }
            Kind::Map(item) => {
                let mut members = Object::new();
                read_blocks(bytes, |bytes| {
                    members.insert(take_text(bytes)?, self.read(*item, bytes, meter, depth + 1)?);
                    Ok(())
                })?;
                Value::Object(members.into())
            }
        })
    }
}

impl Type {
    fn shown(&self, bytes: &[u8]) -> Value {
        match self.decimal() {
            Some(decimal) => decimal.read(bytes).unwrap_or_else(|| Value::member("base64", data::from_bytes(bytes))),
            None => data::from_bytes(bytes),
        }
    }
}

fn take<'b>(bytes: &mut &'b [u8], length: usize) -> Fit<&'b [u8]> {
    bytes.split_off(..length).ok_or_else(|| Mismatch::new("the bytes end too early"))
}

fn take_array<const N: usize>(bytes: &mut &[u8]) -> Fit<[u8; N]> {
    Ok(take(bytes, N)?.try_into().expect("N bytes were taken"))
}

pub(super) fn take_sized<'b>(bytes: &mut &'b [u8]) -> Fit<&'b [u8]> {
    let length = take_zigzag(bytes)?;
    take(bytes, usize::try_from(length).unwrap_or(usize::MAX))
}

fn take_text(bytes: &mut &[u8]) -> Fit<String> {
    String::from_utf8(take_sized(bytes)?.to_vec()).map_err(|_| Mismatch::new("a string is not UTF-8"))
}

fn take_index(bytes: &mut &[u8], count: usize) -> Fit<usize> {
    let index = take_zigzag(bytes)?;
    let valid = usize::try_from(index).ok().filter(|index| *index < count);
    valid.ok_or_else(|| Mismatch::new(format!("choice {index} is not among the {count} of the schema")))
}

fn read_blocks(bytes: &mut &[u8], mut read_item: impl FnMut(&mut &[u8]) -> Fit<()>) -> Fit<()> {
    loop {
        let count = take_zigzag(bytes)?;
        if count == 0 {
            return Ok(());
        }
        // A negative count is followed by the size of its block.
        if count < 0 {
            take_zigzag(bytes)?;
        }
        (0..count.unsigned_abs()).try_for_each(|_| read_item(bytes))?;
    }
}
