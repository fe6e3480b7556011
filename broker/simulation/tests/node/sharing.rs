//! Counts the locks and allocations of a request. They limit how a broker scales, which two cores cannot measure.

use std::collections::BTreeSet;

use ottla_simulation::SimulatedDisk;
use ottla_waiting::lock::locks_taken;
use ottla_wire::fetch_request::{FetchPartition, FetchTopic};
use ottla_wire::{ErrorCode, FetchRequest};

use crate::world::{World, batch, produced};

const TOPICS: [&str; 2] = ["flights", "quakes"];

fn produce(world: &World, topic: &'static str, batch: &[u8]) {
    assert_eq!(produced(&world.produce(topic, batch)), ErrorCode::None);
}

fn fetch(world: &World, topic: &'static str, _: &[u8]) {
    let partition = FetchPartition { fetch_offset: 1, partition_max_bytes: 1 << 20, ..FetchPartition::default() };
    let topic = FetchTopic { topic: topic.into(), partitions: vec![partition].into(), ..FetchTopic::default() };
    let fetch =
        FetchRequest { max_bytes: 1 << 20, session_epoch: -1, topics: vec![topic].into(), ..Default::default() };
    assert!(world.send(&fetch, 12).take().is_some());
}

/// Sends a request for each topic, and returns the number of locks that the first one took.
#[track_caller]
fn assert_shares_no_lock(request: impl Fn(&'static str) + Sync) -> usize {
    let locks = |topic| locks_taken(|| request(topic));
    // On one thread, the second request would put its own locks where the first had them.
    let (one, other) = (locks(TOPICS[0]), std::thread::scope(|scope| scope.spawn(|| locks(TOPICS[1])).join().unwrap()));
    let shared: BTreeSet<_> = one.iter().filter(|lock| other.contains(lock)).collect();
    assert!(shared.is_empty(), "{shared:x?} of {one:x?}");
    one.len()
}

#[test]
fn requests_for_different_partitions_share_no_lock_and_allocate_little() {
    type Request = fn(&World, &'static str, &[u8]);
    // The counts include the test's own encoding, and the simulated disk.
    for (name, request, locks_max, allocations_max) in
        [("produce", produce as Request, 8, 26), ("fetch", fetch, 11, 36)]
    {
        let world = World::open(SimulatedDisk::new(1));
        for topic in TOPICS {
            world.create(topic, &[]).take().unwrap();
            (0..3).for_each(|sequence| produce(&world, topic, &batch(sequence, b"a")));
        }
        let batches = [3, 4].map(|sequence| batch(sequence, b"a"));
        let locks = assert_shares_no_lock(|topic| request(&world, topic, &batches[0]));
        let allocations = allocation_counter::measure(|| request(&world, TOPICS[0], &batches[1])).count_total;
        println!("{name}: {locks} locks, {allocations} allocations");
        assert!((1..=locks_max).contains(&locks) && allocations <= allocations_max, "{name}");
    }
}

#[test]
fn the_first_batches_of_a_producer_share_no_lock() {
    let world = World::open(SimulatedDisk::new(1));
    for topic in TOPICS {
        world.create(topic, &[]).take().unwrap();
    }
    let first = batch(0, b"a");
    assert_shares_no_lock(|topic| produce(&world, topic, &first));
}
