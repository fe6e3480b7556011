//! Flushes that run concurrently with other operations on a log.

use std::path::Path;
use std::sync::Arc;

use ottla_commit_log::layout::{LEADER_EPOCHS, SYNC_FAILED};
use ottla_commit_log::{EpochHistory, EpochStart, Files, FlushWork, Log, LogDirectory, LogSettings, NewBatch, Origin};
use ottla_records::{BatchBuilder, BatchOptions, BatchView};
use ottla_simulation::SimulatedDisk;
use ottla_vocabulary::{LeaderEpoch, Now, Offset, PartitionIndex, Timestamp, TopicId, TopicName, TopicPartition, Uuid};

fn append(log: &mut Log, epoch: i32) {
    append_value(log, epoch, b"a flight");
}

fn append_value(log: &mut Log, epoch: i32, value: &[u8]) {
    let mut builder = BatchBuilder::new(BatchOptions::default());
    builder.push(Timestamp(1000), None, Some(value), &[]);
    let bytes = builder.finish().unwrap();
    let batch = BatchView::parse(&bytes).unwrap();
    let batch = NewBatch { header: *batch.header(), records: batch.records_bytes() };
    log.append(batch, LeaderEpoch(epoch), Origin::Client, Now::default()).unwrap();
}

/// Creates a log with one unsynced record.
fn unsynced() -> (SimulatedDisk, Log) {
    let disk = SimulatedDisk::new(1);
    let mut directory = LogDirectory::open(Arc::new(disk.clone()), Path::new("/data")).unwrap();
    let partition = TopicPartition::new(TopicName::new("flights").unwrap(), PartitionIndex(0));
    let settings = Arc::new(LogSettings::default());
    let mut log = directory.create_log(&partition, TopicId(Uuid::ONE), settings, Now::default()).unwrap();
    append(&mut log, 0);
    (disk, log)
}

/// Runs a flush whose syncs fail, and discards its outcome. As on Linux, later syncs succeed.
fn fail_unnoticed(disk: &SimulatedDisk, work: FlushWork) {
    disk.set_syncs_fail(true);
    drop(work.run());
    disk.set_syncs_fail(false);
}

#[test]
fn a_flush_does_not_vouch_for_what_another_one_lost() {
    let (disk, mut log) = unsynced();
    let first = log.begin_flush().unwrap().unwrap();
    let second = log.begin_flush().unwrap().unwrap();
    fail_unnoticed(&disk, first);
    log.finish_flush(second.run()).unwrap_err();
    assert_eq!(log.recovery_point(), Offset(0));
}

#[test]
fn a_flush_that_went_well_does_not_vouch_for_a_log_that_failed_meanwhile() {
    let (disk, mut log) = unsynced();
    let outcome = log.begin_flush().unwrap().unwrap().run();
    append(&mut log, 0);
    disk.set_syncs_fail(true);
    log.flush().unwrap_err();
    disk.set_syncs_fail(false);
    log.finish_flush(outcome).unwrap_err();
    assert_eq!(log.recovery_point(), Offset(0));
}

#[test]
fn a_stop_is_unclean_after_a_flush_that_failed_unnoticed() {
    let (disk, mut log) = unsynced();
    let work = log.begin_flush().unwrap().unwrap();
    fail_unnoticed(&disk, work);
    log.close(Now::default()).unwrap_err();
    assert!(disk.file(&Path::new("/data/flights-0").join(SYNC_FAILED)).length().is_ok(), "the next process is told");
}

#[test]
fn what_was_replaced_during_a_flush_is_synced_by_the_next() {
    let (disk, mut log) = unsynced();
    let outcome = log.begin_flush().unwrap().unwrap().run();
    append(&mut log, 1); // which replaces the file of epochs
    log.finish_flush(outcome).unwrap();
    assert_eq!(log.recovery_point(), Offset(1));
    log.flush().unwrap();
    let expected =
        [(0, 0), (1, 1)].map(|(epoch, start)| EpochStart { epoch: LeaderEpoch(epoch), start: Offset(start) });
    for seed in 0..20 {
        let after = disk.after_power_loss(seed);
        let epochs = EpochHistory::read(&after, &Path::new("/data/flights-0").join(LEADER_EPOCHS)).unwrap();
        assert_eq!(epochs.entries(), expected, "seed {seed}");
    }
}

/// Appends until a write-back is due. Returns the number of mebibytes appended, and the work.
fn append_until_write_back(log: &mut Log) -> (usize, FlushWork) {
    let mebibyte = vec![7; 1 << 20];
    for count in 1..100 {
        append_value(log, 0, &mebibyte);
        if log.needs_write_back() {
            return (count, log.begin_flush().unwrap().unwrap());
        }
    }
    panic!("nothing is written back");
}

#[test]
fn a_busy_log_is_written_back_again_and_again_and_one_flush_at_a_time() {
    let (_, mut log) = unsynced();
    let (first, work) = append_until_write_back(&mut log);
    assert_eq!(first, 64);
    let up_to = work.up_to();
    for _ in 0..64 {
        append_value(&mut log, 0, &[7; 1 << 20]);
        assert!(!log.needs_write_back(), "the disk is busy with the first");
    }
    log.finish_flush(work.run()).unwrap();
    assert_eq!(log.recovery_point(), up_to);
    let (next, work) = append_until_write_back(&mut log);
    assert_eq!(next, 1, "what came meanwhile counts");
    drop(work);
    assert_eq!(append_until_write_back(&mut log).0, 64, "a flush that was given up does not stop the next");
}

/// The flushed log has moved to another directory, and its old folder is gone.
#[test]
fn a_flush_that_a_move_overtook_says_nothing_of_the_new_log() {
    let (disk, mut log) = unsynced();
    let work = log.begin_flush().unwrap().unwrap();
    let partition = TopicPartition::new(TopicName::new("flights").unwrap(), PartitionIndex(0));
    let other = LogDirectory::open(Arc::new(disk), Path::new("/other")).unwrap();
    let settings = Arc::new(LogSettings::default());
    let mut copy = other.begin_copy(&partition, TopicId(Uuid::ONE), settings, Uuid([2; 16]), Now::default()).unwrap();
    append(&mut copy.log, 0);
    let replaced = copy.replace(&mut log, Uuid([3; 16]), Now::default()).unwrap();
    assert!(replaced.synced.is_ok() && log.folder().starts_with("/other"));
    log.finish_flush(work.run()).unwrap();
    append(&mut log, 0);
    log.flush().unwrap();
    assert_eq!(log.recovery_point(), Offset(2));
}

#[test]
fn records_are_synced_although_a_full_disk_has_no_room_for_their_epoch() {
    let (disk, mut log) = unsynced();
    disk.set_capacity(Some(disk.used()));
    assert!(log.flush().unwrap_err().may_be_transient());
    assert_eq!(log.recovery_point(), Offset(0), "recovery must still find the epoch in the batch");
    for seed in 0..20 {
        let segment = disk.after_power_loss(seed).facts(&log.folder().join("00000000000000000000.log")).unwrap();
        assert_eq!(segment.map(|found| found.length), Some(log.bytes()), "seed {seed}");
    }
    disk.set_capacity(None);
    log.flush().unwrap();
    assert_eq!(log.recovery_point(), Offset(1));
}
