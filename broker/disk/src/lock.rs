//! The lock on a log directory: a POSIX record lock (fcntl) on its `.lock` file. Java's `FileChannel.tryLock` takes the
//! same lock, so Apache Kafka and Ottla exclude each other.
//!
//! Such locks have two pitfalls. They belong to the process, so two of our log directories with the same underlying
//! folder would not conflict; we therefore track held locks by device and inode. They are also released when the
//! process closes any descriptor of the file, so the file is never opened again while it is locked.

use std::fs::{File, OpenOptions};
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use ottla_commit_log::{FileError, FileFault, FileOperation};
use parking_lot::Mutex;
use rustix::fs::{FlockOperation, fcntl_lock};
use rustix::io::Errno;

use crate::fault::refuse;

/// Device and inode of the locks that this process holds.
static HELD: Mutex<Vec<(u64, u64)>> = Mutex::new(Vec::new());

/// A lock that is held until it is dropped.
#[derive(Debug)]
pub struct DirectoryLock {
    pub(crate) path: PathBuf,
    file: Option<File>,
    identity: (u64, u64),
}

impl DirectoryLock {
    /// Takes the lock without blocking.
    pub(crate) fn take(path: &Path) -> Result<DirectoryLock, FileError> {
        let failed = |error: io::Error| refuse(FileOperation::Lock, path, &error);
        let locked = || FileError::new(FileOperation::Lock, path, FileFault::Locked);
        let mut held = HELD.lock();
        match std::fs::metadata(path) {
            Ok(metadata) if held.contains(&identity(&metadata)) => return Err(locked()),
            Ok(_) => {}
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            Err(error) => return Err(failed(error)),
        }
        let mut options = OpenOptions::new();
        let file = options.read(true).write(true).create(true).truncate(false).open(path).map_err(failed)?;
        let identity = identity(&file.metadata().map_err(failed)?);
        match fcntl_lock(&file, FlockOperation::NonBlockingLockExclusive) {
            Ok(()) => {}
            Err(Errno::ACCESS | Errno::AGAIN) => return Err(locked()),
            Err(error) => return Err(failed(error.into())),
        }
        held.push(identity);
        Ok(DirectoryLock { path: path.to_owned(), file: Some(file), identity })
    }

    /// Returns the lock file, which has been open since before the directory was first written.
    pub(crate) fn file(&self) -> &File {
        self.file.as_ref().expect("the file is open until the lock is dropped")
    }
}

impl Drop for DirectoryLock {
    fn drop(&mut self) {
        let mut held = HELD.lock();
        drop(self.file.take()); // release the lock before another thread can take it again
        held.retain(|identity| *identity != self.identity);
    }
}

fn identity(metadata: &std::fs::Metadata) -> (u64, u64) {
    (metadata.dev(), metadata.ino())
}
