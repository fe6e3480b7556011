//! File operations that the kernel answers from its caches, or not at all. Each returns `None` if the caller must
//! repeat the operation in its blocking form, which also reports any error.

use std::fs::{File, Metadata};
use std::io::{self, IoSliceMut};
use std::os::unix::fs::FileExt;
use std::path::Path;

use rustix::fs::{CWD, Mode, OFlags, ResolveFlags, openat2};
use rustix::io::{Errno, ReadWriteFlags, preadv2};

/// Opens an existing file for reading and writing.
pub(crate) fn open(path: &Path) -> Option<io::Result<File>> {
    open_with(path, OFlags::RDWR)
}

/// Returns the metadata of a file or folder.
pub(crate) fn metadata(path: &Path) -> Option<io::Result<Metadata>> {
    open_with(path, OFlags::PATH).map(|opened| opened?.metadata())
}

/// Reads the leading bytes that are cached, and returns their number. That is 0 only at the end of the file.
pub(crate) fn read(file: &File, position: u64, buffer: &mut [u8]) -> Option<usize> {
    match preadv2(file, &mut [IoSliceMut::new(buffer)], position, ReadWriteFlags::NOWAIT) {
        // The file system, tmpfs for example, does not support non-blocking reads. Treat the data as cached.
        Err(Errno::OPNOTSUPP) => file.read_at(buffer, position).ok(),
        // Linux 5.9 and 5.10 may return 0 before the end of the file.
        Ok(0) => file.metadata().is_ok_and(|metadata| metadata.len() <= position).then_some(0),
        read => read.ok(),
    }
}

/// Always returns `None` before Linux 5.12.
fn open_with(path: &Path, flags: OFlags) -> Option<io::Result<File>> {
    match openat2(CWD, path, flags | OFlags::CLOEXEC, Mode::empty(), ResolveFlags::CACHED) {
        Ok(opened) => Some(Ok(opened.into())),
        Err(Errno::NOENT) => Some(Err(Errno::NOENT.into())),
        Err(_) => None,
    }
}
