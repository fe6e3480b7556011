//! File operations that the kernel answers from its caches, or not at all. Each returns `None` if the caller must
//! repeat the operation in its blocking form, which also reports any error.

use std::fs::{File, Metadata};
use std::io::{self, IoSliceMut};
use std::os::unix::fs::FileExt;
use std::path::Path;

use rustix::fs::{CWD, Mode, OFlags, ResolveFlags, fcntl_get_seals, openat2};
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
        Err(Errno::OPNOTSUPP) if is_in_memory(file) => file.read_at(buffer, position).ok(),
        // Linux 5.9 and 5.10 may return 0 before the end of the file.
        Ok(0) => file.metadata().is_ok_and(|metadata| metadata.len() <= position).then_some(0),
        read => read.ok(),
    }
}

/// Returns whether [`read`] can ever succeed. It cannot on overlayfs, FUSE or ZFS, which do not tell what they have cached.
pub(crate) fn is_readable(file: &File) -> bool {
    // A position beyond the end of any segment, so that nothing is read ahead.
    let probe = preadv2(file, &mut [IoSliceMut::new(&mut [0])], 1 << 32, ReadWriteFlags::NOWAIT);
    probe != Err(Errno::OPNOTSUPP) || is_in_memory(file)
}

/// Only the files of tmpfs have seals. Unlike `fstatfs`, this never asks a file server.
fn is_in_memory(file: &File) -> bool {
    fcntl_get_seals(file).is_ok()
}

/// Always returns `None` before Linux 5.12.
fn open_with(path: &Path, flags: OFlags) -> Option<io::Result<File>> {
    match openat2(CWD, path, flags | OFlags::CLOEXEC, Mode::empty(), ResolveFlags::CACHED) {
        Ok(opened) => Some(Ok(opened.into())),
        Err(Errno::NOENT) => Some(Err(Errno::NOENT.into())),
        Err(_) => None,
    }
}

#[cfg(test)]
mod tests {
    use rustix::fs::{MemfdFlags, memfd_create};

    use super::*;

    #[test]
    fn without_non_blocking_reads_only_tmpfs_counts_as_cached() {
        let in_memory = File::from(memfd_create("test", MemfdFlags::CLOEXEC).unwrap());
        in_memory.set_len(8).unwrap();
        assert_eq!((is_readable(&in_memory), read(&in_memory, 0, &mut [0; 4])), (true, Some(4)));
        // Like overlayfs, procfs refuses the flag.
        let other = File::open("/proc/self/cmdline").unwrap();
        assert_eq!((is_readable(&other), read(&other, 0, &mut [0; 4])), (false, None));
    }
}
