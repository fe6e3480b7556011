//! Opening a log. After a clean shutdown, the files are trusted. Otherwise every batch after the recovery point is
//! verified, the log is truncated before the first invalid one, and the indexes, leader epochs and producer state are
//! rebuilt to match.
//!
//! The scan starts at the latest resume point, or else at the start of the segment that contains the
//! recovery point. Up to the recovery point, it skips the checksums.

mod epochs;
mod producers;

use std::collections::VecDeque;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use ottla_records::BatchHeader;
use ottla_vocabulary::{LeaderEpoch, Now, Offset};

use crate::compaction::Compacted;
use crate::epoch_history::EpochHistory;
use crate::files::{FileError, FileFault, FileOperation, Files};
use crate::layout::{LEADER_EPOCHS, LOG, PARTITION_METADATA, SYNC_FAILED, segment_path};
use crate::leftovers::{self, Contents};
use crate::log::{Log, Reached};
use crate::offload::Offloaded;
use crate::producer_state::ProducerState;
use crate::resume::ResumePoint;
use crate::segment::Segment;
use crate::settings::LogSettings;
use crate::walk::WalkError;

/// The checkpointed state of a log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Checkpointed {
    /// Whether the last shutdown was clean, so that everything is on disk.
    pub clean_stop: bool,
    /// The offset up to which the log was synced.
    pub recovery_point: Offset,
    /// The log start offset. The first segment may start earlier.
    pub log_start: Offset,
    /// The offset up to which all in-sync replicas had the log.
    pub high_watermark: Offset,
    /// The offset up to which the log was compacted.
    pub cleaned: Offset,
    /// Set if the checkpoint file was damaged, so the recovery point is unknown.
    pub is_recovery_point_lost: bool,
}

/// Statistics about the recovery of a log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Recovery {
    /// The number of segments scanned.
    pub segments_scanned: usize,
    /// Bytes of batches whose checksums were verified.
    pub bytes_checked: u64,
    /// Bytes truncated, starting at the first invalid batch.
    pub bytes_cut: u64,
    /// Whether synced records were missing or truncated, which means that the disk lost data.
    pub lost_synced: bool,
    /// Whether the log's latest records may have been in a damaged page of the journal.
    pub is_journal_damaged: bool,
}

impl Recovery {
    /// Returns whether the log may lack records that were acknowledged as durable.
    pub fn may_have_lost(&self) -> bool {
        self.lost_synced || self.is_journal_damaged
    }
}

impl Log {
    /// Opens the log in an existing folder. Creates the first segment if there is none.
    ///
    /// # Errors
    /// On an I/O error.
    pub fn open(
        files: Arc<dyn Files>,
        folder: PathBuf,
        settings: Arc<LogSettings>,
        checkpointed: Checkpointed,
        now: Now,
    ) -> Result<(Log, Recovery), FileError> {
        Log::open_reporting(files, folder, settings, checkpointed, now, &mut |_| ())
    }

    /// Like [`Log::open`], and reports the number of segments that are left before each one is scanned.
    pub(crate) fn open_reporting(
        files: Arc<dyn Files>,
        folder: PathBuf,
        settings: Arc<LogSettings>,
        checkpointed: Checkpointed,
        now: Now,
        report: &mut dyn FnMut(usize),
    ) -> Result<(Log, Recovery), FileError> {
        let contents = leftovers::tidy(&*files, &folder)?;
        let segments = find_segments(&*files, &folder, &contents, now)?;
        let offloaded = contents.has_offloaded.then(|| Offloaded::read(&*files, &folder)).transpose()?;
        let mut log = Log {
            files,
            folder,
            settings,
            segments,
            sealed_bytes: 0,
            has_rolled_emptied: false,
            log_start: checkpointed.log_start.max(offloaded.as_ref().map_or(Offset::ZERO, |part| part.end)),
            offloaded,
            log_end: Offset::ZERO,
            high_watermark: Offset::ZERO,
            recovery_point: checkpointed.recovery_point.max(Offset::ZERO),
            trusted: checkpointed.recovery_point.max(Offset::ZERO),
            flush_end: Offset::NONE,
            journaled_end: Offset::NONE,
            lease: None,
            epochs: EpochHistory::default(),
            are_epochs_unwritten: false,
            producers: ProducerState::default(),
            producers_loaded_at: Offset::ZERO,
            forgotten_producers: 0,
            snapshots: contents.snapshots,
            resume_points: contents.resume_points,
            unsynced: Vec::new(),
            name_changes: 0,
            is_folder_unsynced: false,
            is_parent_unsynced: false,
            to_delete: VecDeque::new(),
            unflushed_bytes: 0,
            is_as_closed: false,
            truncations: 0,
            reached: [Reached::NOWHERE; 4],
            failure: Arc::default(),
            cleaned: Offset::ZERO,
            compacted: Compacted::default(),
            is_repeated_copy: false,
            lineage: Arc::default(),
            unfinished_output: None,
            unreadable: None,
        };
        log.ensure_segment(now)?;
        let had_failed = log.files.facts(&log.folder.join(SYNC_FAILED))?.is_some();
        if had_failed {
            log.forget_cached(0)?;
        }
        let recovery = log.load(checkpointed, now, report)?;
        log.producers_loaded_at = log.log_end;
        log.load_compacted(contents.has_removals, checkpointed.cleaned, now.wall)?;
        if had_failed {
            log.files.remove(&log.folder.join(SYNC_FAILED))?;
        }
        if !checkpointed.clean_stop {
            log.suppose_nothing_synced()?;
        }
        if checkpointed.is_recovery_point_lost {
            log.flush()?; // the next recovery would not accept the gaps that this one has
        }
        Ok((log, recovery))
    }

