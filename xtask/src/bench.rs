//! `cargo xtask bench`: builds the release binaries and runs `tests/performance`, which measures the broker beside
//! Apache Kafka and the operator against an API server. It updates docs/internals/measurements.md. `OTTLA_BROKER`, `OTTLA_CONNECT`,
//! `OTTLA_BRIDGE`, `OTTLA_REGISTRY`, `OTTLA_CONSOLE`, `OTTLA_BASELINE` and `OTTLA` name binaries to measure instead of building them.

use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};

use crate::{build, console, images, kubernetes, long, packages, place};

/// The release that the scenario `applications` measures beside this checkout.
const BASELINE: &str = "5c403eb0";

/// The arguments of `cargo xtask bench`.
#[derive(clap::Args)]
pub struct Arguments {
    /// Rounds of each server.
    #[arg(long, default_value_t = 5)]
    rounds: u32,
    /// Use a tenth of the load and write no page. This only checks that everything runs.
    #[arg(long)]
    brief: bool,
    /// Run only this scenario (load, compressed, idle, waiting, coordinators, queues, stalled, replicated, moving, tls, acls,
    /// acl-changes, planner). May be given several times. These slow ones run only when named: at-rest, clean-stop, cold-reads,
    /// distance, idle-partitions, memory, idempotent, node-tls, partitions, lag, scrape, recovery, kills, restarts, compaction,
    /// connect, bridge, registry, console, applications. One round of connect takes about four minutes, and applications has only one.
    #[arg(long = "scenario")]
    scenarios: Vec<String>,
    /// Replace the tables of the named scenarios in docs/internals/measurements.md. A run without --scenario always does.
    /// The scenario applications also draws the chart of docs/reference/performance.md.
    #[arg(long, conflicts_with = "brief")]
    write: bool,
    /// How many leaders the scenario `kills` kills. Each takes a few seconds.
    #[arg(long, default_value_t = 200)]
    kills: usize,
    /// The size of the log of the scenario `compaction`, in MiB. It has a million keys for each GiB.
    #[arg(long, default_value_t = 10_240)]
    compacted_mib: u64,
    /// The partitions of the scenario `console`.
    #[arg(long, default_value_t = 100_000)]
    console_partitions: u32,
    /// Its groups.
    #[arg(long, default_value_t = 10_000)]
    console_groups: u32,
    /// The messages of 1 KiB that it searches.
    #[arg(long, default_value_t = 10_000_000)]
    console_messages: u32,
    /// Add a round of Ottla under `perf`, and show where its CPU time goes. Needs root.
    #[arg(long)]
    profile: bool,
    /// Only this server: kafka or ottla.
    #[arg(long, requires = "scenarios")]
    only: Option<String>,
    /// Instead, the operator with thousands of topics and users; only the measurements whose names contain WORD (topics_of_one,
    /// users_of_one, hundred, tenants). Needs root.
    #[arg(long, value_name = "WORD", num_args = 0..=1, default_missing_value = "", exclusive = true)]
    operator_at_scale: Option<String>,
    /// Instead, how long three nodes on Kubernetes take to wake from hibernation. Needs root.
    #[arg(long, exclusive = true)]
    waking: bool,
    /// Instead, how fast a consumer reads from S3 on a link of 1 Gbit/s.
    #[arg(long, exclusive = true)]
    tiered: bool,
    /// Instead, the bytes between three zones, their cost and the latency of a topic, with diskless.enable off, on, and routed.
    #[arg(long, exclusive = true)]
    diskless: bool,
    /// Instead, how long it takes to replace three nodes of Apache Kafka, and how long partitions have no leader meanwhile.
    #[arg(long, exclusive = true)]
    adoption: bool,
    /// Further flags of the benchmark, such as sizes, --tuned and --kafka-rounds. docs/internals/benchmarks.md lists them.
    #[arg(last = true)]
    flags: Vec<String>,
}

