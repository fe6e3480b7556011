//! The state of a partition's log: its segments, its offsets, and whether it is still writable.
//!
//! Each operation has its own module: [`crate::append`], [`crate::read`], [`crate::times`] for lookups by timestamp,
//! [`crate::roll`], [`crate::flush`], [`crate::retain`], [`crate::compaction`], [`crate::truncate`], and
//! [`crate::recover`], which opens a log. Operations on all logs of a directory are in [`crate::log_directory`].
//!
//! ```text
//! log start ≤ last stable offset ≤ high watermark ≤ log end        what a reader may see
//!                                recovery point ≤ log end          what survives a loss of power
//! ```

mod check;

use std::collections::VecDeque;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use ottla_vocabulary::{Instant, LeaderEpoch, Offset, Timestamp};

use crate::compaction::Compacted;
use crate::epoch_history::EpochHistory;
use crate::failure::Failure;
use crate::files::{Durability, FileError, FileFault, FileOperation, Files};
use crate::journal::Lease;
use crate::layout::{LEADER_EPOCHS, PRODUCER_SNAPSHOT, segment_path};
use crate::offload::Offloaded;
use crate::producer_state::ProducerState;
use crate::segment::{Place, Segment};
use crate::settings::LogSettings;

/// A partition's log.
///
/// A shared log needs an external lock. Slow work that can run without the lock is returned as a value: a span to send,
/// a [`crate::FlushWork`] or a [`crate::SegmentRemoval`].
#[derive(Debug)]
pub struct Log {
    pub(crate) files: Arc<dyn Files>,
    pub(crate) folder: PathBuf,
    pub(crate) settings: Arc<LogSettings>,
    /// Sorted by base offset and never empty. Only the last one, the active segment, is written.
    pub(crate) segments: Vec<Segment>,
    /// The size of all segments except the active one. Cached because a log may have thousands, and every append
    /// reports the size.
    pub(crate) sealed_bytes: u64,
    /// An append has rolled the emptied log since the last retention check.
    pub(crate) has_rolled_emptied: bool,
    pub(crate) log_start: Offset,
    /// The part of the partition before `log_start` that is only in tiered storage.
    pub(crate) offloaded: Option<Box<Offloaded>>,
    pub(crate) log_end: Offset,
    pub(crate) high_watermark: Offset,
    pub(crate) recovery_point: Offset,
    /// The highest recovery point that a written or pending checkpoint may contain; never below the recovery point.
    /// Recovery does not check the segments before it, so they must all be synced.
    pub(crate) trusted: Offset,
    /// The log end when the latest flush began. That flush may still be running, and will then raise the recovery point to it.
    pub(crate) flush_end: Offset,
    /// The offset up to which the journal has made the log durable.
    pub(crate) journaled_end: Offset,
    /// Set while the journal may have valid entries for the active segment.
    pub(crate) lease: Option<Lease>,
    pub(crate) epochs: EpochHistory,
    /// Whether the next flush must write the epoch file.
    pub(crate) are_epochs_unwritten: bool,
    pub(crate) producers: ProducerState,
    /// The log end when the producers were last loaded. A snapshot does not say which of its markers are uncommitted.
    pub(crate) producers_loaded_at: Offset,
    /// The number of producers that were forgotten to free memory, and that a recovery would load again.
    pub(crate) forgotten_producers: usize,
    /// The offsets of the producer snapshots on disk, in ascending order.
    pub(crate) snapshots: Vec<Offset>,
    /// The offsets of the resume points on disk, in ascending order.
    pub(crate) resume_points: Vec<Offset>,
    /// Files that must be synced before the recovery point can advance, each with the value of `name_changes` when it
    /// was written.
    pub(crate) unsynced: Vec<(PathBuf, u64)>,
    /// Counts creations, renames and removals in the folder. A flush does not cover changes made after it began.
    pub(crate) name_changes: u64,
    /// Whether names in the folder changed since it was synced.
    pub(crate) is_folder_unsynced: bool,
    /// Whether the creation of the folder itself is not durable yet.
    pub(crate) is_parent_unsynced: bool,
    /// Removed files that readers may still be sending.
    pub(crate) to_delete: VecDeque<DeletedFile>,
    /// Bytes appended since the last flush began.
    pub(crate) unflushed_bytes: u64,
    /// True from a clean start until the first attempt to append.
    pub(crate) is_as_closed: bool,
    /// Counts truncations. A truncation invalidates any running flush.
    pub(crate) truncations: u64,
    /// Where recent reads ended in the active segment, so that a reader at the tail needs no index lookup.
    pub(crate) reached: [Reached; 4],
    /// The failure that made the log read-only, if any.
    pub(crate) failure: Arc<Failure>,
    /// The offset up to which the log is compacted.
    pub(crate) cleaned: Offset,
    /// The record of removals by this log's cleaner, or by that of a leader which it copied.
    pub(crate) compacted: Compacted,
    /// The copy has started afresh for being late. It does so only once, because it might never end otherwise.
    pub(crate) is_repeated_copy: bool,
    /// Replaced on every truncation and interruption. A compaction pass continues only while it shares this with the
    /// log.
    pub(crate) lineage: Arc<()>,
    /// The base offset of `.cleaned` files that may exist in the folder.
    pub(crate) unfinished_output: Option<Offset>,
    /// The error after which the files no longer match the segments, as in the middle of a swap. Reads fail until recovery.
    pub(crate) unreadable: Option<FileError>,
}

