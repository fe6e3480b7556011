//! The invariants of [`ottla_simulation::compacted`] hold under any concurrent operation and any disk fault.

use ottla_commit_log::{CompactionError, LogSettings};
use ottla_records::{Codec, Compression};
use ottla_simulation::{Fault, Random};
use ottla_vocabulary::Offset;

use super::{RETENTION_MS, Table, Writer, settings};
use crate::check::{check_lookups, contents};
use crate::script::now;
use crate::seeds;

const TRANSACTIONAL: [i64; 2] = [2, 3];

impl Table {
    fn write_randomly(&mut self, random: &mut Random) {
        let producer = random.below(4) as i64;
        let writer = match producer {
            0 => Writer::Anonymous,
            1 => Writer::Idempotent(producer),
            _ if random.percent(40) => return self.end(producer, random.percent(50), random.percent(50)),
            _ => Writer::Transactional(producer),
        };
        let record = |random: &mut Random| {
            let value = random.percent(75).then(|| format!("{:x}", random.number()).repeat(1 + random.index(4)));
            (format!("key {}", random.below(16)), value)
        };
        let records: Vec<_> = (0..=random.below(4)).map(|_| record(random)).collect();
        let records: Vec<_> = records.iter().map(|(key, value)| (key.as_str(), value.as_deref())).collect();
        self.compression = Compression::new([Codec::None, Codec::None, Codec::Lz4, Codec::Snappy][random.index(4)]);
        self.write(writer, &records);
    }

    /// Checks the invariants, and that the indexes find every batch and time.
    fn check_all(&mut self, what: &str) {
        self.check(what);
        let found = contents(&mut self.log, what);
        check_lookups(&mut self.log, &found, what);
    }

    /// Ends all transactions and passes all delete horizons. Only one record per key and their markers may remain.
    fn check_converges(&mut self, what: &str) {
        TRANSACTIONAL.into_iter().for_each(|producer| self.end(producer, true, true));
        for _ in 0..4 {
            self.millis += RETENTION_MS;
            self.write(Writer::Anonymous, &[("last", Some("1"))]);
            self.compact();
        }
        let headers: Vec<_> = contents(&mut self.log, what).iter().map(|batch| batch.header).collect();
        let transactional =
            headers.iter().filter(|header| header.attributes.is_transactional() && 0 < header.records_count);
        let markers = transactional.clone().filter(|header| header.attributes.is_control()).count();
        assert!(2 * markers <= transactional.count(), "{what}: a marker without records is left");
        let is_whole = self.log.log_start() == Offset::ZERO;
        assert!(!is_whole || self.check(what) == self.history.live_keys(), "{what}: outdated records are left");
    }

    /// Copies the log as a new follower does.
    fn copy(&mut self) -> Table {
        let mut follower = Table::new(settings());
        (follower.history, follower.millis) = (self.history.clone(), self.millis);
        let batches = contents(&mut self.log, "copied");
        let start =
            batches.first().map_or(self.log.log_end(), |first| first.header.base_offset).min(self.log.log_start());
        follower.log.reset_to_unchecked(start, now(self.millis)).unwrap();
        for batch in batches {
            follower.log.append_replicated(&batch.bytes, now(self.millis)).unwrap();
        }
        follower.log.advance_log_start(self.log.log_start()).unwrap();
        follower
    }
}

#[test]
fn the_laws_hold_between_any_two_steps_on_the_leader_and_on_a_new_follower() {
    let (mut passes, mut interrupted) = (0, 0);
    for seed in seeds().flat_map(|seed| [2 * seed, 2 * seed + 1]) {
        let (mut random, deletes) = (Random::new(seed), seed % 2 == 1);
        let mut table = Table::new(LogSettings { cleanup_deletes: deletes, retention_bytes: 2500, ..settings() });
        table.limits.map_bytes = [150, 1 << 20][random.index(2)];
        let mut running = None;
        for act in 0..400 {
            let what = format!("seed {seed}, act {act}");
            match random.below(100) {
                0..40 => table.write_randomly(&mut random),
                40..43 => table.roll(),
                43..48 => table.settle(),
                48..50 => table.millis += RETENTION_MS,
                50..54 => drop(table.log.retain(true, now(table.millis)).unwrap()),
                54 if deletes => {
                    let before = Offset(random.below(1 + table.log.high_watermark().0 as u64) as i64);
                    table.log.delete_records(before).unwrap();
                    table.checkpoint();
                }
                55 => (table, running) = (table.reopen(&table.disk.after_kill(act)).unwrap(), None),
                56 => table.copy().check_all(&what),
                _ => {
                    let Some(mut pass) = running.take().or_else(|| table.begin()) else { continue };
                    match table.step(&mut pass) {
                        Ok(true) => running = Some(pass),
                        Ok(false) => passes += 1,
                        Err(CompactionError::Interrupted) => interrupted += 1,
                        Err(error) => panic!("{what}: {error}"),
                    }
                    table.check(&what);
                }
            }
        }
        let what = format!("seed {seed}");
        table.check_all(&what);
        let mut follower = table.copy();
        assert_eq!(follower.log.log_end(), table.log.log_end(), "{what}");
        follower.check_converges(&what);
        table.check_converges(&what);
    }
    println!("{passes} passes, {interrupted} interrupted");
    assert!(100 < passes, "only {passes} passes");
}

/// Builds a log whose next pass merges, empties and skips segments, and removes tombstones and markers.
pub(super) fn due(seed: u64) -> Table {
    let (mut table, mut random) = (Table::new(settings()), Random::new(seed));
    for round in 0..3 {
        for _ in 0..25 {
            table.write_randomly(&mut random);
            if random.percent(15) {
                table.roll();
            }
        }
        TRANSACTIONAL.into_iter().for_each(|producer| table.end(producer, random.percent(50), true));
        if round < 2 {
            table.compact();
        }
    }
    table.millis += RETENTION_MS;
    table.roll();
    table.settle();
    table
}

#[test]
fn a_fault_at_any_operation_of_a_pass_loses_nothing_and_the_next_pass_completes_it() {
    let mut images = 0;
    for seed in seeds().step_by(12) {
        let prepared = due(seed);
        let start = || prepared.reopen(&prepared.disk.after_kill(seed)).unwrap();
        let mut undisturbed = start();
        let first = undisturbed.disk.operations();
        undisturbed.pass().unwrap().unwrap();
        for operation in first..undisturbed.disk.operations() {
            for fault in [Fault::PowerLoss, Fault::Io, Fault::Full] {
                let what = format!("seed {seed}, {fault:?} at operation {operation}");
                let (mut table, mut random) = (start(), Random::new(seed ^ operation << 20));
                table.disk.plan(operation, fault);
                assert!(matches!(table.pass(), Err(CompactionError::Storage(_))), "{what}");
                if fault == Fault::Full && table.log.failure().is_none() {
                    table.check(&what);
                    table.pass().unwrap();
                }
                // The power fails again while the next start completes or discards the swap.
                let crashed = table.disk.after_power_loss(random.number());
                crashed.plan(random.below(16), Fault::PowerLoss);
                drop(table.reopen(&crashed));
                let mut after = table.reopen(&crashed.after_power_loss(random.number())).unwrap();
                assert_eq!(after.log.log_end(), prepared.log.log_end(), "{what}");
                after.check_all(&what);
                if operation % 32 == 0 {
                    after.check_converges(&what);
                }
                images += 1;
            }
        }
    }
    println!("{images} images after a fault in a pass");
    assert!(300 < images, "only {images}: the passes do too little");
}
