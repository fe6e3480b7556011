//! The offsets of a directory's logs that outlive the process: up to where each log is synced, committed and compacted, and
//! where it begins. They are kept in Kafka's checkpoint files.
//!
//! Writing those files takes as long as the disk does, so no lock of the caller's is needed for it:
//! [`LogDirectory::begin_checkpoint`] is quick, and [`CheckpointWork::run`] writes. Meanwhile a recovery point may be
//! lowered for a truncation, or a deleted partition may be created again. So every write of the files has a number, and a
//! checkpoint that was begun before the latest write gives up: it could bring back what was corrected.

use std::collections::BTreeMap;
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

/// The offsets of a log that checkpoints hold.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LogPositions {
    /// Up to where it survives a loss of power.
    pub recovery_point: Offset,
    /// Up to where all in-sync replicas have it.
    pub high_watermark: Offset,
    /// Where it begins.
    pub log_start: Offset,
    /// Whether the first segment's name, which is on disk, says so as well.
    pub is_start_on_disk: bool,
    /// Up to where it is compacted.
    pub cleaned: Offset,
}

/// Which checkpoint files to write.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Checkpoint {
    /// All of them.
    All,
    /// The high watermarks alone.
    HighWatermarks,
    /// The log starts alone.
    LogStarts,
    /// The progress of compaction alone.
    Cleaned,
}

/// A checkpoint to be written.
#[derive(Debug)]
pub struct CheckpointWork<F: Files> {
    checkpoints: Arc<Checkpoints<F>>,
    number: u64,
    which: Checkpoint,
}

/// The checkpoint files of one directory.
#[derive(Debug)]
pub(crate) struct Checkpoints<F: Files> {
    files: F,
    directory: PathBuf,
    /// How many writes were begun.
    begun: AtomicU64,
    written: Mutex<Written>,
}

type Offsets = BTreeMap<TopicPartition, Offset>;

/// What the files say.
#[derive(Debug)]
struct Written {
    /// The number of the latest write.
    number: u64,
    recovery_points: Offsets,
    high_watermarks: Offsets,
    log_starts: Offsets,
    cleaned: Offsets,
}

impl<F: Files> Log<F> {
    /// The offsets that checkpoints hold.
    pub fn positions(&self) -> LogPositions {
        LogPositions {
            recovery_point: self.recovery_point,
            high_watermark: self.high_watermark,
            log_start: self.log_start,
            is_start_on_disk: self.log_start <= self.segments[0].base() && !self.is_folder_unsynced,
            cleaned: self.cleaned,
        }
    }
}

impl<F: Files> LogDirectory<F> {
    /// Begins a checkpoint. The positions of the logs are taken afterwards, and given to [`CheckpointWork::run`].
    pub fn begin_checkpoint(&self, which: Checkpoint) -> CheckpointWork<F> {
        let checkpoints = Arc::clone(&self.checkpoints);
        CheckpointWork { number: checkpoints.next_number(), checkpoints, which }
    }

    /// Writes all checkpoints at once.
    ///
    /// # Errors
    /// When the disk refuses.
    pub fn checkpoint<'p>(
        &self,
        positions: impl IntoIterator<Item = (&'p TopicPartition, LogPositions)>,
    ) -> Result<(), FileError> {
        self.begin_checkpoint(Checkpoint::All).run(positions)
    }

    /// Lowers the recovery points of logs that are to be truncated to those that the logs have now, on disk and in the
    /// logs' knowledge of it; see [`Log::lower_recovery_point`].
    ///
    /// # Errors
    /// When the disk refuses.
    pub fn lower_recovery_points<'l>(
        &mut self,
        logs: impl IntoIterator<Item = (&'l TopicPartition, &'l mut Log<F>)>,
    ) -> Result<(), FileError>
    where
        F: 'l,
    {
        let logs: Vec<(&TopicPartition, &mut Log<F>)> = logs.into_iter().collect();
        let lowered = logs.iter().map(|(partition, log)| (*partition, log.positions()));
        self.checkpoints.lower_recovery_points(&lowered.collect::<Vec<_>>())?;
        for (_, log) in logs {
            log.on_recovery_point_lowered();
        }
        Ok(())
    }
}

