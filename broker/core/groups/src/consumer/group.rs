//! One consumer group: its persistent state, indexes over that state, and the coordinator's transient state.

mod memory;

use std::collections::{BTreeMap, BTreeSet};

use ottla_vocabulary::{Instant, MemberId, Offset, Timestamp};

use super::change::{Change, Current, GroupEpoch, Matches, MemberState, PartitionId, Partitions, Profile, TargetEpoch};
use crate::deadlines::Deadlines;
use crate::heap::trim;
use crate::roster::Roster;

/// The epochs of a group before its first record. Member epoch 0 means "joining", so no assignment can have it.
pub(super) const FIRST_EPOCH: i32 = 1;

static NO_PARTITIONS: Partitions = Partitions::new();

/// The progress of a member that has not been reconciled yet.
static JOINING: Current = Current {
    epoch: 0,
    previous_epoch: -1,
    state: MemberState::Stable,
    assigned: BTreeMap::new(),
    revoking: BTreeMap::new(),
};

/// The state of a consumer or streams group, as tools show it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum State {
    /// It has no members.
    Empty,
    /// The topics of a streams group are missing or have the wrong number of partitions.
    NotReady,
    /// The target assignment is out of date.
    Assigning,
    /// Some members have not reached their target.
    Reconciling,
    /// All members have reached their target.
    Stable,
}

impl State {
    /// All states, in the order of their declaration.
    pub const ALL: [State; 5] = [State::Empty, State::NotReady, State::Assigning, State::Reconciling, State::Stable];

    /// Returns Kafka's name of the state.
    pub fn as_str(self) -> &'static str {
        match self {
            State::Empty => "Empty",
            State::NotReady => "NotReady",
            State::Assigning => "Assigning",
            State::Reconciling => "Reconciling",
            State::Stable => "Stable",
        }
    }
}

/// A consumer group. Each key is stored independently, so a compacted log can be replayed in spite of its gaps.
#[derive(Debug, Default)]
pub(crate) struct ConsumerGroup {
    epoch: Option<GroupEpoch>,
    pub(super) legacy_topics: Option<Vec<u8>>,
    target_epoch: Option<TargetEpoch>,
    pub(crate) members: Roster<Profile>,
    pub(super) targets: BTreeMap<MemberId, Partitions>,
    currents: BTreeMap<MemberId, Current>,
    patterns: BTreeMap<String, Matches>,

    /// The number of members that hold each partition. It exceeds 1 only in the middle of a compacted log.
    holders: BTreeMap<PartitionId, usize>,
    /// The number of members that subscribe to each topic name.
    topic_subscribers: BTreeMap<String, usize>,
    /// The number of members that subscribe to each regular expression.
    pub(super) pattern_subscribers: BTreeMap<String, usize>,
    /// The number of members that prefer each assignor.
    pub(super) assignor_votes: BTreeMap<String, usize>,

    pub(super) notes: Notes,
}

/// The state that is not persisted. The next coordinator starts without it.
#[derive(Debug, Default)]
pub(super) struct Notes {
    pub(super) deadlines: BTreeMap<MemberId, Deadlines>,
    /// When the last record was written that members must act on.
    pub(super) changed_at: Option<Instant>,
    /// The end of the metadata image with which the hash of the topics was last compared.
    pub(super) hashed_with: Option<Offset>,
    /// When each regular expression was last resolved, and the end of the metadata image that was used.
    pub(super) resolved: BTreeMap<String, (Instant, Offset)>,
}

impl ConsumerGroup {
    /// Applies a change and returns the change that undoes it.
    pub(crate) fn apply(&mut self, change: Change) -> Change {
        use std::mem::replace;

        match change {
            Change::Epoch(new) => Change::Epoch(replace(&mut self.epoch, new)),
            Change::LegacyTopics(new) => Change::LegacyTopics(replace(&mut self.legacy_topics, new)),
            Change::TargetEpoch(new) => Change::TargetEpoch(replace(&mut self.target_epoch, new)),
            Change::Target(id, new) => Change::Target(id.clone(), put(&mut self.targets, id, new)),
            Change::Pattern(pattern, new) => Change::Pattern(pattern.clone(), put(&mut self.patterns, pattern, new)),
            Change::Member(id, new) => {
                let old = self.members.profiles.remove(&id);
                old.iter().for_each(|old| self.index(&id, old, false));
                new.iter().for_each(|new| self.index(&id, new, true));
                put(&mut self.members.profiles, id.clone(), new);
                Change::Member(id, old)
            }
            Change::Current(id, new) => {
                new.iter().flat_map(Current::held).for_each(|partition| count(&mut self.holders, &partition, true));
                let old = put(&mut self.currents, id.clone(), new);
                old.iter().flat_map(Current::held).for_each(|partition| count(&mut self.holders, &partition, false));
                Change::Current(id, old)
            }
        }
    }

    fn index(&mut self, id: &MemberId, profile: &Profile, is_added: bool) {
        match &profile.instance {
            Some(instance) if is_added => drop(self.members.instances.insert(instance.clone(), id.clone())),
            Some(instance) if self.members.instances.get(instance) == Some(id) => {
                self.members.instances.remove(instance);
            }
            _ => {}
        }
        profile.topics.iter().for_each(|topic| count(&mut self.topic_subscribers, topic, is_added));
        profile.assignor.iter().for_each(|assignor| count(&mut self.assignor_votes, assignor, is_added));
        if !profile.pattern.is_empty() {
            count(&mut self.pattern_subscribers, &profile.pattern, is_added);
        }
    }

