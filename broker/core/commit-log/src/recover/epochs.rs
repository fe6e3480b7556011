//! Loads a log's leader epochs, and finds those that their file has lost in the batch headers.

use ottla_vocabulary::{LeaderEpoch, Offset};

use crate::checkpoint::CheckpointError;
use crate::epoch_history::EpochHistory;
use crate::files::FileError;
use crate::layout::LEADER_EPOCHS;
use crate::log::Log;

impl Log {
    /// Reads the leader epoch file. Returns false if it is malformed.
    pub(super) fn read_epochs(&mut self) -> Result<bool, FileError> {
        match EpochHistory::read(&*self.files, &self.folder.join(LEADER_EPOCHS)) {
            Ok(epochs) => self.epochs = epochs,
            Err(CheckpointError::File(error)) => return Err(error),
            Err(CheckpointError::Malformed { .. } | CheckpointError::Zeroed { .. }) => return Ok(false),
        }
        Ok(true)
    }

    /// Restores the epochs before the first known one, and returns whether there were any. After a power failure, the
    /// epoch file may reflect a newer log start than the checkpoint does.
    pub(super) fn find_first_epochs(&mut self) -> Result<bool, FileError> {
        let start = self.log_start;
        let Some(first) = self.epochs.entries().first().copied().filter(|first| first.start > start) else {
            return Ok(false);
        };
        let mut epochs = self.epochs_within(start, first.start)?;
        if epochs.entries().is_empty() {
            return Ok(false);
        }
        for known in self.epochs.entries() {
            epochs.assign(known.epoch, known.start);
        }
        self.epochs = epochs;
        Ok(true)
    }

    /// Scans the batches between these offsets for their epochs.
    pub(super) fn epochs_within(&mut self, start: Offset, end: Offset) -> Result<EpochHistory, FileError> {
        let (mut epochs, mut is_first) = (EpochHistory::default(), true);
        for index in self.segment_of(start)..self.segments.len() {
            let (place, segment) = self.segment(index);
            if segment.base() >= end {
                break;
            }
            let mut walk = segment.walk(place, 0);
            while let Some(batch) = walk.next_valid()? {
                let header = batch.header;
                // No epoch precedes the messages from before Kafka 0.11. Otherwise every start would scan them all.
                if header.partition_leader_epoch < LeaderEpoch(0)
                    && std::mem::take(&mut is_first)
                    && self.lacks_epoch_before(end)
                {
                    return Ok(epochs);
                }
                let is_within = start < header.next_offset() && header.base_offset < end;
                if is_within && header.partition_leader_epoch >= LeaderEpoch(0) {
                    epochs.assign(header.partition_leader_epoch, header.base_offset.max(start));
                }
            }
        }
        Ok(epochs)
    }

    /// Returns whether the record before an offset is known to have no leader epoch.
    fn lacks_epoch_before(&mut self, end: Offset) -> bool {
        let last = Offset(end.0 - 1);
        let (place, segment) = self.segment(self.segment_of(last));
        segment
            .find(place, last)
            .ok()
            .flatten()
            .is_some_and(|batch| batch.header.partition_leader_epoch < LeaderEpoch(0))
    }
}
