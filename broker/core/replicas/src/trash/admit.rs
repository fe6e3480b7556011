//! Moves the replicas of deleted topics into the trash, and finds them there again at startup.
//!
//! The topic's note is durable first. Then each log is closed and synced together with its own note, and its folder is
//! renamed last. A start repeats these steps for every folder that still has its old name.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use ottla_commit_log::close::ClosingLog;
use ottla_commit_log::layout::{PartitionFolder, TRASH_NOTE, topic_of_trash};
use ottla_commit_log::{FileError, FileFault, Log, partition_metadata};
use ottla_config::Properties;
use ottla_config::trash::RETENTION;
use ottla_metadata::{Image, Removal};
use ottla_vocabulary::{LeaderEpoch, Offset, TopicId, TopicName, TopicPartition};
use ottla_waiting::Work;
use ottla_wire::describe_log_dirs_response::{TrashedConfig, TrashedOpenTransaction, TrashedReplica, TrashedTopic};

use super::{Note, Tombstone, Trash, Unsaved};
use crate::directory::Directory;
use crate::partition::Partition;
use crate::replicas::Replicas;
use crate::settings;
use crate::tiered::Hold;

/// A replica of a deleted topic that still has its folder.
struct Leaving {
    name: TopicPartition,
    /// `None` if the log was not opened since startup.
    log: Option<Log>,
    /// Another directory has a copy too, and may have the later one.
    has_twin: bool,
}

impl Replicas {
    /// Handles the topics that an image no longer has, before its new topics are applied. `removals` has those whose
    /// deletion was replayed, and lacks those that a snapshot has skipped.
    pub fn on_topics_deleted(
        self: &Arc<Self>,
        before: &Image,
        image: &Image,
        deleted: &[TopicId],
        removals: &BTreeMap<TopicId, Removal>,
    ) {
        for (id, removal) in removals {
            if let Some(expiry) = self.expiry_of(&removal.topic.name, Some(removal)) {
                self.hold_objects(*id, Hold::Initial(expiry));
            } else if removal.settings.contains_key(RETENTION) {
                // The store may still have an earlier retention of the topic.
                self.hold_objects(*id, Hold::Initial(0));
            }
        }
        for known in deleted.iter().filter_map(|id| Removal::of(before, *id)) {
            self.delete_topic(&known, removals.get(&known.topic.id));
        }
        if before.end == Offset::ZERO {
            for (id, folders) in self.found_of_absent_topics(image) {
                self.admit_found(id, &folders, removals.get(&id));
            }
        }
        self.store_holds();
    }

    /// Returns until when a topic that is deleted now is kept, if at all.
    fn expiry_of(&self, name: &TopicName, removal: Option<&Removal>) -> Option<i64> {
        let own = removal.and_then(|removal| removal.settings.get(RETENTION));
        let retention_ms = self.view.config().ottla.trash.retention_ms_of(own.map(String::as_str));
        (0 < retention_ms && !name.is_internal()).then(|| self.wall_ms().saturating_add(retention_ms))
    }

    pub(super) fn wall_ms(&self) -> i64 {
        self.disks.runtime().now().wall.0
    }

    /// Deletes a topic that was `known` from the previous image.
    fn delete_topic(self: &Arc<Self>, known: &Removal, removal: Option<&Removal>) {
        let id = known.topic.id;
        let indexes = known.topic.partitions.keys();
        if !self.admit(id, &known.topic.name, removal.or(Some(known))) {
            // A broker that misses the topic's own retention of 0 would apply the brokers' default.
            if 0 < self.view.config().ottla.trash.retention_ms {
                let tombstone = Tombstone { is_purged: false, at_ms: self.wall_ms() };
                self.trashes().for_each(|(_, trash)| trash.add_tombstone(id, tombstone));
            }
            return indexes.for_each(|index| self.delete(id, *index));
        }
        if let Some(offsets) = removal.and_then(|removal| removal.offsets_topic.as_ref()) {
            for (index, described) in &offsets.partitions {
                if described.leader == Some(self.view.identity.node_id)
                    && let Some(trash) = self.get(offsets.id, *index).ok().and_then(|partition| partition.trash())
                {
                    let unsaved = Unsaved { id, name: known.topic.name.clone(), epoch: described.leader_epoch };
                    trash.unsaved.lock().entry(*index).or_default().push(unsaved);
                }
            }
        }
        let mut by_place = BTreeMap::<usize, Vec<Arc<Partition>>>::new();
        for partition in indexes.filter_map(|index| self.withdraw(id, *index)) {
            let place = partition.directory().place;
            by_place.entry(place).or_default().push(partition);
        }
        for (place, partitions) in by_place {
            let this = Arc::clone(self);
            let removal = removal.cloned();
            self.disks.queue(self.directories[place].disk, Work::Arrange, move || {
                // A move between disks may have ended meanwhile. The directory is final once the partition is closed.
                let mut closed = BTreeMap::<usize, Vec<Leaving>>::new();
                for partition in partitions {
                    // The journal may reuse the pages of a closed partition at once.
                    if partition.directory().group_commit.is_some() {
                        let _reported = partition.sync_all();
                    }
                    let leaving = Leaving { name: partition.name.clone(), log: partition.close(), has_twin: false };
                    closed.entry(partition.directory().place).or_default().push(leaving);
                }
                for (place, leaving) in closed {
                    this.keep_replicas(place, id, removal.as_ref(), leaving);
                }
            });
        }
    }

