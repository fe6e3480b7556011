//! Repeats a step in the background of a test.

use std::path::PathBuf;
use std::process::Command;
use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use anyhow::Result;
use ottla_harness::process::Process;

/// A thread that runs until this is dropped.
#[derive(Debug)]
pub struct Repeater {
    stop: Sender<()>,
    thread: Option<JoinHandle<()>>,
}

impl Repeater {
    /// Runs `step` after each interval. An error is printed, and does not stop the thread.
    pub fn start(interval: Duration, mut step: impl FnMut() -> Result<()> + Send + 'static) -> Repeater {
        let (stop, stopped) = mpsc::channel();
        let thread = thread::spawn(move || {
            while stopped.recv_timeout(interval) == Err(RecvTimeoutError::Timeout) {
                if let Err(error) = step() {
                    eprintln!("{error:#}");
                }
            }
        });
        Repeater { stop, thread: Some(thread) }
    }

    /// Starts a program, and starts it again whenever it has exited.
    ///
    /// # Errors
    /// When the first start fails.
    pub fn restarting(name: &'static str, mut command: Command, log: PathBuf) -> Result<Repeater> {
        let mut process = Process::start(name, &mut command, &log)?;
        Ok(Repeater::start(Duration::from_millis(500), move || {
            if process.ended()?.is_some() {
                eprintln!("restarting {name} after: {}", process.output().lines().last().unwrap_or_default());
                process = Process::start(name, &mut command, &log)?;
            }
            Ok(())
        }))
    }
}

impl Drop for Repeater {
    fn drop(&mut self) {
        let _ = self.stop.send(());
        let _ = self.thread.take().map(JoinHandle::join);
    }
}
