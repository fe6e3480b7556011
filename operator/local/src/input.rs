//! Reads a text file that a command line names, which may be standard input.

use std::fs::File;
use std::io::Result;
use std::path::Path;

/// Returns the text of a file, or of standard input if the path is `-` or `/dev/stdin`.
///
/// # Errors
/// If the input cannot be read, is larger than `bytes_max`, or is no text. The error does not name the file.
pub fn read(path: &Path, bytes_max: u64) -> Result<String> {
    Ok(ottla_text::decode(&bytes(path, bytes_max)?)?.into_owned())
}

/// Like [`read`], without decoding.
///
/// # Errors
/// If the input cannot be read, or is larger than `bytes_max`.
pub fn bytes(path: &Path, bytes_max: u64) -> Result<Vec<u8>> {
    // Opening `/dev/stdin` fails for a socket, which Node.js passes to its children, and for another user's pipe.
    match path == Path::new("-") || path == Path::new("/dev/stdin") {
        true => ottla_text::read_bytes(std::io::stdin(), bytes_max),
        false => ottla_text::read_bytes(File::open(path)?, bytes_max),
    }
}
