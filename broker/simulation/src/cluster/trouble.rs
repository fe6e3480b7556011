//! Runs a cluster from a seed and checks the outcome.
//!
//! While processes die and the network fails, clients create topics, produce, consume and commit offsets, and an
//! administrator moves partitions between brokers and disks. Some runs add transactions, a consumer group or a
//! share group. Others replace disks and recreate a topic, at any feature levels.
//!
//! Then the faults stop. Within a time limit every node must serve again and know every acknowledged topic, every
//! reassignment must complete, every replica must return to sync, and every acknowledged batch must be at its offset.

mod mixed;
mod recovery;

use std::collections::BTreeSet;

use ottla_vocabulary::Duration;
use ottla_wire::create_topics_request::CreatableTopic;
use ottla_wire::{CreateTopicsRequest, CreateTopicsResponse, ErrorCode};

pub use self::mixed::{run_journaled, run_mixed, run_safety_net};
use super::consumers::{Consumers, GroupTally};
use super::diskless::{Diskless, DisklessTally};
use super::groups::Commits;
use super::member::DIRECTORIES;
use super::mixed::MixedTally;
use super::mutant::Mutant;
use super::namesakes::Namesakes;
use super::records::{Ledger, PARTITIONS};
use super::scenario::{Scenario, Trouble};
use super::transactions::Copiers;
use super::workers::Workers;
use super::{Cluster, Death, NetworkFaults, Voting};
use crate::broken;
use crate::model::{Kept, Violation};
use crate::random::Random;

/// One seed in this many has a consumer group. It has fewer steps, because each step also runs the group.
const CONSUMERS_EVERY: u64 = 5;
const CONSUMERS_STEPS: u32 = 80;

/// The most steps with diskless topics, whose steps write more.
const DISKLESS_STEPS: u32 = 80;

/// One seed in this many has copiers. It has fewer steps, so that it takes no longer than the others.
const COPIERS_EVERY: u64 = 5;
const COPIERS_STEPS: u32 = 80;

/// One seed in this many has a share group.
const WORKERS_EVERY: u64 = 10;

/// One seed in this many loses disks. Successive ones go through all combinations of feature levels.
const DISKS_EVERY: u64 = 5;

/// Three seeds in this many have consumers with racks. It shares no factor with the other periods, so all workloads
/// also run with followers that learn of commits late.
const RACKS_PERIOD: u64 = 7;

/// Counters of a run. They show that it tested something.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Tally {
    /// Topics whose creation was acknowledged.
    pub created: u64,
    /// Batches that were acknowledged.
    pub acknowledged: u64,
    /// Offsets whose commit was acknowledged.
    pub committed: u64,
    /// Transactions whose commit was acknowledged.
    pub transactions: u64,
    /// Moves of partitions to other brokers that were acknowledged.
    pub reassigned: u64,
    /// The activity of the consumer group.
    pub group: GroupTally,
    /// Records whose acknowledgement by the share group was confirmed.
    pub worked: u64,
    /// Topic creations that timed out.
    pub unanswered: u64,
    /// Processes that ended.
    pub ends: u64,
    /// Changes of the voters that were acknowledged.
    pub voters: u64,
    /// Leaders that were elected.
    pub leaders: u64,
    /// Disks that were replaced by empty ones.
    pub replaced: u64,
    /// Offsets that were looked up after their topic had been recreated.
    pub outlived: u64,
    /// The activity of diskless topics.
    pub diskless: DisklessTally,
    /// The activity of the mixed workload.
    pub mixed: MixedTally,
    /// Virtual time, in milliseconds.
    pub millis: u64,
    /// The checksum of [`Cluster::trace`].
    pub trace: u64,
}

/// Runs a seed, optionally with a planted bug.
///
/// # Errors
/// The first violation.
pub fn run(seed: u64, mutant: Option<Mutant>) -> Result<Tally, Violation> {
    perform(Run::new(seed), seed, mutant)
}

/// Like [`run`], with [diskless topics](super::diskless).
///
/// # Errors
/// The first violation.
pub fn run_diskless(seed: u64, mutant: Option<Mutant>) -> Result<Tally, Violation> {
    let mut run = Run::new(seed);
    let (brokers, random) = (run.brokers(), run.random.fork());
    run.diskless = Some(Diskless::attach(&mut run.cluster, brokers, random));
    run.scenario.steps = run.scenario.steps.min(DISKLESS_STEPS);
    run.copiers.iter_mut().for_each(|copiers| copiers.are_routed = run.random.percent(75));
    perform(run, seed, mutant)
}

