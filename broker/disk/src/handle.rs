//! A handle to a file, and the open file behind it.

use std::fs::{File, OpenOptions};
use std::io::{self, IoSlice};
use std::ops::Range;
use std::os::fd::{AsFd, BorrowedFd};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use ottla_commit_log::{Descriptor, FileError, FileOperation, LogFile};
use ottla_waiting::blocking;
use parking_lot::Mutex;
use rustix::io::Errno;

use crate::cached;
use crate::descriptors::{Closing, Descriptors};
use crate::fault::refuse;
use crate::reserve::Reserve;

/// The most slices that Linux accepts in one call.
const SLICES_MAX: usize = 1024;

/// The largest unit of the page cache: 2 MiB with pages of 4 KiB, and 512 MiB with pages of 64 KiB.
const FOLIO_BYTES_MAX: u64 = if cfg!(target_arch = "x86_64") { 2 << 20 } else { 512 << 20 };

/// A handle to a file by path. It opens the file on first use.
#[derive(Clone, Debug)]
pub struct Handle {
    slot: Arc<Slot>,
}

/// An open file. The shell sends from its descriptor.
#[derive(Clone, Debug)]
pub struct OpenFile {
    file: Arc<File>,
    known: Arc<SharedState>,
}

/// The state of a file that is shared between a handle and its descriptors.
#[derive(Debug)]
struct SharedState {
    path: PathBuf,
    /// The last byte range that failed to read.
    unreadable: Mutex<Option<Range<u64>>>,
}

/// Holds the open file of a handle.
#[derive(Debug)]
pub(crate) struct Slot {
    known: Arc<SharedState>,
    file: Mutex<Option<Arc<File>>>,
    used: AtomicBool,
    descriptors: Arc<Descriptors>,
    reserve: Option<Arc<Reserve>>,
}

impl Slot {
    pub(crate) fn close_if_unused(&self) -> Closing {
        if self.used.swap(false, Ordering::Relaxed) {
            return Closing::WasUsed;
        }
        // A handle that is being opened or closed right now is in use.
        let Some(mut file) = self.file.try_lock() else { return Closing::WasUsed };
        file.take().map_or(Closing::WasClosed, Closing::Closed)
    }
}

impl Drop for Slot {
    fn drop(&mut self) {
        if self.file.get_mut().take().is_some() {
            self.descriptors.closed();
        }
    }
}

impl Handle {
    /// Creates a handle without opening the file.
    pub(crate) fn new(path: &Path, descriptors: &Arc<Descriptors>, reserve: Option<Arc<Reserve>>) -> Handle {
        let (file, used) = (Mutex::new(None), AtomicBool::new(true));
        let known = Arc::new(SharedState { path: path.to_owned(), unreadable: Mutex::new(None) });
        Handle { slot: Arc::new(Slot { known, file, used, descriptors: descriptors.clone(), reserve }) }
    }

    /// Creates or truncates the file of a new handle.
    pub(crate) fn create(self) -> Result<Handle, FileError> {
        let mut options = OpenOptions::new();
        options.read(true).write(true).create(true).truncate(true);
        blocking(|| self.with_space(|| self.open_with(|path| options.open(path), FileOperation::Create)))?;
        Ok(self)
    }

    fn with_space<T>(&self, operation: impl Fn() -> Result<T, FileError>) -> Result<T, FileError> {
        match &self.slot.reserve {
            Some(reserve) => reserve.spend(self.path(), operation),
            None => operation(),
        }
    }

    fn file(&self, act: FileOperation) -> Result<Arc<File>, FileError> {
        self.slot.used.store(true, Ordering::Relaxed);
        if let Some(file) = &*self.slot.file.lock() {
            return Ok(file.clone());
        }
        self.open_with(|path| cached::open(path).unwrap_or_else(|| blocking(|| open_existing(path))), act)
    }

    fn open_with(&self, open: impl Fn(&Path) -> io::Result<File>, act: FileOperation) -> Result<Arc<File>, FileError> {
        let descriptors = &self.slot.descriptors;
        descriptors.make_room();
        let opened = descriptors.open_with_room(|| open(self.path()));
        let file = Arc::new(opened.map_err(|error| refuse(act, self.path(), &error))?);
        let mut slot = self.slot.file.lock();
        if let Some(file) = &*slot {
            return Ok(file.clone()); // another thread was faster
        }
        *slot = Some(file.clone());
        drop(slot);
        descriptors.opened(&self.slot);
        Ok(file)
    }

    fn path(&self) -> &Path {
        &self.slot.known.path
    }
}

impl LogFile for Handle {
    type Descriptor = OpenFile;

