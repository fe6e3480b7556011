//! Estimates the memory of a consumer group.

use ottla_vocabulary::GroupId;

use super::ConsumerGroup;
use crate::consumer::change::{Change, Current, Matches, PartitionId, Partitions, Profile};
use crate::heap::{Heap, entries, replaced, sum, tree};

impl ConsumerGroup {
    pub(crate) fn bytes(&self, id: &GroupId) -> usize {
        let members = entries(id, &self.members.profiles) + entries(id, &self.targets) + entries(id, &self.currents);
        let patterns = self.patterns.iter().map(|(text, matches)| pattern_bytes(text, Some(matches)));
        members + patterns.chain(self.topic_subscribers.keys().map(|topic| index_bytes(topic))).sum::<usize>()
    }

    /// Returns the memory of a change's key before and after the change.
    pub(crate) fn bytes_around(&self, id: &GroupId, change: &Change) -> [usize; 2] {
        match change {
            Change::Target(member, new) => replaced(id, &self.targets, member, new.as_ref()),
            Change::Current(member, new) => replaced(id, &self.currents, member, new.as_ref()),
            Change::Member(member, new) => {
                let [before, after] = replaced(id, &self.members.profiles, member, new.as_ref());
                let topics = new.iter().flat_map(|profile| &profile.topics);
                let added = topics.filter(|topic| !self.topic_subscribers.contains_key(*topic));
                [before, after + added.map(|topic| index_bytes(topic)).sum::<usize>()]
            }
            Change::Pattern(text, new) => [self.patterns.get(text), new.as_ref()].map(|one| pattern_bytes(text, one)),
            Change::Epoch(_) | Change::TargetEpoch(_) | Change::LegacyTopics(_) => [0, 0],
        }
    }
}

/// Returns the memory of a name as the key of an index.
fn index_bytes(name: &str) -> usize {
    96 + name.len()
}

/// Returns the memory of a regular expression, which is a key in three maps. Its compiled form is not kept.
fn pattern_bytes(text: &str, matches: Option<&Matches>) -> usize {
    matches.map_or(0, |matches| 3 * (tree::<[String; 2]>(1) + text.len()) + matches.topics.heap_bytes())
}

impl Heap for Box<Profile> {
    fn heap_bytes(&self) -> usize {
        let names = sum([&self.client_id, &self.client_host, &self.pattern]) + sum(&self.rack);
        let indexed = 2 * (sum(&self.instance) + sum(&self.assignor));
        let protocols = self.classic.iter().flat_map(|classic| &classic.protocols);
        let protocols: usize = protocols.map(|one| index_bytes(&one.name) + one.metadata.len()).sum();
        size_of::<Profile>() + names + indexed + protocols + self.topics.heap_bytes()
    }
}

impl Heap for Partitions {
    fn heap_bytes(&self) -> usize {
        tree::<PartitionId>(self.len())
    }
}

impl Heap for Current {
    fn heap_bytes(&self) -> usize {
        // Each partition is also in the index of holders.
        2 * tree::<(PartitionId, i32)>(self.assigned.len() + self.revoking.len())
    }
}
