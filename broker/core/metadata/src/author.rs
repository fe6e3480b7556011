//! The author of a decision, as the last record of its batch: a NoOpRecord with a tagged field that holds JSON.
//!
//! Kafka and earlier releases skip the field. It is not in the schema, because the public type would gain a lifetime.

use ottla_audit::Author;
use ottla_wire::{Message, NoOpRecord, Reader, Writer};

/// The frame's version, the record's type and version, the number of tagged fields, and the tag.
const PREFIX: [u32; 5] = [1, NoOpRecord::KEY as u32, 0, 1, 10_000];

/// Returns the value of the record that names an author.
pub fn encode_author(author: &Author) -> Vec<u8> {
    let json = author.to_json();
    let mut writer = Writer::new();
    for number in PREFIX.into_iter().chain([json.len() as u32]) {
        writer.unsigned_varint(number);
    }
    [writer.into_bytes(), json.into_bytes()].concat()
}

/// Returns the author that a record's value names, if it names one.
pub fn decode_author(value: &[u8]) -> Option<Author> {
    let mut reader = Reader::new(value);
    if !PREFIX.into_iter().all(|number| reader.unsigned_varint() == Ok(number)) {
        return None;
    }
    let _length = reader.unsigned_varint().ok()?;
    Author::from_json(&value[reader.position()..])
}
