//! Reads a text file that a command line names, which may be standard input.

use std::io::{Error, ErrorKind, Read, Result};
use std::path::Path;

/// Returns the text of a file, or of standard input if the path is `-` or `/dev/stdin`.
///
/// # Errors
/// If the input cannot be read, is larger than `bytes_max`, or is no text. The error does not name the file.
pub fn read(path: &Path, bytes_max: u64) -> Result<String> {
    if path != Path::new("-") && path != Path::new("/dev/stdin") {
        return ottla_text::read_at_most(path, bytes_max);
    }
    // Opening `/dev/stdin` fails for a socket, which Node.js passes to its children, and for another user's pipe.
    let mut bytes = Vec::new();
    if bytes_max < std::io::stdin().take(bytes_max.saturating_add(1)).read_to_end(&mut bytes)? as u64 {
        return Err(Error::new(ErrorKind::FileTooLarge, format!("it is larger than {bytes_max} bytes")));
    }
    Ok(ottla_text::decode(&bytes)?.into_owned())
}
