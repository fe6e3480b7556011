//! The schemas that a search has looked up so far. `ottla-schema-log` reads their ids from a message.

use std::collections::BTreeMap;

use ottla_formats::{Codec, Schema};
use ottla_schema_log::{SchemaId, Side};

use crate::decode::Format;

/// The schemas that one reader looks up. Binary data that happens to begin with a zero has a new id in every message.
const SCHEMAS_MAX: usize = 100;
/// The GUIDs that are tried for the keys, and for the values, before giving up if none was found. Many binary formats begin
/// with the byte 1, and each of their messages would cost a call.
const MISSED_GUIDS_MAX: usize = 8;

/// A schema that a topic's keys or values name. Their subjects may be in different contexts, each with its own ids.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Lookup {
    /// The part that names the schema.
    pub side: Side,
    /// Its id.
    pub id: SchemaId,
}

/// The schemas of one topic that were looked up, or why they are not available.
#[derive(Debug, Default)]
pub struct Schemas {
    known: BTreeMap<Lookup, Result<(Format, Codec), String>>,
}

impl Schemas {
    /// Adds a schema, or the reason why it is not available.
    pub fn insert(&mut self, lookup: Lookup, schema: Result<Schema, String>) {
        let prepare = |schema: Schema| {
            let format = Format::from(schema.format());
            schema.into_codec().map(|codec| (format, codec)).map_err(|error| error.to_string())
        };
        self.known.insert(lookup, schema.and_then(prepare));
    }

    /// Forgets all schemas if one more would reach the limit. A reader that calls this may meet any number of them.
    pub fn make_room(&mut self) {
        if SCHEMAS_MAX <= self.known.len() + 1 {
            self.known.clear();
        }
    }

    /// Returns a schema or the reason for its absence; `None` if it must be looked up first.
    pub(crate) fn get(&self, lookup: Lookup) -> Option<Result<&(Format, Codec), &str>> {
        let is_full = SCHEMAS_MAX <= self.known.len();
        let known = self.known.get(&lookup).map(|known| known.as_ref().map_err(String::as_str));
        known.or(is_full.then_some(Err("this search has already looked up 100 other schemas")))
    }

    /// Returns whether the first bytes of a key or a value only look like a GUID.
    pub(crate) fn is_coincidence(&self, lookup: Lookup) -> bool {
        let is_guid = |one: &Lookup| one.side == lookup.side && matches!(one.id, SchemaId::Guid(_));
        let is_futile = || {
            let tried = || self.known.iter().filter(|(one, _)| is_guid(one));
            MISSED_GUIDS_MAX <= tried().count() && tried().all(|(_, schema)| schema.is_err())
        };
        is_guid(&lookup) && self.get(lookup).map_or_else(is_futile, |known| known.is_err())
    }
}
