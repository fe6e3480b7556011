//! Retention: choosing expired segments and removing them. Also DeleteRecords, which only advances the log start.
//!
//! [`Log::decide_retention`] chooses, and [`Log::retain`] acts. The files of a removed segment are first renamed to
//! `.deleted`, so that readers can finish sending from them. After `file.delete.delay.ms` they are unlinked, which can
//! be slow and needs no lock: [`Log::begin_removal`] prepares the work, [`SegmentRemoval::run`] performs it, and
//! [`Log::finish_removal`] records the outcome. Records at or above the high watermark are never removed.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use ottla_vocabulary::{Now, Offset, Timestamp};

use crate::files::{FileError, Files};
use crate::layout::{DELETED, TRANSACTION_INDEX, segment_path};
use crate::log::{DeletedFile, Log};
use crate::settings::LogSettings;

/// The effect that a retention check with other limits would have.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RetentionPreview {
    /// The log start after the check.
    pub start: Offset,
    /// The size of the segments that it would remove.
    pub removed_bytes: u64,
    /// The size of the log before it.
    pub log_bytes: u64,
}

/// Why DeleteRecords failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum DeleteRecordsError {
    /// OFFSET_OUT_OF_RANGE.
    #[error("offset {offset} is negative or beyond the high watermark {high_watermark}")]
    OutOfRange {
        /// The requested offset.
        offset: Offset,
        /// The highest valid offset.
        high_watermark: Offset,
    },
    /// KAFKA_STORAGE_ERROR.
    #[error(transparent)]
    Storage(#[from] FileError),
}

/// The pending removal of `.deleted` files whose delay has passed.
#[derive(Debug)]
pub struct SegmentRemoval {
    files: Arc<dyn Files>,
    to_delete: Vec<DeletedFile>,
}

/// The outcome of a [`SegmentRemoval`].
#[derive(Debug)]
#[must_use = "pass it to `Log::finish_removal`"]
pub struct SegmentRemovalOutcome {
    removed: Vec<DeletedFile>,
    result: Result<(), FileError>,
}

impl SegmentRemoval {
    /// Removes the files. Blocks on the disk.
    pub fn run(self) -> SegmentRemovalOutcome {
        let mut removed = Vec::with_capacity(self.to_delete.len());
        for to_delete in self.to_delete {
            if let Err(error) = self.files.remove(&to_delete.path) {
                return SegmentRemovalOutcome { removed, result: Err(error) };
            }
            removed.push(to_delete);
        }
        SegmentRemovalOutcome { removed, result: Ok(()) }
    }
}

impl Log {
    /// Returns how many of the oldest segments to remove. If `wall` is `None`, their age is ignored.
    ///
    /// # Errors
    /// If a segment's latest timestamp cannot be read.
    pub fn decide_retention(&mut self, wall: Option<Timestamp>) -> Result<usize, FileError> {
        self.decide_under(&self.settings.clone(), wall)
    }

    /// Returns what a check would remove if `retention.ms` and `retention.bytes` had these values. Returns `None` if the
    /// oldest records are in tiered storage, which has its own retention.
    ///
    /// # Errors
    /// As [`Log::decide_retention`].
    pub fn preview_retention(
        &mut self,
        (retention_ms, retention_bytes): (i64, i64),
        wall: Timestamp,
    ) -> Result<Option<RetentionPreview>, FileError> {
        if self.has_offloaded() {
            return Ok(None);
        }
        let settings = LogSettings { cleanup_deletes: true, retention_ms, retention_bytes, ..self.settings().clone() };
        let count = self.decide_under(&settings, Some(wall))?;
        let (removed, kept) = self.segments.split_at(count);
        Ok(Some(RetentionPreview {
            start: kept.first().map_or(self.log_end, |first| first.base().max(self.log_start)),
            removed_bytes: removed.iter().map(|segment| u64::from(segment.size())).sum(),
            log_bytes: self.bytes(),
        }))
    }

