//! The metadata log on a real disk, after crashes and failed writes.

use ottla_disk::Disk;
use ottla_metadata::bootstrap::{bootstrap_records, bootstrap_snapshot};
use ottla_metadata::log::encode_epoch_start;
use ottla_vocabulary::{NodeId, Timestamp};

use super::*;

fn open(folder: &Path, settings: LogSettings) -> MetadataLog {
    let files: Arc<dyn Files> = Arc::new(Disk::new(64));
    let mut directory = LogDirectory::open(Arc::clone(&files), folder).unwrap();
    MetadataLog::open(&files, &mut directory, settings, Now::default()).unwrap()
}

/// Returns a batch of epoch 1 with one control record.
fn batch(offset: i64) -> Vec<u8> {
    encode_epoch_start(NodeId(1), &[], &[], None, Offset(offset), LeaderEpoch(1), Timestamp(0)).unwrap()
}

#[test]
fn a_fetched_snapshot_replaces_a_longer_log_of_an_older_epoch_after_a_crash() {
    for (epoch, end) in [(1, 3), (2, 2)] {
        let folder = tempfile::tempdir().unwrap();
        let mut log = open(folder.path(), LogSettings::default());
        log.append_replicated(&[0, 1, 2].map(batch).concat(), Now::default(), &mut |_, _| {}).unwrap();
        let epoch = LeaderEpoch(epoch);
        log.begin_snapshot(SnapshotId { end: Offset(2), epoch }).unwrap().finish().unwrap();
        drop(log);
        assert_eq!(open(folder.path(), LogSettings::default()).end(), LogEnd::new(epoch, Offset(end)));
    }
}

#[test]
fn unfinished_snapshots_are_deleted_at_startup() {
    let folder = tempfile::tempdir().unwrap();
    let mut log = open(folder.path(), LogSettings::default());
    let id = SnapshotId { end: Offset(2), epoch: LeaderEpoch(1) };
    drop(log.begin_snapshot(id).unwrap());
    let unfinished = log.folder.join(id.file_name() + ".part");
    assert!(unfinished.exists());
    drop(log);
    open(folder.path(), LogSettings::default());
    assert!(!unfinished.exists());
}

#[test]
fn a_partly_appended_fetch_reports_the_control_records_that_reached_the_log() {
    let folder = tempfile::tempdir().unwrap();
    let segment_bytes = batch(0).len() as u32;
    let mut log = open(folder.path(), LogSettings { segment_bytes, ..LogSettings::default() });
    // The second batch needs a new segment, which cannot be created.
    std::fs::create_dir(log.folder.join("00000000000000000001.log")).unwrap();
    let mut reported = Vec::new();
    let appended =
        log.append_replicated(&[0, 1].map(batch).concat(), Now::default(), &mut |offset, _| reported.push(offset));
    assert!(appended.is_err());
    assert_eq!((log.end_offset(), reported), (Offset(1), vec![Offset(0)]));
}

#[test]
fn a_fetched_snapshot_is_verified_and_a_failed_one_leaves_no_file() {
    let folder = tempfile::tempdir().unwrap();
    let mut log = open(folder.path(), LogSettings::default());
    let whole = bootstrap_snapshot(bootstrap_records(&[]).unwrap(), None, Timestamp(0)).unwrap();
    let footer_bytes = batches(&whole).last().unwrap().unwrap().bytes().len();
    let truncated = &whole[..whole.len() - footer_bytes];
    let mut flipped = whole.clone();
    flipped[truncated.len() - 2] ^= 1;
    let unfinished = |log: &MetadataLog| {
        log.files.list(&log.folder).unwrap().iter().filter(|entry| is_unfinished(&entry.name)).count()
    };
    for (end, bytes, is_valid) in [(1, &whole[..], true), (2, truncated, false), (3, &flipped[..], false)] {
        let mut file = log.begin_snapshot(SnapshotId { end: Offset(end), epoch: LeaderEpoch(1) }).unwrap();
        file.append(bytes).unwrap();
        assert_eq!((file.verify().is_ok(), unfinished(&log)), (is_valid, 1), "{end}");
    }
    log.abandon_snapshot();
    assert_eq!(unfinished(&log), 0);
}

#[test]
fn the_committed_offset_survives_a_restart_unless_its_file_or_its_records_are_damaged() {
    let folder = tempfile::tempdir().unwrap();
    let reopen = || open(folder.path(), LogSettings::default());
    let mut log = reopen();
    log.append_replicated(&[0, 1, 2].map(batch).concat(), Now::default(), &mut |_, _| {}).unwrap();
    log.advance_high_watermark(Offset(2));
    let file = log.folder.join("ottla-committed");
    drop(log);
    let mut log = reopen();
    assert_eq!((log.committed(), log.high_watermark()), (LogEnd::new(LeaderEpoch(1), Offset(2)), Offset::ZERO));
    assert_eq!(log.last_committed_batch().unwrap().unwrap().base_offset, Offset(1));
    log.truncate(Offset(1), Now::default()).unwrap();
    drop(log);
    assert_eq!(reopen().committed().offset, Offset(1));
    let mut bytes = std::fs::read(&file).unwrap();
    bytes[7] ^= 1;
    std::fs::write(&file, bytes).unwrap();
    assert_eq!(reopen().committed(), LogEnd::default());
}
