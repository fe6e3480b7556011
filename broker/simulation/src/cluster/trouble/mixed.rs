//! Runs the [mixed workload](crate::cluster::mixed) under the faults of other runs.

use super::{DISKS_EVERY, Run, Tally};
use crate::cluster::mixed::{Meetings, Mixed, Trail};
use crate::cluster::mutant::Mutant;
use crate::cluster::scenario::{Scenario, Trouble};
use crate::cluster::{Death, NetworkFaults};
use crate::model::Kept;
use crate::random::Random;

/// About a virtual minute.
const STEPS: u32 = 100;

/// The steps with faults during and after the deletion of the topics.
const DELETION_STEPS: u32 = 15;

/// The trash keeps topics for a week, which no jump of a clock reaches.
const SAFETY_NET: &str = "ottla.audit.enable=true\nottla.audit.access.enable=true\nottla.trash.retention.ms=604800000";

/// The sizes of journals. The smallest wraps after 16 commits.
const JOURNAL_BYTES: [u32; 5] = [0, 1 << 16, 1 << 16, 1 << 16, 1 << 18];

/// More than [`Trouble::ClockJump`] can add.
const CLOCKS_PASSED_MS: i64 = 6 * 3_600_000;

/// Like [`run`](super::run), with topics that mix their features.
///
/// # Errors
/// The first violation.
pub fn run_mixed(seed: u64, mutant: Option<Mutant>) -> Kept<Tally> {
    perform(Run::mixed(seed), seed, mutant, Run::change_faults)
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

/// Like [`run_mixed`], with an audit trail, and with topics that end in the trash. Features count as having met only if
/// the trail has no gap, and their topic can be restored. One topic is purged at the end.
///
/// # Errors
/// The first violation.
pub fn run_safety_net(seed: u64, mutant: Option<Mutant>) -> Kept<Tally> {
    let mut run = Run::mixed(seed);
    (0..run.cluster.len()).for_each(|place| run.cluster.configure(place, SAFETY_NET));
    if run.scenario.syncs {
        run.resize_journals();
    }
    let mut mixed = run.begin_mixed(seed, mutant)?;
    let mut trail = Trail::begin(&mut run.cluster)?;
    for _ in 0..run.scenario.steps {
        mixed.step(&mut run.cluster)?;
        run.change_faults()?;
        trail.observe(&run.cluster);
    }
    // Faults during a deletion may leave only stale copies. After a calm one, only the loss of two disks may.
    let is_calm = run.random.percent(35);
    if is_calm {
        run.heal_and_delete(&mut mixed)?;
    }
    let replaced = run.tally.replaced;
    for _ in 0..DELETION_STEPS {
        mixed.request_deletion(&mut run.cluster)?;
        match run.random.percent(5) {
            true if run.scenario.syncs => run.black_out()?,
            true => run.brokers().for_each(|place| run.end(place, Death::Kill)),
            false => run.change_faults()?,
        }
    }
    run.heal_and_delete(&mut mixed)?;
    let is_trail_whole = trail.audit(&mut run.cluster)?;
    mixed.audit_trash(&mut run.cluster, is_calm && run.tally.replaced - replaced < 2)?;
    run.tally.mixed = mixed.tally;
    if !is_trail_whole {
        run.tally.mixed.meetings = Meetings::default();
    }
    run.purge(&mut mixed)?;
    Ok(run.finish())
}

fn perform(mut run: Run, seed: u64, mutant: Option<Mutant>, change_faults: fn(&mut Run) -> Kept) -> Kept<Tally> {
    let mut mixed = run.begin_mixed(seed, mutant)?;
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
    fn mixed(seed: u64) -> Run {
        let mut random = Random::new(seed).fork();
        let scenario =
            if seed % DISKS_EVERY == 3 { Scenario::of_disks(&mut random, 0) } else { Scenario::of(&mut random) };
        Run::of(seed, Scenario { features: Vec::new(), steps: STEPS, ..scenario }, random)
    }

    fn begin_mixed(&mut self, seed: u64, mutant: Option<Mutant>) -> Kept<Mixed> {
        let brokers = self.brokers();
        let mut mixed = Mixed::attach(&mut self.cluster, brokers, self.scenario.syncs, self.random.fork());
        mixed.focus(seed);
        self.start(mutant)?;
        mixed.begin(&mut self.cluster, self.scenario.delays_requests())?;
        Ok(mixed)
    }

    /// Ends all faults, and deletes the topics that are left.
    fn heal_and_delete(&mut self, mixed: &mut Mixed) -> Kept {
        mixed.heal_store();
        self.recover()?;
        self.await_sync()?;
        mixed.delete_topics(&mut self.cluster)
    }

    /// Purges a topic. One broker is down meanwhile, or fails just after it has received the request.
    fn purge(&mut self, mixed: &mut Mixed) -> Kept {
        let mut purge = mixed.prepare_purge(&mut self.cluster)?;
        let victim = self.any_broker();
        if self.random.percent(50) {
            self.end(victim, Death::Kill);
        }
        mixed.request_purge(&mut self.cluster, &mut purge, victim)?;
        let may_lose = self.cluster.begin_loss(victim, self.scenario.syncs);
        self.end(victim, if may_lose { Death::PowerLoss } else { Death::Kill });
        self.recover()?;
        self.await_sync()?;
        mixed.audit_purge(&mut self.cluster, &purge)
    }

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