/// Runs the benchmarks.
///
/// # Errors
/// When something does not build, or a server fails under the load.
pub fn run(arguments: &Arguments) -> Result<()> {
    if arguments.waking {
        return waking();
    }
    let broker = build::broker_to_measure()?;
    if arguments.tiered {
        return in_cluster(&broker, "tiered", "measure_the_rate_of_a_consumer");
    }
    if arguments.diskless {
        packages::ensure(packages::CLIENTS)?;
        return in_cluster(&broker, "tiered", "diskless::measure::");
    }
    if arguments.adoption {
        packages::ensure(packages::CLIENTS)?;
        long::prepare::kafka()?;
        return in_cluster(&broker, "adoption", "measure_");
    }
    if let Some(filter) = &arguments.operator_at_scale {
        return operator_at_scale(&broker, filter);
    }
    let mut bench = Command::new(build::release_binary("ottla-performance", "ottla-performance")?);
    bench.arg("--rounds").arg(arguments.rounds.to_string()).env("OTTLA_BROKER", broker).current_dir(place::checkout());
    bench.args(arguments.brief.then_some("--brief")).args(arguments.profile.then_some("--profile"));
    bench.args(["--kills", &arguments.kills.to_string()]);
    bench.args(["--compacted-mib", &arguments.compacted_mib.to_string()]);
    bench.args(["--console-partitions", &arguments.console_partitions.to_string()]);
    bench.args(["--console-groups", &arguments.console_groups.to_string()]);
    bench.args(["--console-messages", &arguments.console_messages.to_string()]);
    bench.args(arguments.only.iter().flat_map(|server| ["--only", server]));
    bench.args(arguments.scenarios.iter().flat_map(|scenario| ["--scenario", scenario]));
    if arguments.scenarios.iter().any(|scenario| scenario == "connect") {
        packages::ensure(packages::CLIENTS)?;
        bench.env("OTTLA_CONNECT", build::connect_to_measure()?);
    }
    if arguments.scenarios.iter().any(|scenario| scenario == "console") {
        console::install_browser()?;
        bench.env("OTTLA", build::named_or_built("OTTLA", "ottla-cli", "ottla")?);
    }
    if arguments.only.is_none() && arguments.scenarios.iter().any(|scenario| scenario == "applications") {
        bench.env("OTTLA_BASELINE", baseline()?);
    }
    for (scenario, variable, package) in [
        ("bridge", "OTTLA_BRIDGE", "ottla-bridge"),
        ("registry", "OTTLA_REGISTRY", "ottla-registry"),
        ("console", "OTTLA_CONSOLE", "ottla-console"),
    ] {
        if arguments.scenarios.iter().any(|one| one == scenario) {
            bench.env(variable, build::named_or_built(variable, package, package)?);
        }
    }
    let is_whole = !arguments.brief && arguments.scenarios.is_empty();
    if is_whole {
        for (name, image) in [("broker", images::broker()?), ("operator", images::operator()?)] {
            let bytes = image.archive.metadata().with_context(|| format!("look at {}", image.archive.display()))?.len();
            bench.arg("--image").arg(format!("{name}={bytes}"));
        }
        bench.arg("--operator").env("OTTLA_OPERATOR", build::release_binary("ottla-operator", "ottla-operator")?);
    }
    if is_whole || arguments.write {
        bench.arg("--docs").arg(place::checkout().join("docs"));
    }
    let status = bench.args(&arguments.flags).status().context("start the bench")?;
    if is_whole {
        kubernetes::control_plane_down()?; // the operator's measurement started it
    }
    ensure!(status.success(), "the bench ended with {status}");
    Ok(())
}

/// Returns the broker that `OTTLA_BASELINE` names, or else builds that of [`BASELINE`].
fn baseline() -> Result<PathBuf> {
    match std::env::var_os("OTTLA_BASELINE") {
        Some(path) => std::fs::canonicalize(&path).with_context(|| format!("find OTTLA_BASELINE={}", path.display())),
        None => Ok(long::upgrade::built(BASELINE, &build::profile())?.1.join("ottla-broker")),
    }
}

/// Runs the full sizes of `tests/kubernetes/tests/scale.rs` with release binaries.
fn operator_at_scale(broker: &Path, filter: &str) -> Result<()> {
    let mut tests = Command::new(env!("CARGO"));
    tests
        .args(["test", "--package", "ottla-test-kubernetes", "--test", "scale", "--", filter])
        .args(["--ignored", "--nocapture", "--test-threads=1"])
        .env("OTTLA_BROKER", broker)
        .env("OTTLA_OPERATOR", build::release_binary("ottla-operator", "ottla-operator")?)
        .current_dir(place::checkout());
    let status = tests.status().context("start the measurements")?;
    kubernetes::control_plane_down()?;
    ensure!(status.success(), "a measurement failed or missed its goal");
    Ok(())
}

/// Runs measurements of a test binary of `tests/cluster` with a release broker.
fn in_cluster(broker: &Path, binary: &str, filter: &str) -> Result<()> {
    let mut tests = Command::new(env!("CARGO"));
    tests
        .args(["test", "--package", "ottla-test-cluster", "--test", binary])
        .args(["--", filter, "--ignored", "--nocapture", "--test-threads=1"])
        .env("OTTLA_BROKER", broker)
        .current_dir(place::checkout());
    ensure!(tests.status().context("start the measurement")?.success(), "the measurement failed or missed its goal");
    Ok(())
}

/// Runs the measurement of `tests/end-to-end`. A Kubernetes that was already running is left running.
fn waking() -> Result<()> {
    let was_up = kubernetes::is_up()?;
    let mut tests = Command::new(env!("CARGO"));
    tests
        .args(["test", "--package", "ottla-test-end-to-end", "--test", "workloads"])
        .args(["--", "measure_waking", "--ignored", "--nocapture"])
        .current_dir(place::checkout());
    let status = tests.status().context("start the measurement")?;
    if !was_up {
        kubernetes::down()?;
    }
    ensure!(status.success(), "the measurement failed");
    Ok(())
}
