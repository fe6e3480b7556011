//! A log directory: the logs of one disk, and the small files that speak of all of them. Opening one takes its lock, tells
//! who it belongs to and which partitions it has; each log is then opened with what the checkpoints say of it.
//!
//! The logs themselves are held by `node`, each under a lock of its own. What the checkpoints say of them is in
//! [`crate::positions`], and how partitions are deleted in [`crate::deletion`]. Folders that are not a partition's
//! (removed, being moved, stray) are listed and left alone.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use ottla_vocabulary::{BrokerEpoch, Now, Offset, TopicId, TopicPartition, Uuid};

use crate::checkpoint::CheckpointError;
use crate::clean_shutdown::{self, CleanShutdown};
use crate::deletion::Deletions;
use crate::files::{FileError, Files};
use crate::layout::{LOCK, LOG, PARTITION_METADATA, PartitionFolder};
use crate::log::Log;
use crate::meta_properties::{self, MetaProperties, MetaPropertiesError};
use crate::partition_metadata;
use crate::past_lives::{self, PastLives};
use crate::positions::{Checkpoints, LogPositions};
use crate::recover::{Checkpointed, Recovery};
use crate::settings::LogSettings;

/// A log directory that is ours while this lives.
#[derive(Debug)]
pub struct LogDirectory<F: Files> {
    files: F,
    path: PathBuf,
    meta: Option<MetaProperties>,
    clean_stop: Option<CleanShutdown>,
    past_lives: PastLives,
    partitions: Vec<FoundPartition>,
    others: Vec<(String, PartitionFolder)>,
    pub(crate) checkpoints: Arc<Checkpoints<F>>,
    pub(crate) deletions: Deletions,
    _lock: F::Lock,
}

/// A partition that a directory has.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FoundPartition {
    /// Which.
    pub partition: TopicPartition,
    /// Of which topic, if the folder says so.
    pub topic: Option<TopicId>,
}

