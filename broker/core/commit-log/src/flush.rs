//! Flushing: making the log survive a loss of power up to some offset, which is then the recovery point.
//!
//! In three steps, so that nobody waits for a disk with the log's lock held: [`Log::begin_flush`] says what is to be
//! synced, [`FlushWork::run`] does it, [`Log::finish_flush`] hears how it went. A failed sync fails the log for good: the
//! kernel forgets what it could not write, and the next sync would report success.
//!
//! Flushes of one log run one after the other, on whatever threads. A failure fails the log at once, so neither a later
//! flush nor a clean stop can vouch for what an earlier one lost, even if the earlier outcome is dropped.

use std::path::PathBuf;
use std::sync::Arc;

use ottla_vocabulary::{Now, Offset};

use crate::failure::Failure;
use crate::files::{Act, Descriptor, FileError, Files, LogFile};
use crate::log::Log;
use crate::segment::INDEXES;

/// After so many new bytes a log is due to be written to disk although nobody waits for it. Linux delays whoever writes once
/// the unwritten data exceed some 15 % of the memory of a pod, 300 MiB of 2 GiB: this leaves room for four logs that
/// are written at full speed. With 16 MiB, every produced megabyte cost a tenth more processor time.
pub(crate) const WRITE_BACK_BYTES: u64 = 64 << 20;

/// What is to be synced.
#[derive(Debug)]
pub struct FlushWork<F: Files> {
    files: F,
    folder: PathBuf,
    /// Shared with the log, which sees by it that this flush has not ended.
    failure: Arc<Failure>,
    descriptors: Vec<<F::File as LogFile>::Descriptor>,
    folders: Vec<PathBuf>,
    name_changes: u64,
    up_to: Offset,
    truncations: u64,
    cuts: Option<Cuts>,
}

/// Which cuts at the end of a segment's file a flush makes durable.
#[derive(Clone, Copy, Debug)]
struct Cuts {
    segment: Offset,
    count: u32,
}

/// How a flush went.
#[derive(Debug)]
#[must_use = "the log must hear of it"]
pub struct FlushOutcome {
    /// Shared with the log that was flushed.
    failure: Arc<Failure>,
    result: Result<(), FileError>,
    name_changes: u64,
    up_to: Offset,
    truncations: u64,
    cuts: Option<Cuts>,
}

impl<F: Files> FlushWork<F> {
    /// Up to which offset the log survives a loss of power after this.
    pub fn up_to(&self) -> Offset {
        self.up_to
    }

    /// Syncs; may take as long as a disk does, and waits for another flush of the log that is running.
    pub fn run(self) -> FlushOutcome {
        let failure = Arc::clone(&self.failure);
        let _turn = failure.turn();
        self.run_in_turn()
    }

    /// The same for a caller that has the turn.
    fn run_in_turn(self) -> FlushOutcome {
        let result = self.failure.check().and_then(|()| self.sync());
        if let Err(error) = &result
            && error.act == Act::Sync
        {
            self.failure.set(error, &self.files, &self.folder);
        }
        let Self { failure, name_changes, up_to, truncations, cuts, .. } = self;
        FlushOutcome { failure, result, name_changes, up_to, truncations, cuts }
    }

    fn sync(&self) -> Result<(), FileError> {
        for descriptor in &self.descriptors {
            descriptor.sync()?;
        }
        self.folders.iter().try_for_each(|folder| self.files.sync_folder(folder))
    }
}

impl<F: Files> Log<F> {
    /// What is to be synced so that the log up to its present end survives a loss of power; `None` when it does already.
    ///
    /// # Errors
    /// When the log has failed, or its files cannot be opened.
    pub fn begin_flush(&mut self) -> Result<Option<FlushWork<F>>, FileError> {
        let end = self.log_end;
        self.flush_work(end).map_err(|error| self.noted(error))
    }

    /// The same for all segments but the last: what is due when the log has rolled.
    ///
    /// # Errors
    /// As [`Log::begin_flush`].
    pub fn begin_flush_of_rolled(&mut self) -> Result<Option<FlushWork<F>>, FileError> {
        let base = self.active().1.base();
        self.flush_work(base).map_err(|error| self.noted(error))
    }

    /// The same as [`Log::begin_flush`], if so much was appended since the last flush that the disk should be kept busy with
    /// it: otherwise the kernel gathers unwritten data until it has to delay whoever writes. To be asked after an append.
    /// `None` also while a flush has not ended, so that a slow disk gets no more of them than it can do.
    ///
    /// # Errors
    /// As [`Log::begin_flush`].
    pub fn begin_write_back(&mut self) -> Result<Option<FlushWork<F>>, FileError> {
        let is_flushing = 1 < Arc::strong_count(&self.failure);
        if is_flushing || self.unflushed_bytes < WRITE_BACK_BYTES { Ok(None) } else { self.begin_flush() }
    }

