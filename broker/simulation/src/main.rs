//! `ottla-simulation`: runs simulations by seed. For each failure it prints what happened and how to reproduce it.

#![allow(clippy::print_stdout, clippy::print_stderr)] // a command prints

use std::ops::Range;
use std::panic::{UnwindSafe, catch_unwind};
use std::process::ExitCode;
use std::sync::mpsc;
use std::thread;
use std::time::{Duration, Instant};

use clap::Parser;
use ottla_simulation::cluster::mixed::{Meetings, MixedTally};
use ottla_simulation::cluster::trouble::{self, Tally};
use ottla_simulation::cluster::{self, balancing};
use ottla_simulation::model::Violation;
use ottla_simulation::run::{Summary, run};
use ottla_simulation::scenario::Mutant;
use tracing::Level;

/// Runs a broker in simulated worlds.
#[derive(Parser)]
struct Arguments {
    /// One seed.
    #[arg(long, conflicts_with = "seeds", required_unless_present = "seeds")]
    seed: Option<u64>,
    /// A range of seeds with an exclusive end, such as `0..1000`.
    #[arg(long, value_parser = parse_range)]
    seeds: Option<Range<u64>>,
    /// Start no more seeds after this many minutes.
    #[arg(long)]
    minutes: Option<u64>,
    /// Print every event.
    #[arg(long)]
    trace: bool,
    /// Plant a bug that the run must find. An unknown name lists the valid ones.
    #[arg(long)]
    mutant: Option<String>,
    /// Simulate clusters instead of a single node.
    #[arg(long)]
    cluster: bool,
    /// Simulate clusters in which the balancer moves replicas.
    #[arg(long, conflicts_with = "cluster")]
    balancing: bool,
    /// Simulate clusters with zones, diskless topics and a faulty object store.
    #[arg(long, conflicts_with_all = ["cluster", "balancing"])]
    diskless: bool,
    /// Simulate clusters whose topics mix and change their features. In a long sweep, every pair of features must meet.
    #[arg(long, conflicts_with_all = ["cluster", "balancing", "diskless"])]
    mixed: bool,
    /// Simulate such clusters with all writes synced through journals, and with power losses of all nodes.
    #[arg(long, conflicts_with_all = ["cluster", "balancing", "diskless", "mixed"])]
    journal: bool,
    /// Simulate such clusters with an audit trail, and with topics that end in the trash.
    #[arg(long, conflicts_with_all = ["cluster", "balancing", "diskless", "mixed", "journal"])]
    safety_net: bool,
    /// Continue after a seed fails.
    #[arg(long)]
    keep_going: bool,
}

/// How often a long run prints its progress.
const PROGRESS: Duration = Duration::from_secs(10);

fn parse_range(text: &str) -> Result<Range<u64>, String> {
    let (from, to) = text.split_once("..").ok_or("a range is FROM..TO")?;
    let number = |text: &str| text.parse().map_err(|_| format!("{text:?} is no number"));
    Ok(number(from)?..number(to)?)
}

/// A thread waits once this many of its results are unread.
const SEEDS_AHEAD: usize = 16;

/// The usual stack size of a main thread on Linux.
const STACK_BYTES: usize = 8 << 20;

/// The simulated system: a single node or a cluster, optionally with a planted bug.
#[derive(Clone, Copy)]
enum World {
    Node(Option<Mutant>),
    Cluster(Option<cluster::mutant::Mutant>),
    Balancing(Option<balancing::Mutant>),
    Diskless(Option<cluster::mutant::Mutant>),
    Mixed(Option<cluster::mutant::Mutant>),
    Journal(Option<cluster::mutant::Mutant>),
    SafetyNet(Option<cluster::mutant::Mutant>),
}

/// The counters of a run that kept all promises.
enum Outcome {
    Node(Summary),
    Cluster(Box<Tally>),
    Balancing(balancing::Tally),
}

impl World {
    fn run(self, seed: u64, traces: bool) -> Result<Outcome, String> {
        let of_cluster = |option, mutant: Option<cluster::mutant::Mutant>, run: fn(_, _) -> _| {
            let tally = explain(option, seed, mutant.map(|mutant| mutant.name()), || run(seed, mutant))?;
            Ok(Outcome::Cluster(Box::new(tally)))
        };
        match self {
            World::Node(mutant) => run(seed, mutant, traces).map(Outcome::Node),
            World::Cluster(mutant) => of_cluster("--cluster", mutant, trouble::run),
            World::Diskless(mutant) => of_cluster("--diskless", mutant, trouble::run_diskless),
            World::Mixed(mutant) => of_cluster("--mixed", mutant, trouble::run_mixed),
            World::Journal(mutant) => of_cluster("--journal", mutant, trouble::run_journaled),
            World::SafetyNet(mutant) => of_cluster("--safety-net", mutant, trouble::run_safety_net),
            World::Balancing(mutant) => {
                let name = mutant.map(balancing::Mutant::name);
                explain("--balancing", seed, name, || balancing::run(seed, mutant)).map(Outcome::Balancing)
            }
        }
    }

