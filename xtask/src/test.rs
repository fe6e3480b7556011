//! `cargo xtask test`: every ring of tests, from the laws of the cores to a real Kubernetes, in the order in which a failure
//! is cheapest to find. `--quick` stops before the broker's binary, clients and Kubernetes; docs/testing.md describes the rings.
//!
//! Each step is one command that a person could type; a failing one ends the run with that command.

use std::process::{Command, Stdio};
use std::time::Instant;

use anyhow::{Context, Result, bail, ensure};

use crate::background::Background;
use crate::{chart, demo, kubernetes, packages, place, progress, tidy};

/// What `cargo xtask test` is told.
#[derive(clap::Args)]
pub struct Arguments {
    /// Only the rings of the daily work: order of the sources, unit, golden and property tests. Under three minutes warm.
    #[arg(long)]
    quick: bool,
}

/// Crates whose tests start brokers, other languages or a Kubernetes; left out of the quick ring.
const SLOW: &[&str] = &[
    "ottla-client",
    "ottla-test-clients",
    "ottla-test-cluster",
    "ottla-test-differential",
    "ottla-test-hostile",
    "ottla-test-local",
    "ottla-test-kubernetes",
];

/// Those of them whose tests wait far more than they compute, whatever the number of processors.
const WAITING: &[&str] = &["ottla-test-local", END_TO_END];

/// Crates of the quick ring whose tests compute for minutes and have no deadline. A full run leaves them to the time in which
/// the tests on Kubernetes wait for pods.
const COMPUTING: &[&str] = &["ottla-plan", "ottla-simulation"];

/// The tests on a real Kubernetes, which the demonstration has made.
const END_TO_END: &str = "ottla-test-end-to-end";

/// Nodes of the Kubernetes that is made for the tests, each in a zone of its own: as many as there are replicas of everything.
const NODES: u8 = 3;

/// Runs the rings.
///
/// # Errors
/// When a step fails; the steps after it are not run.
pub fn run(arguments: &Arguments) -> Result<()> {
    let began = Instant::now();
    // Java is in the quick ring too: its own classes are the oracle of our bytes.
    packages::ensure(packages::CLIENTS)?;
    tidy::run()?;
    cargo("formatting", &["fmt", "--all", "--check"])?;
    let builds = if arguments.quick { Vec::new() } else { prepare_slow_rings()? };
    cargo("lints", &["clippy", "--workspace", "--all-targets", "--quiet", "--", "--deny", "warnings"])?;
    if !arguments.quick {
        // In one go, so that both cores are busy to the end. It includes the programs that the slow rings start.
        cargo("all tests compile", &["test", "--workspace", "--quiet", "--no-run"])?;
    }
    let later = if arguments.quick { &[] } else { COMPUTING };
    let mut fast = vec!["test", "--workspace"];
    fast.extend(SLOW.iter().chain(later).chain([&END_TO_END]).flat_map(|package| ["--exclude", package]));
    cargo("unit, golden and property tests", &fast)?;
    if !arguments.quick {
        chart::run(&chart::Arguments { check: true })?;
        let slow = SLOW.iter().try_for_each(|package| suite(package));
        // The API server that the tests have started ends with them, whatever came of them.
        let ended = kubernetes::control_plane_down();
        slow?;
        ended?;
        let step = progress::step("finish the release build and the programs of Kubernetes");
        builds.into_iter().try_for_each(|build| build.finish().map(drop))?;
        step.done();
        beside(COMPUTING, end_to_end)?;
    }
    println!("every ring passed in {} s", began.elapsed().as_secs());
    Ok(())
}

/// Installs the packages of the slow rings, and starts to build what only the last ring needs.
fn prepare_slow_rings() -> Result<Vec<Background>> {
    packages::ensure(&[packages::KERBEROS, &[packages::SSLSCAN], &packages::for_nodes()].concat())?;
    Ok(vec![Background::chore(&["kubernetes", "prepare"])?, Background::chore(&["images", "--prepare"])?])
}

/// Runs the tests of `packages` in the background of `work`, and shows their output after it.
fn beside(packages: &[&str], work: fn() -> Result<()>) -> Result<()> {
    let mut arguments = vec!["test"];
    arguments.extend(packages.iter().flat_map(|package| ["--package", package]));
    let tests = Background::start(env!("CARGO"), &arguments, &place::target().join("computing.log"))?;
    work()?;
    println!("── meanwhile: cargo {}", arguments.join(" "));
    let ended = tests.finish()?;
    print!("{}", ended.output);
    ensure!(ended.is_success, "tests failed; again with: cargo {}", arguments.join(" "));
    Ok(())
}

/// The README's first command, and what else a user does, on a Kubernetes of its own: one that somebody uses stays up.
fn end_to_end() -> Result<()> {
    let was_up = kubernetes::is_up()?;
    let passed = if was_up { Ok(()) } else { kubernetes::local(NODES).map(drop) }.and_then(|()| on_kubernetes());
    if !was_up {
        kubernetes::down()?;
    }
    passed
}

fn on_kubernetes() -> Result<()> {
    demo::run(&demo::Arguments::for_test())?;
    // One line in the form that is read as a runner's: the demonstration counts as one test.
    println!("demonstration: 1 passed, 0 failed");
    suite(END_TO_END)
}

/// All tests of a package.
fn suite(package: &str) -> Result<()> {
    let threads = if WAITING.contains(&package) { &["--", "--test-threads=4"][..] } else { &[] };
    cargo(package, &[&["test", "--package", package], threads].concat())
}

/// Runs cargo with its output shown, as the tests' closing lines are what CI and people read.
fn cargo(what: &str, arguments: &[&str]) -> Result<()> {
    println!("── {what}: cargo {}", arguments.join(" "));
    let began = Instant::now();
    let status = Command::new(env!("CARGO"))
        .args(arguments)
        .current_dir(place::checkout())
        .stdin(Stdio::null())
        .status()
        .with_context(|| format!("start cargo {}", arguments.join(" ")))?;
    if !status.success() {
        bail!("{what} failed; again with: cargo {}", arguments.join(" "));
    }
    println!("── {what}: passed in {:.0} s", began.elapsed().as_secs_f64());
    Ok(())
}
