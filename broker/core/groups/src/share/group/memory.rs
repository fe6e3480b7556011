//! Estimates the memory of a share group.

use std::sync::Arc;

use ottla_vocabulary::GroupId;

use super::Stored;
use crate::consumer::change::Partitions;
use crate::heap::{Heap, entries, replaced, sum};
use crate::share::change::{Change, Current, Inventory, Profile};

/// The state of a partition in a share coordinator, without the group id.
const STATE_BYTES: usize = 224;

/// Share coordinators know no principals, and have about a tenth of the memory of groups. With this weight on their state,
/// the heaviest principal is refused here before it fills them. It also covers the measuring of lag.
const STATE_WEIGHT: usize = 12;

impl Stored {
    pub(crate) fn bytes(&self, id: &GroupId) -> usize {
        let members = entries(id, &self.members) + entries(id, &self.targets) + entries(id, &self.currents);
        members + inventory_bytes(id, self.inventory.as_deref())
    }

    /// Returns the memory of a change's key before and after the change.
    pub(crate) fn bytes_around(&self, id: &GroupId, change: &Change) -> [usize; 2] {
        match change {
            Change::Target(member, new) => replaced(id, &self.targets, member, new.as_ref()),
            Change::Current(member, new) => replaced(id, &self.currents, member, new.as_ref()),
            Change::Member(member, new) => replaced(id, &self.members, member, new.as_ref()),
            Change::Inventory(new) => [&self.inventory, new].map(|one| inventory_bytes(id, one.as_deref())),
            Change::Epoch(_) | Change::TargetEpoch(_) => [0, 0],
        }
    }
}

fn inventory_bytes(id: &GroupId, inventory: Option<&Inventory>) -> usize {
    let partitions = inventory.map_or(0, |one| one.initialized.union(&one.initializing).count() + one.deleting.len());
    partitions * STATE_WEIGHT * (STATE_BYTES + id.as_str().len())
}

impl Heap for Arc<Profile> {
    fn heap_bytes(&self) -> usize {
        size_of::<Profile>() + sum([&self.client_id, &self.client_host]) + sum(&self.rack) + self.topics.heap_bytes()
    }
}

impl Heap for Arc<Partitions> {
    fn heap_bytes(&self) -> usize {
        Partitions::heap_bytes(self)
    }
}

impl Heap for Current {
    fn heap_bytes(&self) -> usize {
        self.assigned.heap_bytes()
    }
}
