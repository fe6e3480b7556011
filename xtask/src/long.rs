//! `cargo xtask long NAME`: checks that take too long for CI. Each is a row of the [`catalogue`], which [`steps`]
//! performs. It replaces its row in docs/internals/runs.md with its commit, its verdict and one figure. That row is
//! [`evidence`] until the code that the run covers changes.

mod catalogue;
mod steps;

mod coverage;
mod evidence;
mod results;
mod stale;

mod architectures;
mod containers;
mod fuzz;
mod install;
pub mod prepare;
mod supply_chain;
pub mod upgrade;

use std::process::{Command, Stdio};
use std::time::{Instant, SystemTime, UNIX_EPOCH};

use anyhow::{Context, Result, bail, ensure};
use clap::builder::{PossibleValue, PossibleValuesParser};

use self::catalogue::{FULL_TESTS, RUNS};
use self::evidence::Checkout;
use self::results::Verdict;
use crate::{build, place};

/// The variables that substitute programs of an unknown commit, or weaken tests. A run with one counts as shortened.
const WEAKENING_VARIABLES: &[&str] = &[
    build::PROGRAMS,
    "OTTLA",
    "OTTLA_BROKER",
    "OTTLA_BRIDGE",
    "OTTLA_CONNECT",
    "OTTLA_CONSOLE",
    "OTTLA_OPERATOR",
    "OTTLA_ACCEPT",
    "OTTLA_CONNECT_SCENARIOS",
    "OTTLA_CONNECT_SMALL",
    "OTTLA_KAFKA",
    "OTTLA_ONLY",
    "OTTLA_STAGES",
    "OTTLA_TEST_AGAINST",
];

/// The arguments of `cargo xtask long`.
#[derive(clap::Args)]
#[command(arg_required_else_help = true)]
pub struct Arguments {
    /// The run. Set the variables in parentheses to change its size; it then counts as shortened.
    #[arg(value_parser = names(), conflicts_with_all = ["stale", "minutes", "release"], required_unless_present = "stale")]
    run: Option<String>,
    /// The seed of a random run. By default, one that no earlier run has used.
    #[arg(long, conflicts_with = "stale")]
    seed: Option<u64>,
    /// Call the run's function in this process, and record nothing.
    #[arg(long, hide = true)]
    function: bool,
    #[command(flatten)]
    stale: stale::Options,
}

/// The result of a run.
struct Finding {
    name: &'static str,
    /// What the run has checked, or after a failure its seed.
    figure: String,
    failure: Option<String>,
    is_shortened: bool,
}

impl Finding {
    fn verdict(&self) -> Verdict {
        match self.failure {
            Some(_) => Verdict::Failed,
            None if self.is_shortened => Verdict::Shortened,
            None => Verdict::Passed,
        }
    }
}

/// Performs a run and records its result, or handles `--stale`.
///
/// # Errors
/// When a run finds a failure, or cannot start.
pub fn run(arguments: &Arguments) -> Result<()> {
    crate::test::shared_target::take_over()?;
    let Some(run) = arguments.run.as_deref().and_then(catalogue::find) else { return stale::run(&arguments.stale) };
    if arguments.function {
        return run.call_function();
    }
    // The shift keeps the ranges of seeds of two simulations apart, however fast they are.
    let new_seed = SystemTime::now().duration_since(UNIX_EPOCH)?.as_secs() << 16;
    track(|| run.perform(arguments.seed.unwrap_or(new_seed)))
}

/// Runs `tests`, and records the row `test --full`. They return whether every ring ran; if not, the run is shortened.
///
/// # Errors
/// When the tests fail, or the row cannot be written.
pub fn track_full_tests(tests: impl FnOnce() -> Result<bool>) -> Result<()> {
    track(|| {
        let began = Instant::now();
        let result = tests();
        Ok(Finding {
            name: FULL_TESTS,
            figure: format!("{} minutes", began.elapsed().as_secs().div_ceil(60)),
            is_shortened: !matches!(result, Ok(true)),
            failure: result.err().map(|error| format!("{error:#}")),
        })
    })
}

/// Checks that `commit` has the evidence that a release needs.
///
/// # Errors
/// When a run of the release set lacks a fresh, full pass, or the clone lacks the history.
pub fn ensure_releasable(commit: &str) -> Result<()> {
    Checkout::observe()?.ensure_releasable(commit)
}

/// Returns the names of the runs, with their descriptions for `--help`.
fn names() -> PossibleValuesParser {
    let runs = RUNS.iter().filter(|run| run.name != FULL_TESTS);
    PossibleValuesParser::new(runs.map(|run| {
        let variables = String::from_iter(run.variables.split_whitespace().map(|variable| format!(", {variable}")));
        let root = if run.needs_root { " as root" } else { "" };
        PossibleValue::new(run.name).help(format!("{} ({} minutes{root}{variables})", run.description, run.minutes))
    }))
}

fn track(run: impl FnOnce() -> Result<Finding>) -> Result<()> {
    // Read before the run, because the checkout may change during it.
    let checkout = Checkout::observe()?;
    if let Some(file) = checkout.uncommitted.first() {
        eprintln!("warning: the run will not be recorded if it covers an uncommitted change, such as that of {file}");
    }
    let mut finding = run()?;
    finding.is_shortened |=
        build::profile() != "release" || WEAKENING_VARIABLES.iter().any(|name| std::env::var_os(name).is_some());
    println!("{}: {}", finding.name, finding.figure);
    let recorded = checkout.record(&finding).map(|message| println!("{message}"));
    match (finding.failure, recorded) {
        (None, recorded) => recorded,
        (Some(failure), Ok(())) => bail!("{} failed:\n{failure}", finding.name),
        (Some(failure), Err(error)) => bail!("{} failed:\n{failure}\nnot recorded: {error:#}", finding.name),
    }
}

/// Runs a command that shares our output, so that a run's function leaves its lines in the run's log.
fn show(command: &mut Command) -> Result<()> {
    let status = command.status().with_context(|| format!("start {command:?}"))?;
    ensure!(status.success(), "{command:?} failed ({status})");
    Ok(())
}

/// Returns one of the variables of a run's row.
fn variable(name: &str) -> Result<String> {
    std::env::var(name).with_context(|| format!("read {name}"))
}

fn cargo(arguments: &[&str]) -> Command {
    let mut command = Command::new(env!("CARGO"));
    command.args(arguments).current_dir(place::checkout()).stdin(Stdio::null());
    command
}
