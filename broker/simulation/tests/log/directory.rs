//! The life cycle of a log directory: partitions are created, deleted and recreated on a disk that sometimes fails.

use std::path::Path;
use std::sync::Arc;

use ottla_commit_log::checkpoint::read_offsets;
use ottla_commit_log::files::{Durability, replace_whole};
use ottla_commit_log::layout::{CLEANER_OFFSETS, HIGH_WATERMARKS, LOG_STARTS, RECOVERY_POINTS};
use ottla_commit_log::{Checkpoint, Files, Log, LogDirectory, LogSettings, NewBatch, Origin};
use ottla_records::{BatchBuilder, BatchOptions, BatchView};
use ottla_simulation::{Fault, SimulatedDisk};
use ottla_vocabulary::{
    BrokerEpoch, Duration, LeaderEpoch, Now, Offset, PartitionIndex, Timestamp, TopicId, TopicName, TopicPartition,
    Uuid,
};

pub(crate) const FIRST: TopicId = TopicId(Uuid([1; 16]));
const SECOND: TopicId = TopicId(Uuid([2; 16]));

pub(crate) fn flights(index: i32) -> TopicPartition {
    TopicPartition::new(TopicName::new("flights").unwrap(), PartitionIndex(index))
}

pub(crate) fn open(disk: &SimulatedDisk) -> LogDirectory {
    LogDirectory::open(Arc::new(disk.clone()), Path::new("/data")).unwrap()
}

fn create(directory: &mut LogDirectory, index: i32, topic: TopicId) -> Log {
    directory.create_log(&flights(index), topic, settings(), Now::default()).unwrap()
}

fn find(directory: &mut LogDirectory, index: i32) -> Log {
    directory.open_log(&flights(index), settings(), Now::default()).unwrap().0
}

fn settings() -> Arc<LogSettings> {
    Arc::new(LogSettings::default())
}

/// Returns each partition's offset in a checkpoint file.
fn checkpointed(disk: &SimulatedDisk, file: &str) -> Vec<(i32, i64)> {
    let offsets = read_offsets(disk, &Path::new("/data").join(file)).unwrap();
    offsets.iter().map(|(partition, offset)| (partition.partition.0, offset.0)).collect()
}

/// Appends `count` records, one per batch.
fn append(log: &mut Log, count: usize) {
    for _ in 0..count {
        let mut builder = BatchBuilder::new(BatchOptions::default());
        builder.push(Timestamp(1000), None, Some(b"a flight"), &[]);
        let bytes = builder.finish().unwrap();
        let batch = BatchView::parse(&bytes).unwrap();
        let batch = NewBatch { header: *batch.header(), records: batch.records_bytes() };
        log.append(batch, LeaderEpoch(0), Origin::Client, Now::default()).unwrap();
    }
    log.advance_high_watermark(log.log_end());
}

#[test]
fn a_topic_created_again_inherits_no_checkpoint() {
    let disk = SimulatedDisk::new(1);
    let mut directory = open(&disk);
    let mut log = create(&mut directory, 0, FIRST);
    append(&mut log, 20);
    log.delete_records(Offset(10)).unwrap();
    log.flush().unwrap();
    directory.checkpoint([(&flights(0), log.positions())]).unwrap();
    directory.delete_log(&flights(0), log, Uuid::ONE).unwrap();
    let mut log = create(&mut directory, 0, SECOND);
    append(&mut log, 3);
    drop((directory, log));

    let mut directory = open(&disk.after_kill(2));
    let log = find(&mut directory, 0);
    assert_eq!((log.log_start(), log.log_end()), (Offset(0), Offset(3)), "what was acknowledged is there");
    assert_eq!(log.recovery_point(), Offset(0), "and nothing of it was synced yet");
}

/// Returns a log that starts at 10, with a checkpoint that was renamed into place, but whose folder was not synced.
fn with_unsynced_checkpoint(disk: &SimulatedDisk) -> (LogDirectory, Log) {
    let mut directory = open(disk);
    let mut log = create(&mut directory, 0, FIRST);
    append(&mut log, 20);
    log.delete_records(Offset(10)).unwrap();
    log.flush().unwrap();
    disk.plan(disk.operations() + 4, Fault::Io); // after create, write, sync and rename
    directory.begin_checkpoint(Checkpoint::LogStarts).run([(&flights(0), log.positions())]).unwrap_err();
    assert_eq!(checkpointed(disk, LOG_STARTS), [(0, 10)]);
    (directory, log)
}

