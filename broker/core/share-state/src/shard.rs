//! The share partitions of one partition of `__share_group_state`: decides requests, and replays records.
//!
//! The topic is not compacted, because updates build on each other. Instead, its start is moved up to the oldest
//! snapshot that is still needed, and idle share partitions get new snapshots so that they do not hold it back.

use std::cmp::Ordering;
use std::collections::BTreeMap;

use ottla_replicated::{Decision, Machine};
use ottla_vocabulary::{LeaderEpoch, Offset, Timestamp, TopicId};
use ottla_wire::ErrorCode;

use crate::merge::merge;
use crate::record::{Change, Record, Snapshot};
use crate::request::{Refusal, Reply, Request};
use crate::state::{ShareKey, ShareState};

/// An estimate of a share partition's memory, without its group id and its batches.
const ENTRY_BYTES: usize = 224;

/// The settings of a [`Shard`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Settings {
    /// `share.coordinator.snapshot.update.records.per.snapshot`.
    pub updates_per_snapshot: u32,
    /// The memory above which no further share partition is initialized.
    pub bytes_max: usize,
}

/// The state that one partition of `__share_group_state` describes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Shard {
    settings: Settings,
    entries: BTreeMap<ShareKey, Entry>,
    bytes: usize,
    /// The memory of the batches of all entries. The leaders of the partitions bound it.
    batch_bytes: usize,
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct Entry {
    /// The last snapshot, merged with the updates after it.
    current: Snapshot,
    snapshot_offset: Offset,
    updates: u32,
}

impl Shard {
    /// Creates an empty shard.
    pub fn new(settings: Settings) -> Shard {
        Shard { settings, entries: BTreeMap::new(), bytes: 0, batch_bytes: 0 }
    }

    /// Returns the number of share partitions.
    pub fn count(&self) -> usize {
        self.entries.len()
    }

    /// Returns an estimate of the memory.
    pub fn bytes(&self) -> usize {
        self.bytes + self.batch_bytes
    }

    /// Changes [`Settings::bytes_max`].
    pub fn set_bytes_max(&mut self, bytes: usize) {
        self.settings.bytes_max = bytes;
    }

    /// Decides a request. `log_epoch` is the leader epoch of the key's partition, if the cluster has that partition.
    pub fn decide(
        &self,
        now: Timestamp,
        key: &ShareKey,
        log_epoch: Option<LeaderEpoch>,
        request: &Request,
    ) -> Decision<Record, Reply> {
        if let Err(refusal) = self.check(key, log_epoch.is_some(), request) {
            return Decision::reply(Err(refusal));
        }
        let entry = self.entries.get(key);
        let stored = entry.map(|entry| &entry.current.state);
        let change = match (request, entry) {
            (&Request::Initialize { state_epoch, start_offset }, _) => {
                let log_epoch = log_epoch.unwrap_or(LeaderEpoch::NONE);
                decide_initialize(now, entry, ShareState { state_epoch, start_offset, log_epoch, ..ShareState::UNSET })
            }
            (Request::Read(leader_epoch), Some(entry))
                if entry.is_unread() || entry.current.state.leader_epoch < *leader_epoch =>
            {
                let fence = ShareState { leader_epoch: *leader_epoch, batches: Vec::new(), ..entry.current.state };
                Some(self.decide_write(now, entry, &fence))
            }
            (Request::Write(written), Some(entry)) => Some(self.decide_write(now, entry, written)),
            // A delayed copy finds its own log epoch, and changes nothing.
            (Request::Rewind(state), Some(entry)) if entry.current.state.log_epoch < state.log_epoch => {
                Some(entry.replaced(now, state.clone()))
            }
            (Request::Delete, Some(_)) => Some(Change::Tombstone),
            _ => None,
        };
        let reply = match (request, stored) {
            (Request::Read(_), Some(stored)) => stored.clone(),
            (Request::Summarize, Some(stored)) => ShareState { batches: Vec::new(), ..*stored },
            _ => ShareState::UNSET,
        };
        Decision::new(change.into_iter().map(|change| Record { key: key.clone(), change }).collect(), Ok(reply))
    }

