//! A log directory: the logs of one disk and the small files that describe them. Opening a directory locks it, reads
//! its owner and lists its partitions; each log is then opened with its checkpointed offsets.
//!
//! `replicas` owns the logs themselves, each under its own lock. Checkpoints are in [`crate::positions`], and deletion is
//! in [`crate::deletion`]. Deleted, future and stray folders are listed but not touched.

use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use ottla_vocabulary::{BrokerEpoch, Now, Offset, Timestamp, TopicId, TopicPartition, Uuid};

use crate::checkpoint::CheckpointError;
use crate::clean_shutdown::{self, CleanShutdown};
use crate::deletion::Deletions;
use crate::files::{FileError, Files, HeldLock};
use crate::journal::{self, Journal};
use crate::layout::{DAMAGED, LOCK, LOG, PARTITION_METADATA, PartitionFolder};
use crate::log::Log;
use crate::meta_properties::{self, MetaProperties, MetaPropertiesError};
use crate::partition_metadata;
use crate::past_incarnations::{self, PastIncarnations};
use crate::positions::{Checkpoints, LogPositions, RecoveryPoints};
use crate::recover::{Checkpointed, Recovery};
use crate::settings::LogSettings;

/// An open log directory. It stays locked until this value is dropped.
#[derive(Debug)]
pub struct LogDirectory {
    files: Arc<dyn Files>,
    path: PathBuf,
    meta: Option<MetaProperties>,
    pub(crate) clean_stop: Option<CleanShutdown>,
    past_incarnations: PastIncarnations,
    /// Sorted by partition.
    partitions: Vec<FoundPartition>,
    others: Vec<(String, PartitionFolder)>,
    pub(crate) checkpoints: Arc<Checkpoints>,
    pub(crate) deletions: Deletions,
    pub(crate) journal: Option<Arc<Journal>>,
    /// A full disk has kept the journal of an earlier process from being removed after its replay.
    pub(crate) has_empty_journal: bool,
    pub(crate) damaged_journals: Vec<PathBuf>,
    pub(crate) lock: Box<dyn HeldLock>,
}

/// A partition found in a directory.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FoundPartition {
    /// The partition.
    pub partition: TopicPartition,
    /// The topic id, if the folder records one.
    pub topic: Option<TopicId>,
}

/// The log of a found partition. Opening it needs no access to its directory, so several can be opened at once.
#[derive(Debug)]
pub struct FoundLog {
    files: Arc<dyn Files>,
    partition: TopicPartition,
    topic: Option<TopicId>,
    clean_stop: bool,
    checkpoints: Arc<Checkpoints>,
}

/// Why a directory cannot be used.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum DirectoryError {
    /// An I/O error occurred. The fault is [`crate::FileFault::Locked`] if another broker uses the directory.
    #[error(transparent)]
    File(#[from] FileError),
    /// A checkpoint cannot be read.
    #[error(transparent)]
    Checkpoint(#[from] CheckpointError),
    /// The checkpoint of the log starts is corrupt. Guessing could restore deleted records.
    #[error(
        "{0}; correct the file, or delete it if records that were removed with DeleteRecords may become readable again"
    )]
    LogStarts(CheckpointError),
    /// `meta.properties` is damaged.
    #[error(transparent)]
    Meta(#[from] MetaPropertiesError),
}

