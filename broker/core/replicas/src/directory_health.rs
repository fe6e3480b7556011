//! Tracks whether a log directory can still be written. All partitions in the directory share this state.
//!
//! After the first permanent error no partition in the directory accepts records, because a disk that lost one write
//! cannot be trusted with others. Existing records stay readable until the controller moves the leaderships. A full
//! disk is not a permanent error: writes fail only until there is space. A directory that could not be opened at
//! startup is offline until the next start.

use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};

use ottla_commit_log::{FileError, FileOperation};
use ottla_vocabulary::Offset;
use ottla_waiting::backlog::Backlog;
use ottla_waiting::{Usage, Watched, ranks};

use crate::admission::RefusalLog;

/// The health of one log directory.
#[derive(Debug)]
pub(crate) struct DirectoryHealth {
    path: PathBuf,
    failure: OnceLock<String>,
    /// Wakes its waiters when the directory fails.
    failed: Watched<()>,
    /// The batches that are queued for the disk.
    pub(crate) backlog: Arc<Backlog>,
    /// The same for records from leaders, so that a replica that catches up takes no room from producers.
    pub(crate) fetched_backlog: Arc<Backlog>,
    /// Limits the rate at which failed appends are logged.
    pub(crate) refusals: RefusalLog,
}

impl DirectoryHealth {
    pub(crate) fn new(path: &Path, backlogs: &Arc<Usage>) -> DirectoryHealth {
        DirectoryHealth {
            path: path.to_owned(),
            failure: OnceLock::new(),
            failed: Watched::new(ranks::PUBLISHED_STATE, (), Offset::ZERO),
            backlog: Backlog::new(backlogs),
            fetched_backlog: Backlog::new(backlogs),
            refusals: RefusalLog::default(),
        }
    }

    /// Returns the health of a directory that could not be opened.
    pub(crate) fn unopened(path: &Path, why: String) -> DirectoryHealth {
        let directory = path.display();
        tracing::error!(%directory, "the log directory is offline until the next start, with all its partitions: {why}");
        DirectoryHealth { failure: OnceLock::from(why), ..DirectoryHealth::new(path, &Arc::new(Usage::within(0))) }
    }

    /// Returns why the directory has failed, if it has.
    pub(crate) fn failure(&self) -> Option<&str> {
        self.failure.get().map(String::as_str)
    }

    /// Waits until the directory fails.
    pub(crate) async fn fails(&self) {
        self.failed.until(Offset::ZERO, |(), _| self.failure.get().map(drop)).await;
    }

    /// Records an I/O error, which fails the directory if it is permanent.
    pub(crate) fn on_refusal(&self, error: &FileError) {
        if is_permanent(error) {
            self.fail(error);
        }
    }

    /// Takes the directory offline, unless it already is.
    pub(crate) fn fail(&self, error: &FileError) {
        if self.failure.set(error.to_string()).is_ok() {
            let directory = self.path.display();
            tracing::error!(%directory, "the log directory is offline until the next start, with all its partitions: {error}");
            drop(self.failed.update_and_wake(|()| ()).1);
        }
    }
}

/// Returns whether an error is permanent. A full disk and too many open files are transient, and a failed read does not
/// endanger other writes. A failed sync is always permanent, because the data that it lost does not come back.
fn is_permanent(error: &FileError) -> bool {
    match error.act {
        FileOperation::Sync => true,
        FileOperation::Create
        | FileOperation::Write
        | FileOperation::Truncate
        | FileOperation::Rename
        | FileOperation::Remove => !error.may_be_transient(),
        FileOperation::Open
        | FileOperation::Read
        | FileOperation::Measure
        | FileOperation::List
        | FileOperation::Lock => false,
    }
}

#[cfg(test)]
mod tests {
    use ottla_commit_log::FileFault;

    use super::*;

    #[test]
    fn a_full_disk_is_transient_and_a_failed_sync_is_permanent() {
        let health = DirectoryHealth::new(Path::new("/data"), &Arc::default());
        let error = |act, fault| FileError { act, path: PathBuf::from("/data/a-0/0.log"), fault };
        health.on_refusal(&error(FileOperation::Write, FileFault::Full));
        health.on_refusal(&error(FileOperation::Read, FileFault::Io("broken".to_owned())));
        assert_eq!(health.failure(), None);
        health.on_refusal(&error(FileOperation::Sync, FileFault::Full));
        let first = health.failure().unwrap().to_owned();
        health.on_refusal(&error(FileOperation::Write, FileFault::NotFound));
        assert_eq!(health.failure(), Some(first.as_str()), "the first refusal is told");
    }
}
