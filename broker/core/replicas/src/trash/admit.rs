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
use ottla_metadata::Removal;
use ottla_vocabulary::{LeaderEpoch, TopicId, TopicName, TopicPartition};
use ottla_waiting::Work;
use ottla_wire::describe_log_dirs_response::{TrashedConfig, TrashedOpenTransaction, TrashedReplica, TrashedTopic};

use super::{Bin, Note, Tombstone, Trash};
use crate::folders::set_aside;
use crate::settings;
use crate::tiered::Expiry;

/// A replica of a deleted topic that is out of service, and still has its folder.
pub(crate) struct ClosedReplica {
    pub(crate) name: TopicPartition,
    /// `None` if the log was not opened since startup.
    pub(crate) log: Option<Log>,
    /// Another directory has a copy too, and may have the later one.
    pub(crate) has_twin: bool,
    /// The log may have been created in place of a lost one.
    pub(crate) may_be_lost: bool,
}

impl Trash {
    /// Tells tiered storage how long the objects of topics stay whose deletion was replayed.
    pub(crate) fn note_expiries(&self, removals: &BTreeMap<TopicId, Removal>) {
        let Some(tier) = &self.tier else { return };
        for (id, removal) in removals {
            if let Some(expiry) = self.expiry_of(&removal.topic.name, Some(removal)) {
                tier.note_expiry(*id, Expiry::Initial(expiry));
            } else if removal.settings.contains_key(RETENTION) {
                // The store may still have an earlier retention of the topic.
                tier.note_expiry(*id, Expiry::Initial(0));
            }
        }
    }

    /// Returns until when a topic that is deleted now is kept, if at all.
    fn expiry_of(&self, name: &TopicName, removal: Option<&Removal>) -> Option<i64> {
        let own = removal.and_then(|removal| removal.settings.get(RETENTION));
        let retention_ms = self.env.view.config().ottla.trash.retention_ms_of(own.map(String::as_str));
        (0 < retention_ms && !name.is_internal()).then(|| self.env.now().wall.0.saturating_add(retention_ms))
    }

    /// Adds a topic to the trash of every directory, because any may have a coordinator. Returns whether it is kept.
    pub(crate) fn admit(&self, id: TopicId, name: &TopicName, removal: Option<&Removal>) -> bool {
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
            deleted_at_ms: self.env.now().wall.0,
            expires_at_ms,
            coordinator_count: removal.map_or(-1, coordinators),
            configs: settings.map(|(name, value)| TrashedConfig { name: name.into(), value: value.into() }).collect(),
            ..TrashedTopic::default()
        });
        // Only the store knows the retention of a stray's topic.
        if let (Some(tier), Some(_)) = (&self.tier, removal) {
            tier.note_expiry(id, Expiry::Initial(expires_at_ms));
        }
        for bin in self.admitting() {
            bin.inventory.index.lock().insert(id, Some(note.clone()));
            let inventory = Arc::clone(&bin.inventory);
            // The directory's maintenance repeats this after a failure, and reports it.
            self.env.disks.queue(bin.directory.disk, Work::Arrange, move || drop(inventory.with_topic(id, |_| Ok(()))));
        }
        true
    }

    /// Notes the deletion of a topic that is not kept. A broker that misses the topic's own retention of 0 would apply
    /// the brokers' default.
    pub(crate) fn on_bypassed(&self, id: TopicId) {
        if 0 < self.env.view.config().ottla.trash.retention_ms {
            let tombstone = Tombstone { is_purged: false, at_ms: self.env.now().wall.0 };
            self.admitting().for_each(|bin| bin.inventory.add_tombstone(id, tombstone));
        }
    }

    /// Takes the replicas that an admitted topic has in one directory. Blocks on the disk.
    pub(crate) fn keep(&self, place: usize, id: TopicId, removal: Option<&Removal>, replicas: Vec<ClosedReplica>) {
        if let Some(bin) = self.bin(place) {
            bin.keep_replicas(id, removal, replicas);
        }
    }

    /// Keeps the folders of a topic that was deleted before this start. Without a trash, they become strays later.
    pub(crate) fn admit_found(&self, id: TopicId, folders: &[(usize, TopicPartition)], removal: Option<&Removal>) {
        let Some((_, first)) = folders.first() else { return };
        self.admit(id, &first.topic, removal);
        for bin in self.admitting().filter(|bin| bin.inventory.contains(id)) {
            let (place, disk) = (bin.directory.place, bin.directory.disk);
            let replicas = folders.iter().filter(|(found_in, _)| *found_in == place).map(|(_, name)| {
                let has_twin = folders.iter().any(|(other, twin)| *other != place && twin == name);
                ClosedReplica { name: name.clone(), log: None, has_twin, may_be_lost: false }
            });
            let (bin, removal, replicas) = (Arc::clone(bin), removal.cloned(), replicas.collect());
            self.env.disks.queue(disk, Work::Arrange, move || bin.keep_replicas(id, removal.as_ref(), replicas));
        }
    }

    /// Returns the bins that take deleted topics.
    fn admitting(&self) -> impl Iterator<Item = &Arc<Bin>> {
        let is_broker = self.env.view.config().roles.broker;
        self.bins.iter().filter(move |bin| is_broker && bin.is_usable())
    }

    /// Reads the notes of the deleted and stray folders that were found at startup, and removes the deleted ones that have
    /// none. The start does not wait for it.
    pub(crate) fn load(&self, place: usize, folders: Vec<String>) {
        let Some(bin) = self.bin(place).cloned() else { return };
        // The directory's maintenance repeats this after a failure, and reports it.
        drop(bin.inventory.load_tombstones(&self.env.view.image()));
        bin.note_purges();
        let is_deleted = |folder: &String| PartitionFolder::of(folder) == PartitionFolder::Deleted;
        if bin.inventory.is_empty() {
            folders.into_iter().filter(is_deleted).for_each(|folder| bin.directory.queue_removal(&self.env, folder));
            return bin.inventory.is_loaded.store(true, Ordering::Release);
        }
        self.env.disks.queue(bin.directory.disk, Work::Upkeep, move || {
            for folder in folders {
                match bin.load_folder(&folder) {
                    Ok(false) if is_deleted(&folder) => bin.directory.queue_removal(&bin.env, folder),
                    Ok(_) => {}
                    Err(error) => bin.on_error(&error),
                }
            }
            bin.inventory.is_loaded.store(true, Ordering::Release);
            bin.store_expiries();
        });
    }
}

