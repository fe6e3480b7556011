//! The tail of a log in memory returns exactly what its file has, and stays within its budget.

use std::sync::Arc;

use ottla_commit_log::{AppendError, Checkpointed, Files, Log, LogSettings, NewBatch, Origin, ReadLimits, Span, Tails};
use ottla_records::{BatchBuilder, BatchOptions, BatchView};
use ottla_simulation::{Fault, SimulatedDisk};
use ottla_vocabulary::{Instant, LeaderEpoch, Now, Offset, Timestamp};
use ottla_waiting::Usage;

pub(crate) const ALL: ReadLimits =
    ReadLimits { upper_bound: Offset(i64::MAX), bytes_max: u32::MAX, at_least_one: true };

fn open(disk: &SimulatedDisk) -> Log {
    let folder = "/data/flights-0";
    disk.create_folder(folder.as_ref()).unwrap();
    let settings = Arc::new(LogSettings { segment_bytes: 200_000, ..LogSettings::default() });
    Log::open(Arc::new(disk.clone()), folder.into(), settings, Checkpointed::default(), Now::default()).unwrap().0
}

fn append(log: &mut Log, value: &[u8]) {
    try_append(log, value).unwrap();
}

/// Appends a batch of two records.
fn try_append(log: &mut Log, value: &[u8]) -> Result<(), AppendError> {
    let mut builder = BatchBuilder::new(BatchOptions::default());
    builder.push(Timestamp(1), None, Some(value), &[]);
    builder.push(Timestamp(1), None, None, &[]);
    let bytes = builder.finish().unwrap();
    let batch = BatchView::parse(&bytes).unwrap();
    let batch = NewBatch { header: *batch.header(), records: batch.records_bytes() };
    log.append(batch, LeaderEpoch(0), Origin::Client, Now::default()).map(drop)
}

/// Returns the offsets that the tail serves, and checks that the file has the same bytes for each.
pub(crate) fn served(log: &mut Log) -> Vec<i64> {
    let mut offsets = Vec::new();
    for offset in (0..=log.log_end().0).map(Offset) {
        let Some((span, _)) = log.read_tail(offset, ALL) else { continue };
        let expected = log.read(offset, ALL).unwrap().unwrap();
        assert_eq!(span.read().unwrap(), expected.read().unwrap(), "offset {offset}");
        offsets.push(offset.0);
    }
    offsets
}

/// Opens a log whose tail has two batches.
fn with_tail(disk: &SimulatedDisk) -> (Log, Tails) {
    let tails = Tails::new(&Arc::new(Usage::within(1 << 20)));
    let mut log = open(disk);
    log.keep_tail(&tails);
    append(&mut log, b"one");
    append(&mut log, b"two");
    assert_eq!(served(&mut log), [0, 1, 2, 3]);
    (log, tails)
}

#[test]
fn a_tail_agrees_with_the_file_across_rolls_and_truncations() {
    for budget in [8000, u64::MAX] {
        let usage = Arc::new(Usage::within(budget));
        let tails = Tails::new(&usage);
        let mut log = open(&SimulatedDisk::new(1));
        let mut hits = 0;
        for round in 0..400_usize {
            tails.sweep(Instant::from_millis(round as u64 * 5000));
            log.keep_tail(&tails);
            append(&mut log, &vec![round as u8; if round % 41 == 40 { 9000 } else { round * 37 % 1500 }]);
            if round % 90 == 89 {
                log.truncate_unchecked(Offset(log.log_end().0 - 4), Now::default()).unwrap();
            }
            let end = log.log_end().0;
            for offset in [0, 1, 2, 7, 20, 130].map(|behind| Offset((end - behind).max(0))) {
                let upper_bound = Offset(end - round as i64 % 4);
                let bytes_max = [0, 2500, u32::MAX][round % 3];
                let limits = ReadLimits { upper_bound, bytes_max, at_least_one: round % 5 < 3 };
                let expected = log.read(offset, limits).unwrap();
                let Some((span, _)) = log.read_tail(offset, limits) else { continue };
                let content = |span: &Span| (span.position, span.has_more, span.read().unwrap());
                assert_eq!(Some(content(&span)), expected.as_ref().map(content), "{offset} with {limits:?}");
                hits += 1;
            }
            assert!(usage.bytes() <= budget / 2);
        }
        assert!(400 < hits, "{hits}");
    }
}

#[test]
fn a_span_outlives_its_tail_but_not_a_truncation() {
    let usage = Arc::new(Usage::within(1 << 20));
    let tails = Tails::new(&usage);
    let disk = SimulatedDisk::new(1);
    let mut log = open(&disk);
    log.keep_tail(&tails);
    append(&mut log, b"kept");
    let before = disk.bytes_read();
    let (span, after) = log.read_tail(Offset(0), ALL).unwrap();
    let bytes = span.read().unwrap();
    assert_eq!((after, disk.bytes_read()), (Offset(2), before));

    let others = usage.charge(1 << 20);
    tails.sweep(Instant::from_millis(0));
    drop(others);
    assert_eq!((usage.bytes(), span.read().unwrap()), (0, bytes));

    log.keep_tail(&tails);
    append(&mut log, b"lost");
    let (span, _) = log.read_tail(Offset(2), ALL).unwrap();
    log.truncate_unchecked(Offset(2), Now::default()).unwrap();
    assert!(span.read().unwrap().is_empty() && log.read_tail(Offset(2), ALL).is_none());
}

#[test]
fn a_tail_has_the_batch_that_replaces_a_truncated_one_of_the_same_size() {
    for rolls in [false, true] {
        let (mut log, tails) = with_tail(&SimulatedDisk::new(1));
        if rolls {
            log.roll(Now::default()).unwrap();
        }
        log.truncate_unchecked(Offset(2), Now::default()).unwrap();
        log.keep_tail(&tails);
        append(&mut log, b"new");
        assert_eq!(served(&mut log), [2, 3]);
    }
}

#[test]
fn a_tail_serves_no_deleted_records() {
    let (mut log, tails) = with_tail(&SimulatedDisk::new(1));
    log.advance_high_watermark(Offset(4));
    log.delete_records(Offset(3)).unwrap();
    assert_eq!(served(&mut log), [3]);

    log.reset_to_unchecked(Offset(0), Now::default()).unwrap();
    log.keep_tail(&tails);
    append(&mut log, b"new");
    assert_eq!(served(&mut log), [0, 1]);
}

#[test]
fn a_tail_omits_a_refused_batch_and_is_not_read_once_its_log_has_failed() {
    let disk = SimulatedDisk::new(1);
    let (mut log, _tails) = with_tail(&disk);
    disk.plan(disk.operations(), Fault::Full);
    try_append(&mut log, b"bad").unwrap_err();
    append(&mut log, b"new");
    assert_eq!(served(&mut log), [0, 1, 2, 3, 4, 5]);

    disk.plan(disk.operations(), Fault::Io);
    try_append(&mut log, b"bad").unwrap_err();
    assert!(served(&mut log).is_empty());
}

#[test]
fn a_tail_is_not_read_once_its_file_has_a_known_bad_sector() {
    let disk = SimulatedDisk::new(1);
    let (mut log, _tails) = with_tail(&disk);
    disk.spoil("/data/flights-0/00000000000000000000.log".as_ref(), 0..10);
    log.read(Offset(0), ALL).unwrap_err();
    assert!(served(&mut log).is_empty());
}
