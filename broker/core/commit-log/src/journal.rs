//! The journal of a log directory: a second copy of the latest records of many logs, which one sync makes durable.
//!
//! An entry states that an active segment has certain bytes at a position. It counts only while the log holds the
//! `lease` that it names, and a leased segment only grows. An entry is therefore either true or void, so `replay`
//! needs no order, can be repeated, and may apply old entries and parts of torn writes.
//!
//! The file is a ring of `pages`. It is filled with zeros first, so that its syncs change no metadata. The caller
//! decides when to write, flushes the logs before it frees their pages, and has old pages erased.
//!
//! Every write records which pages were synced before it, and which of those are still needed. If one of them is missing
//! after a crash, that is `damage` and no torn write.

mod damage;
mod lease;
mod pages;
mod replay;

use std::io::IoSlice;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::Mutex;

pub(crate) use self::damage::kept_files;
pub use self::lease::Journaled;
pub(crate) use self::lease::Lease;
pub use self::pages::Pages;
use self::pages::{HEADER_PAGES, PAGE_BYTES, Progress};
pub(crate) use self::replay::recover;
use crate::files::{FileError, FileFault, FileOperation, Files, LogFile};
use crate::layout::JOURNAL;
use crate::log_directory::LogDirectory;
use crate::meta_properties;

/// The number of pages that are filled, erased or replayed with one call.
const STEP_PAGES: usize = 64;

/// An open journal. Only one thread at a time may be between [`Journal::begin`] and [`Journal::commit`].
#[derive(Debug)]
pub struct Journal {
    path: PathBuf,
    /// Held during I/O.
    writer: Mutex<Writer>,
    page_count: u64,
    /// The number of pages that were ever committed.
    written: AtomicU64,
    /// The number of those pages that may be overwritten.
    freed: AtomicU64,
    /// The number of leases that were ever granted.
    leases: AtomicU64,
}

#[derive(Debug)]
struct Writer {
    /// The file, or why it must not be written again.
    file: Result<Arc<dyn LogFile>, FileError>,
    /// The number of headers that were ever written.
    headers: u64,
    /// The number of committed pages according to the latest header.
    confirmed: u64,
    /// The pages below this number have left the file.
    erased: u64,
    /// The end of the furthest write. A failed commit may have left records up to there.
    attempted: u64,
}

impl LogDirectory {
    /// Creates a journal of about this size. Kafka then refuses the directory, until the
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

    /// Returns the damaged journals that this start or an earlier one has kept.
    pub fn damaged_journals(&self) -> &[PathBuf] {
        &self.damaged_journals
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
        journal.writer.lock().file = Err(FileError::new(FileOperation::Open, &journal.path, FileFault::NotFound));
        discard(&**self.files(), self.path())
    }
}

impl Journal {
    /// Begins a write. Fill it with [`crate::Log::copy_to_journal`].
    pub fn begin(&self) -> Pages {
        Pages::new(self.progress())
    }

    /// Writes and syncs the pages. Blocks on the disk.
    ///
    /// # Errors
    /// On an I/O error. After a failed sync, all later calls fail.
    pub fn commit(&self, pages: Pages) -> Result<(), FileError> {
        let bytes = pages.seal();
        let mut writer = self.writer.lock();
        let first = self.written();
        let end = first + (bytes.len() / PAGE_BYTES) as u64;
        writer.attempted = writer.attempted.max(end);
        self.write_ring(&mut writer, first, &bytes)?;
        self.written.store(end, Ordering::SeqCst);
        Ok(())
    }

    /// Records that the last commit is complete. Until this or the next commit, damage to it looks like a torn write.
    /// Blocks on the disk.
    ///
    /// # Errors
    /// As [`Journal::commit`].
    pub fn confirm(&self) -> Result<(), FileError> {
        self.free(0)
    }

    /// Frees the pages up to an earlier result of [`Journal::written`]. Their logs must have been flushed since. Blocks on
    /// the disk, because a replay must know that these pages may be gone.
    ///
    /// # Errors
    /// As [`Journal::commit`].
    pub fn free(&self, written: u64) -> Result<(), FileError> {
        let mut writer = self.writer.lock();
        let before = self.progress();
        let progress = Progress { freed: before.freed.max(written), ..before };
        if progress == before && writer.confirmed == progress.written {
            return Ok(());
        }
        let slot = writer.headers % HEADER_PAGES;
        writer.write_and_sync(&[(slot, &Pages::header(progress))])?;
        writer.headers += 1;
        writer.confirmed = progress.written;
        self.freed.store(progress.freed, Ordering::SeqCst);
        Ok(())
    }

