//! The logs that a broker still has after a restart. It lists them in its registration, so that the controller never
//! elects a replica that starts empty over one that has records.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::Arc;

use ottla_commit_log::layout::{DAMAGED, UNREPORTED};
use ottla_commit_log::{FileError, Log};
use ottla_vocabulary::{Offset, TopicPartition};
use ottla_waiting::{Disk, Work};

use super::Replicas;
use crate::agenda::Chore;
use crate::partition::{Partition, Phase};

/// The logs found at startup, kept until the broker has registered.
#[derive(Debug)]
pub(super) struct Held {
    /// The partitions whose logs were found at startup.
    found: BTreeSet<TopicPartition>,
    /// The files that mark logs as [`UNREPORTED`].
    marks: Vec<(Disk, PathBuf)>,
}

impl Held {
    pub(super) fn new(found: BTreeSet<TopicPartition>) -> Held {
        Held { found, marks: Vec::new() }
    }
}

impl Replicas {
    /// Returns the partitions whose logs this broker still has, or may have in a directory that it could not open. Returns
    /// `None` after [`Replicas::on_registered`].
    pub fn held(&self) -> Option<BTreeSet<TopicPartition>> {
        let mut held = self.held.with(|held| held.as_ref().map(|held| held.found.clone()))?;
        if self.opened_directories().count() < self.directories.len() {
            let image = self.view.image();
            for (topic, index, _) in image.topics.partitions().filter(|(_, _, one)| one.replicas.contains(&self.own)) {
                if !self.get(topic.id, index).is_ok_and(|partition| partition.status().phase == Phase::Open) {
                    held.insert(TopicPartition::new(topic.name.clone(), index));
                }
            }
        }
        Some(held)
    }

    /// Returns the partitions whose logs are open, and have records. An empty log can end above 0.
    pub fn with_records(&self) -> BTreeSet<TopicPartition> {
        let filled = self.all().into_iter().filter(|partition| {
            let status = partition.status();
            status.local_start < status.log_end
        });
        filled.map(|partition| partition.name.clone()).collect()
    }

    /// Drops the list, which would be outdated in a later registration, and the marks of the logs that it has left out.
    pub fn on_registered(self: &Arc<Self>) {
        for (disk, mark) in self.held.with(Option::take).into_iter().flat_map(|held| held.marks) {
            let this = Arc::clone(self);
            // A mark that stays only makes a later start report an empty log as lost again.
            self.disks.queue(disk, Work::Arrange, move || drop(this.files.remove(&mark)));
        }
    }

    /// Marks a log that was created before the registration. If this process ends first, the next one finds the folder.
    pub(super) fn on_created(&self, partition: &Partition, log: &Log) -> Result<(), FileError> {
        if self.held.with(|held| held.is_some()) {
            self.files.create(&log.folder().join(UNREPORTED))?;
            self.note_unreported(partition, log);
        }
        Ok(())
    }

    /// Leaves a log out of the list if it was found without any of its records, or after a damaged journal.
    pub(super) fn on_recovered(&self, partition: &Partition, log: &Log, lost_synced: bool) -> Result<(), FileError> {
        let is_marked = || self.files.facts(&log.folder().join(UNREPORTED)).map(|mark| mark.is_some());
        if (lost_synced && log.log_start() == log.log_end()) || (log.log_end() == Offset::ZERO && is_marked()?) {
            self.note_unreported(partition, log);
        }
        if lost_synced && self.files.facts(&log.folder().join(DAMAGED))?.is_some() {
            self.held.with(|held| held.as_mut().map(|held| held.found.remove(&partition.name)));
            partition.schedule(Chore::Unmark);
        }
        Ok(())
    }

    /// Removes the mark [`DAMAGED`] once the replica leads or has caught up. If a restart listed the log before that, the
    /// controller would take it for one that has been found again.
    pub(crate) fn unmark_if_in_sync(&self, partition: &Partition) {
        let image = self.view.image();
        let topic = image.topics.by_name(&partition.name.topic);
        let described = topic.and_then(|topic| topic.partition(partition.name.partition));
        let is_in_sync = described.is_some_and(|one| one.leader.is_some() && one.isr.contains(&self.own));
        if !is_in_sync || !self.view.is_registered(&image) {
            return partition.schedule(Chore::Unmark);
        }
        let Some(folder) = partition.with_log(|log| log.folder().to_owned()) else { return };
        let removed = self.files.remove(&folder.join(DAMAGED)).and_then(|()| self.files.sync_folder(&folder));
        if let Err(error) = removed {
            tracing::error!(partition = %partition.name, "remove the mark of a damaged journal: {error}");
            partition.directory().health.on_refusal(&error);
        }
    }

    fn note_unreported(&self, partition: &Partition, log: &Log) {
        let mark = (partition.disk(), log.folder().join(UNREPORTED));
        self.held.with(|held| {
            if let Some(held) = held {
                held.found.remove(&partition.name);
                held.marks.push(mark);
            }
        });
    }
}
