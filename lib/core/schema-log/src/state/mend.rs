//! The records that make the topic replay to a state again, after it has lost records or got a second schema for an id.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;

use super::State;
use crate::index::Version;
use crate::record::{Entry, Record, Registration};
use crate::schema::Schema;
use crate::subject;

/// The result of comparing a replica's state with the topic.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Restoration {
    /// The entries to write, in order.
    pub entries: Vec<Entry>,
    /// The versions that cannot be restored.
    pub conflicts: Vec<Conflict>,
}

/// A version whose id stands for another schema in the topic.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Conflict {
    /// The subject of the version.
    pub subject: String,
    /// The number of the version.
    pub version: i32,
    /// The id.
    pub id: i32,
}

impl State {
    /// Returns the entries that replace the records which were skipped because their ids were taken. Such a record
    /// would win as soon as compaction has removed the first record with its id.
    pub fn overrule(&self) -> Vec<Entry> {
        let replace = |(key, (subject, version)): (&Vec<u8>, &(String, i32))| Entry {
            key: key.clone(),
            value: self.version_record(subject, *version).encode().value,
        };
        self.overruled.iter().map(replace).collect()
    }

    /// Returns whether [`State::overrule`] has anything to write.
    pub fn has_overruled(&self) -> bool {
        !self.overruled.is_empty()
    }

    /// Compares this state with `stored`, which is what the topic replays to now. Both must have been read to its end.
    pub fn restore(&self, stored: &State) -> Restoration {
        // Ids come first, so that none is assigned again if the restoration is interrupted.
        let lost = |context: &&str| stored.index.highest_id(context) < self.index.highest_id(context);
        let highest =
            |context: &str| Record::HighestId { context: context.to_owned(), id: self.index.highest_id(context) };
        let ids: Vec<Record> = self.index.contexts().filter(lost).map(highest).collect();
        let (mut records, conflicts) = self.restore_versions(stored);
        let contexts = self.contexts.symmetric_difference(&stored.contexts);
        records.extend(
            contexts.map(|name| Record::Context { context: name.clone(), exists: self.contexts.contains(name) }),
        );
        let configs = differences(&self.configs, &stored.configs);
        records.extend(configs.map(|(scope, config)| Record::Config { scope, config: config.map(Box::new) }));
        records.extend(differences(&self.modes, &stored.modes).map(|(scope, mode)| Record::Mode { scope, mode }));
        let associations = differences(&self.associations, &stored.associations);
        records.extend(associations.map(|(key, association)| Record::Association { key, association }));
        let entries = ids.iter().map(Record::encode).chain(self.encode(&records)).collect();
        Restoration { entries, conflicts }
    }

    fn restore_versions(&self, stored: &State) -> (Vec<Record>, Vec<Conflict>) {
        let places: BTreeSet<(&str, i32)> = self.places().chain(stored.places()).collect();
        let (mut records, mut conflicts) = (Vec::new(), Vec::new());
        for (subject, number) in places {
            let (ours, theirs) = (self.index.version(subject, number), stored.index.version(subject, number));
            let rivals = |state: &State, version: &Version<Arc<Schema>>| {
                let first = state.index.uses_of_id(subject::context(subject), version.id).next();
                let used = first.and_then(|(subject, number)| state.index.version(subject, number));
                used.is_some_and(|used| used.schema.text != version.schema.text)
            };
            match (ours, theirs) {
                _ if ours == theirs => {}
                (Some(ours), _) if rivals(stored, ours) => {
                    conflicts.push(Conflict { subject: subject.to_owned(), version: number, id: ours.id });
                }
                // The other side of a conflict, which producers may use by now.
                (_, Some(theirs)) if rivals(self, theirs) => {}
                // Only a soft-deleted version can have been removed. Any other one has not been read here.
                (None, Some(theirs)) if !theirs.deleted => {}
                _ => records.push(self.version_record(subject, number)),
            }
        }
        (records, conflicts)
    }

    fn places(&self) -> impl Iterator<Item = (&str, i32)> {
        self.index
            .subjects("")
            .flat_map(|subject| self.index.versions(subject).map(move |(number, _)| (subject, number)))
    }

    /// Returns the record that sets a version as this state has it, or deletes it.
    fn version_record(&self, subject: &str, number: i32) -> Record {
        let registration = self.index.version(subject, number).map(|version| {
            let (id, guid, deleted) = (version.id, version.guid, version.deleted);
            Box::new(Registration { id, guid, schema: Schema::clone(&version.schema), deleted })
        });
        Record::Version { subject: subject.to_owned(), version: number, registration }
    }
}

/// Returns the keys at which two maps differ, with the values of the first.
fn differences<'a, V: Clone + PartialEq>(
    ours: &'a BTreeMap<String, V>,
    theirs: &'a BTreeMap<String, V>,
) -> impl Iterator<Item = (String, Option<V>)> {
    let keys: BTreeSet<&String> = ours.keys().chain(theirs.keys()).collect();
    keys.into_iter().filter(|&key| ours.get(key) != theirs.get(key)).map(|key| (key.clone(), ours.get(key).cloned()))
}

impl fmt::Display for Conflict {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "id {} (version {} of {:?})", self.id, self.version, self.subject)
    }
}
