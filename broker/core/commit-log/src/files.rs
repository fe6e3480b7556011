//! The seam between the log and a disk: [`Files`] names, lists, creates and removes; [`LogFile`] reads, writes and
//! syncs.
//!
//! `disk` implements it on a real file system. `simulation` implements it in memory, with lost and torn writes, full
//! disks and I/O errors. Every call can fail, so a fault can be injected anywhere; [`FileFault`] distinguishes the
//! failures that callers handle differently.
//!
//! A [`LogFile`] refers to a file by path. The file is opened on first use, and the implementation may close and reopen
//! it to stay within its descriptor budget. Anything that must survive a rename or removal, such as a span being sent
//! to a socket, uses [`LogFile::descriptor`].
//!
//! The traits are used as objects. With a type parameter, most of the broker would be compiled again in every program
//! and test that names a disk.

use std::fmt;
use std::io::IoSlice;
use std::ops::Range;
use std::os::fd::BorrowedFd;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use ottla_vocabulary::Timestamp;

/// The file system as the log sees it.
pub trait Files: fmt::Debug + Send + Sync + 'static {
    /// Returns a handle to a file. If the file does not exist, the error appears on first use.
    fn file(&self, path: &Path) -> Arc<dyn LogFile>;

    /// Creates an empty file, or truncates an existing one.
    ///
    /// # Errors
    /// On an I/O error.
    fn create(&self, path: &Path) -> Result<Arc<dyn LogFile>, FileError>;

    /// Returns the metadata of a file or folder, or `None` if it does not exist.
    ///
    /// # Errors
    /// On an I/O error.
    fn facts(&self, path: &Path) -> Result<Option<FileMetadata>, FileError>;

    /// Lists a folder, in no particular order.
    ///
    /// # Errors
    /// [`FileFault::NotFound`] if the folder does not exist.
    fn list(&self, folder: &Path) -> Result<Vec<Entry>, FileError>;

    /// Creates a folder and its parents. Succeeds if it already exists.
    ///
    /// # Errors
    /// On an I/O error.
    fn create_folder(&self, path: &Path) -> Result<(), FileError>;

    /// Renames a file or folder on the same disk, replacing any file with the new name.
    ///
    /// # Errors
    /// [`FileFault::NotFound`] if `from` does not exist.
    fn rename(&self, from: &Path, to: &Path) -> Result<(), FileError>;

    /// Removes a file. Succeeds if it does not exist.
    ///
    /// # Errors
    /// On an I/O error.
    fn remove(&self, path: &Path) -> Result<(), FileError>;

    /// Removes a folder recursively. Succeeds if it does not exist.
    ///
    /// # Errors
    /// On an I/O error.
    fn remove_folder(&self, path: &Path) -> Result<(), FileError>;

    /// Makes the creations, renames and removals in a folder durable.
    ///
    /// # Errors
    /// On an I/O error, after which nothing is known about the durability of those changes. With [`FileOperation::Open`], the
    /// folder could not be opened: nothing was lost, and the call may be retried.
    fn sync_folder(&self, folder: &Path) -> Result<(), FileError>;

    /// Returns an identifier of the page cache in front of the disk, or `None` if it is unknown. As long as the
    /// identifier stays the same, unsynced writes survive even if the process is killed.
    fn memory(&self) -> Option<String>;

    /// Creates this file if needed and locks it exclusively, without blocking.
    ///
    /// # Errors
    /// [`FileFault::Locked`] when another process or another log of this process holds it.
    fn lock(&self, path: &Path) -> Result<Box<dyn HeldLock>, FileError>;
}

/// The lock on a directory, which is held until it is dropped.
pub trait HeldLock: fmt::Debug + Send + Sync + 'static {
    /// Makes everything in these folders of the locked directory durable, and their names too, with one call. Returns
    /// false, and does nothing, if that would be unsafe or slower than syncing each file.
    ///
    /// # Errors
    /// If any write to the disk has failed since the lock was taken.
    fn sync_together(&self, folders: &[&Path]) -> Result<bool, FileError>;
}

