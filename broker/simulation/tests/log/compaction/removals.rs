//! A follower has every tombstone and marker that its records need, or starts afresh.

use std::panic::catch_unwind;

use ottla_commit_log::compaction::{Removals, Replication};
use ottla_commit_log::layout::REMOVALS;
use ottla_commit_log::{AppendError, CompactionError, Files, ReadLimits};
use ottla_simulation::Fault;
use ottla_simulation::random::Random;
use ottla_vocabulary::{LeaderEpoch, Offset};

use super::Writer::{Anonymous, Transactional};
use super::{RETENTION_MS, Table, settings};
use crate::script::{now, partition};

/// Turns a leader's removals into those in its fetch response, if it sends any.
type Report = fn(Removals) -> Option<Removals>;

impl Table {
    /// Copies one batch, as a follower does. Returns whether the log started afresh instead, which a user makes it do
    /// after the warning about a late copy.
    fn fetch(&mut self, leader: &mut Table, report: Report) -> Result<bool, AppendError> {
        self.fetch_with(leader, report, true)
    }

    fn fetch_with(&mut self, leader: &mut Table, report: Report, heeds_warning: bool) -> Result<bool, AppendError> {
        self.millis = leader.millis;
        let now = now(self.millis);
        let high_watermark = leader.log.log_end();
        let limits = ReadLimits { upper_bound: high_watermark, bytes_max: 1, at_least_one: true };
        let Some(span) = leader.log.read(self.log.log_end(), limits).unwrap() else { return Ok(false) };
        let batch = span.read().unwrap();
        let removals = report(leader.log.removals());
        let from = Replication { removals, high_watermark, epoch: leader.epoch, is_import: false };
        let decision = self.log.prepare_copy(&batch, from, now.wall)?;
        if decision.starts_afresh || (heeds_warning && decision.is_late) {
            self.directory.recovery_points().reset_to(&partition(), &mut self.log, Offset::ZERO, now)?;
            return Ok(true);
        }
        self.log.append_replicated(&batch, now).map(|_| false)
    }

    /// Copies the rest, and checks what a reader gets. Returns whether the log started afresh, which it may do once.
    fn catch_up(&mut self, leader: &mut Table, report: Report) -> bool {
        let mut restarts = 0;
        while self.log.log_end() < leader.log.log_end() {
            restarts += u32::from(self.fetch(leader, report).unwrap());
            assert!(restarts <= 1, "the copy loops");
        }
        self.history = leader.history.clone();
        self.check("a copy");
        assert_eq!(self.log.producers().oldest_open().is_some(), leader.log.producers().oldest_open().is_some());
        restarts == 1
    }

    /// Compacts until all tombstones and unused markers are gone.
    fn expire(&mut self) {
        for _ in 0..3 {
            self.millis += RETENTION_MS;
            self.log.expire_producers_early(now(self.millis).wall, 0);
            self.again();
        }
    }

    fn lose_power(&mut self, seed: u64) {
        *self = self.reopen(&self.disk.after_power_loss(seed)).unwrap();
    }
}

/// Returns a leader, and a follower that lacks its tombstone and its abort marker.
fn parted() -> [Table; 2] {
    let [mut leader, mut follower] = [(); 2].map(|()| Table::new(settings()));
    leader.put(Anonymous, "x=1 | a=1 | y=1");
    leader.put(Transactional(1), "b=1");
    follower.catch_up(&mut leader, Some);
    follower.roll();
    follower.settle();
    leader.put(Anonymous, "a");
    leader.end(1, false, true);
    [leader, follower]
}

#[test]
fn a_follower_starts_afresh_only_if_it_may_have_missed_a_removal() {
    for report in [Some, |_| None] as [Report; 2] {
        for expires in [false, true] {
            let [mut leader, mut follower] = parted();
            leader.put(Anonymous, "c=1 | c=2");
            if expires {
                leader.expire();
            } else {
                leader.compact();
            }
            assert_eq!(follower.catch_up(&mut leader, report), expires);
        }
    }
}

#[test]
fn a_new_copy_continues_after_both_sides_have_restarted() {
    for report in [Some, |_| None] as [Report; 2] {
        let [mut leader, _] = parted();
        leader.expire();
        let mut copy = Table::new(settings());
        (0..2).for_each(|_| assert_eq!(copy.fetch(&mut leader, report), Ok(false)));
        copy.settle();
        copy.lose_power(1);
        leader.lose_power(1);
        assert!(!copy.catch_up(&mut leader, report));
    }
}

#[test]
fn a_slow_copy_from_a_leader_without_reports_starts_afresh() {
    for restarts in [false, true] {
        let [mut leader, mut copy] = [(); 2].map(|()| Table::new(settings()));
        leader.put(Anonymous, "x=1 | a=1 | x=2 | a");
        copy.fetch(&mut leader, |_| None).unwrap();
        copy.fetch(&mut leader, |_| None).unwrap();
        if restarts {
            copy.settle();
            copy.lose_power(1);
        }
        leader.expire();
        assert!(copy.catch_up(&mut leader, |_| None));
    }
}