/// The recovery-point checkpoint of a log directory, for truncating and compacting its logs. It works without the lock of the directory, which
/// may be held while another log is opened.
#[derive(Clone, Debug)]
pub struct RecoveryPoints<F: Files>(Arc<Checkpoints<F>>);

impl<F: Files> RecoveryPoints<F> {
    /// Lowers the recovery point of a log on disk, and truncates the log as [`Log::truncate_to`] does.
    ///
    /// # Errors
    /// When the disk refuses.
    pub fn truncate(
        &self,
        partition: &TopicPartition,
        log: &mut Log<F>,
        offset: Offset,
        now: Now,
    ) -> Result<(), FileError> {
        log.lower_recovery_point(offset)?;
        self.lower(partition, log)?;
        log.truncate_to(offset, now).map(drop).map_err(TruncateError::of_disk)
    }

    /// Lowers the recovery point of a log on disk, empties the log, and continues it at an offset.
    ///
    /// # Errors
    /// When the disk refuses.
    pub fn start_anew(
        &self,
        partition: &TopicPartition,
        log: &mut Log<F>,
        offset: Offset,
        now: Now,
    ) -> Result<(), FileError> {
        log.recovery_point = log.recovery_point.min(offset);
        log.cleaned = log.cleaned.min(offset);
        self.lower(partition, log)?;
        log.truncate_fully_and_start_at(offset, now).map(drop).map_err(TruncateError::of_disk)
    }

    /// Returns what the checkpoint files say of a partition. Waits while one of them is being written.
    pub fn checkpointed(&self, partition: &TopicPartition) -> Checkpointed {
        self.0.of(partition, false)
    }

    fn lower(&self, partition: &TopicPartition, log: &mut Log<F>) -> Result<(), FileError> {
        self.0.lower_recovery_points(&[(partition, log.positions())])?;
        log.on_recovery_point_lowered();
        Ok(())
    }
}

impl<F: Files> LogDirectory<F> {
    /// Returns the recovery points of the directory's logs.
    pub fn recovery_points(&self) -> RecoveryPoints<F> {
        RecoveryPoints(Arc::clone(&self.checkpoints))
    }
}

impl<F: Files> CheckpointWork<F> {
    /// Writes the files that have something new to say; may take as long as a disk does. What they said of a partition
    /// that is not given stays while it has its folder: it may not have been opened yet. Writes nothing when a
    /// correction came in between; the next checkpoint makes up for it.
    ///
    /// # Errors
    /// When the disk refuses.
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

impl<F: Files> Checkpoints<F> {
    /// Reads the files of a directory.
    pub(crate) fn read(files: F, directory: &Path) -> Result<Checkpoints<F>, CheckpointError> {
        let offsets = |name| checkpoint::read_offsets(&files, &directory.join(name));
        let written = Written {
            number: 0,
            recovery_points: offsets(RECOVERY_POINTS)?,
            high_watermarks: offsets(HIGH_WATERMARKS)?,
            log_starts: offsets(LOG_STARTS)?,
            cleaned: offsets(CLEANER_OFFSETS)?,
        };
        Ok(Checkpoints {
            files,
            directory: directory.to_owned(),
            begun: AtomicU64::new(0),
            written: Mutex::new(written),
        })
    }

    /// What the files say of a partition.
    pub(crate) fn of(&self, partition: &TopicPartition, clean_stop: bool) -> Checkpointed {
        let written = self.written.lock();
        let of = |offsets: &Offsets| offsets.get(partition).copied().unwrap_or(Offset::ZERO);
        Checkpointed {
            clean_stop,
            recovery_point: of(&written.recovery_points),
            log_start: of(&written.log_starts),
            high_watermark: of(&written.high_watermarks),
            cleaned: of(&written.cleaned),
        }
    }

