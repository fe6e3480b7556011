//! The persistent offsets of a directory's logs: recovery point, high watermark, log start and compaction progress.
//! They are stored in Kafka's checkpoint files.
//!
//! Writing these files can be slow, so it needs none of the caller's locks: [`LogDirectory::begin_checkpoint`] is
//! quick, and [`CheckpointWork::run`] writes. In between, a truncation may lower a recovery point, or a deleted
//! partition may be created again. Writes are therefore numbered, and a checkpoint that began before the latest write
//! is skipped, because it could undo that correction.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use ottla_vocabulary::{Now, Offset, TopicPartition};
use parking_lot::Mutex;

use crate::checkpoint::{self, CheckpointError};
use crate::files::{FileError, Files};
use crate::layout::{CLEANER_OFFSETS, HIGH_WATERMARKS, LOG_STARTS, RECOVERY_POINTS};
use crate::log::Log;
use crate::log_directory::LogDirectory;
use crate::recover::Checkpointed;
use crate::truncate::TruncateError;

/// The offsets of a log that are checkpointed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LogPositions {
    /// The offset up to which the log is durable.
    pub recovery_point: Offset,
    /// The offset up to which all in-sync replicas have the log.
    pub high_watermark: Offset,
    /// The log start offset.
    pub log_start: Offset,
    /// Whether the durable name of the first segment already implies the log start.
    pub is_start_on_disk: bool,
    /// The offset up to which the log is compacted.
    pub cleaned: Offset,
}

/// Which checkpoint files to write.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Checkpoint {
    /// All of them.
    All,
    /// Only the high watermarks of the given partitions. All other entries stay, even those of deleted partitions.
    HighWatermarks,
    /// Only the log start offsets.
    LogStarts,
    /// Only the progress of compaction.
    Cleaned,
}

/// A pending checkpoint.
#[derive(Debug)]
pub struct CheckpointWork {
    checkpoints: Arc<Checkpoints>,
    number: u64,
    which: Checkpoint,
}

/// The checkpoint files of one directory.
#[derive(Debug)]
pub(crate) struct Checkpoints {
    files: Arc<dyn Files>,
    pub(crate) directory: PathBuf,
    /// The number of writes begun so far.
    begun: AtomicU64,
    written: Mutex<Written>,
}

type Offsets = BTreeMap<TopicPartition, Offset>;

/// One checkpoint file.
#[derive(Debug)]
struct OffsetsFile {
    name: &'static str,
    /// The content of its last successful write.
    offsets: Offsets,
    /// Set if a later write failed after its rename, so that the file may have either content.
    is_in_doubt: bool,
}

/// The current content of the files.
#[derive(Debug)]
struct Written {
    /// The number of the latest write.
    number: u64,
    recovery_points: OffsetsFile,
    high_watermarks: OffsetsFile,
    log_starts: OffsetsFile,
    cleaned: OffsetsFile,
    /// The names of the files that were unusable, with the reasons. They count as empty.
    damaged: Vec<(&'static str, CheckpointError)>,
    /// Set until the damaged files have been rewritten.
    must_rewrite: bool,
    /// The partitions whose recovery points were in a damaged file, and are not known again. The file stays damaged until
    /// there are none, because a missing entry would mean that the log was never synced.
    unrecovered: BTreeSet<TopicPartition>,
}

impl Log {
    /// Returns the offsets to checkpoint.
    pub fn positions(&self) -> LogPositions {
        LogPositions {
            recovery_point: self.recovery_point,
            high_watermark: self.high_watermark,
            log_start: self.partition_start(),
            is_start_on_disk: self.offloaded.is_some()
                || (self.log_start <= self.segments[0].base() && !self.is_folder_unsynced),
            cleaned: self.cleaned,
        }
    }
}

impl LogDirectory {
    /// Returns why checkpoint files could not be used. Their offsets are recovered from the logs.
    pub fn damaged_checkpoints(&self) -> Vec<CheckpointError> {
        self.checkpoints.written.lock().damaged.iter().map(|(_, error)| error.clone()).collect()
    }

    /// Returns the recovery points of the directory's logs.
    pub fn recovery_points(&self) -> RecoveryPoints {
        RecoveryPoints(Arc::clone(&self.checkpoints))
    }

    /// Begins a checkpoint. Collect the positions of the logs after this call, and pass them to
    /// [`CheckpointWork::run`].
    pub fn begin_checkpoint(&self, which: Checkpoint) -> CheckpointWork {
        let checkpoints = Arc::clone(&self.checkpoints);
        CheckpointWork { number: checkpoints.next_number(), checkpoints, which }
    }

