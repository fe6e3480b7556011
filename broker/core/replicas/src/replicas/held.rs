//! The logs that a broker still has after a restart. It lists them in its registration, so that the controller never
//! elects a replica that starts empty over one that has records.

use std::collections::BTreeSet;

use ottla_commit_log::Files;
use ottla_metadata::image::directory;
use ottla_vocabulary::{Offset, TopicPartition};

use super::Replicas;
use crate::partition::Phase;

impl<F: Files> Replicas<F> {
    /// Returns the partitions whose logs were found at startup. Returns `None` if a directory could not be opened, and
    /// after [`Replicas::on_registered`].
    pub fn held(&self) -> Option<BTreeSet<TopicPartition>> {
        let (mut held, image) = (self.held.with(|held| held.clone())?, self.view.image());
        for (topic, partition) in self.by_topic() {
            let recorded = image.topics.partition(topic, partition.index()).and_then(|one| one.directory_of(self.own));
            let is_elsewhere =
                recorded.is_some_and(|id| !directory::is_reserved(id) && partition.directory().id != Some(id));
            let status = partition.status();
            // An earlier process created this log on a new disk, and ended before it could register.
            if is_elsewhere && status.phase == Phase::Open && status.log_end == Offset::ZERO {
                held.remove(&partition.name);
            }
        }
        Some(held)
    }

    /// Drops the list, which would be outdated in a later registration.
    pub fn on_registered(&self) {
        self.held.with(|held| *held = None);
    }

    /// Removes a partition whose folder was found without any of its records.
    pub(super) fn note_emptied(&self, partition: &TopicPartition) {
        self.held.with(|held| held.as_mut().map(|held| held.remove(partition)));
    }
}
