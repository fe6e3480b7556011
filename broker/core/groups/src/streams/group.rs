//! One streams group: its persistent state, indexes over that state, and the coordinator's transient state.

mod memory;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use ottla_vocabulary::{Instant, MemberId, Offset, Timestamp};
use twox_hash::XxHash3_64;

use super::State;
use super::change::{Change, Current, GroupEpoch, MemberState, Profile, TargetEpoch, TaskId, Tasks};
use super::layout::Layout;
use super::request::JOIN;
use super::session::Session;
use super::topology::Topology;
use crate::consumer::put;
use crate::roster::Roster;

/// The epoch of a group before its first record. Member epoch 0 means "joining", so no assignment can have it.
static FIRST: GroupEpoch =
    GroupEpoch { epoch: 1, topics_hash: 0, validated_topology: -1, configs: BTreeMap::new(), descriptions: (-1, -1) };

static NO_TASKS: Tasks = Tasks::new();

/// The progress of a member that has not been reconciled yet.
static JOINING: Current = Current {
    epoch: JOIN,
    previous_epoch: JOIN,
    state: MemberState::Stable,
    assigned: Tasks::new(),
    revoking: Tasks::new(),
    active_since: BTreeMap::new(),
};

/// A streams group. Each key is stored independently, so a compacted log can be replayed in spite of its gaps.
#[derive(Debug, Default)]
pub(crate) struct StreamsGroup {
    epoch: Option<GroupEpoch>,
    topology: Option<Arc<Topology>>,
    target_epoch: Option<TargetEpoch>,
    pub(crate) members: Roster<Profile>,
    targets: BTreeMap<MemberId, Tasks>,
    currents: BTreeMap<MemberId, Current>,

    /// The members that have or are revoking each task, in any role.
    holders: BTreeMap<TaskId, BTreeSet<MemberId>>,
    /// The exclusive or of the members' endpoint hashes.
    endpoints_hash: u64,

    pub(super) notes: Notes,
}

/// The state that is not persisted. The next coordinator starts without it.
#[derive(Debug, Default)]
pub(super) struct Notes {
    pub(super) sessions: BTreeMap<MemberId, Session>,
    /// When the last record was written.
    pub(super) changed_at: Option<Instant>,
    /// The end of the initial rebalance delay.
    pub(super) delayed_until: Option<Instant>,
    /// The layout, and the end of the metadata image for which it was computed.
    pub(super) layout: Option<(Arc<Layout>, Offset)>,
    /// The member that asked the application to shut down. The request holds until all members have left.
    pub(super) shutdown_by: Option<MemberId>,
}

impl StreamsGroup {
    /// Applies a change and returns the change that undoes it.
    pub(super) fn apply(&mut self, change: Change) -> Change {
        use std::mem::replace;

        match change {
            Change::Epoch(new) => Change::Epoch(replace(&mut self.epoch, new)),
            Change::Topology(new) => Change::Topology(replace(&mut self.topology, new)),
            Change::TargetEpoch(new) => Change::TargetEpoch(replace(&mut self.target_epoch, new)),
            Change::Target(id, new) => Change::Target(id.clone(), put(&mut self.targets, id, new)),
            Change::Member(id, new) => {
                self.index(&id, false);
                let old = put(&mut self.members.profiles, id.clone(), new);
                self.index(&id, true);
                Change::Member(id, old)
            }
            Change::Current(id, new) => {
                self.index(&id, false);
                let old = put(&mut self.currents, id.clone(), new);
                self.index(&id, true);
                Change::Current(id, old)
            }
        }
    }

    /// Adds a member to the indexes, or removes it from them.
    fn index(&mut self, id: &MemberId, is_added: bool) {
        self.endpoints_hash ^= self.endpoint_hash(id);
        match self.members.profiles.get(id).and_then(|profile| profile.instance.as_ref()) {
            Some(instance) if is_added => drop(self.members.instances.insert(instance.clone(), id.clone())),
            Some(instance) if self.members.instances.get(instance) == Some(id) => {
                self.members.instances.remove(instance);
            }
            _ => {}
        }
        for task in self.currents.get(id).into_iter().flat_map(|one| one.assigned.keys().chain(one.revoking.keys())) {
            if is_added {
                self.holders.entry(task.clone()).or_default().insert(id.clone());
            } else if self.holders.get_mut(task).is_some_and(|holders| holders.remove(id) && holders.is_empty()) {
                self.holders.remove(task);
            }
        }
    }