    fn of(arguments: &Arguments) -> Result<World, String> {
        if arguments.balancing {
            let named = |name: &String| {
                let (all, names) = (balancing::Mutant::ALL, balancing::Mutant::ALL.map(balancing::Mutant::name));
                let found = all.into_iter().find(|mutant| mutant.name() == name);
                found.ok_or_else(|| format!("--mutant is one of {}", names.join(", ")))
            };
            return arguments.mutant.as_ref().map(named).transpose().map(World::Balancing);
        }
        let is_cluster =
            arguments.cluster || arguments.diskless || arguments.mixed || arguments.journal || arguments.safety_net;
        let of_cluster = match (arguments.diskless, arguments.mixed) {
            (true, _) => World::Diskless,
            (_, true) => World::Mixed,
            _ if arguments.journal => World::Journal,
            _ if arguments.safety_net => World::SafetyNet,
            _ => World::Cluster,
        };
        let Some(name) = &arguments.mutant else {
            return Ok(if is_cluster { of_cluster(None) } else { World::Node(None) });
        };
        let (world, names) = match is_cluster {
            true => (
                cluster::mutant::Mutant::named(name).map(|mutant| of_cluster(Some(mutant))),
                cluster::mutant::Mutant::ALL.map(cluster::mutant::Mutant::name).join(", "),
            ),
            false => {
                (Mutant::named(name).map(|mutant| World::Node(Some(mutant))), Mutant::ALL.map(Mutant::name).join(", "))
            }
        };
        world.ok_or_else(|| format!("--mutant is one of {names}"))
    }
}

