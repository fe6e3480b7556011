//! Compaction: of the records with the same key, only the last one is kept. Offsets and order never change.
//!
//! A pass has two phases. It first reads the dirty part of the log and finds the last record of each key
//! (`offset_map`). It then filters all segments up to that point (`filter`), oldest first, merges each group of small
//! segments into a new one (`output`), and swaps that in (`swap`). [`backlog`] decides whether a pass is due and how
//! far it may go. `removals` and `copying` keep replicas from missing a tombstone or a marker.
//!
//! The caller alternates between [`Log::advance_compaction`], which is quick and needs the log's lock, and
//! [`Compaction::work`], which reads and writes a few megabytes without the lock. Files are opened, created and renamed
//! only under the lock, so a pass never touches a folder that was deleted, moved or truncated in the meantime: it ends
//! with [`CompactionError::Interrupted`]. A log has at most one pass at a time.

pub mod backlog;
mod copying;
mod filter;
mod group;
mod offset_map;
mod output;
mod removals;
mod source;
mod swap;

use std::path::PathBuf;
use std::sync::Arc;

use ottla_vocabulary::{Offset, Timestamp, TopicPartition};

pub use self::backlog::CompactionBacklog;
pub use self::copying::{CopyDecision, Replication};
use self::filter::{Filter, LastBatches};
use self::group::Group;
use self::offset_map::OffsetMap;
use self::output::Output;
pub(crate) use self::removals::Compacted;
pub use self::removals::Removals;
use self::source::{Source, Unpacker};
use crate::files::{FileError, Files};
use crate::flush::{FlushOutcome, FlushWork};
use crate::log::Log;
use crate::positions::RecoveryPoints;
use crate::read::ReadError;

/// How many buffers [`Compaction::work`] reads before it returns: 4 MiB by default, a few milliseconds.
const READS_PER_STEP: usize = 16;

/// The upper bound of the free space that a pass reserves for producers. Below it, the reserve equals the size of the
/// output.
const RESERVE_BYTES_MAX: u64 = 256 << 20;

/// The memory limits of one pass.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct CompactionLimits {
    /// The maximum size of the key map. A pass that fills the map leaves the rest of the dirty part to the next pass.
    pub map_bytes: u64,
    /// How full the map may get, as a fraction.
    pub load_factor: f64,
    /// The size of the read buffer and of the write buffer. A larger batch is still read whole.
    pub buffer_bytes: usize,
}

/// The progress of a pass.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct CompactionProgress {
    /// Bytes read to build the map of keys.
    pub mapped_bytes: u64,
    /// Bytes read to filter segments.
    pub read_bytes: u64,
    /// Bytes written to new segments.
    pub written_bytes: u64,
    /// The fraction of the map's capacity that is used.
    pub map_utilization: f64,
}

/// Why a pass ended early. Segments that it has already swapped in remain in place.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CompactionError {
    /// The log was truncated, moved, shortened by retention or reconfigured, or a new reader needs a tombstone. Another
    /// pass may begin at once.
    #[error("the log changed during compaction")]
    Interrupted,
    /// An I/O error occurred.
    #[error(transparent)]
    Storage(#[from] FileError),
    /// Continuing would leave producers too little free space.
    #[error("the pass needs {needed_bytes} bytes of free space, and the disk has {free_bytes}")]
    NoRoom {
        /// The bytes of the next step, and the reserve for producers.
        needed_bytes: u64,
        /// The free space of the volume.
        free_bytes: u64,
    },
    /// A batch is corrupt, or exceeds a limit.
    #[error("cannot compact at offset {offset}: {reason}")]
    Batch {
        /// The actual or expected base offset of the batch.
        offset: Offset,
        /// A description of the problem.
        reason: String,
    },
}

/// A running compaction pass.
pub struct Compaction {
    files: Arc<dyn Files>,
    /// The lineage of the log when the pass began.
    lineage: Arc<()>,
    buffer_bytes: usize,
    buffer: Vec<u8>,
    filter: Filter,
    is_mapping: bool,
    /// Where the next segment or group begins.
    next: Offset,
    /// The high watermark when the pass began.
    committed: Offset,
    /// See [`Compaction::keep_from`].
    kept_from: Option<Offset>,
    source: Option<Source>,
    group: Option<Group>,
    swapped: Option<Swapped>,
    flushed: Option<FlushOutcome>,
    progress: CompactionProgress,
}

/// The work after a swap that does not need the log's lock.
struct Swapped {
    /// The sync that makes the swap durable, or why it could not be prepared.
    flush: Result<Option<FlushWork>, FileError>,
    /// The replaced files, which are removed even without that sync.
    obsolete: Vec<PathBuf>,
}

