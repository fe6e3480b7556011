//! A log never forgets its offloaded records, and has no hole, whenever the power fails. Old segments are removed even
//! from a full disk.

use std::path::Path;
use std::sync::Arc;

use ottla_commit_log::files::{Durability, read_whole, replace_whole};
use ottla_commit_log::{FileError, Files, Log, LogDirectory, LogSettings, MetaProperties, ReadLimits};
use ottla_records::{BatchBuilder, BatchOptions, batches};
use ottla_simulation::SimulatedDisk;
use ottla_simulation::disk::Fault;
use ottla_vocabulary::*;

type Opened = (LogDirectory, Log);

fn name() -> TopicPartition {
    TopicPartition::new(TopicName::new("flights").unwrap(), PartitionIndex(0))
}

fn settings() -> Arc<LogSettings> {
    Arc::new(LogSettings { segment_bytes: 150, ..LogSettings::default() })
}

/// Creates a synced log with two records for each segment and five for each epoch. Each has its own producer.
fn filled(disk: &SimulatedDisk, end: i64) -> Opened {
    let mut directory = LogDirectory::open(Arc::new(disk.clone()), Path::new("/data")).unwrap();
    directory
        .write_meta(MetaProperties { cluster_id: "c".to_owned(), node_id: NodeId(1), directory_id: None })
        .unwrap();
    let mut log = directory.create_log(&name(), TopicId(Uuid::ONE), settings(), Now::default()).unwrap();
    for offset in 0..end {
        let mut builder = BatchBuilder::new(BatchOptions {
            base_offset: Offset(offset),
            partition_leader_epoch: LeaderEpoch(offset as i32 / 5),
            producer_id: ProducerId(offset),
            producer_epoch: ProducerEpoch(0),
            base_sequence: Sequence(0),
            ..BatchOptions::default()
        });
        builder.push(Timestamp(1), None, None, &[]);
        log.append_replicated(&builder.finish().unwrap(), Now::default()).unwrap();
    }
    log.advance_high_watermark(Offset(end));
    log.flush().unwrap();
    directory.checkpoint([(&name(), log.positions())]).unwrap();
    (directory, log)
}

/// Recovers a log, checks it, and returns the start of the partition and the bounds of the log.
fn recovered(disk: &SimulatedDisk) -> [i64; 3] {
    let mut directory = LogDirectory::open(Arc::new(disk.clone()), Path::new("/data")).unwrap();
    let (mut log, _) = directory.open_log(&name(), settings(), Now::default()).unwrap();
    let [start, local, end] = [log.partition_start().0, log.log_start().0, log.log_end().0];
    let meta = String::from_utf8(read_whole(disk, Path::new("/data/meta.properties"), 1000).unwrap().unwrap()).unwrap();
    assert_eq!(meta.contains("version=1\n"), !log.has_offloaded(), "older brokers must refuse offloaded records");
    for offset in start..end {
        assert_eq!(log.epoch_of(Offset(offset)), Some(LeaderEpoch(offset as i32 / 5)), "{:?}", [start, local, end]);
        assert!(log.producers().get(ProducerId(offset)).is_some(), "{offset} of {:?}", [start, local, end]);
    }
    let mut readable = 0;
    for offset in (local..end).map(Offset) {
        let span = log.read(offset, ReadLimits { upper_bound: Offset(end), bytes_max: 1, at_least_one: true });
        let bytes = span.unwrap().unwrap().read().unwrap();
        assert_eq!(batches(&bytes).next().unwrap().unwrap().header().base_offset, offset);
        readable += bytes.len() as u64;
    }
    if log.has_offloaded() {
        assert_eq!(log.bytes_from_start(), readable, "retention must not count offloaded segments twice");
    }
    [start, local, end]
}

