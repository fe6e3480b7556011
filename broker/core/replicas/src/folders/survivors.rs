//! The logs that a broker still has after a restart. It lists them in its registration, so that the controller never
//! elects a replica that starts empty over one that has records.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::Arc;

use ottla_commit_log::layout::{DAMAGED, UNREPORTED};
use ottla_commit_log::{FileError, Log, Recovery};
use ottla_vocabulary::{Offset, TopicPartition};
use ottla_waiting::{Disk, Work};

use super::Folders;
use crate::partition::{Partition, Phase};

/// The logs found at startup, kept until the broker has registered.
#[derive(Debug, Default)]
pub(super) struct Survivors {
    /// The partitions whose logs were found at startup.
    pub(super) found: BTreeSet<TopicPartition>,
    /// The partitions whose logs may have had records in a damaged journal.
    pub(super) damaged: BTreeSet<TopicPartition>,
    /// The files that mark logs as [`UNREPORTED`] or [`DAMAGED`].
    pub(super) marks: Vec<(Disk, PathBuf)>,
}

impl Folders {
    /// Returns the partitions whose logs this broker still has, or may have in a directory that it could not open. Returns
    /// `None` after [`Folders::on_registered`].
    pub fn surviving(&self) -> Option<BTreeSet<TopicPartition>> {
        let mut logs = self.survivors.with(|logs| Some(logs.as_ref()?.found.clone()))?;
        if self.directories.iter().any(|directory| directory.id.is_none()) {
            let (image, own) = (self.env.view.image(), self.env.node_id());
            for (topic, index, _) in image.topics.partitions().filter(|(_, _, one)| one.replicas.contains(&own)) {
                if !self.table.get((topic.id, index)).is_some_and(|partition| partition.status().phase == Phase::Open) {
                    logs.insert(TopicPartition::new(topic.name.clone(), index));
                }
            }
        }
        Some(logs)
    }

    /// Returns the partitions whose logs may have had records in a damaged journal, until [`Folders::on_registered`].
    pub fn damaged(&self) -> BTreeSet<TopicPartition> {
        self.survivors.with(|logs| Some(logs.as_ref()?.damaged.clone())).unwrap_or_default()
    }

    /// Returns the partitions whose logs are open, and have records. An empty log can end above 0.
    pub fn with_records(&self) -> BTreeSet<TopicPartition> {
        let filled = self.table.all().into_iter().filter(|partition| {
            let status = partition.status();
            status.local_start < status.log_end
        });
        filled.map(|partition| partition.name.clone()).collect()
    }

    /// Drops the list, which would be outdated in a later registration, and the marks of the losses that it has reported.
    pub fn on_registered(self: &Arc<Self>) {
        for (disk, mark) in self.survivors.with(Option::take).into_iter().flat_map(|survivors| survivors.marks) {
            let this = Arc::clone(self);
            // A mark that stays only makes a later start report the same loss again.
            self.env.disks.queue(disk, Work::Arrange, move || drop(this.env.files.remove(&mark)));
        }
    }

    /// Marks a log that was created before the registration. If this process ends first, the next one finds the folder.
    pub(super) fn on_created(&self, partition: &Partition, log: &Log) -> Result<(), FileError> {
        if self.survivors.with(|survivors| survivors.is_some()) {
            self.env.files.create(&log.folder().join(UNREPORTED))?;
            self.note_unreported(partition, log);
        }
        Ok(())
    }

    /// Leaves a log out of the list if it was found without any of its records. A damaged journal costs only the latest
    /// records, so such a log stays listed: it may still be far ahead of the other replicas.
    pub(super) fn on_recovered(&self, partition: &Partition, log: &Log, recovery: Recovery) -> Result<(), FileError> {
        let is_marked = || self.env.files.facts(&log.folder().join(UNREPORTED)).map(|mark| mark.is_some());
        let has_lost_all = recovery.lost_synced && log.log_start() == log.log_end();
        if has_lost_all || (log.log_end() == Offset::ZERO && is_marked()?) {
            self.note_unreported(partition, log);
        }
        if recovery.is_journal_damaged {
            self.survivors.with(|survivors| {
                if let Some(survivors) = survivors {
                    survivors.damaged.insert(partition.name.clone());
                    survivors.marks.push((partition.disk(), log.folder().join(DAMAGED)));
                }
            });
        }
        Ok(())
    }

    fn note_unreported(&self, partition: &Partition, log: &Log) {
        let mark = (partition.disk(), log.folder().join(UNREPORTED));
        self.survivors.with(|survivors| {
            if let Some(survivors) = survivors {
                survivors.found.remove(&partition.name);
                survivors.marks.push(mark);
            }
        });
    }
}