impl LogDirectory {
    /// Opens a directory, creating it if needed. Reads and removes the clean shutdown marker, so that a later crash is
    /// detected. Replays the journal that a crash has left.
    ///
    /// # Errors
    /// On an I/O error, if another broker holds the lock, or if one of the directory's files is corrupt.
    pub fn open(files: Arc<dyn Files>, path: &Path) -> Result<LogDirectory, DirectoryError> {
        create_synced(&*files, path)?;
        let lock = files.lock(&path.join(LOCK))?;
        let meta = meta_properties::read_with_marks(&*files, path)?;
        let has_empty_journal =
            journal::recover(&*files, path, meta.as_ref().is_some_and(|(_, marks)| marks.has_journal))?;
        let damaged_journals = journal::kept_files(&*files, path)?;
        let clean_stop = clean_shutdown::read(&*files, path)?;
        let mut past_incarnations = past_incarnations::read(&*files, path)?;
        past_incarnations.stopped =
            clean_stop.as_ref().and_then(|stop| stop.broker_epoch).or(past_incarnations.stopped);
        let checkpoints = Checkpoints::read(files.clone(), path).map_err(|error| match error {
            CheckpointError::Malformed { .. } => DirectoryError::LogStarts(error),
            error => error.into(),
        })?;
        let (partitions, others) = find_partitions(&*files, path)?;
        checkpoints.on_found(partitions.iter().map(|found| &found.partition));
        let is_local = |found: &FoundPartition| {
            matches!(files.facts(&path.join(found.partition.to_string()).join(crate::offload::FILE)), Ok(None))
        };
        if meta.as_ref().is_some_and(|(_, marks)| marks.is_tiered) && partitions.iter().all(is_local) {
            // This allows a rollback again. A full disk keeps the mark, and must still open.
            let _refused = meta_properties::change_marks(&*files, path, |marks| marks.is_tiered = false);
        }
        if clean_stop.is_some() {
            clean_shutdown::remove(&*files, path)?;
        } else if !partitions.is_empty() {
            // A killed process may have renamed a checkpoint without syncing it, and unchanged ones are not rewritten.
            files.sync_folder(path)?;
        }
        Ok(LogDirectory {
            files,
            path: path.to_owned(),
            meta: meta.map(|(meta, _)| meta),
            clean_stop,
            past_incarnations,
            partitions,
            others,
            checkpoints: Arc::new(checkpoints),
            deletions: Deletions::default(),
            journal: None,
            has_empty_journal,
            damaged_journals,
            lock,
        })
    }

    /// Returns the directory's path.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Returns the directory's owner, or `None` if it is not formatted.
    pub fn meta(&self) -> Option<&MetaProperties> {
        self.meta.as_ref()
    }

    /// Returns the earlier broker incarnations whose writes to this directory are all intact.
    pub fn past_incarnations(&self) -> &PastIncarnations {
        &self.past_incarnations
    }

    /// Records the current broker incarnation, so that the next one knows about it if this one is killed.
    ///
    /// # Errors
    /// On an I/O error.
    pub fn begin_incarnation(&self, life: Uuid) -> Result<(), FileError> {
        past_incarnations::write(&*self.files, &self.path, &self.past_incarnations, life)
    }

    /// Records that the directory has lost data, so that the next incarnation knows even if this one is killed.
    pub fn forget_incarnations(&self) {
        // The file may be gone already, and a disk that refuses this will refuse the next write too.
        let _refused = past_incarnations::forget(&*self.files, &self.path);
    }

    /// Returns the partitions found when the directory was opened.
    pub fn partitions(&self) -> &[FoundPartition] {
        &self.partitions
    }

    /// Returns the other folders found when the directory was opened. Pass those of deleted partitions to
    /// [`LogDirectory::begin_removal`].
    pub fn others(&self) -> &[(String, PartitionFolder)] {
        &self.others
    }

    /// Writes `meta.properties`.
    ///
    /// # Errors
    /// On an I/O error.
    pub fn write_meta(&mut self, meta: MetaProperties) -> Result<(), FileError> {
        meta_properties::write(&*self.files, &self.path, &meta)?;
        self.meta = Some(meta);
        Ok(())
    }

    /// Opens the log of an existing partition.
    ///
    /// # Errors
    /// On an I/O error.
    pub fn open_log(
        &mut self,
        partition: &TopicPartition,
        settings: Arc<LogSettings>,
        now: Now,
    ) -> Result<(Log, Recovery), FileError> {
        self.found_log(partition).open(settings, now)
    }

