//! The logs that a broker still has after a restart. It lists them in its registration, so that the controller never
//! elects a replica that starts empty over one that has records.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::Arc;

use ottla_commit_log::layout::{DAMAGED, UNREPORTED};
use ottla_commit_log::{FileError, Log, Recovery};
use ottla_vocabulary::{Offset, TopicPartition};
use ottla_waiting::{Disk, Work};

use super::Replicas;
use crate::partition::{Partition, Phase};

/// The logs found at startup, kept until the broker has registered.
#[derive(Debug)]
pub(super) struct Held {
    /// The partitions whose logs were found at startup.
    found: BTreeSet<TopicPartition>,
    /// The partitions whose logs may have had records in a damaged journal.
    damaged: BTreeSet<TopicPartition>,
    /// The files that mark logs as [`UNREPORTED`] or [`DAMAGED`].
    marks: Vec<(Disk, PathBuf)>,
}

impl Held {
    pub(super) fn new(found: BTreeSet<TopicPartition>) -> Held {
        Held { found, damaged: BTreeSet::new(), marks: Vec::new() }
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

    /// Returns the partitions whose logs may have had records in a damaged journal, until [`Replicas::on_registered`].
    pub fn damaged(&self) -> BTreeSet<TopicPartition> {
        self.held.with(|held| held.as_ref().map(|held| held.damaged.clone())).unwrap_or_default()
    }

    /// Returns the partitions whose logs are open, and have records. An empty log can end above 0.
    pub fn with_records(&self) -> BTreeSet<TopicPartition> {
        let filled = self.all().into_iter().filter(|partition| {
            let status = partition.status();
            status.local_start < status.log_end
        });
        filled.map(|partition| partition.name.clone()).collect()
    }

    /// Drops the list, which would be outdated in a later registration, and the marks of the losses that it has reported.
    pub fn on_registered(self: &Arc<Self>) {
        for (disk, mark) in self.held.with(Option::take).into_iter().flat_map(|held| held.marks) {
            let this = Arc::clone(self);
            // A mark that stays only makes a later start report the same loss again.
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

    /// Leaves a log out of the list if it was found without any of its records. A damaged journal costs only the latest
    /// records, so such a log stays listed: it may still be far ahead of the other replicas.
    pub(super) fn on_recovered(&self, partition: &Partition, log: &Log, recovery: Recovery) -> Result<(), FileError> {
        let is_marked = || self.files.facts(&log.folder().join(UNREPORTED)).map(|mark| mark.is_some());
        let has_lost_all = recovery.lost_synced && log.log_start() == log.log_end();
        if has_lost_all || (log.log_end() == Offset::ZERO && is_marked()?) {
            self.note_unreported(partition, log);
        }
        if recovery.is_journal_damaged {
            self.held.with(|held| {
                if let Some(held) = held {
                    held.damaged.insert(partition.name.clone());
                    held.marks.push((partition.disk(), log.folder().join(DAMAGED)));
                }
            });
        }
        Ok(())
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
