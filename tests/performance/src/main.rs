//! `cargo xtask bench`: Apache Kafka and Ottla side by side on this machine, alternating, several rounds, and their figures
//! as the tables of `docs/internals/measurements.md`.
//!
//! Reading order: [`scenario`] and the modules that it calls are the measurements; [`server`] and [`floor`] are their
//! subjects; [`load`], [`mod@batch`], [`spread`] and [`connection`] generate the load; [`steady`] and [`latency`] keep
//! comparisons fair; [`disk`] slows storage down; [`statistics`], [`profile`], [`report`] and [`page`] present the results.
//! [`applications`] has its own client, sides and tables.

// A command: printing is its output.
#![allow(clippy::print_stdout)]
#![allow(unreachable_pub)]

mod acls;
mod applications;
mod batch;
mod cold;
mod compaction;
mod compressed;
mod connect;
mod connection;
mod console;
mod coordinators;
mod crowd;
mod dense;
mod disk;
mod distance;
mod floor;
mod http;
mod idempotent;
mod lag;
mod large;
mod latency;
mod lifecycle;
mod load;
mod moving;
mod operator;
mod page;
mod planner;
mod profile;
mod queues;
mod replicated;
mod report;
mod scenario;
mod scrape;
mod server;
mod sizes;
mod spread;
mod stalled;
mod statistics;
mod steady;
mod tls;

use std::path::PathBuf;

use anyhow::{Context, Result};
use clap::{Parser, ValueEnum, value_parser};

use crate::report::{Figure, Report};
use crate::scenario::{Extent, Scenario};
use crate::server::Whose;

const BROKER_IMAGE: Figure = Figure { name: "image of the broker, as it is pulled", unit: "MiB", goal: "≤ 15 MiB" };
const OPERATOR_IMAGE: Figure =
    Figure { name: "image of the operator, as it is pulled", unit: "MiB", goal: "≤ 15 MiB" };

/// Measures Apache Kafka and Ottla side by side.
#[derive(Parser)]
struct Arguments {
    /// The number of rounds for each server.
    #[arg(long, default_value_t = 5)]
    rounds: usize,
    /// Start Kafka only in this many of the rounds, and repeat its warm workloads instead. Its warm-ups take most of the time.
    #[arg(long)]
    kafka_rounds: Option<usize>,
    /// Also measure a tuned Kafka, in the scenarios distance, idempotent and node-tls.
    #[arg(long)]
    tuned: bool,
    /// The length of a measurement that runs for a fixed time.
    #[arg(long, default_value_t = 6, value_parser = value_parser!(u64).range(1..=3600))]
    seconds: u64,
    /// The data of a measurement of throughput. Some scenarios write a fixed share of it.
    #[arg(long, default_value_t = 400, value_parser = value_parser!(u32).range(1..))]
    produced_mib: u32,
    #[command(flatten)]
    sizes: sizes::Sizes,
    /// Use a tenth of the load. This only checks that everything runs.
    #[arg(long)]
    brief: bool,
    /// Only this server.
    #[arg(long, value_parser = ["kafka", "ottla"])]
    only: Option<String>,
    /// Only this scenario; may be given several times.
    #[arg(long = "scenario", value_enum)]
    scenarios: Vec<Scenario>,
    /// How many leaders the scenario `kills` kills.
    #[arg(long, default_value_t = 200)]
    kills: usize,
    /// The size of the log of the scenario `compaction`, in MiB.
    #[arg(long, default_value_t = 10_240)]
    compacted_mib: u64,
    #[command(flatten)]
    console: console::Sizes,
    #[command(flatten)]
    applications: applications::Flags,
    /// The size of an image, as NAME=BYTES.
    #[arg(long = "image", value_parser = image)]
    images: Vec<(String, u64)>,
    /// Also measure the operator's memory, which needs an API server.
    #[arg(long)]
    operator: bool,
    /// Add a round of Ottla under `perf`, and show where its CPU time goes.
    #[arg(long)]
    profile: bool,
    /// Replace the tables of the measured scenarios in the manual in this folder. Without it, they are only printed.
    #[arg(long, conflicts_with = "brief")]
    docs: Option<PathBuf>,
    #[command(subcommand)]
    role: Option<Role>,
}

/// What this program does when the bench starts it as a child.
#[derive(clap::Subcommand)]
enum Role {
    /// Serves as the floor.
    #[command(hide = true)]
    Floor(floor::Arguments),
    /// Computes one large plan.
    #[command(hide = true)]
    Planner,
}