fn main() -> ExitCode {
    let arguments = Arguments::parse();
    let world = match World::of(&arguments) {
        Ok(world) => world,
        Err(refusal) => {
            eprintln!("{refusal}");
            return ExitCode::FAILURE;
        }
    };
    if arguments.trace {
        let level = if matches!(world, World::Node(_)) { Level::INFO } else { Level::DEBUG };
        let logger = tracing_subscriber::fmt().with_max_level(level).without_time().with_ansi(false);
        logger.with_writer(std::io::stdout).init();
    }
    let seeds = arguments.seeds.or(arguments.seed.map(|seed| seed..seed.saturating_add(1))).unwrap_or(0..0);
    let patience = arguments.minutes.map(|minutes| Duration::from_secs(60 * minutes));
    let began = Instant::now();
    let mut reported = began;
    let mut total = Totals::default();
    let outcomes: Box<dyn Iterator<Item = _>> = match arguments.trace {
        true => Box::new(seeds.clone().map(|seed| world.run(seed, true))),
        false => Box::new(run_in_parallel(world, &seeds)),
    };
    for (seed, outcome) in (seeds.start..seeds.end).zip(outcomes) {
        match outcome {
            Ok(Outcome::Node(summary)) => total.add(&summary),
            Ok(Outcome::Cluster(tally)) => total.add_cluster(&tally),
            Ok(Outcome::Balancing(tally)) => total.add_balancing(&tally),
            Err(story) => {
                println!("seed {seed}:\n{story}");
                total.failed += 1;
                if !arguments.keep_going {
                    break;
                }
            }
        }
        if PROGRESS <= reported.elapsed() {
            reported = Instant::now();
            eprintln!("{} s, seed {seed}: {total}", began.elapsed().as_secs());
        }
        if patience.is_some_and(|patience| patience <= began.elapsed()) {
            break;
        }
    }
    if let (0, [one, other]) = total.mixed.meetings.rarest()
        && (arguments.mixed || arguments.safety_net)
        && Meetings::SEEDS_MIN <= total.seeds
    {
        println!("broken: the features {one:?} and {other:?} never met");
        total.failed += 1;
    }
    println!("{total}");
    if total.failed == 0 { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

/// Deals the seeds out to a thread for each core, and returns the outcomes in the order of the seeds.
fn run_in_parallel(world: World, seeds: &Range<u64>) -> impl Iterator<Item = Result<Outcome, String>> {
    let threads = thread::available_parallelism().map_or(1, usize::from);
    let spawn = |first| {
        let (sender, receiver) = mpsc::sync_channel(SEEDS_AHEAD);
        let mut share = seeds.clone().skip(first).step_by(threads);
        let work = move || share.all(|seed| sender.send(world.run(seed, false)).is_ok());
        thread::Builder::new().stack_size(STACK_BYTES).spawn(work).expect("a thread starts");
        receiver
    };
    let receivers: Vec<_> = (0..threads).map(spawn).collect();
    let turns = seeds.clone().zip((0..threads).cycle());
    turns.map(move |(_, turn)| receivers[turn].recv().expect("a run catches its panics"))
}

/// Turns the failure of a run into a message that says how to repeat it.
fn explain<T>(
    option: &str,
    seed: u64,
    mutant: Option<&str>,
    run: impl FnOnce() -> Result<T, Violation> + UnwindSafe,
) -> Result<T, String> {
    let planted = mutant.map_or(String::new(), |mutant| format!(" --mutant {mutant}"));
    let again = format!("again with: cargo run -p ottla-simulation -- {option} --seed {seed}{planted} --trace");
    match catch_unwind(run) {
        Ok(Ok(tally)) => Ok(tally),
        Ok(Err(violation)) => Err(format!("broken: {}\n{again}", violation.0)),
        Err(_) => Err(format!("broken: a node panicked\n{again}")),
    }
}

/// The totals over all runs.
#[derive(Default)]
struct Totals {
    seeds: u64,
    failed: u64,
    answers: u64,
    acknowledged: u64,
    ends: [u64; 4],
    millis: u64,
    sum: u64,
    topics: u64,
    leaders: u64,
    transactions: u64,
    /// Jobs, finished moves, cancelled moves, faults during moves, and rolled brokers.
    balancing: [u64; 5],
    /// Downloads, failed requests to the store, switches of a topic, swept parcels, and batches through stand-ins.
    diskless: [u64; 5],
    mixed: MixedTally,
}

impl Totals {
    fn add_balancing(&mut self, tally: &balancing::Tally) {
        self.seeds += 1;
        self.acknowledged += tally.acknowledged;
        let counts = [tally.jobs, tally.moves, tally.cancelled, tally.faults, tally.rolled];
        self.balancing.iter_mut().zip(counts).for_each(|(total, more)| *total += more);
        self.millis += tally.millis;
        self.sum = self.sum.rotate_left(1) ^ tally.trace;
    }

    fn add_cluster(&mut self, tally: &Tally) {
        self.seeds += 1;
        self.acknowledged += tally.acknowledged;
        self.topics += tally.created;
        self.leaders += tally.leaders;
        self.transactions += tally.transactions;
        self.ends[0] += tally.ends;
        self.mixed.compared += tally.mixed.compared;
        self.mixed.meetings.add(&tally.mixed.meetings);
        let one = tally.diskless;
        let counts = [one.downloads, one.failures, one.switched, one.swept, one.routed.relayed];
        self.diskless.iter_mut().zip(counts).for_each(|(total, more)| *total += more);
        self.millis += tally.millis;
        self.sum = self.sum.rotate_left(1) ^ tally.trace;
    }

    fn add(&mut self, summary: &Summary) {
        let tally = summary.tally;
        self.seeds += 1;
        self.answers += tally.answers;
        self.acknowledged += tally.acknowledged;
        for (end, more) in self.ends.iter_mut().zip([tally.kills, tally.power_losses, tally.stops, tally.failed_starts])
        {
            *end += more;
        }
        self.millis += tally.millis;
        self.sum = self.sum.rotate_left(1) ^ summary.sum;
    }
}

impl std::fmt::Display for Totals {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let [kills, power, stops, refused] = self.ends;
        if let [jobs @ (1..), moves, cancelled, faults, rolled] = self.balancing {
            let Totals { seeds, failed, acknowledged, sum, .. } = self;
            let hours = self.millis as f64 / 3_600_000.0;
            return write!(
                f,
                "{seeds} clusters kept all promises: {jobs} jobs, {moves} moves finished, {cancelled} cancelled, {faults} faults \
                 during moves, {rolled} brokers rolled, {acknowledged} batches acknowledged, {hours:.1} virtual hours, trace \
                 {sum:016x}, {failed} failed"
            );
        }
        if let MixedTally { compared: compared @ 1.., meetings } = &self.mixed {
            let Totals { seeds, failed, sum, .. } = self;
            let (count, [one, other]) = meetings.rarest();
            let hours = self.millis as f64 / 3_600_000.0;
            return write!(
                f,
                "{seeds} clusters kept all promises: {compared} copies compared, {count} meetings of the rarest pair of \
                 features ({one:?} and {other:?}), {hours:.1} virtual hours, trace {sum:016x}, {failed} failed"
            );
        }
        if 0 < self.leaders {
            let Totals { seeds, topics, leaders, failed, acknowledged, transactions, .. } = self;
            let hours = self.millis as f64 / 3_600_000.0;
            let parcels = match self.diskless {
                [0, 0, 0, 0, 0] => String::new(),
                [downloads, failures, switched, swept, relayed] => format!(
                    "{downloads} downloads of parcels, {failures} failed transfers, {switched} switches of a topic, {swept} \
                     parcels swept, {relayed} batches through stand-ins, "
                ),
            };
            return write!(
                f,
                "{seeds} clusters kept all promises: {parcels}{topics} topics created, {acknowledged} batches acknowledged, {transactions} transactions \
                 committed, {kills} processes ended, {leaders} leaders elected, {hours:.1} virtual hours, trace {:016x}, {failed} failed",
                self.sum
            );
        }
        write!(
            f,
            "{} seeds kept all promises: {} answers, {} batches acknowledged, {kills} kills, {power} losses of power, {stops} \
             stops, {refused} starts prevented, {:.1} virtual hours, trace {:016x}, {} failed",
            self.seeds,
            self.answers,
            self.acknowledged,
            self.millis as f64 / 3_600_000.0,
            self.sum,
            self.failed
        )
    }
}
