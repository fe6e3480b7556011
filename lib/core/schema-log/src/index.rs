//! The versions of all subjects, indexed by id and by GUID. The broker's `Index` keeps no schema texts; the registry's
//! [`State`](crate::State) attaches a schema to each version.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;
use std::sync::Arc;

use crate::record::{Record, Registration, Skipped};
use crate::schema::Guid;
use crate::subject::{self, GLOBAL_CONTEXT};

/// Which subjects use which ids and GUIDs. Soft-deleted versions are included, because their records can still be read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Index<T = ()> {
    subjects: BTreeMap<Arc<str>, BTreeMap<i32, Version<T>>>,
    contexts: BTreeMap<String, Ids>,
}

/// One version of a subject.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Version<T = ()> {
    /// The id of the schema.
    pub id: i32,
    /// The GUID of the schema.
    pub guid: Guid,
    /// Whether the version is soft-deleted.
    pub deleted: bool,
    /// What the owner of the index keeps of the schema.
    pub schema: T,
    /// The digest of the text alone, which shows whether a record reuses an id.
    text_digest: [u8; 16],
}

/// A subject and one of its version numbers.
pub(crate) type Place = (Arc<str>, i32);

/// The ids of one context.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct Ids {
    by_id: BTreeMap<i32, Vec<Place>>,
    by_guid: BTreeMap<Guid, Vec<Place>>,
    /// The highest id that the log has ever shown.
    highest: i32,
}

impl<T> Default for Index<T> {
    fn default() -> Self {
        Index { subjects: BTreeMap::new(), contexts: BTreeMap::new() }
    }
}

impl Index {
    /// Applies the next record of the topic.
    ///
    /// # Errors
    /// If the record is malformed, has an unknown type, or reuses an id for another text. It then has no effect.
    pub fn replay(&mut self, key: &[u8], value: Option<&[u8]>) -> Result<(), Skipped> {
        self.apply(Record::decode(key, value)?, |_, _, _| ()).map(drop)
    }
}