impl Bin {
    /// Moves a topic's replicas into the bin. A failed directory leaves them to the next start.
    fn keep_replicas(&self, id: TopicId, removal: Option<&Removal>, mut replicas: Vec<ClosedReplica>) {
        if !self.is_usable() {
            return;
        }
        self.directory.files.with(|files| {
            replicas
                .retain(|one| files.as_ref().is_some_and(|files| one.log.is_some() || files.has_found(&one.name, id)));
        });
        let found = self.inventory.with_topic(id, |topic| Ok(topic.is_stray));
        let mut closing = Vec::new();
        for replica in replicas {
            let name = replica.name.clone();
            let is_deleted = removal.is_some() || replica.log.is_some();
            match found.clone().and_then(|_| self.begin_closing(id, removal, replica)) {
                Ok(begun) => closing.extend(begun.map(|(log, note)| (name, is_deleted, log, note))),
                Err(error) => self.on_unkept(&name, id, is_deleted, &error),
            }
        }
        self.directory.files.with(|files| {
            if let Some(files) = files {
                files.sync_closing(closing.iter_mut().map(|(_, _, log, _)| log));
            }
        });
        for (name, is_deleted, log, note) in closing {
            // The topic is gone already if its retention was very short.
            let is_stray = found.clone().ok().flatten().unwrap_or(!is_deleted);
            let renamed = log.finish().and_then(|_| match is_stray {
                true => set_aside(&self.env, &self.directory.path, &name).map(Some),
                false => self.rename_deleted(&name, id),
            });
            match renamed {
                Ok(Some(folder)) if self.inventory.add_replica(&folder, &note) => {
                    tracing::info!(partition = %name, "moved the replica of a deleted topic to the trash");
                }
                Ok(Some(folder)) if !is_stray => self.directory.queue_removal(&self.env, folder),
                Ok(_) => {}
                Err(error) => self.on_unkept(&name, id, is_deleted, &error),
            }
        }
        if let Err(error) = self.env.files.sync_folder(&self.directory.path) {
            self.on_error(&error);
        }
    }

