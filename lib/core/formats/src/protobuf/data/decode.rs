//! Turns the bytes of a message into JSON. A field without presence that was left out is shown as its zero.

use prost_reflect::bytes::Buf;
use prost_reflect::{DynamicMessage, FieldDescriptor, Kind, MessageDescriptor, ReflectMessage, Value as Item};

use super::{Form, Types, packed_type, pool};
use crate::data::{self, Datum, Fit, Meter, Mismatch};
use crate::error::excerpt;
use crate::value::{Object, Value};

/// The fields of `Struct`, `Value` and `ListValue`, which contain each other.
const FREE_FIELDS: [&str; 8] =
    ["fields", "values", "null_value", "number_value", "string_value", "bool_value", "struct_value", "list_value"];

impl Types {
    pub(crate) fn decode(&self, mut bytes: &[u8], is_needed: &dyn Fn(&str) -> bool) -> Fit<Datum<'_>> {
        let root = self.take_indexes(&mut bytes)?;
        let value = Printer { meter: Meter::new(), is_needed }.message(&read(root.clone(), bytes)?, 0)?;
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

struct Printer<'p> {
    meter: Meter,
    /// Selects the field names that must appear. A well-known type with such a field is shown unconverted.
    is_needed: &'p dyn Fn(&str) -> bool,
}

impl Printer<'_> {
    fn message(&mut self, message: &DynamicMessage, depth: usize) -> Fit<Value> {
        let descriptor = message.descriptor();
        let standard = || {
            let text = serde_json::to_string(message).map_err(|error| Mismatch::new(error.to_string()))?;
            Value::parse(&text).map_err(|error| Mismatch::new(error.to_string()))
        };
        self.meter.spend(descriptor.fields().len() / 4)?;
        let special = match Form::of(&descriptor) {
            Form::Fields => None,
            Form::Any => self.any(message, depth)?,
            Form::Free => (!FREE_FIELDS.into_iter().any(self.is_needed)).then(standard).transpose()?,
            _ if self.needs_fields(&descriptor) => None,
            Form::Text => has_text(message).then(standard).and_then(Result::ok),
            // A schema may define a wrapper itself, and wrap the same type in it.
            Form::Wrapper => descriptor.get_field(1).map(|only| self.field(message, &only, depth + 1)).transpose()?,
        };
        if let Some(value) = special {
            return Ok(value);
        }
        let mut members = Object::with_capacity(descriptor.fields().len().min(32));
        for one in descriptor.fields().filter(|one| one.is_list() || message.has_field(one) || pool::is_implicit(one)) {
            let value = self.field(message, &one, depth + 1).map_err(|why| why.in_field(one.name()))?;
            members.insert(self.meter.name(one.name())?, value);
        }
        Ok(Value::Object(members.into()))
    }

    fn needs_fields(&self, descriptor: &MessageDescriptor) -> bool {
        descriptor.fields().any(|field| (self.is_needed)(field.name()))
    }

    /// Returns the packed message, if the schema has its type and the bytes fit that.
    fn any(&mut self, message: &DynamicMessage, depth: usize) -> Fit<Option<Value>> {
        let [url, bytes] = [1, 2].map(|number| message.get_field_by_number(number));
        let (Some(Item::String(url)), Some(Item::Bytes(bytes))) = (url.as_deref(), bytes.as_deref()) else {
            return Ok(None);
        };
        if url.is_empty() && bytes.is_empty() {
            return Ok(Some(Value::Object(Box::default())));
        }
        // Each level holds a copy of all that is inside it.
        self.meter.spend(bytes.len() / 8)?;
        let packed = packed_type(message.descriptor().parent_pool(), url).and_then(|found| read(found, bytes).ok());
        let Some(packed) = packed else { return Ok(None) };
        let is_standard = !self.needs_fields(&message.descriptor());
        let url_name = if is_standard { "@type" } else { "type_url" };
        let mut members = Object::from([(url_name.to_owned(), Value::String(url.clone()))]);
        self.meter.enter(depth + 1)?;
        match (Form::of(&packed.descriptor()), self.message(&packed, depth + 1)?) {
            (Form::Fields, Value::Object(fields)) if is_standard => members.extend(*fields),
            (_, value) => members.extend([("value".to_owned(), value)]),
        }
        Ok(Some(Value::Object(members.into())))
    }

    fn field(&mut self, message: &DynamicMessage, field: &FieldDescriptor, depth: usize) -> Fit<Value> {
        self.item(&message.get_field(field), &field.kind(), depth)
    }

    fn item(&mut self, found: &Item, kind: &Kind, depth: usize) -> Fit<Value> {
        self.meter.enter(depth)?;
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
            Item::Message(message) => self.message(message, depth)?,
            Item::EnumNumber(number) => symbol(*number, kind, &mut self.meter)?,
            Item::List(entries) if let Some((key, value)) = pool::entry_fields(kind) => {
                let mut members = Object::new();
                for entry in entries.iter().filter_map(Item::as_message) {
                    let name = match self.field(entry, &key, depth + 1)? {
                        Value::String(text) => text,
                        other => other.to_json(),
                    };
                    members.insert(name, self.field(entry, &value, depth + 1)?);
                }
                Value::Object(members.into())
            }
            Item::List(items) => {
                Value::Array(items.iter().map(|one| self.item(one, kind, depth + 1)).collect::<Fit<_>>()?)
            }
            Item::Map(_) => unreachable!("the pool describes maps as lists"),
        })
    }
}

/// Returns whether the text of a time or a field mask would be read back as the same fields. The crate checks only a part.
fn has_text(message: &DynamicMessage) -> bool {
    let is_path = |path: &str| !path.is_empty() && !path.contains(',') && !path.ends_with('_');
    let [first, second] = [1, 2].map(|number| message.get_field_by_number(number));
    match (message.descriptor().name(), first.as_deref(), second.as_deref()) {
        ("Timestamp", _, Some(Item::I32(nanos))) => (0..1_000_000_000).contains(nanos),
        ("Duration", Some(Item::I64(seconds)), Some(Item::I32(nanos))) => 0 <= seconds.signum() * i64::from(*nanos),
        ("FieldMask", Some(Item::List(paths)), _) => paths.iter().all(|path| path.as_str().is_some_and(is_path)),
        _ => false,
    }
}

/// Returns the first name of an enum's number, or else the number.
fn symbol(number: i32, kind: &Kind, meter: &mut Meter) -> Fit<Value> {
    let enumeration = kind.as_enum().expect("only an enum has such a value");
    if number == 0 && pool::is_null_value(kind) {
        return Ok(Value::Null);
    }
    let values = &enumeration.enum_descriptor_proto().value;
    meter.spend(values.len() / 64)?;
    let known = values.iter().find(|value| value.number() == number);
    known.map_or_else(|| Ok(Value::integer(number)), |value| meter.name(value.name()).map(Value::String))
}
