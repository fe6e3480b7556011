//! The budget of open files. A handle opens its file on first use; when the budget is exhausted, the least recently
//! used file is closed.
//!
//! Recency is approximated by the clock algorithm: it skips handles that were used since its last round and closes the
//! first that was not. Using a file therefore costs one flag and no shared lock.
//!
//! A file with unsynced writes may be closed too. Linux records a writeback error on the file, not on the descriptor,
//! and reports it to the next sync, so closing does not hide a failure.

use std::collections::VecDeque;
use std::io;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Weak};

use parking_lot::Mutex;
use rustix::process::{Resource, getrlimit, setrlimit};

use crate::fault::is_out_of_descriptors;
use crate::handle::{Handle, OpenFile};

/// Log files get a third of the process's descriptors, and connections get the rest: reopening a file takes
/// microseconds, but a client without a descriptor must wait until another one disconnects.
const SHARE: u64 = 3;

/// The budget if the process has no limit. More would not be faster, and each descriptor costs kernel memory.
const BUDGET_MAX: u64 = 1 << 20;

/// The slack for dropped handles in the clock, in addition to one per open file. Each takes memory, but purging them
/// scans all entries. If the budget is never exhausted, nothing else removes them.
const GONE_MAX: usize = 64;

/// All open files of a disk.
#[derive(Debug)]
pub(crate) struct Descriptors {
    budget: usize,
    open: AtomicUsize,
    clock: Mutex<VecDeque<Weak<Handle>>>,
}

impl Descriptors {
    pub(crate) fn new(budget: usize) -> Descriptors {
        Descriptors { budget: budget.max(1), open: AtomicUsize::new(0), clock: Mutex::new(VecDeque::new()) }
    }

    /// Returns the number of open files.
    pub(crate) fn open(&self) -> usize {
        self.open.load(Ordering::Relaxed)
    }

    /// Closes files until one more fits the budget.
    pub(crate) fn make_room(&self) {
        // If all are in use, exceeding the budget is better than failing a request.
        while self.budget <= self.open() && self.close_one() {}
    }

    /// Runs `open`. If the process is out of descriptors despite the budget, closes half of the files and retries once.
    pub(crate) fn open_with_room<T>(&self, open: impl Fn() -> io::Result<T>) -> io::Result<T> {
        match open() {
            Err(error) if is_out_of_descriptors(&error) => {
                let mut remaining = self.open().div_ceil(2);
                while 0 < remaining && self.close_one() {
                    remaining -= 1;
                }
                open()
            }
            opened => opened,
        }
    }

    /// Registers a handle whose file was just opened.
    pub(crate) fn opened(&self, handle: Weak<Handle>) {
        let open = self.open.fetch_add(1, Ordering::Relaxed) + 1;
        let mut clock = self.clock.lock();
        if GONE_MAX + 2 * open < clock.len() {
            clock.retain(|weak| 0 < weak.strong_count());
        }
        clock.push_back(handle);
    }

    /// Records that a file was closed.
    pub(crate) fn closed(&self) {
        self.open.fetch_sub(1, Ordering::Relaxed);
    }

    fn close_one(&self) -> bool {
        // Each handle is skipped at most once, and dropped handles are removed.
        let mut clock = self.clock.lock();
        for _ in 0..clock.len() * 2 {
            let Some(weak) = clock.pop_front() else { return false };
            let Some(handle) = weak.upgrade() else { continue };
            match handle.close_if_unused() {
                Closing::Closed(file) => {
                    drop(clock);
                    self.closed();
                    drop(file); // may take long on a slow disk, so without the lock
                    return true;
                }
                Closing::WasUsed => clock.push_back(weak),
                Closing::WasClosed => {}
            }
        }
        false
    }
}

/// The outcome of an attempt to close a handle's file.
pub(crate) enum Closing {
    Closed(Arc<OpenFile>),
    WasUsed,
    WasClosed,
}

/// Raises the process's soft limit on open files to the hard limit, and returns the limit. Kafka's scripts do this with
/// `ulimit`; a container often starts with a soft limit of 1,024 and a hard limit of a million.
pub fn raise_descriptor_limit() -> u64 {
    let mut limit = getrlimit(Resource::Nofile);
    let before = limit.current;
    limit.current = limit.maximum;
    let now = if setrlimit(Resource::Nofile, limit).is_ok() { limit.maximum } else { before };
    now.unwrap_or(BUDGET_MAX * SHARE)
}

/// Returns the budget for log files in a process with this limit on open files.
pub fn budget_of_process(limit: u64) -> usize {
    usize::try_from((limit / SHARE).clamp(1, BUDGET_MAX)).unwrap_or(usize::MAX)
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;

    #[test]
    fn dropped_handles_are_purged() {
        let folder = tempfile::tempdir().unwrap();
        let descriptors = Arc::new(Descriptors::new(1000));
        let create =
            |name: &str| Handle::new(&folder.path().join(Path::new(name)), &descriptors, None).create().unwrap();
        let _open = ["a", "b", "c"].map(create);
        for _ in 0..10_000 {
            drop(create("d"));
        }
        assert_eq!(descriptors.open(), 3);
        let remembered = descriptors.clock.lock().len();
        assert!(remembered <= GONE_MAX + 2 * 4 + 1, "{remembered} are remembered");
    }
}