    /// Keeps the folders of a topic that was deleted before this start. Without a trash, they become strays later.
    fn admit_found(self: &Arc<Self>, id: TopicId, folders: &[(usize, TopicPartition)], removal: Option<&Removal>) {
        let Some((_, first)) = folders.first() else { return };
        self.admit(id, &first.topic, removal);
        for (directory, _) in self.trashes().filter(|(_, trash)| trash.contains(id)) {
            let place = directory.place;
            let leaving = folders.iter().filter(|(found_in, _)| *found_in == place).map(|(_, name)| {
                let has_twin = folders.iter().any(|(other, twin)| *other != place && twin == name);
                Leaving { name: name.clone(), log: None, has_twin }
            });
            let leaving: Vec<Leaving> = leaving.collect();
            let this = Arc::clone(self);
            let removal = removal.cloned();
            self.disks
                .queue(directory.disk, Work::Arrange, move || this.keep_replicas(place, id, removal.as_ref(), leaving));
        }
    }

    /// Adds a topic to the trash of every directory, because any may hold a coordinator. Returns whether it is kept.
    fn admit(&self, id: TopicId, name: &TopicName, removal: Option<&Removal>) -> bool {
        let Some(expires_at_ms) = self.expiry_of(name, removal) else { return false };
        let settings = removal.into_iter().flat_map(|removal| removal.settings.iter());
        let first = removal.and_then(|removal| removal.topic.partitions.values().next());
        let coordinators =
            |removal: &Removal| removal.offsets_topic.as_ref().map_or(0, |topic| topic.partitions.len() as i32);
        let note = Note::new(&TrashedTopic {
            topic_id: id.0,
            name: name.as_str().into(),
            partition_count: removal.map_or(-1, |removal| removal.topic.partitions.len() as i32),
            replication_factor: first.map_or(-1, |partition| partition.target_factor() as i16),
            deleted_at_ms: self.wall_ms(),
            expires_at_ms,
            coordinator_count: removal.map_or(-1, coordinators),
            configs: settings.map(|(name, value)| TrashedConfig { name: name.into(), value: value.into() }).collect(),
            ..TrashedTopic::default()
        });
        // Only the store knows the retention of a stray's topic.
        if removal.is_some() {
            self.hold_objects(id, Hold::Initial(expires_at_ms));
        }
        for (directory, trash) in self.trashes() {
            trash.index.lock().insert(id, Some(note.clone()));
            let trash = Arc::clone(trash);
            // The directory's maintenance repeats this after a failure, and reports it.
            self.disks.queue(directory.disk, Work::Arrange, move || drop(trash.with_topic(id, |_| Ok(()))));
        }
        true
    }

    /// Returns the directories that have not failed, each with its trash.
    fn trashes(&self) -> impl Iterator<Item = (&Arc<Directory>, &Arc<Trash>)> {
        let is_broker = self.view.config().roles.broker;
        let directories = self.directories.iter().filter(move |_| is_broker);
        directories.filter_map(|directory| Some((directory, directory.usable_trash()?)))
    }