    /// Hears how a flush went.
    ///
    /// # Errors
    /// When it failed. From now on nothing is appended, unless something could not even be opened to be synced, which
    /// passes: the next flush has it all to do again.
    pub fn finish_flush(&mut self, outcome: FlushOutcome) -> Result<(), FileError> {
        if !Arc::ptr_eq(&outcome.failure, &self.failure) {
            return Ok(()); // the flush was of the log whose place this one has taken, in another directory
        }
        outcome.result.map_err(|error| self.noted(error))?;
        // Another sync failed meanwhile, perhaps with the error that this one should have met.
        self.check_writable()?;
        if outcome.truncations != self.truncations {
            return Ok(()); // what was synced is in part not the log's any more; the next flush will say
        }
        if let Some(cuts) = outcome.cuts
            && let (_, active) = self.active()
            && active.base() == cuts.segment
        {
            active.on_cuts_synced(cuts.count);
        }
        // A file that was replaced since is another one.
        self.unsynced.retain(|(_, change)| outcome.name_changes < *change);
        self.is_parent_unsynced = false;
        if outcome.name_changes == self.name_changes {
            self.is_folder_unsynced = false;
        }
        self.recovery_point = self.recovery_point.max(outcome.up_to.min(self.log_end));
        self.trusted = self.trusted.max(self.recovery_point);
        Ok(())
    }

    /// Flushes all at once.
    ///
    /// # Errors
    /// When the disk refuses; when it was a sync, nothing is appended from now on.
    pub fn flush(&mut self) -> Result<(), FileError> {
        match self.begin_flush()? {
            Some(work) => self.finish_flush(work.run()),
            None => Ok(()),
        }
    }

    /// Leaves the log as Kafka and the next start expect it after a clean stop: all on disk, indexes written out and
    /// trimmed, the producers' state kept as of the end.
    ///
    /// # Errors
    /// When the log had failed or the disk refuses: then the stop is not a clean one.
    pub fn close(mut self, _now: Now) -> Result<Offset, FileError> {
        let failure = Arc::clone(&self.failure);
        let _turn = failure.turn(); // to the end: a flush that ran meanwhile could be told what is missed here
        self.close_in_turn().map_err(|error| self.noted(error))
    }

    fn close_in_turn(&mut self) -> Result<Offset, FileError> {
        self.check_writable()?;
        let (place, active) = self.active();
        active.finish_indexes(place)?;
        active.sync_cut(place)?;
        if self.log_end > self.log_start || !self.snapshots.is_empty() {
            self.take_snapshot(self.log_end)?;
        }
        if let Some(work) = self.begin_flush()? {
            self.finish_flush(work.run_in_turn())?;
        }
        let (place, active) = self.active();
        for descriptor in active.index_descriptors(place, &INDEXES)? {
            descriptor.sync()?;
        }
        self.files.sync_folder(&self.folder)?;
        for doomed in std::mem::take(&mut self.doomed) {
            self.files.remove(&doomed.path)?;
        }
        Ok(self.log_end)
    }

    fn flush_work(&mut self, up_to: Offset) -> Result<Option<FlushWork<F>>, FileError> {
        self.check_writable()?;
        if self.are_epochs_unwritten {
            self.write_epochs()?;
        }
        if up_to <= self.recovery_point && self.unsynced.is_empty() && !self.is_folder_unsynced {
            return Ok(None);
        }
        let (log_end, is_folder_unsynced) = (self.log_end, self.is_folder_unsynced);
        let (mut descriptors, mut cuts) = (Vec::new(), None);
        for index in self.segment_of(self.recovery_point)..self.segments.len() {
            let is_last = index + 1 == self.segments.len();
            let (place, segment) = self.segment(index);
            // An empty segment counts when its file is new or was cut just now.
            if segment.base() >= up_to && !(is_last && up_to == log_end && is_folder_unsynced) {
                break;
            }
            descriptors.push(segment.log(place).descriptor()?);
            cuts = is_last.then(|| Cuts { segment: segment.base(), count: segment.cuts() });
        }
        for (path, _) in &self.unsynced {
            match self.files.file(path).descriptor() {
                Ok(descriptor) => descriptors.push(descriptor),
                Err(error) if error.is_not_found() => {} // it was removed since, or was not needed
                Err(error) => return Err(error),
            }
        }
        let mut folders = Vec::new();
        if self.is_folder_unsynced {
            folders.push(self.folder.clone());
        }
        if self.is_parent_unsynced {
            folders.extend(self.folder.parent().map(ToOwned::to_owned));
        }
        self.unflushed_bytes = if up_to == log_end { 0 } else { self.active().1.size().into() };
        Ok(Some(FlushWork {
            files: self.files.clone(),
            folder: self.folder.clone(),
            failure: Arc::clone(&self.failure),
            descriptors,
            folders,
            name_changes: self.name_changes,
            up_to,
            truncations: self.truncations,
            cuts,
        }))
    }
}
