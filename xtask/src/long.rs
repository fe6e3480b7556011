//! `cargo xtask long NAME`: checks that take too long for CI. Each replaces its row in docs/internals/runs.md with its
//! commit, its seeds and its result.
//!
//! `cargo xtask long --help` describes the runs. A run that fails is recorded too, and prints the command that
//! reproduces the failure.

pub mod adoption;
mod architectures;
mod containers;
mod diskless;
mod fire;
mod hostile;
mod http;
mod install;
mod kubernetes;
mod programs;
mod results;
mod services;
mod supply_chain;
mod upgrade;

use std::fmt::Write as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::{SystemTime, UNIX_EPOCH};

use anyhow::{Context, Result, bail};
use ottla_harness::java::{self, Jars};

use self::programs::{BROKER, CONNECT, ignored_tests};
use crate::{demo, packages, place, program, progress};

/// The arguments of `cargo xtask long`.
#[derive(clap::Args)]
pub struct Arguments {
    /// Which run.
    #[command(subcommand)]
    run: Run,
}

#[derive(clap::Subcommand)]
enum Run {
    /// Simulate a node or a cluster with faults, from new seeds.
    Simulation {
        /// Stop after this many minutes.
        #[arg(long, default_value_t = 30)]
        minutes: u64,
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
    },
    /// Inject a power loss or an I/O error at every operation of a log.
    LogCrashes {
        /// How many scripts.
        #[arg(long, default_value_t = 300)]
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
        #[arg(long, default_value_t = 30)]
        minutes: u64,
        /// The seed for the order. By default, one that no earlier run has used.
        #[arg(long)]
        seed: Option<u64>,
    },
    /// Diskless topics on six brokers in three racks, while the store fails and brokers are killed and restarted.
    Diskless,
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
        #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u32).range(1..))]
        trips: u32,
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
        #[arg(long, default_value_t = 60)]
        minutes: u64,
    },
    /// 200,000 hostile frames against a broker, before and after login, while an honest client is timed.
    HostileFrames,
    /// 10,000 connections that never complete a login, while honest clients log in.
    HalfOpen,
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
        #[arg(long, default_value_t = 200)]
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
    seeds: String,
    figures: String,
    failure: Option<String>,
}

/// Performs a run and records its result.
///
/// # Errors
/// When the run finds a failure, or cannot start.
pub fn run(arguments: &Arguments) -> Result<()> {
    // Read before the run, because the checkout may change during it.
    let commit = commit()?;
    let finding = match &arguments.run {
        Run::Simulation { minutes, seeds, from, clusters, balancing, diskless } => {
            let world = match (clusters, balancing, diskless) {
                (true, _, _) => ("simulation --clusters", Some("--cluster")),
                (_, true, _) => ("simulation --balancing", Some("--balancing")),
                (_, _, true) => ("simulation --diskless", Some("--diskless")),
                _ => ("simulation", None),
            };
            simulation(*minutes, *seeds, *from, world)?
        }
        Run::LogCrashes { seeds, from } => log_crashes(*seeds, *from)?,
        Run::Quorum => quorum()?,
        Run::OddValues => odd_values()?,
        Run::Cluster { minutes, seed } => cluster(*minutes, *seed)?,
        Run::Diskless => diskless::run()?,
        Run::Fire(arguments) => fire::run(arguments)?,
        Run::Roll => kubernetes::roll()?,
        Run::Kubernetes(arguments) => kubernetes::tests(arguments)?,
        Run::Adoption { only, trips } => adoption::run(only, *trips)?,
        Run::Ecosystem => ecosystem()?,
        Run::Connect { scenarios, only, seed } => connect(scenarios, only.as_deref(), *seed)?,
        Run::ConnectDemo => connect_demo(),
        Run::Containers => containers::run()?,
        Run::Upgrade(arguments) => upgrade::run(arguments)?,
        Run::Strimzi { older } => strimzi(*older)?,
        Run::Monitoring => monitoring()?,
        Run::Fuzz { minutes } => hostile::fuzz(*minutes)?,
        Run::HostileFrames => hostile::attack("hostile-frames", "frames")?,
        Run::HalfOpen => hostile::attack("half-open", "half_open")?,
        Run::Scanners => {
            packages::ensure(&[packages::SSLSCAN, packages::TESTSSL])?;
            hostile::attack("scanners", "scanners")?
        }
        Run::Keycloak => keycloak()?,
        Run::Opa => services::opa()?,
        Run::CertManager => services::cert_manager()?,
        Run::Gitops => services::gitops()?,
        Run::Stores => stores()?,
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
    };
    results::record(&finding, &commit)?;
    match finding.failure {
        None => Ok(()),
        Some(failure) => bail!("{} found something:\n{failure}", finding.name),
    }
}

