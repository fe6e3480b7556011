//! `ottla-simulation`: runs simulations by seed. For each failure it prints what happened and how to reproduce it.

#![allow(clippy::print_stdout, clippy::print_stderr)] // a command prints

use std::collections::BTreeMap;
use std::ops::Range;
use std::panic::{UnwindSafe, catch_unwind};
use std::process::ExitCode;
use std::sync::mpsc;
use std::time::{Duration, Instant};
use std::{fmt, thread};

use clap::{Parser, ValueEnum};
use ottla_simulation::cluster::mixed::Meetings;
use ottla_simulation::cluster::{self, balancing, trouble};
use ottla_simulation::model::Kept;
use ottla_simulation::scenario::Mutant;
use tracing::Level;

/// Runs brokers in simulated worlds.
#[derive(Parser)]
struct Arguments {
    /// The first seed.
    #[arg(long)]
    seed: u64,
    /// The number of seeds.
    #[arg(long, default_value_t = 1)]
    count: u64,
    /// Run only this world. By default, the seeds take turns among all worlds.
    #[arg(long)]
    world: Option<World>,
    /// Print every event.
    #[arg(long)]
    trace: bool,
    /// Plant a bug that the run must find. An unknown name lists the valid ones.
    #[arg(long, requires = "world")]
    mutant: Option<String>,
    /// Continue after a seed fails.
    #[arg(long)]
    keep_going: bool,
}

/// The simulated system and its workload.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, ValueEnum)]
enum World {
    /// A single node.
    Node,
    /// A cluster with groups, transactions and lost disks.
    Cluster,
    /// The same with zones, diskless topics and a faulty object store.
    Diskless,
    /// A cluster in which the balancer moves replicas.
    Balancing,
    /// A cluster whose topics mix and change their features: compaction, tiering, diskless, retention and moves.
    Mixed,
    /// The mixed cluster with all writes synced through journals, and with power losses of all nodes.
    Journal,
    /// The mixed cluster with an audit trail, often with journals, and with topics that end in the trash.
    SafetyNet,
}

/// The number of turns that each world has in a round of seeds. Their sum must be a prime above 7, or else a world
/// would never get the seeds whose remainders select some of its workloads.
const TURNS: [(World, usize); 7] = [
    (World::Node, 5),
    (World::Cluster, 5),
    (World::Diskless, 2),
    (World::Balancing, 1),
    (World::Mixed, 4),
    (World::Journal, 2),
    (World::SafetyNet, 4),
];

/// How often a long run prints its progress.
const PROGRESS: Duration = Duration::from_secs(10);

/// A thread waits once this many of its results are unread. With fewer, a slow seed would leave the other cores idle.
const SEEDS_AHEAD: usize = 64;

/// The usual stack size of a main thread on Linux.
const STACK_BYTES: usize = 8 << 20;

/// The counters of one or more seeds that kept all promises.
#[derive(Default)]
struct Totals {
    seeds: u64,
    /// The batches that were acknowledged, or in a mixed cluster the copies that were compared with the model.
    checked: u64,
    millis: u64,
    trace: u64,
    meetings: Meetings,
}

fn main() -> ExitCode {
    let arguments = Arguments::parse();
    let world_of = |seed| arguments.world.unwrap_or_else(|| World::of(seed));
    let mutants = world_of(arguments.seed).mutants();
    if arguments.mutant.as_deref().is_some_and(|name| !mutants.contains(&name)) {
        eprintln!("--mutant is one of {}", mutants.join(", "));
        return ExitCode::FAILURE;
    }
    if arguments.trace {
        let level = if world_of(arguments.seed) == World::Node { Level::INFO } else { Level::DEBUG };
        let logger = tracing_subscriber::fmt().with_max_level(level).without_time().with_ansi(false);
        logger.with_writer(std::io::stdout).init();
    }
    let seeds = arguments.seed..arguments.seed.saturating_add(arguments.count);
    let run = |seed| world_of(seed).run(seed, arguments.mutant.as_deref(), arguments.trace);
    let (mut totals, mut failures) = (BTreeMap::<World, Totals>::new(), Vec::new());
    let mut reported = Instant::now();
    // The events of two seeds would interleave.
    let threads = if arguments.trace { 1 } else { thread::available_parallelism().map_or(1, usize::from) };
    in_parallel(&seeds, threads, &run, |seed, outcome| {
        match outcome {
            Ok(more) => totals.entry(world_of(seed)).or_default().add(&more),
            Err(story) => {
                println!("seed {seed}:\n{story}");
                failures.extend(story.lines().last().map(str::to_owned));
            }
        }
        if PROGRESS <= reported.elapsed() {
            reported = Instant::now();
            eprintln!("{} of {} seeds, {} failed", seed - seeds.start + 1, arguments.count, failures.len());
        }
        arguments.keep_going || failures.is_empty()
    });
    for (world, totals) in &totals {
        println!("{world}: {totals}");
        if let (0, [one, other]) = totals.meetings.rarest()
            && matches!(world, World::Mixed | World::SafetyNet)
            && Meetings::SEEDS_MIN <= totals.seeds
        {
            failures.push(format!("broken: in the world {world}, the features {one:?} and {other:?} never met"));
        }
    }
    if failures.is_empty() {
        return ExitCode::SUCCESS;
    }
    println!("{} failed:\n{}", failures.len(), failures.join("\n"));
    ExitCode::FAILURE
}

