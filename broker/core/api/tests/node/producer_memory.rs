//! The memory that producers take in a node with a limit: their state, and their batches that wait for a disk.

use std::path::Path;

use ottla_config::memory::Part;
use ottla_vocabulary::Principal;
use ottla_waiting::{Disk, Work};
use ottla_wire::ErrorCode;

use crate::transactions::client::{Producer, TOPIC, committed, create_coordinators};
use crate::world::{World, batch, later, produced};

const LIMIT: u64 = 32 << 20;
const MINUTE: u64 = 60_000;
const OK: ErrorCode = ErrorCode::None;
const RETRY: ErrorCode = ErrorCode::NotEnoughReplicas;

fn start(folder: &Path, more: &str) -> World {
    let mut world = World::new(folder, &format!("ottla.memory.limit.bytes={LIMIT}\nlog.retention.ms=-1\n{more}"));
    world.create(TOPIC, 1);
    world
}

fn send(world: &mut World, user: &str, producer: i64, sequence: i32) -> (ErrorCode, i64) {
    world.peer.principal = Principal::new("User", user);
    world.produce(TOPIC, &batch(&["a"], Some((producer, sequence))), -1).unwrap()
}

/// Starts producers until one is refused, and returns its id.
fn flood(world: &mut World, first: i64) -> i64 {
    let refused = (first..first + 20_000).find(|id| send(world, "heavy", *id, 0).0 == RETRY).unwrap();
    let budget = Part::Producers.share_of(LIMIT);
    assert!((budget / 2..budget).contains(&world.node.view().usage(Part::Producers).bytes()));
    refused
}

fn producers(world: &World) -> u64 {
    world.node.metrics().partitions.iter().map(|partition| partition.producers as u64).sum()
}

#[test]
fn only_the_new_producers_of_the_heaviest_user_are_refused_before_and_after_a_restart() {
    let folder = tempfile::tempdir().unwrap();
    let mut refused = 10;
    for life in 0..2 {
        let mut world = start(folder.path(), "");
        refused = flood(&mut world, refused);
        assert_eq!(send(&mut world, "heavy", 10, 0), (OK, 0), "a duplicate");
        assert_eq!(send(&mut world, "heavy", 11, 1 + life).0, OK);
        assert_eq!(send(&mut world, "modest", life.into(), 0).0, OK);
        assert_eq!(world.node.view().usage(Part::Producers).refusals(), 1);
    }
}

#[test]
fn idle_producers_make_room_and_no_batch_overtakes_a_refused_one() {
    let folder = tempfile::tempdir().unwrap();
    let more =
        "offsets.topic.num.partitions=1\ntransaction.state.log.num.partitions=1\ntransaction.max.timeout.ms=3600000";
    let mut world = start(folder.path(), more);
    create_coordinators(&mut world);
    let mut open = Producer::init(&mut world, "open", true, 3_600_000);
    assert_eq!(open.produce(&mut world, "first"), OK);
    let refused = flood(&mut world, 10);
    world.pass(14 * MINUTE);
    let active = send(&mut world, "heavy", 10, 1);
    // A new producer, and one that continues after it was forgotten.
    let waiting = [(refused, 0), (refused + 1, 7)];
    assert_eq!(waiting.map(|(id, first)| send(&mut world, "heavy", id, first).0), [RETRY; 2]);
    world.pass(3 * MINUTE);
    assert_eq!(producers(&world), 2);
    for (id, first) in waiting {
        let codes = [1, 2, 0, 1, 2].map(|place| send(&mut world, "heavy", id, first + place).0);
        assert_eq!(codes, [RETRY, RETRY, OK, OK, OK]);
    }
    assert_eq!(send(&mut world, "heavy", 10, 1), active);
    assert_eq!(committed(&mut world), "");
    assert_eq!(open.end(&mut world, true), OK);
    assert!(committed(&mut world).starts_with("first a"));
}

#[test]
fn no_batch_overtakes_a_refused_one_when_its_producers_grant_is_released() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = start(folder.path(), "");
    let refused = flood(&mut world, 10);
    world.pass(19 * MINUTE);
    assert_eq!(send(&mut world, "heavy", refused, 1).0, RETRY);
    // The next check for expired producers releases the grant, because the log does not know its producer.
    world.pass(11 * MINUTE);
    assert_eq!([1, 0, 1].map(|sequence| send(&mut world, "heavy", refused, sequence).0), [RETRY, OK, OK]);
}

#[test]
fn a_flood_does_not_make_another_partition_forget_its_producer() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = start(folder.path(), "");
    world.create("quiet", 1);
    let retried = batch(&["a"], Some((1, 0)));
    assert_eq!(world.produce("quiet", &retried, -1), Some((OK, 0)));
    flood(&mut world, 10);
    world.pass(19 * MINUTE);
    assert_eq!(world.produce("quiet", &retried, -1), Some((OK, 0)));
    assert_eq!(producers(&world), 1);
}

#[test]
fn forgotten_producers_do_not_return_after_a_crash() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = start(folder.path(), "");
    flood(&mut world, 10);
    world.pass(19 * MINUTE);
    drop(world);
    assert_eq!(producers(&start(folder.path(), "")), 0);
}

#[test]
fn an_expiration_that_is_set_holds_when_memory_is_short() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = start(folder.path(), "producer.id.expiration.ms=1200000");
    let refused = flood(&mut world, 10);
    world.pass(19 * MINUTE);
    assert_eq!(send(&mut world, "heavy", refused, 0).0, RETRY);
    world.pass(3 * MINUTE);
    assert_eq!(send(&mut world, "heavy", refused, 0).0, OK);
}

#[test]
fn a_full_backlog_refuses_only_retried_batches_and_only_while_its_disk_hangs() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = start(folder.path(), "");
    let large = batch(&[&"x".repeat(200_000)], None);
    for round in 0..2 {
        world.runtime.hang(Disk(1), Work::Serve, true);
        let waiting = [(); 10].map(|()| later(&world.send_batch(TOPIC, &large, 1)));
        assert!(world.node.replicas.has_backlog_overflow());
        assert!((1..Part::Backlog.share_of(LIMIT)).contains(&world.node.view().usage(Part::Backlog).bytes()));
        world.pass(1000);
        assert_eq!(world.produce(TOPIC, &large, 1), Some((ErrorCode::RequestTimedOut, -1)));
        later(&world.send_batch(TOPIC, &large, 0));
        world.runtime.hang(Disk(1), Work::Serve, false);
        assert_eq!(waiting.map(|token| produced(&world.late(token).unwrap()).0), [OK; 10]);
        assert_eq!(world.produce(TOPIC, &large, 1), Some((OK, 12 * round + 11)));
        assert!(!world.node.replicas.has_backlog_overflow());
        assert_eq!(world.node.view().usage(Part::Backlog).bytes(), 0);
    }
}
