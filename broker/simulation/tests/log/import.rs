//! Batches that are appended at their own offsets.

use std::path::Path;
use std::sync::Arc;

use ottla_commit_log::layout::{LOG, segment_path};
use ottla_commit_log::{AppendError, Checkpointed, Files, Log, NewBatch, Origin, ReadLimits};
use ottla_records::{BatchBuilder, BatchOptions, BatchView};
use ottla_simulation::SimulatedDisk;
use ottla_vocabulary::{LeaderEpoch, Now, Offset, Timestamp};

/// Creates a log, or recovers all of it.
fn open(disk: &SimulatedDisk, folder: &str) -> Log {
    disk.create_folder(Path::new(folder)).unwrap();
    Log::open(Arc::new(disk.clone()), folder.into(), Arc::default(), Checkpointed::default(), Now::default()).unwrap().0
}

/// Imports a batch of ten offsets. Returns whether it was stored.
fn import(log: &mut Log, follows: i64, base: i64, epoch: i32) -> Result<bool, AppendError> {
    let mut builder = BatchBuilder::new(BatchOptions { base_offset: Offset(base), ..BatchOptions::default() });
    builder.push(Timestamp(5), None, Some(b"a flight"), &[]);
    let bytes = builder.finish_at(9).unwrap();
    let batch = BatchView::parse(&bytes).unwrap();
    let batch = NewBatch { header: *batch.header(), records: batch.records_bytes() };
    let appended = log.append(batch, LeaderEpoch(epoch), Origin::Import { follows: Offset(follows) }, Now::default());
    appended.map(|appended| appended.duplicate_of.is_none())
}

fn content(log: &mut Log) -> Vec<u8> {
    let limits = ReadLimits { upper_bound: Offset(i64::MAX), bytes_max: 0, at_least_one: true };
    let (mut offset, mut content) = (Offset::ZERO, Vec::new());
    while let Some(span) = log.read(offset, limits).unwrap() {
        let bytes = span.read().unwrap();
        offset = BatchView::parse(&bytes).unwrap().header().next_offset();
        content.extend(bytes);
    }
    assert_eq!(offset, log.log_end());
    content
}

#[test]
fn gaps_of_any_size_are_replicated_and_recovered() {
    let gaps = ((1 << 31) - 22..(1 << 31) + 4).chain([0, 1, 2, 1 << 40]);
    for (gap, epoch) in gaps.flat_map(|gap| [(gap, 0), (gap, 1)]) {
        let disk = SimulatedDisk::new(1);
        let (mut leader, mut follower) = (open(&disk, "/leader"), open(&disk, "/follower"));
        assert_eq!(import(&mut leader, 0, gap, 0), Ok(true));
        assert_eq!(import(&mut leader, gap + 10, 2 * gap + 10, epoch), Ok(true));
        let written = content(&mut leader);
        follower.append_replicated(&written, Now::default()).unwrap();
        for folder in ["/leader", "/follower"] {
            let mut log = open(&disk, folder);
            assert_eq!(log.log_end(), Offset(2 * gap + 20), "{folder} with a gap of {gap}");
            assert_eq!(content(&mut log), written);
        }
    }
}

#[test]
fn an_import_is_stored_once_and_only_after_its_predecessor() {
    let mut log = open(&SimulatedDisk::new(1), "/leader");
    assert_eq!((import(&mut log, 0, 5, 0), import(&mut log, 0, 5, 1)), (Ok(true), Ok(false)));
    for (follows, base) in [(16, 30), (0, 14), (0, 6)] {
        assert!(matches!(import(&mut log, follows, base, 1), Err(AppendError::ImportOutOfOrder { .. })));
    }
    assert_eq!(import(&mut log, 15, 30, 1), Ok(true));
    assert_eq!(log.epoch_end_offset(LeaderEpoch(0)), Some((LeaderEpoch(0), Offset(15))), "the gap is in the new epoch");
}

#[test]
fn a_log_does_not_end_in_the_gap_before_a_torn_batch() {
    for length in [0, 30] {
        let disk = SimulatedDisk::new(1);
        let mut log = open(&disk, "/leader");
        assert_eq!((import(&mut log, 0, 0, 0), import(&mut log, 10, 1 << 40, 0)), (Ok(true), Ok(true)));
        disk.file(&segment_path(log.folder(), Offset(1 << 40), LOG)).truncate(length).unwrap();
        let mut log = open(&disk, "/leader");
        assert_eq!((log.log_end(), import(&mut log, 10, 10, 0)), (Offset(10), Ok(true)));
    }
}

#[test]
fn a_segment_without_records_does_not_hold_up_retention() {
    let (mut leader, mut log) = (open(&SimulatedDisk::new(1), "/leader"), open(&SimulatedDisk::new(1), "/follower"));
    let today = Now { wall: Timestamp(1 << 40), ..Now::default() };
    import(&mut leader, 0, 1 << 40, 0).unwrap();
    log.truncate_fully_and_start_at(Offset::ZERO, today).unwrap();
    log.append_replicated(&content(&mut leader), today).unwrap();
    log.advance_high_watermark(log.log_end());
    assert_eq!(log.retain(true, today), Ok(2));
}
