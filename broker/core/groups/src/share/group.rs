//! The state of a share group.
//!
//! Each key of the log has its own entry, and no record depends on another. Replay therefore gives the same result
//! whichever obsolete records compaction has removed.

mod memory;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use ottla_vocabulary::{Instant, MemberId, Offset, Timestamp};

use super::change::{Change, Current, Inventory, Profile};
use super::request::Description;
use crate::consumer::change::{GroupEpoch, Partitions, TargetEpoch};
use crate::consumer::put;
use crate::timers::TimerId;

/// The group epoch and the assignment epoch of a new group, as in Kafka.
const FIRST_EPOCH: i32 = 1;

#[derive(Debug, Default)]
pub(crate) struct ShareGroup {
    pub(crate) stored: Stored,
    pub(super) notes: Notes,
    /// The timer that ends each member's session.
    pub(super) sessions: BTreeMap<MemberId, TimerId>,
}

/// The persistent state. Large values are shared, so that a draft is cheap.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Stored {
    epoch: Option<GroupEpoch>,
    target_epoch: Option<TargetEpoch>,
    inventory: Option<Arc<Inventory>>,
    pub(super) members: BTreeMap<MemberId, Arc<Profile>>,
    pub(super) targets: BTreeMap<MemberId, Arc<Partitions>>,
    currents: BTreeMap<MemberId, Current>,
}

/// The state that is local to this coordinator.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Notes {
    pub(super) changed_at: Option<Instant>,
    /// The end of a metadata image with which all subscribed partitions were initialized and had a target.
    pub(super) settled_with: Option<Offset>,
    /// The deadline of the running job.
    pub(super) job: Option<Instant>,
    /// When to look for lost state next.
    pub(super) restore_at: Option<Instant>,
}

impl Stored {
    pub(super) fn apply(&mut self, change: Change) {
        match change {
            Change::Epoch(value) => self.epoch = value,
            Change::TargetEpoch(value) => self.target_epoch = value,
            Change::Inventory(value) => self.inventory = value,
            Change::Member(member, value) => drop(put(&mut self.members, member, value)),
            Change::Target(member, value) => drop(put(&mut self.targets, member, value)),
            Change::Current(member, value) => drop(put(&mut self.currents, member, value)),
        }
    }

    /// Returns the changes that build this state.
    pub(crate) fn live_changes(&self) -> impl Iterator<Item = Change> {
        let members = self.members.iter().map(|(id, one)| Change::Member(id.clone(), Some(Arc::clone(one))));
        let targets = self.targets.iter().map(|(id, one)| Change::Target(id.clone(), Some(Arc::clone(one))));
        let currents = self.currents.iter().map(|(id, one)| Change::Current(id.clone(), Some(one.clone())));
        let own = [
            Change::Epoch(self.epoch),
            Change::TargetEpoch(self.target_epoch),
            Change::Inventory(self.inventory.clone()),
        ];
        own.into_iter().chain(members).chain(targets).chain(currents)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.members.is_empty()
    }

    /// Returns Kafka's name of the state.
    pub(crate) fn state(&self) -> &'static str {
        if self.is_empty() { "Empty" } else { "Stable" }
    }

    pub(super) fn epoch(&self) -> GroupEpoch {
        self.epoch.unwrap_or(GroupEpoch { epoch: FIRST_EPOCH, topics_hash: 0 })
    }

    pub(super) fn target_epoch(&self) -> TargetEpoch {
        self.target_epoch.unwrap_or(TargetEpoch { epoch: FIRST_EPOCH, at: Timestamp(0) })
    }

    pub(super) fn needs_target(&self) -> bool {
        self.target_epoch().epoch < self.epoch().epoch
    }

    /// Returns the number of members, and the partitions that any of them reads.
    pub(crate) fn assignment(&self) -> (usize, Partitions) {
        (self.members.len(), self.currents.values().flat_map(|current| current.assigned.iter().copied()).collect())
    }

    pub(crate) fn inventory(&self) -> Arc<Inventory> {
        self.inventory.clone().unwrap_or_default()
    }

    pub(super) fn current(&self, member: &MemberId) -> Current {
        self.currents.get(member).cloned().unwrap_or_default()
    }

    pub(crate) fn subscribed_topics(&self) -> BTreeSet<&str> {
        self.members.values().flat_map(|profile| &profile.topics).map(String::as_str).collect()
    }

    pub(super) fn describe(&self) -> Description {
        Description {
            state: self.state(),
            epoch: self.epoch().epoch,
            target_epoch: self.target_epoch().epoch,
            members: self.members.iter().map(|(id, one)| (id.clone(), Arc::clone(one), self.current(id))).collect(),
        }
    }
}
