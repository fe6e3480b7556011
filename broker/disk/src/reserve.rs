//! Space that only one folder may use when the disk is full: that of the metadata log. A node that cannot write there can
//! neither start nor vote, and never learns of the lower retention that would free its disk.
//!
//! An empty, allocated file holds the space. It shrinks in small steps, because producers take whatever is left over.

use std::fs::OpenOptions;
use std::io;
use std::path::{Path, PathBuf};

use ottla_commit_log::{FileError, FileFault};
use parking_lot::Mutex;
use rustix::fs::{FallocateFlags, fallocate, fstatvfs};

/// The file's name. It is beside the folder, where Apache Kafka ignores it.
const NAME: &str = ".ottla_reserve";
const BYTES_MAX: u64 = 16 << 20;
/// The reserve of a small volume is this fraction of it.
const SHARE: u64 = 32;
/// The first release for a write. It doubles until the write succeeds.
const STEP_BYTES: u64 = 4096;

/// The reserve of a folder.
#[derive(Debug)]
pub(crate) struct Reserve {
    folder: PathBuf,
    /// Whether the file should grow. The lock also serializes changes of its size.
    is_depleted: Mutex<bool>,
}

impl Reserve {
    /// Returns a reserve that is allocated after the first write to the folder.
    pub(crate) fn new(folder: PathBuf) -> Reserve {
        Reserve { folder, is_depleted: Mutex::new(true) }
    }

    /// Returns whether a file may use the reserve. An unfinished snapshot could take all of it, and can wait.
    pub(crate) fn covers(&self, path: &Path) -> bool {
        path.parent() == Some(&self.folder) && path.extension().is_none_or(|extension| extension != "part")
    }

    /// Runs a repeatable operation, and releases space until it fits.
    pub(crate) fn spend<T>(&self, operation: impl Fn() -> Result<T, FileError>) -> Result<T, FileError> {
        let mut step = STEP_BYTES;
        loop {
            match operation() {
                Err(error) if error.fault == FileFault::Full && self.release(step).unwrap_or(false) => step *= 2,
                result => {
                    // Some file systems cannot allocate space in advance. Those have no reserve.
                    let mut is_depleted = self.is_depleted.lock();
                    *is_depleted = *is_depleted && !self.refill().unwrap_or(true);
                    return result;
                }
            }
        }
    }

    /// Returns whether any space was left to release.
    fn release(&self, bytes: u64) -> io::Result<bool> {
        let mut is_depleted = self.is_depleted.lock();
        *is_depleted = true;
        let file = OpenOptions::new().write(true).open(self.folder.with_file_name(NAME))?;
        let length = file.metadata()?.len();
        file.set_len(length.saturating_sub(bytes))?;
        // A journal may withhold the blocks until it is committed.
        file.sync_all()?;
        Ok(0 < length)
    }

    /// Allocates the whole reserve if the disk has plenty of room, and returns whether it did.
    fn refill(&self) -> io::Result<bool> {
        let file =
            OpenOptions::new().write(true).create(true).truncate(false).open(self.folder.with_file_name(NAME))?;
        let volume = fstatvfs(&file)?;
        let bytes = BYTES_MAX.min(volume.f_frsize * volume.f_blocks / SHARE);
        let has_room = 2 * bytes <= volume.f_frsize * volume.f_bavail;
        if has_room {
            fallocate(&file, FallocateFlags::empty(), 0, bytes)?;
        }
        Ok(has_room)
    }
}
