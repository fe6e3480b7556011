//! A node whose synced topics share a journal.

use std::io::IoSlice;
use std::path::Path;

use ottla_commit_log::Files;
use ottla_commit_log::files::read_whole;
use ottla_simulation::SimulatedDisk;
use ottla_wire::create_topics_request::CreatableTopic;
use ottla_wire::produce_request::{PartitionProduceData, TopicProduceData};
use ottla_wire::{CreateTopicsRequest, ProduceRequest, ProduceResponse, Records};

use crate::world::{World, batch, read};

const PARTITIONS: i32 = 32;

fn start(disk: SimulatedDisk, journal_bytes: u64) -> World {
    let properties = format!("log.dirs=/data\nlog.flush.interval.messages=1\nottla.journal.bytes={journal_bytes}");
    World::start_with(disk, &properties).unwrap()
}

/// Starts a node whose partitions have one record each, and so have synced their new files.
fn with_topic(disk: SimulatedDisk, journal_bytes: u64) -> World {
    let world = start(disk, journal_bytes);
    let topic =
        CreatableTopic { name: "wide".into(), num_partitions: PARTITIONS, replication_factor: 1, ..Default::default() };
    let request = CreateTopicsRequest { topics: vec![topic].into(), timeout_ms: 60_000, validate_only: false };
    world.send(&request, 7).take().expect("it is made at once");
    assert_eq!(produce(&world, 0), PARTITIONS);
    world
}

/// Writes a batch to each partition in one request, and returns the number that are acknowledged.
fn produce(world: &World, sequence: i32) -> i32 {
    let bytes = batch(sequence, &[7; 100]);
    let topic_id = world.apis.node().image().topics.by_text("wide").unwrap().id.0;
    let data = |index| PartitionProduceData { index, records: Some(Records::Bytes(&bytes)) };
    let topic =
        TopicProduceData { topic_id, partition_data: (0..PARTITIONS).map(data).collect(), ..Default::default() };
    let request = ProduceRequest { acks: -1, timeout_ms: 9000, topic_data: vec![topic].into(), ..Default::default() };
    let answer = world.send(&request, 13).take().expect("it is answered at once");
    let response = read::<ProduceResponse<'_>>(&answer, 13);
    let topic = response.responses.iter().next().unwrap();
    topic.partition_responses.iter().map(|partition| i32::from(partition.error_code == 0)).sum()
}

#[test]
fn a_batch_costs_at_most_a_tenth_of_a_sync_even_while_the_journal_wraps() {
    let syncs_per_batch = |journal_bytes, requests: i32| {
        let world = with_topic(SimulatedDisk::new(1), journal_bytes);
        world.disk.story();
        (1..=requests).for_each(|sequence| {
            assert_eq!(produce(&world, sequence), PARTITIONS);
            world.pass(20);
        });
        let syncs = world.disk.story().iter().filter(|line| line.contains(": Sync ")).count();
        syncs as f64 / f64::from(requests * PARTITIONS)
    };
    assert!(1.0 <= syncs_per_batch(0, 2));
    // A request takes two of the 256 pages.
    let shared = syncs_per_batch(1 << 20, 200);
    assert!(shared <= 0.1, "{shared}");
}

#[test]
fn a_full_journal_loses_nothing_and_is_replayed_whatever_the_next_setting_is() {
    let world = with_topic(SimulatedDisk::new(1), 1 << 16);
    for sequence in 1..13 {
        assert_eq!(produce(&world, sequence), PARTITIONS);
        // No time passes before this, so the flushes pause and the journal fills up.
        if sequence == 10 {
            world.pass(500);
        }
        let after = start(world.disk.after_power_loss(sequence as u64), [0, 1 << 17][sequence as usize % 2]);
        let metrics = after.apis.node().metrics();
        let whole = metrics.partitions.iter().filter(|one| one.log_end.0 == i64::from(sequence + 1));
        assert_eq!(whole.filter(|one| one.topic.as_str() == "wide").count(), PARTITIONS as usize, "after {sequence}");
    }
}

#[test]
fn a_damaged_last_commit_is_counted_until_its_file_is_deleted() {
    let world = with_topic(SimulatedDisk::new(1), 1 << 16);
    let path = Path::new("/data/ottla-journal");
    assert_eq!(produce(&world, 1), PARTITIONS);
    world.pass(3000);
    let disk = world.disk.after_power_loss(1);
    let last = read_whole(&disk, path, u64::MAX).unwrap().unwrap().iter().rposition(|byte| *byte != 0).unwrap();
    disk.file(path).write_at(last as u64, &[IoSlice::new(&[0])]).unwrap();
    let after = start(disk, 1 << 16);
    let count = || after.apis.node().replicas.directories()[0].damaged_journal_count();
    after.pass(3000);
    assert_eq!((count(), after.apis.node().replicas.folders.has_lost()), (1, true));
    assert_eq!(after.disk.facts(Path::new("/data/wide-0/ottla-damaged")), Ok(None), "the loss has been reported");
    after.disk.remove(Path::new("/data/ottla-journal.damaged-1")).unwrap();
    after.pass(2000);
    assert_eq!(count(), 0);
}

#[test]
fn a_failed_sync_of_the_journal_fails_the_directory() {
    let world = with_topic(SimulatedDisk::new(1), 1 << 16);
    world.disk.set_syncs_fail(true);
    assert_eq!(produce(&world, 1), 0);
    let failure = world.apis.node().replicas.directories()[0].failure().map(str::to_owned);
    assert_eq!(failure.as_deref(), Some("sync /data/ottla-journal: input/output error"));
}

#[test]
fn a_disk_without_room_for_the_journal_works_without_one() {
    let disk = SimulatedDisk::new(1);
    disk.set_capacity(Some(4 << 20));
    let world = with_topic(disk, 8 << 20);
    assert_eq!(produce(&world, 1), PARTITIONS);
    assert_eq!(world.disk.facts(Path::new("/data/ottla-journal")), Ok(None));
}
