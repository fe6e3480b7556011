//! Starting, stopping and appending cost disk operations for what has changed, not for what is stored.

use ottla_api::Answer;
use ottla_simulation::SimulatedDisk;
use ottla_vocabulary::Duration;
use ottla_waiting::{Disk, Work};
use ottla_wire::fetch_request::{FetchPartition, FetchTopic};
use ottla_wire::{ErrorCode, FetchRequest};

use crate::world::{World, batch, produced};

static VALUE: [u8; 50_000] = [7; 50_000];

/// Returns a node whose 5 MB of flights are synced and checkpointed.
fn at_rest() -> World {
    let world = World::open(SimulatedDisk::new(1));
    world.create("flights", &[]).take().unwrap();
    (0..100).for_each(|sequence| write(&world, sequence));
    world.pass(61_000);
    world
}

fn write(world: &World, sequence: i32) {
    assert_eq!(produced(&world.produce("flights", &batch(sequence, &VALUE))), ErrorCode::None, "batch {sequence}");
}

/// Returns the changes and syncs in the partition's folder during an action.
fn operations(world: &World, act: impl FnOnce()) -> Vec<String> {
    world.disk.story();
    act();
    world.disk.story().into_iter().filter(|line| line.contains("flights-0")).collect()
}

fn stop(world: &World) {
    let node = world.apis.node().clone();
    let stopped = world.runtime.start(async move { node.stop(Duration::from_secs(1)).await });
    world.pass(5000);
    assert_eq!(stopped.take(), Some(Ok(())));
}

#[test]
fn a_start_after_a_kill_reads_only_what_was_written_since_the_last_sync() {
    let mut world = at_rest();
    write(&world, 100);
    for _ in 0..2 {
        world = World::open(world.disk.after_kill(1));
        assert!(world.disk.bytes_read() < 200_000, "{} bytes were read", world.disk.bytes_read());
        // The producer may resend all five batches that it had in flight.
        (96..=100).for_each(|sequence| write(&world, sequence));
        assert_eq!(world.log_end("flights"), 101);
    }
}

#[test]
fn a_stop_does_not_touch_a_log_that_was_not_written() {
    let world = at_rest();
    stop(&world);
    let world = World::open(world.disk.after_kill(1));
    assert_eq!(operations(&world, || stop(&world)), [""; 0]);
    assert_eq!(World::open(world.disk.after_power_loss(1)).log_end("flights"), 100);
}

#[test]
fn the_first_append_of_an_epoch_is_one_write() {
    let world = World::open(SimulatedDisk::new(1));
    world.create("flights", &[]).take().unwrap();
    let operations = operations(&world, || write(&world, 0));
    assert!(matches!(&operations[..], [write] if write.ends_with(".log")), "{operations:?}");
}

#[test]
fn readers_of_old_records_wait_for_the_disk_on_threads_of_their_own() {
    let world = at_rest();
    let partition = FetchPartition { fetch_offset: 10, partition_max_bytes: 60_000, ..FetchPartition::default() };
    let topic = FetchTopic { topic: "flights".into(), partitions: vec![partition].into(), ..FetchTopic::default() };
    let fetch = FetchRequest { max_bytes: 60_000, session_epoch: -1, topics: vec![topic].into(), ..Default::default() };
    world.runtime.hang(Disk(1), Work::Read, true);
    assert!(world.send(&fetch, 12).take().is_some(), "cached records need no disk");

    world.disk.set_cold(true);
    let before = world.disk.bytes_read();
    let fetches = [(); 8].map(|()| world.send(&fetch, 12));
    write(&world, 100);
    assert_eq!((world.disk.bytes_read(), world.runtime.queued(Disk(1), Work::Read)), (before, 8));
    world.runtime.resume_all();
    world.pass(1);
    for fetched in fetches {
        assert!(
            matches!(fetched.take(), Some(Answer::Reply(reply)) if reply.splices.iter().map(|one| one.work).eq([Work::Read]))
        );
    }
}

#[test]
fn a_fetch_of_many_cold_partitions_loads_little_more_than_fits_its_response() {
    let world = World::open(SimulatedDisk::new(1));
    let topics = (0..20).map(|number| {
        let name = format!("topic-{number}");
        world.create(&name, &[]).take().unwrap();
        assert_eq!(produced(&world.produce(&name, &batch(0, &VALUE))), ErrorCode::None);
        let partition = FetchPartition { partition_max_bytes: 60_000, ..FetchPartition::default() };
        FetchTopic { topic: name.into(), partitions: vec![partition].into(), ..FetchTopic::default() }
    });
    let fetch = FetchRequest { max_bytes: 100_000, session_epoch: -1, topics: topics.collect(), ..Default::default() };
    world.pass(61_000);
    world.disk.set_cold(true);
    let before = world.disk.bytes_read();
    assert!(matches!(world.send(&fetch, 12).take(), Some(Answer::Reply(reply)) if reply.splices.len() == 1));
    assert!(world.disk.bytes_read() - before < 200_000, "{} bytes were read", world.disk.bytes_read() - before);
}
