//! The rules of compaction, by example. A log is shown as its batches: `[first-last records]`, with `*` for a delete horizon.

use std::path::Path;
use std::sync::Arc;

use ottla_commit_log::layout::{LOG, PRODUCER_SNAPSHOT, segment_path};
use ottla_commit_log::{CompactionError, CompactionSettings, Files, LogSettings, ReadError, ReadLimits};
use ottla_records::{BatchBuilder, BatchOptions, BatchView, Codec, Compression, ControlRecordType, Decompressor};
use ottla_vocabulary::{BrokerEpoch, Offset, Timestamp};

use super::Writer::{Anonymous, Idempotent, Transactional};
use super::{RETENTION_MS, Table, Writer, settings};
use crate::check::contents;
use crate::script::{now, partition};

const FOLDER: &str = "/data/flights-0";

impl Table {
    /// Writes batches like `a=1 b | c=2`, in which `b` is a tombstone.
    pub(super) fn put(&mut self, writer: Writer, batches: &str) {
        for batch in batches.split('|') {
            let records =
                batch.split_whitespace().map(|one| one.split_once('=').map_or((one, None), |(k, v)| (k, Some(v))));
            self.write(writer, &records.collect::<Vec<_>>());
        }
    }

    pub(super) fn show(&mut self) -> String {
        let mut shown = String::new();
        for batch in contents(&mut self.log, "shown") {
            let (header, text) = (batch.header, |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned());
            let horizon = if header.delete_horizon().is_some() { "*" } else { "" };
            shown += &format!("[{}-{}{horizon}", header.base_offset, header.last_offset());
            for record in BatchView::parse(&batch.bytes).unwrap().records(&mut Decompressor::new(), 1 << 20).unwrap() {
                let record = record.unwrap();
                shown += &match (header.attributes.is_control(), record.value) {
                    (true, _) => format!(" {:?}", ControlRecordType::of(&record).unwrap()),
                    (false, Some(value)) => format!(" {}={}", text(record.key.unwrap()), text(value)),
                    (false, None) => format!(" {}", text(record.key.unwrap())),
                };
            }
            shown += "]";
        }
        shown
    }

    /// Dirties the log with a record for the key `z`, and compacts it. Returns the batches before that record.
    pub(super) fn again(&mut self) -> String {
        self.put(Anonymous, "z=0");
        self.compact();
        let shown = self.show();
        shown[..shown.rfind('[').unwrap()].to_owned()
    }

    fn files(&self) -> Vec<String> {
        self.disk.list(Path::new(FOLDER)).unwrap().into_iter().map(|entry| entry.name).collect()
    }
}

fn with(compaction: CompactionSettings) -> Table {
    Table::new(LogSettings { compaction: Some(compaction), ..settings() })
}

#[test]
fn the_last_record_of_a_key_stays_at_its_offset_in_every_codec() {
    for codec in Codec::ALL {
        let mut table = Table::new(settings());
        table.compression = Compression::new(codec);
        table.put(Anonymous, "a=1 b=1 c=1 | a=2 | c=2 d=1 | a=3 a=4");
        table.compact();
        assert_eq!(table.show(), "[0-2 b=1][4-5 c=2 d=1][6-7 a=4]");
        table.put(Anonymous, "d=2");
        assert_eq!(table.again(), "[0-2 b=1][4-5 c=2][6-7 a=4][8-8 d=2]");
        assert_eq!(contents(&mut table.log, "codec")[0].header.attributes.codec(), Ok(codec));
    }
}

#[test]
fn records_without_a_key_go() {
    let mut table = Table::new(settings());
    let mut builder = BatchBuilder::new(BatchOptions::default());
    builder.push(Timestamp(5), None, Some(b"from before the topic was compacted"), &[]);
    table.append(&builder.finish().unwrap(), ottla_commit_log::Origin::Client);
    assert_eq!(table.again(), "");
}

#[test]
fn a_tombstone_stays_for_the_retention_after_the_first_pass_that_kept_it() {
    let mut table = Table::new(settings());
    table.put(Anonymous, "a=1 | a b=1");
    table.millis += 10 * RETENTION_MS;
    assert_eq!(table.again(), "[1-2* a b=1]");
    table.millis += RETENTION_MS - 2;
    assert_eq!(table.again(), "[1-2* a b=1]");
    assert_eq!(table.again(), "[1-2* b=1]");
}

#[test]
fn no_horizon_is_set_or_reached_while_the_clock_is_in_doubt() {
    let mut table = Table::new(settings());
    table.put(Anonymous, "a");
    table.compact();
    table.millis += RETENTION_MS;
    table.put(Anonymous, "b");
    table.roll();
    table.settle();
    let begun = table.directory.recovery_points().begin_compaction(&partition(), &mut table.log, table.limits, None);
    let mut pass = begun.unwrap().unwrap();
    while table.step(&mut pass).unwrap() {}
    assert_eq!(table.show(), "[0-0* a][1-1 b]");
}