    /// Writes all checkpoints at once.
    ///
    /// # Errors
    /// On an I/O error.
    pub fn checkpoint<'p>(
        &self,
        positions: impl IntoIterator<Item = (&'p TopicPartition, LogPositions)>,
    ) -> Result<(), FileError> {
        self.begin_checkpoint(Checkpoint::All).run(positions)
    }
}

/// Access to the checkpoints of a log directory for truncating and compacting its logs. It does not need the
/// directory's lock, which may be held while another log is being created.
#[derive(Clone, Debug)]
pub struct RecoveryPoints(pub(crate) Arc<Checkpoints>);

impl RecoveryPoints {
    /// Lowers the recovery point of a log on disk, and truncates the log as [`Log::truncate_to`] does.
    ///
    /// # Errors
    /// On an I/O error.
    pub fn truncate(
        &self,
        partition: &TopicPartition,
        log: &mut Log,
        offset: Offset,
        now: Now,
    ) -> Result<(), FileError> {
        if offset < log.log_start {
            // The producer state at an offloaded offset is unknown, and restarting there would give up the records
            // before it.
            return self.reset_to(partition, log, offset.min(log.partition_start()), now);
        }
        log.lower_recovery_point(offset)?;
        self.lower(partition, log)?;
        log.truncate_to(offset, now).map(drop).map_err(TruncateError::of_disk)
    }

    /// Lowers the recovery point of a log on disk, empties the log, and restarts it at an offset.
    ///
    /// # Errors
    /// On an I/O error.
    pub fn reset_to(
        &self,
        partition: &TopicPartition,
        log: &mut Log,
        offset: Offset,
        now: Now,
    ) -> Result<(), FileError> {
        // After a crash, a later start would hide the new records.
        self.0.correct_log_start(partition, |start| start.map(|start| start.min(offset)))?;
        self.restart(partition, log, offset, now)
    }

    /// Restarts an empty log at the first of a leader's batches, if that one [straddles its end](Log::start_for). The
    /// leader's start is checkpointed first, because the segment's name no longer implies it.
    ///
    /// # Errors
    /// On an I/O error.
    pub fn restart_for(
        &self,
        partition: &TopicPartition,
        log: &mut Log,
        (leader_start, batches): (Offset, &[u8]),
        now: Now,
    ) -> Result<(), FileError> {
        let Some(offset) = log.start_for(batches) else { return Ok(()) };
        self.0.correct_log_start(partition, |_| Some(leader_start.clamp(offset, log.log_end)))?;
        self.restart(partition, log, offset, now)
    }

    /// Checkpoints the start of one log. Unlike [`CheckpointWork::run`], this is never skipped.
    ///
    /// # Errors
    /// On an I/O error.
    pub fn store_start(&self, partition: &TopicPartition, log: &Log) -> Result<(), FileError> {
        self.0.correct_log_start(partition, |_| Some(log.partition_start()))
    }

    fn restart(&self, partition: &TopicPartition, log: &mut Log, offset: Offset, now: Now) -> Result<(), FileError> {
        log.recovery_point = log.recovery_point.min(offset);
        log.cleaned = log.cleaned.min(offset);
        self.lower(partition, log)?;
        log.truncate_fully_and_start_at(offset, now).map(drop).map_err(TruncateError::of_disk)
    }

    /// Returns the checkpointed offsets of a partition. Blocks while a checkpoint file is being written.
    pub fn checkpointed(&self, partition: &TopicPartition) -> Checkpointed {
        self.0.of(partition, false)
    }

