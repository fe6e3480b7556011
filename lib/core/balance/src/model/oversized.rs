//! Replicas with more than twice a broker's share of some traffic. No placement brings their brokers into a band, and
//! moving everything else away would copy much data for little relief.
//!
//! Each broker's band therefore comes on top of its largest oversized replica, and plans only keep such replicas apart.

use super::bands::SLACK_MIN;
use super::{Model, Slot};
use crate::{Dimension, Mode, Reason};

/// The dimensions in which a replica can be oversized.
const TRAFFIC: [Dimension; 4] = [Dimension::BytesIn, Dimension::BytesOut, Dimension::Cpu, Dimension::LeaderBytesIn];
/// A replica is oversized above this many times the largest share. Below that, emptying its broker relieves it by a third
/// or more.
const SHARES_MIN: f64 = 2.0;

impl Model<'_> {
    /// Sets the threshold of a dimension, and returns the load of each member's largest oversized replica, or 0.
    pub(super) fn find_oversized(&mut self, dimension: Dimension, total: f64, weights: &[f64]) -> Vec<f64> {
        let (index, mut loads) = (dimension as usize, vec![0.0; self.nodes.len()]);
        let (heaviest, all) = (weights.iter().copied().fold(0.0, f64::max), weights.iter().sum::<f64>());
        self.oversized_min[index] = f64::INFINITY;
        if !TRAFFIC.contains(&dimension) || !self.request.goals.contains(dimension.goal()) || all == 0.0 {
            return loads;
        }
        let threshold = (SHARES_MIN * total * heaviest / all).max(SLACK_MIN[index]);
        self.oversized_min[index] = threshold;
        for part in (0..self.parts.len()).filter(|part| threshold < self.parts[*part].leading[index]) {
            for (position, slot) in self.slots(part).iter().enumerate() {
                let load = self.load_of(part, *slot, position == 0)[index];
                if threshold < load && self.nodes[slot.node()].is_member {
                    loads[slot.node()] = load.max(loads[slot.node()]);
                }
            }
        }
        loads
    }

    /// Separates oversized replicas that share a broker: by a new leader if that helps, and else by a copy.
    pub(crate) fn separate_oversized(&mut self) {
        let is_oversized =
            |part: &usize| self.parts[*part].leading.iter().zip(self.oversized_min).any(|(load, min)| min < *load);
        let parts: Vec<usize> = (0..self.parts.len()).filter(is_oversized).collect();
        for &part in &parts {
            // Each change lowers the number of clashes, so this ends.
            loop {
                let clashes = self.clashes(part, self.slots(part), &parts);
                let Some(&(node, dimension)) = clashes.first() else { break };
                let is_better = |slots: &Vec<Slot>| self.clashes(part, slots, &parts).len() < clashes.len();
                let Some(slots) = self.alternatives(part).into_iter().find(is_better) else { break };
                let reason = Reason::Uneven(self.nodes[node].skew(dimension));
                self.reasons.entry(part).or_insert(reason);
                self.assign(part, &slots);
            }
        }
    }

    /// Returns the brokers and dimensions in which these replicas and those of another partition are both oversized.
    fn clashes(&self, part: usize, slots: &[Slot], parts: &[usize]) -> Vec<(usize, Dimension)> {
        let is_oversized = |part: usize, slots: &[Slot], node: usize, dimension: Dimension| {
            let position = slots.iter().position(|slot| slot.node() == node);
            let load = position.map(|position| self.load_of(part, slots[position], position == 0));
            load.is_some_and(|load| self.oversized_min[dimension as usize] < load[dimension as usize])
        };
        let is_clash = |&(node, dimension): &(usize, Dimension)| {
            is_oversized(part, slots, node, dimension)
                && parts.iter().any(|other| *other != part && is_oversized(*other, self.slots(*other), node, dimension))
        };
        slots.iter().flat_map(|slot| TRAFFIC.map(|dimension| (slot.node(), dimension))).filter(is_clash).collect()
    }

    /// Returns the legal results of one optional change of a partition. New leaders come first, because they are free.
    fn alternatives(&self, part: usize) -> Vec<Vec<Slot>> {
        let (slots, mut all) = (self.slots(part), Vec::new());
        let may_lead = self.parts[part].may_lead && !self.parts[part].has_fixed_leader;
        for index in (1..slots.len()).filter(|index| may_lead && self.nodes[slots[*index].node()].takes) {
            let mut changed = slots.to_vec();
            changed.swap(0, index);
            all.push(changed);
        }
        for index in (0..slots.len()).filter(|_| self.request.mode != Mode::Leaders) {
            for slot in (0..self.nodes.len()).filter_map(|to| self.optional_move(part, index, to)) {
                let mut changed = slots.to_vec();
                changed[index] = slot;
                all.push(changed);
            }
        }
        all
    }
}