#[test]
fn a_marker_outlives_its_records_by_a_pass_and_the_retention() {
    let mut table = Table::new(settings());
    table.put(Transactional(1), "a=1");
    table.end(1, true, true);
    table.put(Transactional(1), "a=2 b=2");
    table.end(1, false, true);
    assert_eq!(table.again(), "[0-0 a=1][1-1 Commit][4-4 Abort]", "an aborted record replaces nothing");
    assert_eq!(table.log.aborted_transactions(Offset(0), Offset(9)).unwrap().len(), 1);
    table.put(Anonymous, "a=3");
    assert_eq!(table.again(), "[1-1 Commit][4-4* Abort][6-6 a=3]");
    assert_eq!(table.log.aborted_transactions(Offset(0), Offset(9)).unwrap(), []);
    assert_eq!(table.again(), "[1-1* Commit][4-4* Abort][6-6 a=3]");
    table.millis += RETENTION_MS;
    assert_eq!(table.again(), "[4-4][6-6 a=3]", "the last marker of a live producer keeps its epoch");
    table.log.expire_producers(Timestamp(i64::MAX));
    assert_eq!(table.again(), "[6-6 a=3]");
}

#[test]
fn the_last_batch_of_a_live_producer_and_that_of_the_pass_stay_empty() {
    let mut table = Table::new(settings());
    table.put(Idempotent(1), "a=1 | a=2 a=3");
    table.put(Anonymous, "a=4");
    assert_eq!(table.again(), "[0-0][1-2][3-3 a=4]");
    let last = contents(&mut table.log, "empty")[1].header;
    assert_eq!((last.producer_id.0, last.last_sequence().0), (1, 2));
    table.put(Anonymous, "z");
    table.compact();
    table.millis += RETENTION_MS;
    table.log.expire_producers(Timestamp(i64::MAX));
    table.put(Transactional(2), "b=1");
    table.roll();
    table.end(2, false, true);
    table.settle();
    table.pass().unwrap();
    assert_eq!(table.show(), "[3-3 a=4][6-6][7-7 Abort]");
}

#[test]
fn nothing_is_compacted_that_is_active_unstable_uncommitted_or_not_checkpointed() {
    let mut table = Table::new(settings());
    let end = |table: &mut Table| table.log.compaction_backlog(None).unwrap().end.0;
    for writer in [Anonymous, Anonymous, Transactional(1), Anonymous] {
        table.put(writer, "a=1");
        table.roll();
    }
    table.log.advance_high_watermark(Offset(1));
    assert_eq!(end(&mut table), 0, "nothing is synced");
    table.log.flush().unwrap();
    assert_eq!(end(&mut table), 1, "the high watermark");
    table.log.advance_high_watermark(Offset(4));
    assert_eq!(end(&mut table), 2, "the last stable offset");
    assert!(table.begin().is_none(), "the checkpoint does not cover it");
    table.end(1, true, false);
    table.settle();
    assert_eq!(end(&mut table), 4, "the active segment");
    assert!(table.begin().is_some());
}

#[test]
fn a_pass_is_due_by_the_dirty_ratio_or_the_maximum_lag_and_not_before_the_minimum_lag() {
    let mut table = with(CompactionSettings { lag_min_ms: 100, lag_max_ms: 5000, ..CompactionSettings::default() });
    let backlog = |table: &mut Table, millis: u64| {
        table.millis += millis;
        let backlog = table.log.compaction_backlog(Some(now(table.millis).wall)).unwrap();
        (backlog.is_due, backlog.delay_ms)
    };
    table.put(Anonymous, "a=1 | b=1");
    table.compact();
    assert_eq!(backlog(&mut table, 99), (false, 0));
    assert_eq!(backlog(&mut table, 1), (true, 0));
    table.compact();
    table.put(Anonymous, "a=2");
    assert!(!table.log.decide_compaction_roll(Some(now(table.millis + 5000).wall)).unwrap());
    assert!(table.log.decide_compaction_roll(Some(now(table.millis + 5001).wall)).unwrap());
    table.compact();
    assert_eq!(backlog(&mut table, 5000), (false, 0), "a third is dirty");
    assert_eq!(backlog(&mut table, 7), (true, 7));
}

