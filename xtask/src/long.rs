//! `cargo xtask long NAME`: checks that take too long for CI. Each replaces its row in docs/internals/runs.md with its
//! commit, its verdict and one figure. The row is [`evidence`] until the code in its [`catalogue`] entry changes.
//!
//! `cargo xtask long --help` describes the runs. A run that fails is recorded too, and prints the command that
//! reproduces the failure.

pub mod adoption;
mod architectures;
mod catalogue;
mod containers;
mod coverage;
mod diskless;
mod evidence;
mod fire;
mod hostile;
mod http;
mod install;
mod kubernetes;
mod migration;
mod overload;
mod programs;
mod results;
mod safety_net;
mod scenarios;
mod services;
mod simulated;
mod stale;
mod supply_chain;
pub mod upgrade;

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::{Instant, SystemTime, UNIX_EPOCH};

use anyhow::{Context, Result, bail, ensure};

use self::evidence::Checkout;
use self::results::Verdict;
use crate::{build, packages, place, program, progress};

/// The variables that substitute programs of an unknown commit, or weaken tests. A run with one counts as shortened.
const WEAKENING_VARIABLES: &[&str] = &[
    build::PROGRAMS,
    "OTTLA",
    "OTTLA_BROKER",
    "OTTLA_BRIDGE",
    "OTTLA_CONNECT",
    "OTTLA_CONSOLE",
    "OTTLA_OPERATOR",
    "OTTLA_ACCEPT",
    "OTTLA_CONNECT_SMALL",
    "OTTLA_ONLY",
    "OTTLA_TEST_AGAINST",
    "OTTLA_CONNECT_BROKER",
];

/// The arguments of `cargo xtask long`.
#[derive(clap::Args)]
#[command(args_conflicts_with_subcommands = true, arg_required_else_help = true)]
pub struct Arguments {
    /// Which run.
    #[command(subcommand)]
    run: Option<Run>,
    #[command(flatten)]
    stale: stale::Options,
}

