//! Rolling: sealing the active segment and starting a new one.
//!
//! `crate::segment` decides when: by size, by age, on a full index, or on an offset too far from the base. A roll
//! writes the old segment's indexes, takes a producer snapshot at the new base offset, and creates the new file. It
//! normally syncs nothing; the caller starts a flush ([`crate::flush`]) when an append reports a roll.

use std::io::IoSlice;

use ottla_vocabulary::{Now, Offset};

use crate::files::FileError;
use crate::layout::TRANSACTION_INDEX;
use crate::log::Log;
use crate::producer_snapshot;
use crate::segment::{BatchSummary, INDEXES, Segment};

/// Whether the old segment is kept after the roll.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum After {
    Kept,
    Removed,
}

impl Log {
    /// Rolls a new segment unless the active one is empty. Returns whether it rolled.
    ///
    /// # Errors
    /// On an I/O error. The log is then unchanged.
    pub fn roll(&mut self, now: Now) -> Result<bool, FileError> {
        self.check_writable()?;
        if self.active().1.size() == 0 {
            return Ok(false);
        }
        let end = self.log_end;
        self.roll_at(end, now, After::Kept).map_err(|error| self.noted(error))?;
        Ok(true)
    }

    /// Rolls a new segment if all records of the active one were deleted, so that retention removes it. Called in each
    /// retention check.
    ///
    /// # Errors
    /// As [`Log::roll`].
    pub fn roll_if_emptied(&mut self, now: Now) -> Result<(), FileError> {
        self.has_rolled_emptied = false;
        if self.has_only_deleted() {
            self.roll(now)?;
        }
        Ok(())
    }

    fn has_only_deleted(&mut self) -> bool {
        self.log_start == self.log_end && 0 < self.active().1.size()
    }

    /// Rolls a new segment so that the active one can be removed.
    pub(crate) fn roll_to_remove(&mut self, now: Now) -> Result<(), FileError> {
        let end = self.log_end;
        self.roll_at(end, now, After::Removed).map_err(|error| self.noted(error))
    }

    /// Rolls a new segment if batches that start at `base` require one. The segment starts at the log end, because
    /// recovery treats a gap between segments as data loss. It starts at `base` only if the offsets jump further than
    /// an index can represent.
    pub(crate) fn roll_before(&mut self, batch: &BatchSummary, base: Offset, now: Now) -> Result<bool, FileError> {
        let settings = self.settings.clone();
        // New records would keep the deleted ones on the disk. Once per retention check, or an application that deletes
        // after each batch would get a segment for each.
        let rolls_emptied = !self.has_rolled_emptied && self.has_only_deleted();
        let (place, active) = self.active();
        if !rolls_emptied && !active.must_roll(place, batch, &settings, now.wall)? {
            return Ok(false);
        }
        let leaps = self.is_leap(batch.last_offset);
        if leaps {
            // Recovery could not tell records that were lost before such a gap from the gap itself.
            self.flush()?;
        }
        self.roll_at(if leaps { base } else { self.log_end }, now, After::Kept)?;
        self.has_rolled_emptied |= rolls_emptied;
        Ok(true)
    }

    /// Returns whether an offset is beyond the reach of a segment that starts at the log end.
    pub(crate) fn is_leap(&self, offset: Offset) -> bool {
        offset.0 - self.log_end.0 > i64::from(i32::MAX)
    }

    fn roll_at(&mut self, base: Offset, now: Now, old: After) -> Result<(), FileError> {
        self.end_lease()?;
        let (place, active) = self.active();
        active.finish_indexes(place)?;
        if self.trusted < base && self.flush_end != base {
            let last = self.segments.len() - 1;
            self.note_indexes_unsynced(last);
        } else {
            // The old segment is fully synced, or a running flush will make it so. Recovery would then not check it and
            // notice missing indexes. Such a log is usually synced on every append, so three more syncs per segment are negligible.
            let (place, active) = self.active();
            active.sync_cut(place)?;
            // If a power failure restores a removed segment, its offset and time indexes are rebuilt. Its transaction
            // index is not, and consumers would see aborted records as committed.
            let suffixes = if old == After::Kept { &INDEXES[..] } else { &[TRANSACTION_INDEX] };
            active.sync_indexes(place, suffixes)?;
        }
        self.take_snapshot(base)?;
        let segment = Segment::create(self.place(), base, now.wall)?;
        self.sealed_bytes += u64::from(self.active().1.size());
        self.segments.push(segment);
        self.note_folder_unsynced();
        self.check();
        Ok(())
    }

    /// Marks a segment's indexes for the next flush, because recovery trusts them once the recovery point is past the
    /// segment.
    pub(crate) fn note_indexes_unsynced(&mut self, index: usize) {
        let [_, offset_index, time_index, transactions] = self.segments[index].paths(&self.folder);
        for path in [offset_index, time_index, transactions] {
            self.note_unsynced(path);
        }
    }

    /// Writes a producer snapshot at an offset at or after the last batch, unless one already exists.
    pub(crate) fn take_snapshot(&mut self, offset: Offset) -> Result<(), FileError> {
        if self.snapshots.last().is_some_and(|last| *last >= offset) {
            return Ok(());
        }
        self.producers.skip_to(offset);
        let path = self.snapshot_path(offset);
        let file = self.files.create(&path)?;
        let bytes = producer_snapshot::render(&self.producers);
        file.write_at(0, &[IoSlice::new(&bytes)])?;
        self.snapshots.push(offset);
        self.note_unsynced(path);
        Ok(())
    }
}