/// A handle to one file of a [`Files`].
pub trait LogFile: fmt::Debug + Send + Sync + 'static {
    /// Reads until the buffer is full or the file ends, and returns the number of bytes read.
    ///
    /// # Errors
    /// On an I/O error.
    fn read_at(&self, position: u64, buffer: &mut [u8]) -> Result<usize, FileError>;

    /// Writes the slices consecutively at a position, with one system call if possible.
    ///
    /// # Errors
    /// On an I/O error. Any part of the bytes may have been written.
    fn write_at(&self, position: u64, slices: &[IoSlice<'_>]) -> Result<(), FileError>;

    /// Makes all earlier writes durable.
    ///
    /// # Errors
    /// On an I/O error. Earlier writes may then be lost even if a later sync succeeds, so the caller must not continue
    /// as if they were durable. With [`FileOperation::Open`], the file could not be opened and nothing was lost.
    fn sync(&self) -> Result<(), FileError>;

    /// Drops the file's clean pages from the page cache, at least from a position on, so that later reads do not
    /// return data that a failed sync never wrote. Dirty pages are kept.
    ///
    /// # Errors
    /// If the file cannot be opened.
    fn forget_cached(&self, from: u64) -> Result<(), FileError>;

    /// Returns the length in bytes.
    ///
    /// # Errors
    /// On an I/O error.
    fn length(&self) -> Result<u64, FileError>;

    /// Truncates the file to a length.
    ///
    /// # Errors
    /// On an I/O error.
    fn truncate(&self, length: u64) -> Result<(), FileError>;

    /// Returns a byte range that failed to read earlier, if any. The rest of the file may still be readable.
    fn unreadable(&self) -> Option<Range<u64>>;

    /// Returns the open file behind the handle.
    ///
    /// # Errors
    /// If the file cannot be opened.
    fn descriptor(&self) -> Result<Arc<dyn Descriptor>, FileError>;
}

/// An open file that stays readable after it is renamed or removed, or its handle is dropped.
pub trait Descriptor: fmt::Debug + Send + Sync + 'static {
    /// Reads until the buffer is full or the file ends, and returns the number of bytes read.
    ///
    /// # Errors
    /// On an I/O error.
    fn read_at(&self, position: u64, buffer: &mut [u8]) -> Result<usize, FileError>;

    /// Like [`Descriptor::read_at`], but returns `None` instead of blocking if the bytes are not in the page cache.
    /// If only the first bytes are cached, it reads only those.
    ///
    /// # Errors
    /// On an I/O error.
    fn read_cached(&self, position: u64, buffer: &mut [u8]) -> Result<Option<usize>, FileError>;

    /// Makes all earlier writes to this file durable, whichever handle made them.
    ///
    /// # Errors
    /// As [`LogFile::sync`].
    fn sync(&self) -> Result<(), FileError>;

    /// Returns the operating system's descriptor, from which the shell sends. A file has none if it is in memory, or
    /// if [`Descriptor::read_cached`] can never succeed.
    fn fd(&self) -> Option<BorrowedFd<'_>>;
}

/// The metadata of a file or folder.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FileMetadata {
    /// Whether it is a folder.
    pub is_folder: bool,
    /// The length in bytes. Meaningless for a folder.
    pub length: u64,
    /// The time of the last write.
    pub modified: Timestamp,
}

/// An entry of a folder.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Entry {
    /// The name. Names that are not UTF-8 cannot be ours and are not listed.
    pub name: String,
    /// Whether it is a folder.
    pub is_folder: bool,
}

/// A failed file operation.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{act} {}: {fault}", path.display())]
pub struct FileError {
    /// The operation.
    pub act: FileOperation,
    /// The file or folder.
    pub path: PathBuf,
    /// The cause.
    pub fault: FileFault,
}

/// A file operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[expect(missing_docs, reason = "each is the call of that name")]
pub enum FileOperation {
    Open,
    Create,
    Read,
    Write,
    Sync,
    Truncate,
    Measure,
    List,
    Rename,
    Remove,
    Lock,
}

impl fmt::Display for FileOperation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            FileOperation::Open => "open",
            FileOperation::Create => "create",
            FileOperation::Read => "read",
            FileOperation::Write => "write",
            FileOperation::Sync => "sync",
            FileOperation::Truncate => "truncate",
            FileOperation::Measure => "measure",
            FileOperation::List => "list",
            FileOperation::Rename => "rename",
            FileOperation::Remove => "remove",
            FileOperation::Lock => "lock",
        })
    }
}

