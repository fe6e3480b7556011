//! `cargo xtask long fire`: the long tests of `tests/end-to-end/tests/fire`, on the slow variant of Kubernetes.

use anyhow::Result;

use super::hostile::results;
use super::{Finding, cargo, now};
use crate::kubernetes::variant::{self, Variant};
use crate::{build, packages};

/// The arguments of `fire`.
#[derive(clap::Args)]
pub(super) struct Arguments {
    /// Begin no round after this many minutes.
    #[arg(long, default_value_t = 60)]
    minutes: u64,
    /// The seed of the faults and changes. By default, one that no earlier run has used.
    #[arg(long)]
    seed: Option<u64>,
}

pub(super) fn run(Arguments { minutes, seed }: &Arguments) -> Result<Finding> {
    packages::ensure(packages::CLIENTS)?;
    let seed = seed.unwrap_or_else(now);
    let mut command = cargo(&["test", "--package", "ottla-test-end-to-end", "--test", "fire", "--"]);
    command.args(["long_", "--ignored", "--nocapture", "--test-threads=1"]);
    command.env("OTTLA_FIRE_MINUTES", minutes.to_string()).env("OTTLA_FIRE_SEED", seed.to_string());
    command.env(variant::VARIABLE, Variant { slow: true, ..Variant::wanted()? }.words().join(","));
    let ran = results(&mut command, "fire");
    // The other tests would replace the slow cluster, and then leave theirs running.
    crate::kubernetes::down()?;
    let (figures, failure) = ran?;
    let profile = std::env::var_os(build::PROGRAMS).map_or_else(build::profile, |_| "test".to_owned());
    let seeds = format!("{seed}, {minutes} min, slow, profile {profile}");
    Ok(Finding { name: "fire", seeds, figures: figures.join("; "), failure })
}
