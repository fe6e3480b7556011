//! A JSON value that keeps the order of keys and the spelling of numbers, and is printed as Jackson prints it.
//!
//! Canonical texts depend on both. serde_json can keep them too, but only through features that would change it for
//! every crate of the workspace.

mod number;
mod parse;

use std::fmt::{self, Write};

use indexmap::IndexMap;

use crate::error::Error;
pub use number::Number;
pub(crate) use parse::{NUMBER_BYTES_MAX, parse, parse_with_comments};

/// The members of an object, in the order of the text. Equality ignores that order.
pub type Object = IndexMap<String, Value>;

/// A JSON value. It is displayed without whitespace. The parser bounds its depth, so functions may recurse into it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Value {
    /// `null`.
    Null,
    /// `true` or `false`.
    Bool(bool),
    /// A number of any size.
    Number(Number),
    /// A string.
    String(String),
    /// An array.
    Array(Vec<Value>),
    /// An object.
    Object(Box<Object>),
}

impl Value {
    /// Parses the JSON of a message.
    ///
    /// # Errors
    /// When the text is not JSON, or is nested more than 64 levels deep.
    pub fn parse(text: &str) -> Result<Self, Error> {
        parse::parse_data(text, false)
    }

    /// Parses the JSON of a message that will be encoded.
    ///
    /// # Errors
    /// As for [`Value::parse`], and when a key is repeated, because one of its values would be lost.
    pub fn parse_with_unique_keys(text: &str) -> Result<Self, Error> {
        parse::parse_data(text, true)
    }

    /// Returns an integer.
    pub fn integer(value: impl Into<i128>) -> Self {
        Self::Number(Number::from_integer(value))
    }

    /// Returns a double, or a string for those that JSON lacks: `NaN`, `Infinity` and `-Infinity`.
    pub fn double(value: f64) -> Self {
        match value.is_finite() {
            true => Self::Number(Number(format!("{value:?}").into())),
            false => Self::String(Number::spell_double(value).replace('"', "")),
        }
    }

    /// Returns a float in its shortest spelling: 0.1, not 0.10000000149011612.
    pub fn float(value: f32) -> Self {
        if value.is_finite() { Self::Number(Number(format!("{value:?}").into())) } else { Self::double(value.into()) }
    }

    /// Returns an object with one member.
    pub(crate) fn member(name: &str, value: Self) -> Self {
        Self::Object(Object::from([(name.to_owned(), value)]).into())
    }

    /// Returns the only member, if this is an object that has exactly one.
    pub(crate) fn as_member(&self) -> Option<(&str, &Self)> {
        let (name, value) = self.as_object().filter(|members| members.len() == 1)?.first()?;
        Some((name, value))
    }

    /// Returns the compact text, with every number as it was written.
    pub fn to_json(&self) -> String {
        let mut text = String::with_capacity(128);
        self.write(&mut text, Number::as_str);
        text
    }

    /// Returns a member, if this is an object that has it.
    pub(crate) fn get(&self, key: &str) -> Option<&Self> {
        self.as_object()?.get(key)
    }

    pub(crate) fn as_str(&self) -> Option<&str> {
        if let Self::String(text) = self { Some(text) } else { None }
    }

    pub(crate) fn as_number(&self) -> Option<&Number> {
        if let Self::Number(number) = self { Some(number) } else { None }
    }

    pub(crate) fn as_array(&self) -> Option<&[Self]> {
        if let Self::Array(items) = self { Some(items) } else { None }
    }

    pub(crate) fn as_object(&self) -> Option<&Object> {
        if let Self::Object(members) = self { Some(members) } else { None }
    }

    /// Returns a copy in which the keys of all objects are sorted as Java sorts strings.
    pub(crate) fn sorted(&self) -> Self {
        match self {
            Self::Array(items) => Self::Array(items.iter().map(Self::sorted).collect()),
            Self::Object(members) => {
                let mut members: Object = members.iter().map(|(key, value)| (key.clone(), value.sorted())).collect();
                members.sort_by(|left, _, right, _| left.encode_utf16().cmp(right.encode_utf16()));
                Self::Object(members.into())
            }
            other => other.clone(),
        }
    }

    /// Appends the compact text. `spell` is [`Number::as_big_decimal`] or [`Number::as_double`].
    pub(crate) fn write<'v, T: AsRef<str>>(&'v self, out: &mut String, spell: fn(&'v Number) -> T) {
        match self {
            Self::Null => out.push_str("null"),
            Self::Bool(value) => out.push_str(if *value { "true" } else { "false" }),
            Self::Number(number) => out.push_str(spell(number).as_ref()),
            Self::String(text) => write_string(out, text),
            Self::Array(items) => {
                out.push('[');
                for (index, item) in items.iter().enumerate() {
                    out.push_str(if index == 0 { "" } else { "," });
                    item.write(out, spell);
                }
                out.push(']');
            }
            Self::Object(members) => {
                out.push('{');
                for (index, (key, value)) in members.iter().enumerate() {
                    out.push_str(if index == 0 { "" } else { "," });
                    write_string(out, key);
                    out.push(':');
                    value.write(out, spell);
                }
                out.push('}');
            }
        }
    }
}

impl fmt::Display for Value {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut text = String::new();
        self.write(&mut text, Number::as_big_decimal);
        formatter.write_str(&text)
    }
}

/// Appends a string in quotes, with Jackson's escapes.
pub(crate) fn write_string(out: &mut String, text: &str) {
    out.push('"');
    let (plain, rest) =
        text.split_at(text.bytes().position(|byte| matches!(byte, b'"' | b'\\' | ..b' ')).unwrap_or(text.len()));
    out.push_str(plain);
    for character in rest.chars() {
        match character {
            '"' => out.push_str("\\\""),
            '\\' => out.push_str("\\\\"),
            '\u{8}' => out.push_str("\\b"),
            '\t' => out.push_str("\\t"),
            '\n' => out.push_str("\\n"),
            '\u{c}' => out.push_str("\\f"),
            '\r' => out.push_str("\\r"),
            ..' ' => write!(out, "\\u{:04X}", u32::from(character)).expect("a string accepts all text"),
            _ => out.push(character),
        }
    }
    out.push('"');
}