    /// Returns whether no record of the group is left.
    pub(crate) fn is_blank(&self) -> bool {
        let has_head = self.epoch.is_some() || self.target_epoch.is_some() || self.legacy_topics.is_some();
        !has_head && self.is_empty() && self.targets.is_empty() && self.currents.is_empty() && self.patterns.is_empty()
    }

    /// Returns the tombstones that delete the group, in the order that Kafka's replay requires.
    pub(crate) fn tombstones(&self) -> Vec<Change> {
        let currents = self.currents.keys().map(|id| Change::Current(id.clone(), None));
        let targets = self.targets.keys().map(|id| Change::Target(id.clone(), None));
        let members = self.members.ids().map(|id| Change::Member(id.clone(), None));
        let patterns = self.patterns.keys().map(|pattern| Change::Pattern(pattern.clone(), None));
        let assignment = currents.chain(targets).chain([Change::TargetEpoch(None)]);
        assignment.chain(members).chain(patterns).chain([Change::LegacyTopics(None), Change::Epoch(None)]).collect()
    }

    /// Returns the current value of each key.
    pub(crate) fn live_changes(&self) -> impl Iterator<Item = Change> {
        let heads = [
            self.epoch.map(|epoch| Change::Epoch(Some(epoch))),
            self.target_epoch.map(|epoch| Change::TargetEpoch(Some(epoch))),
            self.legacy_topics.clone().map(|topics| Change::LegacyTopics(Some(topics))),
        ];
        let members = self.members.profiles.iter().map(|(id, one)| Change::Member(id.clone(), Some(one.clone())));
        let targets = self.targets.iter().map(|(id, one)| Change::Target(id.clone(), Some(one.clone())));
        let currents = self.currents.iter().map(|(id, one)| Change::Current(id.clone(), Some(one.clone())));
        let patterns = self.patterns.iter().map(|(text, one)| Change::Pattern(text.clone(), Some(one.clone())));
        heads.into_iter().flatten().chain(members).chain(targets).chain(currents).chain(patterns)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.members.profiles.is_empty()
    }

    pub(crate) fn state(&self) -> State {
        if self.is_empty() {
            State::Empty
        } else if self.needs_target() {
            State::Assigning
        } else if self.members.ids().all(|id| self.is_reconciled(id)) {
            State::Stable
        } else {
            State::Reconciling
        }
    }

    pub(super) fn epoch(&self) -> GroupEpoch {
        self.epoch.unwrap_or(GroupEpoch { epoch: FIRST_EPOCH, topics_hash: 0 })
    }

    pub(crate) fn target_epoch(&self) -> TargetEpoch {
        self.target_epoch.unwrap_or(TargetEpoch { epoch: FIRST_EPOCH, at: Timestamp(0) })
    }

    pub(super) fn needs_target(&self) -> bool {
        self.target_epoch().epoch < self.epoch().epoch
    }

    pub(super) fn is_classic(&self, id: &MemberId) -> bool {
        self.members.get(id).is_some_and(|profile| profile.classic.is_some())
    }

    pub(super) fn target(&self, id: &MemberId) -> &Partitions {
        self.targets.get(id).unwrap_or(&NO_PARTITIONS)
    }

    pub(crate) fn current(&self, id: &MemberId) -> &Current {
        self.currents.get(id).unwrap_or(&JOINING)
    }

    pub(super) fn is_reconciled(&self, id: &MemberId) -> bool {
        let current = self.current(id);
        current.state == MemberState::Stable && current.epoch == self.target_epoch().epoch
    }

    pub(super) fn is_held(&self, partition: &PartitionId) -> bool {
        self.holders.contains_key(partition)
    }

    pub(super) fn matches(&self, pattern: &str) -> Option<&Matches> {
        self.patterns.get(pattern)
    }

    /// Returns the topics of a subscription. A topic may occur twice.
    pub(super) fn topics_of<'a>(&'a self, profile: &'a Profile) -> impl Iterator<Item = &'a String> {
        profile.topics.iter().chain(self.matches(&profile.pattern).into_iter().flat_map(|matches| &matches.topics))
    }

    /// Returns the topics that any member subscribes to.
    pub(crate) fn subscribed_topics(&self) -> BTreeSet<&str> {
        let matched = self.patterns.values().flat_map(|matches| &matches.topics);
        self.topic_subscribers.keys().chain(matched).map(String::as_str).collect()
    }
}

pub(crate) fn put<K: Ord, V>(map: &mut BTreeMap<K, V>, key: K, value: Option<V>) -> Option<V> {
    let old = match value {
        Some(value) => map.insert(key, value),
        None => map.remove(&key),
    };
    trim(map);
    old
}

fn count<K: Ord + Clone>(counts: &mut BTreeMap<K, usize>, key: &K, is_added: bool) {
    match (counts.get_mut(key), is_added) {
        (Some(count), true) => *count += 1,
        (None, true) => drop(counts.insert(key.clone(), 1)),
        (Some(1) | None, false) => drop(counts.remove(key)),
        (Some(count), false) => *count -= 1,
    }
    trim(counts);
}
