//! Truncation: a follower drops the records that its leader does not have, or drops everything to restart at another
//! offset.
//!
//! Later files are removed first, so that a crash leaves a log that is complete up to some offset. The recovery point
//! drops with the log end. If the checkpoint on disk still had the higher value, the next start would trust newly
//! written records without checking them. The checkpoint must therefore be lowered first
//! ([`crate::RecoveryPoints::lower`]); until then, the log refuses to truncate.

use std::path::Path;
use std::sync::Arc;

use ottla_vocabulary::{Now, Offset};

use crate::files::{FileError, FileFault, FileOperation};
use crate::layout::RECOVERY_POINTS;
use crate::log::Log;
use crate::producer_state::ProducerState;
use crate::segment::Segment;
use crate::walk::{FoundBatch, WalkError};

/// Why a truncation failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TruncateError {
    /// The recovery-point checkpoint must be lowered first; nothing was done.
    #[error("the recovery-point checkpoint trusts the log up to {trusted}, which is beyond {offset}")]
    Trusted {
        /// The requested log end.
        offset: Offset,
        /// The checkpointed recovery point.
        trusted: Offset,
    },
    /// An I/O error occurred. If files were already changed, the log has failed and needs a recovery.
    #[error(transparent)]
    Storage(#[from] FileError),
}

impl TruncateError {
    /// Returns the I/O error, which is the only possible error once the recovery point is lowered.
    pub(crate) fn of_disk(self) -> FileError {
        match self {
            TruncateError::Storage(error) => error,
            // The cut is read twice, and a faulty disk may give two answers.
            error @ TruncateError::Trusted { .. } => {
                FileError::new(FileOperation::Read, Path::new(RECOVERY_POINTS), FileFault::Io(error.to_string()))
            }
        }
    }
}

/// The point at which a log is truncated.
struct Cut {
    /// The last segment to keep.
    segment: usize,
    /// The first batch to remove.
    batch: Option<FoundBatch>,
    /// The new log end.
    end: Offset,
}

impl Log {
    /// Removes this and all later offsets, including the whole batch that contains the offset. Returns the new log end,
    /// which is the end of the last remaining batch. An offset before the log start empties the log and restarts it
    /// there.
    ///
    /// # Errors
    /// If the recovery-point checkpoint was not lowered, or on an I/O error.
    pub fn truncate_to(&mut self, offset: Offset, now: Now) -> Result<Offset, TruncateError> {
        self.check_writable()?;
        if offset >= self.log_end {
            return Ok(self.log_end);
        }
        if offset < self.log_start {
            return self.truncate_fully_and_start_at(offset, now);
        }
        let cut = self.decide_cut(offset)?;
        self.check_trusted(cut.end)?;
        self.cut_at(&cut, now).inspect_err(|error| self.fail(error))?;
        self.check();
        Ok(self.log_end)
    }

    /// Empties the log and restarts it at this offset. Returns the new log end.
    ///
    /// # Errors
    /// As [`Log::truncate_to`].
    pub fn truncate_fully_and_start_at(&mut self, offset: Offset, now: Now) -> Result<Offset, TruncateError> {
        self.check_writable()?;
        self.check_trusted(offset)?;
        self.reset_partition(offset, now).inspect_err(|error| self.fail(error))?;
        self.check();
        Ok(self.log_end)
    }

    /// Prepares a truncation to this offset by lowering the recovery point in memory. The directory must then write its
    /// checkpoint and inform the log.
    ///
    /// # Errors
    /// If the truncation point cannot be read.
    pub fn lower_recovery_point(&mut self, offset: Offset) -> Result<(), FileError> {
        let is_within = (self.log_start..self.log_end).contains(&offset);
        let end = if is_within { self.decide_cut(offset)?.end } else { offset };
        self.recovery_point = self.recovery_point.min(end);
        if end < self.active().1.base() {
            self.lineage = Arc::default();
        }
        self.cleaned = self.cleaned.min(end);
        self.truncations += 1; // a running flush must not raise it again
        Ok(())
    }

    /// Truncates a log that has no entry in the checkpoints, so no recovery point has to be lowered on disk first.
    ///
    /// # Errors
    /// On an I/O error.
    pub fn truncate_unchecked(&mut self, offset: Offset, now: Now) -> Result<(), FileError> {
        if self.log_end <= offset {
            return Ok(());
        }
        self.lower_recovery_point(offset)?;
        self.on_recovery_point_lowered();
        self.truncate_to(offset, now).map(drop).map_err(TruncateError::of_disk)
    }

    /// Empties a log that has no entry in the checkpoints, and restarts it at an offset.
    ///
    /// # Errors
    /// On an I/O error.
    pub fn reset_to_unchecked(&mut self, offset: Offset, now: Now) -> Result<(), FileError> {
        self.recovery_point = self.recovery_point.min(offset);
        self.on_recovery_point_lowered();
        self.truncate_fully_and_start_at(offset, now).map(drop).map_err(TruncateError::of_disk)
    }

    fn check_trusted(&self, end: Offset) -> Result<(), TruncateError> {
        let trusted = self.trusted;
        if end < trusted { Err(TruncateError::Trusted { offset: end, trusted }) } else { Ok(()) }
    }

