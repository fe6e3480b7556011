//! Chooses brokers for replicas. It prefers racks without a replica of the partition, then the broker with the fewest
//! replicas.

use std::collections::{BTreeMap, BTreeSet};

use ottla_vocabulary::NodeId;

use crate::question::ObservedBroker;

/// The brokers that may take replicas, with their racks and replica counts.
#[derive(Debug)]
pub struct Placement<'a> {
    racks: BTreeMap<NodeId, Option<&'a str>>,
    loads: BTreeMap<NodeId, usize>,
    /// The brokers that are down and may come back.
    fenced: BTreeSet<NodeId>,
}

impl<'a> Placement<'a> {
    /// Creates a placement over the unfenced brokers. `replicas` are those of all partitions.
    pub fn new<'r>(
        brokers: impl Iterator<Item = &'a ObservedBroker>,
        replicas: impl Iterator<Item = &'r NodeId>,
    ) -> Placement<'a> {
        let (fenced, alive): (Vec<_>, Vec<_>) = brokers.partition(|broker| broker.is_fenced);
        let racks: BTreeMap<NodeId, Option<&str>> =
            alive.into_iter().map(|broker| (broker.id, broker.rack.as_deref())).collect();
        let mut loads: BTreeMap<NodeId, usize> = racks.keys().map(|id| (*id, 0)).collect();
        for replica in replicas {
            loads.entry(*replica).and_modify(|load| *load += 1);
        }
        Placement { racks, loads, fenced: fenced.iter().map(|broker| broker.id).collect() }
    }

    /// Returns the number of unfenced brokers.
    #[must_use]
    pub fn broker_count(&self) -> usize {
        self.racks.len()
    }

    /// Chooses additional brokers until the partition has `count` replicas. Returns `None` if too few brokers are up.
    pub(crate) fn add(&mut self, present: &[NodeId], count: usize) -> Option<Vec<NodeId>> {
        let mut taken = present.to_vec();
        while taken.len() < count {
            let free = self.racks.iter().filter(|(id, _)| !taken.contains(id));
            let (next, _) = free.min_by_key(|(id, rack)| (self.count_in_rack(&taken, rack), self.loads[*id], **id))?;
            taken.push(*next);
        }
        let added = taken.split_off(present.len());
        added.iter().for_each(|broker| *self.loads.entry(*broker).or_default() += 1);
        Some(added)
    }

    /// Changes the number of replicas of a partition. Replicas on unregistered brokers are removed first, then those that
    /// are down or share a rack. A registered preferred leader stays. Returns `None` if too few brokers are up.
    pub fn resize(&mut self, replicas: &[NodeId], count: usize) -> Option<Vec<NodeId>> {
        let mut resized = replicas.to_vec();
        while count.max(1) < resized.len() {
            let redundancy = |place: &usize| match self.racks.get(&resized[*place]) {
                None => (true, 0, *place),
                Some(rack) => (false, self.count_in_rack(&resized, rack), *place),
            };
            let unregistered = resized.iter().position(|id| !self.racks.contains_key(id) && !self.fenced.contains(id));
            let place = unregistered.or_else(|| (1..resized.len()).max_by_key(redundancy))?;
            let removed = resized.remove(place);
            self.loads.entry(removed).and_modify(|load| *load = load.saturating_sub(1));
        }
        resized.extend(self.add(&resized.clone(), count)?);
        Some(resized)
    }

    fn count_in_rack(&self, replicas: &[NodeId], rack: &Option<&str>) -> usize {
        replicas.iter().filter(|replica| self.racks.get(*replica) == Some(rack)).count()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn resized(replicas: &[i32], count: usize, down: &[i32]) -> Option<Vec<i32>> {
        let racks = ["a", "b", "a", "b", "c"];
        let brokers: Vec<ObservedBroker> = (0..)
            .zip(racks)
            .map(|(id, rack)| ObservedBroker {
                id: NodeId(id),
                rack: Some(rack.to_owned()),
                is_fenced: down.contains(&id),
            })
            .collect();
        let replicas: Vec<NodeId> = replicas.iter().copied().map(NodeId).collect();
        // Broker 4 is busy.
        let mut placement = Placement::new(brokers.iter(), replicas.iter().chain([&NodeId(4), &NodeId(4)]));
        Some(placement.resize(&replicas, count)?.into_iter().map(|id| id.0).collect())
    }

    #[test]
    fn replicas_are_added_in_free_racks_and_removed_where_two_share_one() {
        assert_eq!(resized(&[0], 3, &[]), Some(vec![0, 1, 4]));
        assert_eq!(resized(&[0], 4, &[1]), Some(vec![0, 3, 4, 2]));
        assert_eq!(resized(&[0, 1, 2, 4], 3, &[]), Some(vec![0, 1, 4]));
        assert_eq!(resized(&[0, 1, 4], 2, &[1]), Some(vec![0, 4]), "the one that is down");
        assert_eq!(resized(&[2, 1, 4], 1, &[2]), Some(vec![2]), "the preferred leader comes back");
        assert_eq!(resized(&[9, 1, 4], 2, &[1]), Some(vec![1, 4]), "broker 9 was removed for good");
        assert_eq!(resized(&[0, 1], 5, &[3]), None, "four are up");
        assert_eq!(resized(&[0, 1], 2, &[0, 1, 2, 3, 4]), Some(vec![0, 1]));
    }
}
