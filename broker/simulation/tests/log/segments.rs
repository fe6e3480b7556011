//! Segments that are corrupt, partly unreadable or idle.

mod damage;

use std::io::IoSlice;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use ottla_commit_log::layout::{LOG, OFFSET_INDEX, PRODUCER_SNAPSHOT, segment_path};
use ottla_commit_log::{Checkpointed, Files, Log, LogSettings, NewBatch, Origin, ReadError, ReadLimits};
use ottla_records::{BatchBuilder, BatchOptions, BatchView};
use ottla_simulation::{Fault, SimulatedDisk};
use ottla_vocabulary::{LeaderEpoch, Now, Offset, Timestamp};

use crate::retention::aborted;

pub(crate) const FOLDER: &str = "/flights-0";

/// Creates the log, or opens it after a clean shutdown.
fn open(disk: &SimulatedDisk, index_interval_bytes: u32) -> Log {
    disk.create_folder(Path::new(FOLDER)).unwrap();
    let settings = Arc::new(LogSettings { index_interval_bytes, ..LogSettings::default() });
    let checkpointed = Checkpointed { clean_stop: true, ..Checkpointed::default() };
    Log::open(Arc::new(disk.clone()), FOLDER.into(), settings, checkpointed, Now::default()).unwrap().0
}

fn path(suffix: &str) -> PathBuf {
    segment_path(Path::new(FOLDER), Offset::ZERO, suffix)
}

/// Appends a batch of one record, whose timestamp is its offset.
pub(crate) fn append(log: &mut Log) {
    let mut builder = BatchBuilder::new(BatchOptions::default());
    builder.push(Timestamp(log.log_end().0), None, Some(b"a flight"), &[]);
    let bytes = builder.finish().unwrap();
    let batch = BatchView::parse(&bytes).unwrap();
    let batch = NewBatch { header: *batch.header(), records: batch.records_bytes() };
    log.append(batch, LeaderEpoch(0), Origin::Client, Now::default()).unwrap();
}

/// Writes a closed log of six batches, all of them indexed but the first. Returns the size of one batch.
fn six_batches(disk: &SimulatedDisk) -> u64 {
    let mut log = open(disk, 0);
    (0..6).for_each(|_| append(&mut log));
    let batch_bytes = log.bytes() / 6;
    log.close(Now::default()).unwrap();
    batch_bytes
}

/// Returns the position at which a read from this offset starts.
fn position(log: &mut Log, offset: i64) -> Result<u64, ReadError> {
    let limits = ReadLimits { upper_bound: Offset(i64::MAX), bytes_max: 1 << 20, at_least_one: true };
    log.read(Offset(offset), limits).map(|span| span.unwrap().position)
}

#[test]
fn a_corrupt_index_is_rebuilt() {
    let disk = SimulatedDisk::new(1);
    let batch_bytes = six_batches(&disk);
    disk.file(&path(OFFSET_INDEX)).write_at(4, &[IoSlice::new(&1_u32.to_be_bytes())]).unwrap();
    assert_eq!(position(&mut open(&disk, 0), 1), Ok(batch_bytes));
}

#[test]
fn a_corrupt_index_that_cannot_be_rebuilt_is_bypassed() {
    let disk = SimulatedDisk::new(1);
    let batch_bytes = six_batches(&disk);
    disk.file(&path(OFFSET_INDEX)).write_at(4, &[IoSlice::new(&1_u32.to_be_bytes())]).unwrap();
    let mut log = open(&disk, 0);
    (0..10).for_each(|next| disk.plan(disk.operations() + next, Fault::Io));
    assert_eq!(position(&mut log, 1), Ok(batch_bytes));
}

/// Retention would otherwise take the segment for older than it is.
#[test]
fn an_interrupted_rebuild_is_repeated_after_a_restart() {
    for (operation, seed) in (0..30).flat_map(|operation| (0..8).map(move |seed| (operation, seed))) {
        let disk = SimulatedDisk::new(seed);
        let mut log = open(&disk, 0);
        (0..200).for_each(|_| append(&mut log));
        log.roll(Now::default()).unwrap();
        log.close(Now::default()).unwrap();
        disk.sync_folder(Path::new("/")).unwrap();
        disk.file(&path(OFFSET_INDEX)).truncate(3).unwrap();

        let mut log = open(&disk, 0);
        disk.plan(disk.operations() + operation, Fault::Io);
        let _interrupted = log.offset_for_time(Timestamp(199));
        for after in [disk.after_kill(seed), disk.after_power_loss(seed)] {
            let found = open(&after, 0).offset_for_time(Timestamp(199)).unwrap();
            assert_eq!(found.map(|found| found.offset), Some(Offset(199)), "operation {operation}, seed {seed}");
        }
    }
}

#[test]
fn a_corrupt_batch_does_not_hide_the_batches_after_it() {
    let disk = SimulatedDisk::new(1);
    let batch_bytes = six_batches(&disk);
    let magic = 2 * batch_bytes + 16;
    disk.file(&path(LOG)).write_at(magic, &[IoSlice::new(&[9])]).unwrap();

    let mut log = open(&disk, 0);
    assert!(matches!(position(&mut log, 2), Err(ReadError::Corrupt { .. })));
    assert_eq!(position(&mut log, 4), Ok(4 * batch_bytes));
    assert_eq!(log.offset_of_max_timestamp().unwrap().unwrap().timestamp, Timestamp(5));
}

#[test]
fn an_unreadable_marker_does_not_leave_its_transaction_open() {
    let disk = SimulatedDisk::new(1);
    let log = aborted(&disk, true);
    let (folder, end, bytes) = (log.folder().to_owned(), log.log_end(), log.bytes());
    // Without the snapshot, the producer state is replayed from the sealed segment.
    disk.remove(&segment_path(&folder, end, PRODUCER_SNAPSHOT)).unwrap();
    disk.spoil(&segment_path(&folder, Offset::ZERO, LOG), bytes - 1..bytes);

    let checkpointed = Checkpointed { recovery_point: end, ..Checkpointed::default() };
    let opened = Log::open(Arc::new(disk), folder, Arc::default(), checkpointed, Now::default());
    assert_eq!(opened.ok().and_then(|(log, _)| log.producers().first_unstable()), None);
}

#[test]
fn idle_periods_neither_rebuild_nor_starve_the_indexes() {
    let disk = SimulatedDisk::new(1);
    let append_after_rest = |log: &mut Log| {
        log.rest();
        log.rest();
        append(log);
    };
    let mut log = open(&disk, 200);
    (0..2).for_each(|_| append_after_rest(&mut log));
    assert_eq!(disk.facts(&path(OFFSET_INDEX)), Ok(None), "a rebuild would have created and synced the file");
    log.close(Now::default()).unwrap();

    let mut log = open(&disk, 200);
    (0..10).for_each(|_| append_after_rest(&mut log));
    log.close(Now::default()).unwrap();
    assert_eq!(disk.file(&path(OFFSET_INDEX)).length(), Ok(3 * 8), "an entry for every third batch");
}
