//! Repeats a step in the background of a test.

use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use anyhow::Result;

/// A thread that runs until this is dropped.
#[derive(Debug)]
pub(crate) struct Repeater {
    stop: Sender<()>,
    thread: Option<JoinHandle<()>>,
}

impl Repeater {
    /// Runs `step` after each interval. An error is printed, and does not stop the thread.
    pub(crate) fn start(interval: Duration, mut step: impl FnMut() -> Result<()> + Send + 'static) -> Repeater {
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
}

impl Drop for Repeater {
    fn drop(&mut self) {
        let _ = self.stop.send(());
        let _ = self.thread.take().map(JoinHandle::join);
    }
}
