//! `cargo xtask test`: runs every ring of tests, from unit tests to a real Kubernetes. [`quick`] runs those of
//! the changed crates. docs/internals/testing.md describes the rings.
//!
//! A full run keeps all cores busy (docs/internals/design/tests.md#the-time-of-ci). It compiles all [`binaries`] once, and then
//! runs them as [`job`]s in parallel [`lanes`]. It continues after a failure, and ends with a [`report`].

pub mod binaries;
mod changes;
pub mod job;
mod lanes;
mod quick;
mod report;
mod shared_target;

use std::sync::OnceLock;
use std::thread;
use std::time::Instant;

use anyhow::{Result, ensure};
use ottla_harness::java::{self, Jars};
use ottla_test_clients::install;

use self::changes::Snapshot;
use self::job::{Job, Running};
use self::lanes::Lanes;
use self::report::Report;
use crate::{build, kubernetes, packages};

/// The arguments of `cargo xtask test`.
#[derive(clap::Args)]
pub struct Arguments {
    /// Run only the checks for daily work: tidy, and the lints and the unit, golden and property tests of the crates that
    /// changed since the tests last passed.
    #[arg(long)]
    quick: bool,
    /// With --quick: test the unchanged crates too.
    #[arg(long, requires = "quick")]
    all: bool,
}

/// The stack size of threads. Clippy compiles without MIR optimizations, which makes frames larger. The default is 2 MiB.
pub const STACK_BYTES: usize = 4 << 20;

/// Runs the rings.
///
/// # Errors
/// When a check or a test fails.
pub fn run(arguments: &Arguments) -> Result<()> {
    let began = Instant::now();
    shared_target::take_over()?;
    // Taken first, so that a file that is edited during the run counts as untested.
    let files = Snapshot::take()?;
    let report = Report::default();
    let completed = if arguments.quick {
        quick::run(&report, &files, &if arguments.all { Snapshot::default() } else { Snapshot::last_passed() })
    } else {
        full(&report)
    };
    let passed = report.finish();
    completed.and(passed)?;
    files.save_as_passed()?;
    println!(
        "{} passed in {} s",
        if arguments.quick { "the quick ring" } else { "every ring" },
        began.elapsed().as_secs()
    );
    Ok(())
}

/// Runs everything. Failures go to `report`; an error means that no test could run.
fn full(report: &Report) -> Result<()> {
    println!("This runs all tests. On two slow cores it takes about 70 minutes with empty caches. It needs root.");
    report.phase("tidy", || report.run(&Job::xtask(&["tidy"])));
    let images = std::env::var_os(build::PROFILE).map(|_| Job::xtask(&["images", "--prepare"]).in_background().start());
    let images = images.transpose()?;
    let (compiled, programs) = report.phase("lint, compile and install", || {
        thread::scope(|scope| {
            let installing = scope.spawn(|| check_and_install(report));
            (binaries::compile(&["--workspace"]), installing.join().expect("installing does not panic"))
        })
    });
    let (compiled, programs) = (compiled?, programs?);
    ensure!(!compiled.binaries.is_empty(), "cargo reported no test binaries");
    compiled.report_warnings(report);

    let lanes = Lanes::of(compiled.binaries);
    let are_built = OnceLock::new();
    thread::scope(|scope| {
        scope.spawn(|| {
            // The builds come first, because the end-to-end tests wait for them.
            are_built.get_or_init(|| report.wait(programs) && images.is_none_or(|images| report.wait(images)));
            report.run(&binaries::documentation_tests(&["--workspace"]).in_background());
            lanes.background.run(report);
        });
        report.phase("tests that are sensitive to load", || lanes.sensitive.run(report));
        report.phase("tests with processes and an API server", || {
            thread::scope(|scope| {
                scope.spawn(|| lanes.general.run(report));
                lanes.api_server.run(report);
                report.run(&Job::xtask(&["kubernetes", "down", "--control-plane-only"]));
                lanes.general.run(report);
            });
        });
        // Three nodes and their pods keep two cores busy. Beside other suites, a rolling restart took over three minutes.
        if *are_built.wait() {
            report.phase("tests on Kubernetes", || end_to_end(&lanes, report));
        }
    });
    Ok(())
}

/// Runs the checks that need no compiler, and installs the tools of the tests. Returns the last and longest installation,
/// that of Kubernetes, while it is still running.
fn check_and_install(report: &Report) -> Result<Running> {
    packages::ensure(
        &[
            packages::CLIENTS,
            packages::KERBEROS,
            &[packages::SSLSCAN, packages::POSTGRES, packages::REGISTRY, packages::CHROMIUM],
            packages::CONNECT_IMAGE,
            &packages::for_nodes(),
        ]
        .concat(),
    )?;
    report.run(&Job::cargo(&["fmt", "--all", "--check"]));
    for check in [&["chart", "--check"][..], &["console", "--check"], &["lint"], &["docs"]] {
        report.run(&Job::xtask(check));
    }
    let installed = [
        packages::unpack_prometheus(),
        install::python().map(drop),
        install::javascript().map(drop),
        install::go().map(drop),
        install_s3(),
        crate::dist::sign::cosign().map(drop),
        crate::release::oras().map(drop),
        java::archive_classes(Jars::Kafka),
        java::archive_classes(Jars::Tools),
        Jars::Kafka3_9.class_path().map(drop),
        Jars::OAuth.class_path().map(drop),
        Jars::Streams.class_path().map(drop),
        Jars::ConnectTestPlugins.class_path().map(drop),
        Jars::Mirror.class_path().map(drop),
        Jars::TieredPlugin.class_path().map(drop),
        Jars::Formats.class_path().map(drop),
        Jars::Debezium.class_path().map(drop),
    ];
    for error in installed.into_iter().filter_map(Result::err) {
        report.fail("install the clients", &format!("{error:#}"));
    }
    // It lowers its own priority for compiling, but not for downloading.
    Job::xtask(&["kubernetes", "prepare"]).start()
}

/// Runs the demo and the end-to-end tests. A Kubernetes that was already running is left running.
fn end_to_end(lanes: &Lanes, report: &Report) {
    let was_up = kubernetes::is_up().unwrap_or(false);
    // One node for each replica, each in its own zone.
    if was_up || report.run(&Job::xtask(&["kubernetes", "up", "--nodes", "3"])) {
        let is_passed = report.run(&Job::xtask(&["demo"]));
        // Printed in a test runner's format, so that the demo counts as one test.
        println!("demonstration: {} passed, {} failed", u8::from(is_passed), u8::from(!is_passed));
        lanes.end_to_end.run(report);
    }
    if !was_up {
        report.run(&Job::xtask(&["kubernetes", "down"]));
    }
}

/// Installs the S3 server, or says that its test is skipped.
fn install_s3() -> Result<()> {
    if ottla_harness::s3::is_obtainable() {
        return ottla_harness::s3::install().map(drop);
    }
    println!(
        "── SKIPPED: tiered storage on S3, and the rounds under fire. Install micromamba, or set OTTLA_WEED to SeaweedFS's program `weed`."
    );
    Ok(())
}