    /// Writes the lowered recovery point of a log that is about to be truncated; see [`Log::lower_recovery_point`].
    ///
    /// # Errors
    /// On an I/O error.
    pub fn lower(&self, partition: &TopicPartition, log: &mut Log) -> Result<(), FileError> {
        self.0.lower_recovery_point(partition, log.positions())?;
        log.on_recovery_point_lowered();
        Ok(())
    }
}

impl CheckpointWork {
    /// Writes the files whose content has changed. Blocks on the disk.
    ///
    /// A partition that is not in `positions` keeps its entries as long as its folder exists, because it may not have
    /// been opened yet. Writes nothing if a correction happened since the checkpoint began; the next checkpoint catches
    /// up.
    ///
    /// # Errors
    /// On an I/O error.
    pub fn run<'p>(
        self,
        positions: impl IntoIterator<Item = (&'p TopicPartition, LogPositions)>,
    ) -> Result<(), FileError> {
        let given = positions.into_iter().collect();
        let checkpoints = self.checkpoints;
        let mut written = checkpoints.written.lock();
        if self.number < written.number {
            return Ok(());
        }
        written.number = self.number;
        checkpoints.write(&mut written, self.which, &given)
    }
}

impl Checkpoints {
    /// Reads the files of a directory.
    pub(crate) fn read(files: Arc<dyn Files>, directory: &Path) -> Result<Checkpoints, CheckpointError> {
        let mut damaged = Vec::new();
        let mut offsets = |name| match checkpoint::read_offsets(&*files, &directory.join(name)) {
            // Only log starts cannot be derived from the logs. In a file of zeros, they are lost anyway.
            Err(error @ CheckpointError::Malformed { .. }) if name == LOG_STARTS => Err(error),
            Err(error @ (CheckpointError::Malformed { .. } | CheckpointError::Zeroed { .. })) => {
                damaged.push((name, error));
                Ok(Offsets::new())
            }
            read => read,
        };
        let mut file = |name| offsets(name).map(|offsets| OffsetsFile { name, offsets, is_in_doubt: false });
        let written = Written {
            number: 0,
            recovery_points: file(RECOVERY_POINTS)?,
            high_watermarks: file(HIGH_WATERMARKS)?,
            log_starts: file(LOG_STARTS)?,
            cleaned: file(CLEANER_OFFSETS)?,
            must_rewrite: !damaged.is_empty(),
            damaged,
            unrecovered: BTreeSet::new(),
        };
        Ok(Checkpoints {
            files,
            directory: directory.to_owned(),
            begun: AtomicU64::new(0),
            written: Mutex::new(written),
        })
    }

    /// Takes note of the partitions that the directory has when it is opened.
    pub(crate) fn on_found<'p>(&self, partitions: impl Iterator<Item = &'p TopicPartition>) {
        let mut written = self.written.lock();
        if written.damaged.iter().any(|(name, _)| *name == RECOVERY_POINTS) {
            written.unrecovered = partitions.cloned().collect();
        }
    }

    /// Returns the checkpointed offsets of a partition.
    pub(crate) fn of(&self, partition: &TopicPartition, clean_stop: bool) -> Checkpointed {
        let written = self.written.lock();
        let of = |file: &OffsetsFile| file.offsets.get(partition).copied().unwrap_or(Offset::ZERO);
        Checkpointed {
            clean_stop,
            recovery_point: of(&written.recovery_points),
            log_start: of(&written.log_starts),
            high_watermark: of(&written.high_watermarks),
            cleaned: of(&written.cleaned),
            is_recovery_point_lost: written.unrecovered.contains(partition),
        }
    }

    /// Returns the log start offset of a partition, if the checkpoint has one.
    pub(crate) fn log_start(&self, partition: &TopicPartition) -> Option<Offset> {
        self.written.lock().log_starts.offsets.get(partition).copied()
    }

    /// Removes a partition from the files, so that the offsets of a deleted partition are not applied to a new one with
    /// the same name. Also removes all other deleted partitions, so that a topic with many partitions costs one write.
    pub(crate) fn forget(&self, partition: &TopicPartition) -> Result<(), FileError> {
        let mut written = self.written.lock();
        written.number = self.next_number();
        written.unrecovered.remove(partition);
        let Written { recovery_points, high_watermarks, log_starts, cleaned, .. } = &mut *written;
        for file in [recovery_points, high_watermarks, log_starts, cleaned] {
            if file.is_in_doubt || file.offsets.contains_key(partition) {
                let mut left = file.offsets.clone();
                left.retain(|other, _| other != partition && self.is_there(other));
                self.replace(file, left)?;
            }
        }
        Ok(())
    }

    /// Writes all offsets of one partition.
    pub(crate) fn write_one(&self, partition: &TopicPartition, positions: LogPositions) -> Result<(), FileError> {
        let mut written = self.written.lock();
        written.number = self.next_number();
        self.write(&mut written, Checkpoint::All, &BTreeMap::from([(partition, positions)]))
    }