#[test]
fn a_copy_that_cannot_keep_up_with_a_short_retention_is_repeated_only_once() {
    let [mut leader, mut copy] = [(); 2].map(|()| Table::new(settings()));
    leader.put(Anonymous, "a=1 | b=1 | b=2 | c=1 | c=2");
    leader.compact();
    let restarts = [(); 5].map(|()| {
        leader.millis += RETENTION_MS;
        copy.fetch_with(&mut leader, |_| None, false).unwrap()
    });
    assert_eq!(restarts, [false, true, false, false, false]);
    assert_eq!(copy.log.log_end(), leader.log.log_end());
}

#[test]
fn a_marker_that_expires_below_earlier_removals_is_noticed() {
    let [mut leader, mut copy] = [(); 2].map(|()| Table::new(settings()));
    leader.put(Transactional(1), "b=1");
    leader.end(1, true, true);
    leader.put(Anonymous, "a");
    leader.expire();
    copy.fetch(&mut leader, Some).unwrap();
    let before = leader.log.removals();
    leader.put(Anonymous, "b=2");
    leader.expire();
    assert_eq!(leader.log.removals().end, before.end);
    assert!(copy.catch_up(&mut leader, Some));
}

#[test]
fn a_log_whose_file_is_missing_or_damaged_assumes_the_worst() {
    for is_missing in [true, false] {
        let [mut leader, mut follower] = parted();
        leader.expire();
        leader.checkpoint();
        let path = leader.log.folder().join(REMOVALS);
        if is_missing {
            leader.disk.remove(&path).unwrap();
        } else {
            leader.disk.flip_bit(&path).unwrap();
        }
        let mut leader = leader.reopen(&leader.disk.after_kill(1)).unwrap();
        assert!(follower.catch_up(&mut leader, Some));
    }
}

#[test]
fn a_pass_yields_to_a_reader_that_appears_before_the_swap() {
    for steps in 0.. {
        let mut table = Table::new(settings());
        table.put(Anonymous, "a");
        table.compact();
        table.millis += RETENTION_MS;
        table.put(Anonymous, "b=1");
        table.roll();
        table.settle();
        let mut pass = table.begin().unwrap();
        (0..steps).for_each(|_| assert!(table.step(&mut pass).unwrap()));
        if table.log.removals() != Removals::default() {
            return;
        }
        pass.keep_from(Some(Offset::ZERO));
        let end = std::iter::repeat_with(|| table.step(&mut pass)).find(|step| *step != Ok(true));
        assert!(matches!(end, Some(Ok(false) | Err(CompactionError::Interrupted))));
        assert_eq!(table.show(), "[0-0* a][1-1 b=1]");
    }
}

#[test]
fn a_copied_tombstone_outlives_the_value_that_it_deletes() {
    let [mut leader, mut follower] = parted();
    leader.compact();
    leader.millis += RETENTION_MS;
    follower.catch_up(&mut leader, Some);
    assert!(follower.again().contains("* a]"));
}

/// Lets three replicas copy, compact, lead and lose power at random.
fn replicate(seed: u64, report: Report) {
    let mut random = Random::new(seed);
    let [mut leader, first, second] = [(); 3].map(|()| Table::new(settings()));
    let mut followers = [first, second];
    for _ in 0..120 {
        let follower = &mut followers[random.index(2)];
        let record = format!("{}{}", random.below(8), if random.percent(60) { "=1" } else { "" });
        leader.millis += RETENTION_MS / 4;
        match random.below(16) {
            0..3 => leader.put(Anonymous, &record),
            3 | 4 => leader.put(Transactional(1), &record),
            5 | 6 => leader.end(1, random.percent(50), true),
            7..10 => leader.compact(),
            10..13 => (0..random.below(5)).for_each(|_| _ = follower.fetch(&mut leader, report).unwrap()),
            13 => {
                follower.catch_up(&mut leader, report);
                follower.millis = leader.millis;
                follower.epoch = LeaderEpoch(leader.epoch.0 + 1);
                std::mem::swap(follower, &mut leader);
            }
            _ => {
                if random.percent(50) {
                    follower.roll();
                    follower.settle();
                }
                follower.disk.plan(follower.disk.operations() + random.below(70), Fault::PowerLoss);
                let _survives = follower.pass().is_ok() && (0..4).all(|_| follower.fetch(&mut leader, report).is_ok());
                follower.lose_power(random.number());
            }
        }
    }
    followers.iter_mut().for_each(|follower| _ = follower.catch_up(&mut leader, report));
}

#[test]
fn replicas_agree_whatever_expires_while_they_lag() {
    for seed in 0..100 {
        assert!(catch_unwind(|| replicate(seed, Some)).is_ok(), "seed {seed}");
    }
}

#[test]
fn replicas_agree_with_leaders_that_report_no_removals() {
    for seed in 0..100 {
        assert!(catch_unwind(|| replicate(seed, |_| None)).is_ok(), "seed {seed}");
    }
}

#[test]
fn replicas_diverge_if_the_leader_hides_its_removals() {
    assert!((0..40).any(|seed| catch_unwind(|| replicate(seed, |_| Some(Removals::default()))).is_err()));
}
