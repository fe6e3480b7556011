//! Rebuilds the state of a log's producers, when the log is opened and after a truncation.

use ottla_vocabulary::{Now, Offset};

use crate::files::{FileError, read_whole};
use crate::log::Log;
use crate::producer_snapshot;
use crate::producer_state::ProducerState;
use crate::walk::WalkError;

impl Log {
    /// Empties a log that has no entry in the checkpoints, and restarts it with these producers, at their end.
    ///
    /// # Errors
    /// On an I/O error.
    pub fn reset_to_producers(&mut self, producers: ProducerState, now: Now) -> Result<(), FileError> {
        self.reset_to_unchecked(producers.end(), now)?;
        self.producers = producers;
        self.take_snapshot(self.log_end)
    }

    /// Rebuilds the producer state at the log end from the latest snapshot or resume point, and the batches after it.
    pub(crate) fn reload_producers(&mut self, now: Now) -> Result<(), FileError> {
        let end = self.log_end;
        let start = self.segments[0].base().min(end); // a producer may resend batches that DeleteRecords has removed
        let offloaded = self.offloaded.as_ref().and_then(|part| part.producers_before(end));
        let snapshot = offloaded.into_iter().chain(self.load_snapshot(end)?).max_by_key(ProducerState::end);
        self.producers = snapshot.unwrap_or(ProducerState::starting_at(start));
        if let Some(point) = self.latest_resume_point(self.producers.end(), end) {
            self.producers = point.producers;
        }
        let first = self.segment_of(self.producers.end());
        for index in first..self.segments.len() {
            if self.producers.end() >= end {
                break;
            }
            self.replay_segment(index, end)?;
        }
        self.producers.skip_to(end);
        self.producers_loaded_at = end;
        self.expire_producers(now.wall);
        self.producers.on_high_watermark(self.high_watermark);
        Ok(())
    }

    fn replay_segment(&mut self, index: usize, end: Offset) -> Result<(), FileError> {
        let from = self.producers.end();
        let (place, segment) = self.segment(index);
        let position = match segment.find(place, from) {
            Ok(Some(batch)) => batch.position,
            Ok(None) | Err(WalkError::Batch { .. } | WalkError::Misdirected { .. }) => return Ok(()),
            Err(WalkError::File(error)) => return Err(error),
        };
        let mut walk = segment.walk(place, position);
        while let Some(batch) = walk.next_valid()? {
            if batch.header.base_offset >= end {
                break;
            }
            let marker = walk.marker(&batch)?;
            // An aborted transaction was already indexed when its marker was appended.
            let _ = self.producers.replay(&batch.header, marker);
        }
        Ok(())
    }

    /// Loads the latest valid snapshot at or before `end`. Removes invalid snapshots on the way.
    fn load_snapshot(&mut self, end: Offset) -> Result<Option<ProducerState>, FileError> {
        for place in (0..self.snapshots.len()).rev() {
            let offset = self.snapshots[place];
            if offset > end {
                continue;
            }
            let path = self.snapshot_path(offset);
            let bytes = read_whole(&*self.files, &path, producer_snapshot::BYTES_MAX)?;
            match bytes.map(|bytes| producer_snapshot::parse(offset, &bytes)) {
                Some(Ok(state)) => return Ok(Some(state)),
                Some(Err(_)) | None => {
                    self.files.remove(&path)?;
                    self.snapshots.remove(place);
                }
            }
        }
        Ok(None)
    }

    pub(crate) fn forget_snapshots_after(&mut self, offset: Offset) -> Result<(), FileError> {
        while let Some(last) = self.snapshots.last().copied().filter(|last| *last > offset) {
            self.files.remove(&self.snapshot_path(last))?;
            self.snapshots.pop();
        }
        Ok(())
    }
}
