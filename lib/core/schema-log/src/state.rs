//! Everything that a registry knows. It changes only by replaying records, so a leader, a follower and a restarted
//! replica reach the same state.

mod mend;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde_json::Value;

use crate::config::{Config, Mode};
use crate::index::{self, Index, Place};
use crate::record::{Entry, Record, Registration, Skipped};
use crate::schema::Schema;
use crate::subject::{self, DEFAULT_CONTEXT};
pub use mend::{Conflict, Restoration};

/// The state of a registry.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct State {
    index: Index<Arc<Schema>>,
    /// The versions that refer to each version.
    referrers: BTreeMap<(String, i32), Vec<Place>>,
    configs: BTreeMap<String, Config>,
    /// The subjects of each topic that have a version or a configuration.
    by_topic: BTreeMap<String, BTreeSet<String>>,
    modes: BTreeMap<String, Mode>,
    contexts: BTreeSet<String>,
    associations: BTreeMap<String, Value>,
    /// The highest id of each context according to [`Record::HighestId`], which survives compaction.
    recorded_ids: BTreeMap<String, i32>,
    /// The keys of other registries that mean the same as one of our keys, but have other bytes.
    spellings: BTreeMap<Vec<u8>, BTreeSet<Vec<u8>>>,
    /// The keys whose latest record was skipped because its id was taken, each with its subject and version.
    overruled: BTreeMap<Vec<u8>, (String, i32)>,
}

impl State {
    /// Applies the next record of the topic.
    ///
    /// # Errors
    /// If the record is malformed, has an unknown type, or reuses an id for another text. It then has no visible effect.
    pub fn replay(&mut self, key: &[u8], value: Option<&[u8]>) -> Result<(), Skipped> {
        let record = Record::decode(key, value)?;
        self.note_spelling(&record, key, value.is_some());
        match record {
            Record::Config { scope, config } => {
                set(&mut self.configs, scope.clone(), config.map(|config| *config));
                self.note_subject(&scope);
            }
            Record::Mode { scope, mode } => set(&mut self.modes, scope, mode),
            Record::Association { key, association } => set(&mut self.associations, key, association),
            Record::Context { context, exists: true } => _ = self.contexts.insert(context),
            Record::Context { context, exists: false } => _ = self.contexts.remove(&context),
            Record::Version { ref subject, version, .. } => {
                let place = (subject.clone(), version);
                self.overruled.remove(key);
                return self.replay_versions(record).inspect_err(|_| _ = self.overruled.insert(key.to_vec(), place));
            }
            record => return self.replay_versions(record),
        }
        Ok(())
    }

    /// Encodes records so that their effect survives compaction. The entries must be written in the order returned.
    ///
    /// A record that removes an id is preceded by the context's highest id, so that no id is assigned again. A tombstone
    /// is also written for each key with which another registry has written the same thing, or the old value would return.
    pub fn encode(&self, records: &[Record]) -> Vec<Entry> {
        let mut entries = Vec::new();
        let mut recorded = BTreeSet::new();
        for record in records {
            if let Record::Version { subject, version, registration } = record
                && let Some(old) = self.index.version(subject, *version)
                && registration.as_ref().is_none_or(|new| new.id != old.id)
            {
                let context = subject::context(subject);
                let id = self.index.highest_id(context);
                if self.recorded_ids.get(context).is_none_or(|&recorded| recorded < id) && recorded.insert(context) {
                    entries.push(Record::HighestId { context: context.to_owned(), id }.encode());
                }
            }
            let entry = record.encode();
            if entry.value.is_none() {
                let others = self.spellings.get(&entry.key).into_iter().flatten();
                entries.extend(others.map(|key| Entry { key: key.clone(), value: None }));
            }
            entries.push(entry);
        }
        entries
    }

    /// Returns the versions of all subjects with their schemas.
    pub fn index(&self) -> &Index<Arc<Schema>> {
        &self.index
    }

