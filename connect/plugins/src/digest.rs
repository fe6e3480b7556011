//! Checksums, computed while bytes are written.

use std::fs::File;
use std::io::{self, Write};
use std::path::Path;

use aws_lc_rs::digest::{Algorithm, Context, SHA256, digest};

/// A writer that computes the checksum of the bytes that pass through it.
pub(crate) struct Hashing<W> {
    inner: W,
    context: Context,
}

impl<W: Write> Hashing<W> {
    pub(crate) fn new(algorithm: &'static Algorithm, inner: W) -> Self {
        Self { inner, context: Context::new(algorithm) }
    }

    /// Returns the inner writer, and the checksum in hexadecimal.
    pub(crate) fn finish(self) -> (W, String) {
        (self.inner, hex(self.context.finish().as_ref()))
    }
}

impl<W: Write> Write for Hashing<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let written = self.inner.write(bytes)?;
        self.context.update(&bytes[..written]);
        Ok(written)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.inner.flush()
    }
}

/// Returns the SHA-256 checksum of `bytes`, in hexadecimal.
pub fn sha256(bytes: &[u8]) -> String {
    hex(digest(&SHA256, bytes).as_ref())
}

pub(crate) fn of_file(algorithm: &'static Algorithm, file: &Path) -> io::Result<String> {
    let mut hashing = Hashing::new(algorithm, io::sink());
    io::copy(&mut File::open(file)?, &mut hashing)?;
    Ok(hashing.finish().1)
}

pub(crate) fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}
