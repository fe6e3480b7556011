//! Runs the balancer's real executor, [`ottla_balance::step`], against a simulated cluster from a seed.
//!
//! A skewed cluster gets a few jobs while clients write to it: brokers are added, removed and lost, directories fill
//! up, replication factors change. During each job brokers die, are cut off, run out of space and are rolled. Then the
//! faults end, and the job must finish and have done what it says. `laws` has what must hold all along.

mod faults;
mod jobs;
mod laws;
mod shell;
mod traffic;

use std::collections::{BTreeMap, BTreeSet};

use ottla_balance::{BrokerState, Event, Mode, Progress, Request, Signals, Status, World};
use ottla_vocabulary::{Duration, NodeId, TopicName};

use self::faults::Faults;
use self::laws::Laws;
use self::traffic::Traffic;
use super::{Cluster, Layout, Voting};
use crate::broken;
use crate::model::{Kept, Violation};
use crate::random::Random;

/// The brokers that run from the start. Two more can be added.
const BROKERS: usize = 5;
const SPARES: usize = 2;

/// The jobs of a run, apart from the full rebalance at its end.
const JOBS: usize = 3;

/// How long a job may take after its faults have ended. All data can be copied in a tenth of that.
const FINISHED_WITHIN: Duration = Duration::from_secs(600);

/// A bug in the shell around the executor, which the checks must find.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mutant {
    /// The planner is not told the racks.
    RacksHidden,
    /// A move drops the old followers before it adds the new replicas.
    FollowersDroppedFirst,
    /// Moves are reported as started, and never sent.
    MovesNotSent,
}

impl Mutant {
    /// All mutants.
    pub const ALL: [Mutant; 3] = [Mutant::RacksHidden, Mutant::FollowersDroppedFirst, Mutant::MovesNotSent];

    /// Returns the name used on the command line.
    pub fn name(self) -> &'static str {
        match self {
            Mutant::RacksHidden => "racks-hidden",
            Mutant::FollowersDroppedFirst => "followers-dropped-first",
            Mutant::MovesNotSent => "moves-not-sent",
        }
    }
}

/// Counters of a run. They show that it tested something.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Tally {
    /// Jobs that ended.
    pub jobs: u64,
    /// Moves that finished.
    pub moves: u64,
    /// Moves that the executor cancelled.
    pub cancelled: u64,
    /// Faults that were injected while moves were in flight.
    pub faults: u64,
    /// Brokers that rolls restarted.
    pub rolled: u64,
    /// Batches that were acknowledged.
    pub acknowledged: u64,
    /// Virtual time, in milliseconds.
    pub millis: u64,
    /// The checksum of [`Cluster::trace`].
    pub trace: u64,
}

struct Run {
    cluster: Cluster,
    random: Random,
    mutant: Option<Mutant>,
    controllers: usize,
    /// The places of the brokers that should be running.
    brokers: BTreeSet<usize>,
    spares: Vec<usize>,
    /// The brokers that are leaving or lost.
    states: BTreeMap<NodeId, BrokerState>,
    /// A directory whose volume is smaller than the others: its broker, its path and its size.
    small_volume: Option<(NodeId, String, u64)>,
    /// The bound for the rate of moves. It makes them last long enough to meet faults.
    rate_max: i64,
    progress: Progress,
    traffic: Traffic,
    faults: Faults,
    laws: Laws,
    tally: Tally,
}

/// Runs a seed, optionally with a planted bug.
///
/// # Errors
/// The first violation.
pub fn run(seed: u64, mutant: Option<Mutant>) -> Result<Tally, Violation> {
    let mut run = Run::begin(seed, mutant)?;
    for _ in 0..JOBS {
        let request = run.choose_job()?;
        let stops = run.random.percent(25);
        let trouble = Duration::from_secs(10 + run.random.below(30));
        run.carry_out(&request, trouble, stops)?;
        // Faults may have blocked the job, or left it nothing to work with. On a healthy cluster it must succeed.
        run.complete(&request)?;
    }
    // A partition whose move failed would still be resting, and keep its crowded rack.
    run.progress = Progress::default();
    run.complete(&jobs::request(Mode::Full))?;
    run.check_racks()?;
    let asked = run.any_broker();
    run.traffic.audit(&mut run.cluster, asked)?;
    let (millis, trace) = (run.cluster.now().instant.as_millis(), run.cluster.trace());
    Ok(Tally { acknowledged: run.traffic.acknowledged(), millis, trace, ..run.tally })
}

