//! The rules that no move breaks, whatever it gains.
//!
//! - A broker has at most one replica of a partition.
//! - A replica never moves to a rack that has more of the partition's other replicas than the rack that it leaves.
//! - The target is up, active and below its replica limit.
//! - An optional move does not crowd its target with one topic.
//! - The target directory is active, and stays within its limit even if nothing leaves it.

use super::{Model, Slot};
use crate::DirectoryState;

impl Model<'_> {
    /// Returns the replica that results from an optional move, or `None` if the move is not legal.
    #[inline]
    pub(crate) fn optional_move(&self, part: usize, index: usize, to: usize) -> Option<Slot> {
        let from = self.slots(part)[index].node();
        let is_free = self.parts[part].is_free;
        // A copy that the plan makes anyway may go elsewhere at no cost.
        if !self.keeps_racks(part, index, to) || (!is_free && self.home(part, from).is_some()) {
            return None;
        }
        match self.home(part, to) {
            _ if self.stays_crowded(part, index, to) => None,
            Some(home) => {
                let (node, disk) = (&self.nodes[to], &self.disks[home.disk()]);
                let is_open = node.is_member && node.is_up && disk.keeps() && !disk.is_closed;
                (is_free && is_open && self.is_in_sync(part, home) == Some(true)).then_some(home)
            }
            None if self.topic_room(part, to).is_some_and(|room| room <= 0) => None,
            None if self.nodes[from].is_up => self.new_slot(part, to, self.request.limits.disk_full_percent),
            None => None,
        }
    }

    /// Returns whether one replica can move to a broker that has none, without crowding a rack more than before.
    #[inline]
    pub(crate) fn keeps_racks(&self, part: usize, index: usize, to: usize) -> bool {
        let slots = self.slots(part);
        let (source, target) = (self.nodes[slots[index].node()].rack, self.nodes[to].rack);
        let mut surplus = 0;
        for (position, slot) in slots.iter().enumerate() {
            if slot.node() == to {
                return false;
            }
            let rack = self.nodes[slot.node()].rack;
            if position != index {
                surplus += i32::from(rack == target) - i32::from(rack == source);
            }
        }
        surplus <= 0
    }

    /// Returns whether a replica would arrive in a rack that has too many. The copy would have to be made again.
    #[inline]
    fn stays_crowded(&self, part: usize, index: usize, to: usize) -> bool {
        let slots = self.slots(part);
        let others = self.count_in_rack(slots, to) - self.count_in_rack(&slots[index..=index], to);
        let is_reversal = || self.home(part, to).is_some() && others < self.count_in_rack(self.homes(part), to);
        0 < others && self.rack_level(slots.len()) <= others && !is_reversal()
    }

    /// Returns the fewest replicas that the fullest rack must have, for a replication factor.
    pub(crate) fn rack_level(&self, factor: usize) -> usize {
        self.rack_room.iter().position(|room| factor <= *room).unwrap_or(factor)
    }

    /// Returns how many of these replicas are in the rack of a broker.
    pub(crate) fn count_in_rack(&self, slots: &[Slot], node: usize) -> usize {
        slots.iter().filter(|slot| self.nodes[slot.node()].rack == self.nodes[node].rack).count()
    }

    /// Returns a new replica on a broker, if the broker takes it and a directory stays within `percent`.
    #[inline]
    pub(crate) fn new_slot(&self, part: usize, node: usize, percent: u32) -> Option<Slot> {
        let target = &self.nodes[node];
        if !target.takes || self.request.limits.replicas_per_broker <= target.peak_count {
            return None;
        }
        let bytes = self.parts[part].bytes();
        self.choose_disk(node, bytes, percent).map(|disk| Slot::new(node, disk, bytes))
    }

    /// Returns the least used directory of a broker that can take this many bytes.
    #[inline]
    pub(crate) fn choose_disk(&self, node: usize, bytes: u64, percent: u32) -> Option<usize> {
        let usage = |disk: usize| {
            let disk = &self.disks[disk];
            // The 1 breaks the tie between empty directories of different sizes.
            (disk.peak + bytes + 1) as f64 / disk.total.unwrap_or(1) as f64
        };
        let fitting = self.nodes[node].disks.clone().filter(|disk| self.has_room(*disk, bytes, percent));
        fitting.min_by(|a, b| usage(*a).total_cmp(&usage(*b)))
    }

    /// Returns whether a directory takes replicas and stays within `percent` with this many more bytes.
    #[inline]
    pub(crate) fn has_room(&self, disk: usize, bytes: u64, percent: u32) -> bool {
        let disk = &self.disks[disk];
        let fits = |total: u64| u128::from(disk.peak + bytes) * 100 <= u128::from(total) * u128::from(percent);
        disk.state == DirectoryState::Active && !disk.is_closed && disk.total.is_none_or(fits)
    }
}
