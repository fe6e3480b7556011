//! `ottla down`: stops the clusters of a folder, and optionally deletes the data that their manifests allow to be
//! deleted.

use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result};
use clap::Args;
use ottla_local::{Folder, folder};
use rustix::process::{Pid, Signal, kill_process};

use crate::clusters;
use crate::print::print_line;

/// How often to check whether the supervisor has exited.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Options of `ottla down`.
#[derive(Debug, Args)]
pub(crate) struct Arguments {
    /// Also delete the clusters, their ephemeral volumes, and volumes with `deleteClaim: true`.
    #[arg(long)]
    delete: bool,
}

/// Stops the clusters of a folder.
///
/// # Errors
/// If the supervisor cannot be signalled, or the data cannot be deleted.
pub(crate) fn run(state: &Path, arguments: &Arguments) -> Result<()> {
    match clusters::process(state)? {
        None => print_line("nothing runs"),
        Some(process) => {
            let pid = Pid::from_raw(process).context("the lock names no process")?;
            kill_process(pid, Signal::TERM).with_context(|| format!("tell process {process} to end"))?;
            while clusters::process(state)?.is_some() {
                std::thread::sleep(POLL_INTERVAL);
            }
            print_line("everything has ended");
        }
    }
    if arguments.delete && state.exists() {
        let kept = folder::delete(&Folder::open(state)?)?;
        if kept.is_empty() {
            print_line("everything is deleted");
        } else {
            print_line(&format!(
                "deleted, but for volumes without `deleteClaim: true`: {}\nto delete them too, remove the folder {}",
                kept.join(", "),
                state.display()
            ));
        }
    }
    Ok(())
}