/// A file that was renamed to `.deleted` and awaits removal.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct DeletedFile {
    pub(crate) due: Instant,
    pub(crate) path: PathBuf,
}

/// The position of a batch, or of the next batch to be appended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Reached {
    pub(crate) offset: Offset,
    pub(crate) base: Offset,
    pub(crate) position: u32,
}

impl Reached {
    pub(crate) const NOWHERE: Reached = Reached { offset: Offset::NONE, base: Offset::NONE, position: 0 };
}

impl Log {
    /// Returns the partition's folder.
    pub fn folder(&self) -> &Path {
        &self.folder
    }

    /// Returns the first offset that can be read from this disk. See also [`Log::partition_start`].
    pub fn log_start(&self) -> Offset {
        self.log_start
    }

    /// Returns the offset that the next record will get.
    pub fn log_end(&self) -> Offset {
        self.log_end
    }

    /// Returns the offset up to which all in-sync replicas have the log, and consumers may read.
    pub fn high_watermark(&self) -> Offset {
        self.high_watermark
    }

    /// Returns the offset before which all transactions have ended, and `read_committed` consumers may read.
    pub fn last_stable_offset(&self) -> Offset {
        let unstable = self.producers.first_unstable().map(|unstable| unstable.max(self.partition_start()));
        unstable.unwrap_or(self.high_watermark).min(self.high_watermark)
    }

    /// Returns the offset up to which the log's own files are durable. See also [`Log::durable_end`].
    pub fn recovery_point(&self) -> Offset {
        self.recovery_point
    }

    /// Returns the size of all segments, excluding indexes.
    pub fn bytes(&self) -> u64 {
        debug_assert_eq!(self.sealed_bytes, self.count_sealed(), "of {}", self.folder.display());
        self.sealed_bytes + self.segments.last().map_or(0, |segment| u64::from(segment.size()))
    }

    /// Returns the size without the segments before the log start. A power loss can bring offloaded ones back.
    pub fn bytes_from_start(&self) -> u64 {
        let earlier = &self.segments[..self.segment_of(self.log_start)];
        self.bytes() - earlier.iter().map(|segment| u64::from(segment.size())).sum::<u64>()
    }

    /// Returns the number and the size of the closed segments that end after an offset.
    pub fn sealed_after(&self, offset: Offset) -> (u64, u64) {
        let later = self.segments.windows(2).rev().take_while(|pair| offset < pair[1].base());
        later.fold((0, 0), |(count, bytes), pair| (count + 1, bytes + u64::from(pair[0].size())))
    }

    pub(crate) fn count_sealed(&self) -> u64 {
        self.segments.iter().rev().skip(1).map(|segment| u64::from(segment.size())).sum()
    }

    /// Returns the number of segments.
    pub fn segment_count(&self) -> usize {
        self.segments.len()
    }

    /// Returns the history of leader epochs.
    pub fn epochs(&self) -> &EpochHistory {
        &self.epochs
    }

    /// Returns the state of the idempotent and transactional producers.
    pub fn producers(&self) -> &ProducerState {
        &self.producers
    }

    /// Returns the current settings.
    pub fn settings(&self) -> &LogSettings {
        &self.settings
    }

    /// Replaces the settings for all later operations.
    pub fn set_settings(&mut self, settings: Arc<LogSettings>) {
        self.settings = settings;
    }

    /// Returns the unrecoverable write or sync error that made the log read-only, if any.
    pub fn failure(&self) -> Option<&FileError> {
        self.failure.get()
    }

    /// Advances the high watermark. It never exceeds the log end and never moves backwards.
    pub fn advance_high_watermark(&mut self, high_watermark: Offset) {
        let high_watermark = high_watermark.min(self.log_end);
        if high_watermark > self.high_watermark {
            self.high_watermark = high_watermark;
            self.producers.on_high_watermark(high_watermark);
            self.check();
        }
    }