#[derive(clap::Subcommand)]
enum Run {
    /// Simulate a node or a cluster with faults, from new seeds.
    Simulation {
        /// Stop after this many minutes. By default after 30, or with --mixed after 10,000 seeds.
        #[arg(long)]
        minutes: Option<u64>,
        /// Stop after this many seeds.
        #[arg(long)]
        seeds: Option<u64>,
        /// The first seed. By default, one that no earlier run has used.
        #[arg(long)]
        from: Option<u64>,
        /// Run clusters of several nodes, not one node.
        #[arg(long)]
        clusters: bool,
        /// Run clusters in which the balancer moves replicas.
        #[arg(long, conflicts_with = "clusters")]
        balancing: bool,
        /// Run clusters with zones, diskless topics and a faulty object store.
        #[arg(long, conflicts_with_all = ["clusters", "balancing"])]
        diskless: bool,
        /// Run clusters whose topics mix and change their features.
        #[arg(long, conflicts_with_all = ["clusters", "balancing", "diskless"])]
        mixed: bool,
        /// Run such clusters with all writes synced through journals, and with power losses of all nodes.
        #[arg(long, conflicts_with_all = ["clusters", "balancing", "diskless", "mixed"])]
        journal: bool,
        /// Run such clusters with an audit trail, and with topics that end in the trash.
        #[arg(long, conflicts_with_all = ["clusters", "balancing", "diskless", "mixed", "journal"])]
        safety_net: bool,
    },
    /// Inject a power loss or an I/O error at every operation of a log.
    LogCrashes {
        /// How many scripts.
        #[arg(long, default_value_t = simulated::LOG_SCRIPTS)]
        seeds: u64,
        /// The first seed.
        #[arg(long, default_value_t = 0)]
        from: u64,
    },
    /// Check the quorum in every order of events, with more events than the tests use.
    Quorum,
    /// Run the operator's plan with every odd value in every field of its resources and objects.
    OddValues,
    /// Kill, pause and restart three broker processes in random order.
    Cluster {
        /// Stop after this many minutes.
        #[arg(long, default_value_t = scenarios::CLUSTER_MINUTES)]
        minutes: u64,
        /// The seed for the order. By default, one that no earlier run has used.
        #[arg(long)]
        seed: Option<u64>,
    },
    /// Diskless topics on six brokers in three racks, while the store fails and brokers are killed and restarted.
    Diskless,
    /// Restore a deleted topic after the loss of a disk, start other brokers on trash, and grow a volume. Needs root.
    SafetyNet,
    /// Break pods, disks, the network, the store and the operator on the local Kubernetes, under checked load.
    Fire(fire::Arguments),
    /// Roll three brokers behind slow DNS and load balancers, and measure the longest pause of two producers.
    Roll,
    /// Run the tests with an API server, the demo and the end-to-end tests on a variant of the local Kubernetes.
    Kubernetes(kubernetes::Arguments),
    /// Replace the nodes of Apache Kafka with ours and back, with a kill at every step, while Java clients run.
    Adoption {
        /// Only the clusters whose names start with this, such as 4_3 or 4_4_separate.
        #[arg(default_value = "", hide_default_value = true)]
        only: String,
        /// How many times each cluster goes there and back.
        #[arg(long, default_value_t = adoption::TRIPS, value_parser = clap::value_parser!(u32).range(1..))]
        trips: u32,
    },
    /// Applications move in from Kafka 2.8 with ZooKeeper and from 4.3 with OAuth, while the mirror and leaders are killed.
    Migration {
        /// Only the tests whose names contain this, such as streams or 2_8.
        #[arg(default_value = "", hide_default_value = true)]
        only: String,
    },
    /// Flink, Spark and rust-rdkafka copy a topic through three brokers while one is killed; Kafka Streams runs its smoke test.
    Ecosystem,
    /// The scenarios of Kafka Connect and the mirrors in full size, with Apache Kafka's brokers and then with ours.
    Connect {
        /// Only these scenarios, by name or number, such as 10 or database. docs/internals/testing.md lists them.
        scenarios: Vec<String>,
        /// Only with these brokers.
        #[arg(long, value_parser = ["kafka", "ottla"])]
        only: Option<String>,
        /// The seed of the first random history. By default, one that no earlier run has used.
        #[arg(long)]
        seed: Option<u64>,
    },
    /// `cargo xtask demo connect`: the database example on the local Kubernetes, with three faults.
    ConnectDemo,
    /// The image `kafka` in the compose example and in Testcontainers, on a Docker of its own. Needs root.
    Containers,
    /// Upgrade a cluster on the local Kubernetes from an earlier version, and downgrade it again, while records are
    /// written.
    Upgrade(upgrade::Arguments),
    /// Adopt a reproduction of a Strimzi cluster and return it three times, under load and while the operator is killed.
    Strimzi {
        /// Adopt Kafka 4.0 and 3.9, instead of 4.4 and 4.3.
        #[arg(long)]
        older: bool,
    },
    /// Cause each problem that has an alert in a cluster that Prometheus scrapes, and run its runbook.
    Monitoring,
    /// Fuzz the decoders with cargo-fuzz, which is installed if it is missing.
    Fuzz {
        /// The time for all targets together.
        #[arg(long, default_value_t = hostile::FUZZ_MINUTES)]
        minutes: u64,
    },
    /// 200,000 hostile frames against a broker, before and after login, while an honest client is timed.
    HostileFrames,
    /// 10,000 connections that never complete a login, while honest clients log in.
    HalfOpen,
    /// One user overloads three brokers under a memory limit, while another is timed. Needs root and a quiet machine.
    Overload(overload::Arguments),
    /// testssl.sh and sslscan against a TLS listener.
    Scanners,
    /// Logins and permissions against a real Keycloak, which is fetched from Maven.
    Keycloak,
    /// Policies, the cache and an outage against a real Open Policy Agent, which is compiled with Go.
    Opa,
    /// Certificates of running nodes from cert-manager's own controllers, which are compiled with Go. Needs root.
    CertManager,
    /// Every kind through its life, judged by the real kstatus library and by Argo CD's health checks. Needs root and Go.
    Gitops,
    /// Tiered storage with the clients for Azure and Google Cloud Storage, on Azurite and fake-gcs-server.
    Stores,
    /// Serializers of five languages exchange records through the schema registry while their schemas evolve.
    Serializers,
    /// The registry tests of AxonOps and Karapace from their checkouts, and Strimzi's bridge beside ours.
    PublicSuites(http::Suites),
    /// schemathesis against the OpenAPI documents of the registry and the bridge.
    Schemathesis {
        /// The number of random requests for each operation.
        #[arg(long, default_value_t = http::EXAMPLES)]
        examples: u32,
        /// Their seed. By default, one that no earlier run has used.
        #[arg(long)]
        seed: Option<u64>,
    },
    /// A registry joins a running Karapace, takes over from it, and is removed again.
    Takeover {
        /// A program that takes the brokers' address and a port, and runs Karapace's registry there on 127.0.0.1.
        karapace: PathBuf,
    },
    /// Check all dependencies against deny.toml with cargo-deny, which is installed if it is missing.
    Dependencies {
        /// Also check security advisories. This downloads their database.
        #[arg(long)]
        advisories: bool,
    },
    /// Build the release binaries here and in a clone with another cargo home, and compare them.
    Reproducible,
    /// Package the client library and the crates that it needs as for publishing, and build it from those packages.
    Package,
    /// Time `./quick-start` in a new clone, and a million records with the program that it builds.
    QuickStart,
    /// Run the quick start's commands with the program from `cargo install --locked --git`.
    Install,
    /// Run the quick start's commands with the program from the archive of `cargo xtask dist`.
    Archive,
    /// Build a release, publish it in a local registry, verify it as a user would, and install it.
    Release,
    /// Run the brokers for amd64 and arm64 on each other's data, one of them under qemu.
    Architectures,
}