    fn decide_under(&mut self, settings: &LogSettings, wall: Option<Timestamp>) -> Result<usize, FileError> {
        let mut count = 0;
        // The oldest records go first, and those are in tiered storage.
        let deletes = settings.cleanup_deletes && !self.has_offloaded();
        let (mut left, log_start) = (self.bytes(), self.log_start);
        for index in 0..self.segments.len() {
            let end = self.segments.get(index + 1).map_or(self.log_end, |next| next.base());
            let is_last = index + 1 == self.segments.len();
            let (place, segment) = self.segment(index);
            if is_last && segment.size() == 0 {
                break; // an empty active segment is never removed
            }
            if segment.size() == 0 && log_start < end {
                continue; // compaction emptied it: it has no age, and is removed with the next one
            }
            let age = match wall.filter(|_| deletes && settings.retention_ms >= 0) {
                Some(wall) => Some(wall.0.saturating_sub(segment.retained_since(place, is_last)?.0)),
                None => None,
            };
            let bytes = u64::from(segment.size());
            let is_deleted = end <= self.log_start && !is_last;
            let is_expired = age.is_some_and(|age| age > settings.retention_ms);
            let is_excess = deletes && exceeds(left, bytes, settings.retention_bytes);
            if end > self.high_watermark || !(is_deleted || is_expired || is_excess) {
                break;
            }
            left -= bytes;
            count = index + 1;
        }
        Ok(count)
    }

    /// Removes expired segments and those beyond the size limit, and returns how many. If `expires` is false, age is
    /// ignored. Rolls a new segment first if all segments are removed.
    ///
    /// # Errors
    /// On an I/O error. Segments that were already removed stay removed.
    pub fn retain(&mut self, expires: bool, now: Now) -> Result<usize, FileError> {
        let chosen = self.decide_retention(expires.then_some(now.wall))?;
        if chosen == 0 {
            return Ok(0);
        }
        self.check_writable()?;
        // A full disk has no room for a new segment or epoch file, and must be freed all the same.
        let rolled = if chosen == self.segments.len() { self.roll_to_remove(now) } else { Ok(()) };
        self.check_writable()?;
        let count = chosen.min(self.segments.len() - 1);
        let started = self.start_locally_at(self.segments[count].base());
        self.check_writable()?;
        self.retire_segments(count, now).map_err(|error| self.noted(error))?;
        rolled.and(started).map(|()| count)
    }

    /// Prepares the removal of the `.deleted` files whose delay has passed, if there are any. If the removal is dropped
    /// without running, the next one includes the same files.
    pub fn begin_removal(&self, now: Now) -> Option<SegmentRemoval> {
        let to_delete: Vec<DeletedFile> =
            self.to_delete.iter().take_while(|to_delete| to_delete.due <= now.instant).cloned().collect();
        (!to_delete.is_empty()).then(|| SegmentRemoval { files: self.files.clone(), to_delete })
    }

    /// Returns whether any `.deleted` file awaits its removal.
    pub fn has_deleted_files(&self) -> bool {
        !self.to_delete.is_empty()
    }

    /// Records the outcome of a removal.
    ///
    /// # Errors
    /// If the removal failed. The next removal retries the remaining files.
    pub fn finish_removal(&mut self, outcome: SegmentRemovalOutcome) -> Result<(), FileError> {
        for removed in outcome.removed {
            // Another removal may have been faster.
            self.to_delete.pop_front_if(|first| *first == removed);
        }
        outcome.result
    }

    /// Runs all three steps of a removal.
    ///
    /// # Errors
    /// As [`Log::finish_removal`].
    pub fn remove_deleted_files(&mut self, now: Now) -> Result<(), FileError> {
        self.begin_removal(now).map_or(Ok(()), |work| self.finish_removal(work.run()))
    }

    /// Advances the log start to this offset, unless it is already later, and returns the log start. Earlier records
    /// can no longer be read, and the next retention run removes their segments.
    ///
    /// # Errors
    /// If the offset is negative or beyond the high watermark, or on an I/O error.
    pub fn delete_records(&mut self, before: Offset) -> Result<Offset, DeleteRecordsError> {
        let high_watermark = self.high_watermark;
        if !(Offset::ZERO..=high_watermark).contains(&before) {
            return Err(DeleteRecordsError::OutOfRange { offset: before, high_watermark });
        }
        self.check_writable()?;
        self.start_at(before)?;
        Ok(self.partition_start())
    }