    fn ensure_segment(&mut self, now: Now) -> Result<(), FileError> {
        if self.segments.is_empty() {
            self.segments = vec![Segment::create(self.place(), self.log_start, now.wall)?];
            self.note_folder_unsynced();
        }
        Ok(())
    }

    fn load(
        &mut self,
        checkpointed: Checkpointed,
        now: Now,
        report: &mut dyn FnMut(usize),
    ) -> Result<Recovery, FileError> {
        let epochs_are_lost = !self.read_epochs()?;
        let stored_epochs = self.epochs.clone();
        let mut recovery = Recovery::default();
        let clean_end = if checkpointed.clean_stop { self.clean_end()? } else { None };
        match clean_end {
            Some(end) => {
                self.log_end = end;
                self.recovery_point = end;
                self.is_as_closed = true;
                recovery.lost_synced = end < checkpointed.recovery_point;
                self.forget_resume_points_after(end)?;
            }
            None => recovery = self.recover(checkpointed, now, report)?,
        }
        if self.log_end < self.log_start {
            // The segments that the checkpoint refers to are gone, and all remaining records precede the log start.
            let start = self.log_start;
            self.try_reset_to(start, now)?;
        }
        self.log_start = self.log_start.max(self.segments[0].base());
        self.high_watermark = checkpointed.high_watermark.clamp(self.log_start, self.log_end);
        self.recovery_point = self.recovery_point.min(self.log_end);
        // A crash can leave the file renamed but empty.
        let epochs_are_lost = epochs_are_lost || (self.epochs.entries().is_empty() && self.log_end > self.log_start);
        if epochs_are_lost {
            self.epochs = self.epochs_within(self.log_start, self.log_end)?;
        }
        let (end, start) = (self.log_end, self.log_start);
        if self.has_offloaded() && start == end {
            self.epochs.clear(); // the file may be from before the log skipped ahead
        }
        let epochs_changed =
            self.epochs.truncate_from_end(end) | self.epochs.truncate_from_start(start) | self.find_first_epochs()?;
        if epochs_changed || epochs_are_lost || self.epochs != stored_epochs {
            self.write_epochs()?;
        } else {
            // A failed sync may have left the file's content in the page cache alone.
            self.are_epochs_unwritten = 0 < recovery.segments_scanned;
        }
        if clean_end.is_none() && self.offloaded.is_none() && self.producers.end() == self.log_end {
            // The scan has just replayed every batch.
            self.expire_producers(now.wall);
            self.producers.on_high_watermark(self.high_watermark);
        } else {
            self.reload_producers(now)?;
        }
        self.sealed_bytes = self.count_sealed();
        // A checkpoint beyond the log end refers to lost records, so the whole log counts as dirty.
        self.cleaned = if checkpointed.cleaned <= self.log_end { checkpointed.cleaned } else { Offset::ZERO };
        self.trusted = self.trusted.max(self.recovery_point);
        self.check();
        Ok(recovery)
    }

    /// Drops the cached pages of the segments from this index on, which a failed sync may have left unwritten.
    fn forget_cached(&mut self, first: usize) -> Result<(), FileError> {
        for segment in self.segments.iter().skip(first) {
            for path in segment.paths(&self.folder) {
                if self.files.facts(&path)?.is_some() {
                    self.files.file(&path).forget_cached(0)?;
                }
            }
        }
        Ok(())
    }

