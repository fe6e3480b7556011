//! Maps operating system errors to the log's errors.

use std::io;
use std::path::Path;

use ottla_commit_log::{FileError, FileFault, FileOperation};
use rustix::io::Errno;

/// Converts an [`io::Error`] into a [`FileError`].
pub(crate) fn refuse(act: FileOperation, path: &Path, error: &io::Error) -> FileError {
    let fault = match error.raw_os_error().map(Errno::from_raw_os_error) {
        Some(Errno::NOSPC | Errno::DQUOT) => FileFault::Full,
        _ if is_out_of_descriptors(error) => FileFault::Descriptors,
        _ if error.kind() == io::ErrorKind::NotFound => FileFault::NotFound,
        _ => FileFault::Io(error.to_string()),
    };
    FileError::new(act, path, fault)
}

/// Returns whether the process or the machine has run out of descriptors.
pub(crate) fn is_out_of_descriptors(error: &io::Error) -> bool {
    matches!(error.raw_os_error().map(Errno::from_raw_os_error), Some(Errno::MFILE | Errno::NFILE))
}
