//! Loads all schema files.

use std::fs;
use std::path::Path;

use ottla_wire_schema::{Message, parse};

/// Returns all messages that have at least one version.
///
/// # Panics
/// Panics with the file's name if a file cannot be read or parsed.
pub fn messages() -> Vec<Message> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../lib/core/wire/schema");
    let mut messages = Vec::new();
    for folder in ["network", "metadata", "groups", "transactions", "shares", "quorum", "storage"] {
        for entry in fs::read_dir(root.join(folder)).expect("the schema folder") {
            let path = entry.expect("an entry of the schema folder").path();
            let text = fs::read_to_string(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
            messages.push(parse(&text).unwrap_or_else(|error| panic!("{}: {error}", path.display())));
        }
    }
    messages.retain(|message| !message.versions.is_empty());
    messages.sort_by(|left, right| left.name.cmp(&right.name));
    messages
}

/// Returns the messages as Kafka knows them, without our extensions.
pub fn kafkas_messages() -> Vec<Message> {
    let mut messages = messages();
    for part in messages.iter_mut().flat_map(|message| &mut message.structs) {
        part.fields.retain(|field| !field.is_extension());
    }
    messages
}