impl<T> Index<T> {
    /// Returns the subjects and version numbers that use an id of a context, in ascending order.
    pub fn uses_of_id(&self, context: &str, id: i32) -> impl Iterator<Item = (&str, i32)> + Clone + use<'_, T> {
        as_uses(self.contexts.get(context).and_then(|ids| ids.by_id.get(&id)))
    }

    /// Returns the subjects and version numbers that use a GUID in a context, in ascending order.
    pub fn uses_of_guid(&self, context: &str, guid: Guid) -> impl Iterator<Item = (&str, i32)> + Clone + use<'_, T> {
        as_uses(self.contexts.get(context).and_then(|ids| ids.by_guid.get(&guid)))
    }

    /// Returns the versions of a subject in ascending order.
    pub fn versions(&self, subject: &str) -> impl DoubleEndedIterator<Item = (i32, &Version<T>)> + use<'_, T> {
        self.subjects.get(subject).into_iter().flatten().map(|(number, version)| (*number, version))
    }

    /// Returns one version of a subject.
    pub fn version(&self, subject: &str, number: i32) -> Option<&Version<T>> {
        self.subjects.get(subject)?.get(&number)
    }

    /// Returns the index's own copy of a subject's name, if the subject has a version.
    pub fn name(&self, subject: &str) -> Option<&str> {
        self.subjects.get_key_value(subject).map(|(name, _)| &**name)
    }

    /// Returns the subjects that start with a prefix, in ascending order.
    pub fn subjects<'a>(&'a self, prefix: &str) -> impl Iterator<Item = &'a str> {
        let from = self.subjects.range::<str, _>((Bound::Included(prefix), Bound::Unbounded));
        from.map(|(subject, _)| &**subject).take_while(move |subject| subject.starts_with(prefix))
    }

    /// Returns the subjects in a scope: one subject, those of one context, or all for the global context.
    pub fn subjects_in<'a>(&'a self, scope: &str) -> impl Iterator<Item = &'a str> {
        let (context, name) = subject::split(scope);
        let everything = name.is_empty() && context == GLOBAL_CONTEXT;
        self.subjects(if everything { "" } else { scope }).filter(move |&subject| {
            everything || subject == scope || (name.is_empty() && subject::context(subject) == context)
        })
    }

    /// Returns the contexts that have had a schema. The default context sorts first.
    pub fn contexts(&self) -> impl Iterator<Item = &str> {
        self.contexts.keys().map(String::as_str)
    }

    /// Returns the highest id that a context has ever had, or 0.
    pub fn highest_id(&self, context: &str) -> i32 {
        self.contexts.get(context).map_or(0, |ids| ids.highest)
    }

    /// Returns the number of ids in use, over all contexts.
    pub fn id_count(&self) -> usize {
        self.contexts.values().map(|ids| ids.by_id.len()).sum()
    }

    /// Returns the number of subjects, including soft-deleted ones.
    pub fn subject_count(&self) -> usize {
        self.subjects.len()
    }

    /// Applies a record, and returns the versions that it removed or replaced. `keep` chooses what to keep of a schema.
    pub(crate) fn apply(
        &mut self,
        record: Record,
        keep: impl FnOnce(&Self, &str, Registration) -> T,
    ) -> Result<Vec<(Place, Version<T>)>, Skipped> {
        let mut removed = Vec::new();
        match record {
            Record::Version { subject, version, registration: Some(registration) } => {
                let Registration { id, guid, deleted, .. } = *registration;
                let text_digest = md5::compute(&registration.schema.text).0;
                self.check_id(&subject, id, text_digest)?;
                let new = Version { id, guid, deleted, schema: keep(self, &subject, *registration), text_digest };
                removed.extend(self.remove(&subject, version));
                self.insert(&subject, version, new);
            }
            Record::Version { subject, version, registration: None } => removed.extend(self.remove(&subject, version)),
            Record::DeleteSubject { subject, version: Some(last) } => {
                if let Some(versions) = self.subjects.get_mut(subject.as_str()) {
                    versions.range_mut(..=last).for_each(|(_, version)| version.deleted = true);
                }
            }
            Record::ClearSubject { scope } => {
                // Without a subject, Confluent's registry clears all contexts.
                let scope = if scope.is_empty() { subject::qualify(GLOBAL_CONTEXT, "") } else { scope };
                let subjects: BTreeSet<String> = self.subjects_in(&scope).map(str::to_owned).collect();
                for subject in subjects {
                    let deleted = self.versions(&subject).filter(|(_, version)| version.deleted);
                    let numbers: Vec<i32> = deleted.map(|(number, _)| number).collect();
                    removed.extend(numbers.into_iter().filter_map(|number| self.remove(&subject, number)));
                }
            }
            Record::HighestId { context, id } => {
                let ids = self.contexts.entry(context).or_default();
                ids.highest = ids.highest.max(id);
            }
            _ => {}
        }
        Ok(removed)
    }

    /// Refuses an id that stands for another text. Two leaders at the same time can write such a record; the first one wins.
    fn check_id(&self, subject: &str, id: i32, text_digest: [u8; 16]) -> Result<(), Skipped> {
        match self.uses_of_id(subject::context(subject), id).next() {
            Some((other, number))
                if self.version(other, number).is_some_and(|used| used.text_digest != text_digest) =>
            {
                Err(Skipped(format!("the id {id} already stands for another schema, version {number} of {other:?}")))
            }
            _ => Ok(()),
        }
    }

    fn insert(&mut self, subject: &str, number: i32, version: Version<T>) {
        let name =
            self.subjects.get_key_value(subject).map_or_else(|| Arc::from(subject), |(name, _)| Arc::clone(name));
        let ids = self.contexts.entry(subject::context(subject).to_owned()).or_default();
        ids.highest = ids.highest.max(version.id);
        let place = (Arc::clone(&name), number);
        link(&mut ids.by_id, version.id, &place);
        link(&mut ids.by_guid, version.guid, &place);
        self.subjects.entry(name).or_default().insert(number, version);
    }

    fn remove(&mut self, subject: &str, number: i32) -> Option<(Place, Version<T>)> {
        let versions = self.subjects.get_mut(subject)?;
        let version = versions.remove(&number)?;
        if versions.is_empty() {
            self.subjects.remove(subject);
        }
        let ids = self.contexts.get_mut(subject::context(subject)).expect("every version's context has its ids");
        let place = (Arc::from(subject), number);
        unlink(&mut ids.by_id, &version.id, &place);
        unlink(&mut ids.by_guid, &version.guid, &place);
        Some((place, version))
    }
}

/// Adds a place to the sorted list of a key. Most lists have one element, for which a set would need ten times the memory.
pub(crate) fn link<K: Ord>(lists: &mut BTreeMap<K, Vec<Place>>, key: K, place: &Place) {
    let list = lists.entry(key).or_insert_with(|| Vec::with_capacity(1));
    if let Err(position) = list.binary_search(place) {
        list.insert(position, place.clone());
    }
}

/// Removes a place from the sorted list of a key, and the list if it is then empty.
pub(crate) fn unlink<K: Ord>(lists: &mut BTreeMap<K, Vec<Place>>, key: &K, place: &Place) {
    let Some(list) = lists.get_mut(key) else { return };
    if let Ok(position) = list.binary_search(place) {
        list.remove(position);
    }
    if list.is_empty() {
        lists.remove(key);
    }
}

pub(crate) fn as_uses(places: Option<&Vec<Place>>) -> impl Iterator<Item = (&str, i32)> + Clone {
    places.into_iter().flatten().map(|(subject, number)| (&**subject, *number))
}