#[test]
fn a_full_map_leaves_the_rest_to_the_next_pass() {
    let mut table = Table::new(settings());
    table.limits.map_bytes = 64; // two keys
    table.put(Anonymous, "a=1 | b=1 | a | c=1 | b=2");
    table.roll();
    table.settle();
    table.pass().unwrap();
    assert_eq!(table.show(), "[0-0 a=1][1-1 b=1][2-2 a][3-3 c=1][4-4 b=2]", "the tombstone has no horizon yet");
    table.pass().unwrap();
    assert_eq!(table.show(), "[1-1 b=1][2-2* a][3-3 c=1][4-4 b=2]");
    table.pass().unwrap();
    assert_eq!(table.show(), "[2-2* a][3-3 c=1][4-4 b=2]");
    assert_eq!(table.pass(), Ok(None));
}

#[test]
fn small_segments_are_merged_and_unchanged_ones_are_not_written() {
    let mut table = Table::new(settings());
    for key in ["a", "b", "c"] {
        table.write(Anonymous, &[(key, Some(&"x".repeat(1000)))]);
    }
    table.roll();
    table.settle();
    assert_eq!(table.pass().unwrap().unwrap().written_bytes, 0);
    table.put(Anonymous, "a=1 b=1 c=1");
    table.again();
    table.again();
    assert_eq!(table.log.segment_count(), 2);
    assert_eq!(table.files().iter().filter(|name| name.starts_with('0')).count(), 5, "{:?}", table.files());
}

#[test]
fn a_reader_keeps_its_span_while_the_segment_is_replaced() {
    let mut table = Table::new(settings());
    table.put(Anonymous, "a=1 | a=2");
    let limits = ReadLimits { upper_bound: Offset(2), bytes_max: 1000, at_least_one: true };
    let span = table.log.read(Offset(0), limits).unwrap().unwrap();
    let before = span.read().unwrap();
    assert_eq!(table.again(), "[1-1 a=2]");
    assert_eq!(span.read().unwrap(), before);
}

#[test]
fn retention_removes_an_emptied_segment_only_with_the_next_one() {
    let mut table = Table::new(LogSettings { cleanup_deletes: true, retention_ms: 5000, ..settings() });
    for _ in 0..2 {
        table.millis += 4000;
        table.write(Anonymous, &[("a", Some(&"x".repeat(1000)))]);
    }
    table.compact();
    assert_eq!(table.log.retain(true, now(table.millis + 5000)), Ok(0));
    assert_eq!(table.log.retain(true, now(table.millis + 5001)), Ok(2));
}

#[test]
fn truncation_and_retention_interrupt_a_pass_which_leaves_no_file() {
    let truncate = |table: &mut Table| {
        table.directory.recovery_points().truncate(&partition(), &mut table.log, Offset(1), now(0)).unwrap();
    };
    let expire = |table: &mut Table| assert!(0 < table.log.retain(true, now(u64::from(u32::MAX))).unwrap());
    for interrupt in [truncate, expire] {
        let mut table = Table::new(LogSettings { cleanup_deletes: true, ..settings() });
        table.put(Anonymous, "a=1 | a=2");
        table.roll();
        table.settle();
        let mut pass = table.begin().unwrap();
        let has_output = |table: &Table| table.files().iter().any(|name| name.ends_with(".cleaned"));
        while !has_output(&table) {
            assert_eq!(table.step(&mut pass), Ok(true));
        }
        interrupt(&mut table);
        assert_eq!(table.step(&mut pass), Err(CompactionError::Interrupted));
        assert!(!has_output(&table));
    }
}

#[test]
fn cutting_a_marker_off_the_active_segment_interrupts_a_pass() {
    let mut table = Table::new(settings());
    table.put(Transactional(1), "a=1");
    table.put(Anonymous, "b=1");
    table.roll();
    table.end(1, false, true);
    table.settle();
    let mut pass = table.begin().unwrap();
    assert_eq!(table.step(&mut pass), Ok(true), "the keys are mapped, without the aborted one");
    table.directory.recovery_points().truncate(&partition(), &mut table.log, Offset(2), now(0)).unwrap();
    assert_eq!(table.step(&mut pass), Err(CompactionError::Interrupted));
    assert_eq!(table.show(), "[0-0 a=1][1-1 b=1]");
}

#[test]
fn a_reopened_log_is_not_compacted_by_an_uncommitted_marker() {
    let mut table = Table::new(settings());
    table.put(Anonymous, "a=1");
    table.put(Transactional(1), "a=2");
    table.roll();
    table.end(1, true, true);
    table.roll();
    table.log.flush().unwrap();
    table.checkpoint();
    let mut table = table.reopen(&table.disk.after_kill(1)).unwrap();
    table.log.flush().unwrap();
    table.log.advance_high_watermark(Offset(2));
    assert!(table.begin().is_none(), "a truncation would leave the key without a visible value");
    table.settle();
    assert!(table.begin().is_some());
}