/// The cause of a failed file operation. The variants are the cases that callers handle differently.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum FileFault {
    /// The disk is full. Writing may succeed after space is freed.
    #[error("no space is left on the disk")]
    Full,
    /// The file or folder does not exist.
    #[error("it does not exist")]
    NotFound,
    /// The lock is already held.
    #[error("another process or log directory holds the lock")]
    Locked,
    /// The process has run out of file descriptors.
    #[error("too many files are open")]
    Descriptors,
    /// Any other error: the disk is broken or read-only, or access is denied.
    #[error("{0}")]
    Io(String),
}

impl FileError {
    /// Creates an error.
    pub fn new(act: FileOperation, path: &Path, fault: FileFault) -> FileError {
        FileError { act, path: path.to_owned(), fault }
    }

    /// Returns whether the file or folder does not exist.
    pub fn is_not_found(&self) -> bool {
        self.fault == FileFault::NotFound
    }

    /// Returns whether the cause may be temporary. The log may have failed permanently even so.
    pub fn may_be_transient(&self) -> bool {
        matches!(self.fault, FileFault::Full | FileFault::Descriptors)
    }
}

/// Whether a replaced file must be durable when the call returns.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Durability {
    /// The content is synced before the rename, and the folder after it.
    Synced,
    /// Nothing is synced, because the file can be rebuilt from synced data.
    Unsynced,
}

/// Reads a whole small file. Returns `None` if it does not exist.
///
/// # Errors
/// On an I/O error, or if the file is longer than `length_max`, which bounds the allocation.
pub fn read_whole(files: &dyn Files, path: &Path, length_max: u64) -> Result<Option<Vec<u8>>, FileError> {
    Ok(read_dated(files, path, length_max)?.map(|(bytes, _)| bytes))
}

/// Like [`read_whole`], but also returns when the file was last modified.
pub(crate) fn read_dated(
    files: &dyn Files,
    path: &Path,
    length_max: u64,
) -> Result<Option<(Vec<u8>, Timestamp)>, FileError> {
    let Some(metadata) = files.facts(path)? else { return Ok(None) };
    if metadata.length > length_max {
        let fault =
            FileFault::Io(format!("the file has {} bytes, more than the limit of {length_max}", metadata.length));
        return Err(FileError::new(FileOperation::Read, path, fault));
    }
    let mut bytes = vec![0; usize::try_from(metadata.length).unwrap_or(usize::MAX)];
    match files.file(path).read_at(0, &mut bytes) {
        Ok(read) => {
            bytes.truncate(read);
            Ok(Some((bytes, metadata.modified)))
        }
        Err(error) if error.is_not_found() => Ok(None),
        Err(error) => Err(error),
    }
}

/// Opens files for syncing. Skips those that were already removed, or never created.
pub(crate) fn open_existing(
    files: &dyn Files,
    paths: impl Iterator<Item = impl AsRef<Path>>,
) -> Result<Vec<Arc<dyn Descriptor>>, FileError> {
    let opened = paths.map(|path| files.file(path.as_ref()).descriptor());
    opened.filter(|opened| !opened.as_ref().is_err_and(FileError::is_not_found)).collect()
}

/// Atomically replaces a small file. Like Kafka, writes it under its name with the suffix `.tmp` first.
///
/// # Errors
/// On an I/O error. The file then has either its old or its new content.
pub fn replace_whole(files: &dyn Files, path: &Path, bytes: &[u8], durability: Durability) -> Result<(), FileError> {
    let mut temporary = path.as_os_str().to_owned();
    temporary.push(".tmp");
    let temporary = PathBuf::from(temporary);
    if durability == Durability::Unsynced {
        // If the leftover of a crash were reused, a power failure could restore its content under the final name.
        files.remove(&temporary)?;
    }
    let file = files.create(&temporary)?;
    file.write_at(0, &[IoSlice::new(bytes)])?;
    if durability == Durability::Synced {
        file.sync()?;
    }
    files.rename(&temporary, path)?;
    if durability == Durability::Synced
        && let Some(folder) = path.parent()
    {
        files.sync_folder(folder)?;
    }
    Ok(())
}
