//! Offset gaps between the segments of a log that was not closed cleanly. They are either lost records or legitimate.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use ottla_commit_log::checkpoint::write_offsets;
use ottla_commit_log::layout::{CLEANER_OFFSETS, LOG, segment_path};
use ottla_commit_log::{Files, Log, LogDirectory, LogSettings, ReadError, ReadLimits};
use ottla_records::{BatchBuilder, BatchHeader, BatchOptions, BatchView};
use ottla_simulation::{Fault, SimulatedDisk};
use ottla_vocabulary::{LeaderEpoch, Now, Offset, PartitionIndex, Timestamp, TopicId, TopicName, TopicPartition, Uuid};

fn flights() -> TopicPartition {
    TopicPartition::new(TopicName::new("flights").unwrap(), PartitionIndex(0))
}

/// Builds a single-record batch as a leader sends it.
fn batch(offset: i64) -> Vec<u8> {
    let mut builder = BatchBuilder::new(BatchOptions::default());
    builder.push(Timestamp(1000), None, Some(b"a flight"), &[]);
    let bytes = builder.finish().unwrap();
    let batch = BatchView::parse(&bytes).unwrap();
    let header = BatchHeader { base_offset: Offset(offset), partition_leader_epoch: LeaderEpoch(0), ..*batch.header() };
    [&header.to_bytes()[..], batch.records_bytes()].concat()
}

/// Creates an unsynced log with these records, two per segment.
fn log_of(offsets: impl IntoIterator<Item = i64>) -> SimulatedDisk {
    let disk = SimulatedDisk::new(1);
    let mut directory = LogDirectory::open(Arc::new(disk.clone()), Path::new("/data")).unwrap();
    let mut log = directory.create_log(&flights(), TopicId(Uuid::ONE), settings(), Now::default()).unwrap();
    for offset in offsets {
        log.append_replicated(&batch(offset), Now::default()).unwrap();
    }
    disk.after_kill(2)
}

fn settings() -> Arc<LogSettings> {
    Arc::new(LogSettings { segment_bytes: 2 * batch(0).len() as u32, ..LogSettings::default() })
}

fn open(disk: &SimulatedDisk) -> Log {
    let mut directory = LogDirectory::open(Arc::new(disk.clone()), Path::new("/data")).unwrap();
    directory.open_log(&flights(), settings(), Now::default()).unwrap().0
}

fn segment(base: i64) -> PathBuf {
    segment_path(Path::new("/data/flights-0"), Offset(base), LOG)
}

#[test]
fn a_log_ends_before_what_a_loss_of_power_took_from_a_segments_end() {
    for left in [0, 1] {
        let disk = log_of(0..8);
        disk.file(&segment(2)).truncate(left * batch(0).len() as u64).unwrap();
        assert_eq!(open(&disk).log_end(), Offset(2 + left as i64));
        assert_eq!(disk.facts(&segment(4)).unwrap(), None, "what came after it would be a log with a hole");
    }
}

#[test]
fn a_log_goes_on_behind_what_compaction_took() {
    let disk = log_of(0..8);
    disk.file(&segment(2)).truncate(batch(0).len() as u64).unwrap();
    let cleaned = [(flights(), Offset(4))].into();
    write_offsets(&disk, &Path::new("/data").join(CLEANER_OFFSETS), &cleaned).unwrap();
    let mut log = open(&disk);
    assert_eq!((log.log_end(), log.segment_count()), (Offset(8), 4));
    log.append_replicated(&batch(8), Now::default()).unwrap();
    assert_eq!(open(&disk.after_kill(3)).log_end(), Offset(9));
}

#[test]
fn a_log_goes_on_behind_a_leap_of_its_offsets() {
    const FAR: i64 = 1 << 40;
    let disk = log_of([0, FAR, FAR + 1]);
    let mut log = open(&disk);
    assert_eq!((log.log_end(), log.segment_count()), (Offset(FAR + 2), 2));
    log.append_replicated(&batch(FAR + 2), Now::default()).unwrap();
    // The same if only the new segment's name survived.
    disk.file(&segment(FAR)).truncate(0).unwrap();
    let mut log = open(&disk.after_kill(3));
    assert_eq!(log.log_end(), Offset(FAR));
    log.append_replicated(&batch(FAR), Now::default()).unwrap();
}

#[test]
fn batches_that_came_together_are_divided_among_small_segments() {
    let disk = SimulatedDisk::new(1);
    let mut directory = LogDirectory::open(Arc::new(disk), Path::new("/data")).unwrap();
    let mut log = directory.create_log(&flights(), TopicId(Uuid::ONE), settings(), Now::default()).unwrap();
    let together = (0..7).flat_map(batch).collect::<Vec<u8>>();
    log.append_replicated(&together, Now::default()).unwrap();
    assert_eq!((log.log_end(), log.segment_count(), log.bytes()), (Offset(7), 4, together.len() as u64));
}

#[test]
fn batches_before_a_bad_sector_stay_readable() {
    let disk = log_of(0..2);
    let mut log = open(&disk);
    let length = batch(0).len() as u64;
    let mut read = |offset: i64| {
        let limits = ReadLimits { upper_bound: Offset(2), bytes_max: 1000, at_least_one: true };
        log.read(Offset(offset), limits).map(|span| span.unwrap())
    };
    let both = read(0).unwrap();
    assert_eq!(u64::from(both.length), 2 * length);
    disk.spoil(&segment(0), length + 5..length + 6);
    assert!(both.read().is_err(), "now it is known");
    assert_eq!(read(0).unwrap().read().unwrap(), batch(0));
    assert!(matches!(read(1), Err(ReadError::Storage(_))));
}

#[test]
fn a_log_that_is_cut_in_a_gap_ends_with_its_last_batch() {
    // The segments begin at 0, 4 and 9.
    for (offset, end) in [(2, 1), (3, 1), (4, 4), (6, 4), (8, 8), (10, 9)] {
        let mut log = open(&log_of([0, 3, 7, 8, 12]));
        log.truncate_unchecked(Offset(offset), Now::default()).unwrap();
        assert_eq!(log.log_end(), Offset(end), "cut at {offset}");
        log.append_replicated(&batch(end), Now::default()).unwrap();
    }
}

#[test]
fn a_truncation_that_fails_halfway_leaves_the_size_of_the_remaining_segments() {
    for operation in 0.. {
        let disk = log_of(0..8);
        let mut log = open(&disk);
        disk.plan(disk.operations() + operation, Fault::Io);
        let truncated = log.truncate_unchecked(Offset(1), Now::default());
        let bytes = log.bytes();
        if log.segment_count() == 1 {
            break;
        }
        truncated.unwrap_err();
        assert_eq!(bytes, (2 * log.segment_count() * batch(0).len()) as u64, "at operation {operation}");
    }
}