    /// Returns tombstones for the share partitions of topics that no longer exist.
    pub fn decide_cleanup(&self, exists: impl Fn(TopicId) -> bool) -> Vec<Record> {
        let orphans = self.entries.keys().filter(|key| !exists(key.topic_id));
        orphans.map(|key| Record { key: key.clone(), change: Change::Tombstone }).collect()
    }

    /// Returns new snapshots of the share partitions whose last one lies before `cold_before`. Returns none if the
    /// needed part of the log, which ends at `end`, has only current snapshots: an idle shard writes nothing.
    pub fn decide_cold_snapshots(&self, now: Timestamp, cold_before: Offset, end: Offset) -> Vec<Record> {
        if end.0 - self.first_needed().unwrap_or(end).0 <= self.entries.len() as i64 {
            return Vec::new();
        }
        let renew = |(key, entry): (&ShareKey, &Entry)| {
            let snapshot = Snapshot { epoch: entry.next_epoch(), written: now, ..entry.current.clone() };
            Record { key: key.clone(), change: Change::Snapshot(snapshot) }
        };
        self.entries.iter().filter(|(_, entry)| entry.snapshot_offset < cold_before).map(renew).collect()
    }

    /// Returns the offset of the first record that a replay needs, if it needs any.
    pub fn first_needed(&self) -> Option<Offset> {
        self.entries.values().map(|entry| entry.snapshot_offset).min()
    }

    /// Applies Kafka's checks in Kafka's order, and then the memory limit.
    fn check(&self, key: &ShareKey, exists: bool, request: &Request) -> Result<(), Refusal> {
        let (leader_epoch, state_epoch) = match request {
            Request::Initialize { state_epoch, .. } => (None, Some(*state_epoch)),
            Request::Read(leader_epoch) => (Some(leader_epoch.0), None),
            Request::Write(state) | Request::Rewind(state) => (Some(state.leader_epoch.0), Some(state.state_epoch)),
            Request::Delete | Request::Summarize => (None, None),
        };
        let is_below = |epoch: Option<i32>, bound| epoch.is_some_and(|epoch| epoch < bound);
        let invalid = |message| Refusal { code: ErrorCode::InvalidRequest, message };
        Err(match (self.entries.get(key).map(|entry| &entry.current.state), request) {
            _ if key.partition.0 < 0 => invalid("The partition id cannot be a negative number."),
            _ if is_below(leader_epoch, 0) => invalid("The leader epoch cannot be a negative number."),
            _ if is_below(state_epoch, 0) => invalid("The state epoch cannot be a negative number."),
            (None, Request::Read(_)) => invalid("Read operation on uninitialized share partition not allowed."),
            (None, Request::Write(_) | Request::Rewind(_)) => {
                invalid("Write operation on uninitialized share partition not allowed.")
            }
            (Some(stored), _) if is_below(leader_epoch, stored.leader_epoch.0) => ErrorCode::FencedLeaderEpoch.into(),
            (Some(stored), _) if is_below(state_epoch, stored.state_epoch) => ErrorCode::FencedStateEpoch.into(),
            // The writer has read the state of a deleted group with the same name. Kafka accepts such a write.
            (Some(stored), Request::Write(written) | Request::Rewind(written))
                if stored.state_epoch < written.state_epoch || self.entries[key].is_unread() =>
            {
                ErrorCode::FencedStateEpoch.into()
            }
            // The request is a delayed copy, or comes from a new group with the same name, which must raise its epoch.
            (Some(stored), &Request::Initialize { state_epoch, start_offset })
                if start_offset != Offset::NONE
                    && self.entries[key].was_initialized_by(state_epoch, start_offset)
                    && stored.end() != start_offset =>
            {
                ErrorCode::FencedStateEpoch.into()
            }
            _ if !exists => ErrorCode::UnknownTopicOrPartition.into(),
            (None, Request::Initialize { .. }) if self.settings.bytes_max < self.bytes + bytes_of(key) => Refusal {
                code: ErrorCode::PolicyViolation,
                message: "The share coordinator has no room for another share partition. Delete unused share groups.",
            },
            _ => return Ok(()),
        })
    }

