//! The folders of local replicas: opening, creating and deleting logs, and setting strays aside. This runs on disk
//! threads.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use ottla_commit_log::layout::{PARTITION_METADATA, PartitionFolder, stray_folder};
use ottla_commit_log::{FileError, Files, FoundLog, Log, LogDirectory};
use ottla_controller::metadata_partition;
use ottla_metadata::Image;
use ottla_vocabulary::{TopicId, TopicPartition};
use ottla_waiting::{Team, Work};

use super::{FoundFolders, Replicas};
use crate::directory::FoundDirectory;
use crate::partition::{Partition, Phase};

/// A partition's log after its folder was looked for.
enum Located {
    /// The log existed at startup, and may need a long recovery.
    Found(FoundLog),
    Created(Box<Log>),
}

impl Replicas {
    pub(super) fn queue_open(self: &Arc<Self>, partition: &Arc<Partition>, topic: TopicId) {
        let (this, partition) = (Arc::clone(self), Arc::clone(partition));
        self.disks.queue(partition.disk(), Work::Arrange, move || this.open(partition, topic));
    }

    fn open(self: Arc<Self>, partition: Arc<Partition>, topic: TopicId) {
        if !partition.needs_log() {
            return;
        }
        let directory = Arc::clone(&partition.directory());
        match directory.files.with(|files| files.as_mut().map(|files| self.locate(files, &partition, topic))) {
            Some(Ok(Located::Found(log))) => {
                let team = || Team::new(&self.disks, directory.disk, self.view.config().log.recovery_threads);
                directory.recovery.get_or_init(team).queue(Box::new(move || self.recover(&partition, log)));
            }
            // Installed even if the partition was deleted meanwhile, so that the deletion finds the log.
            Some(Ok(Located::Created(log))) => partition.open(*log),
            Some(Err(error)) => partition.open_with(|| Err(error)),
            None => partition.enter(Phase::Closed),
        }
    }

    fn recover(&self, partition: &Partition, log: FoundLog) {
        partition.open_with(|| {
            let settings = Arc::clone(&partition.settings.load().log);
            let mut counted = 0;
            let mut report = |left: usize| {
                let change = left.wrapping_sub(std::mem::replace(&mut counted, left));
                partition.directory().unscanned_segments.fetch_add(change as u64, Ordering::Relaxed);
            };
            let opened = log.open_reporting(settings, self.disks.runtime().now(), &mut report);
            report(0);
            let (log, recovery) = opened?;
            if recovery.may_have_lost() {
                self.note_loss(&partition.name);
            }
            self.on_recovered(partition, &log, recovery)?;
            if 0 < recovery.bytes_cut {
                let bytes = recovery.bytes_cut;
                tracing::warn!(partition = %partition.name, bytes, "truncated incomplete batches after an unclean stop");
            }
            Ok(log)
        });
    }

    /// Finds a partition's log if the directory has it, and creates it otherwise.
    fn locate(
        &self,
        directory: &mut LogDirectory,
        partition: &Partition,
        topic: TopicId,
    ) -> Result<Located, FileError> {
        let name = &partition.name;
        let is_there = self.files.facts(&directory.path().join(name.to_string()))?.is_some();
        if is_there && directory.has_found(name, topic) {
            directory.adopt(name, topic)?;
            return Ok(Located::Found(directory.found_log(name)));
        }
        if self.found.with(|found| found.is_some()) && directory.had_records(name) {
            directory.forget_incarnations();
            self.note_loss(name);
        }
        // A creation that failed halfway is retried every second, and must not leave a stray folder each time.
        if is_there && !directory.remove_unused(name, topic)? {
            self.set_aside(directory.path(), name)?;
        }
        let settings = Arc::clone(&partition.settings.load().log);
        let log = directory.create_log(name, topic, settings, self.disks.runtime().now())?;
        self.on_created(partition, &log)?;
        Ok(Located::Created(Box::new(log)))
    }

    /// Records a loss of data, so that the registration does not claim a clean shutdown.
    fn note_loss(&self, partition: &TopicPartition) {
        tracing::error!(%partition, "synced records are missing; this broker will register as stopped uncleanly");
        self.mark_unclean();
    }

    /// Makes the last stop count as unclean, even if this process is killed before it registers.
    fn mark_unclean(&self) {
        self.has_lost.store(true, Ordering::Release);
        self.forget_incarnations();
    }

    /// Returns the assigned directory if it has a folder of the partition, or else the first of `places`, which has the
    /// newest folder. A choice among several makes the last stop count as unclean.
    pub(super) fn choose_copy(
        &self,
        partition: &TopicPartition,
        places: &[usize],
        assigned: Option<usize>,
    ) -> Option<usize> {
        if assigned.is_some_and(|assigned| places.contains(&assigned)) {
            return assigned;
        }
        // The newest folder is only a guess, because the clock may have been set back.
        if let [newest, _, ..] = places {
            let directory = self.directories[*newest].path.display();
            tracing::error!(%partition, %directory, "using the newest of several folders of a replica; this broker will register as stopped uncleanly");
            self.mark_unclean();
        }
        places.first().copied()
    }

