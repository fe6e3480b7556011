//! `cargo xtask long overload`: the full version of `tests/cluster/tests/overload`.

use anyhow::{Result, ensure};

use super::{Finding, hostile, programs};
use crate::build;

const LIMITS_MIB: [u64; 2] = [256, 1024];

#[derive(clap::Args)]
pub struct Arguments {
    /// The memory limit of each broker. May be given several times.
    #[arg(long = "limit-mib", default_values_t = LIMITS_MIB)]
    limits_mib: Vec<u64>,
    /// Run Apache Kafka instead. It only has to survive.
    #[arg(long)]
    kafka: bool,
    /// Only the loads whose names contain this text.
    #[arg(long)]
    only: Option<String>,
}

pub(super) fn run(arguments: &Arguments) -> Result<Finding> {
    let mut command = programs::ignored_tests("ottla-test-cluster", "--test overload")?;
    command.env("OTTLA_BROKER", build::broker_to_measure()?);
    command.envs(arguments.kafka.then_some(("OTTLA_KAFKA", "1")));
    command.envs(arguments.only.as_ref().map(|text| ("OTTLA_STAGES", text)));
    let mut results = Vec::new();
    let mut failure = None;
    for limit in &arguments.limits_mib {
        let (lines, failed) =
            hostile::results(command.env("OTTLA_LIMIT_MIB", limit.to_string()), &format!("overload-{limit}"))?;
        results.extend(lines);
        failure = failure.or(failed);
    }
    // An error is not recorded as a failure of ours.
    ensure!(!arguments.kafka || failure.is_none(), "Apache Kafka failed:\n{}", failure.unwrap_or_default());
    let is_shortened = arguments.kafka || arguments.only.is_some() || arguments.limits_mib != LIMITS_MIB;
    Ok(Finding::new("overload", format!("{:?} MiB", arguments.limits_mib), results.join("; "), failure)
        .shortened_if(is_shortened))
}
