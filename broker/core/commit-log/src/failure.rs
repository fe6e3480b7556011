//! The failure state of a log, shared between the log and its flushes.
//!
//! A flush runs outside the log's lock, so it can overlap with another flush or with closing the log. Linux reports a
//! lost write to only one sync of an open file, and the next sync succeeds. Syncs that establish durability are
//! therefore serialized, and later syncs see an earlier failure even if its outcome was dropped.

use std::path::Path;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::{Mutex, MutexGuard};

use crate::files::{FileError, FileOperation, Files};
use crate::layout::SYNC_FAILED;
use crate::past_incarnations;

/// The first unrecoverable failure of a log, and the lock that serializes its syncs.
#[derive(Debug, Default)]
pub(crate) struct Failure {
    first: OnceLock<FileError>,
    /// A sync has failed, perhaps after the first failure.
    has_lost_writes: AtomicBool,
    turn: Mutex<()>,
}

impl Failure {
    pub(crate) fn get(&self) -> Option<&FileError> {
        self.first.get()
    }

    /// Returns the failure as an error, if the log has failed.
    pub(crate) fn check(&self) -> Result<(), FileError> {
        self.get().map_or(Ok(()), |failure| Err(failure.clone()))
    }

    /// Like [`Failure::check`], but passes as long as a successful sync still proves that all writes are durable.
    pub(crate) fn check_syncs(&self) -> Result<(), FileError> {
        if self.has_lost_writes.load(Ordering::SeqCst) { self.check() } else { Ok(()) }
    }

    /// Rejects all further writes. After a failed sync, a marker file warns the next process, which would otherwise
    /// find data in the page cache that never reached the disk, and sync it successfully.
    pub(crate) fn set(&self, error: &FileError, files: &dyn Files, folder: &Path) {
        if error.act == FileOperation::Sync && self.get().is_none() {
            // Best effort: the disk may be unable to create a file, too.
            let _ = files.create(&folder.join(SYNC_FAILED));
            // The page cache can no longer be trusted to hold every write if the broker is killed.
            let _ = folder.parent().map(|directory| past_incarnations::forget(files, directory));
        }
        let _ = self.first.set(error.clone()); // a later failure changes nothing
        self.has_lost_writes.fetch_or(error.act == FileOperation::Sync, Ordering::SeqCst);
    }

    /// Waits until no other flush of the log is running, after which any earlier failure is visible.
    pub(crate) fn turn(&self) -> MutexGuard<'_, ()> {
        self.turn.lock()
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Barrier;

    use super::*;
    use crate::files::FileFault;

    #[test]
    fn a_waiting_sync_sees_an_earlier_failure() {
        let (failure, in_turn) = (Failure::default(), Barrier::new(2));
        let error = FileError::new(FileOperation::Sync, Path::new("/x"), FileFault::Io("lost".to_owned()));
        std::thread::scope(|scope| {
            scope.spawn(|| {
                let _turn = failure.turn();
                in_turn.wait();
                failure.first.set(error.clone()).unwrap();
            });
            in_turn.wait();
            let _turn = failure.turn();
            assert_eq!(failure.check(), Err(error.clone()));
        });
    }
}
