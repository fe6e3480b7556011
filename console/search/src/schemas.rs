//! The schemas that a search has looked up so far. `ottla-schema-log` reads their ids from a message.

use std::collections::BTreeMap;

use ottla_formats::{Codec, Schema};
use ottla_schema_log::{SchemaId, Side};

use crate::decode::Format;

/// The schemas that one reader looks up. Binary data that happens to begin with a zero has a new id in every message.
const SCHEMAS_MAX: usize = 100;
/// The GUIDs that may prove unavailable before no further prefix is tried as one. Many binary formats begin with the
/// byte 1, and each of their messages would cost a call.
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
    missed_guids: usize,
}

impl Schemas {
    /// Adds a schema, or the reason why it is not available.
    pub fn insert(&mut self, lookup: Lookup, schema: Result<Schema, String>) {
        let prepare = |schema: Schema| {
            let format = Format::from(schema.format());
            schema.into_codec().map(|codec| (format, codec)).map_err(|error| error.to_string())
        };
        self.missed_guids += usize::from(schema.is_err() && matches!(lookup.id, SchemaId::Guid(_)));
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
        matches!(lookup.id, SchemaId::Guid(_))
            && self.get(lookup).map_or(MISSED_GUIDS_MAX <= self.missed_guids, |known| known.is_err())
    }
}
