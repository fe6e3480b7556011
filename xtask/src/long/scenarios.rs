//! The long runs that play one test suite with real processes, in its full size.

use anyhow::Result;
use ottla_harness::java::{self, Jars};

use super::programs::{self, BROKER, CONNECT, ignored_tests};
use super::{Finding, cargo, listen, now};
use crate::{demo, packages};

/// The length of a full run of `cluster`.
pub(super) const CLUSTER_MINUTES: u64 = 30;

pub(super) fn keycloak() -> Result<Finding> {
    packages::ensure(packages::KEYCLOAK)?;
    let mut command = cargo(&["test", "--package", "ottla-external", "--test", "services", "keycloak::"]);
    command.args(["--", "--ignored", "--nocapture"]);
    let (figures, failure) = listen(&mut command, "keycloak", "a real Keycloak", |line| line.starts_with("Keycloak "))?;
    Ok(Finding::new("keycloak", "one realm".to_owned(), figures.join(", "), failure))
}

pub(super) fn stores() -> Result<Finding> {
    packages::ensure(packages::CLIENTS)?;
    let mut command = ignored_tests("ottla-test-cluster", "--test tiered")?;
    command.arg("clouds::");
    let (figures, failure) = listen(&mut command, "stores", "object stores", |line| line.starts_with("test result"))?;
    Ok(Finding::new("stores", "two stores".to_owned(), figures.join(", "), failure))
}

pub(super) fn cluster(minutes: u64, seed: Option<u64>) -> Result<Finding> {
    let seed = seed.unwrap_or_else(now);
    let mut command = programs::tests("ottla-test-cluster", "--test combined")?;
    command.env("OTTLA_CLUSTER_MINUTES", minutes.to_string()).env("OTTLA_CLUSTER_SEED", seed.to_string());
    // The test prints a line for each fault and a summary. After a failure, the last line shows how far it got.
    let (figures, failure) =
        listen(&mut command, "cluster", &format!("a cluster in trouble of seed {seed}"), |line| {
            line.contains("over after")
        })?;
    let last = figures.last().cloned().unwrap_or_default();
    Ok(Finding::new("cluster", format!("{seed}, {minutes} min"), last, failure).shortened_if(minutes < CLUSTER_MINUTES))
}

pub(super) fn ecosystem() -> Result<Finding> {
    packages::ensure(packages::CLIENTS)?;
    programs::ensure(&[BROKER])?;
    let mut command = cargo(&["test", "--package", "ottla-test-cluster", "--test", "exactly_once"]);
    command.args(["--test", "streams_smoke", "--", "--ignored", "--nocapture"]);
    let (figures, failure) =
        listen(&mut command, "ecosystem", "Flink, Spark, Streams and rust-rdkafka", |line| line.contains(" copied "))?;
    Ok(Finding::new("ecosystem", "one and three nodes".to_owned(), figures.join("; "), failure))
}

pub(super) fn connect(scenarios: &[String], only: Option<&str>, seed: Option<u64>) -> Result<Finding> {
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
    Ok(Finding::new("connect", format!("{seed}{selection}"), figures.join("; "), failure)
        .shortened_if(!scenarios.is_empty() || only.is_some()))
}

pub(super) fn monitoring() -> Result<Finding> {
    packages::unpack_prometheus()?;
    let mut command = ignored_tests("ottla-test-monitoring", "--lib")?;
    let (figures, failure) =
        listen(&mut command, "monitoring", "dashboards and alerts", |line| line.contains(" alerts fired"))?;
    Ok(Finding::new("monitoring", "both spellings".to_owned(), figures.join(", "), failure))
}

pub(super) fn connect_demo() -> Finding {
    let (figures, failure) = match demo::connect::run() {
        Ok(figures) => (figures, None),
        Err(error) => (String::new(), Some(format!("{error:#}"))),
    };
    Finding::new("connect-demo", "one example".to_owned(), figures, failure)
}

pub(super) fn strimzi(is_older: bool) -> Result<Finding> {
    let (name, test) = if is_older { ("strimzi --older", "older_releases") } else { ("strimzi", "recent_releases") };
    let mut command = ignored_tests("ottla-test-end-to-end", "--test strimzi")?;
    let (figures, failure) =
        listen(command.args([test, "--test-threads=1"]), "strimzi", "adoptions and returns", |line| {
            line.contains("records arrived")
        })?;
    Ok(Finding::new(name, "three round trips each".to_owned(), figures.join("; "), failure))
}