fn perform(mut run: Run, seed: u64, mutant: Option<Mutant>) -> Result<Tally, Violation> {
    run.start(mutant)?;
    run.begin()?;
    let mut consumers = None;
    if run.commits.is_some() && seed % CONSUMERS_EVERY == 2 {
        let (brokers, random) = (run.brokers(), run.random.fork());
        consumers = Some(Consumers::begin(&mut run.cluster, brokers, random)?);
        run.scenario.steps = CONSUMERS_STEPS;
    }
    let mut workers = None;
    if run.commits.is_some() && seed % WORKERS_EVERY == 9 {
        let (broker, replicas) = (run.brokers().start, run.scenario.layout.brokers.min(3) as i16);
        workers = Some(Workers::begin(&mut run.cluster, broker, replicas, run.random.fork())?);
    }
    run.diskless.iter_mut().try_for_each(|diskless| diskless.begin(&mut run.cluster, &run.scenario))?;
    for step in 0..run.scenario.steps {
        run.diskless.iter_mut().try_for_each(|diskless| diskless.step(&mut run.cluster, &mut run.ledger))?;
        if let Some(workers) = &mut workers {
            let (asked, partition) = (run.any_broker(), run.any_partition());
            workers.step(&mut run.cluster, asked, partition)?;
        }
        run.step(step)?;
        consumers.iter_mut().try_for_each(|consumers| consumers.step(&mut run.cluster))?;
        run.use_namesakes()?;
        if let Some(copiers) = &mut run.copiers {
            copiers.step(&mut run.cluster)?;
        }
    }
    run.diskless.iter().for_each(Diskless::heal);
    run.heal()?;
    if let Some(mut workers) = workers {
        let asked = run.brokers().start;
        workers.audit(&mut run.cluster, asked)?;
        run.tally.worked = workers.confirmed.len() as u64;
    }
    if let Some(mut consumers) = consumers {
        consumers.settle(&mut run.cluster)?;
        run.tally.group = consumers.tally;
    }
    if let Some(diskless) = &mut run.diskless {
        diskless.audit(&mut run.cluster, &mut run.ledger)?;
        run.tally.diskless = diskless.tally;
    }
    Ok(run.finish())
}

struct Run {
    cluster: Cluster,
    scenario: Scenario,
    random: Random,
    /// The topics whose creation was acknowledged.
    reported: BTreeSet<String>,
    network_faults: NetworkFaults,
    ledger: Ledger,
    /// `None` if a power loss could destroy the coordinators' unsynced writes on two replicas.
    commits: Option<Commits>,
    copiers: Option<Copiers>,
    namesakes: Option<Namesakes>,
    diskless: Option<Diskless>,
    tally: Tally,
}

impl Run {
    fn new(seed: u64) -> Run {
        let mut random = Random::new(seed.wrapping_mul(0x9e37_79b9_7f4a_7c15) ^ 0x7);
        let loses_disks = seed % DISKS_EVERY == 3;
        let scenario =
            if loses_disks { Scenario::of_disks(&mut random, seed / DISKS_EVERY) } else { Scenario::of(&mut random) };
        let mut run = Run::of(seed, scenario, random);
        run.commits = (!run.scenario.syncs).then(Commits::default);
        run.namesakes = loses_disks.then(|| Namesakes::new(run.scenario.layout, run.random.fork()));
        if run.commits.is_some() && seed % COPIERS_EVERY == 1 {
            run.copiers = Some(Copiers::new(seed, run.brokers(), run.scenario.delays_requests()));
            run.scenario.steps = COPIERS_STEPS;
        }
        run
    }

    /// Creates a run without the optional workloads.
    fn of(seed: u64, scenario: Scenario, random: Random) -> Run {
        tracing::info!(?scenario, "begin");
        let mut cluster = Cluster::with_features(scenario.layout, seed, &scenario.features);
        cluster.members.iter_mut().for_each(|member| member.has_rack_consumers = seed % RACKS_PERIOD < 3);
        Run {
            cluster,
            commits: None,
            copiers: None,
            namesakes: None,
            scenario,
            random,
            reported: BTreeSet::new(),
            network_faults: NetworkFaults::default(),
            ledger: Ledger::default(),
            diskless: None,
            tally: Tally::default(),
        }
    }

    /// Starts the nodes, and waits until they serve.
    fn start(&mut self, mutant: Option<Mutant>) -> Kept {
        if let Some(mutant) = mutant {
            self.cluster.plant(mutant);
        }
        self.cluster.start_all();
        let serve = |cluster: &Cluster| (0..cluster.len()).all(|place| cluster.serves(place));
        if !self.cluster.until(30_000, serve)? {
            broken!("a new cluster does not serve within 30 s");
        }
        Ok(())
    }

