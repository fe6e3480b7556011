//! Offsets that are committed in a transaction (KIP-98, KIP-447). They are pending until the transaction's marker is in the log.
//!
//! Of two commits for a partition the one whose record is later in the log wins, wherever the markers are. Compaction keeps the
//! later record, so any other rule would give a different result after a restart.

use std::collections::{BTreeMap, BTreeSet};

use ottla_vocabulary::{GroupId, PartitionIndex, ProducerId, TopicName};

use crate::record::Record;
use crate::request::Committed;
use crate::shard::Shard;

pub(crate) type Place = (TopicName, PartitionIndex);

/// The offsets of open transactions.
#[derive(Debug, Default)]
pub(crate) struct PendingOffsets {
    /// The commits for each partition in log order, at most one per producer. A commit that a later one has superseded
    /// has no value.
    by_group: BTreeMap<GroupId, BTreeMap<Place, Vec<PendingCommit>>>,
    by_producer: BTreeMap<ProducerId, BTreeSet<(GroupId, Place)>>,
}

type PendingCommit = (ProducerId, Option<Committed>);

impl PendingOffsets {
    /// Returns whether an open transaction has committed an offset for the partition.
    pub(crate) fn contains(&self, group: &GroupId, place: &Place) -> bool {
        self.by_group.get(group).is_some_and(|places| places.contains_key(place))
    }

    /// Returns the commits of open transactions for the partition that may still take effect.
    pub(crate) fn commits(&self, group: &GroupId, place: &Place) -> impl Iterator<Item = &Committed> {
        let commits = self.by_group.get(group).and_then(|places| places.get(place));
        commits.into_iter().flatten().filter_map(|(_, committed)| committed.as_ref())
    }

    /// Returns all commits of a group. A superseded one has no value.
    pub(crate) fn all_commits(&self, group: &GroupId) -> impl Iterator<Item = (&Place, Option<&Committed>)> {
        let places = self.by_group.get(group).into_iter().flatten();
        places.flat_map(|(place, commits)| commits.iter().map(move |(_, committed)| (place, committed.as_ref())))
    }

    pub(crate) fn has_group(&self, group: &GroupId) -> bool {
        self.by_group.contains_key(group)
    }

    pub(crate) fn groups(&self) -> impl Iterator<Item = &GroupId> {
        self.by_group.keys()
    }

    pub(crate) fn places(&self, group: &GroupId) -> impl Iterator<Item = &Place> {
        self.by_group.get(group).into_iter().flat_map(BTreeMap::keys)
    }

    /// Applies a non-transactional record. A commit supersedes the pending ones, and a tombstone removes them.
    pub(crate) fn on_record(&mut self, record: &Record) {
        let Record::Offset { group, topic, partition, committed } = record else { return };
        if self.has_group(group) {
            let key = (group.clone(), (topic.clone(), *partition));
            let mut removed = Vec::new();
            self.change(group, &key.1, |commits| match committed {
                Some(_) => commits.iter_mut().for_each(|(_, value)| *value = None),
                None => removed = std::mem::take(commits),
            });
            for (producer, _) in removed {
                if self.by_producer.get_mut(&producer).is_some_and(|keys| keys.remove(&key) && keys.is_empty()) {
                    self.by_producer.remove(&producer);
                }
            }
        }
    }

    fn insert(&mut self, producer: ProducerId, group: &GroupId, place: Place, committed: Committed) {
        self.by_producer.entry(producer).or_default().insert((group.clone(), place.clone()));
        let commits = self.by_group.entry(group.clone()).or_default().entry(place).or_default();
        commits.retain(|(other, _)| *other != producer);
        commits.push((producer, Some(committed)));
    }

    /// Removes the offsets of a transaction, and returns those that take effect.
    fn end(&mut self, producer: ProducerId, commits: bool) -> Vec<(GroupId, Place, Committed)> {
        let mut effective = Vec::new();
        for (group, place) in self.by_producer.remove(&producer).unwrap_or_default() {
            self.change(&group, &place, |pending| {
                let Some(index) = pending.iter().position(|(other, _)| *other == producer) else { return };
                if let (true, (_, Some(committed))) = (commits, pending.remove(index)) {
                    pending[..index].iter_mut().for_each(|(_, value)| *value = None);
                    effective.push((group.clone(), place.clone(), committed));
                }
            });
        }
        effective
    }

    /// Changes the commits for a partition, and removes entries that become empty.
    fn change(&mut self, group: &GroupId, place: &Place, change: impl FnOnce(&mut Vec<PendingCommit>)) {
        let Some(places) = self.by_group.get_mut(group) else { return };
        let Some(commits) = places.get_mut(place) else { return };
        change(commits);
        if commits.is_empty() {
            places.remove(place);
        }
        if places.is_empty() {
            self.by_group.remove(group);
        }
    }
}

impl<To> Shard<To> {
    /// Applies a record that a producer wrote in a transaction. Coordinators write only offsets in this way.
    pub fn replay_pending(&mut self, producer: ProducerId, record: Record) {
        if let Record::Offset { group, topic, partition, committed: Some(committed) } = record {
            self.pending.insert(producer, &group, (topic, partition), committed);
        }
    }

    /// Applies the marker that commits or aborts a producer's transaction.
    pub fn replay_marker(&mut self, producer: ProducerId, commits: bool) {
        for (group, place, committed) in self.pending.end(producer, commits) {
            self.offsets.entry(group).or_default().insert(place, Box::new(committed));
        }
    }
}
