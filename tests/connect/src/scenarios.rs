//! The list of scenarios, and how a selection of them runs. The numbers up to 8 follow the topics of Kafka's system tests.

mod api;
mod bad_input;
mod database;
mod failures;
mod files;
mod iceberg;
mod loggers;
mod mirroring;
mod offsets;
mod pause;
mod restarts;
mod transforms;

use std::fmt;
use std::ops::Range;
use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};

use crate::{Broker, Size, Testbed, until};

/// A scenario.
#[derive(Clone, Copy, Debug)]
pub struct Scenario {
    /// The name that selects it.
    pub name: &'static str,
    /// The lane. The scenarios of a lane share a testbed and run in order, and lanes may run in parallel.
    pub lane: Lane,
    run: fn(&mut Testbed) -> Result<String>,
}

/// A group of scenarios.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Lane {
    /// The REST API and the plugins.
    Api,
    /// Rolling restarts of workers.
    Restarts,
    /// Mirrors of random histories.
    Mirroring,
    /// From one database to another.
    Database,
}

/// The result of a scenario.
#[derive(Debug)]
pub struct Outcome {
    /// The scenario's name.
    pub name: &'static str,
    /// The brokers that it ran with.
    pub broker: Broker,
    /// How long it took.
    pub took: Duration,
    /// What it showed, or why it failed.
    pub result: Result<String>,
}

/// All scenarios.
pub const ALL: &[Scenario] = &[
    Scenario { name: "1-rest", lane: Lane::Api, run: api::run },
    Scenario { name: "2-failures", lane: Lane::Api, run: failures::run },
    Scenario { name: "3-pause", lane: Lane::Api, run: pause::run },
    Scenario { name: "4-files", lane: Lane::Api, run: files::run },
    Scenario { name: "7-loggers", lane: Lane::Api, run: loggers::run },
    Scenario { name: "7-transforms", lane: Lane::Api, run: transforms::run },
    Scenario { name: "8-offsets", lane: Lane::Api, run: offsets::run },
    Scenario { name: "bad-input", lane: Lane::Api, run: bad_input::run },
    Scenario { name: "5-restarts", lane: Lane::Restarts, run: restarts::at_least_once },
    Scenario { name: "6-exactly-once", lane: Lane::Restarts, run: restarts::exactly_once },
    Scenario { name: "10-native-mirror", lane: Lane::Mirroring, run: mirroring::native },
    Scenario { name: "10-java-mirror", lane: Lane::Mirroring, run: mirroring::java },
    Scenario { name: "11-swap", lane: Lane::Mirroring, run: mirroring::swap },
    Scenario { name: "database", lane: Lane::Database, run: database::run },
    Scenario { name: "iceberg", lane: Lane::Database, run: iceberg::run },
];

impl Lane {
    /// All lanes.
    pub const ALL: [Lane; 4] = [Lane::Api, Lane::Restarts, Lane::Mirroring, Lane::Database];
}

impl fmt::Display for Outcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} with {}, {} s: ", self.name, self.broker, self.took.as_secs())?;
        match &self.result {
            Ok(summary) => f.write_str(summary),
            Err(error) => write!(f, "FAILED: {error:#}"),
        }
    }
}

/// Returns the scenarios with these names. A number alone selects every scenario with that number.
///
/// # Errors
/// When a name selects nothing.
pub fn select(names: &[&str]) -> Result<Vec<Scenario>> {
    let is_named =
        |scenario: &Scenario, name: &str| scenario.name == name || scenario.name.split('-').next() == Some(name);
    for name in names {
        let known: Vec<&str> = ALL.iter().map(|scenario| scenario.name).collect();
        ensure!(
            ALL.iter().any(|scenario| is_named(scenario, name)),
            "there is no scenario {name}; choose from {known:?}"
        );
    }
    Ok(ALL.iter().copied().filter(|scenario| names.iter().any(|name| is_named(scenario, name))).collect())
}

/// Runs scenarios in order, and calls `report` after each. After a failure, the next one gets a new testbed.
pub fn run(scenarios: &[Scenario], broker: Broker, size: Size, seed: u64, report: impl Fn(&Outcome)) -> Vec<Outcome> {
    let mut shared = None;
    let run_one = |scenario: &Scenario| {
        let began = Instant::now();
        let testbed = shared.take().map_or_else(|| Testbed::start(broker, size, seed), Ok);
        let result = testbed.and_then(|mut testbed| {
            let summary = (scenario.run)(&mut testbed);
            let summary = summary.map_err(|error| anyhow::anyhow!("{error:#}\n{}", testbed.keep_evidence()))?;
            shared = Some(testbed);
            Ok(summary)
        });
        let outcome = Outcome { name: scenario.name, broker, took: began.elapsed(), result };
        report(&outcome);
        outcome
    };
    scenarios.iter().map(run_one).collect()
}

/// Returns distinct values for records and lines.
fn values(numbers: Range<usize>) -> Vec<String> {
    numbers.map(|number| format!("value {number}")).collect()
}

fn file_source(file: &Path, topic: &str) -> Value {
    json!({"connector.class": "org.apache.kafka.connect.file.FileStreamSourceConnector", "file": file, "topic": topic})
}

fn file_sink(topic: &str, file: &Path) -> Value {
    json!({"connector.class": "org.apache.kafka.connect.file.FileStreamSinkConnector", "file": file, "topics": topic})
}

/// Waits until the lines of a file are exactly `expected`.
fn wait_for_lines(file: &Path, expected: &[String]) -> Result<()> {
    until(&format!("{} has the lines {expected:?}", file.display()), || {
        let text = std::fs::read_to_string(file).context("read it")?;
        ensure!(text.lines().eq(expected), "it has {text:?}");
        Ok(())
    })
}