    /// Returns where an epoch ended; see [`EpochHistory::end_of`].
    pub fn epoch_end_offset(&self, epoch: LeaderEpoch) -> Option<(LeaderEpoch, Offset)> {
        if self.offloaded.is_some() && self.epochs.entries().first().is_none_or(|first| epoch < first.epoch) {
            return self.all_epochs().end_of(epoch, self.log_end);
        }
        self.epochs.end_of(epoch, self.log_end)
    }

    /// Removes producers that have been idle for `producer.id.expiration.ms`, and returns how many.
    pub fn expire_producers(&mut self, wall: Timestamp) -> usize {
        self.expire_producers_early(wall, self.settings.producer_expiration_ms)
    }

    /// Like [`Log::expire_producers`], with a shorter timeout to save memory.
    pub fn expire_producers_early(&mut self, wall: Timestamp, expiration_ms: i64) -> usize {
        let segments = &self.segments;
        self.producers.expire(wall, expiration_ms, |offset| segments[segment_of(segments, offset)].written())
    }

    /// Closes files that were not used since the last call. Call it periodically, so that idle partitions hold no
    /// descriptors.
    pub fn rest(&mut self) {
        for segment in &mut self.segments {
            segment.rest();
        }
    }

    /// Records that the checkpoint on disk now has this log's lowered recovery point, and that no higher one is being
    /// written.
    pub(crate) fn on_recovery_point_lowered(&mut self) {
        self.trusted = self.recovery_point;
    }

    pub(crate) fn place(&self) -> Place<'_> {
        Place { files: &*self.files, folder: &self.folder, index_interval_bytes: self.settings.index_interval_bytes }
    }

    /// Returns the active segment and its location.
    pub(crate) fn active(&mut self) -> (Place<'_>, &mut Segment) {
        let last = self.segments.len() - 1;
        self.segment(last)
    }

    /// Returns a segment and its location.
    pub(crate) fn segment(&mut self, index: usize) -> (Place<'_>, &mut Segment) {
        let place = Place {
            files: &*self.files,
            folder: &self.folder,
            index_interval_bytes: self.settings.index_interval_bytes,
        };
        (place, &mut self.segments[index])
    }

    /// Returns the index of the segment that contains an offset, or 0 if the offset precedes all segments.
    pub(crate) fn segment_of(&self, offset: Offset) -> usize {
        segment_of(&self.segments, offset)
    }

    /// Returns an error if the log has failed.
    pub(crate) fn check_writable(&self) -> Result<(), FileError> {
        self.failure.check()
    }

    /// Fails the log unless the error is temporary, and returns the error. A full disk and too many open files are
    /// temporary, except in a sync.
    pub(crate) fn noted(&self, error: FileError) -> FileError {
        match (error.act, &error.fault) {
            (FileOperation::Sync, _) | (_, FileFault::NotFound | FileFault::Locked | FileFault::Io(_)) => {
                self.fail(&error);
            }
            (_, FileFault::Full | FileFault::Descriptors) => {}
        }
        error
    }

    /// Rejects all further writes.
    pub(crate) fn fail(&self, error: &FileError) {
        self.failure.set(error, &*self.files, &self.folder);
    }

    /// Replaces the leader epoch file. It only has to become durable together with the epoch's records.
    pub(crate) fn write_epochs(&mut self) -> Result<(), FileError> {
        let path = self.folder.join(LEADER_EPOCHS);
        self.are_epochs_unwritten = true;
        self.epochs.write(&*self.files, &path, Durability::Unsynced)?;
        self.are_epochs_unwritten = false;
        self.note_unsynced(path);
        Ok(())
    }

    pub(crate) fn note_unsynced(&mut self, path: PathBuf) {
        self.note_folder_unsynced();
        self.unsynced.retain(|(other, _)| *other != path);
        self.unsynced.push((path, self.name_changes));
    }

    pub(crate) fn note_folder_unsynced(&mut self) {
        self.is_folder_unsynced = true;
        self.name_changes += 1;
    }

    /// Clears the cached read positions after batches have moved.
    pub(crate) fn forget_reached(&mut self) {
        self.reached = [Reached::NOWHERE; 4];
    }

    pub(crate) fn snapshot_path(&self, offset: Offset) -> PathBuf {
        segment_path(&self.folder, offset, PRODUCER_SNAPSHOT)
    }
}

fn segment_of(segments: &[Segment], offset: Offset) -> usize {
    segments.partition_point(|segment| segment.base() <= offset).saturating_sub(1)
}
