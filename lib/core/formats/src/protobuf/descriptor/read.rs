//! Turns a descriptor into a syntax tree, the one that Confluent makes of it. A map stays a repeated field of its
//! generated entry message, and a group becomes a message field. Names are not checked here.

use std::collections::BTreeSet;

use base64::Engine;
use base64::engine::general_purpose::STANDARD_PAD_INDIFFERENT;
use indexmap::IndexMap;

use super::options;
use super::wire::Fields;
use crate::error::Error;
use crate::limits::{Limit, Limits};
use crate::protobuf::scan::unescape;
use crate::protobuf::syntax::{
    Constant, Declarations, Enum, EnumValue, Extend, ExtensionRanges, Field, FieldType, File, Label, Message, Method,
    Oneof, Payload, Range, Reserved, SCALARS, Service, Setting,
};

pub(in crate::protobuf) fn decode(text: &str, limits: &Limits) -> Result<File, Error> {
    let bytes = STANDARD_PAD_INDIFFERENT.decode(text).map_err(|error| Error::invalid(error.to_string()))?;
    let file = Fields::decode(&bytes)?;
    // Short words are valid base64, and some decode to unknown fields.
    if (1..=7).all(|number| file.text(number).is_none()) {
        return Err(Error::invalid("it declares nothing"));
    }
    let syntax = ["proto2", "proto3"].into_iter().find(|known| file.text(12).as_deref() == Some(*known));
    let reader = Reader { is_proto3: syntax == Some("proto3"), depth_max: limits.depth_max };
    let [public, weak] = [10, 11].map(|number| BTreeSet::from_iter(file.integers(number)));
    let imports = |is_public: bool| {
        let is_wanted =
            |(_, index): &(String, i32)| public.contains(index) == is_public && (is_public || !weak.contains(index));
        file.texts(3).zip(0..).filter(is_wanted).map(|(path, _)| path).collect()
    };
    Ok(File {
        syntax,
        package: file.text(2).filter(|package| !package.is_empty()),
        imports: imports(false),
        public_imports: imports(true),
        options: options::decode(&file, 8, options::FILE)?,
        declarations: reader.declarations(&file, [4, 5, 7], 0)?,
        services: file.messages(6, service)?,
    })
}

struct Reader {
    is_proto3: bool,
    depth_max: usize,
}

impl Reader {
    /// Reads the messages, enums and extensions, which have other numbers in a file than in a message.
    fn declarations(&self, scope: &Fields<'_>, numbers: [u64; 3], depth: usize) -> Result<Declarations, Error> {
        Limit::Depth.check(depth, self.depth_max)?;
        let mut by_target: IndexMap<String, Vec<Field>> = IndexMap::new();
        for (target, field) in scope.messages(numbers[2], |field| Ok((field.text(2), self.field(field)?)))? {
            by_target.entry(target.unwrap_or_default()).or_default().push(field);
        }
        Ok(Declarations {
            messages: scope.messages(numbers[0], |message| self.message(message, depth + 1))?,
            enums: scope.messages(numbers[1], enumeration)?,
            extends: by_target.into_iter().map(|(target, fields)| Extend { target, fields }).collect(),
        })
    }

    fn message(&self, message: &Fields<'_>, depth: usize) -> Result<Message, Error> {
        let mut oneofs = message.messages(8, |oneof| Ok(Oneof { name: name(oneof)?, ..Oneof::default() }))?;
        let mut fields = Vec::new();
        // A compiler puts each optional field of proto3 into a oneof of its own.
        let home = |field: &Fields<'_>| field.integer(9).filter(|_| field.integer(17) != Some(1));
        for (home, field) in message.messages(2, |field| Ok((home(field), self.field(field)?)))? {
            match home.map(|index| usize::try_from(index).ok().and_then(|index| oneofs.get_mut(index))) {
                None => fields.push(field),
                Some(Some(oneof)) => oneof.fields.push(Field { label: None, ..field }),
                Some(None) => return Err(Error::invalid("a field belongs to a oneof that does not exist")),
            }
        }
        oneofs.retain(|oneof| !oneof.fields.is_empty());
        let statement =
            |fields: &Fields<'_>| Ok(ExtensionRanges { ranges: vec![range(fields, 1)], options: Vec::new().into() });
        Ok(Message {
            name: name(message)?,
            reserved: reserved(message, [9, 10], 1)?,
            options: options::decode(message, 7, options::MESSAGE)?,
            fields,
            oneofs,
            extension_ranges: message.messages(5, statement)?,
            declarations: self.declarations(message, [3, 4, 6], depth)?,
        })
    }