    /// Returns whether records that were synced before startup may be missing.
    pub fn has_lost(&self) -> bool {
        self.has_lost.load(Ordering::Acquire)
    }

    /// Renames the folder of an unknown topic as a stray instead of deleting it, because an administrator may still
    /// want the data. Returns the new name.
    pub(crate) fn set_aside(&self, directory: &Path, partition: &TopicPartition) -> Result<String, FileError> {
        let folder = directory.join(partition.to_string());
        let name = stray_folder(partition, self.entropy.uuid());
        let stray = directory.join(&name);
        tracing::warn!(from = %folder.display(), to = %stray.display(), "renaming a folder that belongs to no known replica of this broker");
        self.files.rename(&folder, &stray).map(|()| name)
    }

    pub(super) fn delete_files(self: &Arc<Self>, partition: &Partition, topic: TopicId) {
        let (log, unique) = (partition.close(), self.entropy.uuid());
        let directory = partition.directory();
        let deleted = directory.files.with(|files| {
            let files = files.as_mut()?;
            let deleted = match log {
                Some(log) => files.delete_log(&partition.name, log, unique).map(Some),
                // If the folder stayed, it would be mistaken for the replica should the partition ever return.
                None => files.delete_unopened(&partition.name, topic, unique),
            };
            deleted.transpose()
        });
        match deleted {
            Some(Ok(folder)) => self.queue_removal(directory.place, folder),
            Some(Err(error)) => {
                tracing::error!(partition = %partition.name, "delete the partition: {error}");
                partition.directory().health.on_refusal(&error);
            }
            None => {}
        }
    }

    /// Queues the removal of a folder that was renamed for deletion.
    pub(crate) fn queue_removal(self: &Arc<Self>, place: usize, folder: String) {
        let this = Arc::clone(self);
        self.disks.queue(self.directories[place].disk, Work::Upkeep, move || this.remove(place, folder));
    }

    /// Returns the folders found at startup whose topics an image lacks, each with its directory.
    pub(crate) fn found_of_absent_topics(&self, image: &Image) -> BTreeMap<TopicId, Vec<(usize, TopicPartition)>> {
        let mut absent = BTreeMap::<TopicId, Vec<_>>::new();
        self.found.with(|found| {
            for (name, folders) in found.iter().flatten() {
                for (place, id) in folders {
                    if let Some(id) = id.filter(|id| image.topics.get(*id).is_none()) {
                        absent.entry(id).or_default().push((*place, name.clone()));
                    }
                }
            }
        });
        absent
    }

    /// Sets aside the folders of unknown partitions, and loads the trash. Partitions that appear after this are new.
    pub fn set_strays_aside(self: &Arc<Self>) {
        self.found.with(|found| *found = None);
        for place in self.opened_directories().filter(|place| self.directories[*place].keeps_partitions) {
            let this = Arc::clone(self);
            self.disks.queue(self.directories[place].disk, Work::Arrange, move || this.set_strays_aside_in(place));
        }
    }

    fn set_strays_aside_in(self: &Arc<Self>, place: usize) {
        let ours = self.of_directory(place);
        let ours: BTreeSet<&TopicPartition> = ours.iter().map(|one| &one.name).collect();
        let directory = &self.directories[place];
        let (found, deleted) = directory.files.with(|files| {
            let Some(files) = files else { return (Vec::new(), Vec::new()) };
            let found = files.partitions().iter().filter(|found| found.partition != metadata_partition());
            let deleted = files
                .others()
                .iter()
                .filter(|(_, kind)| matches!(kind, PartitionFolder::Deleted | PartitionFolder::Stray));
            let found: Vec<TopicPartition> = found.map(|found| found.partition.clone()).collect();
            (found, deleted.map(|(name, _)| name.clone()).collect::<Vec<_>>())
        });
        for partition in found.iter().filter(|partition| !ours.contains(partition)) {
            let is_there = matches!(self.files.facts(&directory.path.join(partition.to_string())), Ok(Some(_)));
            if is_there && let Err(error) = self.set_aside(&directory.path, partition) {
                tracing::error!("set a stray partition aside: {error}");
            }
        }
        self.load_trash(place, deleted);
    }
}

/// Lists the folders of each partition in the directories of `log.dirs`, except strays. They are sorted by the time
/// of their `partition.metadata`, the newest first.
pub(super) fn found_folders(files: &dyn Files, directories: &[FoundDirectory]) -> FoundFolders {
    let mut found = FoundFolders::new();
    for (place, directory) in directories.iter().enumerate().filter(|(_, directory)| directory.keeps_partitions) {
        let partitions =
            directory.opened.iter().flat_map(|opened| opened.partitions().iter().filter(|one| !opened.is_stray(one)));
        for one in partitions.filter(|one| one.partition != metadata_partition()) {
            found.entry(one.partition.clone()).or_default().push((place, one.topic));
        }
    }
    for (name, folders) in found.iter_mut().filter(|(_, folders)| 1 < folders.len()) {
        folders.sort_by_cached_key(|(place, _)| {
            let path = directories[*place].path.join(name.to_string()).join(PARTITION_METADATA);
            Reverse(files.facts(&path).ok().flatten().map(|facts| facts.modified))
        });
    }
    found
}