#[test]
fn a_topic_created_again_inherits_no_checkpoint_that_failed() {
    let disk = SimulatedDisk::new(1);
    let (mut directory, log) = with_unsynced_checkpoint(&disk);
    directory.delete_log(&flights(0), log, Uuid::ONE).unwrap();
    append(&mut create(&mut directory, 0, SECOND), 3);
    let log = find(&mut open(&disk.after_kill(2)), 0);
    assert_eq!((log.log_start(), log.log_end()), (Offset(0), Offset(3)));
}

#[test]
fn a_checkpoint_that_is_found_after_a_kill_survives_a_power_loss() {
    let disk = SimulatedDisk::new(1);
    drop(with_unsynced_checkpoint(&disk));
    let disk = disk.after_kill(2);
    assert_eq!(find(&mut open(&disk), 0).log_start(), Offset(10));
    for seed in 0..20 {
        assert_eq!(checkpointed(&disk.after_power_loss(seed), LOG_STARTS), [(0, 10)], "seed {seed}");
    }
}

#[test]
fn what_is_checkpointed_of_a_log_stays_while_it_is_not_opened_and_goes_with_its_folder() {
    let disk = SimulatedDisk::new(1);
    let mut directory = open(&disk);
    let mut logs: Vec<Log> = (0..3).map(|index| create(&mut directory, index, FIRST)).collect();
    let partitions = [flights(0), flights(1), flights(2)];
    for log in &mut logs {
        append(log, 20);
        log.delete_records(Offset(10)).unwrap();
        log.flush().unwrap();
    }
    directory.checkpoint(partitions.iter().zip(logs.iter().map(Log::positions))).unwrap();
    drop((directory, logs));

    let disk = disk.after_kill(2);
    let mut directory = open(&disk);
    let deleted = find(&mut directory, 2);
    directory.delete_log(&partitions[2], deleted, Uuid::ONE).unwrap();
    let mut log = find(&mut directory, 0);
    append(&mut log, 1);
    let position = log.positions();
    for which in [Checkpoint::HighWatermarks, Checkpoint::All, Checkpoint::LogStarts] {
        directory.begin_checkpoint(which).run([(&partitions[0], position)]).unwrap();
    }
    assert_eq!(checkpointed(&disk, HIGH_WATERMARKS), [(0, 21), (1, 20)]);
    assert_eq!(checkpointed(&disk, RECOVERY_POINTS), [(0, 20), (1, 20)]);
    assert_eq!(checkpointed(&disk, LOG_STARTS), [(0, 10), (1, 10)]);
}

#[test]
fn a_slow_checkpoint_does_not_bring_back_a_recovery_point_that_was_lowered() {
    let disk = SimulatedDisk::new(1);
    let mut directory = open(&disk);
    let mut log = create(&mut directory, 0, FIRST);
    append(&mut log, 20);
    log.flush().unwrap();
    let slow = directory.begin_checkpoint(Checkpoint::All);
    let positions = log.positions();
    log.lower_recovery_point(Offset(5)).unwrap();
    directory.recovery_points().lower(&flights(0), &mut log).unwrap();
    log.truncate_to(Offset(5), Now::default()).unwrap();
    slow.run([(&flights(0), positions)]).unwrap();
    assert_eq!(checkpointed(&disk, RECOVERY_POINTS), [(0, 5)]);
}

#[test]
fn a_slow_checkpoint_says_nothing_of_a_topic_that_was_created_again_or_after_a_clean_stop() {
    let disk = SimulatedDisk::new(1);
    let mut directory = open(&disk);
    let mut log = create(&mut directory, 0, FIRST);
    append(&mut log, 20);
    log.flush().unwrap();
    let (slow, slower) = (directory.begin_checkpoint(Checkpoint::All), directory.begin_checkpoint(Checkpoint::All));
    let positions = log.positions();
    directory.delete_log(&flights(0), log, Uuid::ONE).unwrap();
    let log = create(&mut directory, 0, SECOND);
    slow.run([(&flights(0), positions)]).unwrap();
    assert_eq!(checkpointed(&disk, RECOVERY_POINTS), []);

    let last = log.positions();
    log.close(Now::default()).unwrap();
    directory.close([(&flights(0), last)], BrokerEpoch(1), &[]).unwrap();
    slower.run([(&flights(0), positions)]).unwrap();
    assert_eq!(checkpointed(&disk, RECOVERY_POINTS), [(0, 0)]);
}

#[test]
fn a_creation_that_the_disk_refuses_leaves_nothing_behind() {
    let mut refused = 0;
    for operation in 0.. {
        let disk = SimulatedDisk::new(operation);
        let mut directory = open(&disk);
        disk.plan(disk.operations() + operation, Fault::Full);
        if directory.create_log(&flights(0), FIRST, settings(), Now::default()).is_ok() {
            break;
        }
        refused += 1;
        let names = disk.list(Path::new("/data")).unwrap();
        assert!(names.iter().all(|entry| !entry.is_folder), "after operation {operation}: {names:?}");
        append(&mut create(&mut directory, 0, FIRST), 1);
    }
    assert!(2 < refused, "only {refused} operations were refused");
}

