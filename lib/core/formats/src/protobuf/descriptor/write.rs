//! Compiles a syntax tree into a descriptor: type names are qualified, a map gets its entry message, and an optional
//! field of proto3 its oneof.

use std::collections::BTreeSet;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;

use super::options;
use super::wire::Encoder;
use crate::error::Error;
use crate::limits::Budget;
use crate::protobuf::index::{Id, Index, Resolved, undefined};
use crate::protobuf::syntax::{
    Constant, Declarations, Enum, Field, FieldType, File, Label, Message, NUMBER_MAX, Range, Reserved, Scalar, Service,
    Setting,
};

/// The numbers of the field types that are not scalars.
const GROUP: i32 = 10;
const MESSAGE: i32 = 11;
const ENUM: i32 = 14;

/// Returns the descriptor in base64, with the imports that are available.
pub(in crate::protobuf) fn encode(
    file: &File,
    is_available: impl Fn(&str) -> bool,
    index: &Index<'_>,
    budget: &mut Budget,
) -> Result<String, Error> {
    let mut writer = Writer { is_proto3: file.is_proto3(), index, budget };
    // A schema has no file name. Confluent gives it this one, and clients replace it.
    let mut out = Encoder::named("default");
    if let Some(package) = &file.package {
        out.bytes(2, package);
    }
    let [imports, public_imports] = [&file.imports, &file.public_imports]
        .map(|paths| Vec::from_iter(paths.iter().filter(|path| is_available(path))));
    for path in imports.iter().chain(&public_imports) {
        out.bytes(3, path);
    }
    for message in file.declarations.nested() {
        out.bytes(4, writer.message(index.package, message)?);
    }
    writer.enums_and_extensions(&mut out, [5, 7], index.package, &file.declarations)?;
    for service in &file.services {
        out.bytes(6, writer.service(service)?);
    }
    options::encode(&mut out, 8, options::FILE, &file.options);
    for position in 0..public_imports.len() {
        out.integer(10, (imports.len() + position) as i32);
    }
    if let Some(syntax) = file.syntax {
        out.bytes(12, syntax);
    }
    Ok(STANDARD.encode(out))
}

struct Writer<'w> {
    is_proto3: bool,
    index: &'w Index<'w>,
    budget: &'w mut Budget,
}

impl Writer<'_> {
    fn message(&mut self, outer: Id, message: &Message) -> Result<Encoder, Error> {
        let (scope, mut out) = (self.index.declared(outer, &message.name), Encoder::named(&message.name));
        let oneofs = self.fields(&mut out, scope, message)?;
        for nested in message.nested() {
            out.bytes(3, self.message(scope, nested)?);
        }
        // Entry messages come last, unlike in protoc: records refer to the declared messages by position.
        for (field, _) in message.all_fields() {
            if let FieldType::Map(key, value) = &field.field_type {
                out.bytes(3, self.map_entry(scope, &field.name, key, value)?);
            }
        }
        self.enums_and_extensions(&mut out, [4, 6], scope, &message.declarations)?;
        for range in message.extension_ranges.iter().flat_map(|statement| &statement.ranges) {
            out.bytes(5, encode_range(*range, field_range_end));
        }
        options::encode(&mut out, 7, options::MESSAGE, &message.options);
        for name in oneofs {
            out.bytes(8, Encoder::named(&name));
        }
        encode_reserved(&mut out, [9, 10], &message.reserved, field_range_end);
        Ok(out)
    }

    /// Adds a message's fields, and returns the names of its declared and generated oneofs.
    fn fields(&mut self, out: &mut Encoder, scope: Id, message: &Message) -> Result<Vec<String>, Error> {
        let mut oneofs: Vec<String> = Vec::new();
        let mut homes = Vec::new();
        for oneof in &message.oneofs {
            homes.push(oneofs.len());
            oneofs.extend((!oneof.fields.is_empty()).then(|| oneof.name.clone()));
        }
        let mut taken: BTreeSet<String> =
            message.all_fields().map(|(field, _)| field.name.clone()).chain(oneofs.clone()).collect();
        for (field, oneof) in message.all_fields() {
            let mut encoded = self.field(scope, field)?;
            if let Some(oneof) = oneof {
                encoded.integer(9, homes[oneof] as i32);
            } else if self.is_proto3 && field.label == Some(Label::Optional) {
                let mut name = format!("_{}", field.name.strip_prefix('_').unwrap_or(&field.name));
                while !taken.insert(name.clone()) {
                    self.budget.spend_on(&name)?;
                    name.insert(0, 'X');
                }
                encoded.integer(9, oneofs.len() as i32);
                oneofs.push(name);
            }
            out.bytes(2, encoded);
        }
        Ok(oneofs)
    }

    fn field(&mut self, scope: Id, field: &Field) -> Result<Encoder, Error> {
        let mut out =
            Encoder::named(&if field.group().is_some() { field.name.to_lowercase() } else { field.name.clone() });
        let is_map = matches!(field.field_type, FieldType::Map(..));
        out.integer(3, field.number);
        out.integer(4, if is_map { Label::Repeated } else { field.label.unwrap_or(Label::Optional) } as i32);
        let (code, type_name) = match self.index.resolve(scope, &field.field_type, self.budget)? {
            Resolved::Scalar(scalar) => (scalar.code, None),
            Resolved::Enum(id) => (ENUM, Some(self.index.full_name(id, self.budget)?)),
            Resolved::Message(id) => (MESSAGE, Some(self.index.full_name(id, self.budget)?)),
            Resolved::Group(id) => (GROUP, Some(self.index.full_name(id, self.budget)?)),
            Resolved::Map(..) => {
                (MESSAGE, Some(format!("{}.{}", self.index.full_name(scope, self.budget)?, entry_name(&field.name))))
            }
            Resolved::Unknown(name) => return Err(undefined(name)),
        };
        out.integer(5, code);
        if let Some(type_name) = type_name {
            out.bytes(6, type_name);
        }
        let pseudo_option = |name| field.options.iter().find(|option| option.is(name))?.value.as_str();
        if let Some(default) = pseudo_option("default").filter(|_| !self.is_proto3) {
            let is_bytes = matches!(field.field_type, FieldType::Scalar(scalar) if scalar.keyword == "bytes");
            out.bytes(7, if is_bytes { escape_bytes(default) } else { default.to_owned() });
        }
        options::encode(&mut out, 8, options::FIELD, &field.options);
        if let Some(json_name) = pseudo_option("json_name") {
            out.bytes(10, json_name);
        }
        if self.is_proto3 && field.label == Some(Label::Optional) {
            out.integer(17, 1);
        }
        Ok(out)
    }

    fn map_entry(&mut self, scope: Id, field_name: &str, key: Scalar, value: &FieldType) -> Result<Encoder, Error> {
        let mut out = Encoder::named(&entry_name(field_name));
        for (name, number, field_type) in [("key", 1, FieldType::Scalar(key)), ("value", 2, value.clone())] {
            let field = Field { label: None, field_type, name: name.to_owned(), number, options: Vec::new() };
            out.bytes(2, self.field(scope, &field)?);
        }
        options::encode(&mut out, 7, options::MESSAGE, &[Setting::new("map_entry", Constant::Word("true".to_owned()))]);
        Ok(out)
    }

    /// Adds the enums and extensions, which have other numbers in a file than in a message.
    fn enums_and_extensions(
        &mut self,
        out: &mut Encoder,
        numbers: [u64; 2],
        scope: Id,
        declarations: &Declarations,
    ) -> Result<(), Error> {
        for enumeration in &declarations.enums {
            out.bytes(numbers[0], encode_enum(enumeration));
        }
        for extend in &declarations.extends {
            for field in &extend.fields {
                let mut encoded = self.field(scope, field)?;
                encoded.bytes(2, self.index.qualify(scope, &extend.target, self.budget)?);
                out.bytes(numbers[1], encoded);
            }
        }
        Ok(())
    }

    fn service(&mut self, service: &Service) -> Result<Encoder, Error> {
        let mut out = Encoder::named(&service.name);
        for method in &service.methods {
            let mut encoded = Encoder::named(&method.name);
            for (payload, type_name, is_stream) in [(&method.request, 2, 5), (&method.response, 3, 6)] {
                encoded.bytes(type_name, self.index.qualify(self.index.package, &payload.type_name, self.budget)?);
                if payload.is_stream {
                    encoded.integer(is_stream, 1);
                }
            }
            options::encode(&mut encoded, 4, options::METHOD, &method.options);
            out.bytes(2, encoded);
        }
        options::encode(&mut out, 3, options::SERVICE, &service.options);
        Ok(out)
    }
}

