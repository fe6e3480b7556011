//! `cargo xtask bench`: Apache Kafka and Ottla side by side on this machine, alternating, several rounds, and their figures
//! as the table of `docs/performance.md`.
//!
//! Reading order: [`scenario`] and the modules that it calls are the measurements; [`server`] and [`floor`] are their
//! subjects; [`load`], [`mod@batch`] and [`connection`] generate the load; [`statistics`], [`profile`] and [`report`]
//! present the results.

// A command: printing is its output.
#![allow(clippy::print_stdout)]
#![allow(unreachable_pub)]

mod acls;
mod batch;
mod compaction;
mod connect;
mod connection;
mod console;
mod coordinators;
mod crowd;
mod floor;
mod http;
mod lag;
mod large;
mod load;
mod moving;
mod operator;
mod planner;
mod profile;
mod queues;
mod replicated;
mod report;
mod scenario;
mod scrape;
mod server;
mod stalled;
mod statistics;
mod tls;
mod volume;

use std::path::PathBuf;

use anyhow::{Context, Result};
use clap::Parser;

use crate::report::{Figure, Report};
use crate::scenario::{Extent, Scenario};
use crate::server::Whose;

const BROKER_IMAGE: Figure = Figure { name: "image of the broker, as it is pulled", unit: "MiB", goal: "≤ 15 MiB" };
const OPERATOR_IMAGE: Figure =
    Figure { name: "image of the operator, as it is pulled", unit: "MiB", goal: "≤ 15 MiB" };

/// The hand-written part of the page, which a rerun keeps.
const NOTES: &str = include_str!("../notes.md");

/// Measures Apache Kafka and Ottla side by side.
#[derive(Parser)]
struct Arguments {
    /// The number of rounds for each server.
    #[arg(long, default_value_t = 5)]
    rounds: usize,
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
    /// The size of an image, as NAME=BYTES.
    #[arg(long = "image", value_parser = image)]
    images: Vec<(String, u64)>,
    /// Also measure the operator's memory, which needs an API server.
    #[arg(long)]
    operator: bool,
    /// Add a round of Ottla under `perf`, and show where its CPU time goes.
    #[arg(long)]
    profile: bool,
    /// Write the page to this file. Without it, the table is only printed.
    #[arg(long)]
    page: Option<PathBuf>,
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
    let extent = if arguments.brief {
        Extent {
            produced_bytes: 20 << 20,
            seconds: 1,
            partitions: 1000,
            kills: 3,
            compacted_bytes: 100 << 20,
            console: arguments.console.hundredth(),
        }
    } else {
        Extent {
            produced_bytes: 400 << 20,
            seconds: 6,
            partitions: 1000,
            kills: arguments.kills,
            compacted_bytes: arguments.compacted_mib << 20,
            console: arguments.console,
        }
    };
    let scenarios = match &arguments.scenarios[..] {
        [] => Scenario::USUAL,
        some => some,
    };
    let mut report = Report::default();
    for round in 1..=arguments.rounds {
        for whose in [Whose::Kafka, Whose::Ottla, Whose::Floor] {
            let wanted = arguments.only.as_deref().is_none_or(|only| (only == "kafka") == (whose == Whose::Kafka));
            if wanted {
                println!("round {round} of {}: {whose}", arguments.rounds);
                run_round(scenarios, whose, extent, &mut report)?;
            }
        }
    }
    for (name, bytes) in &arguments.images {
        let name = if name == "broker" { BROKER_IMAGE } else { OPERATOR_IMAGE };
        report.push(name, Whose::Ottla, *bytes as f64 / scenario::MIB);
    }
    if arguments.operator {
        println!("the operator");
        operator::measure(&mut report)?;
    }
    let mut table = report.table();
    println!("{table}");
    if arguments.profile {
        println!("profiles of Ottla");
        let mut profiled = Report::with_profiles();
        run_round(scenarios, Whose::Ottla, extent, &mut profiled)?;
        let profiles = profile::table(&profiled.profiles.unwrap_or_default());
        println!("{profiles}");
        table +=
            "\nWhere Ottla's CPU time goes, in percent (`--profile`). The first five columns are in the kernel.\n\n";
        table += &profiles;
    }
    if let Some(page) = arguments.page {
        std::fs::write(&page, render(&table, arguments.rounds)).with_context(|| format!("write {}", page.display()))?;
        println!("written to {}", page.display());
    }
    Ok(())
}

fn run_round(scenarios: &[Scenario], whose: Whose, extent: Extent, report: &mut Report) -> Result<()> {
    scenarios.iter().try_for_each(|scenario| {
        let folder = tempfile::tempdir().context("make a folder for the server's data")?;
        scenario.run(whose, folder.path(), extent, report).with_context(|| format!("measure {whose}: {scenario:?}"))
    })
}

/// The whole page.
fn render(table: &str, rounds: usize) -> String {
    let cores = std::thread::available_parallelism().map_or(0, usize::from);
    format!(
        "# Performance\n\n\
         Written by `cargo xtask bench`. Apache Kafka 4.4.0 and Ottla on the same machine ({cores} cores, shared with the load\n\
         generator), the same request bytes over loopback, alternating, {rounds} rounds each; Kafka with its default\n\
         configuration, the JVM settings of its start script and a warm-up before each measurement. Both with one combined node,\n\
         the same acks (all) and the same flushing (left to the operating system). A value is the median with the smallest and\n\
         largest round in brackets; the ratio is Ottla's median divided by Kafka's. The floor is a minimal program that\n\
         receives the same produces, checks their CRCs and writes them to a file; beside it is Ottla's median divided by its own.\n\n{table}\n{NOTES}"
    )
}

fn image(text: &str) -> Result<(String, u64)> {
    let (name, bytes) = text.split_once('=').context("an image is given as NAME=BYTES")?;
    anyhow::ensure!(["broker", "operator"].contains(&name), "{name} is neither broker nor operator");
    Ok((name.to_owned(), bytes.parse().with_context(|| format!("{bytes} is no number of bytes"))?))
}
