//! `cargo xtask long adoption`: the long tests of `tests/cluster/tests/adoption`.

use std::process::Command;

use anyhow::{Result, ensure};
use ottla_harness::java::{self, Jars};

use super::programs::{self, BROKER};
use super::{Finding, cargo, listen_unchecked};
use crate::packages;

/// The round trips of each cluster in a full run.
pub(super) const TRIPS: u32 = 3;

/// Prepares the two newest releases of Apache Kafka, and returns the command for the ignored tests whose names contain
/// `filter`. Tests of older releases fetch their own jars.
///
/// # Errors
/// When Java or the jars cannot be installed.
pub fn tests(filter: &str) -> Result<Command> {
    packages::ensure(packages::CLIENTS)?;
    java::archive_classes(Jars::Kafka)?;
    java::archive_classes(Jars::Tools)?;
    let mut command = cargo(&["test", "--package", "ottla-test-cluster", "--test", "adoption", "--", filter]);
    // Without `--quiet`, a test's name would precede its first line.
    command.args(["--ignored", "--nocapture", "--quiet", "--test-threads=1"]);
    Ok(command)
}

pub(super) fn run(only: &str, trips: u32) -> Result<Finding> {
    programs::ensure(&[BROKER])?;
    let mut command = tests(&format!("long_{only}"))?;
    command.env("OTTLA_ADOPTION_TRIPS", trips.to_string());
    let (figures, failure) =
        listen_unchecked(&mut command, "adoption", "Apache Kafka becomes Ottla and returns", |line| {
            line.starts_with("Kafka ")
        })?;
    ensure!(failure.is_some() || !figures.is_empty(), "no cluster's name starts with {only}; try 4_4_combined");
    Ok(Finding::new("adoption", format!("{trips} round trips"), figures.join("; "), failure)
        .shortened_if(!only.is_empty() || trips < TRIPS))
}
