//! A handle to a file, and the open file behind it.

use std::fs::{File, OpenOptions};
use std::io::{self, IoSlice};
use std::ops::Range;
use std::os::fd::{AsFd, BorrowedFd};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock, Weak};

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
#[derive(Debug)]
pub(crate) struct Handle {
    /// The reference by which the budget closes the file.
    this: Weak<Handle>,
    known: Arc<SharedState>,
    file: Mutex<Option<Arc<OpenFile>>>,
    used: AtomicBool,
    descriptors: Arc<Descriptors>,
    reserve: Option<Arc<Reserve>>,
}

/// An open file. The shell sends from its descriptor.
#[derive(Debug)]
pub(crate) struct OpenFile {
    file: File,
    known: Arc<SharedState>,
    /// False if nothing tells whether `sendfile` would wait for the disk.
    is_sendable: OnceLock<bool>,
}

/// The state of a file that is shared between a handle and its descriptors.
#[derive(Debug)]
struct SharedState {
    path: PathBuf,
    /// The last byte range that failed to read.
    unreadable: Mutex<Option<Range<u64>>>,
}

impl Handle {
    /// Creates a handle without opening the file.
    pub(crate) fn new(path: &Path, descriptors: &Arc<Descriptors>, reserve: Option<Arc<Reserve>>) -> Arc<Handle> {
        let known = Arc::new(SharedState { path: path.to_owned(), unreadable: Mutex::new(None) });
        Arc::new_cyclic(|this| Handle {
            this: Weak::clone(this),
            known,
            file: Mutex::new(None),
            used: AtomicBool::new(true),
            descriptors: Arc::clone(descriptors),
            reserve,
        })
    }

    /// Creates or truncates the file of a new handle.
    pub(crate) fn create(self: Arc<Self>) -> Result<Arc<Handle>, FileError> {
        let mut options = OpenOptions::new();
        options.read(true).write(true).create(true).truncate(true);
        blocking(|| self.with_space(|| self.open_with(|path| options.open(path), FileOperation::Create)))?;
        Ok(self)
    }

    pub(crate) fn close_if_unused(&self) -> Closing {
        if self.used.swap(false, Ordering::Relaxed) {
            return Closing::WasUsed;
        }
        // A handle that is being opened or closed right now is in use.
        let Some(mut file) = self.file.try_lock() else { return Closing::WasUsed };
        file.take().map_or(Closing::WasClosed, Closing::Closed)
    }

    fn with_space<T>(&self, operation: impl Fn() -> Result<T, FileError>) -> Result<T, FileError> {
        match &self.reserve {
            Some(reserve) => reserve.spend(self.path(), operation),
            None => operation(),
        }
    }

    fn open(&self, act: FileOperation) -> Result<Arc<OpenFile>, FileError> {
        self.used.store(true, Ordering::Relaxed);
        if let Some(file) = &*self.file.lock() {
            return Ok(file.clone());
        }
        self.open_with(|path| cached::open(path).unwrap_or_else(|| blocking(|| open_existing(path))), act)
    }

    fn open_with(
        &self,
        open: impl Fn(&Path) -> io::Result<File>,
        act: FileOperation,
    ) -> Result<Arc<OpenFile>, FileError> {
        let descriptors = &self.descriptors;
        descriptors.make_room();
        let opened = descriptors.open_with_room(|| open(self.path()));
        let file = opened.map_err(|error| refuse(act, self.path(), &error))?;
        let file = Arc::new(OpenFile { file, known: Arc::clone(&self.known), is_sendable: OnceLock::new() });
        let mut slot = self.file.lock();
        if let Some(file) = &*slot {
            return Ok(file.clone()); // another thread was faster
        }
        *slot = Some(file.clone());
        drop(slot);
        descriptors.opened(Weak::clone(&self.this));
        Ok(file)
    }

    fn path(&self) -> &Path {
        &self.known.path
    }
}