/// The result of a run.
struct Finding {
    name: &'static str,
    /// The seeds or other inputs that reproduce the run.
    seeds: String,
    figures: String,
    failure: Option<String>,
    is_shortened: bool,
}

impl Finding {
    fn new(name: &'static str, seeds: String, figures: String, failure: Option<String>) -> Self {
        Self { name, seeds, figures, failure, is_shortened: false }
    }

    fn shortened_if(self, condition: bool) -> Self {
        Self { is_shortened: self.is_shortened || condition, ..self }
    }

    fn verdict(&self) -> Verdict {
        match self.failure {
            Some(_) => Verdict::Failed,
            None if self.is_shortened => Verdict::Shortened,
            None => Verdict::Passed,
        }
    }
}

/// Performs a run and records its result, or handles `--stale`.
///
/// # Errors
/// When a run finds a failure, or cannot start.
pub fn run(arguments: &Arguments) -> Result<()> {
    crate::test::shared_target::take_over()?;
    match &arguments.run {
        Some(run) => track(|| perform(run)),
        None => stale::run(&arguments.stale),
    }
}

/// Runs `tests`, and records the row `test --full`. They return whether every ring ran; if not, the run is shortened.
///
/// # Errors
/// When the tests fail, or the row cannot be written.
pub fn track_full_tests(tests: impl FnOnce() -> Result<bool>) -> Result<()> {
    track(|| {
        let began = Instant::now();
        let result = tests();
        let is_complete = matches!(result, Ok(true));
        let duration = format!("{} minutes", began.elapsed().as_secs().div_ceil(60));
        let failure = result.err().map(|error| format!("{error:#}"));
        Ok(Finding::new(catalogue::FULL_TESTS, "fixed seeds".to_owned(), duration, failure).shortened_if(!is_complete))
    })
}

/// Checks that `commit` has the evidence that a release needs.
///
/// # Errors
/// When a run of the release set lacks a fresh, full pass, or the clone lacks the history.
pub fn ensure_releasable(commit: &str) -> Result<()> {
    Checkout::observe()?.ensure_releasable(commit)
}

fn track(run: impl FnOnce() -> Result<Finding>) -> Result<()> {
    // Read before the run, because the checkout may change during it.
    let checkout = Checkout::observe()?;
    if let Some(file) = checkout.uncommitted.first() {
        eprintln!("warning: the run will not be recorded if it covers an uncommitted change, such as that of {file}");
    }
    let is_weakened = WEAKENING_VARIABLES.iter().any(|name| std::env::var_os(name).is_some());
    let finding = run()?.shortened_if(is_weakened || build::profile() != "release");
    println!("{} ({}): {}", finding.name, finding.seeds, finding.figures);
    let recorded = checkout.record(&finding).map(|message| println!("{message}"));
    match (finding.failure, recorded) {
        (None, recorded) => recorded,
        (Some(failure), Ok(())) => bail!("{} failed:\n{failure}", finding.name),
        (Some(failure), Err(error)) => bail!("{} failed:\n{failure}\nnot recorded: {error:#}", finding.name),
    }
}

