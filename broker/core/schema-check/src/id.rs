//! The bytes with which Confluent's serializers name a schema, in front of the payload or in a header.

use std::fmt;

use ottla_records::varint::read_varint;
use ottla_schema_log::{Guid, Version};

/// How a record names its schema.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SchemaId {
    /// The byte 0, and four bytes of an id.
    Number(i32),
    /// The byte 1, and sixteen bytes of a GUID.
    Guid(Guid),
}

impl SchemaId {
    /// Returns the id at the start of `bytes`, and the bytes after it.
    pub(crate) fn read(bytes: &[u8]) -> Option<(SchemaId, &[u8])> {
        match bytes.split_first()? {
            (0, rest) => rest.split_first_chunk().map(|(id, rest)| (SchemaId::Number(i32::from_be_bytes(*id)), rest)),
            (1, rest) => rest.split_first_chunk().map(|(guid, rest)| (SchemaId::Guid(Guid(*guid)), rest)),
            _ => None,
        }
    }

    pub(crate) fn is_of<T>(self, version: &Version<T>) -> bool {
        self == SchemaId::Number(version.id) || self == SchemaId::Guid(version.guid)
    }
}

impl fmt::Display for SchemaId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            SchemaId::Number(id) => write!(f, "schema id {id}"),
            SchemaId::Guid(guid) => write!(f, "schema GUID {guid}"),
        }
    }
}

/// Returns the path to a Protobuf message in its file, and the bytes after it. A count of 0 stands for the path `[0]`.
pub(crate) fn read_message_indexes(mut bytes: &[u8]) -> Option<(Vec<usize>, &[u8])> {
    let mut next = || {
        let (number, taken) = read_varint(bytes)?;
        bytes = &bytes[taken..];
        usize::try_from(number).ok()
    };
    let count = next()?;
    let indexes = if count == 0 { vec![0] } else { (0..count).map(|_| next()).collect::<Option<_>>()? };
    Some((indexes, bytes))
}
