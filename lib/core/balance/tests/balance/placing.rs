//! The placement of new partitions.

use std::collections::BTreeSet;

use ottla_balance::{Candidate, Placer};
use ottla_vocabulary::NodeId;

fn broker(id: i32, rack: Option<&str>, is_fenced: bool) -> Candidate<'_> {
    Candidate { id: NodeId(id), rack, is_fenced, is_emptied: false, used_percent: None, replicas: 0, leaders: 0 }
}

fn in_three_racks(count: i32) -> Placer<'static> {
    Placer::new((0..count).map(|id| broker(id, Some(["a", "b", "c"][id as usize % 3]), false)))
}

#[test]
fn leaders_replicas_and_racks_are_spread_evenly() {
    for seed in 0..50 {
        let mut placer = in_three_racks(6);
        let placed = placer.place([], 60, 3, seed).unwrap();
        assert!(placed.iter().all(|ids| ids.iter().map(|id| id.0 % 3).collect::<BTreeSet<_>>().len() == 3));
        assert!(placer.brokers().iter().all(|b| b.leaders == 10 && (29..=31).contains(&b.replicas)), "seed {seed}");
        let followers: BTreeSet<_> =
            placed.iter().filter(|ids| ids[0] == NodeId(0)).flat_map(|ids| &ids[1..]).collect();
        assert!(3 <= followers.len(), "a failure of broker 0 would load only {followers:?}");
    }
}

#[test]
fn many_small_topics_add_up_evenly() {
    let mut placer = in_three_racks(9);
    for seed in 0..90 {
        placer.place([], 1, 3, seed).unwrap();
    }
    assert!(placer.brokers().iter().all(|b| b.leaders == 10 && (29..=31).contains(&b.replicas)), "{placer:?}");
}

#[test]
fn emptier_brokers_come_first_but_do_not_get_a_whole_topic() {
    let brokers = [(1, 50), (2, 40), (3, 0)].map(|(id, replicas)| Candidate { replicas, ..broker(id, None, false) });
    let place = |existing: &[&[NodeId]], count| {
        let placed = Placer::new(brokers).place(existing.iter().copied(), count, 1, 7).unwrap();
        placed.concat().iter().map(|id| id.0).collect::<Vec<_>>()
    };
    assert_eq!(place(&[], 2), [3, 2]);
    assert_eq!(place(&[], 7).iter().filter(|id| **id == 3).count(), 3);
    assert_eq!(place(&[&[NodeId(3)], &[NodeId(2)]], 1), [1], "a growing topic fills its own gaps");
}

#[test]
fn a_fenced_broker_follows_only_if_needed_and_never_leads() {
    for seed in 0..50 {
        let mut placer = Placer::new([broker(1, None, true), broker(2, None, false), broker(3, None, false)]);
        assert!(!placer.place([], 9, 2, seed).unwrap().concat().contains(&NodeId(1)));
        assert!(placer.place([], 9, 3, seed).unwrap().iter().all(|ids| ids[2] == NodeId(1)));
        assert_eq!(placer.place([], 1, 4, seed), None);
    }
}

/// Places 12 partitions on brokers whose disks are this full. Returns the replicas and the leaders of each broker.
fn on_disks(percents: &[u8], factor: usize) -> Vec<(usize, usize)> {
    let candidate = |(id, used): (i32, &u8)| Candidate { used_percent: Some(*used), ..broker(id, None, false) };
    let mut placer = Placer::new((0..).zip(percents).map(candidate));
    placer.place([], 12, factor, 7).unwrap();
    placer.brokers().iter().map(|broker| (broker.replicas, broker.leaders)).collect()
}

#[test]
fn a_broker_with_a_full_disk_gets_replicas_only_if_needed() {
    assert_eq!(on_disks(&[85, 10, 80], 2), [(0, 0), (12, 6), (12, 6)]);
    assert_eq!(on_disks(&[99, 10, 85], 2), [(0, 0), (12, 6), (12, 6)], "the fullest is the last choice");
    assert_eq!(on_disks(&[99, 10, 10], 3), [(12, 4); 3], "leading takes no space");
    assert_eq!(on_disks(&[82, 79, 81], 1), [(4, 4); 3], "a slightly emptier disk does not get everything");
    assert_eq!(on_disks(&[91, 90, 91], 1), [(4, 4); 3], "not even below the last limit");

    let full = Candidate { used_percent: Some(99), ..broker(1, Some("a"), false) };
    let mut placer = Placer::new([full, broker(2, Some("b"), false), broker(3, Some("b"), false)]);
    assert!(placer.place([], 6, 2, 7).unwrap().iter().all(|ids| ids.contains(&NodeId(1))), "racks come first");
}

#[test]
fn an_emptied_broker_gets_replicas_only_if_the_replication_factor_requires_it() {
    let emptied = Candidate { is_emptied: true, ..broker(1, Some("a"), false) };
    let mut placer = Placer::new([emptied, broker(2, Some("b"), false), broker(3, Some("b"), true)]);
    assert_eq!(placer.place([], 2, 2, 7).unwrap().concat(), [2, 3, 2, 3].map(NodeId));
    assert_eq!(placer.place([], 1, 3, 7).unwrap().concat(), [2, 3, 1].map(NodeId));
    let mut placer = Placer::new([emptied, broker(2, None, true)]);
    assert_eq!(placer.place([], 1, 1, 7).unwrap().concat(), [NodeId(1)], "the partition needs a leader");
}