    /// Marks the folder and the auxiliary files for the next flush. The writes of a killed process are visible, but may
    /// not be on disk.
    fn suppose_nothing_synced(&mut self) -> Result<(), FileError> {
        if self.offloaded.is_some() {
            self.files.sync_folder(&self.folder)?; // the log start in that file counts as durable at once
        }
        self.note_folder_unsynced();
        self.is_parent_unsynced = true;
        self.active().1.assume_unsynced_cut();
        self.note_unsynced(self.folder.join(PARTITION_METADATA));
        self.note_unsynced(self.folder.join(LEADER_EPOCHS));
        for offset in self.snapshots.clone() {
            self.note_unsynced(self.snapshot_path(offset));
        }
        Ok(())
    }

    /// Returns the log end offset, or `None` if the end of the active segment is corrupt.
    fn clean_end(&mut self) -> Result<Option<Offset>, FileError> {
        let (place, active) = self.active();
        match active.next_offset(place) {
            Ok(end) => Ok(Some(end)),
            Err(WalkError::File(error)) => Err(error),
            Err(WalkError::Batch { .. } | WalkError::Misdirected { .. }) => Ok(None),
        }
    }

    /// Scans the segments from the recovery point on, and truncates the log at the first invalid batch.
    fn recover(
        &mut self,
        checkpointed: Checkpointed,
        now: Now,
        report: &mut dyn FnMut(usize),
    ) -> Result<Recovery, FileError> {
        let mut recovery = Recovery::default();
        // After a clean shutdown with a corrupt tail, the segments before the active one are still trusted.
        let synced = if checkpointed.clean_stop { self.active().1.base() } else { self.recovery_point };
        let first = self.segment_of(synced);
        self.recovery_point = self.recovery_point.min(synced);
        let mut point = self.begin_recovery(first, synced, now)?;
        // Compaction may have left gaps anywhere below the recovery point.
        let is_compacted = self.settings.compaction.is_some() || Offset::ZERO < checkpointed.cleaned;
        let is_any_gap_valid = checkpointed.is_recovery_point_lost && is_compacted;
        let gaps_end = if is_any_gap_valid { Offset(i64::MAX) } else { checkpointed.cleaned };
        let mut index = first;
        while index < self.segments.len() {
            let base = self.segments[index].base();
            if index > first {
                // A segment must start where the previous one ends. If it starts earlier, its removal was lost in the
                // crash. If it starts later, the previous file lost whole unsynced batches. Kafka continues after any
                // gap; we stop, so that the log has no missing records.
                if base != self.log_end && !is_valid_gap(self.log_end, base, gaps_end) {
                    break;
                }
                // A log must not end in a gap, because followers could not reach its end.
                let is_leap = self.log_end.max(checkpointed.cleaned) < base;
                if is_leap && index + 1 == self.segments.len() && !self.has_valid_batch(index)? {
                    break;
                }
                self.log_end = base;
                self.take_snapshot(base)?;
            }
            report(self.segments.len() - index);
            let cut = self.recover_segment(index, point.take().as_ref(), synced, &mut recovery)?;
            index += 1;
            if cut > 0 {
                recovery.bytes_cut += cut;
                break;
            }
        }
        for dropped in &self.segments[index..] {
            recovery.bytes_cut += u64::from(dropped.size());
        }
        self.drop_segments_after(index - 1)?;
        self.forget_snapshots_after(self.log_end)?;
        recovery.lost_synced = self.log_end < checkpointed.recovery_point;
        Ok(recovery)
    }

    /// Restores the state at the offset where the scan of a segment starts. Returns the resume point there, if any.
    fn begin_recovery(&mut self, first: usize, synced: Offset, now: Now) -> Result<Option<ResumePoint>, FileError> {
        let base = self.segments[first].base();
        let point = self.choose_resume_point(base, synced)?;
        // The process may have died after a failed sync, before it could write the marker.
        self.forget_cached(first + usize::from(point.is_some()))?;
        // Later snapshots and epochs may describe records that were truncated before the crash.
        self.forget_snapshots_after(base)?;
        self.log_end = point.as_ref().map_or(base, |point| point.producers.end());
        self.epochs.truncate_from_end(self.log_end);
        let Some(point) = point else { return self.reload_producers(now).map(|()| None) };
        self.producers = point.producers.clone();
        let (place, segment) = self.segment(first);
        if point.lengths[0] < segment.size() {
            segment.log(place).forget_cached(point.lengths[0].into())?;
        }
        Ok(Some(point))
    }