fn simulation(
    minutes: u64,
    seeds: Option<u64>,
    from: Option<u64>,
    (name, option): (&'static str, Option<&str>),
) -> Result<Finding> {
    let step = progress::step("build the simulation");
    let mut build = cargo(&["build", "--quiet", "--profile", "simulation", "--package", "ottla-simulation"]);
    program::run(&mut build)?;
    step.done();
    // The current time, shifted so that runs that start at different times share no seeds, however fast they are.
    let from = from.unwrap_or(now() << 16);
    let to = from.saturating_add(seeds.unwrap_or(u64::from(u32::MAX)));
    let mut command = Command::new("nice");
    command.args(["-n", "10"]).arg(place::target().join("simulation").join("ottla-simulation"));
    command.arg("--keep-going").args(["--seeds", &format!("{from}..{to}")]);
    command.args(option);
    if seeds.is_none() {
        command.args(["--minutes", &minutes.to_string()]);
    }
    let log = log_file("simulation")?;
    let (mut last, mut failures) = (String::new(), String::new());
    let mut step = progress::step(format!("worlds from seed {from} on, logged in {}", log.display()));
    let ran = program::run_logged(&mut command, &log, |line| {
        if line.starts_with("broken: ") || line.starts_with("again with: ") {
            let _ = writeln!(failures, "{line}"); // writing to a string cannot fail
        }
        line.clone_into(&mut last);
        step.note(line);
    });
    step.done();
    let failure = match (ran, failures.is_empty()) {
        (Ok(()), _) => None,
        (Err(_), false) => Some(failures),
        (Err(error), true) => Some(format!("{error:#}")),
    };
    Ok(Finding { name, seeds: format!("from {from}"), figures: last, failure })
}

fn log_crashes(seeds: u64, from: u64) -> Result<Finding> {
    let range = format!("{from}..{}", from + seeds);
    let mut command = cargo(&["test", "--package", "ottla-simulation", "--test", "log", "--", "--nocapture"]);
    command.env("OTTLA_CRASH_SEEDS", &range);
    let (figures, failure) =
        listen(&mut command, "log-crashes", &format!("logs of scripts {range}"), |line| line.contains(" images "))?;
    Ok(Finding { name: "log-crashes", seeds: range, figures: figures.join(", "), failure })
}

fn quorum() -> Result<Finding> {
    let mut command = cargo(&["test", "--release", "--package", "ottla-quorum", "--lib", "more_of_everything"]);
    command.args(["--", "--ignored", "--nocapture"]);
    let (figures, failure) =
        listen(&mut command, "quorum", "a quorum in every order", |line| line.contains(" states"))?;
    Ok(Finding { name: "quorum", seeds: "every order".to_owned(), figures: figures.join(", "), failure })
}

fn odd_values() -> Result<Finding> {
    let mut command = cargo(&["test", "--package", "ottla-plan", "--test", "plan", "odd::no_value"]);
    command.env("OTTLA_ALL_ODD_VALUES", "1");
    let (figures, failure) =
        listen(&mut command, "odd-values", "plans with odd values", |line| line.starts_with("test result"))?;
    Ok(Finding { name: "odd-values", seeds: "every value".to_owned(), figures: figures.join(", "), failure })
}

fn keycloak() -> Result<Finding> {
    packages::ensure(packages::KEYCLOAK)?;
    let mut command = cargo(&["test", "--package", "ottla-external", "--test", "services", "keycloak::"]);
    command.args(["--", "--ignored", "--nocapture"]);
    let (figures, failure) = listen(&mut command, "keycloak", "a real Keycloak", |line| line.starts_with("Keycloak "))?;
    Ok(Finding { name: "keycloak", seeds: "one realm".to_owned(), figures: figures.join(", "), failure })
}

fn stores() -> Result<Finding> {
    packages::ensure(packages::CLIENTS)?;
    let mut command = ignored_tests("ottla-test-cluster", "--test tiered")?;
    command.arg("clouds::");
    let (figures, failure) = listen(&mut command, "stores", "object stores", |line| line.starts_with("test result"))?;
    Ok(Finding { name: "stores", seeds: "two stores".to_owned(), figures: figures.join(", "), failure })
}

fn cluster(minutes: u64, seed: Option<u64>) -> Result<Finding> {
    programs::ensure(&[BROKER])?;
    let seed = seed.unwrap_or_else(now);
    let mut command = cargo(&["test", "--package", "ottla-test-cluster", "--test", "combined", "--", "--nocapture"]);
    command.env("OTTLA_CLUSTER_MINUTES", minutes.to_string()).env("OTTLA_CLUSTER_SEED", seed.to_string());
    // The test prints a line for each fault and a summary. After a failure, the last line shows how far it got.
    let (figures, failure) =
        listen(&mut command, "cluster", &format!("a cluster in trouble of seed {seed}"), |line| {
            line.contains("over after")
        })?;
    let last = figures.last().cloned().unwrap_or_default();
    Ok(Finding { name: "cluster", seeds: format!("{seed}, {minutes} min"), figures: last, failure })
}

fn ecosystem() -> Result<Finding> {
    packages::ensure(packages::CLIENTS)?;
    programs::ensure(&[BROKER])?;
    let mut command = cargo(&["test", "--package", "ottla-test-cluster", "--test", "exactly_once"]);
    command.args(["--test", "streams_smoke", "--", "--ignored", "--nocapture"]);
    let (figures, failure) =
        listen(&mut command, "ecosystem", "Flink, Spark, Streams and rust-rdkafka", |line| line.contains(" copied "))?;
    Ok(Finding { name: "ecosystem", seeds: "one and three nodes".to_owned(), figures: figures.join("; "), failure })
}

fn connect(scenarios: &[String], only: Option<&str>, seed: Option<u64>) -> Result<Finding> {
    packages::ensure(&[packages::CLIENTS, &[packages::POSTGRES]].concat())?;
    programs::ensure(&[BROKER, CONNECT])?;
    java::archive_classes(Jars::Kafka)?;
    let seed = seed.unwrap_or_else(now);
    let mut command = cargo(&["test", "--package", "ottla-test-connect", "--test", "scenarios", "--"]);
    command.args(["--ignored", "--nocapture"]).envs(only.map(|broker| ("OTTLA_CONNECT_BROKER", broker)));
    command.env("OTTLA_CONNECT_SCENARIOS", scenarios.join(",")).env("OTTLA_CONNECT_SEED", seed.to_string());
    let is_row = |line: &str| line.starts_with('|');
    let (lines, failure) = listen(&mut command, "connect", &format!("Connect and mirrors of seed {seed}"), |line| {
        is_row(line) || line.contains(" scenarios passed with ") || line.starts_with("database with Ottla")
    })?;
    let (table, figures): (Vec<String>, Vec<String>) = lines.into_iter().partition(|line| is_row(line));
    println!("{}\n", table.join("\n"));
    let selection = if scenarios.is_empty() { String::new() } else { format!(", only {}", scenarios.join(" ")) };
    Ok(Finding { name: "connect", seeds: format!("{seed}{selection}"), figures: figures.join("; "), failure })
}

fn monitoring() -> Result<Finding> {
    packages::unpack_prometheus()?;
    let mut command = ignored_tests("ottla-test-monitoring", "--lib")?;
    let (figures, failure) =
        listen(&mut command, "monitoring", "dashboards and alerts", |line| line.contains(" alerts fired"))?;
    Ok(Finding { name: "monitoring", seeds: "both spellings".to_owned(), figures: figures.join(", "), failure })
}

fn connect_demo() -> Finding {
    let (figures, failure) = match demo::connect::run() {
        Ok(figures) => (figures, None),
        Err(error) => (String::new(), Some(format!("{error:#}"))),
    };
    Finding { name: "connect-demo", seeds: "one example".to_owned(), figures, failure }
}

fn strimzi(is_older: bool) -> Result<Finding> {
    let (name, test) = if is_older { ("strimzi --older", "older_releases") } else { ("strimzi", "recent_releases") };
    let mut command = ignored_tests("ottla-test-end-to-end", "--test strimzi")?;
    let (figures, failure) =
        listen(command.arg(test), "strimzi", "adoptions and returns", |line| line.contains("records arrived"))?;
    Ok(Finding { name, seeds: "three round trips each".to_owned(), figures: figures.join("; "), failure })
}

/// Runs a command. Returns the output lines that are figures, and its failure, if any.
fn listen(
    command: &mut Command,
    name: &str,
    what: &str,
    is_figure: impl Fn(&str) -> bool,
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

fn ensure_subcommand(name: &str, version: &str) -> Result<()> {
    if program::output(Command::new("cargo").args([name, "--version"])).is_ok() {
        return Ok(());
    }
    let log = log_file(&format!("install-cargo-{name}"))?;
    let mut step = progress::step(format!("install cargo-{name}, logged in {}", log.display()));
    let mut install = Command::new("cargo");
    install.args(["install", "--locked", &format!("cargo-{name}@{version}")]);
    program::run_logged(&mut install, &log, |line| step.note(line))?;
    step.done();
    Ok(())
}

/// Returns the current commit, marked if the broker's sources have uncommitted changes.
fn commit() -> Result<String> {
    let git = |arguments: &[&str]| program::output(Command::new("git").args(arguments).current_dir(place::checkout()));
    let commit = git(&["rev-parse", "--short", "HEAD"])?.trim().to_owned();
    let changed = git(&["status", "--porcelain", "--untracked-files=no", "--", "broker", "lib"])?;
    Ok(if changed.is_empty() { commit } else { format!("{commit} and changes") })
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