#[test]
fn records_that_follow_a_truncation_are_dirty_even_after_a_crash() {
    let mut table = Table::new(settings());
    table.put(Anonymous, "a=1 | b=1 | c=1");
    table.compact();
    table.checkpoint();
    let first_dirty = |table: &mut Table| table.log.compaction_backlog(None).unwrap().first_dirty.0;
    assert_eq!(first_dirty(&mut table.reopen(&table.disk.after_power_loss(1)).unwrap()), 3);
    table.directory.recovery_points().truncate(&partition(), &mut table.log, Offset(1), now(0)).unwrap();
    table.put(Anonymous, "a=2 | a=3 | a=4");
    table.log.flush().unwrap();
    assert_eq!(first_dirty(&mut table.reopen(&table.disk.after_power_loss(1)).unwrap()), 1);
}

#[test]
fn a_corrupt_batch_ends_the_pass_and_gets_no_new_checksum() {
    let mut table = Table::new(settings());
    table.put(Anonymous, "a=1 b=1 | a=2");
    table.roll();
    table.settle();
    let file = table.disk.file(&segment_path(Path::new(FOLDER), Offset(0), LOG));
    file.write_at(77, &[std::io::IoSlice::new(b"?")]).unwrap();
    let length = file.length();
    assert!(matches!(table.pass(), Err(CompactionError::Batch { offset: Offset(0), .. })));
    assert_eq!(file.length(), length);
}

#[test]
fn a_lowered_limit_on_decompressed_records_stops_compaction_and_lookups() {
    let mut table = Table::new(settings());
    table.compression = Compression::new(Codec::Gzip);
    table.write(Anonymous, &[("a", Some(&"x".repeat(5000)))]);
    table.roll();
    table.settle();
    table.log.set_settings(Arc::new(LogSettings { decompressed_record_bytes_max: 100, ..settings() }));
    assert!(table.pass().unwrap_err().to_string().contains("max.decompressed.message.bytes is 100"));
    assert!(matches!(table.log.offset_for_time(Timestamp(0)), Err(ReadError::RecordTooLarge { .. })));
}

#[test]
fn lookups_by_time_find_only_records_that_are_still_there() {
    let mut table = Table::new(settings());
    let append = |table: &mut Table, append_time: Option<i64>, records: &[(&str, i64)]| {
        let append_time = append_time.map(Timestamp);
        let mut builder = BatchBuilder::new(BatchOptions { append_time, ..BatchOptions::default() });
        for (key, time) in records {
            builder.push(Timestamp(*time), Some(key.as_bytes()), Some(b"1"), &[]);
        }
        table.append(&builder.finish().unwrap(), ottla_commit_log::Origin::Client);
    };
    append(&mut table, Some(10), &[("a", 0), ("b", 0)]);
    append(&mut table, None, &[("c", 90), ("a", 20), ("d", 30)]);
    append(&mut table, None, &[("e", 25), ("f", 30)]);
    table.roll();
    table.settle();
    table.pass().unwrap();
    assert_eq!(table.log.offset_for_time(Timestamp(0)).unwrap().unwrap().offset, Offset(1));
    for (start, expected) in [(0, Some((2, 90))), (3, Some((4, 30))), (5, Some((6, 30))), (7, None)] {
        table.log.delete_records(Offset(start)).unwrap();
        let latest = table.log.offset_of_max_timestamp().unwrap();
        assert_eq!(latest.map(|found| (found.offset.0, found.timestamp.0)), expected, "from {start}");
    }
}

#[test]
fn the_snapshot_of_a_clean_shutdown_is_removed_with_its_segment() {
    let mut table = Table::new(settings());
    table.write(Anonymous, &[("a", Some("1"))]);
    table.settle();
    let Table { disk, directory, log, history, millis, .. } = table;
    let (positions, snapshot) = (log.positions(), segment_path(log.folder(), log.log_end(), PRODUCER_SNAPSHOT));
    log.close(now(millis)).unwrap();
    directory.close([(&partition(), positions)], BrokerEpoch(1), &[]).unwrap();

    let mut table = Table::open(&disk, settings(), history, millis).unwrap();
    assert!(disk.facts(&snapshot).unwrap().is_some());
    table.write(Anonymous, &[("a", Some("2"))]);
    table.compact();
    assert_eq!(disk.facts(&snapshot), Ok(None));
}

#[test]
fn the_transaction_index_of_a_compacted_segment_survives_a_power_loss() {
    let mut table = Table::new(settings());
    table.put(Transactional(1), "a=1");
    table.end(1, false, true);
    assert_eq!(table.again(), "[1-1 Abort]");
    let aborted = table.log.aborted_transactions(Offset(0), Offset(9)).unwrap();
    assert_eq!(aborted.len(), 1);
    for seed in 0..32 {
        let mut after = table.reopen(&table.disk.after_power_loss(seed)).unwrap();
        assert_eq!(after.log.aborted_transactions(Offset(0), Offset(9)).unwrap(), aborted, "seed {seed}");
    }
}
