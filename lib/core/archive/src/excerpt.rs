//! The offsets that transactions committed around a backup's time.
//!
//! The groups of a manifest are read before its time, so they lag behind its records. A restore adds the offsets of a
//! transaction only if it is certain to write all of its records. No clock takes part in that, because a wrong guess would
//! make the group skip records. Each of these is a proof:
//!
//! - The transaction's marker is settled, and so are all its records.
//! - Its whole producer epoch is restored, which is always so since KIP-890.
//! - Its marker is decided, and its producer has since been seen without pending markers. Then all its markers are decided.

use std::collections::{BTreeMap, BTreeSet};

use ottla_records::{BatchHeader, import};
use ottla_vocabulary::{Offset, ProducerEpoch, ProducerId, Timestamp};
use serde::{Deserialize, Serialize};

use crate::cut::{Markers, Transactions};
use crate::manifest::{Commit, Group, Log, Manifest};

/// An excerpt of one partition of `__consumer_offsets`, without aborted transactions. The backup has all records of the
/// transactions that end in it.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Excerpt {
    /// Like [`Log::settled`], but read before that of any topic.
    pub settled: i64,
    /// Like [`Log::decided`], but read before that of any topic.
    pub decided: i64,
    /// The producers that had no pending markers at some moment between those two readings of `decided`.
    pub completed: BTreeSet<i64>,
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

/// The effect of the excerpts on a restore.
#[derive(Default)]
struct Replay<'a> {
    /// The commits that count, each with its group, the oldest first.
    commits: Vec<(&'a String, &'a Commit)>,
    /// The groups that do not get a commit, each with the commit's topic.
    repeating: BTreeSet<(&'a String, &'a String)>,
}

impl Excerpt {
    /// Returns the offsets of the commits whose transactions may not be restored whole.
    fn unproven(&self, transactions: &Transactions) -> BTreeSet<i64> {
        let mut unproven = BTreeSet::new();
        let mut completed = self.completed.clone();
        // Whether the next marker of each producer proves its transaction.
        let mut markers = BTreeMap::new();
        for entry in self.entries.iter().rev().filter(|entry| entry.is_transactional()) {
            let producer = entry.producer_id;
            let is_decided = entry.offset < self.decided;
            if entry.is_marker {
                markers.insert(producer, entry.offset < self.settled || is_decided && completed.contains(&producer));
                continue;
            }
            if !markers.get(&producer).is_some_and(|proves| *proves || transactions.include_epoch(&entry.header())) {
                unproven.insert(entry.offset);
            }
            // A transaction begins only after all markers of the one before are written.
            completed.extend(is_decided.then_some(producer));
        }
        unproven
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

    fn is_transactional(&self) -> bool {
        0 <= self.producer_id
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
    /// Returns the markers of the excerpts. The caller adds those of the topics' logs, which it numbers from zero.
    pub fn markers(&self) -> Markers {
        let mut markers = Markers::new(self.time);
        for (index, excerpt) in self.numbered_excerpts() {
            let log = Log { decided: excerpt.decided, ..Log::default() };
            excerpt.entries.iter().for_each(|entry| markers.on_batch(index, &log, &entry.header()));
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
        let mut latest = BTreeMap::new();
        for (id, commit) in saved.chain(self.replay(transactions).commits) {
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

    /// Returns the groups that do not get the offsets of a transaction although it may be restored. `only` selects
    /// the offsets in one topic.
    pub fn repeating_groups(&self, transactions: &Transactions, only: Option<&str>) -> Vec<&String> {
        let repeating = self.replay(transactions).repeating.into_iter();
        let selected = repeating.filter(|(_, topic)| only.is_none_or(|only| only == *topic));
        Vec::from_iter(BTreeSet::from_iter(selected.map(|(id, _)| id)))
    }

    /// Moves the groups to the beginning wherever their offsets refer to other records than the backup has.
    pub fn rewind(&mut self, is_void: impl Fn(&Commit) -> bool) {
        let entries = self.excerpts.iter_mut().flat_map(|excerpt| &mut excerpt.entries);
        let later = entries.flat_map(|entry| &mut entry.commits).map(|(_, commit)| commit);
        let commits = self.groups.values_mut().flat_map(|group| &mut group.commits).chain(later);
        for commit in commits.filter(|commit| is_void(commit)) {
            commit.offset = 0;
            commit.metadata.clear();
        }
    }

    fn replay(&self, transactions: &Transactions) -> Replay<'_> {
        let mut replay = Replay::default();
        // Another producer may have continued after an unproven commit, and its offsets would skip that transaction too.
        let mut stopped = BTreeSet::new();
        for (index, excerpt) in self.numbered_excerpts() {
            let unproven = excerpt.unproven(transactions);
            for entry in &excerpt.entries {
                for (id, commit) in &entry.commits {
                    let key = (id, &commit.topic, commit.partition);
                    stopped.extend(unproven.contains(&entry.offset).then_some(key));
                    if !entry.is_transactional() || !stopped.contains(&key) {
                        replay.commits.push((id, commit));
                    } else if transactions.include(index, &entry.header()) {
                        replay.repeating.insert((id, &commit.topic));
                    }
                }
            }
        }
        replay
    }

    fn numbered_excerpts(&self) -> impl Iterator<Item = (usize, &Excerpt)> {
        let first: usize = self.topics.values().map(|topic| topic.logs.len()).sum();
        (first..).zip(&self.excerpts)
    }
}
