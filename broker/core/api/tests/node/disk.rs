//! A node's background work on its disk: retention and checkpoints.

use std::path::Path;

use ottla_node::Node;
use ottla_vocabulary::Timestamp;
use ottla_wire::delete_records_request::{DeleteRecordsPartition, DeleteRecordsTopic};
use ottla_wire::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use ottla_wire::{DeleteRecordsRequest, DeleteRecordsResponse, ErrorCode, ListOffsetsRequest, ListOffsetsResponse};

use crate::world::{Starting, World, batch, batch_at, read, reply, values};

const HOUR: u64 = 3_600_000;

/// Returns the segments of partition 0, except those awaiting deletion.
fn segments(folder: &Path, topic: &str) -> Vec<String> {
    let entries = std::fs::read_dir(folder.join(format!("{topic}-0"))).unwrap();
    let names = entries.map(|entry| entry.unwrap().file_name().into_string().unwrap());
    let mut logs: Vec<String> = names.filter(|name| name.ends_with(".log")).collect();
    logs.sort();
    logs.iter().map(|name| name.trim_start_matches('0').trim_end_matches(".log").to_owned()).collect()
}

fn offset(world: &mut World, topic: &str, timestamp: i64) -> i64 {
    let partition = ListOffsetsPartition { partition_index: 0, current_leader_epoch: -1, timestamp };
    let topic = ListOffsetsTopic { name: topic.to_owned().into(), partitions: vec![partition].into() };
    let request = ListOffsetsRequest { replica_id: -1, topics: vec![topic].into(), ..ListOffsetsRequest::default() };
    let bytes = world.ask(&request, 8);
    let response = read::<ListOffsetsResponse<'_>>(&bytes, 8);
    response.topics.iter().next().unwrap().partitions.iter().next().unwrap().offset
}

/// Appends a batch of one record with the current time.
fn produce_now(world: &mut World, topic: &str) {
    let time = Timestamp(world.now.wall.0);
    let (code, _) = world.produce(topic, &batch_at(&[&"x".repeat(400)], None, time), -1).unwrap();
    assert_eq!(code, ErrorCode::None);
}

#[test]
fn segments_roll_and_expire_by_time() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = World::new(folder.path(), "log.retention.check.interval.ms=60000\nlog.initial.task.delay.ms=1");
    let (hour, three_hours) = (HOUR.to_string(), (3 * HOUR).to_string());
    world.create_with("flights", 1, &[("segment.ms", &hour), ("retention.ms", &three_hours)]);
    for _ in 0..3 {
        produce_now(&mut world, "flights");
        world.pass(HOUR - 1);
        produce_now(&mut world, "flights");
        world.pass(2);
    }
    assert_eq!(segments(folder.path(), "flights"), ["", "2", "4"]);
    world.upkeep();
    assert_eq!(segments(folder.path(), "flights").len(), 3, "the last record of the first is not that old");
    world.pass(HOUR);
    world.upkeep();
    assert_eq!(segments(folder.path(), "flights"), ["2", "4"]);
    assert_eq!((offset(&mut world, "flights", -2), offset(&mut world, "flights", -1)), (2, 6));
    world.pass(9 * HOUR);
    world.upkeep();
    assert_eq!(segments(folder.path(), "flights"), ["6"], "even the last one goes when all of it is old");
    assert_eq!((offset(&mut world, "flights", -2), offset(&mut world, "flights", -1)), (6, 6));
}

#[test]
fn a_wall_clock_that_leaps_deletes_nothing() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = World::new(folder.path(), "log.retention.check.interval.ms=60000\nlog.initial.task.delay.ms=1");
    assert_eq!(world.create("flights", 1), 0);
    produce_now(&mut world, "flights");
    world.pass(5000);
    world.runtime.set_wall(Timestamp(world.now.wall.0 + 365 * 24 * 3_600_000));
    world.upkeep();
    assert_eq!(offset(&mut world, "flights", -2), 0);
    world.pass(3_600_000);
    world.upkeep();
    assert_eq!(offset(&mut world, "flights", -2), 1, "nobody set it right for an hour");
}

