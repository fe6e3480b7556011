//! A round: faults that overlap with each other and with a change of the spec.

use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use fastrand::Rng;

use crate::changes::Change;
use crate::containers::{Container, Target};
use crate::faults::{Fault, Repair};
use crate::system::System;
use crate::traffic::Traffic;

#[derive(Debug)]
pub(crate) struct Round {
    pub(crate) faults: Vec<Fault>,
    pub(crate) change: Option<Change>,
    /// The time for which the faults last.
    pub(crate) length: Duration,
}

impl Round {
    /// Draws up to three faults with different targets. At most one destroys a disk, because two copies of an
    /// acknowledged record survive no more.
    pub(crate) fn random(random: &mut Rng) -> Round {
        let mut faults: Vec<Fault> = Vec::new();
        for _ in 0..random.usize(1..=3) {
            let new = Fault::random(random);
            let clashes = |old: &Fault| old.target() == new.target() || (old.destroys_disk() && new.destroys_disk());
            if !faults.iter().any(clashes) {
                faults.push(new);
            }
        }
        let change = random.choice(Change::ALL).filter(|_| random.u8(..3) < 2);
        // The longest faults outlast every timeout of the brokers; that of a follower is 30 s.
        Round { faults, change, length: Duration::from_secs(random.u64(1..35)) }
    }

    /// Plays the round, and waits until records flow again. Repairs may go on during the next round.
    pub(crate) fn play(&self, number: usize, system: &mut System, traffic: &mut Traffic) -> Result<()> {
        let began = Instant::now();
        println!("{} round {number}: {self:?}", std::time::UNIX_EPOCH.elapsed()?.as_secs());
        if self.faults.iter().any(|fault| fault.destroys_disk()) {
            // A rolling restart takes a copy away too, and with a second faulty node none might be left.
            if 1 < self.faults.iter().filter(|fault| matches!(fault.target(), Some(Target::Node(_)))).count() {
                system.await_reconciled()?;
            }
            system.await_redundant()?;
        }
        let find = |target: Option<Target>| target.map(|target| Container::await_running(target, system)).transpose();
        let containers = self.faults.iter().map(|fault| find(fault.target())).collect::<Result<Vec<_>>>()?;
        if let Some(change) = self.change {
            change.apply(system, number).with_context(|| format!("apply {change:?}"))?;
        }
        let begin =
            |(fault, container): (&Fault, _)| fault.begin(system, container).context(format!("begin {fault:?}"));
        let repairs: Vec<Result<Repair>> = self.faults.iter().zip(containers).map(begin).collect();
        std::thread::sleep(self.length);
        // All faults end even if one has failed, because other tests share the operator.
        let repaired: Vec<Result<()>> = repairs.into_iter().map(|repair| repair?.perform(system)).collect();
        repaired.into_iter().collect::<Result<()>>()?;
        let ended = Instant::now();
        traffic.await_progress()?;
        println!("  took {:.0?}; records flowed {:.0?} after the faults", began.elapsed(), ended.elapsed());
        system.check_no_panic()
    }
}