#[test]
fn only_what_a_creation_left_is_taken_for_unused() {
    let disk = SimulatedDisk::new(1);
    let mut directory = open(&disk);
    let mut log = create(&mut directory, 0, FIRST);
    assert_eq!(directory.remove_unused(&flights(0), SECOND), Ok(false), "it is another topic's");
    assert_eq!(directory.remove_unused(&flights(0), FIRST), Ok(true));
    log = {
        drop(log);
        create(&mut directory, 0, FIRST)
    };
    append(&mut log, 1);
    assert_eq!(directory.remove_unused(&flights(0), FIRST), Ok(false), "it has a record");
    assert_eq!(find(&mut directory, 0).log_end(), Offset(1));
}

#[test]
fn a_large_topic_is_deleted_with_one_sync_before_the_first_file_goes() {
    let disk = SimulatedDisk::new(1);
    let mut directory = open(&disk);
    let logs: Vec<Log> = (0..50).map(|index| create(&mut directory, index, FIRST)).collect();
    disk.story();
    let mut doomed = Vec::new();
    for (index, log) in (0..).zip(logs) {
        doomed.push(directory.delete_log(&flights(index), log, Uuid([index as u8; 16])).unwrap());
    }
    for folders in doomed.chunks(10) {
        let outcome = directory.begin_removal(folders.to_vec()).run();
        assert_eq!(directory.finish_removal(outcome), []);
    }
    let story = disk.story();
    let syncs: Vec<usize> = (0..story.len()).filter(|line| story[*line].contains(": Sync /data")).collect();
    assert_eq!(syncs, [50], "after all renames: {story:?}");
}

#[test]
fn a_folder_that_cannot_be_removed_is_reported_and_blocks_no_other() {
    let disk = SimulatedDisk::new(1);
    let mut directory = open(&disk);
    let logs = [0, 1].map(|index| create(&mut directory, index, FIRST));
    let mut folders = Vec::new();
    for (index, log) in (0..).zip(logs) {
        folders.push(directory.delete_log(&flights(index), log, Uuid::ONE).unwrap());
    }
    disk.plan(disk.operations() + 1, Fault::Io); // the sync of the directory comes first
    let outcome = directory.begin_removal(folders.clone()).run();
    let refused: Vec<String> = directory.finish_removal(outcome).into_iter().map(|(folder, _)| folder).collect();
    assert_eq!(refused, folders[..1]);
    let left: Vec<String> = disk.list(Path::new("/data")).unwrap().into_iter().map(|entry| entry.name).collect();
    assert!(left.contains(&folders[0]) && !left.contains(&folders[1]), "{left:?}");
}

#[test]
fn retention_waits_for_no_disk_when_all_of_a_synced_log_goes() {
    let disk = SimulatedDisk::new(1);
    let mut directory = open(&disk);
    let settings = LogSettings { retention_bytes: 0, ..LogSettings::default() };
    let mut log = directory.create_log(&flights(0), FIRST, Arc::new(settings), Now::default()).unwrap();
    append(&mut log, 20);
    log.flush().unwrap();
    directory.checkpoint([(&flights(0), log.positions())]).unwrap();
    disk.story();
    assert_eq!(log.retain(true, Now::default()), Ok(1));
    let story = disk.story();
    assert!(story.iter().all(|line| !line.contains(": Sync")), "{story:?}");
}

#[test]
fn removed_segments_leave_the_disk_while_the_log_goes_on() {
    let disk = SimulatedDisk::new(1);
    let mut directory = open(&disk);
    let settings = LogSettings { retention_bytes: 0, file_delete_delay: Duration::ZERO, ..LogSettings::default() };
    let mut log = directory.create_log(&flights(0), FIRST, Arc::new(settings), Now::default()).unwrap();
    append(&mut log, 20);
    assert_eq!(log.retain(true, Now::default()), Ok(1));
    let deleted = || {
        let names = disk.list(Path::new("/data/flights-0")).unwrap().into_iter().map(|entry| entry.name);
        names.filter(|name| name.ends_with(".deleted")).count()
    };
    let renamed = deleted();
    assert!(0 < renamed);
    let operations = disk.operations();
    drop(log.begin_removal(Now::default()).expect("the files are due")); // nobody ran it: it is due again
    let work = log.begin_removal(Now::default()).expect("the files are due");
    assert_eq!((disk.operations(), deleted()), (operations, renamed), "under the lock the disk has nothing to do");
    append(&mut log, 1);
    let outcome = work.run();
    append(&mut log, 1);
    assert_eq!(log.finish_removal(outcome), Ok(()));
    assert_eq!((deleted(), log.begin_removal(Now::default()).is_none()), (0, true));
}