    /// Returns the subjects and version numbers that refer to a version, including soft-deleted ones.
    pub fn referrers(&self, subject: &str, number: i32) -> impl Iterator<Item = (&str, i32)> + use<'_> {
        index::as_uses(self.referrers.get(&(subject.to_owned(), number)))
    }

    /// Returns the configurations by scope: a subject, a context such as `:.team:`, or empty for the default context.
    pub fn configs(&self) -> &BTreeMap<String, Config> {
        &self.configs
    }

    /// Returns the subjects of a [topic](subject::topic_of) that have a version or a configuration, in all contexts.
    pub fn subjects_of_topic(&self, topic: &str) -> impl Iterator<Item = &str> + use<'_> {
        self.by_topic.get(topic).into_iter().flatten().map(String::as_str)
    }

    /// Returns the modes by scope.
    pub fn modes(&self) -> &BTreeMap<String, Mode> {
        &self.modes
    }

    /// Returns the default context, followed by the contexts that have been created.
    pub fn contexts(&self) -> impl Iterator<Item = &str> {
        let created = self.contexts.iter().map(String::as_str).filter(|&context| context != DEFAULT_CONTEXT);
        std::iter::once(DEFAULT_CONTEXT).chain(created)
    }

    /// Returns whether a context other than the default one has been created.
    pub fn has_context(&self, context: &str) -> bool {
        context != DEFAULT_CONTEXT && self.contexts.contains(context)
    }

    /// Returns the associations of topics with subjects, as Confluent's registry has written them.
    pub fn associations(&self) -> impl Iterator<Item = &Value> {
        self.associations.values()
    }

    fn note_spelling(&mut self, record: &Record, key: &[u8], is_set: bool) {
        let ours = record.key();
        if ours == key || matches!(record, Record::Noop) {
            return;
        }
        if is_set {
            self.spellings.entry(ours).or_default().insert(key.to_vec());
        } else if self.spellings.get_mut(&ours).is_some_and(|keys| keys.remove(key) && keys.is_empty()) {
            self.spellings.remove(&ours);
        }
    }

    /// Updates `by_topic` after a subject's versions or configuration have changed.
    fn note_subject(&mut self, name: &str) {
        let Some(topic) = subject::topic_of(name) else { return };
        if self.index.name(name).is_some() || self.configs.contains_key(name) {
            self.by_topic.entry(topic.to_owned()).or_default().insert(name.to_owned());
        } else if self.by_topic.get_mut(topic).is_some_and(|names| names.remove(name) && names.is_empty()) {
            self.by_topic.remove(topic);
        }
    }

    fn replay_versions(&mut self, record: Record) -> Result<(), Skipped> {
        let added: Option<Place> = match &record {
            Record::Version { subject, version, registration: Some(_) } => {
                Some((Arc::from(subject.as_str()), *version))
            }
            Record::HighestId { context, id } => {
                self.recorded_ids.insert(context.clone(), *id);
                None
            }
            _ => None,
        };
        for (place, version) in self.index.apply(record, share)? {
            targets(&place, &version.schema).for_each(|target| index::unlink(&mut self.referrers, &target, &place));
            self.note_subject(&place.0);
        }
        if let Some(place) = added {
            self.note_subject(&place.0);
            let version = self.index.version(&place.0, place.1).expect("the version was just inserted");
            targets(&place, &version.schema).for_each(|target| index::link(&mut self.referrers, target, &place));
        }
        Ok(())
    }
}

fn set<V>(map: &mut BTreeMap<String, V>, key: String, value: Option<V>) {
    match value {
        Some(value) => map.insert(key, value),
        None => map.remove(&key),
    };
}

/// Returns the schema of a registration. Versions with the same id share one copy.
fn share(index: &Index<Arc<Schema>>, subject: &str, registration: Registration) -> Arc<Schema> {
    let first = index.uses_of_id(subject::context(subject), registration.id).next();
    match first.and_then(|(subject, number)| index.version(subject, number)) {
        Some(version) if *version.schema == registration.schema => Arc::clone(&version.schema),
        _ => Arc::new(registration.schema),
    }
}

/// Returns the versions that a schema refers to.
fn targets(place: &Place, schema: &Schema) -> impl Iterator<Item = (String, i32)> {
    schema.references.iter().map(|reference| (subject::resolve(&place.0, &reference.subject), reference.version))
}
