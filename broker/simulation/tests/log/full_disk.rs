//! Repairs that themselves find the disk full.

use std::path::Path;
use std::sync::Arc;

use ottla_commit_log::layout::{OFFSET_INDEX, segment_path};
use ottla_commit_log::{Files, Log, LogDirectory, LogSettings};
use ottla_simulation::{Fault, SimulatedDisk};
use ottla_vocabulary::{Now, Offset, Timestamp};

use crate::directory::{FIRST, flights, open};
use crate::segments::append;

fn settings() -> Arc<LogSettings> {
    Arc::new(LogSettings { retention_ms: 1000, index_interval_bytes: 0, ..LogSettings::default() })
}

/// Returns a flushed log without a checkpoint, whose first segment has the timestamps 0 to 199 and is closed.
fn rolled(directory: &mut LogDirectory) -> Log {
    let mut log = directory.create_log(&flights(0), FIRST, settings(), Now::default()).unwrap();
    (0..200).for_each(|_| append(&mut log));
    log.advance_high_watermark(log.log_end());
    log.roll(Now::default()).unwrap();
    log.flush().unwrap();
    log
}

fn restarted(disk: &SimulatedDisk) -> Log {
    open(disk).open_log(&flights(0), settings(), Now::default()).unwrap().0
}

#[test]
fn a_checkpoint_after_a_failed_reopening_vouches_for_no_cut_index() {
    // Most seeds tear an entry, which the next start notices.
    for (operation, seed) in (0..20).flat_map(|operation| (0..16).map(move |seed| (operation, seed))) {
        let disk = SimulatedDisk::new(seed);
        let mut directory = open(&disk);
        let mut log = rolled(&mut directory);
        let faulty = disk.operations() + operation;
        disk.plan(faulty, Fault::Full);
        let _interrupted = directory.recovery_points().reopen(&flights(0), &mut log, Now::default());
        if disk.operations() <= faulty {
            continue;
        }
        directory.checkpoint([(&flights(0), log.positions())]).unwrap();
        let found = restarted(&disk.after_kill(2)).offset_for_time(Timestamp(199)).unwrap();
        assert_eq!(found.map(|found| found.offset), Some(Offset(199)), "operation {operation}, seed {seed}");
    }
}

#[test]
fn retention_frees_a_disk_that_has_no_room_to_rebuild_an_index() {
    let disk = SimulatedDisk::new(1);
    let mut directory = open(&disk);
    let log = rolled(&mut directory);
    directory.checkpoint([(&flights(0), log.positions())]).unwrap();
    let disk = disk.after_kill(2);
    disk.file(&segment_path(Path::new("/data/flights-0"), Offset(0), OFFSET_INDEX)).truncate(3).unwrap();
    let mut log = restarted(&disk);
    let used = disk.used();
    disk.set_capacity(Some(used + 600));
    assert_eq!(log.decide_retention(Some(Timestamp(1199))).unwrap(), 0);
    assert_eq!(log.decide_retention(Some(Timestamp(1200))).unwrap(), 1);
    assert_eq!(disk.used(), used);
}
