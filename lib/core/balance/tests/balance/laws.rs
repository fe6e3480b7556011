//! Invariants of plans, on generated clusters with failed brokers and full disks. The rules are stated here again,
//! without the planner's code.

use std::collections::{BTreeMap, BTreeSet};

use ottla_balance::{
    BrokerState, DirectoryState, Goals, Limits, Mode, Move, Obstacle, Partition, Request, World, assess, plan,
};
use ottla_vocabulary::{NodeId, TopicName};

use crate::worlds::{Dice, add_disks, fence, generate, ids, large};

/// Returns a cluster in which some things are wrong, and a request.
pub(crate) fn troubled(dice: &mut Dice) -> (World, Request) {
    let mut world = generate(dice);
    let last = world.brokers.len() as i32 - 1;
    for broker in &mut world.brokers[..last as usize] {
        match dice.below(24) {
            0 => broker.is_fenced = true,
            1 => (broker.is_fenced, broker.state) = (true, BrokerState::Lost),
            2 => broker.state = BrokerState::Leaving,
            3 => broker.state = BrokerState::Cordoned,
            4 => broker.directories[0].state = DirectoryState::Leaving,
            5 => broker.directories[0].state = DirectoryState::Cordoned,
            _ => {}
        }
    }
    fence(&mut world);
    let mut request = Request::new(match dice.below(12) {
        0 => Mode::AddBrokers(ids(&[last])),
        1 => Mode::RemoveBrokers(ids(&[0])),
        2 => Mode::RemoveDisks([(NodeId(1), "/0".to_owned())].into()),
        3 => Mode::Evacuate,
        4 => Mode::Disks,
        5 => Mode::Leaders,
        6 => Mode::Racks,
        7 => Mode::FullDirectories,
        _ => Mode::Full,
    });
    if dice.one_in(4) {
        request.replication_factors.insert(TopicName::new("t0").unwrap(), 1 + dice.below(4) as usize);
    }
    if dice.one_in(4) {
        request.excluded_topics.insert(TopicName::new("t1").unwrap());
    }
    (world, request)
}

/// Checks that moves are legal if all of them run at once, and nothing leaves a disk before they end.
pub(crate) fn check_moves(world: &World, request: &Request, moves: &[Move]) {
    let mut arriving = BTreeMap::new();
    for one in moves {
        let partition = world.partitions.iter().find(|partition| partition.name == one.partition).unwrap();
        check_move(world, request, partition, one);
        let relocated = one.relocated().map(|destination| destination.broker);
        for id in one.added().chain(relocated) {
            let broker = world.broker(id).unwrap();
            let named = one.directories.iter().find(|destination| destination.broker == id);
            let index = named.map_or(0, |named| broker.directory_index(&named.path).unwrap());
            assert_eq!(broker.directories[index].state, DirectoryState::Active, "{one}");
            let space = broker.directories[index].space.unwrap();
            let (used, percent) = arriving.entry((id, index)).or_insert((space.total_bytes - space.free_bytes, 80));
            *used += partition.bytes();
            *percent = if one.reason.is_required() { 90 } else { *percent };
            assert!(*used * 100 <= space.total_bytes * *percent, "{one} fills a disk");
        }
    }
}

fn check_move(world: &World, request: &Request, partition: &Partition, one: &Move) {
    let is_stranded = partition.target().any(|replica| world.broker(replica.broker).is_none_or(|one| one.is_fenced));
    assert!(partition.leader.is_some() && (!partition.is_moving() || is_stranded), "{one}");
    assert!(partition.target().map(|replica| replica.broker).eq(one.from.iter().copied()), "{one}");
    let factor = request.replication_factors.get(&one.partition.topic);
    assert!(one.to.len() == one.from.len() || Some(&one.to.len()) == factor, "{one}");
    assert_eq!(one.to.iter().collect::<BTreeSet<_>>().len(), one.to.len(), "{one}");
    assert_eq!(one.bytes, one.added().count() as u64 * partition.bytes(), "{one}");
    for broker in one.added().map(|id| world.broker(id).unwrap()) {
        assert!(!broker.is_fenced && broker.state == BrokerState::Active, "{one}");
        assert!(!matches!(&request.mode, Mode::AddBrokers(ids) if !ids.contains(&broker.id)), "{one}");
    }
    for broker in one.to.iter().filter(|_| one.from != one.to).map(|id| world.broker(*id).unwrap()) {
        assert!(!matches!(broker.state, BrokerState::Cordoned | BrokerState::Leaving), "controllers reject {one}");
    }
    let in_sync = one.to.iter().filter(|id| partition.replica(**id).is_none_or(|replica| replica.is_in_sync)).count();
    assert!(partition.in_sync_min.min(one.to.len()).min(partition.in_sync_count()) <= in_sync, "{one}");
    if !one.reason.is_required() {
        let rack = |id: &NodeId| world.broker(*id).unwrap().rack.clone().unwrap_or(id.to_string());
        let pairs = |ids: &[NodeId]| ids.iter().flat_map(|a| ids.iter().filter(|b| rack(a) == rack(b))).count();
        assert!(pairs(&one.to) <= pairs(&one.from), "{one} crowds a rack");
        assert!(!request.excluded_topics.contains(&one.partition.topic), "{one}");
        assert_eq!(partition.in_sync_count(), one.from.len(), "{one}");
    }
}

