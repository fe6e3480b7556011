//! Builds the tests of a long run, and the programs that they start.

use std::process::Command;

use anyhow::{Context, Result};

use super::cargo;
use crate::test::binaries;
use crate::test::job::Job;
use crate::{program, progress};

/// One of Ottla's binaries.
#[derive(Clone, Copy)]
pub(super) struct Program {
    package: &'static str,
    /// The environment variable that names a prebuilt binary.
    variable: &'static str,
}

pub(super) const BROKER: Program = Program { package: "ottla-broker", variable: "OTTLA_BROKER" };
pub(super) const CONNECT: Program = Program { package: "ottla-connect", variable: "OTTLA_CONNECT" };

/// Builds the programs whose variables are not set.
pub(super) fn ensure(programs: &[Program]) -> Result<()> {
    let missing = programs.iter().filter(|program| std::env::var_os(program.variable).is_none());
    let selection: Vec<&str> = missing.flat_map(|program| ["--package", program.package]).collect();
    if selection.is_empty() {
        return Ok(());
    }
    let step = progress::step("build the programs");
    // Building a package's tests builds its program with the features that tests need.
    program::run(cargo(&["test", "--quiet", "--no-run"]).args(selection))?;
    step.done();
    Ok(())
}

/// Returns the command for the ignored tests of one binary.
pub(super) fn ignored_tests(package: &str, target: &str) -> Result<Command> {
    let mut command = tests(package, target)?;
    command.arg("--ignored");
    Ok(command)
}

/// Returns the command for the tests of one binary, such as `--test fire`.
///
/// It compiles the workspace with all programs as `cargo xtask test` does, and so compiles nothing after that. A
/// selection of packages would have other features, and compile the dependencies again.
pub(super) fn tests(package: &str, target: &str) -> Result<Command> {
    let mut binaries = binaries::compile(&["--workspace"])?.into_iter();
    let binary = binaries.find(|binary| binary.package == package && binary.target == target);
    let binary = binary.with_context(|| format!("find the tests {target} of {package}"))?;
    let mut command = Job::test(binary).without_time_limit().command()?;
    command.arg("--nocapture");
    Ok(command)
}
