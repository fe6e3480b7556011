//! Space for the small writes that a node needs on a full disk. Without its metadata log it can neither start nor vote, and
//! never learns of the lower retention that would free the disk. Without their indexes, other logs cannot be recovered.
//!
//! An empty, allocated file holds the space. It shrinks in small steps, because producers take whatever is left over.

use std::fs::OpenOptions;
use std::io;
use std::path::{Path, PathBuf};

use ottla_commit_log::layout::{
    LEADER_EPOCHS, OFFSET_INDEX, PRODUCER_SNAPSHOT, REBUILDING, TIME_INDEX, TRANSACTION_INDEX,
};
use ottla_commit_log::{FileError, FileFault};
use parking_lot::Mutex;
use rustix::fs::{FallocateFlags, StatVfs, fallocate, fstatvfs};
use rustix::io::Errno;

/// The name of the reserve file. It is at the top of the log directory, where Apache Kafka ignores it.
const NAME: &str = ".ottla_reserve";
const BYTES_MAX: u64 = 16 << 20;
/// The reserve of a small volume is this fraction of it.
const SHARE: u64 = 32;
/// The number of bytes to release before the first retry. It doubles with each further retry.
const STEP_BYTES: u64 = 4096;
/// The files that the recovery of a log writes.
const REBUILT: [&str; 6] = [LEADER_EPOCHS, OFFSET_INDEX, TIME_INDEX, TRANSACTION_INDEX, PRODUCER_SNAPSHOT, REBUILDING];

/// The reserve of the directory with the metadata log.
#[derive(Debug)]
pub(crate) struct Reserve {
    /// The folder of the metadata log.
    folder: PathBuf,
    /// True while the reserve needs refilling. Hold this lock to resize the file.
    is_depleted: Mutex<bool>,
}

impl Reserve {
    /// Returns a reserve that is allocated after the first write to the folder.
    pub(crate) fn new(folder: PathBuf) -> Reserve {
        Reserve { folder, is_depleted: Mutex::new(true) }
    }

    /// Returns whether a file may use the reserve. An unfinished metadata snapshot could take all of it, and can wait.
    pub(crate) fn covers(&self, path: &Path) -> bool {
        let name = path.as_os_str().to_string_lossy();
        if path.starts_with(&self.folder) {
            return !name.ends_with(".part");
        }
        self.is_beside(path) && REBUILT.iter().any(|end| name.trim_end_matches(".tmp").ends_with(end))
    }

    /// Returns whether a path is in the same log directory as the reserve.
    pub(crate) fn is_beside(&self, path: &Path) -> bool {
        self.folder.parent().is_some_and(|directory| path.starts_with(directory))
    }

    /// Runs a repeatable operation on a file, and releases space until it fits.
    pub(crate) fn spend<T>(&self, path: &Path, operation: impl Fn() -> Result<T, FileError>) -> Result<T, FileError> {
        let mut step = STEP_BYTES;
        loop {
            match operation() {
                Err(error) if error.fault == FileFault::Full && self.release(path, step).unwrap_or(false) => step *= 2,
                result => {
                    // Some file systems cannot allocate space in advance. Those have no reserve.
                    let is_final = |error: io::Error| {
                        matches!(Errno::from_io_error(&error), Some(Errno::OPNOTSUPP | Errno::NOSYS))
                    };
                    let mut is_depleted = self.is_depleted.lock();
                    *is_depleted = *is_depleted && !self.refill().unwrap_or_else(is_final);
                    return result;
                }
            }
        }
    }

    /// Shrinks the reserve, and returns whether it freed any space. Only the metadata log may use the second half.
    fn release(&self, path: &Path, bytes: u64) -> io::Result<bool> {
        let mut is_depleted = self.is_depleted.lock();
        *is_depleted = true;
        let file = OpenOptions::new().write(true).open(self.folder.with_file_name(NAME))?;
        let kept = if path.starts_with(&self.folder) { 0 } else { full_bytes(&fstatvfs(&file)?) / 2 };
        let length = file.metadata()?.len();
        if kept < length {
            file.set_len(length.saturating_sub(bytes).max(kept))?;
            // A journal may withhold the blocks until it is committed.
            file.sync_all()?;
        }
        Ok(kept < length)
    }

    /// Allocates the whole reserve if the disk has plenty of room, and returns whether it did.
    fn refill(&self) -> io::Result<bool> {
        let file =
            OpenOptions::new().write(true).create(true).truncate(false).open(self.folder.with_file_name(NAME))?;
        let volume = fstatvfs(&file)?;
        let bytes = full_bytes(&volume);
        let has_room = 2 * bytes <= volume.f_frsize * volume.f_bavail;
        if has_room {
            fallocate(&file, FallocateFlags::empty(), 0, bytes)?;
        }
        Ok(has_room)
    }
}

fn full_bytes(volume: &StatVfs) -> u64 {
    BYTES_MAX.min(volume.f_frsize * volume.f_blocks / SHARE)
}
