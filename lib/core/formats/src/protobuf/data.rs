//! Protobuf's data, in the standard JSON mapping. Fields are printed with the names of the `.proto` file, and 64-bit
//! integers as numbers, because filters and masks rely on both. Extensions and unknown fields are skipped.
//!
//! `prost-reflect` reads and writes the binary encoding, and converts the well-known types that have a text of their own.
//! `decode` and `encode` walk the fields themselves. The crate's walk has no limits, names no field in its errors, rounds
//! `9007199254740993.0`, refuses Java's largest float, and fails on an `Any` of a type that the schema lacks.

mod decode;
mod encode;
mod pool;

use std::collections::BTreeMap;

use prost_reflect::{DescriptorPool, MessageDescriptor};

use super::Schema;
use super::syntax::File;
use crate::data::{Fit, Mismatch, put_zigzag, take_zigzag};
use crate::error::Error;
use crate::limits::{Budget, Limits};

/// The messages that a record may hold, by Confluent's message indexes.
#[derive(Debug)]
pub(crate) struct Types(BTreeMap<Vec<i64>, MessageDescriptor>);

/// The JSON of a message type.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Form {
    /// An object with its fields. It also serves for a `Text` or an `Any` that has no standard form, such as the year 10000.
    Fields,
    /// Its only field.
    Wrapper,
    /// A string.
    Text,
    /// Any JSON of the right type.
    Free,
    /// The packed message, with its `@type`.
    Any,
}

impl Schema {
    pub(crate) fn types(&self, limits: &Limits) -> Result<Types, Error> {
        let budget = &mut Budget::new(limits);
        let (pool, file) = (self.pool(budget)?, self.file_of_records());
        let prefix = file.package.as_ref().map_or_else(String::new, |package| format!("{package}."));
        let (mut scopes, mut roots) = (vec![(prefix, &file.declarations, Vec::new())], BTreeMap::new());
        while let Some((prefix, declarations, path)) = scopes.pop() {
            for (position, message) in (0..).zip(&declarations.messages) {
                let (name, path) = (format!("{prefix}{}", message.name), [path.as_slice(), &[position]].concat());
                budget.spend(path.len() + name.len() / 8)?;
                // A stored file may define a name twice, and the last definition need not be a message.
                roots.extend(pool.get_message_by_name(&name).map(|found| (path.clone(), found)));
                scopes.push((format!("{name}."), &message.declarations, path));
            }
        }
        Ok(Types(roots))
    }

    /// Returns the file that message indexes refer to. A file without messages may stand for its only public import.
    fn file_of_records(&self) -> &File {
        // Each dependency comes after those that it imports.
        self.dependencies.iter().rev().fold(&self.file, |file, (path, imported)| {
            let is_passed_on = file.declarations.messages.is_empty() && file.public_imports == [path.as_str()];
            if is_passed_on { imported } else { file }
        })
    }
}

impl Types {
    /// Reads the message indexes. A count of 0 stands for the first message.
    fn take_indexes(&self, bytes: &mut &[u8]) -> Fit<&MessageDescriptor> {
        let path: Vec<i64> = match take_zigzag(bytes)? {
            0 => vec![0],
            count @ 1..=64 => (0..count).map(|_| take_zigzag(bytes)).collect::<Fit<_>>()?,
            _ => Vec::new(),
        };
        self.0.get(&path).ok_or_else(|| Mismatch::new("the message indexes name no message"))
    }

    /// Writes the indexes of the message with a full name, or of the first.
    fn put_indexes(&self, out: &mut Vec<u8>, type_name: Option<&str>) -> Fit<&MessageDescriptor> {
        let found = self.0.iter().find(|(_, message)| type_name.is_none_or(|name| message.full_name() == name));
        let absent = || Mismatch::new(format!("the schema has no message {}", type_name.unwrap_or("at all")));
        let (path, message) = found.ok_or_else(absent)?;
        let path = if path == &[0] { &[][..] } else { path.as_slice() };
        put_zigzag(out, path.len() as i64);
        for index in path {
            put_zigzag(out, *index);
        }
        Ok(message)
    }
}

impl Form {
    fn of(message: &MessageDescriptor) -> Self {
        match message.full_name().strip_prefix("google.protobuf.") {
            Some("Any") => Self::Any,
            Some("Timestamp" | "Duration" | "FieldMask") => Self::Text,
            Some("Struct" | "Value" | "ListValue") => Self::Free,
            Some(
                "BoolValue" | "BytesValue" | "DoubleValue" | "FloatValue" | "Int32Value" | "Int64Value" | "StringValue"
                | "UInt32Value" | "UInt64Value",
            ) => Self::Wrapper,
            _ => Self::Fields,
        }
    }
}

/// Returns the message that an `Any` names.
fn packed_type(pool: &DescriptorPool, type_url: &str) -> Option<MessageDescriptor> {
    pool.get_message_by_name(type_url.rsplit_once('/')?.1)
}
