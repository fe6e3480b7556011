//! The folders of local replicas: choosing their directories, opening, creating and deleting logs, and setting strays
//! aside. Files are touched only on disk threads.

mod room;
mod survivors;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use ottla_commit_log::layout::{PARTITION_METADATA, PartitionFolder, stray_folder};
use ottla_commit_log::{FileError, Files, FoundLog, Log, LogDirectory, past_incarnations};
use ottla_config::BrokerConfig;
use ottla_controller::metadata_partition;
use ottla_metadata::Image;
use ottla_vocabulary::{TopicId, TopicPartition, Uuid};
use ottla_waiting::{Lock, Team, Work, ranks};

use self::survivors::Survivors;
use crate::directory::{Directories, Directory, FoundDirectory};
use crate::env::Env;
use crate::partition::{Partition, Phase};
use crate::table::Table;

/// The directories in which each partition was found at startup, with the topic id if the folder records one.
type FoundFolders = BTreeMap<TopicPartition, Vec<(usize, Option<TopicId>)>>;

/// Knows which folders a broker found at startup, and which logs it has lost.
pub struct Folders {
    env: Arc<Env>,
    directories: Directories,
    table: Arc<Table>,
    /// Set until all partitions that existed before startup have been placed.
    found: Lock<Option<FoundFolders>>,
    /// Set until the broker has registered.
    survivors: Lock<Option<Survivors>>,
    /// The requested directories of replicas that do not exist yet.
    preferred: Lock<BTreeMap<TopicPartition, usize>>,
    /// A log was found to have lost synced records.
    has_lost: AtomicBool,
}

/// A partition's log after its folder was looked for.
enum Located {
    /// The log existed at startup, and may need a long recovery.
    Found(FoundLog),
    Created(Box<Log>),
}

impl Folders {
    pub(crate) fn new(env: &Arc<Env>, directories: &Directories, table: &Arc<Table>, found: FoundFolders) -> Arc<Self> {
        let survivors = Survivors { found: found.keys().cloned().collect(), ..Survivors::default() };
        Arc::new(Folders {
            env: Arc::clone(env),
            directories: Arc::clone(directories),
            table: Arc::clone(table),
            survivors: Lock::new(ranks::TABLE, Some(survivors)),
            found: Lock::new(ranks::TABLE, Some(found)),
            preferred: Lock::new(ranks::TABLE, BTreeMap::new()),
            has_lost: AtomicBool::new(false),
        })
    }

    /// Sets the directory for a replica that is created later. The controller's assignment takes precedence.
    pub(crate) fn prefer(&self, name: TopicPartition, place: usize) {
        self.preferred.with(|preferred| preferred.insert(name, place));
    }

    /// Chooses the directory of a new replica: the one that [has its folder](Folders::choose_copy), else the one that the
    /// controller assigned, else the [best one](Folders::roomiest).
    ///
    /// A replica that existed before startup and was not found is assumed to be in a directory that could not be
    /// opened, if there is one. Anywhere else it would start empty.
    pub(crate) fn choose(
        &self,
        config: &BrokerConfig,
        name: &TopicPartition,
        topic: TopicId,
        wanted: Option<Uuid>,
    ) -> usize {
        let (found, is_new) = self.found.with(|found| match found {
            Some(found) => (found.remove(name).unwrap_or_default(), false),
            None => (Vec::new(), true),
        });
        let is_wanted = |one: &Arc<Directory>| one.keeps_partitions && one.id.is_some() && one.id == wanted;
        let wanted = self.directories.iter().position(is_wanted);
        let ours = found.iter().filter(|(_, id)| id.is_none_or(|id| id == topic)).map(|(place, _)| *place);
        let here = self.choose_copy(name, &ours.collect::<Vec<_>>(), wanted);
        let unopened = || self.directories.iter().position(|directory| directory.id.is_none()).filter(|_| !is_new);
        let preferred = self.preferred.with(|preferred| preferred.remove(name));
        here.or(wanted).or(preferred).or_else(unopened).unwrap_or_else(|| self.roomiest(config))
    }

    /// Opens or creates the log of a partition on a thread of its disk.
    pub(crate) fn queue_open(self: &Arc<Self>, partition: &Arc<Partition>, topic: TopicId) {
        let (this, partition) = (Arc::clone(self), Arc::clone(partition));
        self.env.disks.queue(partition.disk(), Work::Arrange, move || this.open(partition, topic));
    }

