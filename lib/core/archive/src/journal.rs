//! The offsets that transactions committed around a backup's time.
//!
//! The groups of a manifest are read before its time, so they lag behind its records. A restore adds the offsets of exactly
//! those transactions whose records it writes. An exactly-once application then repeats nothing.

use std::collections::BTreeMap;

use ottla_records::{BatchHeader, import};
use ottla_vocabulary::{Offset, ProducerEpoch, ProducerId, Timestamp};
use serde::{Deserialize, Serialize};

use crate::cut::{Markers, Transactions};
use crate::manifest::{Commit, Group, Log, Manifest};

/// Allows for the clocks of two brokers when a commit is compared with a marker.
const SKEW_MS: i64 = 10;

/// An excerpt of one partition of `__consumer_offsets`, without aborted transactions.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Journal {
    /// See [`Log::settled`].
    pub settled: i64,
    /// See [`Log::decided`].
    pub decided: i64,
    /// The batches, in the order of the log.
    pub entries: Vec<Entry>,
}

/// A batch of commits, or a transaction marker.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Entry {
    offset: i64,
    producer_id: i64,
    producer_epoch: i16,
    time: i64,
    is_marker: bool,
    /// The commits, each with its group. A negative offset is a deletion.
    commits: Vec<(String, Commit)>,
}

impl Journal {
    /// Returns the entries of the restored transactions.
    fn restored(&self, index: usize, transactions: &Transactions) -> Vec<&Entry> {
        // An older producer's first omitted marker belongs to its last commit before that marker. If a pause has split that
        // transaction, the group must repeat it rather than skip it.
        let precedes_marker = |entry: &&Entry| {
            !entry.is_marker
                && transactions.first_omitted(&entry.header()).is_some_and(|time| entry.time <= time + SKEW_MS)
        };
        let mut incomplete = BTreeMap::new();
        incomplete.extend(self.entries.iter().filter(precedes_marker).map(|entry| (entry.producer_id, entry.offset)));
        let is_restored = |entry: &Entry| {
            transactions.include(index, &entry.header()) && incomplete.get(&entry.producer_id) != Some(&entry.offset)
        };
        self.entries.iter().filter(|entry| entry.offset < self.settled || is_restored(entry)).collect()
    }
}

impl Entry {
    /// Describes a batch that holds these commits.
    pub fn new(header: &BatchHeader, commits: Vec<(String, Commit)>) -> Entry {
        Entry {
            offset: header.base_offset.0,
            producer_id: header.producer_id.0,
            producer_epoch: header.producer_epoch.0,
            time: header.max_timestamp.0,
            is_marker: header.attributes.is_control(),
            commits,
        }
    }

    fn header(&self) -> BatchHeader {
        let empty = import::empty(Offset(self.offset), 0);
        BatchHeader {
            attributes: empty.attributes.with_control(self.is_marker),
            producer_id: ProducerId(self.producer_id),
            producer_epoch: ProducerEpoch(self.producer_epoch),
            max_timestamp: Timestamp(self.time),
            ..empty
        }
    }
}

impl Manifest {
    /// Returns the markers of the journals. The caller adds those of the topics' logs, which it numbers from zero.
    pub fn markers(&self) -> Markers {
        let mut markers = Markers::new(self.time);
        for (index, journal) in self.numbered_journals() {
            let log = Log { decided: journal.decided, ..Log::default() };
            journal.entries.iter().for_each(|entry| markers.on_batch(index, &log, &entry.header()));
        }
        markers
    }

    /// Returns the groups after the restored transactions. `ends` has the end of each restored partition.
    pub fn groups_after(
        &self,
        transactions: &Transactions,
        ends: &BTreeMap<(String, i32), Offset>,
    ) -> BTreeMap<String, Group> {
        let saved = self.groups.iter().flat_map(|(id, group)| group.commits.iter().map(move |commit| (id, commit)));
        let entries = self.numbered_journals().flat_map(|(index, journal)| journal.restored(index, transactions));
        let mut latest = BTreeMap::new();
        for (id, commit) in saved.chain(entries.flat_map(|entry| &entry.commits).map(|(id, commit)| (id, commit))) {
            latest.insert((id, (commit.topic.clone(), commit.partition)), commit);
        }
        let mut groups = BTreeMap::new();
        for ((id, name), commit) in latest.into_iter().filter(|(_, commit)| 0 <= commit.offset) {
            let Some(end) = ends.get(&name) else { continue };
            let offset = commit.offset.min(end.0).max(self.topics[&name.0].logs[name.1 as usize].start);
            let is_share = self.groups.get(id).is_some_and(|group| group.is_share);
            let group = groups.entry(id.clone()).or_insert(Group { is_share, commits: Vec::new() });
            group.commits.push(Commit { offset, ..commit.clone() });
        }
        groups
    }

    /// Moves the groups to the beginning wherever their offsets refer to other records than the backup has.
    pub fn rewind(&mut self, is_void: impl Fn(&Commit) -> bool) {
        let entries = self.journals.iter_mut().flat_map(|journal| &mut journal.entries);
        let later = entries.flat_map(|entry| &mut entry.commits).map(|(_, commit)| commit);
        let commits = self.groups.values_mut().flat_map(|group| &mut group.commits).chain(later);
        for commit in commits.filter(|commit| is_void(commit)) {
            commit.offset = 0;
            commit.metadata.clear();
        }
    }

    fn numbered_journals(&self) -> impl Iterator<Item = (usize, &Journal)> {
        let first: usize = self.topics.values().map(|topic| topic.logs.len()).sum();
        (first..).zip(&self.journals)
    }
}