    /// Advances a follower's log start to that of its leader, but not beyond the log end: that requires
    /// [`Log::truncate_fully_and_start_at`].
    ///
    /// # Errors
    /// On an I/O error.
    pub fn advance_log_start(&mut self, offset: Offset) -> Result<(), FileError> {
        self.check_writable()?;
        self.start_at(offset.min(self.log_end))
    }

    fn start_at(&mut self, offset: Offset) -> Result<(), FileError> {
        self.trim_offloaded(offset).map_err(|error| self.noted(error))?;
        self.start_locally_at(offset)
    }

    pub(crate) fn start_locally_at(&mut self, offset: Offset) -> Result<(), FileError> {
        if offset <= self.log_start {
            return Ok(());
        }
        self.log_start = offset;
        self.high_watermark = self.high_watermark.max(offset);
        self.producers.on_high_watermark(offset);
        self.producers.skip_to(offset);
        let has_changed = self.epochs.truncate_from_start(offset);
        self.check();
        if has_changed { self.write_epochs().map_err(|error| self.noted(error)) } else { Ok(()) }
    }

    /// Renames the oldest segments for removal. Their transaction indexes are renamed only after the removal of the
    /// records is durable: nothing would rebuild such an index, and consumers would see aborted records as committed.
    /// The next start removes an orphaned index.
    pub(crate) fn retire_segments(&mut self, count: usize, now: Now) -> Result<(), FileError> {
        let mut transaction_indexes = Vec::new();
        for _ in 0..count {
            let path = segment_path(&self.folder, self.segments[0].base(), TRANSACTION_INDEX);
            if self.files.facts(&path)?.is_some() {
                transaction_indexes.push(path);
            }
            self.retire_first_segment(now)?;
        }
        self.check();
        if !transaction_indexes.is_empty() {
            self.files.sync_folder(&self.folder)?;
        }
        transaction_indexes.iter().try_for_each(|path| self.mark_deleted(path, now))
    }

    fn retire_first_segment(&mut self, now: Now) -> Result<(), FileError> {
        let base = self.segments[0].base();
        // Recovery no longer needs this segment's snapshot or earlier ones.
        let snapshots = self.snapshots.partition_point(|offset| *offset <= base);
        let snapshots: Vec<Offset> = self.snapshots.drain(..snapshots).collect();
        for offset in snapshots {
            let path = self.snapshot_path(offset);
            self.mark_deleted(&path, now)?;
        }
        // Rename the `.log` last: a segment is usable without these two indexes, but not the other way round.
        let [log, offset_index, time_index, _] = self.segments[0].paths(&self.folder);
        for path in [offset_index, time_index, log] {
            self.mark_deleted(&path, now)?;
        }
        let removed = self.segments.remove(0);
        self.sealed_bytes -= u64::from(removed.size());
        Ok(())
    }

    fn mark_deleted(&mut self, path: &Path, now: Now) -> Result<(), FileError> {
        let mut to_delete = path.as_os_str().to_owned();
        to_delete.push(DELETED);
        let to_delete = PathBuf::from(to_delete);
        match self.files.rename(path, &to_delete) {
            Ok(()) => {
                self.note_folder_unsynced();
                self.to_delete
                    .push_back(DeletedFile { due: now.instant + self.settings.file_delete_delay, path: to_delete });
                Ok(())
            }
            Err(error) if error.is_not_found() => Ok(()),
            Err(error) => Err(error),
        }
    }
}

/// Returns whether a log of `left` bytes still has `retention_bytes` without a segment of `bytes`.
fn exceeds(left: u64, bytes: u64, retention_bytes: i64) -> bool {
    u64::try_from(retention_bytes).is_ok_and(|retained| left.saturating_sub(bytes) >= retained)
}