/// Fails the power at each operation of a change to a log with the bounds 0, 2 and 12, and after the last.
fn check(
    change: impl Fn(&mut Opened) -> Result<(), FileError>,
    after: [i64; 3],
    is_between: impl Fn([i64; 3]) -> bool,
) {
    for operation in 0.. {
        let disk = SimulatedDisk::new(operation);
        let mut opened = filled(&disk, 12);
        assert_eq!(opened.1.offload(Offset(2), Now::default()), Ok(1));
        disk.plan(disk.operations() + operation, Fault::PowerLoss);
        let is_done = change(&mut opened).is_ok() && disk.has_power();
        for seed in 0..40 {
            let found = recovered(&disk.after_power_loss(seed));
            assert!(found == after || (!is_done && is_between(found)), "{found:?} at operation {operation}");
        }
        if is_done {
            return;
        }
    }
}

#[test]
fn offloading_and_deleting_are_atomic() {
    check(|(_, log)| log.offload(Offset(9), Now::default()).map(drop), [0, 8, 12], |found| found == [0, 2, 12]);
    check(|(_, log)| log.advance_log_start(Offset(1)), [1, 2, 12], |found| found == [0, 2, 12]);
    check(|(_, log)| log.advance_log_start(Offset(2)), [2, 2, 12], |found| found == [0, 2, 12]);
}

#[test]
fn continuing_after_a_remote_segment_is_atomic() {
    let state = filled(&SimulatedDisk::new(0), 20).1.state_at(Offset(18)).unwrap();
    check(|(_, log)| log.continue_after(state.clone(), Now::default()), [0, 18, 18], |found| found == [0, 2, 12]);
}

#[test]
fn truncating_into_offloaded_records_keeps_the_start() {
    let truncate =
        |(directory, log): &mut Opened| directory.recovery_points().truncate(&name(), log, Offset(1), Now::default());
    check(truncate, [0, 0, 0], |[start, ..]| start == 0);
}

#[test]
fn restarting_at_a_later_start_leaves_no_hole_after_the_offloaded_records() {
    let restart =
        |(directory, log): &mut Opened| directory.recovery_points().reset_to(&name(), log, Offset(20), Now::default());
    check(restart, [20, 20, 20], |[.., end]| end <= 12);
}

#[test]
fn a_full_disk_can_offload() {
    let disk = SimulatedDisk::new(0);
    let (_directory, mut log) = filled(&disk, 12);
    log.offload(Offset(2), Now::default()).unwrap();
    disk.set_capacity(Some(0)); // others take whatever is freed
    let _may_lack_space = log.offload(Offset(8), Now::default());
    assert_eq!((log.segment_count(), log.failure()), (4, None));
    disk.set_capacity(None);
    assert_eq!(recovered(&disk.after_kill(0)), [0, 4, 12]);
}

#[test]
fn a_full_disk_makes_room_for_its_first_offload_whenever_the_power_fails() {
    for operation in 0.. {
        let disk = SimulatedDisk::new(operation);
        let (_directory, mut log) = filled(&disk, 12);
        disk.set_capacity(Some(disk.used()));
        disk.plan(disk.operations() + operation, Fault::PowerLoss);
        let offloaded = log.offload(Offset(10), Now::default());
        disk.set_capacity(None);
        for seed in 0..10 {
            let found = recovered(&disk.after_power_loss(seed));
            assert!(found == [0, 10, 12] || (offloaded.is_err() && found == [0, 0, 12]), "{found:?} at {operation}");
        }
        if disk.has_power() {
            return assert_eq!(offloaded, Ok(5));
        }
    }
}

#[test]
fn retention_frees_a_full_disk() {
    for (retention_ms, retention_bytes, left) in [(0, -1, 1), (-1, 300, 3)] {
        let disk = SimulatedDisk::new(0);
        let (_directory, mut log) = filled(&disk, 12);
        log.set_settings(Arc::new(LogSettings { retention_ms, retention_bytes, ..LogSettings::default() }));
        disk.set_capacity(Some(disk.used()));
        let _may_lack_space = log.retain(true, Now { wall: Timestamp(10), ..Now::default() });
        assert_eq!((log.segment_count(), log.failure()), (left, None));
    }
}

