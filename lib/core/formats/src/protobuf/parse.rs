//! Parses the statements of a `.proto` file into a syntax tree. It accepts whatever it can represent: the rules for new
//! schemas are in `validate.rs`.

use super::scan::{Scanner, is_word_byte};
use super::syntax::{
    Constant, Declarations, Enum, EnumValue, Extend, ExtensionRanges, Field, FieldType, File, Label, Message, Method,
    NUMBER_MAX, Oneof, Payload, Range, Reserved, SCALARS, Service, Setting,
};
use crate::error::{Error, excerpt};
use crate::limits::Limits;

pub(super) fn parse(text: &str, limits: &Limits) -> Result<File, Error> {
    let (input, mut file) = (&mut Scanner::new(text, limits), File::default());
    if input.peek_word() == "edition" {
        return Err(Error::invalid("editions are not supported; use syntax = \"proto3\" or \"proto2\""));
    }
    if input.take_word("syntax") {
        input.require('=')?;
        let given = input.string()?;
        let unknown = || Error::invalid(format!("syntax must be proto2 or proto3; got {:?}", excerpt(&given)));
        file.syntax = Some(["proto2", "proto3"].into_iter().find(|known| *known == given).ok_or_else(unknown)?);
        input.require(';')?;
    }
    while input.peek().is_some() {
        if input.take_word("package") {
            let package = input.word("a package's name")?;
            // Names are looked up in each enclosing package.
            input.check_depth(package.matches('.').count())?;
            file.package = Some(package);
            input.require(';')?;
        } else if input.take_word("import") {
            import(input, &mut file)?;
        } else if input.take_word("service") {
            file.services.push(service(input)?);
        } else if !(common(input, &mut file.options)? || declaration(input, &mut file.declarations)?) {
            return Err(input.expected("package, import, option, message, enum, extend or service"));
        }
    }
    Ok(file)
}

fn import(input: &mut Scanner<'_>, file: &mut File) -> Result<(), Error> {
    if input.take_word("public") {
        file.public_imports.push(input.string()?);
    } else if input.take_word("weak") {
        // Confluent's canonical text omits weak imports.
        input.string()?;
    } else {
        file.imports.push(input.string()?);
    }
    input.require(';')
}

/// Reads an option or an empty statement, if one is next.
fn common(input: &mut Scanner<'_>, options: &mut Vec<Setting>) -> Result<bool, Error> {
    if !input.take_word("option") {
        return Ok(input.take(';'));
    }
    options.push(input.setting()?);
    input.require(';').map(|()| true)
}

/// Reads a message, an enum or an `extend` block, if one is next.
fn declaration(input: &mut Scanner<'_>, declarations: &mut Declarations) -> Result<bool, Error> {
    if input.take_word("message") {
        let name = input.word("a message's name")?;
        declarations.messages.push(*message(input, name)?);
    } else if input.take_word("enum") {
        declarations.enums.push(enumeration(input)?);
    } else if input.take_word("extend") {
        declarations.extends.push(extend(input)?);
    } else {
        return Ok(false);
    }
    Ok(true)
}

/// Reads a message's body. The box keeps the frames of this recursion small.
fn message(input: &mut Scanner<'_>, name: String) -> Result<Box<Message>, Error> {
    let mut message = Box::new(Message { name, ..Message::default() });
    input.open('{')?;
    while !input.close('}') {
        if input.take_word("oneof") {
            message.oneofs.push(oneof(input)?);
        } else if input.take_word("reserved") {
            message.reserved.push(reserved(input)?);
        } else if input.take_word("extensions") {
            message.extension_ranges.push(extension_ranges(input)?);
        } else if !(common(input, &mut message.options)? || declaration(input, &mut message.declarations)?) {
            message.fields.push(field(input)?);
        }
    }
    // A list starts with room for four, which would multiply the memory for a file of small messages.
    message.fields.shrink_to_fit();
    message.declarations.messages.shrink_to_fit();
    Ok(message)
}

fn oneof(input: &mut Scanner<'_>) -> Result<Oneof, Error> {
    let mut oneof = Oneof { name: input.word("a oneof's name")?, ..Oneof::default() };
    input.open('{')?;
    while !input.close('}') {
        if !common(input, &mut oneof.options)? {
            oneof.fields.push(field(input)?);
        }
    }
    Ok(oneof)
}

fn extend(input: &mut Scanner<'_>) -> Result<Extend, Error> {
    let mut extend = Extend { target: type_name(input, "a message's name")?, fields: Vec::new() };
    input.open('{')?;
    while !input.close('}') {
        if !input.take(';') {
            extend.fields.push(field(input)?);
        }
    }
    Ok(extend)
}

fn field(input: &mut Scanner<'_>) -> Result<Field, Error> {
    let label = Label::ALL.into_iter().find(|label| input.take_word(label.keyword()));
    let field_type = if input.take_word("group") { None } else { Some(field_type(input)?) };
    let name = input.word("a field's name")?;
    input.require('=')?;
    let number = input.integer()?;
    let Some(field_type) = field_type else {
        let field_type = FieldType::Group(message(input, name.clone())?);
        return Ok(Field { label, field_type, name, number, options: Vec::new() });
    };
    let options = with_pseudo_options_last(input.settings()?, &field_type);
    input.require(';')?;
    Ok(Field { label, field_type, name, number, options })
}

