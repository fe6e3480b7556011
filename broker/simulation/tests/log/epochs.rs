//! Leader epochs of a log whose disk is full for a while, or loses power.

use std::path::Path;
use std::sync::Arc;

use ottla_commit_log::files::{Durability, replace_whole};
use ottla_commit_log::{EpochHistory, LogDirectory, LogSettings};
use ottla_records::{BatchBuilder, BatchHeader, BatchOptions, BatchView};
use ottla_simulation::SimulatedDisk;
use ottla_vocabulary::{LeaderEpoch, Now, Offset, PartitionIndex, Timestamp, TopicId, TopicName, TopicPartition, Uuid};

/// Builds single-record batches from offset `first` on, with these leader epochs, as a leader sends them.
fn batches(first: i64, epochs: &[i32]) -> Vec<u8> {
    let batch = |(offset, epoch): (i64, &i32)| {
        let mut builder = BatchBuilder::new(BatchOptions::default());
        builder.push(Timestamp(1000), None, Some(b"a flight"), &[]);
        let bytes = builder.finish().unwrap();
        let batch = BatchView::parse(&bytes).unwrap();
        let (base_offset, partition_leader_epoch) = (Offset(offset), LeaderEpoch(*epoch));
        let header = BatchHeader { base_offset, partition_leader_epoch, ..*batch.header() };
        [&header.to_bytes()[..], batch.records_bytes()].concat()
    };
    (first..).zip(epochs).flat_map(batch).collect()
}

/// A replica that reported a wrong end offset for an epoch would make others truncate committed records.
#[test]
fn epochs_begin_where_they_began_after_a_full_disk_refused_the_next_ones() {
    let (disk, now) = (SimulatedDisk::new(1), Now::default());
    let flights = TopicPartition::new(TopicName::new("flights").unwrap(), PartitionIndex(0));
    let settings = Arc::new(LogSettings::default());
    let mut directory = LogDirectory::open(Arc::new(disk.clone()), Path::new("/data")).unwrap();
    let mut log = directory.create_log(&flights, TopicId(Uuid::ONE), Arc::clone(&settings), now).unwrap();
    log.append_replicated(&batches(0, &[1, 2, 2]), now).unwrap();
    let more = batches(3, &[2, 3, 4]);
    disk.set_capacity(Some(disk.used() + 60)); // enough for the file of epochs
    log.append_replicated(&more, now).unwrap_err();
    let ends = |log: &ottla_commit_log::Log| {
        [1, 2, 3, 4].map(|epoch| log.epoch_end_offset(LeaderEpoch(epoch)).map(|(epoch, end)| (epoch.0, end.0)))
    };
    assert_eq!(ends(&log), [Some((1, 1)), Some((2, 3)), None, None]);
    disk.set_capacity(None);
    log.append_replicated(&more, now).unwrap();
    let expected = [(1, 1), (2, 4), (3, 5), (4, 6)].map(Some);
    assert_eq!(ends(&log), expected);
    let disk = disk.after_kill(2);
    let mut directory = LogDirectory::open(Arc::new(disk), Path::new("/data")).unwrap();
    assert_eq!(ends(&directory.open_log(&flights, settings, now).unwrap().0), expected);
}

#[test]
fn an_offset_that_was_cut_short_is_not_believed() {
    let disk = SimulatedDisk::new(1);
    let path = Path::new("/epochs");
    replace_whole(&disk, path, b"0\n2\n2 11\n3 1", Durability::Synced).unwrap();
    EpochHistory::read(&disk, path).unwrap_err();
}

/// Seed 86 of the power losses met this in an interrupted recovery.
#[test]
fn a_power_loss_does_not_restore_the_temporary_file_of_an_earlier_crash() {
    let disk = SimulatedDisk::new(1);
    let path = Path::new("/epochs");
    replace_whole(&disk, Path::new("/epochs.tmp"), b"0\n1\n7 7\n", Durability::Synced).unwrap();
    EpochHistory::default().write(&disk, path, Durability::Unsynced).unwrap();
    for seed in 0..50 {
        let found = EpochHistory::read(&disk.after_power_loss(seed), path).unwrap_or_default();
        assert_eq!(found.entries(), [], "seed {seed}");
    }
}
