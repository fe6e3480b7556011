//! `cargo xtask long --stale`: lists the runs that lack a fresh, full pass, and repeats them within a given time.

use std::cmp::Reverse;
use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};

use super::evidence::{Checkout, Status};
use super::results::Verdict;
use super::steps::Run;

/// The options of `cargo xtask long` without the name of a run.
#[derive(clap::Args)]
pub(super) struct Options {
    /// List the runs that have not passed in full since their code changed, oldest first.
    #[arg(long)]
    stale: bool,
    /// With --stale: repeat the runs whose estimated durations fit into this many minutes.
    #[arg(long, requires = "stale")]
    minutes: Option<u64>,
    /// With --stale: only the runs that a release needs.
    #[arg(long, requires = "stale")]
    release: bool,
}

pub(super) fn run(options: &Options) -> Result<()> {
    let checkout = Checkout::observe()?;
    let mut stale = checkout.statuses()?;
    stale.retain(|status| !status.is_fresh_pass() && (!options.release || status.run.guards_release));
    stale.sort_by_key(|status| Reverse(status.age.unwrap_or(u64::MAX)));
    list(&stale);
    let Some(minutes) = options.minutes else { return Ok(()) };
    ensure!(
        !stale.iter().any(|status| checkout.has_uncommitted_changes(status.run)),
        "runs of uncommitted code are not recorded; commit these files first: {}",
        checkout.uncommitted.join(", ")
    );
    let xtask = std::env::current_exe().context("find xtask's own file")?;
    repeat(&stale, Duration::from_secs(minutes.saturating_mul(60)), |run| {
        println!("\n$ cargo xtask {}", run.arguments().join(" "));
        let began = Instant::now();
        let exit = Command::new(&xtask).args(run.arguments()).status().context("start xtask")?;
        Ok((exit.success(), began.elapsed()))
    })
}

fn list(stale: &[Status]) {
    if stale.is_empty() {
        println!("No run is stale.");
        return;
    }
    println!("{:28}{:9}{:>7}  LATEST RESULT", "RUN", "RELEASE", "MINUTES");
    for status in stale {
        let release = if status.run.guards_release { "needed" } else { "" };
        println!("{:28}{release:9}{:>7}  {status}", status.run.name, status.run.minutes);
    }
}

/// Performs each run that fits into the remaining time. `perform` returns whether the run passed, and its duration.
///
/// A run that exceeds its estimate is not killed, because it would leave its servers behind.
fn repeat(
    stale: &[Status],
    mut remaining: Duration,
    mut perform: impl FnMut(&Run) -> Result<(bool, Duration)>,
) -> Result<()> {
    let mut failed = Vec::new();
    let mut skipped = Vec::new();
    for Status { run, verdict, .. } in stale {
        if *verdict == Verdict::Failed {
            // With other seeds the run might pass, which would erase a failure that nobody has fixed.
            failed.push(run.name);
        } else if run.minutes * 60 <= remaining.as_secs() {
            let (has_passed, took) = perform(run)?;
            remaining = remaining.saturating_sub(took);
            failed.extend((!has_passed).then_some(run.name));
        } else {
            skipped.push(run.name);
        }
    }
    if !skipped.is_empty() {
        println!("\nSkipped, because they need more time: {}", skipped.join(", "));
    }
    ensure!(failed.is_empty(), "these runs have failed; fix them, or repeat them by name: {}", failed.join(", "));
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::long::catalogue::USUAL;

    #[test]
    fn repeating_continues_after_a_failure_and_skips_runs_that_do_not_fit() {
        let stale = [
            ("unfixed", 1, true),
            ("failing", 10, false),
            ("long", 11, false),
            ("short", 10, false),
            ("late", 1, false),
        ]
        .map(|(name, minutes, has_failed)| {
            let run = Box::leak(Box::new(Run { name, minutes, ..USUAL }));
            let verdict = if has_failed { Verdict::Failed } else { Verdict::Passed };
            Status { run, verdict, age: Some(1), is_fresh: false }
        });
        let mut performed = Vec::new();
        let result = repeat(&stale, Duration::from_mins(20), |run| {
            performed.push(run.name);
            Ok((run.name != "failing", Duration::from_mins(10)))
        });
        assert_eq!(performed, ["failing", "short"]);
        assert!(result.unwrap_err().to_string().ends_with(": unfixed, failing"));
    }
}
