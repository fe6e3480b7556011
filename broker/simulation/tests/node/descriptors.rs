//! A process that temporarily runs out of file descriptors.

use ottla_api::Answer;
use ottla_simulation::SimulatedDisk;
use ottla_waiting::{Disk, Work};
use ottla_wire::delete_records_request::{DeleteRecordsPartition, DeleteRecordsTopic};
use ottla_wire::fetch_request::{FetchPartition, FetchTopic};
use ottla_wire::{CreateTopicsResponse, DeleteRecordsRequest, DeleteRecordsResponse, ErrorCode, FetchRequest};

use crate::world::{World, batch, produced, read};

/// Each record is synced before it is acknowledged.
const FLUSHED: &[(&str, &str)] = &[("flush.messages", "1")];

#[test]
fn a_controller_goes_on_when_there_are_descriptors_again() {
    let world = World::open(SimulatedDisk::new(1));
    let code = |answer: &Answer| read::<CreateTopicsResponse<'_>>(answer, 7).topics.iter().next().unwrap().error_code;
    // The records are appended while descriptors are available, and synced after they have run out.
    world.runtime.hang(Disk(0), Work::Sync, true);
    let flights = world.create("flights", FLUSHED);
    world.disk.set_unopenable(Some(""));
    world.runtime.hang(Disk(0), Work::Sync, false);
    world.pass(20);
    assert!(flights.take().is_none(), "nobody is told of what is not on disk");
    let refused = world.create("trains", FLUSHED).take().expect("what cannot be appended is refused");
    assert_ne!(code(&refused), 0);
    world.disk.set_unopenable(None);
    world.pass(200);
    assert_eq!(code(&flights.take().expect("the sync is tried again soon")), 0);
    assert_eq!(code(&world.create("trains", FLUSHED).take().unwrap()), 0);
    let image = world.apis.node().image();
    assert!(image.topics.by_text("flights").is_some() && image.topics.by_text("trains").is_some());
}

#[test]
fn a_batch_that_is_not_synced_is_neither_acknowledged_nor_shown_until_it_is() {
    let world = World::open(SimulatedDisk::new(1));
    world.create("flights", FLUSHED).take().expect("it is made at once");
    let topic_id = world.apis.node().image().topics.by_text("flights").unwrap().id.0;
    let partition = FetchPartition { partition_max_bytes: 1000, ..FetchPartition::default() };
    let topic = FetchTopic { topic_id, partitions: vec![partition].into(), ..FetchTopic::default() };
    let fetch = FetchRequest {
        max_wait_ms: 10_000,
        min_bytes: 1,
        max_bytes: 1000,
        session_epoch: -1,
        topics: vec![topic].into(),
        ..FetchRequest::default()
    };
    let fetched = world.send(&fetch, 17);
    // The folder of a new log is synced with its first records.
    world.disk.set_unopenable(Some("flights-0"));
    let batch = batch(0, b"a");
    let (first, again) = (world.produce("flights", &batch), world.produce("flights", &batch));
    world.pass(3000);
    assert!(first.take().is_none() && again.take().is_none(), "it is in the log, and not on the disk");
    assert!(fetched.take().is_none(), "it is not shown");
    world.disk.set_unopenable(None);
    world.pass(2000);
    assert_eq!((produced(&first), produced(&again)), (ErrorCode::None, ErrorCode::None));
    assert!(fetched.take().is_some(), "it is shown to who waited");
    let disk = world.disk.after_power_loss(1);
    drop(world);
    assert_eq!(World::open(disk).log_end("flights"), 1);
}

#[test]
fn a_batch_in_the_log_is_acknowledged_even_if_the_log_cannot_be_written_back_yet() {
    let world = World::open(SimulatedDisk::new(1));
    world.create("flights", &[]).take().expect("it is made at once");
    let value = vec![7; 1_000_000];
    assert_eq!(produced(&world.produce("flights", &batch(0, &value))), ErrorCode::None);
    // The first flush of a log syncs this file, too.
    world.disk.set_unopenable(Some("leader-epoch-checkpoint"));
    for sequence in 1..70 {
        assert_eq!(produced(&world.produce("flights", &batch(sequence, &value))), ErrorCode::None, "{sequence}");
    }
    assert_ne!(world.disk.refusal_count(), 0, "too few bytes were written to start a write-back");
    world.disk.set_unopenable(None);
    world.pass(61_000);
    let disk = world.disk.after_power_loss(1);
    drop(world);
    assert_eq!(World::open(disk).log_end("flights"), 70, "the next checkpoint syncs it");
}

#[test]
fn a_deletion_of_records_is_acknowledged_only_when_it_can_be_checkpointed() {
    let world = World::open(SimulatedDisk::new(1));
    world.create("flights", FLUSHED).take().expect("it is made at once");
    for sequence in 0..3 {
        assert_eq!(produced(&world.produce("flights", &batch(sequence, b"x"))), ErrorCode::None);
    }
    let delete = || {
        let partitions = vec![DeleteRecordsPartition { partition_index: 0, offset: 2 }].into();
        let topics = vec![DeleteRecordsTopic { name: "flights".into(), partitions }].into();
        let answer = world.send(&DeleteRecordsRequest { topics, timeout_ms: 1000 }, 2).take().unwrap();
        let topic = read::<DeleteRecordsResponse<'_>>(&answer, 2).topics.iter().next().unwrap();
        ErrorCode::from_code(topic.partitions.iter().next().unwrap().error_code)
    };
    world.disk.set_unopenable(Some("log-start-offset-checkpoint.tmp"));
    assert_eq!(delete(), ErrorCode::KafkaStorageError);
    world.disk.set_unopenable(None);
    assert_eq!(delete(), ErrorCode::None);
    let after = World::open(world.disk.after_power_loss(1));
    assert_eq!(after.apis.node().metrics().partitions[0].log_start.0, 2);
}
