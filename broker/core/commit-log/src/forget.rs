//! Forgets producers to free memory, and keeps a restart from loading them again. `replicas` decides when.

use ottla_vocabulary::Timestamp;

use crate::files::{Durability, FileError, replace_whole};
use crate::log::Log;
use crate::producer_snapshot;
use crate::producer_state::{ProducerEntry, ProducerState};

/// The number of later producers whose timestamps must confirm that a producer is old.
const WITNESSES: usize = 16;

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

    /// Forgets the producers that wrote this long before the latest. It is for a replica that copies days of batches in
    /// minutes, where their arrival says nothing.
    ///
    /// An active producer may send old records, as a mirror does. So its place in the log must agree with its timestamp:
    /// it must precede all recent producers, and several old ones.
    pub fn forget_past_producers(&mut self, wall: Timestamp, idle_ms: i64) {
        let entries = || self.producers.producers().map(|(_, entry)| entry);
        let Some(latest) = entries().map(|entry| entry.last_timestamp).max() else { return };
        let is_old = |entry: &ProducerEntry| idle_ms <= latest.min(wall).0.saturating_sub(entry.last_timestamp.0);
        let offset_of = |entry: &ProducerEntry| entry.last_batch().map(|batch| batch.last_offset);
        let first_recent = entries().filter(|entry| !is_old(entry)).filter_map(offset_of).min().unwrap_or(self.log_end);
        let mut old = Vec::from_iter(entries().filter_map(offset_of).filter(|offset| *offset < first_recent));
        let first_witness = old.len().checked_sub(WITNESSES).map(|index| *old.select_nth_unstable(index).1);
        self.forget_committed(|entry| match offset_of(entry) {
            Some(offset) => first_witness.is_some_and(|witness| offset < witness),
            // The timestamp of a marker comes from a broker.
            None => is_old(entry),
        });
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