/// Deals the seeds out to threads, and passes the outcomes to `report` in the order of the seeds, until it returns false.
fn in_parallel<T: Send>(
    seeds: &Range<u64>,
    threads: usize,
    run: &(impl Fn(u64) -> T + Sync),
    mut report: impl FnMut(u64, T) -> bool,
) {
    thread::scope(|scope| {
        let spawn = |first| {
            let (sender, receiver) = mpsc::sync_channel(SEEDS_AHEAD);
            let mut share = seeds.clone().skip(first).step_by(threads);
            let work = move || share.all(|seed| sender.send(run(seed)).is_ok());
            thread::Builder::new().stack_size(STACK_BYTES).spawn_scoped(scope, work).expect("a thread starts");
            receiver
        };
        let receivers: Vec<_> = (0..threads).map(spawn).collect();
        for (seed, receiver) in seeds.clone().zip(receivers.iter().cycle()) {
            if !report(seed, receiver.recv().expect("a run catches its panics")) {
                break;
            }
        }
    });
}

impl World {
    /// Returns the world whose turn it is.
    fn of(seed: u64) -> World {
        let round = Vec::from_iter(TURNS.into_iter().flat_map(|(world, turns)| std::iter::repeat_n(world, turns)));
        round[(seed % round.len() as u64) as usize]
    }

    /// Returns the names of the bugs that can be planted.
    fn mutants(self) -> Vec<&'static str> {
        match self {
            World::Node => Mutant::ALL.map(Mutant::name).into(),
            World::Balancing => balancing::Mutant::ALL.map(balancing::Mutant::name).into(),
            _ => cluster::mutant::Mutant::ALL.map(cluster::mutant::Mutant::name).into(),
        }
    }

    /// Runs a seed. The last line of an error has the command that repeats it.
    fn run(self, seed: u64, mutant: Option<&str>, traces: bool) -> Result<Totals, String> {
        let totals = |checked, millis, trace| Totals { seeds: 1, checked, millis, trace, ..Totals::default() };
        let run = match self {
            World::Node => {
                let summary = ottla_simulation::run::run(seed, mutant.and_then(Mutant::named), traces)?;
                return Ok(totals(summary.tally.acknowledged, summary.tally.millis, summary.sum));
            }
            World::Balancing => {
                let planted = balancing::Mutant::ALL.into_iter().find(|known| Some(known.name()) == mutant);
                let tally = self.explain(seed, mutant, || balancing::run(seed, planted))?;
                return Ok(totals(tally.acknowledged, tally.millis, tally.trace));
            }
            World::Cluster => trouble::run,
            World::Diskless => trouble::run_diskless,
            World::Mixed => trouble::run_mixed,
            World::Journal => trouble::run_journaled,
            World::SafetyNet => trouble::run_safety_net,
        };
        let tally = self.explain(seed, mutant, || run(seed, mutant.and_then(cluster::mutant::Mutant::named)))?;
        let checked = tally.acknowledged + tally.mixed.compared;
        Ok(Totals { meetings: tally.mixed.meetings, ..totals(checked, tally.millis, tally.trace) })
    }

    /// Turns the failure of a run into a message that says how to repeat it.
    fn explain<T>(
        self,
        seed: u64,
        mutant: Option<&str>,
        run: impl FnOnce() -> Kept<T> + UnwindSafe,
    ) -> Result<T, String> {
        let planted = mutant.map_or(String::new(), |mutant| format!(" --mutant {mutant}"));
        let again =
            format!("again with: cargo run -p ottla-simulation -- --world {self} --seed {seed}{planted} --trace");
        match catch_unwind(run) {
            Ok(Ok(tally)) => Ok(tally),
            Ok(Err(violation)) => Err(format!("broken: {}\n{again}", violation.0)),
            Err(_) => Err(format!("broken: a node panicked\n{again}")),
        }
    }
}

impl fmt::Display for World {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.to_possible_value().expect("every world has a name").get_name())
    }
}

impl Totals {
    fn add(&mut self, more: &Totals) {
        self.seeds += more.seeds;
        self.checked += more.checked;
        self.millis += more.millis;
        self.trace = self.trace.rotate_left(1) ^ more.trace;
        self.meetings.add(&more.meetings);
    }
}

impl fmt::Display for Totals {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Totals { seeds, checked, trace, .. } = self;
        let hours = self.millis as f64 / 3_600_000.0;
        write!(f, "{seeds} seeds kept all promises in {hours:.1} virtual hours, trace {trace:016x}, {checked} ")?;
        if self.meetings == Meetings::default() {
            return f.write_str("batches or copies checked");
        }
        let (count, [one, other]) = self.meetings.rarest();
        write!(f, "copies compared, {count} meetings of the rarest pair of features ({one:?} and {other:?})")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_world_gets_seeds_of_every_remainder() {
        // The least common multiple of the periods by which the worlds choose their workloads.
        const PERIOD: u64 = 840;
        for &world in World::value_variants() {
            let has = |remainder| (0..100).any(|turn| World::of(remainder + turn * PERIOD) == world);
            assert!((0..PERIOD).all(has), "{world}");
        }
    }
}