pub(crate) fn for_seeds(count: u64, check: impl Fn(&mut Dice) + std::panic::RefUnwindSafe) {
    for seed in 0..count {
        assert!(std::panic::catch_unwind(|| check(&mut Dice(seed))).is_ok(), "seed {seed}");
    }
}

#[test]
fn no_move_breaks_a_rule_and_every_evicted_replica_moves_or_is_explained() {
    for_seeds(250, |dice| {
        let (mut world, request) = troubled(dice);
        let plan = plan(&world, &request).unwrap();
        check_moves(&world, &request, &plan.moves);
        world.complete(&plan.moves);
        for broker in &plan.report.brokers {
            let held = world.partitions.iter().filter_map(|partition| partition.replica(broker.id));
            assert_eq!(held.map(|replica| replica.bytes).sum::<u64>(), broker.after.disk_bytes);
        }
        let is_evicted = |id: NodeId| match &request.mode {
            Mode::Full | Mode::Evacuate => {
                matches!(world.broker(id).unwrap().state, BrokerState::Leaving | BrokerState::Lost)
            }
            Mode::RemoveBrokers(ids) => ids.contains(&id),
            _ => false,
        };
        for left in world.partitions.iter().filter(|p| p.replicas.iter().any(|replica| is_evicted(replica.broker))) {
            let names = |o: &Obstacle| matches!(o, Obstacle::Partition { partition, .. } if *partition == left.name);
            assert!(plan.obstacles.iter().any(names), "{} is forgotten", left.name);
        }
    });
}

#[test]
fn the_order_of_the_facts_does_not_matter() {
    for_seeds(40, |dice| {
        let (mut world, request) = troubled(dice);
        let first = plan(&world, &request);
        dice.shuffle(&mut world.brokers);
        dice.shuffle(&mut world.partitions);
        assert_eq!(plan(&world, &request), first);
    });
}

#[test]
fn plans_raise_the_score_and_come_to_an_end() {
    for_seeds(60, |dice| {
        let mut world = generate(dice);
        add_disks(&mut world, &[1 << 50], || 0);
        let repairs = plan(&world, &Request::new(Mode::Racks)).unwrap();
        world.complete(&repairs.moves);
        assert_eq!(assess(&world, Goals::default(), &Limits::default()).shared_racks, []);
        let mut score = 0.0;
        for round in 0.. {
            let plan = plan(&world, &Request::default()).unwrap();
            assert!(round == 0 || (plan.report.score_before - score).abs() < 1e-6, "the report predicts the score");
            if plan.moves.is_empty() {
                break;
            }
            assert!(score < 100.0 && round < 10, "round {round} still moves");
            assert!(plan.report.score_before < plan.report.score_after);
            score = plan.report.score_after;
            world.complete(&plan.moves);
        }
    });
}

#[test]
fn a_large_cluster_ends_within_a_tenth_of_the_mean_in_every_dimension() {
    let mut dice = Dice(1);
    let mut world = large(&mut dice, 30, 10_000);
    let first = plan(&world, &Request::default()).unwrap();
    let loads = first.report.brokers.iter().map(|broker| broker.after);
    let loads: Vec<[u64; 6]> = loads
        .map(|l| {
            let bytes_in = l.leader_bytes_in + l.follower_bytes_in;
            [l.disk_bytes, bytes_in, l.bytes_out, l.cpu_micros, l.replicas as u64, l.leaders as u64]
        })
        .collect();
    for dimension in 0..6 {
        let mean = loads.iter().map(|load| load[dimension]).sum::<u64>() as f64 / 30.0;
        assert!(loads.iter().all(|load| (load[dimension] as f64 / mean - 1.0).abs() < 0.1001), "dimension {dimension}");
    }
    let mean = loads.iter().map(|load| load[0]).sum::<u64>() as f64 / 30.0;
    let disks = || first.report.brokers.iter().map(|broker| broker.before.disk_bytes as f64);
    let above: f64 = disks().map(|bytes| (bytes - 1.1 * mean).max(0.0)).sum();
    let below: f64 = disks().map(|bytes| (0.9 * mean - bytes).max(0.0)).sum();
    let ratio = first.report.bytes as f64 / above.max(below);
    println!("{} moves, {ratio:.3} times the lower bound", first.moves.len());
    assert!(ratio <= 1.3, "{ratio}");
    world.complete(&first.moves);
    let second = plan(&world, &Request::default()).unwrap().report;
    assert!(99.9 < second.score_before && second.bytes <= first.report.bytes / 50, "{} bytes remain", second.bytes);
}