    /// Writes the last files of a log, with its note. Recovers the log first if it is not open.
    fn begin_closing(
        &self,
        id: TopicId,
        removal: Option<&Removal>,
        replica: ClosedReplica,
    ) -> Result<Option<(ClosingLog, Note)>, FileError> {
        let mut was_in_sync = removal.is_some_and(|removal| self.is_complete(removal, &replica));
        let mut log = match replica.log {
            Some(log) => log,
            None => {
                let found =
                    self.directory.files.with(|files| files.as_ref().map(|files| files.found_log(&replica.name)));
                let is_there = self.env.files.facts(&self.directory.path.join(replica.name.to_string()))?.is_some();
                let Some(found) = found.filter(|_| is_there) else { return Ok(None) };
                let own = removal.into_iter().flat_map(|removal| removal.settings.iter());
                let own: Properties = own.map(|(name, value)| (name.as_str(), value.as_str())).collect();
                let settings = settings::of_overrides(&self.env.view.config(), &own, &replica.name.topic);
                let (log, recovery) = found.open(settings.log, self.env.now())?;
                was_in_sync &= !recovery.may_have_lost();
                log
            }
        };
        let leader = removal.and_then(|removal| removal.topic.partition(replica.name.partition)?.leader);
        let noted = TrashedReplica {
            partition_index: replica.name.partition.0,
            was_leader: was_in_sync && leader == Some(self.env.node_id()),
            was_in_sync,
            ..measure(&log)
        };
        let note = Note::new(&TrashedTopic { topic_id: id.0, replicas: vec![noted].into(), ..TrashedTopic::default() });
        log.add_file(TRASH_NOTE, note.bytes())?;
        Ok(Some((log.begin_close()?, note)))
    }

    /// Returns whether a replica had all committed records at the deletion, and no power failure can have taken any.
    fn is_complete(&self, removal: &Removal, replica: &ClosedReplica) -> bool {
        let own = self.env.node_id();
        let Some(described) = removal.topic.partition(replica.name.partition) else { return false };
        let Some(registered) = removal.cluster.broker(own) else { return false };
        // A directory whose sync has failed may be unable to record that. The others and the controller do.
        let is_past = self.past_incarnations.iter().all(|past| past.contain(registered.epoch, registered.incarnation))
            && self.directory.id.is_some_and(|id| registered.has_online_directory(id));
        let is_intact = registered.incarnation == self.env.view.incarnation || (is_past && !replica.may_be_lost);
        let is_latest = !replica.has_twin || described.directory_of(own) == self.directory.id;
        is_intact && is_latest && described.has_all_committed(own)
    }

    fn rename_deleted(&self, name: &TopicPartition, id: TopicId) -> Result<Option<String>, FileError> {
        let unique = self.env.entropy.uuid();
        self.directory.files.with(|files| {
            // After a move between disks, this is not the thread that creates a new topic with the same name.
            let owner = partition_metadata::read(&*self.env.files, &self.directory.path.join(name.to_string()))?;
            let files = files.as_mut().filter(|_| owner.is_none_or(|owner| owner == id));
            files.map(|files| files.rename_for_removal(name, unique)).transpose()
        })
    }

    /// Erases a replica for which the disk has no room. After any other error, its folder stays for the next start.
    fn on_unkept(&self, name: &TopicPartition, id: TopicId, is_deleted: bool, error: &FileError) {
        tracing::error!(partition = %name, "keep the replica of a deleted topic in the trash: {error}");
        self.directory.health.on_refusal(error);
        if is_deleted && error.fault == FileFault::Full {
            match self.rename_deleted(name, id) {
                Ok(Some(folder)) => self.directory.queue_removal(&self.env, folder),
                Ok(None) => {}
                Err(error) => self.on_error(&error),
            }
        }
    }

    /// Returns whether a folder belongs to the trash.
    fn load_folder(&self, folder: &str) -> Result<bool, FileError> {
        if let Some(id) = topic_of_trash(folder) {
            let found = self.inventory.with_topic(id, |topic| {
                // A stray's expiry may be earlier than its topic's.
                if !topic.is_stray || self.env.now().wall.0 < topic.pinned_until_ms {
                    self.note_expiry(id, Expiry::Extended(topic.kept_until_ms()));
                }
                Ok(())
            });
            return Ok(found?.is_some());
        }
        let Some(note) = Note::load(&*self.env.files, &self.directory.path.join(folder).join(TRASH_NOTE))? else {
            return Ok(false);
        };
        let id = TopicId(note.read().topic_id);
        let is_stray = self.inventory.with_topic(id, |topic| Ok(topic.is_stray))?;
        // A replica whose closing has failed can become a stray with a note, but without durable records.
        Ok(is_stray == Some(PartitionFolder::of(folder) == PartitionFolder::Stray)
            && self.inventory.add_replica(folder, &note))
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
