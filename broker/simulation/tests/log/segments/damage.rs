//! Damaged files and batches cause errors, and never a panic.

use std::io::IoSlice;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;

use ottla_commit_log::layout::{LOG, segment_path};
use ottla_commit_log::{Files, ReadLimits};
use ottla_simulation::{Random, SimulatedDisk};
use ottla_vocabulary::{Offset, Timestamp};

use super::append;
use crate::check::contents;
use crate::script::{Machine, now, partition};
use crate::{run_with, seeds};

const FOLDER: &str = "/data/flights-0";

/// Values for the base offset of a batch, which its checksum does not cover.
const OFFSETS: [i64; 6] = [i64::MIN, -2, 0, 1 << 40, i64::MAX - 1, i64::MAX];

/// Uses every part of a log, and ignores the errors.
fn exercise(mut machine: Machine, random: &mut Random) {
    let log = &mut machine.log;
    let mut any = || Offset(random.below(100) as i64);
    log.advance_high_watermark(any());
    for offset in [log.log_start(), any(), any(), any()] {
        log.prefetch(offset, 500).inspect(|prefetch| prefetch.load());
        let limits = ReadLimits { upper_bound: log.log_end(), bytes_max: 500, at_least_one: true };
        if let Ok(Some(span)) = log.read(offset, limits) {
            drop(log.aborted_transactions_in(&span, offset, limits.upper_bound));
        }
        drop(log.offset_for_time(Timestamp(now(0).wall.0 + offset.0 % 100)));
    }
    drop(log.offset_of_max_timestamp());
    drop(machine.directory.recovery_points().truncate(&partition(), log, any(), now(0)));
    drop(log.roll(now(0)));
    drop(log.retain(true, now(0)));
    machine.stop();
}

fn damage(disk: &SimulatedDisk, random: &mut Random) {
    let mut entries = disk.list(Path::new(FOLDER)).unwrap();
    entries.sort_unstable();
    let path = Path::new(FOLDER).join(&entries[random.index(entries.len())].name);
    let file = disk.file(&path);
    let position = random.below(1 + file.length().unwrap());
    let offset = OFFSETS[random.index(OFFSETS.len())].to_be_bytes();
    match random.below(5) {
        0 => disk.remove(&path),
        1 => file.truncate(position),
        2 => file.write_at(0, &[IoSlice::new(&offset)]),
        3 => file.write_at(position, &[IoSlice::new(&offset)]),
        _ => file.write_at(position, &[IoSlice::new(&[random.number() as u8])]),
    }
    .unwrap();
}

#[test]
fn no_damage_to_its_files_makes_a_log_panic() {
    let mut panics = Vec::new();
    for seed in seeds() {
        let killed = run_with(seed, None).0;
        let stopped = killed.after_kill(seed);
        Machine::start(&stopped).unwrap().stop().unwrap();
        for variant in 0..200 {
            let mut random = Random::new(seed << 20 | variant);
            let disk = [&killed, &stopped][random.index(2)].after_kill(seed);
            (0..3).for_each(|_| damage(&disk, &mut random));
            let run = || Machine::start(&disk).map(|machine| exercise(machine, &mut random));
            panics.extend(catch_unwind(AssertUnwindSafe(run)).err().map(|_| (seed, variant)));
        }
    }
    assert_eq!(panics, []);
}

#[test]
fn no_offset_from_its_leader_makes_a_log_panic() {
    let batches = contents(&mut Machine::start(&run_with(1, None).0.after_kill(1)).unwrap().log, "the leader");
    for (offset, count) in OFFSETS.into_iter().flat_map(|offset| (0..batches.len()).map(move |count| (offset, count))) {
        let disk = SimulatedDisk::new(1);
        let mut machine = Machine::start(&disk).unwrap();
        let mut bytes: Vec<u8> = batches[..count].iter().flat_map(|batch| batch.bytes.clone()).collect();
        bytes.extend(offset.to_be_bytes());
        bytes.extend(&batches[count].bytes[8..]);
        drop(machine.log.append_replicated(&bytes, now(0)));
        exercise(Machine::start(&disk.after_kill(1)).unwrap(), &mut Random::new(1));
        exercise(machine, &mut Random::new(1));
    }
}

#[test]
fn a_damaged_offset_in_the_last_batch_costs_only_that_batch() {
    for offset in OFFSETS {
        let disk = SimulatedDisk::new(1);
        let mut machine = Machine::start(&disk).unwrap();
        machine.log.reset_to_unchecked(Offset(10), now(0)).unwrap();
        append(&mut machine.log);
        let position = machine.log.bytes();
        append(&mut machine.log);
        machine.stop().unwrap();
        let file = disk.file(&segment_path(Path::new(FOLDER), Offset(10), LOG));
        file.write_at(position, &[IoSlice::new(&offset.to_be_bytes())]).unwrap();
        let Machine { log, recovery, .. } = Machine::start(&disk).unwrap();
        assert_eq!((log.log_start().0, log.log_end().0, recovery.lost_synced), (10, 11, true), "{offset}");
    }
}