impl Run {
    fn begin(seed: u64, mutant: Option<Mutant>) -> Kept<Run> {
        let mut random = Random::new(seed ^ 0x0ba1_a2ce);
        let (controllers, racks) = (if random.percent(25) { 3 } else { 1 }, 2 + random.index(3));
        let layout = Layout { controllers, brokers: BROKERS + SPARES, is_combined: false, voting: Voting::Named };
        let mut cluster = Cluster::new(layout, seed);
        for place in controllers..cluster.len() {
            cluster.configure(place, &format!("broker.rack=rack-{}", place % racks));
        }
        let running = 0..controllers + BROKERS;
        running.clone().for_each(|place| cluster.start(place));
        if !cluster.until(30_000, |cluster| running.clone().all(|place| cluster.serves(place)))? {
            broken!("a new cluster does not serve within 30 s");
        }
        let traffic = Traffic::begin(&mut cluster, controllers..running.end, &mut random)?;
        Ok(Run {
            brokers: (controllers..running.end).collect(),
            spares: (running.end..cluster.len()).collect(),
            laws: Laws::new(&cluster),
            rate_max: 5000 << random.below(3),
            cluster,
            random,
            mutant,
            controllers,
            states: BTreeMap::new(),
            small_volume: None,
            progress: Progress::default(),
            traffic,
            faults: Faults::default(),
            tally: Tally::default(),
        })
    }

    /// Runs a job on a healthy cluster, and checks its result.
    fn complete(&mut self, request: &Request) -> Kept {
        let (status, world) = self.carry_out(request, Duration::ZERO, false)?;
        if status != Status::Done {
            broken!("{:?} on a healthy cluster ended with: {status}", request.mode);
        }
        self.check_result(request, &world)
    }

    /// Runs a job until its status is final, with faults during `trouble`. Returns that status and the facts behind it.
    fn carry_out(&mut self, request: &Request, trouble: Duration, stops: bool) -> Kept<(Status, World)> {
        tracing::info!(mode = ?request.mode, ?trouble, stops, "job");
        let began = self.cluster.now().instant;
        let stop_at = began + Duration::from_secs(1 + self.random.below(10));
        self.progress = self.progress.next_job();
        let mut status = Status::Moving;
        loop {
            let now = self.cluster.now().instant;
            if began + trouble + FINISHED_WITHIN <= now {
                broken!("{:?} does not end after its faults; it is {status}: {:?}", request.mode, self.progress);
            }
            self.tick(now < began + trouble)?;
            let Some((world, silent)) = self.observe()? else { continue };
            let signals = Signals { stop: stops && stop_at <= now, is_rolling: self.faults.is_rolling(), silent };
            let step = ottla_balance::step(&world, request, &signals, &self.progress, self.cluster.now().wall);
            tracing::info!(status = %step.status, events = ?step.events, start = ?step.start, obstacles = ?step.obstacles, "step");
            for event in &step.events {
                self.tally.moves += u64::from(matches!(event, Event::Finished(_)));
                self.tally.cancelled += u64::from(matches!(event, Event::Cancelled(..)));
            }
            step.start.iter().try_for_each(|started| self.check_move(started, &world))?;
            self.apply(&step)?;
            (self.progress, status) = (step.progress, step.status);
            if status.is_final() {
                self.tally.jobs += 1;
                self.settle()?;
                return Ok((status, world));
            }
        }
    }

    /// Lets about a second pass, with traffic.
    fn tick(&mut self, has_trouble: bool) -> Kept {
        self.trouble(has_trouble)?;
        let asked = self.any_broker();
        self.traffic.act(&mut self.cluster, asked, &mut self.random)?;
        self.cluster.pass(500 + self.random.below(1000))?;
        self.laws.check(&self.cluster)
    }

    /// Ends all faults, and waits until nothing moves and every replica on a running broker is in sync.
    fn settle(&mut self) -> Kept {
        let until = self.cluster.now().instant + FINISHED_WITHIN;
        loop {
            self.tick(false)?;
            let Some((world, silent)) = self.observe()? else { continue };
            let is_behind = |replica: &ottla_balance::Replica| {
                !replica.is_in_sync && self.brokers.contains(&place_of(replica.broker))
            };
            let unsettled = world.partitions.iter().find(|one| one.is_moving() || one.replicas.iter().any(is_behind));
            let is_down = world.brokers.iter().any(|one| one.is_fenced && self.brokers.contains(&place_of(one.id)));
            if unsettled.is_none() && silent.is_empty() && !is_down && self.faults.is_over() {
                return Ok(());
            }
            if until <= self.cluster.now().instant {
                broken!("a healed cluster does not settle: {unsettled:?}, {:?}", self.faults);
            }
        }
    }

    /// Returns the place of a random broker that should be running, preferably one that is.
    fn any_broker(&mut self) -> usize {
        let serving: Vec<usize> = self.brokers.iter().copied().filter(|place| self.cluster.serves(*place)).collect();
        serving.get(self.random.index(serving.len().max(1))).copied().unwrap_or(self.controllers)
    }
}

fn place_of(node: NodeId) -> usize {
    node.0 as usize - 1
}

fn node_at(place: usize) -> NodeId {
    NodeId(place as i32 + 1)
}

fn topic_name(name: &str) -> TopicName {
    TopicName::new(name).expect("the simulator's topics have valid names")
}