    fn field(&self, field: &Fields<'_>) -> Result<Field, Error> {
        let label = Label::ALL.into_iter().find(|label| field.integer(4).unwrap_or(1) == *label as i32);
        let label = label.filter(|label| !self.is_proto3 || *label == Label::Repeated || field.integer(17) == Some(1));
        let scalar = SCALARS.iter().find(|scalar| field.integer(5) == Some(scalar.code));
        let field_type =
            field.text(6).filter(|name| !name.is_empty()).map(FieldType::Named).or(scalar.map(FieldType::Scalar));
        let mut options = options::decode(field, 8, options::FIELD)?;
        if let Some(default) = field.text(7).filter(|_| !self.is_proto3) {
            let default = match scalar.map(|scalar| scalar.keyword) {
                Some("bytes") => unescape(&default),
                Some("float" | "double") => default.replace("e+", "e"),
                _ => default,
            };
            options.push(Setting::new("default", Constant::Text(default)));
        }
        options.extend(field.text(10).map(|name| Setting::new("json_name", Constant::Text(name))));
        let field_type = field_type.ok_or_else(|| Error::invalid("a field has no type"))?;
        Ok(Field { label, field_type, name: name(field)?, number: field.integer(3).unwrap_or(0), options })
    }
}

fn enumeration(enumeration: &Fields<'_>) -> Result<Enum, Error> {
    let values = enumeration.messages(2, |value| {
        let options = options::decode(value, 3, options::ENUM_VALUE)?;
        Ok(EnumValue { name: name(value)?, number: value.integer(2).unwrap_or(0), options })
    })?;
    let (reserved, options) = (reserved(enumeration, [4, 5], 0)?, options::decode(enumeration, 3, options::ENUM)?);
    Ok(Enum { name: name(enumeration)?, reserved, options, values })
}

fn service(service: &Fields<'_>) -> Result<Service, Error> {
    let methods = service.messages(2, |method| {
        let [request, response] = [(2, 5), (3, 6)].map(|(type_name, is_stream)| Payload {
            is_stream: method.integer(is_stream) == Some(1),
            type_name: method.text(type_name).unwrap_or_default(),
        });
        Ok(Method { name: name(method)?, request, response, options: options::decode(method, 4, options::METHOD)? })
    })?;
    Ok(Service { name: name(service)?, options: options::decode(service, 3, options::SERVICE)?, methods })
}

fn reserved(scope: &Fields<'_>, [ranges, names]: [u64; 2], overhang: i32) -> Result<Vec<Vec<Reserved>>, Error> {
    let mut statements = scope.messages(ranges, |fields| Ok(vec![Reserved::Numbers(range(fields, overhang))]))?;
    statements.extend(scope.texts(names).map(|name| vec![Reserved::Name(name)]));
    Ok(statements)
}

/// Reads a range. Its end is `overhang` after its last number: 1 in a message, and 0 in an enum.
fn range(range: &Fields<'_>, overhang: i32) -> Range {
    let (first, last) = (range.integer(1).unwrap_or(0), range.integer(2).unwrap_or(0).saturating_sub(overhang));
    Range { first, last: (last != first).then_some(last) }
}

/// Reads an element's name. Requiring it early keeps a few bytes of input from becoming a large, empty element.
fn name(element: &Fields<'_>) -> Result<String, Error> {
    element.text(1).filter(|name| !name.is_empty()).ok_or_else(|| Error::invalid("an element has no name"))
}
