//! File operations. Files are replaced atomically, and only their owner can read them, because some hold private keys.

use std::fs::{DirBuilder, File, OpenOptions};
use std::io::{self, Write};
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::Path;

/// Creates a folder and its parents.
pub(crate) fn create_folder(path: &Path) -> io::Result<()> {
    DirBuilder::new().recursive(true).mode(0o700).create(path)
}

/// Replaces a file atomically, unless it already has these contents.
pub(crate) fn write(path: &Path, bytes: &[u8]) -> io::Result<()> {
    if std::fs::read(path).is_ok_and(|present| present == bytes) {
        return Ok(());
    }
    let mut name = path.file_name().unwrap_or_default().to_owned();
    name.push(".new");
    let new = path.with_file_name(name);
    let mut file = OpenOptions::new().write(true).create(true).truncate(true).mode(0o600).open(&new)?;
    file.write_all(bytes)?;
    file.sync_all()?;
    std::fs::rename(&new, path)
}

/// Makes a folder contain exactly these files.
pub(crate) fn write_folder(path: &Path, files: &[(String, Vec<u8>)]) -> io::Result<()> {
    create_folder(path)?;
    for name in names(path)?.iter().filter(|name| !files.iter().any(|(wanted, _)| wanted == *name)) {
        std::fs::remove_file(path.join(name))?;
    }
    files.iter().try_for_each(|(name, contents)| write(&path.join(name), contents))
}

/// Opens a file for appending. A file larger than `bytes_max` is first rotated to `*.old`, replacing the previous one.
pub(crate) fn append(path: &Path, bytes_max: u64) -> io::Result<File> {
    if std::fs::metadata(path).is_ok_and(|file_info| bytes_max < file_info.len()) {
        std::fs::rename(path, path.with_extension("old"))?;
    }
    OpenOptions::new().append(true).create(true).mode(0o600).open(path)
}

/// Returns the names of a folder's entries. A missing folder counts as empty.
pub(crate) fn names(path: &Path) -> io::Result<Vec<String>> {
    match path.read_dir() {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(Vec::new()),
        entries => Ok(entries?.filter_map(|entry| entry.ok()?.file_name().into_string().ok()).collect()),
    }
}

/// Removes a folder recursively, if it exists.
pub(crate) fn remove_folder(path: &Path) -> io::Result<()> {
    match std::fs::remove_dir_all(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        done => done,
    }
}

/// Returns the last `count` non-empty lines within the last 8 KiB of a file, without the frames of Java's stack traces.
pub(crate) fn last_lines(path: &Path, count: usize) -> Vec<String> {
    use std::io::{Read, Seek, SeekFrom};
    const BYTES_MAX: u64 = 8 * 1024;
    let read = || {
        let mut file = File::open(path)?;
        let length = file.metadata()?.len();
        file.seek(SeekFrom::Start(length.saturating_sub(BYTES_MAX)))?;
        let mut bytes = Vec::new();
        file.read_to_end(&mut bytes)?;
        Ok::<_, io::Error>(String::from_utf8_lossy(&bytes).into_owned())
    };
    let text = read().unwrap_or_default();
    let lines: Vec<&str> = text.lines().filter(|line| !line.trim().is_empty() && !line.starts_with('\t')).collect();
    lines[lines.len().saturating_sub(count)..].iter().map(|line| (*line).to_owned()).collect()
}