    fn read_at(&self, position: u64, buffer: &mut [u8]) -> Result<usize, FileError> {
        self.slot.known.read(&*self.file(FileOperation::Read)?, position, buffer)
    }

    fn write_at(&self, position: u64, slices: &[IoSlice<'_>]) -> Result<(), FileError> {
        let file = self.file(FileOperation::Write)?;
        self.with_space(|| {
            write_all_at(&file, position, slices).map_err(|error| refuse(FileOperation::Write, self.path(), &error))
        })
    }

    fn sync(&self) -> Result<(), FileError> {
        let file = self.file(FileOperation::Open)?; // a failed sync is permanent, but a failed open can be retried
        blocking(|| file.sync_data()).map_err(|error| refuse(FileOperation::Sync, self.path(), &error))
    }

    fn forget_cached(&self, from: u64) -> Result<(), FileError> {
        let file = self.file(FileOperation::Open)?;
        // Linux keeps a folio that lies only partly in the range.
        let from = from - from % FOLIO_BYTES_MAX;
        let advised = blocking(|| rustix::fs::fadvise(&*file, from, None, rustix::fs::Advice::DontNeed));
        advised.map_err(|error| refuse(FileOperation::Open, self.path(), &error.into()))
    }

    fn length(&self) -> Result<u64, FileError> {
        let metadata = self.file(FileOperation::Measure)?.metadata();
        metadata.map(|metadata| metadata.len()).map_err(|error| refuse(FileOperation::Measure, self.path(), &error))
    }

    fn truncate(&self, length: u64) -> Result<(), FileError> {
        let file = self.file(FileOperation::Truncate)?;
        blocking(|| file.set_len(length)).map_err(|error| refuse(FileOperation::Truncate, self.path(), &error))
    }

    fn unreadable(&self) -> Option<Range<u64>> {
        self.slot.known.unreadable.lock().clone()
    }

    fn descriptor(&self) -> Result<OpenFile, FileError> {
        Ok(OpenFile { file: self.file(FileOperation::Open)?, known: Arc::clone(&self.slot.known) })
    }
}

impl Descriptor for OpenFile {
    fn read_at(&self, position: u64, buffer: &mut [u8]) -> Result<usize, FileError> {
        self.known.read(&self.file, position, buffer)
    }

    fn read_cached(&self, position: u64, buffer: &mut [u8]) -> Result<Option<usize>, FileError> {
        Ok(cached::read(&self.file, position, buffer))
    }

    fn sync(&self) -> Result<(), FileError> {
        blocking(|| self.file.sync_data()).map_err(|error| refuse(FileOperation::Sync, &self.known.path, &error))
    }
}

impl AsFd for OpenFile {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.file.as_fd()
    }
}

impl SharedState {
    fn read(&self, file: &File, position: u64, buffer: &mut [u8]) -> Result<usize, FileError> {
        let mut filled = 0;
        while filled < buffer.len() {
            let (rest, from) = (&mut buffer[filled..], position + filled as u64);
            match cached::read(file, from, rest).map_or_else(|| blocking(|| file.read_at(rest, from)), Ok) {
                Ok(0) => break,
                Ok(read) => filled += read,
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) => {
                    *self.unreadable.lock() = Some(position + filled as u64..position + buffer.len() as u64);
                    return Err(refuse(FileOperation::Read, &self.path, &error));
                }
            }
        }
        Ok(filled)
    }
}

fn open_existing(path: &Path) -> io::Result<File> {
    OpenOptions::new().read(true).write(true).open(path).or_else(|error| {
        // Apache Kafka makes its metadata snapshots read-only.
        let is_read_only = path.metadata().is_ok_and(|found| found.permissions().readonly());
        if is_read_only { File::open(path) } else { Err(error) }
    })
}

/// Writes all slices with one call, and repeats it after a short write.
fn write_all_at(file: &File, position: u64, slices: &[IoSlice<'_>]) -> io::Result<()> {
    let mut slices: Vec<IoSlice<'_>> = slices.iter().copied().filter(|slice| !slice.is_empty()).collect();
    let (mut slices, mut position) = (slices.as_mut_slice(), position);
    while !slices.is_empty() {
        match rustix::io::pwritev(file, &slices[..slices.len().min(SLICES_MAX)], position) {
            Ok(0) => return Err(io::ErrorKind::WriteZero.into()),
            Ok(written) => {
                position += written as u64;
                IoSlice::advance_slices(&mut slices, written);
            }
            Err(Errno::INTR) => {}
            Err(error) => return Err(error.into()),
        }
    }
    Ok(())
}
