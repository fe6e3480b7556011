//! Which resume point recovery and truncation use, and when they use none.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use ottla_commit_log::layout::{OFFSET_INDEX, RESUME_POINT, segment_path};
use ottla_commit_log::{Files, NewBatch, Origin};
use ottla_records::{BatchBuilder, BatchOptions, BatchView};
use ottla_simulation::SimulatedDisk;
use ottla_vocabulary::{LeaderEpoch, Offset, Timestamp};

use crate::check::{check_lookups, contents};
use crate::script::{Machine, now, partition};

/// The size of the 100 batches between two points, roughly.
const STRETCH_BYTES: u64 = 1_000_000;

fn path(offset: i64, suffix: &str) -> PathBuf {
    segment_path(Path::new("/data/flights-0"), Offset(offset), suffix)
}

fn append(machine: &mut Machine, epoch: i32) {
    for _ in 0..100 {
        let mut builder = BatchBuilder::new(BatchOptions::default());
        builder.push(Timestamp(1000 - machine.log.log_end().0 / 50), None, Some(&[7; 11_000]), &[]);
        let bytes = builder.finish().unwrap();
        let batch = BatchView::parse(&bytes).unwrap();
        let batch = NewBatch { header: *batch.header(), records: batch.records_bytes() };
        machine.log.append(batch, LeaderEpoch(epoch), Origin::Client, now(0)).unwrap();
    }
}

/// Returns a log that ends at offset 300, and has taken a point every 100 offsets.
fn checkpointed() -> (SimulatedDisk, Machine) {
    let disk = SimulatedDisk::new(1);
    let mut machine = Machine::start(&disk).unwrap();
    machine.log.set_settings(Arc::default());
    for _ in 0..3 {
        append(&mut machine, 0);
        let work = machine.log.begin_resumable_flush().unwrap().unwrap();
        machine.log.finish_flush(work.run()).unwrap();
        assert!(machine.checkpoint());
    }
    (disk, machine)
}

#[test]
fn recovery_falls_back_to_the_earlier_point_and_then_to_the_whole_segment() {
    let (disk, mut machine) = checkpointed();
    assert_eq!(disk.facts(&path(100, RESUME_POINT)), Ok(None), "only two points are kept");
    let expected = contents(&mut machine.log, "before");
    let stretches_read = |what| {
        let disk = disk.after_kill(1);
        let (mut log, read) = (Machine::start(&disk).unwrap().log, disk.bytes_read());
        assert!(contents(&mut log, what) == expected, "{what}");
        check_lookups(&mut log, &expected, what);
        read / STRETCH_BYTES
    };
    assert_eq!(stretches_read("intact"), 0);
    disk.flip_bit(&path(300, RESUME_POINT)).unwrap();
    assert_eq!(stretches_read("a torn point"), 1);
    disk.file(&path(0, OFFSET_INDEX)).truncate(8).unwrap();
    assert_eq!(stretches_read("a short index"), 3);
}

#[test]
fn a_truncation_reads_from_the_point_before_it_and_removes_those_after_it() {
    let (disk, mut machine) = checkpointed();
    let before = disk.bytes_read();
    machine.directory.recovery_points().truncate(&partition(), &mut machine.log, Offset(210), now(0)).unwrap();
    assert!(disk.bytes_read() - before < STRETCH_BYTES / 2, "{} bytes were read", disk.bytes_read() - before);
    append(&mut machine, 1);
    machine.log.flush().unwrap();
    for seed in 0..10 {
        assert_eq!(disk.after_power_loss(seed).facts(&path(300, RESUME_POINT)), Ok(None), "seed {seed}");
    }
}

#[test]
fn a_log_without_producers_is_not_replayed_after_a_clean_stop() {
    let disk = SimulatedDisk::new(1);
    let mut machine = Machine::start(&disk).unwrap();
    machine.log.set_settings(Arc::default());
    append(&mut machine, 0);
    machine.log.advance_log_start(Offset(100)).unwrap();
    machine.stop().unwrap();
    let disk = disk.after_kill(1);
    Machine::start(&disk).unwrap();
    assert!(disk.bytes_read() < STRETCH_BYTES / 10, "{} bytes were read", disk.bytes_read());
}
