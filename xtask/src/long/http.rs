//! The long runs of the schema registry and the bridge, with programs that others wrote.

use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result};

use super::hostile::results;
use super::programs::{self, BROKER};
use super::{Finding, cargo, now};
use crate::packages;

/// The requests for each operation in a full run of `schemathesis`.
pub(super) const EXAMPLES: u32 = 200;

/// The arguments of `public-suites`. docs/internals/testing.md says how to prepare the checkouts.
#[derive(clap::Args)]
#[command(arg_required_else_help = true)]
pub(super) struct Suites {
    /// A checkout of axonops/axonops-schema-registry.
    #[arg(long)]
    axonops: Option<PathBuf>,
    /// A checkout of Aiven-Open/karapace.
    #[arg(long, requires = "karapace_python")]
    karapace: Option<PathBuf>,
    /// A Python interpreter that has the dependencies of Karapace and of its tests.
    #[arg(long, requires = "karapace")]
    karapace_python: Option<PathBuf>,
    /// The `kafka_bridge_run.sh` of a build of strimzi/strimzi-kafka-bridge.
    #[arg(long)]
    strimzi_bridge: Option<PathBuf>,
}

pub(super) fn public_suites(suites: &Suites) -> Result<Finding> {
    let mut commands = Vec::new();
    if let Some(checkout) = &suites.axonops {
        commands.push(with_path(test("registry", "suites::axonops"), "AXONOPS_CHECKOUT", checkout)?);
    }
    if let (Some(checkout), Some(python)) = (&suites.karapace, &suites.karapace_python) {
        let command = with_path(test("registry", "suites::karapace"), "KARAPACE_CHECKOUT", checkout)?;
        commands.push(with_path(command, "KARAPACE_PYTHON", python)?);
    }
    if let Some(script) = &suites.strimzi_bridge {
        commands.push(with_path(test("bridge", "strimzi::"), "STRIMZI_BRIDGE", script)?);
    }
    let count = commands.len();
    Ok(run("public-suites", format!("{count} suites"), commands)?.shortened_if(count < 3))
}

pub(super) fn takeover(karapace: &Path) -> Result<Finding> {
    run("takeover", "Karapace".to_owned(), vec![with_path(test("registry", "karapace::"), "KARAPACE", karapace)?])
}

pub(super) fn serializers() -> Result<Finding> {
    run("serializers", "five languages".to_owned(), vec![test("registry", "serializers::in_five_languages")])
}

pub(super) fn schemathesis(examples: u32, seed: Option<u64>) -> Result<Finding> {
    let seed = seed.unwrap_or_else(now);
    let commands = ["registry", "bridge"].map(|server| {
        let mut command = test(server, "schemathesis_finds_nothing");
        command.env("OTTLA_EXAMPLES", examples.to_string()).env("OTTLA_SEED", seed.to_string());
        command
    });
    Ok(run("schemathesis", format!("{seed}, {examples} examples"), commands.into())?.shortened_if(examples < EXAMPLES))
}

/// Returns the command for some tests of `registry` or `bridge`.
fn test(server: &str, filter: &str) -> Command {
    let package = format!("ottla-{server}");
    cargo(&["test", "--package", &package, "--test", server, "--", filter, "--include-ignored", "--nocapture"])
}

/// Makes the path absolute, because tests run in the folder of their crate.
fn with_path(mut command: Command, variable: &str, path: &Path) -> Result<Command> {
    command.env(variable, std::path::absolute(path).with_context(|| format!("find {}", path.display()))?);
    Ok(command)
}

fn run(name: &'static str, seeds: String, commands: Vec<Command>) -> Result<Finding> {
    packages::ensure(packages::CLIENTS)?;
    programs::ensure(&[BROKER])?;
    let (mut figures, mut failure) = (Vec::new(), None);
    for (index, mut command) in commands.into_iter().enumerate() {
        let (found, failed) = results(&mut command, &format!("{name}-{}", index + 1))?;
        figures.extend(found);
        failure = failure.or(failed);
    }
    Ok(Finding::new(name, seeds, figures.join("; "), failure))
}
