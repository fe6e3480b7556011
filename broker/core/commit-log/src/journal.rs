//! The journal of a log directory: a second copy of the latest records of many logs, which one sync makes durable.
//!
//! An entry states that an active segment has certain bytes at a position. It counts only while the log holds the
//! `lease` that it names, and a leased segment only grows. An entry is therefore either true or void, so `replay`
//! needs no order, can be repeated, and may apply old entries and parts of torn writes.
//!
//! The file is a ring of `pages`. It is filled with zeros first, so that its syncs change no metadata. The caller
//! decides when to write, and flushes the logs before it frees their pages.

mod lease;
mod pages;
mod replay;

use std::io::IoSlice;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::Mutex;

pub use self::lease::Journaled;
pub(crate) use self::lease::Lease;
use self::pages::PAGE_BYTES;
pub use self::pages::Pages;
pub(crate) use self::replay::recover;
use crate::files::{FileError, FileFault, FileOperation, Files, LogFile};
use crate::layout::JOURNAL;
use crate::log_directory::LogDirectory;
use crate::meta_properties;

/// The number of pages that are filled or replayed with one call.
const STEP_PAGES: usize = 64;

/// An open journal. Only one thread at a time may be between [`Journal::begin`] and [`Journal::commit`].
#[derive(Debug)]
pub struct Journal {
    path: PathBuf,
    /// The file, or why it must not be written again. Held during I/O.
    file: Mutex<Result<Arc<dyn LogFile>, FileError>>,
    page_count: u64,
    /// The number of pages that were ever committed.
    written: AtomicU64,
    /// The number of those pages that may be overwritten.
    freed: AtomicU64,
    /// The number of leases that were ever granted.
    leases: AtomicU64,
}

impl LogDirectory {
    /// Creates a journal of about this size. Kafka and releases without a journal then refuse the directory, until the
    /// journal is closed or replayed. The directory must be formatted, and none of its logs may be open.
    ///
    /// # Errors
    /// On an I/O error. The directory then has no journal.
    pub fn create_journal(&mut self, bytes: u64) -> Result<(), FileError> {
        assert!(self.meta().is_some(), "only a formatted directory can be marked for a replay");
        let files = &**self.files();
        let created = Journal::create(files, self.path(), bytes.div_ceil(PAGE_BYTES as u64));
        // If the cleanup fails too, the next start repeats it.
        let journal = created.inspect_err(|_| drop(discard(files, self.path())))?;
        self.journal = Some(Arc::new(journal));
        Ok(())
    }

    /// Returns the journal, if one was created.
    pub fn journal(&self) -> Option<Arc<Journal>> {
        self.journal.clone()
    }

    /// Removes the journal, if there is one. All logs must have been closed without an error.
    ///
    /// # Errors
    /// On an I/O error.
    pub fn close_journal(&self) -> Result<(), FileError> {
        let Some(journal) = &self.journal else {
            return if self.has_empty_journal {
                recover(&**self.files(), self.path(), false).map(drop)
            } else {
                Ok(())
            };
        };
        *journal.file.lock() = Err(FileError::new(FileOperation::Open, &journal.path, FileFault::NotFound));
        discard(&**self.files(), self.path())
    }
}

impl Journal {
    /// Begins a write. Fill it with [`crate::Log::copy_to_journal`].
    pub fn begin(&self) -> Pages {
        Pages::new((self.page_count - self.used_pages()) as usize)
    }

    /// Writes and syncs the pages. Blocks on the disk.
    ///
    /// # Errors
    /// On an I/O error. After a failed sync, all later calls fail.
    pub fn commit(&self, pages: Pages) -> Result<(), FileError> {
        let bytes = pages.seal();
        let mut slot = self.file.lock();
        let file = Arc::clone(slot.as_ref().map_err(FileError::clone)?);
        let first = self.written() % self.page_count;
        let (front, wrapped) = bytes.split_at(bytes.len().min((self.page_count - first) as usize * PAGE_BYTES));
        file.write_at(first * PAGE_BYTES as u64, &[IoSlice::new(front)])?;
        if !wrapped.is_empty() {
            file.write_at(0, &[IoSlice::new(wrapped)])?;
        }
        if let Err(error) = file.sync() {
            if error.act == FileOperation::Sync {
                *slot = Err(error.clone());
            }
            return Err(error);
        }
        self.written.fetch_add((bytes.len() / PAGE_BYTES) as u64, Ordering::SeqCst);
        Ok(())
    }

    /// Returns the number of pages that were ever committed.
    pub fn written(&self) -> u64 {
        self.written.load(Ordering::SeqCst)
    }

    /// Frees the pages up to an earlier result of [`Journal::written`]. Their logs must have been flushed since.
    pub fn free(&self, written: u64) {
        self.freed.fetch_max(written, Ordering::SeqCst);
    }

    /// Returns how full the journal is.
    pub fn used_percent(&self) -> u64 {
        100 * self.used_pages() / self.page_count
    }

    fn used_pages(&self) -> u64 {
        let freed = self.freed.load(Ordering::SeqCst); // read first, so that it cannot exceed the other count
        self.written() - freed
    }

    fn create(files: &dyn Files, directory: &Path, page_count: u64) -> Result<Journal, FileError> {
        let path = directory.join(JOURNAL);
        let file = files.create(&path)?;
        let zeros = [0; PAGE_BYTES];
        let step = [IoSlice::new(&zeros); STEP_PAGES];
        for first in (0..page_count).step_by(STEP_PAGES) {
            file.write_at(first * PAGE_BYTES as u64, &step[..STEP_PAGES.min((page_count - first) as usize)])?;
        }
        file.sync()?;
        // Linux may have cached the zeros in large folios, which a small write would dirty as a whole.
        file.forget_cached(0)?;
        files.sync_folder(directory)?;
        meta_properties::change_marks(files, directory, |marks| marks.has_journal = true)?;
        let zero = AtomicU64::default;
        Ok(Journal { path, file: Mutex::new(Ok(file)), page_count, written: zero(), freed: zero(), leases: zero() })
    }
}

/// Removes a journal whose records are all durable in their segments.
fn discard(files: &dyn Files, directory: &Path) -> Result<(), FileError> {
    empty(files, directory)?;
    remove_empty(files, directory)
}

/// Voids all entries. On a full disk, this also makes room for the new `meta.properties`.
fn empty(files: &dyn Files, directory: &Path) -> Result<(), FileError> {
    let file = files.file(&directory.join(JOURNAL));
    file.truncate(0)?;
    file.sync()
}

/// Removes the mark and then the file, because a mark without a file means that records are lost.
fn remove_empty(files: &dyn Files, directory: &Path) -> Result<(), FileError> {
    meta_properties::change_marks(files, directory, |marks| marks.has_journal = false)?;
    files.remove(&directory.join(JOURNAL))
}
