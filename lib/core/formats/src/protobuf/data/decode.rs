//! Turns the bytes of a message into JSON. A field without presence that was left out is shown as its zero.

use prost_reflect::bytes::Buf;
use prost_reflect::{DynamicMessage, FieldDescriptor, Kind, MessageDescriptor, ReflectMessage, Value as Item};

use super::{Form, Types, packed_type, pool};
use crate::data::{self, Datum, Fit, Meter, Mismatch};
use crate::error::excerpt;
use crate::value::{Object, Value};

impl Types {
    pub(crate) fn decode(&self, mut bytes: &[u8], meter: &mut Meter) -> Fit<Datum<'_>> {
        let root = self.take_indexes(&mut bytes)?;
        let value = show(&read(root.clone(), bytes)?, meter, 0)?;
        Ok(Datum { value, type_name: Some(root.full_name()), unread: 0 })
    }
}

/// Bytes that end once too many parts have been read from them. A part of two bytes can take hundreds in memory.
struct Metered<'b> {
    bytes: &'b [u8],
    meter: Meter,
}

impl Buf for Metered<'_> {
    fn remaining(&self) -> usize {
        self.bytes.len()
    }

    fn chunk(&self) -> &[u8] {
        self.bytes
    }

    fn advance(&mut self, count: usize) {
        self.bytes = if self.meter.spend(1).is_ok() { &self.bytes[count..] } else { &[] };
    }
}

fn read(descriptor: MessageDescriptor, bytes: &[u8]) -> Fit<DynamicMessage> {
    let mut input = Metered { bytes, meter: Meter::new() };
    let message = DynamicMessage::decode(descriptor, &mut input);
    input.meter.spend(0)?;
    message.map_err(|error| Mismatch::new(excerpt(&error.to_string())))
}

fn show(message: &DynamicMessage, meter: &mut Meter, depth: usize) -> Fit<Value> {
    let descriptor = message.descriptor();
    let standard = || {
        let text = serde_json::to_string(message).map_err(|error| Mismatch::new(error.to_string()))?;
        Value::parse(&text).map_err(|error| Mismatch::new(error.to_string()))
    };
    let special = match Form::of(&descriptor) {
        Form::Fields => None,
        Form::Text => standard().ok(),
        Form::Free => Some(standard()?),
        Form::Wrapper => descriptor.get_field(1).map(|only| field(message, &only, meter, depth)).transpose()?,
        Form::Any => any(message, meter, depth)?,
    };
    if let Some(value) = special {
        return Ok(value);
    }
    let mut members = Object::with_capacity(descriptor.fields().len().min(32));
    meter.spend(descriptor.fields().len() / 4)?;
    for one in descriptor.fields().filter(|one| one.is_list() || message.has_field(one) || pool::is_implicit(one)) {
        let value = field(message, &one, meter, depth + 1).map_err(|why| why.in_field(one.name()))?;
        members.insert(meter.name(one.name())?, value);
    }
    Ok(Value::Object(members.into()))
}

/// Returns the packed message, if the schema has its type and the bytes fit that.
fn any(message: &DynamicMessage, meter: &mut Meter, depth: usize) -> Fit<Option<Value>> {
    let [url, bytes] = [1, 2].map(|number| message.get_field_by_number(number));
    let (Some(Item::String(url)), Some(Item::Bytes(bytes))) = (url.as_deref(), bytes.as_deref()) else {
        return Ok(None);
    };
    if url.is_empty() && bytes.is_empty() {
        return Ok(Some(Value::Object(Box::default())));
    }
    // Each level holds a copy of all that is inside it.
    meter.spend(bytes.len() / 8)?;
    let packed = packed_type(message.descriptor().parent_pool(), url).and_then(|found| read(found, bytes).ok());
    let Some(packed) = packed else { return Ok(None) };
    let mut members = Object::from([("@type".to_owned(), Value::String(url.clone()))]);
    meter.enter(depth + 1)?;
    match (Form::of(&packed.descriptor()), show(&packed, meter, depth + 1)?) {
        (Form::Fields, Value::Object(fields)) => members.extend(*fields),
        (_, value) => members.extend([("value".to_owned(), value)]),
    }
    Ok(Some(Value::Object(members.into())))
}

fn field(message: &DynamicMessage, field: &FieldDescriptor, meter: &mut Meter, depth: usize) -> Fit<Value> {
    item(&message.get_field(field), &field.kind(), meter, depth)
}

fn item(found: &Item, kind: &Kind, meter: &mut Meter, depth: usize) -> Fit<Value> {
    meter.enter(depth)?;
    Ok(match found {
        Item::Bool(flag) => Value::Bool(*flag),
        Item::I32(number) => Value::integer(*number),
        Item::I64(number) => Value::integer(*number),
        Item::U32(number) => Value::integer(*number),
        Item::U64(number) => Value::integer(*number),
        Item::F32(number) => Value::float(*number),
        Item::F64(number) => Value::double(*number),
        Item::String(text) => Value::String(text.clone()),
        Item::Bytes(bytes) => data::from_bytes(bytes),
        Item::Message(message) => show(message, meter, depth)?,
        Item::EnumNumber(number) => symbol(*number, kind, meter)?,
        Item::List(entries) if let Some((key, value)) = pool::entry_fields(kind) => {
            let mut members = Object::new();
            for entry in entries.iter().filter_map(Item::as_message) {
                let name = match field(entry, &key, meter, depth + 1)? {
                    Value::String(text) => text,
                    other => other.to_json(),
                };
                members.insert(name, field(entry, &value, meter, depth + 1)?);
            }
            Value::Object(members.into())
        }
        Item::List(items) => {
            Value::Array(items.iter().map(|one| item(one, kind, meter, depth + 1)).collect::<Fit<_>>()?)
        }
        Item::Map(_) => unreachable!("the pool describes maps as lists"),
    })
}

/// Returns the first name of an enum's number, or else the number.
fn symbol(number: i32, kind: &Kind, meter: &mut Meter) -> Fit<Value> {
    let enumeration = kind.as_enum().expect("only an enum has such a value");
    if enumeration.full_name() == "google.protobuf.NullValue" && number == 0 {
        return Ok(Value::Null);
    }
    let values = &enumeration.enum_descriptor_proto().value;
    meter.spend(values.len() / 64)?;
    let known = values.iter().find(|value| value.number() == number);
    known.map_or_else(|| Ok(Value::integer(number)), |value| meter.name(value.name()).map(Value::String))
}
