//! `ottla down`: stops the clusters of a folder, and optionally deletes them and their data.

use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use clap::Args;
use ottla_local::{Folder, folder};
use rustix::process::{Pid, Signal, kill_process};

use crate::clusters;
use crate::print::{print_error, print_line};

/// How often to check whether the supervisor has exited.
const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// The time after which a slow stop is explained.
const SILENCE: Duration = Duration::from_secs(1);

/// Options of `ottla down`.
#[derive(Debug, Args)]
pub(crate) struct Arguments {
    /// Also delete the clusters, their ephemeral volumes, and volumes with `deleteClaim: true`.
    #[arg(long)]
    delete: bool,
    /// With --delete, delete all volumes with their records, whatever `deleteClaim` says.
    #[arg(long, requires = "delete")]
    volumes: bool,
}

/// Stops the clusters of a folder.
///
/// # Errors
/// If the supervisor cannot be signalled, or the data cannot be deleted.
pub(crate) fn run(state: &Path, arguments: &Arguments) -> Result<()> {
    match clusters::process(state)? {
        None => match crate::state::above().filter(|_| arguments.delete && !state.exists()) {
            Some(above) => print_line(&format!("nothing runs here; to delete {0}, add --state {0}", above.display())),
            None => print_line("nothing runs"),
        },
        Some(process) => {
            let pid = Pid::from_raw(process).context("the lock names no process")?;
            kill_process(pid, Signal::TERM).with_context(|| format!("tell process {process} to end"))?;
            let mut explanation = Some(Instant::now() + SILENCE);
            // The process releases its lock before it has freed its memory. One that has ended has no command line.
            let is_there = || std::fs::read(format!("/proc/{process}/cmdline")).is_ok_and(|words| !words.is_empty());
            while clusters::process(state)? == Some(process) || is_there() {
                if explanation.take_if(|due| *due < Instant::now()).is_some() {
                    print_error("  … waiting for the nodes to write their data to disk");
                }
                std::thread::sleep(POLL_INTERVAL);
            }
            print_line("everything has ended");
        }
    }
    if arguments.delete && state.exists() {
        let kept = folder::delete(&Folder::open(state)?, arguments.volumes)?;
        if kept.is_empty() {
            print_line("everything is deleted");
        } else {
            print_line(&format!(
                "deleted, but for volumes without `deleteClaim: true`: {}\n`ottla down --delete --volumes` deletes them too",
                kept.join(", ")
            ));
        }
    }
    Ok(())
}