    /// A write may have been overtaken, so neither the start offset nor its count of finished records goes back.
    fn decide_write(&self, now: Timestamp, entry: &Entry, written: &ShareState) -> Change {
        let stored = &entry.current.state;
        let start_offset = written.start_offset.max(stored.start_offset);
        let delivery_complete_count = match written.start_offset.cmp(&stored.start_offset) {
            Ordering::Less => stored.delivery_complete_count,
            Ordering::Equal => stored.delivery_complete_count.max(written.delivery_complete_count),
            Ordering::Greater => written.delivery_complete_count,
        };
        let is_known = written.log_epoch != LeaderEpoch::NONE;
        let log_epoch = if is_known { written.log_epoch.max(stored.log_epoch) } else { LeaderEpoch::NONE };
        let on_top_of = |old| {
            let batches = merge(old, &written.batches, start_offset);
            ShareState { log_epoch, start_offset, delivery_complete_count, batches, ..*written }
        };
        if entry.updates < self.settings.updates_per_snapshot {
            let state = ShareState { state_epoch: 0, ..on_top_of(&[]) };
            return Change::Update { snapshot_epoch: entry.current.epoch, state };
        }
        entry.replaced(now, on_top_of(&stored.batches))
    }
}

fn decide_initialize(now: Timestamp, entry: Option<&Entry>, state: ShareState) -> Option<Change> {
    // A delayed copy of a request must not make records return, or make the leader choose a later start.
    if entry.is_some_and(|entry| entry.was_initialized_by(state.state_epoch, state.start_offset)) {
        return None;
    }
    let (epoch, initial_offset) = (entry.map_or(0, Entry::next_epoch), state.start_offset);
    let state = ShareState { delivery_complete_count: if initial_offset == Offset::NONE { -1 } else { 0 }, ..state };
    Some(Change::Snapshot(Snapshot { epoch, state, initial_offset, created: now, written: now }))
}

fn bytes_of(key: &ShareKey) -> usize {
    ENTRY_BYTES + key.group.as_str().len()
}

impl Entry {
    /// Returns whether it has only its first record. A leader's read always adds a second one.
    fn is_unread(&self) -> bool {
        self.current.epoch == 0 && self.updates == 0
    }

    /// Returns whether an initialization repeats the one that created this state.
    fn was_initialized_by(&self, state_epoch: i32, start_offset: Offset) -> bool {
        self.current.state.state_epoch == state_epoch
            && [Offset::NONE, self.current.initial_offset].contains(&start_offset)
    }

    /// Returns the next snapshot, with another state.
    fn replaced(&self, now: Timestamp, state: ShareState) -> Change {
        let (epoch, initial_offset) = (self.next_epoch(), self.current.initial_offset);
        Change::Snapshot(Snapshot { epoch, state, initial_offset, created: now, written: now })
    }

    fn next_epoch(&self) -> i32 {
        self.current.epoch.wrapping_add(1)
    }

    fn update(&mut self, update: &ShareState) {
        let state = &mut self.current.state;
        if update.start_offset != Offset::NONE {
            state.start_offset = update.start_offset;
        }
        if update.leader_epoch != LeaderEpoch::NONE {
            state.leader_epoch = update.leader_epoch;
        }
        (state.log_epoch, state.delivery_complete_count) = (update.log_epoch, update.delivery_complete_count);
        state.batches = merge(&state.batches, &update.batches, state.start_offset);
        self.updates += 1;
    }
}

impl Machine for Shard {
    type Record<'a> = Record;
    type Refusal = core::convert::Infallible;

    fn replay(&mut self, offset: Offset, Record { key, change }: &Record) -> Result<(), Self::Refusal> {
        let batch_bytes = |entry: &Entry| size_of_val(entry.current.state.batches.as_slice());
        self.batch_bytes -= self.entries.get(key).map_or(0, batch_bytes);
        match change {
            Change::Snapshot(snapshot) => {
                let entry = Entry { current: snapshot.clone(), snapshot_offset: offset, updates: 0 };
                if self.entries.insert(key.clone(), entry).is_none() {
                    self.bytes += bytes_of(key);
                }
            }
            // If the update's snapshot was pruned, a later snapshot or a tombstone follows.
            Change::Update { state, .. } => self.entries.get_mut(key).into_iter().for_each(|entry| entry.update(state)),
            Change::Tombstone => self.bytes -= self.entries.remove(key).map_or(0, |_| bytes_of(key)),
        }
        self.batch_bytes += self.entries.get(key).map_or(0, batch_bytes);
        Ok(())
    }
}
