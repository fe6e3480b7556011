//! Estimates the memory of a streams group.

use std::collections::BTreeMap;
use std::sync::Arc;

use ottla_vocabulary::GroupId;

use super::StreamsGroup;
use crate::heap::{Heap, entries, replaced, sum, tree};
use crate::streams::change::{Change, Current, Profile, TaskId};
use crate::streams::request::Heartbeat;
use crate::streams::topology::{Subtopology, Topology};

/// A task in the index of holders.
const HOLDER_BYTES: usize = 320;

/// The memory of a topology and its layout, as a multiple of the size of its record.
const TOPOLOGY_WEIGHT: usize = 8;

impl StreamsGroup {
    pub(crate) fn bytes(&self, id: &GroupId) -> usize {
        let members = entries(id, &self.members.profiles) + entries(id, &self.targets) + entries(id, &self.currents);
        let reports = self.notes.sessions.values().flat_map(|one| [&*one.report.offsets, &*one.report.end_offsets]);
        members + sum(reports) + sum(&self.topology)
    }

    /// Returns the memory of a change's key before and after the change.
    pub(crate) fn bytes_around(&self, id: &GroupId, change: &Change) -> [usize; 2] {
        match change {
            Change::Target(member, new) => replaced(id, &self.targets, member, new.as_ref()),
            Change::Current(member, new) => replaced(id, &self.currents, member, new.as_ref()),
            Change::Member(member, new) => replaced(id, &self.members.profiles, member, new.as_ref()),
            Change::Topology(new) => [sum(&self.topology), sum(new)],
            Change::Epoch(_) | Change::TargetEpoch(_) => [0, 0],
        }
    }
}

impl Heartbeat {
    /// Returns the memory that its task offsets add to the member's session.
    pub(crate) fn report_growth(&self, group: Option<&StreamsGroup>) -> usize {
        let known = group.and_then(|group| group.notes.sessions.get(&self.member)).map(|session| &session.report);
        sum(&self.offsets).saturating_sub(sum(known.map(|report| &*report.offsets)))
            + sum(&self.end_offsets).saturating_sub(sum(known.map(|report| &*report.end_offsets)))
    }
}

impl Heap for Arc<Topology> {
    fn heap_bytes(&self) -> usize {
        2 * tree::<Subtopology>(self.subtopologies.len()) + TOPOLOGY_WEIGHT * self.bytes()
    }
}

impl Heap for Box<Profile> {
    fn heap_bytes(&self) -> usize {
        let names =
            sum([&self.client_id, &self.client_host, &self.process]) + sum(&self.rack) + 2 * sum(&self.instance);
        size_of::<Profile>() + names + sum(self.endpoint.as_ref().map(|one| &one.host)) + self.tags.heap_bytes()
    }
}

impl<T> Heap for BTreeMap<TaskId, T> {
    fn heap_bytes(&self) -> usize {
        tree::<(TaskId, T)>(self.len()) + self.keys().map(|(subtopology, _)| subtopology.len()).sum::<usize>()
    }
}

impl Heap for Current {
    fn heap_bytes(&self) -> usize {
        // Each task is also in `active_since`, and in the member's report.
        3 * sum([&self.assigned, &self.revoking]) + HOLDER_BYTES * (self.assigned.len() + self.revoking.len())
    }
}
