//! Estimates the memory of a group, and how much a request or its records would add. The caller keeps the budget.

use std::collections::BTreeSet;

use ottla_vocabulary::{GroupId, PartitionIndex, TopicName};
use ottla_waiting::Priority;

use crate::consumer::request::JOIN;
use crate::events::LAST_REBALANCE_BYTES;
use crate::group::Group;
use crate::heap::{Heap, sum};
use crate::record::{Generation, GenerationMember, Record};
use crate::request::{Committed, Join, OffsetCommit, Request};
use crate::shard::Shard;
use crate::share::request::Request as ShareRequest;

/// Any group: its entries in the shard, in the budget and in a listing, and the first node of its offsets.
const GROUP_BYTES: usize = 700;
/// A group that has had members.
const TYPED_BYTES: usize = 1200 + LAST_REBALANCE_BYTES;
/// The first nodes of the maps of a group that has members.
const ACTIVE_BYTES: usize = 2200;
/// A classic member with its timer, or a pending member id.
const MEMBER_BYTES: usize = 600;
const OFFSET_BYTES: usize = 200;
/// An offset of an open transaction, and the first nodes of a group's maps of those.
const PENDING_OFFSET_BYTES: usize = 900;
const PENDING_GROUP_BYTES: usize = 700;

/// The copies, trends, reports and metric series with which lag is measured.
const LAG_GROUP_BYTES: usize = 2000;
const LAG_TOPIC_BYTES: usize = 1200;
const LAG_OFFSET_BYTES: usize = 600;

impl<To> Shard<To> {
    /// Sets whether the estimates include the measuring of lag. Returns whether that has changed.
    pub fn set_lag_measured(&mut self, is_measured: bool) -> bool {
        std::mem::replace(&mut self.is_lag_measured, is_measured) != is_measured
    }

    /// Returns the ids of all groups.
    pub fn group_ids(&self) -> impl Iterator<Item = &GroupId> {
        let typed = self.groups.keys().chain(self.consumers.keys()).chain(self.shares.keys());
        typed.chain(self.streams.keys()).chain(self.simple_groups())
    }

    /// Returns the memory of a group, even of one that is about to be created. Visits all its members and offsets.
    pub fn bytes_of(&self, id: &GroupId) -> usize {
        let mut bytes = GROUP_BYTES + 5 * id.as_str().len() + self.lag_bytes(LAG_GROUP_BYTES, id, "");
        let mut previous = None;
        for ((topic, _), committed) in self.offsets.get(id).into_iter().flatten() {
            bytes += self.offset_bytes(id, topic, committed);
            if self.is_lag_measured && previous.replace(topic) != Some(topic) {
                bytes += self.lag_bytes(LAG_TOPIC_BYTES, id, topic.as_str());
            }
        }
        for (place, committed) in self.pending.all_commits(id) {
            bytes += pending_bytes(id, &place.0, committed);
            // The marker cannot be refused, so its growth counts already.
            if self.offsets.get(id).is_none_or(|offsets| !offsets.contains_key(place)) {
                let fixed = if previous.replace(&place.0) == Some(&place.0) { 0 } else { LAG_TOPIC_BYTES };
                bytes += self.lag_bytes(fixed + LAG_OFFSET_BYTES, id, place.0.as_str());
            }
        }
        bytes
            + usize::from(self.pending.has_group(id)) * PENDING_GROUP_BYTES
            + self.fixed_bytes(id)
            + self.groups.get(id).map_or(0, Group::heap_bytes)
            + self.consumers.get(id).map_or(0, |group| group.bytes(id))
            + self.shares.get(id).map_or(0, |group| group.stored.bytes(id))
            + self.streams.get(id).map_or(0, |group| group.bytes(id))
    }

