//! `cargo xtask long fire`: the long tests of `tests/end-to-end/tests/fire`, on the slow variant of Kubernetes.

use anyhow::Result;

use super::hostile::results;
use super::programs::ignored_tests;
use super::{Finding, now};
use crate::kubernetes::variant::{self, Variant};
use crate::{build, packages};

/// The length of a full run.
const MINUTES: u64 = 60;

/// The arguments of `fire`.
#[derive(clap::Args)]
pub(super) struct Arguments {
    /// Begin no round after this many minutes.
    #[arg(long, default_value_t = MINUTES)]
    minutes: u64,
    /// The seed of the faults and changes. By default, one that no earlier run has used.
    #[arg(long)]
    seed: Option<u64>,
}

pub(super) fn run(Arguments { minutes, seed }: &Arguments) -> Result<Finding> {
    packages::ensure(packages::CLIENTS)?;
    let seed = seed.unwrap_or_else(now);
    let mut command = ignored_tests("ottla-test-end-to-end", "--test fire")?;
    command.args(["long_", "--test-threads=1"]);
    let has_test_programs = std::env::var_os(build::PROGRAMS).is_some();
    if !has_test_programs {
        command.env_remove(build::PROGRAMS);
    }
    command.env("OTTLA_FIRE_MINUTES", minutes.to_string()).env("OTTLA_FIRE_SEED", seed.to_string());
    command.env(variant::VARIABLE, Variant { slow: true, ..Variant::wanted()? }.words().join(","));
    let ran = results(&mut command, "fire");
    // The other tests would replace the slow cluster, and then leave theirs running.
    crate::kubernetes::down()?;
    let (figures, failure) = ran?;
    let profile = if has_test_programs { "test".to_owned() } else { build::profile() };
    let seeds = format!("{seed}, {minutes} min, slow, profile {profile}");
    Ok(Finding::new("fire", seeds, figures.join("; "), failure).shortened_if(*minutes < MINUTES))
}
