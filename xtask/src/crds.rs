//! `cargo xtask crds`: regenerates `crds/yaml/` from `crds/schema/`, or with `--check` verifies that it is up to date.
//!
//! The generator is a binary of `ottla-crds`, so that xtask does not depend on Kubernetes libraries.

use std::process::Command;

use anyhow::Result;

use crate::{place, program};

/// The arguments of `cargo xtask crds`.
#[derive(clap::Args)]
pub struct Arguments {
    /// Write nothing; fail if a committed file is stale.
    #[arg(long)]
    pub check: bool,
}

/// Runs the generator over `crds/yaml`.
///
/// # Errors
/// When it does not compile, cannot write, or (with `--check`) finds a stale file.
pub fn run(arguments: &Arguments) -> Result<()> {
    let mut generator = Command::new("cargo");
    generator.args(["run", "--quiet", "--package", "ottla-crds", "--bin", "generate-crds", "--"]);
    if arguments.check {
        generator.arg("--check");
    }
    program::run(generator.arg(place::checkout().join("crds/yaml")).current_dir(place::checkout()))
}
