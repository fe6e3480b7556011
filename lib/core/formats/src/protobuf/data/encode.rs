//! Turns JSON into the bytes that Java's generated code writes: fields by number, and zeros without presence left out.

use std::borrow::Cow;

use base64::Engine;
use base64::engine::general_purpose::{STANDARD_PAD_INDIFFERENT, URL_SAFE_PAD_INDIFFERENT};
use prost_reflect::prost::Message;
use prost_reflect::{DynamicMessage, FieldDescriptor, Kind, MessageDescriptor, Value as Item};

use super::{Form, Types, packed_type, pool};
use crate::data::{self, Fit, Meter, Mismatch, to_float, to_integer};
use crate::value::{Object, Value};

impl Types {
    pub(crate) fn encode(&self, value: &Value, type_name: Option<&str>, meter: &mut Meter) -> Fit<Vec<u8>> {
        let mut out = Vec::new();
        let root = self.put_indexes(&mut out, type_name)?;
        message(root, value, meter, 0)?.encode(&mut out).expect("a vector grows");
        Ok(out)
    }
}

fn message(descriptor: &MessageDescriptor, value: &Value, meter: &mut Meter, depth: usize) -> Fit<DynamicMessage> {
    match (Form::of(descriptor), value) {
        (Form::Free, _) => check_free(value, meter).and_then(|()| standard(descriptor, value)),
        (Form::Text, Value::String(text)) if descriptor.name() != "FieldMask" && is_rounded(text) => {
            Err(Mismatch::must_be("a time with at most 9 places, and no leap second", value))
        }
        (Form::Text, Value::String(_)) => standard(descriptor, value),
        (Form::Any, Value::Object(members)) if members.contains_key("@type") => any(descriptor, members, meter, depth),
        (_, Value::Object(members)) => fields(descriptor, members, meter, depth),
        (Form::Wrapper, _) if let Some(only) = descriptor.get_field(1) => {
            let mut message = DynamicMessage::new(descriptor.clone());
            set(&mut message, &only, value, meter, depth + 1).map(|()| message)
        }
        _ => Err(Mismatch::must_be(format_args!("a {}", descriptor.full_name()), value)),
    }
}

/// Lets the crate convert a well-known type.
fn standard(descriptor: &MessageDescriptor, value: &Value) -> Fit<DynamicMessage> {
    let message = serde_json::from_str::<serde_json::Value>(&value.to_json())
        .and_then(|json| DynamicMessage::deserialize(descriptor.clone(), json));
    let rule = || Mismatch::must_be(format_args!("a {}", descriptor.full_name()), value);
    message.map_err(|error| rule().with_advice(&crate::excerpt(&error.to_string())))
}

/// Returns whether a timestamp or a duration is more exact than its message.
fn is_rounded(text: &str) -> bool {
    let places = text.split_once('.').map_or("", |(_, rest)| rest).bytes().take_while(u8::is_ascii_digit);
    text.get(16..19) == Some(":60") || places.skip(9).any(|digit| digit != b'0')
}

/// Checks the size of free JSON, and its numbers, which all become doubles.
fn check_free(value: &Value, meter: &mut Meter) -> Fit<()> {
    meter.spend(1)?;
    match value {
        Value::Number(_) => to_float::<f64>(value, "a double").map(drop),
        Value::Array(items) => items
            .iter()
            .enumerate()
            .try_for_each(|(index, one)| check_free(one, meter).map_err(|why| why.in_item(index))),
        Value::Object(members) => {
            members.iter().try_for_each(|(name, one)| check_free(one, meter).map_err(|why| why.in_field(name)))
        }
        _ => Ok(()),
    }
}

fn any(descriptor: &MessageDescriptor, members: &Object, meter: &mut Meter, depth: usize) -> Fit<DynamicMessage> {
    let mut members = members.clone();
    let url = members.shift_remove("@type").expect("the caller has found it");
    let unknown = || Mismatch::must_be("the URL of a message that the schema or its references define", &url);
    let packed = url.as_str().and_then(|url| packed_type(descriptor.parent_pool(), url));
    let (packed, content) = (packed.ok_or_else(|| unknown().in_field("@type"))?, Value::Object(members.into()));
    meter.enter(depth + 1)?;
    let bytes = match (Form::of(&packed), content.as_member()) {
        (Form::Fields, _) => message(&packed, &content, meter, depth + 1)?,
        (_, Some(("value", value))) => {
            message(&packed, value, meter, depth + 1).map_err(|why| why.in_field("value"))?
        }
        _ => return Err(Mismatch::new("must have only @type and value, because its type is a well-known one")),
    };
    let parts = [("type_url".to_owned(), url), ("value".to_owned(), data::from_bytes(&bytes.encode_to_vec()))];
    fields(descriptor, &Object::from(parts), meter, depth)
}

fn fields(descriptor: &MessageDescriptor, members: &Object, meter: &mut Meter, depth: usize) -> Fit<DynamicMessage> {
    let mut message = DynamicMessage::new(descriptor.clone());
    for (key, value) in members {
        let Some(field) = descriptor.get_field_by_name(key).or_else(|| descriptor.get_field_by_json_name(key)) else {
            return Err(Mismatch::not_a_field(key, descriptor.descriptor_proto().field.iter().map(|one| one.name())));
        };
        let oneof = field.containing_oneof();
        meter.spend(oneof.as_ref().map_or(0, |oneof| oneof.fields().len() / 4))?;
        let written = if key != field.name() && members.contains_key(field.name()) {
            Err(Mismatch::new(format!("is the same field as {}; give only one", field.name())))
        } else if *value == Value::Null && !holds_null(&field) {
            Ok(())
        } else if let Some(other) = oneof.and_then(|oneof| oneof.fields().find(|other| message.has_field(other))) {
            Err(Mismatch::new(format!("excludes {}, which is in the same oneof", other.name())))
        } else {
            set(&mut message, &field, value, meter, depth + 1)
        };
        written.map_err(|why| why.in_field(key))?;
    }
    meter.spend(descriptor.fields().len() / 4)?;
    match descriptor.fields().find(|field| field.is_required() && !message.has_field(field)) {
        Some(missing) => Err(Mismatch::new("is required, and missing").in_field(missing.name())),
        None => Ok(message),
    }
}

