//! How a key or a value names its schema, and the schemas that a search has looked up so far.

use std::collections::BTreeMap;
use std::fmt;

use ottla_formats::{Codec, Schema};
use ottla_records::Headers;

use crate::decode::Format;
use crate::mask::Side;

/// The schemas that one reader looks up. Binary data that happens to begin with a zero has a new id in every message.
const SCHEMAS_MAX: usize = 100;

/// The name of a schema in a registry.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum SchemaId {
    /// An id.
    Number(i64),
    /// A GUID, which Confluent's serializers put in a header.
    Guid(u128),
}

/// The schemas that were looked up, or why they are not available.
#[derive(Debug, Default)]
pub struct Schemas(BTreeMap<SchemaId, Result<(Format, Codec), String>>);

impl SchemaId {
    /// Returns the id that a header or the first bytes name, and the bytes of the data.
    pub(crate) fn read<'b>(bytes: &'b [u8], side: Side, headers: Headers<'_>) -> Option<(SchemaId, &'b [u8])> {
        let names: [&[u8]; 3] = match side {
            Side::Key => [b"__key_schema_id", b"apicurio.key.contentId", b"apicurio.key.globalId"],
            Side::Value => [b"__value_schema_id", b"apicurio.value.contentId", b"apicurio.value.globalId"],
        };
        let in_header =
            headers.iter().filter(|header| names.contains(&header.key)).find_map(|header| match header.value? {
                [1, guid @ ..] if guid.len() == 16 => Some(SchemaId::Guid(u128::from_be_bytes(guid.try_into().ok()?))),
                id if id.len() == 8 => Some(SchemaId::Number(i64::from_be_bytes(id.try_into().ok()?))),
                prefix => Some(SchemaId::read_prefix(prefix)?.0),
            });
        in_header.map(|id| (id, bytes)).or_else(|| SchemaId::read_prefix(bytes))
    }

    /// Returns the id that the first bytes name, and the bytes of the data.
    pub fn read_prefix(bytes: &[u8]) -> Option<(SchemaId, &[u8])> {
        // No schema has the id 0, so five zeros begin one of Apicurio's ids of eight bytes.
        let rest = bytes.strip_prefix(&[0; 5]).or_else(|| bytes.strip_prefix(&[0]))?;
        let (id, data) = rest.split_first_chunk().map(|(id, data)| (i32::from_be_bytes(*id), data))?;
        (0 < id).then_some((SchemaId::Number(id.into()), data))
    }
}

impl fmt::Display for SchemaId {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            SchemaId::Number(id) => write!(formatter, "{id}"),
            SchemaId::Guid(guid) => {
                let hex = format!("{guid:032x}");
                write!(formatter, "{}-{}-{}-{}-{}", &hex[..8], &hex[8..12], &hex[12..16], &hex[16..20], &hex[20..])
            }
        }
    }
}

impl Schemas {
    /// Adds a schema, or the reason why it is not available.
    pub fn insert(&mut self, id: SchemaId, schema: Result<Schema, String>) {
        let prepare = |schema: Schema| {
            let format = Format::from(schema.format());
            schema.into_codec().map(|codec| (format, codec)).map_err(|error| error.to_string())
        };
        self.0.insert(id, schema.and_then(prepare));
    }

    /// Forgets all schemas if one more would reach the limit. A reader that calls this may meet any number of them.
    pub fn make_room(&mut self) {
        if SCHEMAS_MAX <= self.0.len() + 1 {
            self.0.clear();
        }
    }

    /// Returns a schema or the reason for its absence; `None` if it must be looked up first.
    pub(crate) fn get(&self, id: SchemaId) -> Option<Result<&(Format, Codec), &str>> {
        let is_full = SCHEMAS_MAX <= self.0.len();
        let known = self.0.get(&id).map(|known| known.as_ref().map_err(String::as_str));
        known.or(is_full.then_some(Err("this search has already looked up 100 other schemas")))
    }
}
