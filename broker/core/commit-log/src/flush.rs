//! Flushing: making the log durable up to some offset, which becomes the recovery point.
//!
//! A flush has three steps, so that the log's lock is not held during a sync: [`Log::begin_flush`] collects the files,
//! [`FlushWork::run`] syncs them, and [`Log::finish_flush`] records the outcome. A failed sync fails the log
//! permanently, because the kernel drops the pages that it could not write and the next sync would report success.
//!
//! Flushes of one log are serialized, on whichever threads they run. A failure fails the log immediately, even if its
//! outcome is dropped, so neither a later flush nor a clean shutdown can declare lost data durable.

use std::path::PathBuf;
use std::sync::Arc;

use ottla_vocabulary::Offset;

use crate::failure::Failure;
use crate::files::{Descriptor, FileError, FileOperation, Files, open_existing};
use crate::log::Log;
use crate::resume::ResumePoint;

/// A log is flushed after this many new bytes even if no request needs it. Linux throttles writers once dirty pages
/// exceed about 15% of a pod's memory, or 300 MiB of 2 GiB, so this leaves room for four logs written at full speed.
/// With 16 MiB, each produced megabyte cost 10% more CPU time.
pub(crate) const WRITE_BACK_BYTES: u64 = 64 << 20;

/// The files and folders to sync in one flush.
#[derive(Debug)]
pub struct FlushWork {
    files: Arc<dyn Files>,
    folder: PathBuf,
    descriptors: Vec<Arc<dyn Descriptor>>,
    folders: Vec<PathBuf>,
    /// The outcome if all syncs succeed. Its result is that of writing the epoch file: on a full disk the records are
    /// still synced, but the flush fails.
    outcome: FlushOutcome,
}

/// The truncations of a segment's file that a flush makes durable.
#[derive(Clone, Copy, Debug)]
struct Cuts {
    segment: Offset,
    count: u32,
}

/// The outcome of a [`FlushWork`].
#[derive(Debug)]
#[must_use = "pass it to `Log::finish_flush`"]
pub struct FlushOutcome {
    /// Shared with the log that is flushed, which uses the reference count to detect a running flush.
    failure: Arc<Failure>,
    result: Result<(), FileError>,
    name_changes: u64,
    up_to: Offset,
    truncations: u64,
    cuts: Option<Cuts>,
    resume_point: Option<ResumePoint>,
}

impl FlushWork {
    /// Returns the offset up to which this flush makes the log durable.
    pub fn up_to(&self) -> Offset {
        self.outcome.up_to
    }

    pub(crate) fn with_resume_point(self, resume_point: Option<ResumePoint>) -> FlushWork {
        FlushWork { outcome: FlushOutcome { resume_point, ..self.outcome }, ..self }
    }

    /// Syncs the files. Blocks on the disk, and on any other running flush of the log.
    pub fn run(self) -> FlushOutcome {
        let failure = Arc::clone(&self.outcome.failure);
        let _turn = failure.turn();
        self.run_in_turn()
    }

    /// Like [`FlushWork::run`], for a caller that already holds [`Failure::turn`].
    pub(crate) fn run_in_turn(self) -> FlushOutcome {
        let result = self.outcome.failure.check().and_then(|()| self.sync());
        if let Err(error) = &result
            && error.act == FileOperation::Sync
        {
            self.outcome.failure.set(error, &*self.files, &self.folder);
        }
        let resume_point = self.outcome.resume_point.and_then(|point| point.seal(&*self.files, &self.folder));
        FlushOutcome { result, resume_point, ..self.outcome }
    }

    fn sync(&self) -> Result<(), FileError> {
        self.descriptors.iter().try_for_each(|descriptor| descriptor.sync())?;
        self.folders.iter().try_for_each(|folder| self.files.sync_folder(folder))?;
        self.outcome.result.clone()
    }
}

impl Log {
    /// Prepares a flush up to the current log end. Returns `None` if everything is already durable.
    ///
    /// # Errors
    /// If the log has failed or its files cannot be opened.
    pub fn begin_flush(&mut self) -> Result<Option<FlushWork>, FileError> {
        self.flush_end = self.log_end;
        let end = self.log_end;
        self.flush_work(end).map_err(|error| self.noted(error))
    }

    /// Prepares a flush of all segments except the active one. Call it after the log has rolled.
    ///
    /// # Errors
    /// As [`Log::begin_flush`].
    pub fn begin_flush_of_rolled(&mut self) -> Result<Option<FlushWork>, FileError> {
        let base = self.active().1.base();
        self.flush_work(base).map_err(|error| self.noted(error))
    }