impl RecoveryPoints {
    /// Begins a pass if one is due. If `wall` is `None`, no tombstone or marker expires or gets a delete horizon.
    ///
    /// The pass never goes beyond the checkpointed recovery point. There, recovery would mistake the gaps that
    /// compaction leaves between segments for lost records, and a power failure could lose a record after the older
    /// value of its key was removed.
    ///
    /// # Errors
    /// If a segment's timestamps cannot be read.
    pub fn begin_compaction(
        &self,
        partition: &TopicPartition,
        log: &mut Log,
        limits: CompactionLimits,
        wall: Option<Timestamp>,
    ) -> Result<Option<Compaction>, FileError> {
        let backlog = log.backlog_before(self.checkpointed(partition).recovery_point, wall)?;
        let Some(settings) = log.settings.compaction.filter(|_| backlog.is_due) else { return Ok(None) };
        let (map, unpacker) = (OffsetMap::new(limits.map_bytes, limits.load_factor), Unpacker::new(&log.settings));
        Ok(Some(Compaction {
            files: log.files.clone(),
            lineage: Arc::clone(&log.lineage),
            buffer_bytes: limits.buffer_bytes,
            buffer: Vec::new(),
            filter: Filter::new(map, unpacker, backlog.first_dirty..backlog.end, wall, settings.delete_retention_ms),
            is_mapping: true,
            next: backlog.first_dirty,
            committed: log.high_watermark,
            kept_from: None,
            source: None,
            group: None,
            swapped: None,
            flushed: None,
            progress: CompactionProgress::default(),
        }))
    }
}

impl Compaction {
    /// Returns the progress of the pass.
    pub fn progress(&self) -> CompactionProgress {
        CompactionProgress { map_utilization: self.filter.map.utilization(), ..self.progress }
    }

    /// Returns the memory of the key map and of the buffers for reading and writing.
    pub fn memory_bytes(&self) -> u64 {
        (self.filter.memory_bytes() + self.buffer.capacity() + self.buffer_bytes) as u64
    }

    /// Keeps the tombstones and markers that a reader at this offset still needs, from the next step on.
    pub fn keep_from(&mut self, offset: Option<Offset>) {
        self.kept_from = offset;
    }

    /// Checks that the next [`Compaction::work`] fits into the free space of the volume and leaves a reserve for producers.
    ///
    /// The size of the result is not known in advance. Requiring room for a whole segment would block the passes that
    /// could free a nearly full disk, so the reserve grows with the output instead.
    ///
    /// # Errors
    /// [`CompactionError::NoRoom`]. [`Log::abandon_compaction`] must follow.
    pub fn check_room(&self, free_bytes: u64) -> Result<(), CompactionError> {
        let output = self.group.as_ref().and_then(|group| group.output.as_ref());
        let (Some(source), Some(output)) = (&self.source, output) else { return Ok(()) };
        let step_bytes = source.bytes_left().min(READS_PER_STEP * self.buffer_bytes) as u64;
        let output_bytes = u64::from(output.size) + step_bytes;
        let needed_bytes = step_bytes + output_bytes.min(RESERVE_BYTES_MAX);
        if needed_bytes <= free_bytes { Ok(()) } else { Err(CompactionError::NoRoom { needed_bytes, free_bytes }) }
    }

    /// Performs the next step of reading, writing or syncing.
    ///
    /// # Errors
    /// On an I/O error or a corrupt batch. [`Log::abandon_compaction`] must follow.
    pub fn work(&mut self) -> Result<(), CompactionError> {
        if let Some(Swapped { flush, obsolete }) = self.swapped.take() {
            let flushed = flush.map(|flush| flush.map(FlushWork::run));
            // Readers have their own descriptors, so the space is freed at once: the next group needs it.
            obsolete.iter().try_for_each(|path| self.files.remove(path))?;
            self.flushed = flushed?;
            return Ok(());
        }
        for _ in 0..READS_PER_STEP {
            let Some(source) = &mut self.source else { break };
            if self.group.as_ref().is_some_and(Group::needs_output) {
                break;
            }
            let bytes = source.read(&mut self.buffer, self.buffer_bytes)?;
            match &mut self.group {
                Some(group) => group.take(source, bytes, &mut self.filter, &mut self.progress)?,
                None => self.progress.mapped_bytes += self.filter.map(source, bytes)?,
            }
            if source.is_at_end() || (self.is_mapping && self.filter.map.is_full()) {
                self.source = None;
            }
        }
        match &mut self.group {
            Some(group) if self.source.is_none() && group.unread.is_empty() => Ok(group.seal()?),
            _ => Ok(()),
        }
    }

    /// Returns the end of the records and markers on which the result depends.
    fn applied_end(&self) -> Offset {
        if self.filter.unended.is_empty() { self.filter.mapped.end } else { self.committed }
    }
}