fn main() -> Result<()> {
    let arguments = Arguments::parse();
    match &arguments.role {
        Some(Role::Floor(arguments)) => return floor::serve(arguments),
        Some(Role::Planner) => return planner::run(),
        None => {}
    }
    let scenarios = match &arguments.scenarios[..] {
        [] => Scenario::USUAL,
        some => some,
    };
    let mut failed = Vec::new();
    for &scenario in scenarios {
        let name = scenario.to_possible_value().expect("every scenario has a name").get_name().to_owned();
        if scenario == Scenario::Applications {
            if let Err(error) = applications::run(&arguments) {
                println!("{name} failed: {error:#}");
                failed.push(name);
            }
            continue;
        }
        let mut report = Report::default();
        match measure(scenario, &name, &arguments, &mut report) {
            Ok(()) => arguments.publish(&name, &report)?,
            // The other scenarios do not depend on this one.
            Err(error) => {
                println!("{name} failed: {error:#}\n{}", report.table());
                failed.push(name);
            }
        }
    }
    let mut report = Report::default();
    for (name, bytes) in &arguments.images {
        let name = if name == "broker" { BROKER_IMAGE } else { OPERATOR_IMAGE };
        report.push(name, Whose::Ottla, *bytes as f64 / scenario::MIB);
    }
    if arguments.operator {
        println!("the operator");
        operator::measure(&mut report)?;
    }
    if report.has_ottla() {
        arguments.publish("images", &report)?;
    }
    anyhow::ensure!(failed.is_empty(), "these scenarios failed: {}", failed.join(", "));
    if arguments.profile {
        println!("profiles of Ottla");
        let mut profiled = Report::with_profiles();
        scenarios
            .iter()
            .try_for_each(|&scenario| run(scenario, Whose::Ottla, arguments.extent(Whose::Ottla), &mut profiled))?;
        let table = profile::table(&profiled.profiles.unwrap_or_default());
        println!("{table}");
        arguments.docs.iter().try_for_each(|docs| page::update(&docs.join(page::TABLES), "profile", &table))?;
    }
    Ok(())
}

/// Runs all rounds of a scenario. The servers take turns, so that a change in the machine affects all of them.
fn measure(scenario: Scenario, name: &str, arguments: &Arguments, report: &mut Report) -> Result<()> {
    for round in 1..=arguments.rounds {
        report.round = round;
        for whose in [Whose::Kafka, Whose::TunedKafka, Whose::Ottla, Whose::Floor] {
            if scenario.applies_to(whose) && arguments.wants(whose, round) {
                println!("{name}, round {round} of {}: {whose}", arguments.rounds);
                run(scenario, whose, arguments.extent(whose), report)?;
            }
        }
    }
    Ok(())
}

fn run(scenario: Scenario, whose: Whose, extent: Extent, report: &mut Report) -> Result<()> {
    let folder = tempfile::tempdir().context("make a folder for the server's data")?;
    scenario.run(whose, folder.path(), extent, report).with_context(|| format!("measure {whose}: {scenario:?}"))
}

impl Arguments {
    fn wants(&self, whose: Whose, round: usize) -> bool {
        self.only.as_deref().is_none_or(|only| (only == "kafka") == whose.is_kafka())
            && (whose != Whose::TunedKafka || self.tuned)
            && (!whose.is_kafka() || round <= self.kafka_rounds.unwrap_or(self.rounds))
    }

    fn extent(&self, whose: Whose) -> Extent {
        let starts = self.kafka_rounds.filter(|_| whose.is_kafka()).unwrap_or(self.rounds);
        let repetitions = self.rounds.div_ceil(starts.max(1));
        if self.brief {
            return Extent {
                produced_bytes: 20 << 20,
                seconds: 1,
                repetitions,
                partitions: 1000,
                kills: 3,
                compacted_bytes: 100 << 20,
                console: self.console.hundredth(),
                sizes: self.sizes.brief(),
            };
        }
        Extent {
            produced_bytes: (self.produced_mib as usize) << 20,
            seconds: self.seconds,
            repetitions,
            partitions: 1000,
            kills: self.kills,
            compacted_bytes: self.compacted_mib << 20,
            console: self.console,
            sizes: self.sizes,
        }
    }

    /// Prints a table, and writes it to the page unless it has no figure of Ottla.
    fn publish(&self, name: &str, report: &Report) -> Result<()> {
        let table = report.table();
        println!("\n{table}");
        self.docs
            .iter()
            .filter(|_| report.has_ottla())
            .try_for_each(|docs| page::update(&docs.join(page::TABLES), name, &table))
    }
}

fn image(text: &str) -> Result<(String, u64)> {
    let (name, bytes) = text.split_once('=').context("an image is given as NAME=BYTES")?;
    anyhow::ensure!(["broker", "operator"].contains(&name), "{name} is neither broker nor operator");
    Ok((name.to_owned(), bytes.parse().with_context(|| format!("{bytes} is no number of bytes"))?))
}
