//! Finds the record names in a schema's text, for the two strategies that use them.
//!
//! The registry has accepted the text, so this only skims it. A full parser would not belong in a broker.

use ottla_schema_log::Schema;
use serde_json::Value;

/// A longer name counts as none. This bounds the work for one record.
const NAME_BYTES_MAX: usize = 1024;

/// The names that records of one schema can have.
#[derive(Debug)]
pub(crate) enum RecordNames {
    /// The full name of an Avro type, or the title of a JSON Schema.
    One(Option<String>),
    /// A Protobuf file, in which each record points to its message.
    Messages(Messages),
}

/// The messages of a file. The first entry is the file itself, named after its package.
#[derive(Debug)]
pub(crate) struct Messages(Vec<Message>);

#[derive(Debug, Default)]
struct Message {
    name: String,
    nested: Vec<usize>,
    /// The nested messages as a descriptor lists them, in which each map field adds one.
    nested_with_maps: Vec<Option<usize>>,
}

impl RecordNames {
    pub(crate) fn of(schema: &Schema) -> RecordNames {
        if schema.schema_type == "PROTOBUF" {
            return RecordNames::Messages(Messages::skim(&schema.text));
        }
        let json = serde_json::from_str(&schema.text).unwrap_or(Value::Null);
        let name =
            if schema.schema_type == "JSON" { json["title"].as_str().map(str::to_owned) } else { avro_name(&json) };
        RecordNames::One(name.filter(|name| name.len() <= NAME_BYTES_MAX))
    }
}

/// Returns the full name of a named type, or else the name of the type. A union has none.
fn avro_name(schema: &Value) -> Option<String> {
    let Some(name) = schema["name"].as_str() else {
        return schema.as_str().or(schema["type"].as_str()).map(str::to_owned);
    };
    let namespace = schema["namespace"].as_str().filter(|namespace| !namespace.is_empty() && !name.contains('.'));
    Some(namespace.map_or_else(|| name.to_owned(), |namespace| format!("{namespace}.{name}")))
}

impl Messages {
    /// Returns the full name of the message at a path. There may be two, because only some serializers count the
    /// entry types of map fields.
    pub(crate) fn names_at(&self, indexes: &[usize]) -> Vec<String> {
        let written = self.name_at(indexes, |message, index| message.nested.get(index).copied());
        let described = self.name_at(indexes, |message, index| *message.nested_with_maps.get(index)?);
        let mut names: Vec<String> = written.into_iter().chain(described).collect();
        names.dedup();
        names
    }

    fn name_at(&self, indexes: &[usize], nested: fn(&Message, usize) -> Option<usize>) -> Option<String> {
        let mut message = &self.0[0];
        let mut parts = vec![message.name.as_str()];
        for index in indexes {
            message = &self.0[nested(message, *index)?];
            parts.push(&message.name);
        }
        parts.retain(|part| !part.is_empty());
        (parts.iter().map(|part| part.len()).sum::<usize>() <= NAME_BYTES_MAX).then(|| parts.join("."))
    }

    fn skim(mut text: &str) -> Messages {
        let mut messages = vec![Message::default()];
        // For each open brace, the message that was being read before it.
        let (mut outer, mut current) = (Vec::new(), 0);
        let mut statement: Vec<&str> = Vec::new();
        while let Some(token) = next_token(&mut text) {
            if !matches!(token, ";" | "{" | "}") {
                statement.push(token);
                continue;
            }
            if token == "{" {
                outer.push(current);
            }
            match (statement.as_slice(), token) {
                (["package", name @ ..], ";") if outer.is_empty() => messages[0].name = name.concat(),
                (["map", "<", ..], _) => messages[current].nested_with_maps.push(None),
                (["message", name] | ["group", name, "=", ..] | [_, "group", name, "=", ..], "{")
                    if name.starts_with(is_in_word) =>
                {
                    let added = messages.len();
                    messages.push(Message { name: (*name).to_owned(), ..Message::default() });
                    messages[current].nested.push(added);
                    messages[current].nested_with_maps.push(Some(added));
                    current = added;
                }
                (_, "}") => current = outer.pop().unwrap_or(0),
                _ => {}
            }
            statement.clear();
        }
        Messages(messages)
    }
}

/// Takes the next word, string or sign from a `.proto` text, skipping comments.
fn next_token<'t>(text: &mut &'t str) -> Option<&'t str> {
    loop {
        *text = text.trim_start();
        match (text.strip_prefix("//"), text.strip_prefix("/*")) {
            (Some(comment), _) => *text = comment.split_once('\n')?.1,
            (_, Some(comment)) => *text = comment.split_once("*/")?.1,
            _ => break,
        }
    }
    let first = text.chars().next()?;
    let length = match first {
        '"' | '\'' => {
            let mut is_escaped = false;
            let ends = |c: char| {
                let ends = c == first && !is_escaped;
                is_escaped = c == '\\' && !is_escaped;
                ends
            };
            text[1..].find(ends)? + 2
        }
        _ if is_in_word(first) => text.find(|c| !is_in_word(c)).unwrap_or(text.len()),
        _ => first.len_utf8(),
    };
    let (token, rest) = text.split_at(length);
    *text = rest;
    Some(token)
}

fn is_in_word(c: char) -> bool {
    c.is_ascii_alphanumeric() || c == '_'
}