    /// Moves a topic's replicas in one directory into its trash. A failed directory leaves them to the next start.
    fn keep_replicas(
        self: &Arc<Self>,
        place: usize,
        id: TopicId,
        removal: Option<&Removal>,
        mut replicas: Vec<Leaving>,
    ) {
        let directory = &self.directories[place];
        let Some(trash) = directory.usable_trash() else { return };
        directory.files.with(|files| {
            replicas
                .retain(|one| files.as_ref().is_some_and(|files| one.log.is_some() || files.has_found(&one.name, id)));
        });
        let found = trash.with_topic(id, |topic| Ok(topic.is_stray));
        let mut closing = Vec::new();
        for replica in replicas {
            let name = replica.name.clone();
            let is_deleted = removal.is_some() || replica.log.is_some();
            match found.clone().and_then(|_| self.begin_closing(directory, id, removal, replica)) {
                Ok(begun) => closing.extend(begun.map(|(log, note)| (name, is_deleted, log, note))),
                Err(error) => self.on_unkept(directory, &name, id, is_deleted, &error),
            }
        }
        directory.files.with(|files| {
            if let Some(files) = files {
                files.sync_closing(closing.iter_mut().map(|(_, _, log, _)| log));
            }
        });
        for (name, is_deleted, log, note) in closing {
            // The topic is gone already if its retention was very short.
            let is_stray = found.clone().ok().flatten().unwrap_or(!is_deleted);
            let renamed = log.finish().and_then(|_| match is_stray {
                true => self.set_aside(&directory.path, &name).map(Some),
                false => self.rename_deleted(directory, &name, id),
            });
            match renamed {
                Ok(Some(folder)) if trash.add_replica(&folder, &note) => {
                    tracing::info!(partition = %name, "moved the replica of a deleted topic to the trash");
                }
                Ok(Some(folder)) if !is_stray => self.queue_removal(place, folder),
                Ok(_) => {}
                Err(error) => self.on_unkept(directory, &name, id, is_deleted, &error),
            }
        }
        if let Err(error) = self.files.sync_folder(&directory.path) {
            directory.on_trash_error(&error);
        }
    }

    /// Writes the last files of a log, with its note. Recovers the log first if it is not open.
    fn begin_closing(
        &self,
        directory: &Directory,
        id: TopicId,
        removal: Option<&Removal>,
        replica: Leaving,
    ) -> Result<Option<(ClosingLog, Note)>, FileError> {
        let mut was_in_sync = removal.is_some_and(|removal| self.is_complete(directory, removal, &replica));
        let mut log = match replica.log {
            Some(log) => log,
            None => {
                let found = directory.files.with(|files| files.as_ref().map(|files| files.found_log(&replica.name)));
                let is_there = self.files.facts(&directory.path.join(replica.name.to_string()))?.is_some();
                let Some(found) = found.filter(|_| is_there) else { return Ok(None) };
                let own = removal.into_iter().flat_map(|removal| removal.settings.iter());
                let own: Properties = own.map(|(name, value)| (name.as_str(), value.as_str())).collect();
                let settings = settings::of_overrides(&self.view.config(), &own, &replica.name.topic);
                let (log, recovery) = found.open(settings.log, self.disks.runtime().now())?;
                was_in_sync &= !recovery.may_have_lost();
                log
            }
        };
        let leader = removal.and_then(|removal| removal.topic.partition(replica.name.partition)?.leader);
        let noted = TrashedReplica {
            partition_index: replica.name.partition.0,
            was_leader: was_in_sync && leader == Some(self.view.identity.node_id),
            was_in_sync,
            ..measure(&log)
        };
        let note = Note::new(&TrashedTopic { topic_id: id.0, replicas: vec![noted].into(), ..TrashedTopic::default() });
        log.add_file(TRASH_NOTE, note.bytes())?;
        Ok(Some((log.begin_close()?, note)))
    }

    /// Returns whether a replica had all committed records at the deletion, and no power failure can have taken any.
    fn is_complete(&self, directory: &Directory, removal: &Removal, replica: &Leaving) -> bool {
        let own = self.view.identity.node_id;
        let Some(described) = removal.topic.partition(replica.name.partition) else { return false };
        let Some(registered) = removal.cluster.broker(own) else { return false };
        // A directory whose sync has failed may be unable to record that. The others and the controller do.
        let mut trashes = self.directories.iter().filter_map(|directory| directory.trash.as_ref());
        let is_past = trashes.all(|trash| trash.past_incarnations.contain(registered.epoch, registered.incarnation))
            && directory.id.is_some_and(|id| registered.has_online_directory(id));
        // A log that is open may have been created in place of a lost one.
        let may_be_lost = replica.log.is_some() && self.has_lost();
        let is_intact = registered.incarnation == self.view.incarnation || (is_past && !may_be_lost);
        let is_latest = !replica.has_twin || described.directory_of(own) == directory.id;
        is_intact && is_latest && described.has_all_committed(own)
    }