    fn open(self: Arc<Self>, partition: Arc<Partition>, topic: TopicId) {
        if !partition.needs_log() {
            return;
        }
        let directory = Arc::clone(&partition.directory());
        match directory.files.with(|files| files.as_mut().map(|files| self.locate(files, &partition, topic))) {
            Some(Ok(Located::Found(log))) => {
                let team = || Team::new(&self.env.disks, directory.disk, self.env.view.config().log.recovery_threads);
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
            let opened = log.open_reporting(settings, self.env.now(), &mut report);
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
        let is_there = self.env.files.facts(&directory.path().join(name.to_string()))?.is_some();
        if is_there && directory.has_found(name, topic) {
            directory.adopt(name, topic)?;
            return Ok(Located::Found(directory.found_log(name)));
        }
        if self.is_starting() && directory.had_records(name) {
            directory.forget_incarnations();
            self.note_loss(name);
        }
        // A creation that failed halfway is retried every second, and must not leave a stray folder each time.
        if is_there && !directory.remove_unused(name, topic)? {
            set_aside(&self.env, directory.path(), name)?;
        }
        let settings = Arc::clone(&partition.settings.load().log);
        let log = directory.create_log(name, topic, settings, self.env.now())?;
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

    /// Removes the record of earlier processes from all directories. A completely failed disk keeps its record, which
    /// is harmless because all directories must agree.
    pub fn forget_incarnations(&self) {
        for directory in self.directories.iter().filter(|directory| directory.id.is_some()) {
            let (files, path) = (self.env.files.clone(), directory.path.clone());
            self.env.disks.queue(directory.disk, Work::Arrange, move || {
                let _refused = past_incarnations::forget(&*files, &path);
            });
        }
    }

    /// Returns the assigned directory if it has a folder of the partition, or else the first of `places`, which has the
    /// newest folder. A choice among several makes the last stop count as unclean.
    fn choose_copy(&self, partition: &TopicPartition, places: &[usize], assigned: Option<usize>) -> Option<usize> {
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

    /// Closes a partition, and queues the removal of its folder. Blocks on the disk.
    pub(crate) fn delete(&self, partition: &Partition, topic: TopicId) {
        let (log, unique) = (partition.close(), self.env.entropy.uuid());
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
            Some(Ok(folder)) => directory.queue_removal(&self.env, folder),
            Some(Err(error)) => {
                tracing::error!(partition = %partition.name, "delete the partition: {error}");
                partition.directory().health.on_refusal(&error);
            }
            None => {}
        }
    }

    /// Returns the folders found at startup whose topics an image lacks, each with its directory.
    pub(crate) fn of_absent_topics(&self, image: &Image) -> BTreeMap<TopicId, Vec<(usize, TopicPartition)>> {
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

    /// Returns whether some folders that were found at startup may still belong to partitions that are not placed yet.
    pub(crate) fn is_starting(&self) -> bool {
        self.found.with(|found| found.is_some())
    }

    /// Makes all later partitions count as new.
    pub(crate) fn end_startup(&self) {
        self.found.with(|found| *found = None);
    }

    /// Sets aside the folders of unknown partitions in a directory. Returns the deleted and stray folders that it had at
    /// startup.
    pub(crate) fn set_strays_aside(&self, place: usize) -> Vec<String> {
        let ours = self.table.of_directory(place);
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
            let is_there = matches!(self.env.files.facts(&directory.path.join(partition.to_string())), Ok(Some(_)));
            if is_there && let Err(error) = set_aside(&self.env, &directory.path, partition) {
                tracing::error!("set a stray partition aside: {error}");
            }
        }
        deleted
    }
}

/// Renames the folder of an unknown topic as a stray instead of deleting it, because an administrator may still want the
/// data. Returns the new name.
pub(crate) fn set_aside(env: &Env, directory: &Path, partition: &TopicPartition) -> Result<String, FileError> {
    let folder = directory.join(partition.to_string());
    let name = stray_folder(partition, env.entropy.uuid());
    let stray = directory.join(&name);
    tracing::warn!(from = %folder.display(), to = %stray.display(), "renaming a folder that belongs to no known replica of this broker");
    env.files.rename(&folder, &stray).map(|()| name)
}

/// Lists the folders of each partition in the directories of `log.dirs`, except strays. They are sorted by the time
/// of their `partition.metadata`, the newest first.
pub(crate) fn found_folders(files: &dyn Files, directories: &[FoundDirectory]) -> FoundFolders {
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
