//! A metadata snapshot that is being written. It gets its final name only when it is complete and synced.

use std::io::IoSlice;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use ottla_commit_log::files::read_whole;
use ottla_commit_log::{FileError, Files, LogFile};
use ottla_metadata::SnapshotId;
use ottla_metadata::snapshot::verify_snapshot;

use crate::metadata_log::{MetadataLogError, SNAPSHOT_BYTES_MAX};

/// Kafka's suffix for an unfinished snapshot.
const UNFINISHED: &str = ".part";

/// Returns whether a file name is that of an unfinished snapshot.
pub(crate) fn is_unfinished(name: &str) -> bool {
    name.strip_suffix(UNFINISHED).and_then(SnapshotId::from_file_name).is_some()
}

/// Deletes an unfinished snapshot, if it exists. After a failure, the next start deletes it.
pub(crate) fn remove_unfinished(files: &dyn Files, folder: &Path, id: SnapshotId) {
    if let Err(error) = files.remove(&folder.join(id.file_name() + UNFINISHED)) {
        tracing::debug!("remove an unfinished snapshot: {error}");
    }
}

#[derive(Debug)]
pub(crate) struct SnapshotFile {
    files: Arc<dyn Files>,
    folder: PathBuf,
    id: SnapshotId,
    file: Arc<dyn LogFile>,
    length: u64,
}

impl SnapshotFile {
    pub(crate) fn create(files: &Arc<dyn Files>, folder: PathBuf, id: SnapshotId) -> Result<SnapshotFile, FileError> {
        let file = files.create(&folder.join(id.file_name() + UNFINISHED))?;
        Ok(SnapshotFile { files: files.clone(), folder, id, file, length: 0 })
    }

    /// Returns the number of bytes written.
    pub(crate) fn length(&self) -> u64 {
        self.length
    }

    pub(crate) fn append(&mut self, bytes: &[u8]) -> Result<(), FileError> {
        self.file.write_at(self.length, &[IoSlice::new(bytes)])?;
        self.length += bytes.len() as u64;
        Ok(())
    }

    /// Verifies and returns the bytes that were written. Once a snapshot has its final name it replaces the log, and a
    /// node cannot start from a corrupt one.
    pub(crate) fn verify(&self) -> Result<Vec<u8>, MetadataLogError> {
        let path = self.folder.join(self.id.file_name() + UNFINISHED);
        let bytes = read_whole(&*self.files, &path, SNAPSHOT_BYTES_MAX)?.unwrap_or_default();
        verify_snapshot(&bytes).map_err(|error| MetadataLogError::Damaged(path, error.to_string()))?;
        Ok(bytes)
    }

    /// Syncs the snapshot and renames it to its final name.
    pub(crate) fn finish(&self) -> Result<(), FileError> {
        self.file.sync()?;
        let name = self.id.file_name();
        self.files.rename(&self.folder.join(name.clone() + UNFINISHED), &self.folder.join(name))?;
        self.files.sync_folder(&self.folder)
    }

    /// Deletes the unfinished snapshot.
    pub(crate) fn remove(self) {
        remove_unfinished(&*self.files, &self.folder, self.id);
    }
}