    fn finish(self) -> Tally {
        let millis = self.cluster.now().instant.as_millis();
        Tally { leaders: self.cluster.leaders() as u64, millis, trace: self.cluster.trace(), ..self.tally }
    }

    /// Creates the topics of the workloads.
    fn begin(&mut self) -> Kept {
        let (broker, replicas) = (self.brokers().start, self.scenario.layout.brokers.min(3) as i16);
        let until = self.cluster.now().instant + Duration::from_secs(30);
        while !self.ledger.create(&mut self.cluster, broker, replicas, self.scenario.syncs)? {
            if until <= self.cluster.now().instant {
                broken!("a new cluster creates no topic");
            }
        }
        while self.commits.is_some() && !Commits::begin(&mut self.cluster, broker)? {
            if until <= self.cluster.now().instant {
                broken!("a new cluster coordinates no group");
            }
            self.cluster.pass(100)?;
        }
        while let Some(copiers) = &self.copiers
            && !copiers.begin(&mut self.cluster)?
        {
            if until <= self.cluster.now().instant {
                broken!("a new cluster coordinates no transaction");
            }
            self.cluster.pass(100)?;
        }
        Ok(())
    }

    fn step(&mut self, step: u32) -> Kept {
        let what = self.random.below(100);
        tracing::info!(step, ms = self.cluster.now().instant.as_millis(), what, "next");
        match what {
            0..3 => self.reassign()?,
            3..5 => {
                let (broker, partition) = (self.any_broker(), self.any_partition());
                let directory = DIRECTORIES[self.random.index(DIRECTORIES.len())];
                Ledger::relocate(&mut self.cluster, broker, partition, directory)?;
            }
            5..12 => {
                let (asked, commits) = (self.any_broker(), self.random.percent(70));
                if let Some(group) = &mut self.commits {
                    let act = if commits { Commits::commit } else { Commits::check };
                    self.tally.committed += u64::from(act(group, &mut self.cluster, asked)? && commits);
                }
            }
            12..40 => {
                let millis = self.random.below(600);
                self.cluster.pass(millis)?;
            }
            40..46 => {
                let broker = self.any_broker();
                self.create(broker, &format!("topic-{step}"), 3000)?;
            }
            46..65 => {
                for _ in 0..self.random.below(8) {
                    let (asked, partition) = (self.any_broker(), self.any_partition());
                    self.ledger.produce(&mut self.cluster, asked, partition, 1000)?;
                }
            }
            65..72 => {
                let (asked, partition) = (self.any_broker(), self.any_partition());
                match self.random.below(3) {
                    0 => self.ledger.consume(&mut self.cluster, asked, partition, 0).map(drop)?,
                    1 => self.ledger.consume_from(&mut self.cluster, asked, partition, 0, 0).map(drop)?,
                    _ => self.ledger.list_end(&mut self.cluster, asked, partition).map(drop)?,
                }
            }
            72..82 => {
                let place = self.random.index(self.cluster.len());
                self.cluster.start(place);
            }
            82..85 => {
                self.network_faults = NetworkFaults::default();
                self.cluster.heal();
            }
            _ => {
                let trouble = self.scenario.troubles[self.random.index(self.scenario.troubles.len())];
                self.inject(trouble)?;
            }
        }
        Ok(())
    }

    fn use_namesakes(&mut self) -> Kept {
        let brokers = self.brokers();
        let Some(namesakes) = &mut self.namesakes else { return Ok(()) };
        namesakes.step(&mut self.cluster, brokers.start + self.random.index(brokers.len()))
    }

