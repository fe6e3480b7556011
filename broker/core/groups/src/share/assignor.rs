//! The assignor `simple`: every partition gets a member, and every member gets a partition.
//!
//! Topics with the same subscribers form a pool. In a pool of P partitions and M members, each partition is meant for
//! ⌈M / P⌉ members, and the members' numbers of partitions differ by at most one. Within these limits, members keep
//! their partitions.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use ottla_vocabulary::{PartitionIndex, TopicId};

use crate::consumer::change::{PartitionId, Partitions, by_topic};

/// The number of members of each partition of a pool.
type Readers = BTreeMap<PartitionId, usize>;

/// Returns the partitions of each member. `subscribers` has indexes into `previous`, the members' last targets.
pub(super) fn assign(
    partitions: &Partitions,
    subscribers: &BTreeMap<TopicId, Vec<usize>>,
    previous: &[Arc<Partitions>],
) -> Vec<Partitions> {
    let mut pools = BTreeMap::<&[usize], Readers>::new();
    for (topic, indexes) in by_topic(partitions.iter().copied()) {
        if let Some(members) = subscribers.get(&topic) {
            pools
                .entry(members)
                .or_default()
                .extend(indexes.into_iter().map(|index| ((topic, PartitionIndex(index)), 0)));
        }
    }
    let mut targets = vec![Partitions::new(); previous.len()];
    for (members, readers) in pools {
        assign_pool(members, readers, previous, &mut targets);
    }
    targets
}

fn assign_pool(members: &[usize], mut readers: Readers, previous: &[Arc<Partitions>], targets: &mut [Partitions]) {
    let sharing = members.len().div_ceil(readers.len());
    let places = sharing * readers.len();
    let held = |member: usize| previous[member].iter().copied().filter(|one| readers.contains_key(one)).collect();
    let mut holders: Vec<(usize, Vec<PartitionId>)> = members.iter().map(|member| (*member, held(*member))).collect();
    // The larger quotas go to the members that have the least from other pools, and then to those that can keep the most.
    holders.sort_by_key(|(member, held)| (targets[*member].len(), Reverse(held.len())));
    let mut lacking = Vec::new();
    for (rank, (member, held)) in holders.into_iter().enumerate() {
        let mut quota = places / members.len() + usize::from(rank < places % members.len());
        for partition in held {
            if let Some(count) = readers.get_mut(&partition).filter(|count| 0 < quota && **count < sharing) {
                (*count, quota) = (*count + 1, quota - 1);
                targets[member].insert(partition);
            }
        }
        lacking.extend(std::iter::repeat_n(member, quota));
    }
    let mut least_read: BTreeSet<(usize, PartitionId)> = readers.into_iter().map(|(one, count)| (count, one)).collect();
    for member in lacking {
        let mut open = least_read.iter().take_while(|(count, _)| *count < sharing);
        if let Some(&(count, partition)) = open.find(|(_, one)| !targets[member].contains(one)) {
            least_read.remove(&(count, partition));
            least_read.insert((count + 1, partition));
            targets[member].insert(partition);
        }
    }
}

#[cfg(test)]
mod tests {
    use ottla_vocabulary::Uuid;

    use super::*;

    fn topic(number: u8, partitions: usize) -> Partitions {
        (0..partitions).map(|index| (TopicId(Uuid([number; 16])), PartitionIndex(index as i32))).collect()
    }

    fn assign_one_topic(partitions: usize, members: usize, previous: &[Partitions]) -> Vec<Partitions> {
        let previous: Vec<_> =
            (0..members).map(|one| Arc::new(previous.get(one).cloned().unwrap_or_default())).collect();
        assign(&topic(1, partitions), &[(TopicId(Uuid([1; 16])), (0..members).collect())].into(), &previous)
    }

    #[test]
    fn every_change_of_size_leaves_the_group_covered_and_balanced() {
        let sizes = || (1..8).flat_map(|partitions| (1..12).map(move |members| (partitions, members)));
        for (old, (partitions, members)) in sizes().flat_map(|old| sizes().map(move |new| (old, new))) {
            let before = assign_one_topic(old.0, old.1, &[]);
            let after = assign_one_topic(partitions, members, &before);
            let case = format!("from {old:?} to {:?}", (partitions, members));
            for partition in topic(1, partitions) {
                let readers = after.iter().filter(|target| target.contains(&partition)).count();
                assert!((1..=members.div_ceil(partitions)).contains(&readers), "{case}");
            }
            let fewest = after.iter().map(Partitions::len).min().unwrap();
            assert!(0 < fewest && after.iter().all(|target| target.len() <= fewest + 1), "{case}");
            assert!(old != (partitions, members) || before == after, "{case}");
            if old.0 == partitions && (old.1..=partitions).contains(&members) {
                assert!(before.iter().zip(&after).all(|(before, after)| after.is_subset(before)), "{case}");
            }
        }
    }

    #[test]
    fn a_topic_goes_only_to_its_subscribers() {
        let subscribers = [(TopicId(Uuid([1; 16])), vec![0, 1]), (TopicId(Uuid([2; 16])), vec![1])].into();
        let all = &topic(1, 1) | &topic(2, 2);
        let previous = [topic(2, 2), topic(3, 1), topic(1, 1)].map(Arc::new);
        assert_eq!(assign(&all, &subscribers, &previous), [topic(1, 1), all, Partitions::new()]);
    }
}
