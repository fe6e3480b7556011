//! `cargo xtask test`: runs a tier of tests, from unit tests to a real Kubernetes. docs/internals/testing.md describes the
//! tiers and the rings.
//!
//! A run begins with the tests of plain `cargo test`, and reports them while it compiles the other [`binaries`]. It makes a
//! [`selection`] by [`tiers`] and [`needs`], and runs it as [`job`]s in parallel [`lanes`]. It continues after a failure, and
//! ends with a [`report`].

pub mod binaries;
pub mod job;
mod lanes;
mod listing;
mod needs;
mod report;
mod selection;
pub mod shared_target;
mod tiers;

use std::thread;
use std::time::Instant;

use anyhow::{Result, ensure};

use self::job::Job;
use self::lanes::{Lane, Lanes};
use self::needs::Need;
use self::report::Report;
use self::selection::Selection;
use self::tiers::Tier;
use crate::{kubernetes, long};

/// The arguments of `cargo xtask test`.
#[derive(clap::Args)]
#[command(group = clap::ArgGroup::new("choice"))]
pub struct Arguments {
    /// Run only the tests whose paths start with one of these, of either tier, such as lib/client or
    /// tests/cluster/tiered::diskless.
    #[arg(group = "choice")]
    paths: Vec<String>,
    /// Also run the variants of each feature, and record the result in docs/internals/runs.md.
    #[arg(long, group = "choice")]
    full: bool,
    /// Only install the tools of one need into the cache.
    #[arg(long, group = "choice", value_name = "NEED")]
    install: Option<Need>,
}

/// The stack size of threads. Unoptimized code has large frames. The default is 2 MiB.
pub const STACK_BYTES: usize = 4 << 20;

/// Runs the command.
///
/// # Errors
/// When a check or a test fails. With `CI=true`, also when one is left out.
pub fn run(arguments: &Arguments) -> Result<()> {
    if let Some(need) = arguments.install {
        return need.install();
    }
    shared_target::take_over()?;
    if arguments.full {
        return long::track_full_tests(|| run_tier(arguments, Tier::Full));
    }
    run_tier(arguments, Tier::Short).map(drop)
}

/// Runs the tests, and returns whether none was left out.
fn run_tier(arguments: &Arguments, tier: Tier) -> Result<bool> {
    let began = Instant::now();
    let report = Report::default();
    let mut selection = Selection::on_this_machine(tier, &arguments.paths, &report)?;
    let outcome = run_rings(&report, &mut selection, began).and(report.finish());
    if outcome.is_ok() {
        println!("\n{} tests passed in {} s", report.tests_passed(), began.elapsed().as_secs());
    }
    let left_out = selection.left_out().inspect(|left_out| println!("\n{left_out}"));
    outcome?;
    let is_ci = std::env::var("CI").is_ok_and(|value| value == "true");
    ensure!(left_out.is_none() || !is_ci, "with CI=true, no test may be left out");
    Ok(left_out.is_none())
}

/// Runs the selected tests of all rings. Failures go to `report`; an error means that the tests do not compile.
fn run_rings(report: &Report, selection: &mut Selection, began: Instant) -> Result<()> {
    let cores = report.phase("compile the cores, the plans and the simulator", || binaries::compile(&[]))?;
    let first = Lane::of_cores(&cores, selection)?;
    let all = report.phase("test those, compile the rest and install tools", || {
        thread::scope(|scope| {
            scope.spawn(|| {
                run_cores(&first, report, began);
                selection.provide_early();
            });
            binaries::compile_in_background(&["--workspace"])
        })
    })?;
    let lanes = Lanes::of(all, &cores, selection)?;
    let has_demo = selection.admits_step("demo");
    for finding in selection.unmatched() {
        report.fail("select the tests", &finding);
    }

    report.phase("tests that are sensitive to load", || lanes.sensitive.run(report));
    report.phase("tests with processes and an API server", || {
        thread::scope(|scope| {
            scope.spawn(|| lanes.general.run(report));
            with_api_server(&lanes.api_server, report);
            lanes.general.run(report);
        });
    });
    // Three nodes and their pods keep two cores busy. Beside other suites, a rolling restart took over three minutes.
    if has_demo || !lanes.end_to_end.is_empty() {
        report.phase("tests on Kubernetes", || with_kubernetes(has_demo, &lanes.end_to_end, report));
    }
    Ok(())
}

/// Runs the tests of plain `cargo test`, and reports them at once.
fn run_cores(lane: &Lane, report: &Report, began: Instant) {
    if lane.is_empty() {
        return;
    }
    let verdict = if lane.run(report) { "have passed" } else { "have FAILED" };
    let (passed, seconds) = (report.tests_passed(), began.elapsed().as_secs());
    println!("══ the cores, the plans and the simulator {verdict}: {passed} tests passed after {seconds} s");
}

/// Runs the tests that share a control plane, unless it does not start.
fn with_api_server(lane: &Lane, report: &Report) {
    if lane.is_empty() {
        return;
    }
    if set_up(&["kubernetes", "up", "--control-plane-only"], report) {
        lane.run(report);
    }
    report.run(&Job::xtask(&["kubernetes", "down", "--control-plane-only"]));
}

/// Runs the demo and the end-to-end tests, unless their set-up fails. A Kubernetes that was running is left running.
fn with_kubernetes(has_demo: bool, lane: &Lane, report: &Report) {
    let was_up = kubernetes::is_up().unwrap_or(false);
    // The end-to-end tests have one node for each replica, each in its own zone.
    if set_up(&["kubernetes", "up", "--nodes", if lane.is_empty() { "1" } else { "3" }], report) {
        if has_demo {
            let is_passed = report.run(&Job::xtask(&["demo"]));
            // Printed in a test runner's format, so that the demo counts as one test.
            println!("demonstration: {} passed, {} failed", u8::from(is_passed), u8::from(!is_passed));
        }
        if !lane.is_empty() && set_up(&["images"], report) {
            lane.run(report);
        }
    }
    if !was_up {
        report.run(&Job::xtask(&["kubernetes", "down"]));
    }
}

/// Runs a command without which each test of a ring would wait for its timeout. Returns whether it succeeded.
fn set_up(arguments: &[&str], report: &Report) -> bool {
    let is_ready = report.run(&Job::xtask(arguments));
    if !is_ready {
        println!("── SKIPPED: the tests that need this set-up");
    }
    is_ready
}