fn field_type(input: &mut Scanner<'_>) -> Result<FieldType, Error> {
    let simple = |name: String| match SCALARS.iter().find(|scalar| scalar.keyword == name) {
        Some(scalar) => FieldType::Scalar(scalar),
        None => FieldType::Named(name),
    };
    let name = type_name(input, "a field or '}'")?;
    if name != "map" || !input.take('<') {
        return Ok(simple(name));
    }
    let mut keys = SCALARS.iter().filter(|scalar| !["float", "double", "bytes"].contains(&scalar.keyword));
    let key = keys.find(|scalar| input.take_word(scalar.keyword));
    let key = key.ok_or_else(|| input.expected("an integer type, bool or string as the map's key"))?;
    input.require(',')?;
    let value = simple(type_name(input, "the map's value type")?);
    input.require('>')?;
    Ok(FieldType::Map(key, value.into()))
}

/// Reads a type's name, which may have a line break before a dot.
fn type_name(input: &mut Scanner<'_>, what: &str) -> Result<String, Error> {
    let mut name = input.word(what)?;
    while input.peek() == Some('.') {
        name += &input.word(what)?;
    }
    Ok(name)
}

/// Moves `default` and `json_name` to the end, and spells their values as Confluent does: only strings are in quotes.
fn with_pseudo_options_last(mut options: Vec<Setting>, field_type: &FieldType) -> Vec<Setting> {
    let is_string = matches!(field_type, FieldType::Scalar(scalar) if scalar.keyword == "string");
    for name in ["default", "json_name"] {
        let Some(last) = options.extract_if(.., |option| option.is(name)).last() else { continue };
        let value = last.value.as_str().map(|text| {
            // Confluent also drops the quotes around other bytes than a word, and then cannot parse its own text.
            let is_word = !text.is_empty() && text.bytes().all(is_word_byte);
            if name == "default" && is_word && !is_string {
                Constant::Word(text.into())
            } else {
                Constant::Text(text.into())
            }
        });
        options.push(Setting::new(name, value.unwrap_or(last.value)));
    }
    options
}

fn reserved(input: &mut Scanner<'_>) -> Result<Vec<Reserved>, Error> {
    let mut items = Vec::new();
    while items.is_empty() || input.take(',') {
        items.push(if input.is_at_string() {
            Reserved::Name(input.string()?)
        } else {
            Reserved::Numbers(range(input)?)
        });
    }
    input.require(';').map(|()| items)
}

fn extension_ranges(input: &mut Scanner<'_>) -> Result<ExtensionRanges, Error> {
    let mut ranges = Vec::new();
    while ranges.is_empty() || input.take(',') {
        ranges.push(range(input)?);
    }
    let options = input.settings()?.into();
    input.require(';').map(|()| ExtensionRanges { ranges, options })
}

fn range(input: &mut Scanner<'_>) -> Result<Range, Error> {
    let first = input.integer()?;
    if !input.take_word("to") {
        return Ok(Range { first, last: None });
    }
    Ok(Range { first, last: Some(if input.take_word("max") { NUMBER_MAX } else { input.integer()?.min(NUMBER_MAX) }) })
}

fn enumeration(input: &mut Scanner<'_>) -> Result<Enum, Error> {
    let mut enumeration = Enum { name: input.word("an enum's name")?, ..Enum::default() };
    input.open('{')?;
    while !input.close('}') {
        if input.take_word("reserved") {
            enumeration.reserved.push(reserved(input)?);
        } else if !common(input, &mut enumeration.options)? {
            let name = input.word("an enum value or '}'")?;
            input.require('=')?;
            enumeration.values.push(EnumValue { name, number: input.integer()?, options: input.settings()? });
            input.require(';')?;
        }
    }
    Ok(enumeration)
}

fn service(input: &mut Scanner<'_>) -> Result<Service, Error> {
    let mut service = Service { name: input.word("a service's name")?, ..Service::default() };
    input.open('{')?;
    while !input.close('}') {
        if input.take_word("rpc") {
            service.methods.push(method(input)?);
        } else if !common(input, &mut service.options)? {
            return Err(input.expected("rpc, option or '}'"));
        }
    }
    Ok(service)
}

fn method(input: &mut Scanner<'_>) -> Result<Method, Error> {
    let (name, request) = (input.word("a method's name")?, payload(input)?);
    if !input.take_word("returns") {
        return Err(input.expected("returns"));
    }
    let mut method = Method { name, request, response: payload(input)?, options: Vec::new() };
    if !input.take(';') {
        input.open('{')?;
        while !input.close('}') {
            if !common(input, &mut method.options)? {
                return Err(input.expected("option or '}'"));
            }
        }
    }
    Ok(method)
}

fn payload(input: &mut Scanner<'_>) -> Result<Payload, Error> {
    input.require('(')?;
    let payload = Payload { is_stream: input.take_word("stream"), type_name: type_name(input, "a message's name")? };
    input.require(')').map(|()| payload)
}