fn encode_enum(enumeration: &Enum) -> Encoder {
    let mut out = Encoder::named(&enumeration.name);
    for value in &enumeration.values {
        let mut encoded = Encoder::named(&value.name);
        encoded.integer(2, value.number);
        options::encode(&mut encoded, 3, options::ENUM_VALUE, &value.options);
        out.bytes(2, encoded);
    }
    options::encode(&mut out, 3, options::ENUM, &enumeration.options);
    encode_reserved(&mut out, [4, 5], &enumeration.reserved, |last| if last == NUMBER_MAX { i32::MAX } else { last });
    out
}

fn encode_reserved(out: &mut Encoder, [ranges, names]: [u64; 2], statements: &[Vec<Reserved>], end: fn(i32) -> i32) {
    for item in statements.iter().flatten() {
        match item {
            Reserved::Numbers(range) => out.bytes(ranges, encode_range(*range, end)),
            Reserved::Name(name) => out.bytes(names, name),
        }
    }
}

/// Encodes a range. `end` turns its last number into the descriptor's end.
fn encode_range(range: Range, end: fn(i32) -> i32) -> Encoder {
    let mut out = Encoder::default();
    out.integer(1, range.first);
    out.integer(2, end(range.last.unwrap_or(range.first)));
    out
}

fn field_range_end(last: i32) -> i32 {
    last.saturating_add(1)
}

/// Returns protoc's name for a map's entry message: `item_counts` has `ItemCountsEntry`.
fn entry_name(field_name: &str) -> String {
    let capitalized = field_name.split('_').flat_map(|part| {
        part.chars().enumerate().map(|(index, letter)| if index == 0 { letter.to_ascii_uppercase() } else { letter })
    });
    capitalized.chain("Entry".chars()).collect()
}

/// Returns a default of type `bytes` with C's escapes. A character below 256 is one byte, as the parser has read it.
fn escape_bytes(text: &str) -> String {
    let bytes = text.chars().flat_map(|character| {
        u8::try_from(character).map_or_else(|_| character.to_string().into_bytes(), |byte| vec![byte])
    });
    let escape = |byte: u8| match byte {
        b'\\' | b'"' | b'\'' => format!("\\{}", char::from(byte)),
        b' '..=b'~' => char::from(byte).to_string(),
        _ => format!("\\{byte:03o}"),
    };
    bytes.map(escape).collect()
}
