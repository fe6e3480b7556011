//! Runs the [mixed workload](crate::cluster::mixed) under the faults of other runs.

use super::{DISKS_EVERY, Run, Tally};
use crate::cluster::mixed::Mixed;
use crate::cluster::mutant::Mutant;
use crate::cluster::scenario::{Scenario, Trouble};
use crate::cluster::{Death, NetworkFaults};
use crate::model::Kept;
use crate::random::Random;

/// About a virtual minute.
const STEPS: u32 = 100;

/// The sizes of journals. The smallest wraps after 16 commits.
const JOURNAL_BYTES: [u32; 5] = [0, 1 << 16, 1 << 16, 1 << 16, 1 << 18];

/// More than [`Trouble::ClockJump`] can add.
const CLOCKS_PASSED_MS: i64 = 6 * 3_600_000;

/// Like [`run`](super::run), with topics that mix their features.
///
/// # Errors
/// The first violation.
pub fn run_mixed(seed: u64, mutant: Option<Mutant>) -> Kept<Tally> {
    let mut random = Random::new(seed).fork();
    let scenario = if seed % DISKS_EVERY == 3 { Scenario::of_disks(&mut random, 0) } else { Scenario::of(&mut random) };
    let run = Run::of(seed, Scenario { features: Vec::new(), steps: STEPS, ..scenario }, random);
    perform(run, seed, mutant, Run::change_faults)
}

/// Like [`run_mixed`], with all writes synced through small journals. All nodes lose power at once, too.
///
/// # Errors
/// The first violation.
pub fn run_journaled(seed: u64, mutant: Option<Mutant>) -> Kept<Tally> {
    let mut random = Random::new(seed).fork();
    let scenario = Scenario { syncs: true, steps: STEPS, ..Scenario::of(&mut random) };
    let mut run = Run::of(seed, scenario, random);
    run.resize_journals();
    perform(run, seed, mutant, |run| if run.random.percent(3) { run.black_out() } else { run.change_faults() })
}

fn perform(mut run: Run, seed: u64, mutant: Option<Mutant>, change_faults: fn(&mut Run) -> Kept) -> Kept<Tally> {
    let brokers = run.brokers();
    let mut mixed = Mixed::attach(&mut run.cluster, brokers, run.scenario.syncs, run.random.fork());
    mixed.focus(seed);
    run.start(mutant)?;
    mixed.begin(&mut run.cluster, run.scenario.delays_requests())?;
    for _ in 0..run.scenario.steps {
        mixed.step(&mut run.cluster)?;
        change_faults(&mut run)?;
    }
    mixed.heal_store();
    if run.scenario.troubles.contains(&Trouble::ClockJump) {
        run.correct_clocks();
    }
    run.recover()?;
    run.await_sync()?;
    mixed.audit(&mut run.cluster)?;
    run.tally.mixed = mixed.tally;
    Ok(run.finish())
}

impl Run {
    /// Faults are rarer than in other runs, so that records flow while a replica is away.
    fn change_faults(&mut self) -> Kept {
        match self.random.below(100) {
            0..10 => {
                let trouble = self.scenario.troubles[self.random.index(self.scenario.troubles.len())];
                self.inject(trouble)?;
            }
            10..28 => self.cluster.start(self.random.index(self.cluster.len())),
            28..33 => {
                tracing::info!("heal");
                self.network_faults = NetworkFaults::default();
                self.cluster.heal();
            }
            _ => {}
        }
        Ok(())
    }

    /// Cuts the power of all nodes, and starts them with other journals.
    fn black_out(&mut self) -> Kept {
        tracing::info!("blackout");
        (0..self.cluster.len()).for_each(|place| self.end(place, Death::PowerLoss));
        self.resize_journals();
        self.cluster.start_all();
        self.cluster.pass(self.random.below(5000))
    }

    fn resize_journals(&mut self) {
        for place in self.brokers() {
            let bytes = JOURNAL_BYTES[self.random.index(JOURNAL_BYTES.len())];
            self.cluster.configure(place, &format!("ottla.journal.bytes={bytes}"));
        }
    }

    /// Sets all clocks to the same later time. Ends the processes, which would distrust their clocks for an hour.
    fn correct_clocks(&mut self) {
        self.cluster.now.wall.0 += CLOCKS_PASSED_MS;
        for place in 0..self.cluster.len() {
            self.cluster.end(place, Death::Kill);
            self.cluster.set_clock(place, 0);
        }
    }
}