    /// Returns the group that a request can make grow, and its priority. Other requests must never be refused for lack of memory.
    pub fn priority_of<'r>(&self, request: &'r Request) -> Option<(&'r GroupId, Priority)> {
        let (id, is_member) = match request {
            Request::OffsetCommit(commit) => return Some((&commit.who.group, self.priority_of_commit(commit))),
            Request::Join(join) => {
                let is_pending = self.groups.get(&join.group).is_some_and(|one| one.pending.contains_key(&join.member));
                (&join.group, !join.member.as_str().is_empty() && !is_pending)
            }
            Request::Sync(sync) => (&sync.who.group, true),
            Request::ConsumerHeartbeat(beat) if JOIN <= beat.epoch => (&beat.group, JOIN < beat.epoch),
            Request::StreamsHeartbeat(beat) if JOIN <= beat.epoch => (&beat.group, JOIN < beat.epoch),
            Request::Share { group, request } => match &**request {
                ShareRequest::Heartbeat(beat) if JOIN <= beat.epoch => (group, JOIN < beat.epoch),
                ShareRequest::AlterOffsets(_) => (group, false),
                _ => return None,
            },
            _ => return None,
        };
        // The first member of an idle group is an application that has restarted.
        let is_resuming = self.fixed_bytes(id) == TYPED_BYTES && self.offsets.contains_key(id);
        Some((id, self.priority(id, is_member || is_resuming)))
    }

    /// Returns the priority of the memory that a commit may need.
    pub fn priority_of_commit(&self, commit: &OffsetCommit) -> Priority {
        let mut places = commit.offsets.iter().map(|(one, _)| (one.topic.clone(), one.partition));
        let known = self.offsets.get(&commit.who.group);
        let is_upkeep =
            0 <= commit.who.generation || known.is_some_and(|known| places.all(|one| known.contains_key(&one)));
        self.priority(&commit.who.group, is_upkeep)
    }

    /// Returns the memory that a request adds without writing a record.
    pub fn growth_by_request(&self, request: &Request) -> usize {
        match request {
            Request::Join(join) if self.consumers.get(&join.group).is_none_or(|group| group.is_empty()) => {
                self.growth_by_join(join)
            }
            Request::StreamsHeartbeat(beat) => beat.report_growth(self.streams.get(&beat.group)),
            _ => 0,
        }
    }

    /// Returns the memory that a batch of one group's records adds.
    pub fn growth_by_records(&self, id: &GroupId, records: &[Record], is_transactional: bool) -> usize {
        let offsets = self.offsets.get(id);
        let mut new_topics = BTreeSet::new();
        let mut added = usize::from(is_transactional && !self.pending.has_group(id)) * PENDING_GROUP_BYTES;
        let mut freed = 0;
        if records.iter().any(|record| !matches!(record, Record::Offset { .. })) {
            added += TYPED_BYTES + ACTIVE_BYTES - self.fixed_bytes(id);
        }
        for record in records {
            let [old, new] = match record {
                Record::Offset { topic, partition, committed: Some(new), .. } => {
                    let old = offsets.and_then(|offsets| offsets.get(&(topic.clone(), *partition)));
                    if old.is_none() && !self.has_offsets_of(id, topic) && new_topics.insert(topic) {
                        added += self.lag_bytes(LAG_TOPIC_BYTES, id, topic.as_str());
                    }
                    added += usize::from(is_transactional) * pending_bytes(id, topic, Some(new));
                    // A shorter value frees nothing here, because a request can repeat it.
                    let old = old.map_or(0, |old| self.offset_bytes(id, topic, old));
                    [old, old.max(self.offset_bytes(id, topic, new))]
                }
                Record::Group { generation, .. } => {
                    [self.groups.get(id).and_then(|group| group.kept.as_deref()), generation.as_ref()]
                        .map(|one| 2 * sum(one))
                }
                Record::Consumer { change, .. } => {
                    self.consumers.get(id).unwrap_or(&Default::default()).bytes_around(id, change)
                }
                Record::Streams { change, .. } => {
                    self.streams.get(id).unwrap_or(&Default::default()).bytes_around(id, change)
                }
                Record::Share { change, .. } => {
                    self.shares.get(id).unwrap_or(&Default::default()).stored.bytes_around(id, change)
                }
                Record::Offset { committed: None, .. } | Record::Unknown { .. } => [0, 0],
            };
            freed += old;
            added += new;
        }
        added.saturating_sub(freed)
    }

    fn priority(&self, id: &GroupId, is_upkeep: bool) -> Priority {
        match (self.has_group(id), is_upkeep) {
            (false, _) => Priority::Creation,
            (true, false) => Priority::Growth,
            (true, true) => Priority::Upkeep,
        }
    }

    fn growth_by_join(&self, join: &Join) -> usize {
        let group = self.groups.get(&join.group);
        let is_pending = group.is_some_and(|group| group.pending.contains_key(&join.member));
        let known = group.filter(|_| !is_pending).and_then(|group| {
            let by_instance = join.instance.as_ref().and_then(|instance| group.instances.get(instance));
            group.members.get(by_instance.unwrap_or(&join.member))
        });
        if let Some(member) = known {
            return join.bytes().saturating_sub(member.bytes);
        }
        if !is_pending && !join.member.as_str().is_empty() {
            return 0; // the client must learn that its id is unknown
        }
        let id_bytes = join.instance.as_ref().unwrap_or(&join.client_id).len() + 1 + join.unique.len();
        let entry = if is_pending { 0 } else { MEMBER_BYTES + 3 * id_bytes };
        let is_same_type = group.is_some_and(|group| group.protocol_type.as_ref() == Some(&join.protocol_type));
        let protocol_type = if is_same_type { 0 } else { 3 * join.protocol_type.heap_bytes() };
        TYPED_BYTES + ACTIVE_BYTES - self.fixed_bytes(&join.group) + entry + protocol_type + join.bytes()
    }

    fn fixed_bytes(&self, id: &GroupId) -> usize {
        let is_active = self.groups.get(id).is_some_and(|group| !group.members.is_empty())
            || self.consumers.get(id).is_some_and(|group| !group.is_empty())
            || self.streams.get(id).is_some_and(|group| !group.is_empty())
            || self.shares.contains_key(id);
        usize::from(self.has_typed_group(id)) * TYPED_BYTES + usize::from(is_active) * ACTIVE_BYTES
    }

    fn has_offsets_of(&self, id: &GroupId, topic: &TopicName) -> bool {
        let places = (topic.clone(), PartitionIndex(i32::MIN))..=(topic.clone(), PartitionIndex(i32::MAX));
        self.offsets.get(id).is_some_and(|offsets| offsets.range(places).next().is_some())
    }

    fn offset_bytes(&self, id: &GroupId, topic: &TopicName, committed: &Committed) -> usize {
        let lag = self.lag_bytes(LAG_OFFSET_BYTES, id, topic.as_str());
        OFFSET_BYTES + topic.as_str().len() + committed.metadata.heap_bytes() + lag
    }

    /// Adds the labels of three series to a fixed cost. Returns 0 unless lag is measured.
    fn lag_bytes(&self, fixed: usize, id: &GroupId, topic: &str) -> usize {
        usize::from(self.is_lag_measured) * (fixed + 3 * (id.as_str().len() + topic.len()))
    }
}

fn pending_bytes(id: &GroupId, topic: &TopicName, committed: Option<&Committed>) -> usize {
    PENDING_OFFSET_BYTES + id.as_str().len() + topic.as_str().len() + sum(committed.map(|one| &one.metadata))
}

impl<To> Heap for Group<To> {
    fn heap_bytes(&self) -> usize {
        let ids = self.members.keys().chain(self.pending.keys()).map(|id| MEMBER_BYTES + 3 * id.as_str().len());
        let members = self.members.values().map(|member| member.bytes + member.assignment.len());
        let stored = sum(self.kept.as_deref());
        // The next coordinator restores the stored members, even those that have left since.
        3 * sum(&self.protocol_type) + sum(&self.protocol) + stored + stored.max(ids.chain(members).sum())
    }
}

impl Heap for Generation {
    fn heap_bytes(&self) -> usize {
        sum(&self.members) + self.members.len() * sum(&self.protocol)
    }
}

impl Heap for GenerationMember {
    fn heap_bytes(&self) -> usize {
        let names = self.member.as_str().len() + sum(&self.instance) + sum([&self.client_id, &self.client_host]);
        2 * size_of::<Self>() + names + self.subscription.len() + self.assignment.len()
    }
}