fn perform(run: &Run) -> Result<Finding> {
    Ok(match run {
        Run::Simulation { minutes, seeds, from, mixed: true, .. } => simulated::mixed(*minutes, *seeds, *from)?,
        Run::Simulation { minutes, seeds, from, clusters, balancing, diskless, journal, safety_net, .. } => {
            let world = match (clusters, balancing, diskless) {
                (true, _, _) => ("simulation --clusters", Some("--cluster")),
                (_, true, _) => ("simulation --balancing", Some("--balancing")),
                (_, _, true) => ("simulation --diskless", Some("--diskless")),
                _ if *journal => ("simulation --journal", Some("--journal")),
                _ if *safety_net => ("simulation --safety-net", Some("--safety-net")),
                _ => ("simulation", None),
            };
            simulated::simulation(*minutes, *seeds, *from, world)?
        }
        Run::LogCrashes { seeds, from } => simulated::log_crashes(*seeds, *from)?,
        Run::Quorum => simulated::quorum()?,
        Run::OddValues => simulated::odd_values()?,
        Run::Cluster { minutes, seed } => scenarios::cluster(*minutes, *seed)?,
        Run::Diskless => diskless::run()?,
        Run::SafetyNet => safety_net::run()?,
        Run::Fire(arguments) => fire::run(arguments)?,
        Run::Roll => kubernetes::roll()?,
        Run::Kubernetes(arguments) => kubernetes::tests(arguments)?,
        Run::Adoption { only, trips } => adoption::run(only, *trips)?,
        Run::Migration { only } => migration::run(only)?,
        Run::Ecosystem => scenarios::ecosystem()?,
        Run::Connect { scenarios, only, seed } => scenarios::connect(scenarios, only.as_deref(), *seed)?,
        Run::ConnectDemo => scenarios::connect_demo(),
        Run::Containers => containers::run()?,
        Run::Upgrade(arguments) => upgrade::run(arguments)?,
        Run::Strimzi { older } => scenarios::strimzi(*older)?,
        Run::Monitoring => scenarios::monitoring()?,
        Run::Fuzz { minutes } => hostile::fuzz(*minutes)?,
        Run::HostileFrames => hostile::attack("hostile-frames", "frames")?,
        Run::HalfOpen => hostile::attack("half-open", "half_open")?,
        Run::Overload(arguments) => overload::run(arguments)?,
        Run::Scanners => {
            packages::ensure(&[packages::SSLSCAN, packages::TESTSSL])?;
            hostile::attack("scanners", "scanners")?
        }
        Run::Keycloak => scenarios::keycloak()?,
        Run::Opa => services::opa()?,
        Run::CertManager => services::cert_manager()?,
        Run::Gitops => services::gitops()?,
        Run::Stores => scenarios::stores()?,
        Run::Serializers => http::serializers()?,
        Run::PublicSuites(suites) => http::public_suites(suites)?,
        Run::Schemathesis { examples, seed } => http::schemathesis(*examples, *seed)?,
        Run::Takeover { karapace } => http::takeover(karapace)?,
        Run::Dependencies { advisories } => supply_chain::dependencies(*advisories)?,
        Run::Reproducible => supply_chain::reproducible()?,
        Run::Package => supply_chain::package()?,
        Run::QuickStart => install::quick_start()?,
        Run::Install => install::with_cargo()?,
        Run::Archive => install::from_archive()?,
        Run::Release => install::from_release()?,
        Run::Architectures => architectures::run()?,
    })
}

/// Runs a command. Returns the output lines that are figures, and its failure, if any.
///
/// Test binaries succeed when their filter matches nothing. That is an error here, so that it is never recorded.
fn listen(
    command: &mut Command,
    name: &str,
    what: &str,
    is_figure: impl Fn(&str) -> bool,
) -> Result<(Vec<String>, Option<String>)> {
    let mut passed = None;
    let (figures, failure) = listen_unchecked(command, name, what, |line| {
        if line.starts_with("test result: ") {
            *passed.get_or_insert(0) += count(line, "passed;");
        }
        is_figure(line)
    })?;
    ensure!(failure.is_some() || passed != Some(0), "{command:?} ran no test");
    Ok((figures, failure))
}

/// Like [`listen`], for a command that may run no test.
fn listen_unchecked(
    command: &mut Command,
    name: &str,
    what: &str,
    mut is_figure: impl FnMut(&str) -> bool,
) -> Result<(Vec<String>, Option<String>)> {
    let log = log_file(name)?;
    let mut figures = Vec::new();
    let mut step = progress::step(format!("{what}, logged in {}", log.display()));
    let ran = program::run_logged(command, &log, |line| {
        if is_figure(line) {
            figures.push(line.to_owned());
        }
        step.note(line);
    });
    step.done();
    Ok((figures, ran.err().map(|error| format!("{error:#}"))))
}

/// Returns the number before `word` in the last line of a test binary.
fn count(line: &str, word: &str) -> usize {
    line.split_once(word).and_then(|(before, _)| before.split_whitespace().last()?.parse().ok()).unwrap_or(0)
}

fn now() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |since| since.as_secs())
}

fn log_file(name: &str) -> Result<PathBuf> {
    let folder: &Path = &place::target().join("long");
    std::fs::create_dir_all(folder).with_context(|| format!("make {}", folder.display()))?;
    Ok(folder.join(format!("{name}.log")))
}

fn cargo(arguments: &[&str]) -> Command {
    let mut command = Command::new(env!("CARGO"));
    command.args(arguments).current_dir(place::checkout()).stdin(Stdio::null());
    command
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_run_in_which_no_test_matched_is_an_error() {
        let check = |output| listen(Command::new("echo").arg(output), "echo", "echo", |_| true);
        assert!(check("test result: ok. 0 passed; 0 failed").is_err());
        assert!(check("test result: ok. 10 passed; 0 failed\ntest result: ok. 0 passed; 0 failed").is_ok());
        assert!(check("not a test binary").is_ok());
    }
}
