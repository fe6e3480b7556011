//! `cargo xtask test --quick`: lints and tests the crates that changed since the tests last passed, and checks that the
//! rest of the workspace still compiles against them.

use std::thread;

use anyhow::Result;

use super::binaries;
use super::changes::Snapshot;
use super::job::Job;
use super::lanes::Lane;
use super::report::Report;
use crate::packages;

/// Crates whose tests start brokers, other languages or a Kubernetes. They are linted, and tested only by a full run.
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
    "ottla-test-monitoring",
    "ottla-test-kubernetes",
    "ottla-test-end-to-end",
];

/// The other crates whose tests start a broker, which must be built from the current sources.
const WITH_BROKER: &[&str] =
    &["ottla-bridge", "ottla-cli", "ottla-console-screens", "ottla-mirror", "ottla-performance", "ottla-worker"];

/// Runs the ring for the packages in which `files` differ from `passed`. Failures go to `report`.
///
/// # Errors
/// When no test could run.
pub fn run(report: &Report, files: &Snapshot, passed: &Snapshot) -> Result<()> {
    let mut changed = files.changed_since(passed);
    if changed.iter().any(|package| WITH_BROKER.contains(package)) && !changed.contains(&"ottla-server") {
        changed.push("ottla-server");
    }
    let is_everything = changed.len() == files.packages().count();
    match &changed[..] {
        [] => println!("No crate has changed since the tests last passed; --all tests them anyway."),
        _ if is_everything => println!("Testing all crates. Later runs test those that have changed."),
        _ => println!("Testing {}; --all tests the unchanged crates too.", changed.join(", ")),
    }
    let selection: Vec<&str> = changed.iter().flat_map(|package| ["--package", package]).collect();
    report.phase("tidy", || report.run(&Job::xtask(&["tidy"])) & report.run(&Job::xtask(&["lint"])));
    if changed.is_empty() {
        return Ok(());
    }
    // Java is needed to compare our encodings with Kafka's own classes.
    packages::ensure(packages::CLIENTS)?;
    let compiled = report.phase("lint and compile", || {
        let mut formatting = Job::cargo(&["fmt", "--check"]);
        formatting.arguments.extend(selection.iter().map(|&word| word.to_owned()));
        report.run(&formatting);
        binaries::compile(&selection)
    })?;
    compiled.report_warnings(report);

    let lane = Lane::default();
    lane.push(Job::cargo(&["check", "--workspace", "--quiet"]));
    // Cargo refuses to look for examples in a selection of programs alone.
    if compiled.binaries.iter().any(|binary| binary.target == "--lib") {
        lane.push(binaries::documentation_tests(&selection));
    }
    for binary in compiled.binaries.into_iter().filter(|binary| !SLOW.contains(&binary.package.as_str())) {
        lane.push(Job::test(binary));
    }
    report.phase("unit, golden and property tests", || {
        thread::scope(|scope| {
            scope.spawn(|| lane.run(report));
            lane.run(report);
        });
    });
    Ok(())
}