    fn decide_cut(&mut self, offset: Offset) -> Result<Cut, FileError> {
        self.find_cut(offset).map_err(|error| match error {
            WalkError::File(error) => error,
            // Without readable headers there is no batch boundary to truncate at. Only recovery can repair this.
            WalkError::Batch { .. } | WalkError::Misdirected { .. } => {
                FileError::new(FileOperation::Read, &self.folder, FileFault::Io(error.to_string()))
            }
        })
    }

    /// Finds the truncation point. A log never ends in a gap left by compaction, because readers and followers can only
    /// reach the log end through a batch that ends there.
    fn find_cut(&mut self, offset: Offset) -> Result<Cut, WalkError> {
        let end = self.end_of_batches_before(offset)?.max(self.log_start);
        let index = self.segment_of(end);
        let (place, segment) = self.segment(index);
        Ok(Cut { segment: index, batch: segment.find(place, end)?, end })
    }

    /// Returns the end of the last batch that is entirely before an offset, or the log start if there is none.
    fn end_of_batches_before(&mut self, offset: Offset) -> Result<Offset, WalkError> {
        for index in (self.segment_of(self.log_start)..=self.segment_of(offset)).rev() {
            let (place, segment) = self.segment(index);
            let kept_bytes = segment.find(place, offset)?.map_or(segment.size(), |batch| batch.position);
            let Some(last_byte) = kept_bytes.checked_sub(1) else { continue };
            let position = segment.boundary(place, 0, last_byte)?;
            if let Some(last) = segment.batch_at(place, position)? {
                return Ok(last.header.next_offset());
            }
        }
        Ok(self.log_start)
    }

    fn cut_at(&mut self, cut: &Cut, now: Now) -> Result<(), FileError> {
        self.end_lease()?;
        // A sealed segment may have been compacted since its points were taken.
        let is_in_active = cut.segment + 1 == self.segments.len();
        self.forget_resume_points_after(if is_in_active { cut.end } else { Offset::NONE })?;
        self.drop_segments_after(cut.segment)?;
        let (place, segment) = self.segment(cut.segment);
        if let Some(batch) = cut.batch {
            segment.cut(place, batch.position, cut.end, now.wall)?;
        }
        self.log_end = cut.end;
        self.after_cut();
        self.forget_snapshots_after(cut.end)?;
        if self.epochs.truncate_from_end(cut.end) {
            self.write_epochs()?;
        }
        self.reload_producers(now)
    }

    /// Restarts the whole partition. Whenever a crash keeps its offloaded records, the local log continues them.
    fn reset_partition(&mut self, offset: Offset, now: Now) -> Result<(), FileError> {
        if self.log_start <= offset {
            self.forget_offloaded()?;
        }
        self.try_reset_to(offset, now)?;
        self.forget_offloaded()
    }

    pub(crate) fn try_reset_to(&mut self, offset: Offset, now: Now) -> Result<(), FileError> {
        self.end_lease()?;
        self.lineage = Arc::default();
        self.forget_resume_points_after(Offset::NONE)?;
        self.drop_segments_after(0)?;
        self.note_folder_unsynced(); // even if a step fails, no segment's name implies the log start any more
        for path in self.segments[0].paths(&self.folder) {
            self.files.remove(&path)?;
        }
        self.forget_snapshots_after(Offset::NONE)?;
        // If a crash brought an old file back, recovery would restore its producers, or drop everything after the gap.
        self.files.sync_folder(&self.folder)?;
        let segment = Segment::create(self.place(), offset, now.wall)?;
        self.segments[0] = segment;
        self.log_start = offset;
        self.log_end = offset;
        self.high_watermark = offset;
        self.after_cut();
        self.epochs.clear();
        self.write_epochs()?;
        self.producers = ProducerState::starting_at(offset);
        self.files.sync_folder(&self.folder) // recovery takes a folder without segments for a loss
    }

    pub(crate) fn drop_segments_after(&mut self, keep: usize) -> Result<(), FileError> {
        if self.segments.len() <= keep + 1 {
            return Ok(()); // skip the folder sync: every start calls this for every log
        }
        self.lineage = Arc::default();
        while self.segments.len() > keep + 1 {
            let last = self.segments.len() - 1;
            // Remove the `.log` first: the next start removes orphaned indexes.
            for path in self.segments[last].paths(&self.folder) {
                self.files.remove(&path).inspect_err(|_| self.sealed_bytes = self.count_sealed())?;
            }
            self.segments.pop();
        }
        self.sealed_bytes = self.count_sealed();
        // A crash must not restore a later segment after the previous one was truncated and rewritten.
        self.files.sync_folder(&self.folder)?;
        Ok(())
    }

    fn after_cut(&mut self) {
        // Even a truncation of the active segment can remove a marker that a compaction pass has relied on.
        self.lineage = Arc::default();
        self.truncations += 1;
        self.forget_reached();
        self.cleaned = self.cleaned.min(self.log_end);
        self.high_watermark = self.high_watermark.min(self.log_end);
        self.recovery_point = self.recovery_point.min(self.log_end);
        self.journaled_end = self.journaled_end.min(self.log_end);
        self.note_folder_unsynced();
    }
}
