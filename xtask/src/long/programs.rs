//! Builds the programs that the tests of a long run start.

use anyhow::Result;

use super::cargo;
use crate::{program, progress};

/// One of Ottla's binaries.
#[derive(Clone, Copy)]
pub(super) struct Program {
    package: &'static str,
    /// The environment variable that names a prebuilt binary.
    variable: &'static str,
}

pub(super) const BROKER: Program = Program { package: "ottla-server", variable: "OTTLA_BROKER" };
pub(super) const OPERATOR: Program = Program { package: "ottla-operator", variable: "OTTLA_OPERATOR" };
pub(super) const CONNECT: Program = Program { package: "ottla-connect", variable: "OTTLA_CONNECT" };
pub(super) const BRIDGE: Program = Program { package: "ottla-bridge", variable: "OTTLA_BRIDGE" };
pub(super) const CLI: Program = Program { package: "ottla-cli", variable: "OTTLA" };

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
