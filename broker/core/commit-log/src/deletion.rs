//! Deleting partitions. The folder of a deleted partition is first renamed, which is quick. Removing it can be slow and
//! needs no lock: [`LogDirectory::begin_removal`] prepares the work, [`FolderRemoval::run`] performs it, and
//! [`LogDirectory::finish_removal`] records the outcome.

use std::path::PathBuf;
use std::sync::Arc;

use ottla_vocabulary::{TopicId, TopicPartition, Uuid};

use crate::files::{FileError, Files};
use crate::layout::deleted_folder;
use crate::log::Log;
use crate::log_directory::LogDirectory;

/// The number of folders renamed for removal, and how many of these renames are durable.
#[derive(Debug, Default)]
pub(crate) struct Deletions {
    renamed: u64,
    synced: u64,
}

/// The pending removal of the folders of deleted partitions.
#[derive(Debug)]
pub struct FolderRemoval {
    files: Arc<dyn Files>,
    directory: PathBuf,
    folders: Vec<String>,
    renamed: u64,
    is_unsynced: bool,
}

/// The outcome of a [`FolderRemoval`].
#[derive(Debug)]
#[must_use = "pass it to `LogDirectory::finish_removal`"]
pub struct FolderRemovalOutcome {
    renamed_and_synced: u64,
    refused: Vec<(String, FileError)>,
}

impl LogDirectory {
    /// Renames a partition's folder for removal, and returns the new name for [`LogDirectory::begin_removal`]. The
    /// checkpoints keep the partition until they are rewritten or a partition with the same name is created.
    ///
    /// The rename only becomes durable when the removal runs: syncing here would cost one sync per partition of a large
    /// topic.
    ///
    /// # Errors
    /// On an I/O error.
    pub fn delete_log(&mut self, partition: &TopicPartition, log: Log, unique: Uuid) -> Result<String, FileError> {
        drop(log);
        self.rename_for_removal(partition, unique)
    }

    /// Like [`LogDirectory::delete_log`], for a partition whose log is not open. Does nothing unless a folder of this
    /// topic was found when the directory was opened.
    ///
    /// # Errors
    /// On an I/O error.
    pub fn delete_unopened(
        &mut self,
        partition: &TopicPartition,
        topic: TopicId,
        unique: Uuid,
    ) -> Result<Option<String>, FileError> {
        if !self.has_found(partition, topic) || self.files().facts(&self.path().join(partition.to_string()))?.is_none()
        {
            return Ok(None);
        }
        self.rename_for_removal(partition, unique).map(Some)
    }

    /// Like [`LogDirectory::delete_log`], for a log that the caller has closed.
    ///
    /// # Errors
    /// On an I/O error.
    pub fn rename_for_removal(&mut self, partition: &TopicPartition, unique: Uuid) -> Result<String, FileError> {
        let name = deleted_folder(partition, unique);
        self.forget_found(partition);
        self.files().rename(&self.path().join(partition.to_string()), &self.path().join(&name))?;
        self.deletions.renamed += 1;
        Ok(name)
    }

    /// Prepares the removal of folders that [`LogDirectory::delete_log`] renamed, in this run or an earlier one.
    pub fn begin_removal(&self, folders: Vec<String>) -> FolderRemoval {
        let Deletions { renamed, synced } = self.deletions;
        FolderRemoval {
            files: self.files().clone(),
            directory: self.path().to_owned(),
            folders,
            renamed,
            is_unsynced: synced < renamed,
        }
    }

    /// Records the outcome of a removal. Returns the folders that could not be removed, each with its error.
    pub fn finish_removal(&mut self, outcome: FolderRemovalOutcome) -> Vec<(String, FileError)> {
        self.deletions.synced = self.deletions.synced.max(outcome.renamed_and_synced);
        outcome.refused
    }
}

impl FolderRemoval {
    /// Removes the folders recursively. Blocks on the disk.
    pub fn run(self) -> FolderRemovalOutcome {
        if self.is_unsynced
            // Without this sync, a partition could reappear with only some of its files and be mistaken for complete.
            && let Err(error) = self.files.sync_folder(&self.directory)
        {
            let refused = self.folders.into_iter().map(|folder| (folder, error.clone())).collect();
            return FolderRemovalOutcome { renamed_and_synced: 0, refused };
        }
        let remove = |folder: String| {
            let error = self.files.remove_folder(&self.directory.join(&folder)).err()?;
            Some((folder, error))
        };
        FolderRemovalOutcome {
            renamed_and_synced: self.renamed,
            refused: self.folders.into_iter().filter_map(remove).collect(),
        }
    }
}