impl Drop for Handle {
    fn drop(&mut self) {
        if self.file.get_mut().take().is_some() {
            self.descriptors.closed();
        }
    }
}

impl LogFile for Handle {
    fn read_at(&self, position: u64, buffer: &mut [u8]) -> Result<usize, FileError> {
        self.open(FileOperation::Read)?.read_at(position, buffer)
    }

    fn write_at(&self, position: u64, slices: &[IoSlice<'_>]) -> Result<(), FileError> {
        let open = self.open(FileOperation::Write)?;
        self.with_space(|| {
            write_all_at(&open.file, position, slices)
                .map_err(|error| refuse(FileOperation::Write, self.path(), &error))
        })
    }

    fn sync(&self) -> Result<(), FileError> {
        self.open(FileOperation::Open)?.sync() // a failed sync is permanent, but a failed open can be retried
    }

    fn forget_cached(&self, from: u64) -> Result<(), FileError> {
        let open = self.open(FileOperation::Open)?;
        // Linux keeps a folio that lies only partly in the range.
        let from = from - from % FOLIO_BYTES_MAX;
        let advised = blocking(|| rustix::fs::fadvise(&open.file, from, None, rustix::fs::Advice::DontNeed));
        advised.map_err(|error| refuse(FileOperation::Open, self.path(), &error.into()))
    }

    fn length(&self) -> Result<u64, FileError> {
        let metadata = self.open(FileOperation::Measure)?.file.metadata();
        metadata.map(|metadata| metadata.len()).map_err(|error| refuse(FileOperation::Measure, self.path(), &error))
    }

    fn truncate(&self, length: u64) -> Result<(), FileError> {
        let open = self.open(FileOperation::Truncate)?;
        blocking(|| open.file.set_len(length)).map_err(|error| refuse(FileOperation::Truncate, self.path(), &error))
    }

    fn unreadable(&self) -> Option<Range<u64>> {
        self.known.unreadable.lock().clone()
    }

    fn descriptor(&self) -> Result<Arc<dyn Descriptor>, FileError> {
        Ok(self.open(FileOperation::Open)?)
    }
}

impl Descriptor for OpenFile {
    fn read_at(&self, position: u64, buffer: &mut [u8]) -> Result<usize, FileError> {
        let mut filled = 0;
        while filled < buffer.len() {
            let (rest, from) = (&mut buffer[filled..], position + filled as u64);
            match cached::read(&self.file, from, rest).map_or_else(|| blocking(|| self.file.read_at(rest, from)), Ok) {
                Ok(0) => break,
                Ok(read) => filled += read,
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) => {
                    *self.known.unreadable.lock() = Some(position + filled as u64..position + buffer.len() as u64);
                    return Err(refuse(FileOperation::Read, &self.known.path, &error));
                }
            }
        }
        Ok(filled)
    }

    fn read_cached(&self, position: u64, buffer: &mut [u8]) -> Result<Option<usize>, FileError> {
        Ok(cached::read(&self.file, position, buffer))
    }

    fn sync(&self) -> Result<(), FileError> {
        blocking(|| self.file.sync_data()).map_err(|error| refuse(FileOperation::Sync, &self.known.path, &error))
    }

    fn fd(&self) -> Option<BorrowedFd<'_>> {
        self.is_sendable.get_or_init(|| cached::is_readable(&self.file)).then(|| self.file.as_fd())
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
    // One call nearly always writes everything, which needs no copy of the list.
    let written = match rustix::io::pwritev(file, &slices[..slices.len().min(SLICES_MAX)], position) {
        Err(Errno::INTR) => 0,
        written => written?,
    };
    if written == slices.iter().map(|slice| slice.len()).sum::<usize>() {
        return Ok(());
    }
    let mut slices: Vec<IoSlice<'_>> = slices.iter().copied().filter(|slice| !slice.is_empty()).collect();
    let mut slices = slices.as_mut_slice();
    let mut position = position + written as u64;
    IoSlice::advance_slices(&mut slices, written);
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