    /// Hashes a member's endpoint and tasks. Returns 0 if it has no endpoint.
    fn endpoint_hash(&self, id: &MemberId) -> u64 {
        let Some(endpoint) = self.members.get(id).and_then(|profile| profile.endpoint.as_ref()) else { return 0 };
        let mut bytes = format!("{id} {}:{}", endpoint.host, endpoint.port).into_bytes();
        for ((subtopology, index), role) in &self.current(id).assigned {
            bytes.extend([*role as u8].into_iter().chain(subtopology.bytes()).chain(index.to_be_bytes()));
        }
        XxHash3_64::oneshot(&bytes)
    }

    /// Returns the epoch of the endpoint information. Members only echo it, so it can be a hash, which stays valid when
    /// the coordinator moves. A counter would start again, and could repeat the value of outdated information.
    pub(super) fn endpoints_epoch(&self) -> i32 {
        match self.endpoints_hash {
            0 => 0,
            hash => ((hash.cast_signed() ^ self.epoch().topics_hash) as i32 & i32::MAX).max(1),
        }
    }

    /// Returns whether no record of the group is left.
    pub(super) fn is_blank(&self) -> bool {
        let has_head = self.epoch.is_some() || self.target_epoch.is_some() || self.topology.is_some();
        !has_head && self.is_empty() && self.targets.is_empty() && self.currents.is_empty()
    }

    /// Returns the tombstones that delete the group, in the order that Kafka's replay requires.
    pub(crate) fn tombstones(&self) -> impl Iterator<Item = Change> {
        let currents = self.currents.keys().map(|id| Change::Current(id.clone(), None));
        let targets = self.targets.keys().map(|id| Change::Target(id.clone(), None));
        let members = self.members.ids().map(|id| Change::Member(id.clone(), None));
        let assignment = currents.chain(targets).chain([Change::TargetEpoch(None)]);
        assignment.chain(members).chain([Change::Epoch(None), Change::Topology(None)])
    }

    /// Returns the current value of each key.
    pub(crate) fn live_changes(&self) -> impl Iterator<Item = Change> {
        let heads = [
            self.epoch.clone().map(|epoch| Change::Epoch(Some(epoch))),
            self.topology.clone().map(|topology| Change::Topology(Some(topology))),
            self.target_epoch.map(|epoch| Change::TargetEpoch(Some(epoch))),
        ];
        let members = self.members.profiles.iter().map(|(id, one)| Change::Member(id.clone(), Some(one.clone())));
        let targets = self.targets.iter().map(|(id, one)| Change::Target(id.clone(), Some(one.clone())));
        let currents = self.currents.iter().map(|(id, one)| Change::Current(id.clone(), Some(one.clone())));
        heads.into_iter().flatten().chain(members).chain(targets).chain(currents)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.members.profiles.is_empty()
    }

    pub(crate) fn state(&self) -> State {
        if self.is_empty() {
            State::Empty
        } else if self.topology().is_none_or(|topology| topology.epoch != self.epoch().validated_topology) {
            State::NotReady
        } else if self.needs_target() {
            State::Assigning
        } else if self.members.ids().all(|id| self.is_reconciled(id)) {
            State::Stable
        } else {
            State::Reconciling
        }
    }

    pub(super) fn epoch(&self) -> &GroupEpoch {
        self.epoch.as_ref().unwrap_or(&FIRST)
    }

    pub(crate) fn target_epoch(&self) -> TargetEpoch {
        self.target_epoch.unwrap_or(TargetEpoch { epoch: FIRST.epoch, at: Timestamp(0) })
    }

    pub(super) fn needs_target(&self) -> bool {
        self.target_epoch().epoch < self.epoch().epoch
    }

    pub(crate) fn topology(&self) -> Option<&Arc<Topology>> {
        self.topology.as_ref()
    }

    /// Returns the topics of which a task reads one partition each.
    pub(super) fn inputs_of(&self, task: &TaskId) -> impl Iterator<Item = &str> {
        self.topology.iter().flat_map(|topology| topology.inputs_of(&task.0))
    }

    pub(super) fn target(&self, id: &MemberId) -> &Tasks {
        self.targets.get(id).unwrap_or(&NO_TASKS)
    }

    pub(super) fn current(&self, id: &MemberId) -> &Current {
        self.currents.get(id).unwrap_or(&JOINING)
    }

    pub(super) fn is_reconciled(&self, id: &MemberId) -> bool {
        let current = self.current(id);
        current.state == MemberState::Stable && current.epoch == self.target_epoch().epoch
    }

    pub(super) fn holders(&self, task: &TaskId) -> impl Iterator<Item = &MemberId> {
        self.holders.get(task).into_iter().flatten()
    }
}
