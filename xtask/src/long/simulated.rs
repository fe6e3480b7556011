//! The long runs that start no server: the simulator, and the exhaustive checks of the log, the quorum and the plan.

use std::fmt::Write as _;
use std::process::Command;
use std::time::Instant;

use anyhow::Result;

use super::{Finding, cargo, count, listen, log_file, now, programs};
use crate::{place, program, progress};

/// The length of a full simulation.
const MINUTES: u64 = 30;

/// The number of clusters in a full run of `simulation --mixed`.
const MIXED_CLUSTERS: u64 = 10_000;

/// The number of scripts in a full run of `log-crashes`.
pub(super) const LOG_SCRIPTS: u64 = 300;

pub(super) fn simulation(
    minutes: Option<u64>,
    seeds: Option<u64>,
    from: Option<u64>,
    (name, option): (&'static str, Option<&str>),
) -> Result<Finding> {
    let minutes = minutes.unwrap_or(MINUTES);
    let step = progress::step("build the simulation");
    let mut build = cargo(&["build", "--quiet", "--profile", "simulation", "--package", "ottla-simulation"]);
    program::run(&mut build)?;
    step.done();
    // The current time, shifted so that runs that start at different times share no seeds, however fast they are.
    let from = from.unwrap_or(now() << 16);
    let to = from.saturating_add(seeds.unwrap_or(u64::from(u32::MAX)));
    let mut command = Command::new("nice");
    command.args(["-n", "10"]).arg(place::target().join("simulation").join("ottla-simulation"));
    command.arg("--keep-going").args(["--seeds", &format!("{from}..{to}")]);
    command.args(option);
    if seeds.is_none() {
        command.args(["--minutes", &minutes.to_string()]);
    }
    let log = log_file("simulation")?;
    let (mut last, mut failures) = (String::new(), String::new());
    let mut step = progress::step(format!("worlds from seed {from} on, logged in {}", log.display()));
    let began = Instant::now();
    let ran = program::run_logged(&mut command, &log, |line| {
        if line.starts_with("broken: ") || line.starts_with("again with: ") {
            let _ = writeln!(failures, "{line}"); // writing to a string cannot fail
        }
        line.clone_into(&mut last);
        step.note(line);
    });
    step.done();
    let minutes = if seeds.is_some() { began.elapsed().as_secs() / 60 } else { minutes };
    let failure = match (ran, failures.is_empty()) {
        (Ok(()), _) => None,
        (Err(_), false) => Some(failures),
        (Err(error), true) => Some(format!("{error:#}")),
    };
    Ok(Finding::new(name, format!("from {from}"), last, failure).shortened_if(minutes < MINUTES))
}

pub(super) fn mixed(minutes: Option<u64>, seeds: Option<u64>, from: Option<u64>) -> Result<Finding> {
    let seeds = seeds.or(minutes.is_none().then_some(MIXED_CLUSTERS));
    let finding = simulation(minutes, seeds, from, ("simulation --mixed", Some("--mixed")))?;
    Ok(Finding { is_shortened: (count(&finding.figures, "clusters kept") as u64) < MIXED_CLUSTERS, ..finding })
}

pub(super) fn log_crashes(seeds: u64, from: u64) -> Result<Finding> {
    let range = format!("{from}..{}", from + seeds);
    let mut command = programs::tests("ottla-simulation", "--test log")?;
    command.arg("--include-ignored").env("OTTLA_CRASH_SEEDS", &range);
    let (figures, failure) =
        listen(&mut command, "log-crashes", &format!("logs of scripts {range}"), |line| line.contains(" images "))?;
    Ok(Finding::new("log-crashes", range, figures.join(", "), failure).shortened_if(seeds < LOG_SCRIPTS))
}

pub(super) fn quorum() -> Result<Finding> {
    let mut command =
        cargo(&["test", "--profile=simulation", "--package", "ottla-quorum", "--lib", "more_of_everything"]);
    command.args(["--", "--ignored", "--nocapture"]);
    let (figures, failure) =
        listen(&mut command, "quorum", "a quorum in every order", |line| line.contains(" states"))?;
    Ok(Finding::new("quorum", "every order".to_owned(), figures.join(", "), failure))
}

pub(super) fn odd_values() -> Result<Finding> {
    let mut command = cargo(&["test", "--package", "ottla-plan", "--test", "plan", "odd::no_value"]);
    command.env("OTTLA_ALL_ODD_VALUES", "1");
    let (figures, failure) =
        listen(&mut command, "odd-values", "plans with odd values", |line| line.starts_with("test result"))?;
    Ok(Finding::new("odd-values", "every value".to_owned(), figures.join(", "), failure))
}