    /// Returns whether a segment starts with a valid batch.
    fn has_valid_batch(&mut self, index: usize) -> Result<bool, FileError> {
        let (place, segment) = self.segment(index);
        let mut walk = segment.walk(place, 0);
        match walk.next_valid()?.map(|batch| walk.check_crc(&batch)) {
            Some(Err(WalkError::File(error))) => Err(error),
            checked => Ok(checked == Some(Ok(()))),
        }
    }

    /// Verifies a segment and rebuilds its indexes, from a point or from its start. Returns the number of bytes
    /// truncated from its end.
    fn recover_segment(
        &mut self,
        index: usize,
        point: Option<&ResumePoint>,
        synced: Offset,
        recovery: &mut Recovery,
    ) -> Result<u64, FileError> {
        recovery.segments_scanned += 1;
        let (place, segment) = self.segment(index);
        let (base, size) = (segment.base(), segment.size());
        let mut valid = point.map_or(0, |point| point.lengths[0]);
        let mut walk = segment.walk(place, valid);
        segment.rewind(place, point)?;
        loop {
            let batch = match walk.next() {
                Ok(Some(batch)) => batch,
                Ok(None) | Err(WalkError::Batch { .. } | WalkError::Misdirected { .. }) => break,
                Err(WalkError::File(error)) => return Err(error),
            };
            if !follows(&batch.header, base, self.log_end) {
                break;
            }
            if batch.header.next_offset() > synced {
                match walk.check_crc(&batch) {
                    Ok(()) => recovery.bytes_checked += batch.header.batch_bytes() as u64,
                    Err(WalkError::File(error)) => return Err(error),
                    Err(WalkError::Batch { .. } | WalkError::Misdirected { .. }) => break,
                }
            }
            let marker = walk.marker(&batch)?;
            let (place, segment) = self.segment(index);
            segment.note_found(place, &batch)?;
            if batch.header.partition_leader_epoch >= LeaderEpoch(0) {
                self.epochs.assign(batch.header.partition_leader_epoch, batch.header.base_offset);
            }
            if let Some(aborted) = self.producers.replay(&batch.header, marker) {
                let (place, segment) = self.segment(index);
                segment.note_aborted(place, &aborted)?;
            }
            self.log_end = batch.header.next_offset();
            valid = batch.end() as u32;
        }
        let (place, segment) = self.segment(index);
        // A failed sync may have lost a truncation, which shows only after the cached pages are dropped.
        if valid < size || u64::from(valid) < segment.log(place).length()? {
            segment.cut_log(place, valid)?;
        }
        segment.finish_indexes(place)?;
        self.note_indexes_unsynced(index);
        Ok(u64::from(size - valid))
    }
}

/// Returns whether a gap before a segment is legitimate. Compaction syncs its segments before it checkpoints its
/// progress, and the offsets from a compacted leader can jump by more than a segment can hold.
pub(crate) fn is_valid_gap(end: Offset, base: Offset, cleaned: Offset) -> bool {
    end < base && (base <= cleaned || OFFSETS_LOST_MAX < base.0 - end.0)
}

/// The most offsets that one segment can lose, because its indexes store relative offsets in 31 bits.
const OFFSETS_LOST_MAX: i64 = 1 << 31;

/// Returns whether a batch can be the next one in a segment.
fn follows(header: &BatchHeader, base: Offset, log_end: Offset) -> bool {
    let relative = header.last_offset().0.saturating_sub(base.0);
    header.last_offset_delta >= 0 && log_end <= header.base_offset && relative <= i64::from(i32::MAX)
}

fn find_segments(files: &dyn Files, folder: &Path, contents: &Contents, now: Now) -> Result<Vec<Segment>, FileError> {
    let mut segments = Vec::with_capacity(contents.segments.len());
    for base in &contents.segments {
        let path = segment_path(folder, *base, LOG);
        let metadata = files.facts(&path)?;
        let length = metadata.map_or(0, |metadata| metadata.length);
        let Some(size) = u32::try_from(length).ok().filter(|size| i32::try_from(*size).is_ok()) else {
            let fault = FileFault::Io(format!("a segment cannot have {length} bytes"));
            return Err(FileError::new(FileOperation::Open, &path, fault));
        };
        segments.push(Segment::found(*base, size, metadata.map_or(now.wall, |metadata| metadata.modified)));
    }
    Ok(segments)
}