    /// Returns whether so much was appended since the last flush that another should begin. Otherwise the kernel would
    /// accumulate dirty pages until it has to throttle writers.
    ///
    /// Returns false while another flush is running, so that flushes do not pile up on a slow disk.
    pub fn needs_write_back(&self) -> bool {
        WRITE_BACK_BYTES <= self.unflushed_bytes && Arc::strong_count(&self.failure) == 1
    }

    /// Returns the number of bytes that were appended since the last flush began.
    pub fn unflushed_bytes(&self) -> u64 {
        self.unflushed_bytes
    }

    /// Records the outcome of a flush.
    ///
    /// # Errors
    /// If the flush failed. The log then rejects all appends, unless the error was a temporary failure to open a file:
    /// in that case the next flush repeats the work.
    pub fn finish_flush(&mut self, outcome: FlushOutcome) -> Result<(), FileError> {
        if !Arc::ptr_eq(&outcome.failure, &self.failure) {
            return Ok(()); // the flush belongs to the log that this one replaced in a relocation
        }
        outcome.result.map_err(|error| self.noted(error))?;
        // Another sync failed in the meantime, and may have consumed an error that concerned this one.
        self.check_writable()?;
        if outcome.truncations != self.truncations {
            return Ok(()); // some of the synced data was truncated; the next flush advances the recovery point
        }
        if let Some(cuts) = outcome.cuts
            && let (_, active) = self.active()
            && active.base() == cuts.segment
        {
            active.on_cuts_synced(cuts.count);
        }
        // A file that was replaced after the flush began still needs a sync.
        self.unsynced.retain(|(_, change)| outcome.name_changes < *change);
        self.unsynced.shrink_to_fit();
        self.is_parent_unsynced = false;
        if outcome.name_changes == self.name_changes {
            self.is_folder_unsynced = false;
        }
        self.recovery_point = self.recovery_point.max(outcome.up_to.min(self.log_end));
        self.trusted = self.trusted.max(self.recovery_point);
        self.check();
        match outcome.resume_point.map(|point| self.store_resume_point(&point)) {
            Some(Err(error)) if !error.may_be_transient() => Err(self.noted(error)),
            _ => Ok(()),
        }
    }

    /// Runs all three steps of a flush.
    ///
    /// # Errors
    /// On an I/O error. After a failed sync, the log rejects all appends.
    pub fn flush(&mut self) -> Result<(), FileError> {
        match self.begin_flush()? {
            Some(work) => self.finish_flush(work.run()),
            None => Ok(()),
        }
    }

    pub(crate) fn is_durable(&self, up_to: Offset) -> bool {
        up_to <= self.recovery_point
            && self.unsynced.is_empty()
            && !self.is_folder_unsynced
            && !self.are_epochs_unwritten
    }

    fn flush_work(&mut self, up_to: Offset) -> Result<Option<FlushWork>, FileError> {
        self.check_writable()?;
        let epochs = match self.are_epochs_unwritten.then(|| self.write_epochs()) {
            Some(Err(error)) if !error.may_be_transient() => return Err(error),
            written => written.unwrap_or(Ok(())),
        };
        if self.is_durable(up_to) {
            return Ok(None);
        }
        let (log_end, is_folder_unsynced) = (self.log_end, self.is_folder_unsynced);
        let (mut descriptors, mut cuts) = (Vec::new(), None);
        for index in self.segment_of(self.recovery_point)..self.segments.len() {
            let is_last = index + 1 == self.segments.len();
            let (place, segment) = self.segment(index);
            // An empty segment needs a sync too if its file was just created or truncated.
            if segment.base() >= up_to && !(is_last && up_to == log_end && is_folder_unsynced) {
                break;
            }
            descriptors.push(segment.log(place).descriptor()?);
            cuts = is_last.then(|| Cuts { segment: segment.base(), count: segment.cuts() });
        }
        descriptors.extend(open_existing(&*self.files, self.unsynced.iter().map(|(path, _)| path))?);
        let mut folders = Vec::new();
        if self.is_folder_unsynced {
            folders.push(self.folder.clone());
        }
        if self.is_parent_unsynced {
            folders.extend(self.folder.parent().map(ToOwned::to_owned));
        }
        self.unflushed_bytes = if up_to == log_end { 0 } else { self.active().1.size().into() };
        let Log { name_changes, truncations, .. } = *self;
        let failure = Arc::clone(&self.failure);
        let outcome =
            FlushOutcome { failure, result: epochs, name_changes, up_to, truncations, cuts, resume_point: None };
        Ok(Some(FlushWork { files: self.files.clone(), folder: self.folder.clone(), descriptors, folders, outcome }))
    }
}