    /// Injects a fault.
    fn inject(&mut self, trouble: Trouble) -> Kept {
        let (place, other) = (self.random.index(self.cluster.len()), self.random.index(self.cluster.len()));
        tracing::info!(?trouble, node = place + 1, other = other + 1, "trouble");
        match trouble {
            Trouble::Kill => self.end(place, Death::Kill),
            Trouble::PowerLoss => {
                let may_lose = self.cluster.begin_loss(place, self.scenario.syncs);
                self.end(place, if may_lose { Death::PowerLoss } else { Death::Kill });
            }
            Trouble::Cut => {
                self.cluster.cut(place, other, true);
                let is_whole = self.random.percent(30);
                self.cluster.cut(other, place, is_whole);
            }
            Trouble::Isolation => {
                for other in 0..self.cluster.len() {
                    self.cluster.cut(place, other, true);
                    self.cluster.cut(other, place, true);
                }
            }
            Trouble::Freeze => {
                let is_frozen = self.random.percent(60);
                self.cluster.freeze(place, is_frozen);
            }
            Trouble::LostMessages => self.network_faults.lost = self.random.below(30),
            Trouble::HeldMessages => self.network_faults.held = self.random.below(10),
            Trouble::RepeatedMessages => self.network_faults.repeated = self.random.below(30),
            Trouble::HangingSyncs => self.cluster.hang_syncs(place, true),
            // A failed sync may lose its writes, like a power loss.
            Trouble::FailingSyncs if self.cluster.begin_loss(place, self.scenario.syncs) => {
                self.cluster.disk(place).set_syncs_fail(true);
            }
            Trouble::FailingSyncs => {}
            Trouble::HangingDirectory => {
                let directory = self.random.index(DIRECTORIES.len());
                self.cluster.hang_directory(place, directory, true);
            }
            Trouble::BrokenDirectory if self.cluster.begin_loss(place, self.scenario.syncs) => {
                let directory = DIRECTORIES[self.random.index(DIRECTORIES.len())];
                self.cluster.break_directory(place, directory);
            }
            Trouble::BrokenDirectory => {}
            Trouble::ReplacedDisk if self.brokers().contains(&place) && self.cluster.is_whole_since_last_loss() => {
                self.cluster.lose_disk(place);
                self.tally.replaced += 1;
            }
            Trouble::ReplacedDisk => {}
            Trouble::FullDisk => {
                self.cluster.members[place].was_filled = true;
                let disk = self.cluster.disk(place);
                disk.set_capacity(Some(disk.used() + self.random.below(4000)));
            }
            Trouble::ClockJump => {
                let ahead_ms = self.random.below(300 * 60_000) as i64 - 20 * 60_000;
                self.cluster.set_clock(place, ahead_ms);
            }
            Trouble::VoterChange => {
                let votes = self.random.percent(60);
                self.change_voters(place, votes)?;
            }
        }
        self.cluster.set_network_faults(self.network_faults);
        Ok(())
    }

    /// Adds a controller to the voters or removes it, if the layout allows that.
    fn change_voters(&mut self, place: usize, votes: bool) -> Kept<bool> {
        if self.scenario.layout.controllers <= place || self.scenario.layout.voting == Voting::Static {
            return Ok(true);
        }
        let asked = self.any_broker();
        let is_changed = self.cluster.change_voters(asked, place, votes)?;
        self.tally.voters += u64::from(is_changed);
        Ok(is_changed)
    }

    fn end(&mut self, place: usize, death: Death) {
        self.cluster.end(place, death);
        self.tally.ends += 1;
    }

    fn brokers(&self) -> std::ops::Range<usize> {
        let first = if self.scenario.layout.is_combined { 0 } else { self.scenario.layout.controllers };
        first..first + self.scenario.layout.brokers
    }

    fn any_broker(&mut self) -> usize {
        let brokers = self.brokers();
        brokers.start + self.random.index(brokers.len())
    }

    fn any_partition(&mut self) -> i32 {
        self.random.below(PARTITIONS as u64) as i32
    }

    /// Reassigns a partition to at least two random brokers (`min.insync.replicas`), or cancels its reassignment.
    fn reassign(&mut self) -> Kept {
        let (asked, partition) = (self.any_broker(), self.any_partition());
        let mut left: Vec<i32> = self.brokers().map(|place| place as i32 + 1).collect();
        let count = 2 + self.random.index(left.len() - 1);
        let to = (0..count).map(|_| left.swap_remove(self.random.index(left.len()))).collect();
        let to = Some(to).filter(|_| self.random.percent(80));
        self.tally.reassigned += u64::from(Ledger::reassign(&mut self.cluster, asked, partition, to)?);
        Ok(())
    }

    /// Creates a topic. Returns whether the response says that it exists.
    fn create(&mut self, place: usize, name: &str, millis_max: u64) -> Kept<bool> {
        let topic = CreatableTopic {
            name: name.to_owned().into(),
            num_partitions: 1,
            replication_factor: 1,
            ..CreatableTopic::default()
        };
        let request = CreateTopicsRequest { topics: vec![topic].into(), timeout_ms: 5000, validate_only: false };
        let Some(bytes) = self.cluster.ask(place, &request, 7, millis_max)? else {
            self.tally.unanswered += 1;
            return Ok(false);
        };
        let response: CreateTopicsResponse<'_> = self.cluster.read(&bytes, 7)?;
        let code = response.topics.iter().next().map(|topic| ErrorCode::from_code(topic.error_code));
        // A retry after a lost response finds that the topic exists.
        let is_there = matches!(code, Some(ErrorCode::None | ErrorCode::TopicAlreadyExists));
        if is_there {
            self.reported.insert(name.to_owned());
            self.tally.created += 1;
        }
        Ok(is_there)
    }
}
