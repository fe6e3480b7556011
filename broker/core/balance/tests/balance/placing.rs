//! The placement of new partitions.

use std::collections::BTreeSet;

use ottla_balance::{Candidate, Placer};
use ottla_vocabulary::NodeId;

fn broker(id: i32, rack: Option<&str>, is_fenced: bool) -> Candidate<'_> {
    Candidate { id: NodeId(id), rack, is_fenced, replicas: 0, leaders: 0 }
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