    fn rename_deleted(
        &self,
        directory: &Directory,
        name: &TopicPartition,
        id: TopicId,
    ) -> Result<Option<String>, FileError> {
        let unique = self.unique();
        directory.files.with(|files| {
            // After a move between disks, this is not the thread that creates a new topic with the same name.
            let owner = partition_metadata::read(&*self.files, &directory.path.join(name.to_string()))?;
            let files = files.as_mut().filter(|_| owner.is_none_or(|owner| owner == id));
            files.map(|files| files.rename_for_removal(name, unique)).transpose()
        })
    }

    /// Erases a replica for which the disk has no room. After any other error, its folder stays for the next start.
    fn on_unkept(
        self: &Arc<Self>,
        directory: &Directory,
        name: &TopicPartition,
        id: TopicId,
        is_deleted: bool,
        error: &FileError,
    ) {
        tracing::error!(partition = %name, "keep the replica of a deleted topic in the trash: {error}");
        directory.health.on_refusal(error);
        if is_deleted && error.fault == FileFault::Full {
            match self.rename_deleted(directory, name, id) {
                Ok(Some(folder)) => self.queue_removal(directory.place, folder),
                Ok(None) => {}
                Err(error) => directory.on_trash_error(&error),
            }
        }
    }

    /// Reads the notes of the deleted and stray folders that were found at startup, and removes the deleted ones that have
    /// none. The start does not wait for it.
    pub(crate) fn load_trash(self: &Arc<Self>, place: usize, folders: Vec<String>) {
        let directory = self.directory(place);
        let Some(trash) = directory.trash.clone() else { return };
        // The directory's maintenance repeats this after a failure, and reports it.
        drop(trash.load_tombstones(&self.view.image()));
        self.release_purged(&trash);
        if trash.is_empty() {
            folders
                .into_iter()
                .filter(|folder| PartitionFolder::of(folder) == PartitionFolder::Deleted)
                .for_each(|folder| self.queue_removal(place, folder));
            return trash.is_loaded.store(true, Ordering::Release);
        }
        let this = Arc::clone(self);
        self.disks.queue(directory.disk, Work::Upkeep, move || {
            for folder in folders {
                match this.load_folder(&trash, &folder) {
                    Ok(false) if PartitionFolder::of(&folder) == PartitionFolder::Deleted => {
                        this.queue_removal(place, folder);
                    }
                    Ok(_) => {}
                    Err(error) => directory.on_trash_error(&error),
                }
            }
            trash.is_loaded.store(true, Ordering::Release);
            this.store_holds();
        });
    }

    /// Returns whether a folder belongs to the trash.
    fn load_folder(&self, trash: &Trash, folder: &str) -> Result<bool, FileError> {
        if let Some(id) = topic_of_trash(folder) {
            let found = trash.with_topic(id, |topic| {
                // A stray's expiry may be earlier than its topic's.
                if !topic.is_stray || self.wall_ms() < topic.pinned_until_ms {
                    self.hold_objects(id, Hold::Extended(topic.kept_until_ms()));
                }
                Ok(())
            });
            return Ok(found?.is_some());
        }
        let Some(note) = Note::load(&*self.files, &trash.path.join(folder).join(TRASH_NOTE))? else { return Ok(false) };
        let id = TopicId(note.read().topic_id);
        let is_stray = trash.with_topic(id, |topic| Ok(topic.is_stray))?;
        // A replica whose closing has failed can become a stray with a note, but without durable records.
        Ok(is_stray == Some(PartitionFolder::of(folder) == PartitionFolder::Stray) && trash.add_replica(folder, &note))
    }
}

fn measure(log: &Log) -> TrashedReplica<'static> {
    let open = log.producers().producers().filter_map(|(producer, entry)| {
        Some(TrashedOpenTransaction { producer_id: producer.0, first_offset: entry.transaction_start?.0 })
    });
    TrashedReplica {
        last_epoch: log.last_epoch().unwrap_or(LeaderEpoch::NONE).0,
        log_start_offset: log.partition_start().0,
        local_start_offset: log.log_start().0,
        high_watermark: log.high_watermark().0,
        log_end_offset: log.log_end().0,
        size_bytes: log.bytes().cast_signed(),
        open_transactions: open.collect(),
        ..TrashedReplica::default()
    }
}
