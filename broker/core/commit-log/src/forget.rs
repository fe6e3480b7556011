//! Forgets producers to free memory, and keeps a restart from loading them again. `replicas` decides when.

use ottla_vocabulary::Timestamp;

use crate::files::{Durability, FileError, replace_whole};
use crate::log::Log;
use crate::producer_snapshot;
use crate::producer_state::{ProducerEntry, ProducerState};

impl Log {
    /// Forgets the producers that have been idle for this long, unless they may wait for a commit.
    ///
    /// # Errors
    /// If a snapshot cannot be replaced. The producers are forgotten nevertheless.
    pub fn forget_idle_producers(&mut self, wall: Timestamp, idle_ms: i64) -> Result<(), FileError> {
        // This also estimates the arrival of the batches that were loaded.
        let expired = self.expire_producers(wall);
        self.forgotten_producers += expired;
        let forgotten = self.forget_committed(|entry| idle_ms <= wall.0.saturating_sub(entry.last_active().0));
        // Until the log grows, neither a shutdown nor a resume point supersedes this snapshot.
        if 0 < expired + forgotten && self.snapshots.last() == Some(&self.log_end) && self.failure().is_none() {
            let bytes = producer_snapshot::render(&self.producers);
            let replaced = replace_whole(&*self.files, &self.snapshot_path(self.log_end), &bytes, Durability::Synced);
            return replaced.map_err(|error| self.noted(error));
        }
        Ok(())
    }

    /// Forgets the producers whose timestamps are this far behind the latest. It is for a replica that copies days of
    /// batches in minutes, where their arrival says nothing.
    pub fn forget_past_producers(&mut self, wall: Timestamp, idle_ms: i64) {
        let Some(latest) = self.producers.producers().map(|(_, entry)| entry.last_timestamp).max() else { return };
        self.forget_committed(|entry| idle_ms <= latest.min(wall).0.saturating_sub(entry.last_timestamp.0));
    }

    /// Makes the copy of a log forget the producers that the original has forgotten.
    pub fn forget_producers_except(&mut self, known: &ProducerState) {
        self.producers.forget(|producer, _| known.get(producer).is_none());
    }

    /// Returns whether a recovery would load far more producers than the log has now.
    pub(crate) fn are_stored_producers_stale(&self) -> bool {
        self.producers.producers().len() / 4 < self.forgotten_producers
    }

    fn forget_committed(&mut self, is_idle: impl Fn(&ProducerEntry) -> bool) -> usize {
        let forgotten = self.producers.forget(|_, entry| {
            is_idle(entry) && entry.last_batch().is_none_or(|batch| batch.last_offset < self.high_watermark)
        });
        self.forgotten_producers += forgotten;
        forgotten
    }
}