/// Returns whether `null` is a value of the field, rather than its absence.
fn holds_null(field: &FieldDescriptor) -> bool {
    let is_value = field.field_descriptor_proto().type_name() == ".google.protobuf.Value";
    !field.is_list() && (is_value || pool::is_null_value(&field.kind()))
}

fn set(
    message: &mut DynamicMessage,
    field: &FieldDescriptor,
    value: &Value,
    meter: &mut Meter,
    depth: usize,
) -> Fit<()> {
    let kind = field.kind();
    let converted = match (pool::entry_fields(&kind), value) {
        (Some(parts), Value::Object(members)) => {
            let mut convert = |key, value| entry(&parts, key, value, meter, depth + 1).map_err(|why| why.in_field(key));
            Item::List(members.iter().map(|(key, value)| convert(key, value)).collect::<Fit<_>>()?)
        }
        (Some(_), _) => return Err(Mismatch::must_be("an object", value)),
        (None, Value::Array(items)) if field.is_list() => {
            let convert = |(index, one)| item(&kind, one, meter, depth + 1).map_err(|why| why.in_item(index));
            Item::List(items.iter().enumerate().map(convert).collect::<Fit<_>>()?)
        }
        (None, _) if field.is_list() => return Err(Mismatch::must_be("an array", value)),
        (None, _) => item(&kind, value, meter, depth)?,
    };
    let is_zero = match converted {
        Item::F32(number) => number.to_bits() == 0,
        Item::F64(number) => number.to_bits() == 0,
        Item::EnumNumber(number) => number == 0,
        Item::List(_) | Item::Message(_) => false,
        _ => converted.is_default(&kind),
    };
    if !(is_zero && pool::is_implicit(field)) {
        message.set_field(field, converted);
    }
    Ok(())
}

fn entry(
    parts: &(FieldDescriptor, FieldDescriptor),
    key: &str,
    value: &Value,
    meter: &mut Meter,
    depth: usize,
) -> Fit<Item> {
    let mut entry = DynamicMessage::new(parts.0.parent_message().clone());
    let typed = match Value::parse(key) {
        _ if parts.0.kind() == Kind::String => Value::String(key.to_owned()),
        // With a second spelling, two keys could be the same.
        Ok(Value::Number(number)) if number.as_str() == key && number.is_integer() && key != "-0" => {
            Value::Number(number)
        }
        Ok(Value::Bool(flag)) if key == flag.to_string() => Value::Bool(flag),
        _ => return Err(Mismatch::new(format!("the key must be a plain {:?}", parts.0.kind()))),
    };
    set(&mut entry, &parts.0, &typed, meter, depth)?;
    set(&mut entry, &parts.1, value, meter, depth).map(|()| Item::Message(entry))
}

fn item(kind: &Kind, value: &Value, meter: &mut Meter, depth: usize) -> Fit<Item> {
    meter.enter(depth)?;
    // Any number may be in quotes.
    let number = || match value.as_str().map(Value::parse) {
        Some(Ok(number @ Value::Number(_))) => Cow::Owned(number),
        _ => Cow::Borrowed(value),
    };
    Ok(match (kind, value) {
        (Kind::Int32 | Kind::Sint32 | Kind::Sfixed32, _) => Item::I32(to_integer(&number(), "int32")?),
        (Kind::Int64 | Kind::Sint64 | Kind::Sfixed64, _) => Item::I64(to_integer(&number(), "int64")?),
        (Kind::Uint32 | Kind::Fixed32, _) => Item::U32(to_integer(&number(), "uint32")?),
        (Kind::Uint64 | Kind::Fixed64, _) => Item::U64(to_integer(&number(), "uint64")?),
        (Kind::Float, _) => Item::F32(to_float(&number(), "a float")?),
        (Kind::Double, _) => Item::F64(to_float(&number(), "a double")?),
        (Kind::Bool, Value::Bool(flag)) => Item::Bool(*flag),
        (Kind::String, Value::String(text)) => Item::String(text.clone()),
        (Kind::Bool | Kind::String, _) => return Err(Mismatch::must_be(format_args!("a {kind:?}"), value)),
        (Kind::Bytes, _) => {
            let decode =
                |text| STANDARD_PAD_INDIFFERENT.decode(text).or_else(|_| URL_SAFE_PAD_INDIFFERENT.decode(text)).ok();
            Item::Bytes(
                value.as_str().and_then(decode).ok_or_else(|| Mismatch::must_be("bytes in base64", value))?.into(),
            )
        }
        (Kind::Message(descriptor), _) => Item::Message(message(descriptor, value, meter, depth)?),
        (_, Value::Null) if pool::is_null_value(kind) => Item::EnumNumber(0),
        (Kind::Enum(symbols), _) => {
            let named = value.as_str().and_then(|name| symbols.get_value_by_name(name)).map(|found| found.number());
            let names = || data::listed(symbols.enum_descriptor_proto().value.iter().map(|one| one.name()));
            let number = named.or_else(|| to_integer(value, "an enum").ok());
            Item::EnumNumber(number.ok_or_else(|| Mismatch::must_be(format_args!("one of {}", names()), value))?)
        }
    })
}
