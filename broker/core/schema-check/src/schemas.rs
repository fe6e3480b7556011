//! The broker's copy of the registry's state, which producers' threads query while one task replays records into it.
//!
//! Only the default context counts. A registry looks there first, so readers find the schema that was checked, and a
//! subject of the same name in another context cannot admit further ids.

use std::collections::BTreeMap;
use std::sync::Arc;

use ottla_schema_log::subject::{self, DEFAULT_CONTEXT};
use ottla_schema_log::{Guid, SchemaId, Skipped, State};
use parking_lot::{Mutex, RwLock};

use crate::names::RecordNames;

/// The registered schemas.
#[derive(Debug, Default)]
pub struct Schemas {
    state: RwLock<State>,
    /// The record names of the schemas that producers have used.
    names: Mutex<BTreeMap<Guid, Arc<RecordNames>>>,
}

impl Schemas {
    /// Applies the next record of the registry's topic.
    ///
    /// # Errors
    /// If the record is not understood. It then has no effect, as in the registry.
    pub fn replay(&self, key: &[u8], value: Option<&[u8]>) -> Result<(), Skipped> {
        if value.is_none() && !key.starts_with(br#"{"keytype":"NOOP""#) {
            self.names.lock().clear();
        }
        self.state.write().replay(key, value)
    }

    /// Returns whether a schema is a version of a subject, or of the subject that it is an alias for. A soft-deleted
    /// version counts, because consumers can still read its records.
    pub(crate) fn is_registered(&self, id: SchemaId, name: &str) -> bool {
        let (state, name) = (self.state.read(), subject::qualify(DEFAULT_CONTEXT, name));
        let alias = state.configs().get(&name).and_then(|config| config.alias.as_deref());
        let name = alias.filter(|alias| !alias.is_empty()).map(|alias| subject::resolve(&name, alias)).unwrap_or(name);
        state.index().versions(&name).rev().any(|(_, version)| match id {
            SchemaId::Number(id) => id == i64::from(version.id),
            SchemaId::Guid(guid) => guid == version.guid,
        })
    }

    /// Returns the record names of a schema; `None` if it is unknown.
    pub(crate) fn record_names(&self, id: SchemaId) -> Option<Arc<RecordNames>> {
        let (guid, schema) = {
            let state = self.state.read();
            let (subject, number) = match id {
                SchemaId::Number(id) => state.index().uses_of_id(DEFAULT_CONTEXT, id.try_into().ok()?).next()?,
                SchemaId::Guid(guid) => state.index().uses_of_guid(DEFAULT_CONTEXT, guid).next()?,
            };
            let version = state.index().version(subject, number)?;
            (version.guid, Arc::clone(&version.schema))
        };
        let known = self.names.lock().get(&guid).cloned();
        Some(known.unwrap_or_else(|| {
            let names = Arc::new(RecordNames::of(&schema));
            self.names.lock().insert(guid, Arc::clone(&names));
            names
        }))
    }
}