#[test]
fn a_jitter_above_the_roll_time_does_not_roll_every_batch() {
    let (_directory, mut log) = filled(&SimulatedDisk::new(0), 1);
    log.set_settings(Arc::new(LogSettings { segment_ms: 600, segment_jitter_ms: 3600, ..LogSettings::default() }));
    for (offset, time, segments) in [(1, 1, 1), (2, 602, 2)] {
        let (base_offset, partition_leader_epoch) = (Offset(offset), LeaderEpoch(0));
        let mut builder =
            BatchBuilder::new(BatchOptions { base_offset, partition_leader_epoch, ..BatchOptions::default() });
        builder.push(Timestamp(time), None, None, &[]);
        log.append_replicated(&builder.finish().unwrap(), Now::default()).unwrap();
        assert_eq!(log.segment_count(), segments);
    }
}

#[test]
fn a_moved_log_keeps_the_producers_of_its_offloaded_records() {
    let (disk, now) = (SimulatedDisk::new(1), Now::default());
    let (_directory, mut log) = filled(&disk, 3);
    assert_eq!(log.offload(Offset(2), now), Ok(1));
    let other = LogDirectory::open(Arc::new(disk), Path::new("/other")).unwrap();
    let mut copy = other.begin_copy(&name(), TopicId(Uuid::ONE), settings(), Uuid([2; 16]), now).unwrap();
    let span = log.read(Offset(2), ReadLimits { upper_bound: Offset(3), bytes_max: 1, at_least_one: true });
    copy.append(&span.unwrap().unwrap().read().unwrap(), now).unwrap();
    copy.replace(&mut log, Uuid([3; 16]), now).unwrap();
    assert_eq!((log.partition_start(), log.producers().producers().len()), (Offset::ZERO, 3));
}

#[test]
fn records_that_kafka_offloaded_are_inherited_whenever_the_power_fails() {
    let inherit = |disk: &SimulatedDisk| {
        let found = LogDirectory::open(Arc::new(disk.clone()), Path::new("/data")).ok()?.find_inheritance().ok()?;
        found.partitions.iter().try_for_each(|partition| partition.accept(disk)).ok()
    };
    for operation in 0.. {
        let (disk, folder) = (SimulatedDisk::new(operation), Path::new("/data/flights-0"));
        drop(filled(&disk, 12));
        for base in [0, 2, 4] {
            disk.remove(&folder.join(format!("{base:020}.log"))).unwrap();
        }
        disk.sync_folder(folder).unwrap();
        let starts = Path::new("/data/log-start-offset-checkpoint");
        replace_whole(&disk, starts, b"0\n1\nflights 0 1\n", Durability::Synced).unwrap();
        disk.plan(disk.operations() + operation, Fault::PowerLoss);
        let is_done = inherit(&disk).is_some() && disk.has_power();
        for after in (0..10).map(|seed| disk.after_power_loss(seed)) {
            inherit(&after).unwrap();
            assert_eq!(recovered(&after), [1, 6, 12], "at operation {operation}");
        }
        if is_done {
            return;
        }
    }
}

#[test]
fn a_replica_that_starts_in_a_gap_offloads() {
    let (_directory, mut log) = filled(&SimulatedDisk::new(1), 0);
    let options =
        BatchOptions { base_offset: Offset(7), partition_leader_epoch: LeaderEpoch(3), ..BatchOptions::default() };
    let mut builder = BatchBuilder::new(options);
    builder.push(Timestamp(1), None, None, &[]);
    log.append_replicated(&builder.finish().unwrap(), Now::default()).unwrap();
    log.roll(Now::default()).unwrap();
    log.advance_high_watermark(Offset(8));
    log.flush().unwrap();
    assert_eq!(log.offload(Offset(8), Now::default()), Ok(1));
    assert_eq!((log.partition_start(), log.log_start()), (Offset(0), Offset(8)));
}
