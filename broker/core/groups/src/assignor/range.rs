//! The range assignor: each topic is cut into consecutive ranges, one for each subscriber.
//!
//! Topics with the same subscribers and the same number of partitions are cut alike, so one member has partition *n* of all of them.
//! Racks may break up the ranges, but never that rule.

use std::collections::BTreeMap;

use super::place::{Seat, Unit, place};
use super::{Input, Topic};
use crate::consumer::change::Partitions;

pub(super) fn assign(input: &Input<'_>) -> Vec<Partitions> {
    let mut targets = vec![Partitions::new(); input.members.len()];
    for mut pool in input.pools() {
        // Static members come first, by instance id, so that they keep their ranges when they restart with new member ids.
        pool.members.sort_by_key(|member| {
            let instance = input.members[*member].instance;
            (instance.is_none(), instance)
        });
        let mut by_size: BTreeMap<usize, Vec<&Topic<'_>>> = BTreeMap::new();
        for topic in pool.topics {
            by_size.entry(topic.racks.len()).or_default().push(topic);
        }
        for (size, topics) in by_size {
            let (each, extra) = (size / pool.members.len(), size % pool.members.len());
            let seats = pool.members.iter().enumerate();
            let seats = seats.map(|(seat, member)| Seat {
                rack: input.members[*member].rack,
                count: each + usize::from(seat < extra),
            });
            let seats: Vec<Seat<'_>> = seats.collect();
            let racks: Vec<Vec<&str>> = (0..size).map(|index| common_racks(&topics, index)).collect();
            let ranges = seats.iter().enumerate().flat_map(|(seat, one)| std::iter::repeat_n(seat, one.count));
            let units = racks.iter().zip(ranges).enumerate();
            let units: Vec<_> =
                units.map(|(index, (racks, seat))| Unit { index, racks, previous: Some(seat) }).collect();
            for (index, seat) in place(&units, &seats).into_iter().enumerate() {
                targets[pool.members[seat]].extend(topics.iter().map(|topic| topic.partition(index)));
            }
        }
    }
    targets
}

/// Returns the racks that have a replica of this partition of every topic.
fn common_racks<'a>(topics: &[&Topic<'a>], index: usize) -> Vec<&'a str> {
    let first = topics.first().into_iter().flat_map(|topic| &topic.racks[index]);
    first.filter(|rack| topics.iter().all(|topic| topic.racks[index].contains(rack))).copied().collect()
}
