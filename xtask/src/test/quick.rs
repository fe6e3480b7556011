//! `cargo xtask test --quick`: lints and tests the crates that changed since the tests last passed, and checks that the
//! rest of the workspace still compiles against them.

use std::thread;

use anyhow::Result;

use super::binaries::{self, Binary};
use super::changes::Snapshot;
use super::job::Job;
use super::report::Report;
use super::selection::Selection;

/// Crates whose tests start brokers, other languages or a Kubernetes. They are linted, and tested only without `--quick`.
const SLOW: &[&str] = &[
    "ottla-client",
    "ottla-connect",
    "ottla-plugins",
    "ottla-registry",
    "ottla-test-clients",
    "ottla-test-cluster",
    "ottla-test-connect",
    "ottla-test-differential",
    "ottla-test-hostile",
    "ottla-test-local",
    "ottla-test-manual",
    "ottla-test-monitoring",
    "ottla-test-kubernetes",
    "ottla-test-end-to-end",
    "ottla-xtask",
];

/// The other crates whose tests start programs, with the packages that must be built from the current sources for them.
const WITH_PROGRAMS: &[(&str, &[&str])] = &[
    ("ottla-bridge", &["ottla-broker"]),
    ("ottla-cli", &["ottla-broker"]),
    ("ottla-console-screens", &["ottla-broker"]),
    ("ottla-mirror", &["ottla-broker"]),
    ("ottla-worker", &["ottla-broker", "ottla-connect"]),
];

/// Runs the ring for the packages in which `files` differ from `passed`. Failures go to `report`.
///
/// # Errors
/// When no test could run.
pub fn run(report: &Report, selection: &mut Selection, files: &Snapshot, passed: &Snapshot) -> Result<()> {
    let changed = files.changed_since(passed);
    let is_everything = changed.len() == files.packages().count();
    match &changed[..] {
        [] => println!("No crate has changed since the tests last passed; --all tests them anyway."),
        _ if is_everything => println!("Testing all crates. Later runs test those that have changed."),
        _ => println!("Testing {}. Other crates are only compiled; --all tests them too.", changed.join(", ")),
    }
    report.phase("tidy", || super::check_sources(report, selection));
    if changed.is_empty() {
        return Ok(());
    }
    let compiled = report.phase("lint and compile", || {
        let mut formatting = Job::cargo(&["fmt", "--check"]);
        formatting.arguments.extend(options(&changed).into_iter().map(str::to_owned));
        if selection.admits_step("fmt") {
            report.run(&formatting);
        }
        let needed = WITH_PROGRAMS.iter().filter(|(user, _)| changed.contains(user)).flat_map(|(_, needed)| *needed);
        binaries::compile(&options(&Vec::from_iter(changed.iter().chain(needed).copied())))
    })?;
    compiled.report_warnings(report);

    let is_tested = |binary: &Binary| changed.contains(&&*binary.package) && !SLOW.contains(&&*binary.package);
    let tested: Vec<Binary> = compiled.binaries.into_iter().filter(is_tested).collect();
    // Cargo refuses to look for examples in a selection of programs alone.
    let has_library = tested.iter().any(|binary| binary.target == "--lib");
    let jobs = tested.into_iter().map(|binary| selection.job(binary)).collect::<Result<Vec<_>>>()?;
    report.phase("unit, golden and property tests", || {
        thread::scope(|scope| {
            // Some tests are sensitive to load, so they run one binary at a time, and cargo gets the time that is left.
            scope.spawn(|| {
                if has_library {
                    report.run(&binaries::documentation_tests(&options(&changed)).in_background());
                }
                report.run(&Job::cargo(&["check", "--workspace", "--quiet"]).in_background());
            });
            for (job, _) in jobs.into_iter().flatten() {
                report.run(&job);
            }
        });
    });
    Ok(())
}

/// Returns cargo's options that select `packages`.
fn options<'p>(packages: &[&'p str]) -> Vec<&'p str> {
    packages.iter().flat_map(|package| ["--package", package]).collect()
}