#[test]
fn a_life_is_remembered_until_something_that_was_written_in_it_may_be_lost() {
    let life = Uuid([9; 16]);
    let lived = |end: &dyn Fn(&SimulatedDisk, Log) -> SimulatedDisk| {
        let disk = SimulatedDisk::new(1);
        let mut directory = open(&disk);
        directory.begin_incarnation(life).unwrap();
        let mut log = create(&mut directory, 0, FIRST);
        append(&mut log, 3);
        drop(directory);
        open(&end(&disk, log)).past_incarnations().killed.contains(&life)
    };
    assert!(lived(&|disk, _| disk.after_kill(2)));
    assert!(!lived(&|disk, _| disk.after_power_loss(2)));
    for close in [false, true] {
        let fail = |disk: &SimulatedDisk, mut log: Log| {
            disk.set_syncs_fail(true);
            let refused = if close { log.close(Now::default()).map(drop) } else { log.flush() };
            refused.unwrap_err();
            disk.after_kill(2)
        };
        assert!(!lived(&fail), "a sync failed, and close is {close}");
    }
}

/// Otherwise the cluster would treat the kill as a power loss, and assume that only other brokers have the records.
#[test]
fn a_broker_that_starts_again_on_a_full_disk_is_known_to_have_lost_nothing() {
    let disk = SimulatedDisk::new(1);
    let lives = [1, 2, 3].map(|life| Uuid([life; 16]));
    open(&disk).begin_incarnation(lives[0]).unwrap();
    disk.set_capacity(Some(disk.used()));
    open(&disk).begin_incarnation(lives[1]).unwrap();
    open(&disk).begin_incarnation(lives[2]).unwrap();
    assert_eq!(open(&disk).past_incarnations().killed, lives);
}

#[test]
fn lost_recovery_points_are_replaced_only_once_every_log_has_been_recovered_and_synced() {
    let disk = SimulatedDisk::new(1);
    let mut directory = open(&disk);
    for index in 0..2 {
        append(&mut create(&mut directory, index, FIRST), 20);
    }
    let disk = disk.after_kill(1);
    replace_whole(&disk, &Path::new("/data").join(RECOVERY_POINTS), &[0; 32], Durability::Synced).unwrap();

    let mut directory = open(&disk);
    let first = find(&mut directory, 0);
    directory.checkpoint([(&flights(0), first.positions())]).unwrap();
    let disk = disk.after_kill(1);
    let mut directory = open(&disk);
    assert_eq!(directory.damaged_checkpoints().len(), 1);
    let logs = [0, 1].map(|index| (flights(index), find(&mut directory, index)));
    directory.checkpoint(logs.iter().map(|(name, log)| (name, log.positions()))).unwrap();
    assert_eq!(checkpointed(&disk, RECOVERY_POINTS), [(0, 20), (1, 20)]);
}

#[test]
fn a_checkpoint_of_zero_bytes_is_recovered_from_the_logs() {
    for name in [RECOVERY_POINTS, HIGH_WATERMARKS, LOG_STARTS, CLEANER_OFFSETS] {
        let disk = SimulatedDisk::new(1);
        let mut directory = open(&disk);
        let mut log = create(&mut directory, 0, FIRST);
        append(&mut log, 20);
        log.flush().unwrap();
        directory.checkpoint([(&flights(0), log.positions())]).unwrap();
        let disk = disk.after_kill(1);
        replace_whole(&disk, &Path::new("/data").join(name), &[0; 32], Durability::Synced).unwrap();

        let mut directory = open(&disk);
        assert_eq!(directory.damaged_checkpoints().len(), 1, "{name}");
        let log = find(&mut directory, 0);
        assert_eq!(log.log_end(), Offset(20), "{name}");
        directory.checkpoint([(&flights(0), log.positions())]).unwrap();
        assert_eq!(open(&disk.after_kill(1)).damaged_checkpoints(), [], "{name}");
    }
}

#[test]
fn only_garbled_log_starts_keep_a_directory_closed() {
    let refusal = |name| {
        let disk = SimulatedDisk::new(1);
        drop(open(&disk));
        replace_whole(&disk, &Path::new("/data").join(name), b"0\n2\nflights 0 7\n", Durability::Synced).unwrap();
        LogDirectory::open(Arc::new(disk.after_kill(1)), Path::new("/data")).err().map(|error| error.to_string())
    };
    assert_eq!([RECOVERY_POINTS, HIGH_WATERMARKS, CLEANER_OFFSETS].map(refusal), [None, None, None]);
    assert!(refusal(LOG_STARTS).unwrap().contains("there are 1 entries; correct the file, or delete it"));
}