/// Why a directory cannot be used.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum DirectoryError {
    /// The disk refused; [`crate::FileFault::Locked`] when another broker uses the directory.
    #[error(transparent)]
    File(#[from] FileError),
    /// A checkpoint is damaged. Guessing would lose records or bring removed ones back, so a person must look.
    #[error(transparent)]
    Checkpoint(#[from] CheckpointError),
    /// `meta.properties` is damaged.
    #[error(transparent)]
    Meta(#[from] MetaPropertiesError),
}

impl<F: Files> LogDirectory<F> {
    /// Opens a directory, creating it when it is absent. The mark of a clean stop is taken away and remembered: a crash
    /// from here on is one.
    ///
    /// # Errors
    /// When the disk refuses, another broker has the directory, or one of its files is damaged.
    pub fn open(files: F, path: &Path) -> Result<LogDirectory<F>, DirectoryError> {
        create_synced(&files, path)?;
        let lock = files.lock(&path.join(LOCK))?;
        let meta = meta_properties::read(&files, path)?;
        let clean_stop = clean_shutdown::read(&files, path)?;
        let mut past_lives = past_lives::read(&files, path)?;
        past_lives.stopped = clean_stop.and_then(|stop| stop.broker_epoch).or(past_lives.stopped);
        let checkpoints = Checkpoints::read(files.clone(), path)?;
        let (partitions, others) = find_partitions(&files, path)?;
        if clean_stop.is_some() {
            clean_shutdown::remove(&files, path)?;
        }
        Ok(LogDirectory {
            files,
            path: path.to_owned(),
            meta,
            clean_stop,
            past_lives,
            partitions,
            others,
            checkpoints: Arc::new(checkpoints),
            deletions: Deletions::default(),
            _lock: lock,
        })
    }

    /// Where it is.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Who it belongs to; `None` when it was not formatted.
    pub fn meta(&self) -> Option<&MetaProperties> {
        self.meta.as_ref()
    }

    /// The brokers that ran here before, as far as the directory still has everything that they wrote.
    pub fn past_lives(&self) -> &PastLives {
        &self.past_lives
    }

    /// Notes that a broker begins to run here, so that the next one knows it if this one is killed.
    ///
    /// # Errors
    /// When the disk refuses.
    pub fn begin_life(&self, life: Uuid) -> Result<(), FileError> {
        past_lives::write(&self.files, &self.path, &self.past_lives, life)
    }

    /// The partitions that it had when it was opened.
    pub fn partitions(&self) -> &[FoundPartition] {
        &self.partitions
    }

    /// Other folders that it had when it was opened: those of deleted partitions are for [`LogDirectory::begin_removal`].
    pub fn others(&self) -> &[(String, PartitionFolder)] {
        &self.others
    }

    /// Says who the directory belongs to.
    ///
    /// # Errors
    /// When the disk refuses.
    pub fn write_meta(&mut self, meta: MetaProperties) -> Result<(), FileError> {
        meta_properties::write(&self.files, &self.path, &meta)?;
        self.meta = Some(meta);
        Ok(())
    }

    /// Opens the log of a partition that the directory has.
    ///
    /// # Errors
    /// When the disk refuses.
    pub fn open_log(
        &mut self,
        partition: &TopicPartition,
        settings: Arc<LogSettings>,
        now: Now,
    ) -> Result<(Log<F>, Recovery), FileError> {
        let checkpointed = self.checkpoints.of(partition, self.clean_stop.is_some());
        let folder = self.path.join(partition.to_string());
        let (mut log, recovery) = Log::open(self.files.clone(), folder, settings, checkpointed, now)?;
        if log.recovery_point() < checkpointed.recovery_point || log.cleaned < checkpointed.cleaned {
            // The disk lost records that it had promised to keep. What is written in their place is not synced yet.
            self.lower_recovery_points([(partition, &mut log)])?;
        }
        Ok((log, recovery))
    }

    /// Returns whether the checkpoints speak of records of a partition.
    pub fn had_records(&self, partition: &TopicPartition) -> bool {
        Offset::ZERO < self.checkpoints.of(partition, false).recovery_point
    }

    /// Takes a partition out of the checkpoints, whose log tells by itself how far it goes.
    ///
    /// # Errors
    /// When the disk refuses.
    pub fn forget_positions(&self, partition: &TopicPartition) -> Result<(), FileError> {
        self.checkpoints.forget(partition)
    }

    /// Creates a partition with an empty log.
    ///
    /// # Errors
    /// When the disk refuses.
    pub fn create_log(
        &mut self,
        partition: &TopicPartition,
        topic: TopicId,
        settings: Arc<LogSettings>,
        now: Now,
    ) -> Result<Log<F>, FileError> {
        self.checkpoints.forget(partition)?;
        // What was found under the name is not what will be there: nobody may take this one out of the way for it.
        self.forget_found(partition);
        let folder = self.path.join(partition.to_string());
        let was_there = self.files.facts(&folder)?.is_some();
        self.create_in(&folder, topic, settings, now).inspect_err(|_| {
            // Half made it would be in the way of the next attempt. Where even that is refused,
            // [`LogDirectory::remove_unused`] does it then.
            if !was_there {
                let _ = self.files.remove_folder(&folder);
            }
        })
    }

    /// Creates an empty log in a new folder.
    pub(crate) fn create_in(
        &self,
        folder: &Path,
        topic: TopicId,
        settings: Arc<LogSettings>,
        now: Now,
    ) -> Result<Log<F>, FileError> {
        self.files.create_folder(folder)?;
        partition_metadata::write(&self.files, folder, topic)?;
        let (mut log, _) = Log::open(self.files.clone(), folder.to_owned(), settings, Checkpointed::default(), now)?;
        log.note_unsynced(folder.join(PARTITION_METADATA));
        log.is_parent_unsynced = true;
        Ok(log)
    }

    /// Removes a partition's folder if it is what an attempt to create one for this topic left: of no other topic, and
    /// without a record. Answers whether it was.
    ///
    /// # Errors
    /// When the disk refuses.
    pub fn remove_unused(&mut self, partition: &TopicPartition, topic: TopicId) -> Result<bool, FileError> {
        let folder = self.path.join(partition.to_string());
        if partition_metadata::read(&self.files, &folder)?.is_some_and(|other| other != topic) {
            return Ok(false);
        }
        for entry in self.files.list(&folder)?.into_iter().filter(|entry| entry.name.contains(LOG)) {
            let facts = self.files.facts(&folder.join(entry.name))?;
            if facts.is_some_and(|facts| 0 < facts.length) {
                return Ok(false);
            }
        }
        self.files.remove_folder(&folder)?;
        Ok(true)
    }

    /// Notes whose a partition is that was found without a word about it, so that it is not taken for a later topic's of the
    /// same name.
    ///
    /// # Errors
    /// When the disk refuses.
    pub fn adopt(&mut self, partition: &TopicPartition, topic: TopicId) -> Result<(), FileError> {
        let found = self.partitions.iter_mut().find(|found| found.partition == *partition && found.topic.is_none());
        let Some(found) = found else { return Ok(()) };
        partition_metadata::write(&self.files, &self.path.join(partition.to_string()), topic)?;
        found.topic = Some(topic);
        Ok(())
    }

    /// Ends a clean stop, after all logs that the directory has were closed: writes the checkpoints and the mark, and gives
    /// the lock back.
    ///
    /// # Errors
    /// When the disk refuses; then the stop is not a clean one.
    pub fn close<'p>(
        self,
        positions: impl IntoIterator<Item = (&'p TopicPartition, LogPositions)>,
        broker_epoch: BrokerEpoch,
    ) -> Result<(), FileError> {
        self.checkpoint(positions)?;
        clean_shutdown::write(&self.files, &self.path, broker_epoch)
    }

    pub(crate) fn files(&self) -> &F {
        &self.files
    }

    /// A partition that was found is there no longer.
    pub(crate) fn forget_found(&mut self, partition: &TopicPartition) {
        self.partitions.retain(|found| found.partition != *partition);
    }
}

/// Creates a folder and those above it so that they survive a loss of power.
fn create_synced<F: Files>(files: &F, path: &Path) -> Result<(), FileError> {
    if files.facts(path)?.is_some() {
        return Ok(());
    }
    let above = path.parent().filter(|above| !above.as_os_str().is_empty());
    let Some(above) = above else { return files.create_folder(path) };
    create_synced(files, above)?;
    files.create_folder(path)?;
    files.sync_folder(above)
}

type Folders = (Vec<FoundPartition>, Vec<(String, PartitionFolder)>);

fn find_partitions<F: Files>(files: &F, path: &Path) -> Result<Folders, FileError> {
    let (mut partitions, mut others) = (Vec::new(), Vec::new());
    let mut entries = files.list(path)?;
    entries.sort_unstable();
    for entry in entries.into_iter().filter(|entry| entry.is_folder) {
        match PartitionFolder::of(&entry.name) {
            PartitionFolder::Partition(partition) => {
                let topic = partition_metadata::read(files, &path.join(&entry.name))?;
                partitions.push(FoundPartition { partition, topic });
            }
            other => others.push((entry.name, other)),
        }
    }
    Ok((partitions, others))
}