#[test]
fn the_oldest_segments_go_when_a_log_is_larger_than_it_may_be() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = World::new(folder.path(), "log.retention.check.interval.ms=60000\nlog.initial.task.delay.ms=1");
    world.create_with("flights", 1, &[("segment.bytes", "1048576"), ("retention.bytes", "2500000")]);
    for _ in 0..40 {
        let large = "x".repeat(100_000);
        assert_eq!(world.produce("flights", &batch(&[&large], None), -1).unwrap().0, ErrorCode::None);
    }
    assert_eq!(segments(folder.path(), "flights"), ["", "10", "20", "30"]);
    world.pass(60_000);
    world.upkeep();
    assert_eq!(segments(folder.path(), "flights"), ["10", "20", "30"], "without the second it would be too small");
    assert_eq!(offset(&mut world, "flights", -2), 10);
}

#[test]
fn the_records_of_internal_topics_cannot_be_deleted() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = World::new(folder.path(), "offsets.topic.num.partitions=1\ntransaction.state.log.num.partitions=1");
    crate::transactions::client::create_coordinators(&mut world);
    for name in ["__consumer_offsets", "__transaction_state"] {
        let partition = DeleteRecordsPartition { partition_index: 0, offset: -1 };
        let topic = DeleteRecordsTopic { name: name.into(), partitions: vec![partition].into() };
        let bytes = world.ask(&DeleteRecordsRequest { topics: vec![topic].into(), timeout_ms: 1000 }, 2);
        let response = read::<DeleteRecordsResponse<'_>>(&bytes, 2);
        let partition = response.topics.iter().next().unwrap().partitions.iter().next().unwrap();
        assert_eq!(ErrorCode::from_code(partition.error_code), ErrorCode::InvalidTopicException, "{name}");
    }
}

#[test]
fn deleted_records_stay_deleted_and_their_segments_go() {
    let folder = tempfile::tempdir().unwrap();
    let delete = |world: &mut World, offset: i64| {
        let partition = DeleteRecordsPartition { partition_index: 0, offset };
        let topic = DeleteRecordsTopic { name: "flights".into(), partitions: vec![partition].into() };
        let bytes = world.ask(&DeleteRecordsRequest { topics: vec![topic].into(), timeout_ms: 1000 }, 2);
        let response = read::<DeleteRecordsResponse<'_>>(&bytes, 2);
        let partition = response.topics.iter().next().unwrap().partitions.iter().next().unwrap();
        (ErrorCode::from_code(partition.error_code), partition.low_watermark)
    };
    {
        let mut world = World::new(folder.path(), "log.initial.task.delay.ms=1\nlog.retention.check.interval.ms=60000");
        world.create_with("flights", 1, &[("segment.ms", "1000")]);
        for _ in 0..3 {
            produce_now(&mut world, "flights");
            world.pass(2000);
        }
        assert_eq!(delete(&mut world, 4), (ErrorCode::OffsetOutOfRange, -1));
        assert_eq!(delete(&mut world, 2), (ErrorCode::None, 2));
        assert_eq!(values(&reply(world.fetch("flights", 1, (0, -1), 0))), Err(ErrorCode::OffsetOutOfRange));
        world.pass(60_000);
        world.upkeep();
        assert_eq!(segments(folder.path(), "flights"), ["2"]);
        assert_eq!(delete(&mut world, -1), (ErrorCode::None, 3), "up to the high watermark");
        world.pass(60_000);
        world.upkeep();
    }
    let mut world = World::new(folder.path(), "");
    assert_eq!(offset(&mut world, "flights", -2), 3, "after a crash as well");
}

#[test]
fn checkpoints_are_written_in_their_own_intervals_and_only_when_they_say_something_new() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = World::new(folder.path(), "");
    world.create("flights", 1);
    produce_now(&mut world, "flights");
    let path = folder.path().join("replication-offset-checkpoint");
    let high_watermark = || std::fs::read_to_string(&path).unwrap_or_default().contains("flights 0 1");
    world.pass(4000);
    assert!(!high_watermark());
    world.pass(2000);
    assert!(high_watermark());
    std::fs::remove_file(&path).unwrap();
    world.pass(10_000);
    assert!(!path.exists(), "nothing was new");
    let recovery_points = folder.path().join("recovery-point-offset-checkpoint");
    assert!(!recovery_points.exists());
    world.pass(60_000);
    world.upkeep();
    assert!(std::fs::read_to_string(recovery_points).unwrap().contains("flights 0 1"));
}