    /// Returns the log of an existing partition, to be opened later.
    pub fn found_log(&self, partition: &TopicPartition) -> FoundLog {
        let (files, checkpoints) = (self.files.clone(), Arc::clone(&self.checkpoints));
        let topic = self.index_of(partition).and_then(|index| self.partitions[index].topic);
        FoundLog { files, partition: partition.clone(), topic, clean_stop: self.clean_stop.is_some(), checkpoints }
    }

    /// Returns whether a folder of this partition was found that can be this topic's.
    pub fn has_found(&self, partition: &TopicPartition, topic: TopicId) -> bool {
        let found = self.index_of(partition).map(|index| &self.partitions[index]);
        found.is_some_and(|found| found.topic.is_none_or(|id| id == topic) && !self.is_stray(found))
    }

    /// Returns whether a folder has no topic id, and was never synced.
    ///
    /// The first sync of a log also syncs its topic id. Before that, a power loss can wipe the id but keep the records.
    /// They may belong to a deleted topic with the same name, so we do not adopt the folder.
    pub fn is_stray(&self, FoundPartition { partition, topic }: &FoundPartition) -> bool {
        topic.is_none() && !self.had_records(partition) && !self.checkpoints.of(partition, false).is_recovery_point_lost
    }

    /// Returns whether the checkpoints show that a partition had records.
    pub fn had_records(&self, partition: &TopicPartition) -> bool {
        Offset::ZERO < self.checkpoints.of(partition, false).recovery_point
    }

    /// Removes a partition from the checkpoints, so that its offsets are recovered from the log alone.
    ///
    /// # Errors
    /// On an I/O error.
    pub fn forget_positions(&self, partition: &TopicPartition) -> Result<(), FileError> {
        self.checkpoints.forget(partition)
    }

