//! Reads a text file up to a limit, and decodes it. As with `std::fs`, an error does not name the file.
#![expect(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    reason = "this module is for shells, and the bans keep cores from calling it"
)]

use std::fs::File;
use std::io::{Error, ErrorKind, Read, Result};
use std::path::Path;
use std::sync::Once;

use crate::encoding::{MARK, decode, decode_properties, decode_secret};

/// The size of the largest text file. It holds a plan for a million partitions, and stops the reading of a device.
pub const FILE_BYTES_MAX: u64 = 256 << 20;

/// Returns the text of a file, as [`decode`] reads it.
///
/// # Errors
/// If the file cannot be read, is larger than [`FILE_BYTES_MAX`], or is no text.
pub fn read(path: impl AsRef<Path>) -> Result<String> {
    read_at_most(path, FILE_BYTES_MAX)
}

/// Like [`read`], with another limit.
///
/// # Errors
/// See [`read`].
pub fn read_at_most(path: impl AsRef<Path>, bytes_max: u64) -> Result<String> {
    Ok(decode(&read_bytes(File::open(path)?, bytes_max)?)?.into_owned())
}

/// Returns the text of a properties file, as [`decode_properties`] reads it.
///
/// # Errors
/// If the file cannot be read, is larger than `bytes_max`, or is no text.
pub fn read_properties(path: impl AsRef<Path>, bytes_max: u64) -> Result<String> {
    Ok(decode_properties(&read_bytes(File::open(path)?, bytes_max)?)?.into_owned())
}

/// Returns the text of a file that holds one secret, as [`decode_secret`] reads it. Warns of a mark that stays in it.
///
/// # Errors
/// If the file cannot be read, is larger than `bytes_max`, or is no text.
pub fn read_secret(path: &Path, bytes_max: u64) -> Result<String> {
    /// Programs read their secrets again and again, and may do so before their log has started.
    static WARNING: Once = Once::new();
    let text = decode_secret(&read_bytes(File::open(path)?, bytes_max)?)?.into_owned();
    if text.starts_with(MARK) && tracing::enabled!(tracing::Level::WARN) {
        WARNING.call_once(|| {
            tracing::warn!(
                "{} begins with a byte order mark, which is part of the value; if a login fails, save it without one",
                path.display()
            );
        });
    }
    Ok(text)
}

/// Returns all bytes of an input.
///
/// # Errors
/// If it cannot be read, or is larger than `bytes_max`.
pub fn read_bytes(input: impl Read, bytes_max: u64) -> Result<Vec<u8>> {
    let mut bytes = Vec::new();
    if bytes_max < input.take(bytes_max.saturating_add(1)).read_to_end(&mut bytes)? as u64 {
        return Err(Error::new(ErrorKind::FileTooLarge, format!("it is larger than {bytes_max} bytes")));
    }
    Ok(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_is_read_up_to_its_limit() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("file");
        assert_eq!(read(&path).unwrap_err().kind(), ErrorKind::NotFound);
        std::fs::write(&path, "\u{feff}a=1").unwrap();
        assert_eq!(read_at_most(&path, 6).unwrap(), "a=1");
        assert_eq!(read_secret(&path, 6).unwrap(), "\u{feff}a=1");
        assert_eq!(read_at_most(&path, 5).unwrap_err().to_string(), "it is larger than 5 bytes");
    }

    #[test]
    fn an_endless_input_is_refused() {
        assert_eq!(read_bytes(std::io::repeat(b'x'), 1000).unwrap_err().kind(), ErrorKind::FileTooLarge);
    }
}
