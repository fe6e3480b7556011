//! `cargo xtask test`: runs every ring of tests, from unit tests to a real Kubernetes, with the cheapest first.
//! `--quick` stops before the tests with clients and Kubernetes. docs/testing.md describes the rings.
//!
//! Each step is one command that a person could type. A failing step ends the run and prints that command.

use std::process::{Command, Stdio};
use std::time::Instant;

use anyhow::{Context, Result, bail, ensure};

use crate::background::Background;
use crate::{chart, demo, docs, kubernetes, packages, place, progress, tidy};

/// The arguments of `cargo xtask test`.
#[derive(clap::Args)]
pub struct Arguments {
    /// Run only the checks for daily work: tidy, lints, and unit, golden and property tests.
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

/// Crates whose tests mostly wait, and therefore run on more threads than there are cores.
const WAITING: &[&str] = &["ottla-test-local", END_TO_END];

/// Crates of the quick ring whose tests compute for minutes and have no deadline. A full run leaves them to the time in which
/// the tests on Kubernetes wait for pods.
const COMPUTING: &[&str] = &["ottla-plan", "ottla-simulation"];

/// The tests on a real Kubernetes, which reuse the cluster of the demo.
const END_TO_END: &str = "ottla-test-end-to-end";

/// The number of Kubernetes nodes for the tests: one per replica, each in its own zone.
const NODES: u8 = 3;

/// Runs the rings.
///
/// # Errors
/// When a step fails; the steps after it are not run.
pub fn run(arguments: &Arguments) -> Result<()> {
    let began = Instant::now();
    // The quick ring needs Java too, because it compares our encodings with Kafka's own classes.
    packages::ensure(packages::CLIENTS)?;
    tidy::run()?;
    cargo("formatting", &["fmt", "--all", "--check"])?;
    let builds = if arguments.quick { Vec::new() } else { prepare_slow_rings()? };
    cargo("lints", &["clippy", "--workspace", "--all-targets", "--quiet", "--", "--deny", "warnings"])?;
    if !arguments.quick {
        // One build keeps all cores busy to the end. It includes the programs that the slow rings start.
        cargo("all tests compile", &["test", "--workspace", "--quiet", "--no-run"])?;
    }
    let later = if arguments.quick { &[] } else { COMPUTING };
    let mut fast = vec!["test", "--workspace"];
    fast.extend(SLOW.iter().chain(later).chain([&END_TO_END]).flat_map(|package| ["--exclude", package]));
    cargo("unit, golden and property tests", &fast)?;
    if !arguments.quick {
        chart::run(&chart::Arguments { check: true })?;
        docs::run(&docs::Arguments::default())?;
        let slow = SLOW.iter().try_for_each(|package| suite(package));
        // Stop the API server that the tests started, whether they passed or not.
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

/// Runs the demo and the end-to-end tests. A Kubernetes that was already running is left running.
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
    // Printed in a test runner's format, so that the demo counts as one test.
    println!("demonstration: 1 passed, 0 failed");
    suite(END_TO_END)
}

/// Runs all tests of a package.
fn suite(package: &str) -> Result<()> {
    let threads = if WAITING.contains(&package) { &["--", "--test-threads=4"][..] } else { &[] };
    cargo(package, &[&["test", "--package", package], threads].concat())
}

/// Runs cargo and shows its output, because CI and people read the test summaries.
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