impl Log {
    /// Prepares the next step of a pass, and swaps in its finished output. Returns whether [`Compaction::work`] has
    /// more to do.
    ///
    /// # Errors
    /// If the log changed during the pass, or on an I/O error. [`Log::abandon_compaction`] must follow.
    pub fn advance_compaction(&mut self, pass: &mut Compaction) -> Result<bool, CompactionError> {
        self.check_lineage(pass)?;
        self.check_writable()?;
        if let Some(outcome) = pass.flushed.take() {
            self.finish_flush(outcome)?;
        }
        // A copy that has not passed the earlier removals depends on their stamp, and this log may be such a copy.
        let slowest = pass.kept_from.unwrap_or(self.log_end).min(self.log_end);
        pass.filter.removable_end = if slowest < self.compacted.removals.end { Offset::ZERO } else { slowest };
        if pass.is_mapping && self.advance_mapping(pass)? {
            return Ok(true);
        }
        if let Some(Group { is_sealed: true, output: Some(output), offsets, .. }) = &pass.group {
            let removed = pass.filter.removed.take();
            if removed.is_some_and(|removed| pass.filter.removable_end < removed.end) {
                return Err(CompactionError::Interrupted);
            }
            self.record_pass(pass.applied_end(), removed)?;
            let obsolete = self.swap_in(output, offsets.clone())?;
            self.check();
            (pass.group, pass.swapped) = (None, Some(Swapped { flush: self.begin_flush_of_rolled(), obsolete }));
            return Ok(true);
        }
        if pass.group.as_ref().is_none_or(|group| group.is_sealed) {
            pass.group = self.next_group(pass.next, pass.filter.mapped.end);
        }
        let Some(group) = &mut pass.group else {
            self.record_pass(pass.applied_end(), None)?;
            self.cleaned = self.cleaned.max(pass.filter.mapped.end);
            self.check();
            return Ok(false);
        };
        pass.next = group.offsets.end;
        if group.needs_output() {
            self.discard_output()?;
            self.unfinished_output = Some(group.offsets.start);
            group.output = Some(Output::create(self.place(), group.offsets.start, pass.buffer_bytes)?);
        }
        if pass.source.is_none()
            && let Some(base) = group.unread.pop_front()
        {
            let index = self.index_of_segment(base)?;
            let source = self.open_source(index, 0)?;
            pass.filter.enter_segment(base, LastBatches::of(&self.producers, base..source.end));
            pass.source = Some(source);
        }
        Ok(true)
    }

    /// Removes the files of a failed pass and returns the cause. If the log changed during the pass, the cause is
    /// [`CompactionError::Interrupted`] regardless of `error`.
    ///
    /// The files are only unlinked here. Freeing their space can take seconds, and happens when the pass is dropped.
    pub fn abandon_compaction(&mut self, pass: &Compaction, error: CompactionError) -> CompactionError {
        // Files that cannot be removed now are removed by the next pass, or the next start.
        let _refused = self.discard_output();
        self.check_lineage(pass).err().unwrap_or(error)
    }

    /// Interrupts the running pass, if any, before it replaces another segment.
    pub fn interrupt_compaction(&mut self) {
        self.lineage = Arc::default();
    }

    fn check_lineage(&self, pass: &Compaction) -> Result<(), CompactionError> {
        let is_same = Arc::ptr_eq(&self.lineage, &pass.lineage) && self.settings.compaction.is_some();
        if is_same { Ok(()) } else { Err(CompactionError::Interrupted) }
    }

    /// Opens the next dirty segment. Returns false once the map is complete.
    fn advance_mapping(&mut self, pass: &mut Compaction) -> Result<bool, CompactionError> {
        if pass.source.is_some() {
            return Ok(true);
        }
        let index = self.segment_of(pass.next);
        if pass.filter.map.is_full() || pass.filter.limit <= pass.next.max(self.segments[index].base()) {
            (pass.is_mapping, pass.next) = (false, Offset::ZERO);
            return Ok(false);
        }
        let first = self.in_segment(index, |place, segment| segment.find(place, pass.next));
        let first = first.map_err(|error| CompactionError::of_read(error, pass.next))?;
        let source = self.open_source(index, first.map_or(self.segments[index].size(), |batch| batch.position))?;
        pass.filter.begin_mapping(self.segments[index].base());
        pass.next = source.end;
        pass.source = Some(source);
        Ok(true)
    }

    /// Finds a segment of the pass, unless retention has removed it.
    fn index_of_segment(&self, base: Offset) -> Result<usize, CompactionError> {
        self.segments.binary_search_by_key(&base, |segment| segment.base()).map_err(|_| CompactionError::Interrupted)
    }
}

impl CompactionError {
    fn batch(offset: Offset, reason: impl std::fmt::Display) -> CompactionError {
        CompactionError::Batch { offset, reason: reason.to_string() }
    }

    fn of_read(error: ReadError, offset: Offset) -> CompactionError {
        match error {
            ReadError::Storage(error) => CompactionError::Storage(error),
            other => CompactionError::batch(offset, other),
        }
    }
}

impl std::fmt::Debug for Compaction {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Compaction").field("next", &self.next).field("progress", &self.progress).finish_non_exhaustive()
    }
}
