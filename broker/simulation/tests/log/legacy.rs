//! Logs with messages from before Kafka 0.11.

use std::io::IoSlice;
use std::path::Path;
use std::sync::Arc;

use ottla_commit_log::layout::{LOG, segment_path};
use ottla_commit_log::{Checkpointed, Files, Log, LogSettings, ReadLimits};
use ottla_records::{Decompressor, stored_batches};
use ottla_simulation::SimulatedDisk;
use ottla_vocabulary::{Now, Offset, Timestamp};

use crate::segments::{FOLDER, append};

/// Segments that Kafka 2.4.1 has written: two records each without compression, with gzip, with snappy and with lz4. A
/// record's key is its offset, and odd ones are tombstones. In format 1, the timestamps count from 1000.
pub(crate) const SEGMENTS: [&[u8]; 2] = [include_bytes!("legacy/format-0.bin"), include_bytes!("legacy/format-1.bin")];

/// Opens a log whose only segment has these bytes, and no indexes.
fn adopt(segment: &[u8], clean_stop: bool) -> Log {
    let disk = SimulatedDisk::new(1);
    disk.create_folder(Path::new(FOLDER)).unwrap();
    let file = disk.create(&segment_path(Path::new(FOLDER), Offset::ZERO, LOG)).unwrap();
    file.write_at(0, &[IoSlice::new(segment)]).unwrap();
    file.sync().unwrap();
    let settings = Arc::new(LogSettings { index_interval_bytes: 100, ..LogSettings::default() });
    let checkpointed = Checkpointed { clean_stop, ..Checkpointed::default() };
    Log::open(Arc::new(disk), FOLDER.into(), settings, checkpointed, Now::default()).unwrap().0
}

fn read(log: &mut Log, offset: i64, bytes_max: u32) -> Vec<u8> {
    let limits = ReadLimits { upper_bound: Offset(i64::MAX), bytes_max, at_least_one: true };
    log.read(Offset(offset), limits).unwrap().unwrap().read().unwrap()
}

/// Returns the offsets of the records in some bytes of a log.
fn offsets(bytes: &[u8]) -> Vec<i64> {
    let (mut offsets, mut decompressor) = (Vec::new(), Decompressor::new());
    for batch in stored_batches(bytes) {
        offsets.extend(batch.unwrap().records(&mut decompressor, 1000).unwrap().map(|one| one.unwrap().offset.0));
    }
    offsets
}

/// Returns the offsets of all records of a log.
pub(crate) fn all_offsets(log: &mut Log) -> Vec<i64> {
    let (mut all, mut next) = (Vec::new(), log.log_start());
    while next < log.log_end() {
        let bytes = read(log, next.0, 1 << 20);
        all.extend(offsets(&bytes));
        next = stored_batches(&bytes).last().unwrap().unwrap().header().next_offset();
    }
    all
}

#[test]
fn old_messages_are_recovered_and_served_unchanged() {
    for segment in SEGMENTS {
        for clean_stop in [true, false] {
            let mut log = adopt(segment, clean_stop);
            assert_eq!(read(&mut log, 0, 1 << 20), segment);
            append(&mut log);
            let served = [0, 1, 2, 3, 7, 8].map(|offset| offsets(&read(&mut log, offset, 1)));
            assert_eq!(served, [vec![0], vec![1], vec![2, 3], vec![2, 3], vec![6, 7], vec![8]]);
        }
    }
}

#[test]
fn recovery_cuts_only_a_torn_old_message() {
    for segment in SEGMENTS {
        let (whole, last) = segment.split_at(segment.len() - 1);
        for torn in [whole.to_vec(), [whole, &[!last[0]]].concat()] {
            assert_eq!(all_offsets(&mut adopt(&torn, false)), [0, 1, 2, 3, 4, 5]);
        }
    }
}

#[test]
fn a_follower_copies_and_truncates_old_messages() {
    for segment in SEGMENTS {
        let (mut leader, mut follower) = (adopt(segment, true), adopt(&[], true));
        append(&mut leader);
        let all = read(&mut leader, 0, 1 << 20);
        follower.append_replicated(&all[..segment.len() - 1], Now::default()).unwrap();
        assert_eq!(follower.log_end(), Offset(6));
        follower.append_replicated(&read(&mut leader, 6, 1 << 20), Now::default()).unwrap();
        assert_eq!((read(&mut follower, 0, 1 << 20), follower.epochs()), (all, leader.epochs()));
        assert_eq!(follower.truncate_to(Offset(5), Now::default()), Ok(Offset(4)));
        // The leader's log may start inside a compressed message.
        follower.reset_to_unchecked(Offset(5), Now::default()).unwrap();
        assert_eq!(follower.start_for(&read(&mut leader, 5, 1)), Some(Offset(4)));
    }
}

#[test]
fn old_messages_are_found_by_time_if_they_have_one() {
    let [mut untimed, mut timed] = SEGMENTS.map(|segment| adopt(segment, true));
    for offset in 0..8 {
        let found = timed.offset_for_time(Timestamp(1000 + offset)).unwrap().unwrap();
        assert_eq!((found.offset, found.timestamp), (Offset(offset), Timestamp(1000 + offset)));
    }
    assert_eq!(timed.offset_of_max_timestamp().unwrap().unwrap().offset, Offset(7));
    assert_eq!(untimed.offset_for_time(Timestamp(0)), Ok(None));
}