    /// Overwrites some freed pages below this number with zeros, or else those of a failed commit. Returns false if there
    /// were none. Blocks on the disk.
    ///
    /// # Errors
    /// As [`Journal::commit`].
    pub fn erase(&self, end: u64) -> Result<bool, FileError> {
        let mut writer = self.writer.lock();
        let Progress { written, freed, page_count } = self.progress();
        // Later commits have overwritten everything that is more than a ring behind.
        let first = writer.erased.max(written.saturating_sub(page_count));
        let end = end.min(freed).min(first + STEP_PAGES as u64);
        if first < end {
            self.write_zeros(&mut writer, first..end)?;
            writer.erased = end;
        } else if written < writer.attempted {
            let failed = written..writer.attempted;
            self.write_zeros(&mut writer, failed)?;
            writer.attempted = written;
        } else {
            return Ok(false);
        }
        Ok(true)
    }

    /// Returns the number of pages that were ever committed.
    pub fn written(&self) -> u64 {
        self.written.load(Ordering::SeqCst)
    }

    /// Returns the number of pages that were ever freed.
    pub fn freed(&self) -> u64 {
        self.freed.load(Ordering::SeqCst)
    }

    /// Returns how full the journal is.
    pub fn used_percent(&self) -> u64 {
        let Progress { written, freed, page_count } = self.progress();
        100 * (written - freed) / page_count
    }

    fn progress(&self) -> Progress {
        let freed = self.freed(); // read first, so that it cannot exceed the other count
        Progress { written: self.written(), freed, page_count: self.page_count }
    }

    fn write_zeros(&self, writer: &mut Writer, pages: Range<u64>) -> Result<(), FileError> {
        self.write_ring(writer, pages.start, &vec![0; (pages.end - pages.start) as usize * PAGE_BYTES])?;
        // As in `create`, large folios would make the next commits expensive.
        writer.file.clone()?.forget_cached(0)
    }

    fn write_ring(&self, writer: &mut Writer, first: u64, bytes: &[u8]) -> Result<(), FileError> {
        let room = (self.page_count - first % self.page_count) as usize * PAGE_BYTES;
        let (front, wrapped) = bytes.split_at(bytes.len().min(room));
        writer.write_and_sync(&[(self.progress().slot(first), front), (HEADER_PAGES, wrapped)])
    }

    fn create(files: &dyn Files, directory: &Path, page_count: u64) -> Result<Journal, FileError> {
        let path = directory.join(JOURNAL);
        let file = files.create(&path)?;
        let zeros = [0; PAGE_BYTES];
        let step = [IoSlice::new(&zeros); STEP_PAGES];
        let slots = HEADER_PAGES + page_count;
        for first in (0..slots).step_by(STEP_PAGES) {
            file.write_at(first * PAGE_BYTES as u64, &step[..STEP_PAGES.min((slots - first) as usize)])?;
        }
        file.sync()?;
        // Linux may have cached the zeros in large folios, which a small write would dirty as a whole.
        file.forget_cached(0)?;
        files.sync_folder(directory)?;
        meta_properties::change_marks(files, directory, |marks| marks.has_journal = true)?;
        let writer = Mutex::new(Writer { file: Ok(file), headers: 0, confirmed: 0, erased: 0, attempted: 0 });
        let zero = AtomicU64::default;
        Ok(Journal { path, writer, page_count, written: zero(), freed: zero(), leases: zero() })
    }
}

impl Writer {
    /// Writes runs of pages, each at its index in the file, and syncs them.
    fn write_and_sync(&mut self, runs: &[(u64, &[u8])]) -> Result<(), FileError> {
        let file = self.file.clone()?;
        for (slot, bytes) in runs.iter().filter(|(_, bytes)| !bytes.is_empty()) {
            file.write_at(slot * PAGE_BYTES as u64, &[IoSlice::new(bytes)])?;
        }
        file.sync().inspect_err(|error| {
            if error.act == FileOperation::Sync {
                self.file = Err(error.clone());
            }
        })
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
