//! The tail of a log in memory returns exactly what its file has, and stays within its budget.

use std::sync::Arc;

use ottla_commit_log::{Checkpointed, Files, Log, LogSettings, NewBatch, Origin, ReadLimits, Span, Tails};
use ottla_records::{BatchBuilder, BatchOptions, BatchView};
use ottla_simulation::SimulatedDisk;
use ottla_vocabulary::{Instant, LeaderEpoch, Now, Offset, Timestamp};
use ottla_waiting::Usage;

const ALL: ReadLimits = ReadLimits { upper_bound: Offset(i64::MAX), bytes_max: u32::MAX, at_least_one: true };

fn open(disk: &SimulatedDisk) -> Log {
    let folder = "/data/flights-0";
    disk.create_folder(folder.as_ref()).unwrap();
    let settings = Arc::new(LogSettings { segment_bytes: 200_000, ..LogSettings::default() });
    Log::open(Arc::new(disk.clone()), folder.into(), settings, Checkpointed::default(), Now::default()).unwrap().0
}

/// Appends a batch of two records.
fn append(log: &mut Log, value: &[u8]) {
    let mut builder = BatchBuilder::new(BatchOptions::default());
    builder.push(Timestamp(1), None, Some(value), &[]);
    builder.push(Timestamp(1), None, None, &[]);
    let bytes = builder.finish().unwrap();
    let batch = BatchView::parse(&bytes).unwrap();
    let batch = NewBatch { header: *batch.header(), records: batch.records_bytes() };
    log.append(batch, LeaderEpoch(0), Origin::Client, Now::default()).unwrap();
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
