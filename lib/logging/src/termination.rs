//! The container's termination message, which the operator copies into a condition.

use std::fs;
use std::path::PathBuf;

/// The kubelet keeps at most 4096 bytes, and cuts off the start of a longer message.
const BYTES_MAX: usize = 4000;

/// Returns the file for the message. There is none outside a pod, unless `OTTLA_TERMINATION_LOG` names one.
pub fn file() -> Option<PathBuf> {
    let named = std::env::var_os("OTTLA_TERMINATION_LOG").map(PathBuf::from);
    named.or_else(|| Some(PathBuf::from("/dev/termination-log")).filter(|file| file.exists()))
}

/// Writes the start of the message, if there is a file for it.
pub fn write(message: &str) {
    if let Some(file) = file()
        && let Err(error) = fs::write(&file, &message[..message.floor_char_boundary(BYTES_MAX)])
    {
        eprintln!("warning: cannot write {}: {error}", file.display());
    }
}