#[test]
fn a_log_that_could_not_be_opened_keeps_its_checkpoint_and_its_directory_gets_no_clean_mark() {
    let folder = tempfile::tempdir().unwrap();
    let recovery_points = || std::fs::read_to_string(folder.path().join("recovery-point-offset-checkpoint")).unwrap();
    {
        let mut world = World::new(folder.path(), "");
        world.create("flights", 1);
        world.create("quakes", 1);
        produce_now(&mut world, "flights");
        world.pass(60_000);
        world.upkeep();
        assert!(recovery_points().contains("flights 0 1"));
    }
    // No valid segment is this long.
    let segment = folder.path().join("flights-0/00000000000000000000.log");
    let segment = std::fs::OpenOptions::new().write(true).open(segment).unwrap();
    let length = segment.metadata().unwrap().len();
    segment.set_len(3 << 30).unwrap();
    {
        let mut world = World::new(folder.path(), "");
        assert_eq!(world.produce("flights", &batch(&["a"], None), -1), Some((ErrorCode::KafkaStorageError, -1)));
        produce_now(&mut world, "quakes");
        world.pass(60_000);
        world.upkeep();
        assert!(recovery_points().contains("flights 0 1") && recovery_points().contains("quakes 0 1"));
        world.stop();
    }
    assert!(recovery_points().contains("flights 0 1") && recovery_points().contains("quakes 0 1"));
    let mark = folder.path().join(".kafka_cleanshutdown");
    assert!(!mark.exists());
    segment.set_len(length).unwrap();
    let mut world = World::new(folder.path(), "");
    assert_eq!(offset(&mut world, "flights", -1), 1);
    world.stop();
    assert!(mark.exists());
}

#[test]
fn any_log_that_could_not_be_opened_prevents_the_clean_mark() {
    let (folder, aside) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let mut world = World::new(folder.path(), "");
    assert_eq!(world.create("flights", 2), 0);
    drop(world);
    let logs = ["flights-0", "flights-1"].map(|name| folder.path().join(name));
    for log in &logs {
        // No valid segment is this long.
        let segment = std::fs::OpenOptions::new().write(true).open(log.join("00000000000000000000.log")).unwrap();
        segment.set_len(3 << 30).unwrap();
    }
    // A partition without a folder needs no recovery, but the other one does.
    for log in &logs {
        let mut world = World::new(folder.path(), "");
        std::fs::rename(log, aside.path().join("log")).unwrap();
        world.stop();
        drop(world);
        assert!(!folder.path().join(".kafka_cleanshutdown").exists());
        if log.exists() {
            std::fs::remove_dir_all(log).unwrap();
        }
        std::fs::rename(aside.path().join("log"), log).unwrap();
    }
}

#[test]
fn a_loss_of_synced_records_is_remembered_after_a_kill() {
    for loses_folder in [false, true] {
        let folder = tempfile::tempdir().unwrap();
        let (log, lives) = (folder.path().join("flights-0"), folder.path().join(".ottla_lives"));
        let mut world = World::new(folder.path(), "");
        assert_eq!(world.create("flights", 1), 0);
        produce_now(&mut world, "flights");
        world.pass(60_000);
        world.upkeep();
        drop(world);
        assert!(lives.exists());
        if loses_folder {
            std::fs::remove_dir_all(log).unwrap();
        } else {
            std::fs::write(log.join("00000000000000000000.log"), b"").unwrap();
        }
        drop(World::new(folder.path(), ""));
        assert!(!lives.exists(), "loses the folder: {loses_folder}");
    }
}

#[test]
fn a_stop_during_startup_leaves_no_clean_mark() {
    let folder = tempfile::tempdir().unwrap();
    assert_eq!(World::new(folder.path(), "").create("flights", 1), 0);
    Starting::with(folder.path(), "", Node::open).unwrap().started(1000).stop();
    assert!(!folder.path().join(".kafka_cleanshutdown").exists());
}
