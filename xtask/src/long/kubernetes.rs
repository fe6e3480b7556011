//! `cargo xtask long kubernetes` and `roll`: tests on a variant of the local Kubernetes, which is taken down afterwards.
//!
//! Both compile and start the tests as `cargo xtask test` does, so they compile nothing after it.

use std::process::Command;

use anyhow::{Result, ensure};

use super::hostile::results;
use super::programs::ignored_tests;
use super::{Finding, count, listen, listen_unchecked};
use crate::kubernetes::variant::{self, Variant};
use crate::test::binaries::{self, Binary};
use crate::test::job::Job;
use crate::{build, kubernetes, packages};

const API_SERVER: &str = "ottla-test-kubernetes";
const END_TO_END: &str = "ottla-test-end-to-end";

/// The tests that need features which the oldest Kubernetes lacks: mutating admission policies, and image volumes. The
/// stand-in for Strimzi mounts Kafka's jars from an image.
const TOO_NEW: [&str; 3] =
    ["admission::", "a_worker_runs_a_connector_with_plugins_from_an_image", "a_strimzi_cluster_is_adopted"];

/// The arguments of `kubernetes`.
#[derive(clap::Args)]
pub(super) struct Arguments {
    #[command(flatten)]
    variant: Variant,
    /// Only these parts.
    #[arg(long, value_delimiter = ',', value_parser = ["api-server", "demo", "end-to-end"])]
    only: Vec<String>,
    /// Only the tests whose names contain one of these texts, and no demo.
    names: Vec<String>,
}

/// The results of the steps so far.
#[derive(Default)]
struct Tally {
    passed: usize,
    failed: usize,
    failures: Vec<String>,
}

pub(super) fn tests(Arguments { variant, only, names }: &Arguments) -> Result<Finding> {
    let is_chosen = |part: &str| only.is_empty() || only.iter().any(|chosen| chosen == part);
    let (with_api_server, end_to_end): (Vec<_>, Vec<_>) = compile()?.partition(|binary| binary.package == API_SERVER);
    let mut tally = Tally::default();
    let mut test = |binary: Binary| {
        // The end-to-end tests mostly wait for pods.
        let threads = (binary.package == END_TO_END).then_some("--test-threads=4");
        let job = Job::test(binary);
        let mut command = on(*variant, &job)?;
        command.args(threads).args(names);
        command.args(TOO_NEW.iter().filter(|_| variant.oldest).flat_map(|name| ["--skip", name]));
        tally.run(&job.name, &mut command)
    };
    if is_chosen("api-server") {
        let ran = start(*variant, &["--control-plane-only"])
            .and_then(|()| with_api_server.into_iter().try_for_each(&mut test));
        ran.and(kubernetes::control_plane_down())?;
    }
    let has_demo = is_chosen("demo") && names.is_empty();
    if has_demo || is_chosen("end-to-end") {
        let mut binaries = end_to_end.into_iter().filter(|_| is_chosen("end-to-end"));
        let ran = start_with_nodes(*variant).and_then(|()| binaries.try_for_each(&mut test));
        let ran = ran.and_then(|()| if has_demo { tally.run_demo(*variant) } else { Ok(()) });
        ran.and(kubernetes::down())?;
    }
    let Tally { passed, failed, failures } = tally;
    ensure!(0 < passed || !failures.is_empty(), "no test has a name that contains one of {names:?}");
    let name = variant.words().iter().fold("kubernetes".to_owned(), |name, word| name + " --" + word);
    let selection = [only.as_slice(), names].concat().join(" ");
    let selection = if selection.is_empty() { selection } else { format!(", only {selection}") };
    Ok(Finding::new(
        name.leak(),
        format!("version {}{selection}", variant.kubernetes().version()),
        format!("{passed} tests passed, {failed} failed"),
        (!failures.is_empty()).then(|| failures.join("\n")),
    )
    .shortened_if(!selection.is_empty()))
}

pub(super) fn roll() -> Result<Finding> {
    let variant = Variant { slow: true, ..Variant::wanted()? };
    packages::ensure(&[packages::CLIENTS, packages::CONNECT_IMAGE].concat())?;
    let mut command = ignored_tests(END_TO_END, "--test fire")?;
    command.arg("roll::").env(variant::VARIABLE, variant.words().join(","));
    let ran = start_with_nodes(variant).and_then(|()| results(&mut command, "roll"));
    kubernetes::down()?;
    let (figures, failure) = ran?;
    let profile = std::env::var(build::PROFILE).unwrap_or_else(|_| "test".to_owned());
    let seeds = format!("{}, profile {profile}", variant.words().join(", "));
    Ok(Finding::new("roll", seeds, figures.join("; "), failure))
}

impl Tally {
    fn run(&mut self, name: &str, command: &mut Command) -> Result<()> {
        let words: Vec<&str> = name.split([' ', '-']).filter(|word| !word.is_empty()).collect();
        let (lines, failure) =
            listen_unchecked(command, &words.join("-"), name, |line| line.starts_with("test result: "))?;
        self.passed += lines.iter().map(|line| count(line, "passed;")).sum::<usize>();
        // A binary that is killed prints no result.
        let failed: usize = lines.iter().map(|line| count(line, "failed;")).sum();
        self.failed += failed.max(usize::from(failure.is_some()));
        self.failures.extend(failure);
        Ok(())
    }

    /// Runs the demo, which counts as one test.
    fn run_demo(&mut self, variant: Variant) -> Result<()> {
        let (_, failure) = listen(&mut on(variant, &Job::xtask(&["demo"]))?, "demo", "the demo", |_| false)?;
        self.passed += usize::from(failure.is_none());
        self.failed += usize::from(failure.is_some());
        self.failures.extend(failure);
        Ok(())
    }
}

/// Compiles the workspace, and returns the test binaries that use Kubernetes.
fn compile() -> Result<impl Iterator<Item = Binary>> {
    packages::ensure(&[packages::CLIENTS, packages::CONNECT_IMAGE].concat())?;
    let binaries = binaries::compile(&["--workspace"])?;
    Ok(binaries.into_iter().filter(|binary| [API_SERVER, END_TO_END].contains(&binary.package.as_str())))
}

/// Builds the images and starts the cluster, so that neither counts against the time limit of a test binary.
pub(super) fn start_with_nodes(variant: Variant) -> Result<()> {
    step(&mut Job::xtask(&["images"]).command()?, "images", "build the images")?;
    start(variant, &["--nodes", "3"])
}

fn start(variant: Variant, options: &[&str]) -> Result<()> {
    step(on(variant, &Job::xtask(&["kubernetes", "up"]))?.args(options), "kubernetes-up", "start Kubernetes")
}

/// Runs a command without which the run cannot go on.
fn step(command: &mut Command, name: &str, what: &str) -> Result<()> {
    let (_, failure) = listen(command, name, what, |_| false)?;
    failure.map_or(Ok(()), |failure| Err(anyhow::Error::msg(failure)))
}

fn on(variant: Variant, job: &Job) -> Result<Command> {
    let mut command = job.command()?;
    command.env(variant::VARIABLE, variant.words().join(","));
    Ok(command)
}