    fn write(
        &self,
        written: &mut Written,
        which: Checkpoint,
        given: &BTreeMap<&TopicPartition, LogPositions>,
    ) -> Result<(), FileError> {
        let Written { recovery_points, high_watermarks, log_starts, cleaned, must_rewrite, unrecovered, .. } = written;
        if which == Checkpoint::All {
            if unrecovered.iter().all(|partition| given.contains_key(partition) || !self.is_there(partition)) {
                self.update(recovery_points, given, |log| Some(log.recovery_point))?;
                unrecovered.clear();
            }
            self.update(high_watermarks, given, |log| Some(log.high_watermark))?;
        }
        if which == Checkpoint::HighWatermarks && !given.is_empty() {
            let mut updated = high_watermarks.offsets.clone();
            updated.extend(given.iter().map(|(partition, log)| ((*partition).clone(), log.high_watermark)));
            self.replace(high_watermarks, updated)?;
        }
        if matches!(which, Checkpoint::All | Checkpoint::LogStarts) {
            // Omit log starts that the first segment's name implies.
            self.update(log_starts, given, |log| (!log.is_start_on_disk).then_some(log.log_start))?;
        }
        if matches!(which, Checkpoint::All | Checkpoint::Cleaned) {
            self.update(cleaned, given, |log| (Offset::ZERO < log.cleaned).then_some(log.cleaned))?;
        }
        if which == Checkpoint::All && *must_rewrite && unrecovered.is_empty() {
            for file in [recovery_points, high_watermarks, log_starts, cleaned] {
                checkpoint::write_offsets(&*self.files, &self.directory.join(file.name), &file.offsets)?;
            }
            *must_rewrite = false;
        }
        Ok(())
    }

    /// Also lowers the progress of compaction: records that are written after a truncation are dirty.
    fn lower_recovery_point(&self, partition: &TopicPartition, log: LogPositions) -> Result<(), FileError> {
        let mut written = self.written.lock();
        written.number = self.next_number();
        let mut recovery_points = written.recovery_points.offsets.clone();
        let mut cleaned = written.cleaned.offsets.clone();
        recovery_points.insert(partition.clone(), log.recovery_point);
        if let Some(cleaned) = cleaned.get_mut(partition) {
            *cleaned = log.cleaned.min(*cleaned);
        }
        self.replace(&mut written.cleaned, cleaned)?;
        if !written.unrecovered.is_empty() {
            return Ok(());
        }
        self.replace(&mut written.recovery_points, recovery_points)
    }

    /// Replaces the log start of a partition, unless `correct` returns `None`.
    fn correct_log_start(
        &self,
        partition: &TopicPartition,
        correct: impl FnOnce(Option<Offset>) -> Option<Offset>,
    ) -> Result<(), FileError> {
        let mut written = self.written.lock();
        written.number = self.next_number();
        let mut starts = written.log_starts.offsets.clone();
        starts.extend(correct(starts.get(partition).copied()).map(|start| (partition.clone(), start)));
        self.replace(&mut written.log_starts, starts)
    }

    fn next_number(&self) -> u64 {
        self.begun.fetch_add(1, Ordering::Relaxed) + 1
    }

    /// Writes one file, with new offsets for the given partitions and the previous offsets for all others.
    fn update(
        &self,
        file: &mut OffsetsFile,
        given: &BTreeMap<&TopicPartition, LogPositions>,
        offset: impl Fn(&LogPositions) -> Option<Offset>,
    ) -> Result<(), FileError> {
        let stays = |partition: &TopicPartition| !given.contains_key(partition) && self.is_there(partition);
        let kept = file.offsets.iter().filter(|(partition, _)| stays(partition));
        let kept = kept.map(|(partition, offset)| (partition.clone(), *offset));
        let updated = given.iter().filter_map(|(partition, log)| Some(((*partition).clone(), offset(log)?)));
        let updated = kept.chain(updated).collect();
        self.replace(file, updated)
    }

    /// Replaces a file if its content changes.
    fn replace(&self, file: &mut OffsetsFile, updated: Offsets) -> Result<(), FileError> {
        if file.is_in_doubt || updated != file.offsets {
            // The sync of the directory is the only step after the rename.
            checkpoint::write_offsets(&*self.files, &self.directory.join(file.name), &updated)
                .inspect_err(|error| file.is_in_doubt |= error.path == self.directory)?;
            file.offsets = updated;
            file.is_in_doubt = false;
        }
        Ok(())
    }

    /// Returns whether a partition's folder exists. Assumes that it does on an I/O error.
    fn is_there(&self, partition: &TopicPartition) -> bool {
        !matches!(self.files.facts(&self.directory.join(partition.to_string())), Ok(None))
    }
}