    /// Takes a partition out of the files: what they say of a deleted one must not be believed of another of its name.
    /// Others that are gone go with it, so that a topic of many partitions costs one write.
    pub(crate) fn forget(&self, partition: &TopicPartition) -> Result<(), FileError> {
        let mut written = self.written.lock();
        written.number = self.next_number();
        let Written { recovery_points, high_watermarks, log_starts, cleaned, .. } = &mut *written;
        let all = [
            (RECOVERY_POINTS, recovery_points),
            (HIGH_WATERMARKS, high_watermarks),
            (LOG_STARTS, log_starts),
            (CLEANER_OFFSETS, cleaned),
        ];
        for (name, known) in all {
            if known.contains_key(partition) {
                let mut left = known.clone();
                left.retain(|other, _| other != partition && self.is_there(other));
                self.replace(name, known, left)?;
            }
        }
        Ok(())
    }

    /// Writes what there is to say of one partition.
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
        let Written { recovery_points, high_watermarks, log_starts, cleaned, .. } = written;
        if which == Checkpoint::All {
            self.tell(RECOVERY_POINTS, recovery_points, given, |log| Some(log.recovery_point))?;
        }
        if matches!(which, Checkpoint::All | Checkpoint::HighWatermarks) {
            self.tell(HIGH_WATERMARKS, high_watermarks, given, |log| Some(log.high_watermark))?;
        }
        if matches!(which, Checkpoint::All | Checkpoint::LogStarts) {
            // Only where no segment's name says it.
            self.tell(LOG_STARTS, log_starts, given, |log| (!log.is_start_on_disk).then_some(log.log_start))?;
        }
        if matches!(which, Checkpoint::All | Checkpoint::Cleaned) {
            self.tell(CLEANER_OFFSETS, cleaned, given, |log| (Offset::ZERO < log.cleaned).then_some(log.cleaned))?;
        }
        Ok(())
    }

    /// The directory of which they speak.
    pub(crate) fn directory(&self) -> &Path {
        &self.directory
    }

    /// Also lowers the progress of compaction: records that are written after a truncation are dirty.
    fn lower_recovery_points(&self, lowered: &[(&TopicPartition, LogPositions)]) -> Result<(), FileError> {
        let mut written = self.written.lock();
        written.number = self.next_number();
        let (mut recovery_points, mut cleaned) = (written.recovery_points.clone(), written.cleaned.clone());
        for (partition, log) in lowered {
            recovery_points.insert((*partition).clone(), log.recovery_point);
            if let Some(cleaned) = cleaned.get_mut(*partition) {
                *cleaned = log.cleaned.min(*cleaned);
            }
        }
        self.replace(CLEANER_OFFSETS, &mut written.cleaned, cleaned)?;
        self.replace(RECOVERY_POINTS, &mut written.recovery_points, recovery_points)
    }

    fn next_number(&self) -> u64 {
        self.begun.fetch_add(1, Ordering::Relaxed) + 1
    }

    /// Writes a file: of the partitions that are given what they say, and of others what it said before.
    fn tell(
        &self,
        name: &str,
        known: &mut Offsets,
        given: &BTreeMap<&TopicPartition, LogPositions>,
        offset: impl Fn(&LogPositions) -> Option<Offset>,
    ) -> Result<(), FileError> {
        let stays = |partition: &TopicPartition| !given.contains_key(partition) && self.is_there(partition);
        let kept = known.iter().filter(|(partition, _)| stays(partition));
        let kept = kept.map(|(partition, offset)| (partition.clone(), *offset));
        let told = given.iter().filter_map(|(partition, log)| Some(((*partition).clone(), offset(log)?)));
        let told = kept.chain(told).collect();
        self.replace(name, known, told)
    }

    /// Replaces a file if that changes what it says.
    fn replace(&self, name: &str, known: &mut Offsets, told: Offsets) -> Result<(), FileError> {
        if told != *known {
            checkpoint::write_offsets(&self.files, &self.directory.join(name), &told)?;
            *known = told;
        }
        Ok(())
    }

    /// Whether a partition has its folder; where the disk does not say, it has.
    fn is_there(&self, partition: &TopicPartition) -> bool {
        !matches!(self.files.facts(&self.directory.join(partition.to_string())), Ok(None))
    }
}