    /// Creates a partition with an empty log.
    ///
    /// # Errors
    /// On an I/O error.
    pub fn create_log(
        &mut self,
        partition: &TopicPartition,
        topic: TopicId,
        settings: Arc<LogSettings>,
        now: Now,
    ) -> Result<Log, FileError> {
        self.checkpoints.forget(partition)?;
        // Forget any folder found under this name, so that the new one is not deleted in its place.
        self.forget_found(partition);
        let folder = self.path.join(partition.to_string());
        let was_there = self.files.facts(&folder)?.is_some();
        self.create_in(&folder, topic, settings, now).inspect_err(|_| {
            // A partly created folder would block the next attempt. If this removal fails too,
            // [`LogDirectory::remove_unused`] retries it then.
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
    ) -> Result<Log, FileError> {
        self.files.create_folder(folder)?;
        partition_metadata::write(&*self.files, folder, topic)?;
        let (mut log, _) = Log::open(self.files.clone(), folder.to_owned(), settings, Checkpointed::default(), now)?;
        log.note_unsynced(folder.join(PARTITION_METADATA));
        log.is_parent_unsynced = true;
        Ok(log)
    }

    /// Removes a partition's folder if it is the leftover of a failed creation: it has no records and belongs to no
    /// other topic. Returns whether it was removed.
    ///
    /// # Errors
    /// On an I/O error.
    pub fn remove_unused(&mut self, partition: &TopicPartition, topic: TopicId) -> Result<bool, FileError> {
        let folder = self.path.join(partition.to_string());
        if partition_metadata::read(&*self.files, &folder)?.is_some_and(|other| other != topic) {
            return Ok(false);
        }
        for entry in self.files.list(&folder)?.into_iter().filter(|entry| entry.name.contains(LOG)) {
            let metadata = self.files.facts(&folder.join(entry.name))?;
            if metadata.is_some_and(|metadata| 0 < metadata.length) {
                return Ok(false);
            }
        }
        self.files.remove_folder(&folder)?;
        Ok(true)
    }

    /// Writes the topic id into a folder that was found without one, so that a later topic with the same name cannot
    /// claim it.
    ///
    /// # Errors
    /// On an I/O error.
    pub fn adopt(&mut self, partition: &TopicPartition, topic: TopicId) -> Result<(), FileError> {
        let found =
            self.index_of(partition).map(|index| &mut self.partitions[index]).filter(|found| found.topic.is_none());
        let Some(found) = found else { return Ok(()) };
        partition_metadata::write(&*self.files, &self.path.join(partition.to_string()), topic)?;
        found.topic = Some(topic);
        Ok(())
    }

    /// Completes a clean shutdown after all logs are closed: writes the checkpoints and the marker, and releases the
    /// lock.
    ///
    /// # Errors
    /// On an I/O error. The shutdown is then unclean.
    pub fn close<'p>(
        self,
        positions: impl IntoIterator<Item = (&'p TopicPartition, LogPositions)>,
        broker_epoch: BrokerEpoch,
        downtimes: &[Range<Timestamp>],
    ) -> Result<(), FileError> {
        self.checkpoint(positions)?;
        clean_shutdown::write(&*self.files, &self.path, broker_epoch, downtimes)
    }

    /// Returns its file system.
    pub fn files(&self) -> &Arc<dyn Files> {
        &self.files
    }

    /// Removes a partition from the list of found partitions.
    pub(crate) fn forget_found(&mut self, partition: &TopicPartition) {
        if let Some(index) = self.index_of(partition) {
            self.partitions.remove(index);
        }
    }

    fn index_of(&self, partition: &TopicPartition) -> Option<usize> {
        self.partitions.binary_search_by(|found| found.partition.cmp(partition)).ok()
    }
}

impl FoundLog {
    /// Opens the log, and recovers it after an unclean shutdown.
    ///
    /// # Errors
    /// On an I/O error.
    pub fn open(self, settings: Arc<LogSettings>, now: Now) -> Result<(Log, Recovery), FileError> {
        self.open_reporting(settings, now, &mut |_| ())
    }

    /// Like [`FoundLog::open`], and reports the number of segments that are left before each one is scanned.
    ///
    /// # Errors
    /// On an I/O error.
    pub fn open_reporting(
        self,
        settings: Arc<LogSettings>,
        now: Now,
        report: &mut dyn FnMut(usize),
    ) -> Result<(Log, Recovery), FileError> {
        let FoundLog { files, partition, topic, clean_stop, checkpoints } = self;
        let (checkpointed, directory) = (checkpoints.of(&partition, clean_stop), &checkpoints.directory);
        let folder = directory.join(partition.to_string());
        if let Some(topic) = topic.filter(|_| !clean_stop && checkpointed.recovery_point == Offset::ZERO) {
            partition_metadata::rewrite_if_lost(&*files, &folder, topic)?;
        }
        let is_damaged = files.facts(&folder.join(DAMAGED))?.is_some();
        let (mut log, mut recovery) = Log::open_reporting(files.clone(), folder, settings, checkpointed, now, report)?;
        recovery.is_journal_damaged = is_damaged;
        if recovery.may_have_lost() {
            // This comes first, because the checkpoint is the only other evidence of the loss.
            let _refused = past_incarnations::forget(&*files, directory);
        }
        if log.recovery_point() < checkpointed.recovery_point || log.cleaned < checkpointed.cleaned {
            // The disk lost synced records. The records that replace them will not be synced yet.
            RecoveryPoints(checkpoints).lower(&partition, &mut log)?;
        }
        Ok((log, recovery))
    }
}

/// Durably creates a folder and its parents.
fn create_synced(files: &dyn Files, path: &Path) -> Result<(), FileError> {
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

fn find_partitions(files: &dyn Files, path: &Path) -> Result<Folders, FileError> {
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
    partitions.sort_unstable_by(|one, other| one.partition.cmp(&other.partition));
    Ok((partitions, others))
}
