//! Places the replicas of new partitions. It needs only counts, so its cost does not grow with the cluster's replicas.
//!
//! Racks come first, as for moves. Then each topic is spread evenly, and what does not divide evenly goes to the
//! brokers with the fewest replicas and leaders. As in Kafka, a fenced broker is used if racks or the replication
//! factor require it, and never as the preferred leader. A broker with a full disk is also used only if they require it,
//! and an emptied broker only if the replication factor does.

use std::collections::BTreeMap;

use ottla_vocabulary::NodeId;

use crate::Limits;
use crate::model::{Dice, number_racks};

/// A full disk is avoided only in favor of one that is emptier by this many percentage points. Otherwise the one broker
/// just below the limit would get a replica of every new partition.
const EMPTIER_PERCENT_MIN: u8 = 5;

/// A broker that takes new replicas.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Candidate<'a> {
    /// Its id.
    pub id: NodeId,
    /// Its rack.
    pub rack: Option<&'a str>,
    /// Whether it is down.
    pub is_fenced: bool,
    /// True if it has been emptied on purpose, and should stay empty.
    pub is_emptied: bool,
    /// The usage of its emptiest log directory, if that is known.
    pub used_percent: Option<u8>,
    /// The number of replicas that it has.
    pub replicas: usize,
    /// The number of partitions whose preferred leader it is.
    pub leaders: usize,
}

/// Places the partitions of one or more topics, and counts what it has placed.
#[derive(Clone, Debug)]
pub struct Placer<'a> {
    /// The brokers, ordered by id.
    brokers: Vec<Candidate<'a>>,
    racks: Vec<usize>,
    rooms: Vec<Room>,
}

/// The disk space that a broker has for new replicas, from the most to the least.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Room {
    Enough,
    /// The disk is above the planner's limit for moves.
    Scarce,
    /// The disk is also above the higher limit for evacuations.
    Exhausted,
}

/// A broker's part of the topic that is being placed.
#[derive(Clone, Copy, Default)]
struct Share {
    replicas: usize,
    leaders: usize,
}

impl<'a> Placer<'a> {
    /// Creates a placer for these brokers.
    pub fn new(brokers: impl IntoIterator<Item = Candidate<'a>>) -> Placer<'a> {
        let by_id: BTreeMap<NodeId, Candidate<'a>> = brokers.into_iter().map(|broker| (broker.id, broker)).collect();
        let brokers: Vec<_> = by_id.into_values().collect();
        Placer { racks: number_racks(brokers.iter().map(|broker| broker.rack)), rooms: rooms(&brokers), brokers }
    }

    /// Returns the brokers, ordered by id.
    pub fn brokers(&self) -> &[Candidate<'a>] {
        &self.brokers
    }

    /// Returns the replicas of `count` new partitions of a topic, each with its preferred leader first. `existing` has
    /// the replicas of the topic's other partitions, and `seed` breaks ties.
    ///
    /// Returns `None` if `factor` is 0 or exceeds the number of brokers, or if all brokers are fenced.
    pub fn place<'r>(
        &mut self,
        existing: impl IntoIterator<Item = &'r [NodeId]>,
        count: usize,
        factor: usize,
        seed: u64,
    ) -> Option<Vec<Vec<NodeId>>> {
        if !(1..=self.brokers.len()).contains(&factor) || self.brokers.iter().all(|broker| broker.is_fenced) {
            return None;
        }
        let mut shares = vec![Share::default(); self.brokers.len()];
        for (position, id) in existing.into_iter().flat_map(|replicas| replicas.iter().enumerate()) {
            if let Ok(index) = self.brokers.binary_search_by_key(id, |broker| broker.id) {
                shares[index].replicas += 1;
                shares[index].leaders += usize::from(position == 0);
            }
        }
        let mut dice = Dice(seed);
        (0..count).rev().map(|left| self.place_one(&mut shares, factor, left, &mut dice)).collect()
    }

    /// Places one partition, after which `left` more follow.
    fn place_one(&mut self, shares: &mut [Share], factor: usize, left: usize, dice: &mut Dice) -> Option<Vec<NodeId>> {
        let count = self.brokers.len();
        // Totals decide only the last rounds, where the remainder is dealt. Before that, chance does, so that the
        // partitions of one leader have different followers and its failure spreads over many brokers.
        let total = |value: usize| if left < count { value } else { 0 };
        let replicas_max = Limits::default().replicas_per_broker;
        let mut in_rack = vec![0; count];
        let mut chosen: Vec<usize> = Vec::with_capacity(factor);
        while chosen.len() < factor {
            let is_leader = chosen.is_empty();
            let free = (0..count).filter(|index| !chosen.contains(index));
            let best = free.min_by_key(|&index| {
                let (broker, share) = (&self.brokers[index], shares[index]);
                let limits = (broker.is_fenced, self.rooms[index], replicas_max <= broker.replicas);
                let rules = (is_leader && broker.is_fenced, broker.is_emptied, in_rack[self.racks[index]], limits);
                let leaders = if is_leader { (share.leaders, total(broker.leaders)) } else { (0, 0) };
                (rules, leaders.0, share.replicas, leaders.1, total(broker.replicas), dice.roll())
            })?;
            in_rack[self.racks[best]] += 1;
            shares[best].replicas += 1;
            self.brokers[best].replicas += 1;
            chosen.push(best);
        }
        // Leading takes no disk space, so a broker that needs to have a replica anyway gets its share of leaders.
        let may_lead = |(position, index): &(usize, &usize)| {
            *position == 0 || (self.rooms[**index] != Room::Enough && !self.brokers[**index].is_fenced)
        };
        let (first, _) = chosen.iter().enumerate().filter(may_lead).min_by_key(|(_, index)| shares[**index].leaders)?;
        chosen.swap(0, first);
        shares[chosen[0]].leaders += 1;
        self.brokers[chosen[0]].leaders += 1;
        Some(chosen.into_iter().map(|index| self.brokers[index].id).collect())
    }
}

/// Returns the room of each broker. An unknown disk counts as having enough.
fn rooms(brokers: &[Candidate<'_>]) -> Vec<Room> {
    let limits = Limits::default();
    let preferred = brokers.iter().filter(|broker| !broker.is_fenced && !broker.is_emptied);
    let emptiest = preferred.filter_map(|broker| broker.used_percent).min().unwrap_or(0);
    let room = |broker: &Candidate<'_>| match broker.used_percent {
        Some(used) if used.saturating_sub(emptiest) < EMPTIER_PERCENT_MIN => Room::Enough,
        Some(used) if limits.disk_evacuation_percent < u32::from(used) => Room::Exhausted,
        Some(used) if limits.disk_full_percent < u32::from(used) => Room::Scarce,
        _ => Room::Enough,
    };
    brokers.iter().map(room).collect()
}
