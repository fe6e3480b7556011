//! Closing logs for a clean shutdown, as both Kafka and the next start expect it: everything synced, indexes written
//! and trimmed, and a producer snapshot at the log end.
//!
//! One log takes up to eight syncs. For many, call [`Log::begin_close`] on each, then
//! [`LogDirectory::sync_closing`] once, and then [`ClosingLog::finish`] on each.

use std::path::Path;
use std::sync::Arc;

use ottla_vocabulary::{Now, Offset};

use crate::files::{Durability, FileError, replace_whole};
use crate::log::Log;
use crate::log_directory::LogDirectory;
use crate::positions::LogPositions;
use crate::segment::{INDEXES, Segment};

/// A log whose files are complete, but may not be durable yet.
#[derive(Debug)]
pub struct ClosingLog {
    log: Box<Log>,
    is_synced: bool,
}

impl Log {
    /// Closes the log, and returns its end offset.
    ///
    /// # Errors
    /// If the log has failed, or on an I/O error. The shutdown is then unclean.
    pub fn close(self, _now: Now) -> Result<Offset, FileError> {
        Ok(self.begin_close()?.finish()?.recovery_point)
    }

    /// Writes a small file into the log's folder. Closing the log makes it durable.
    ///
    /// # Errors
    /// On an I/O error.
    pub fn add_file(&mut self, name: &str, bytes: &[u8]) -> Result<(), FileError> {
        let path = self.folder.join(name);
        replace_whole(&*self.files, &path, bytes, Durability::Unsynced)?;
        self.note_unsynced(path);
        Ok(())
    }

    /// Writes the files of a closed log, without syncing them.
    ///
    /// # Errors
    /// As [`Log::close`].
    pub fn begin_close(mut self) -> Result<ClosingLog, FileError> {
        self.check_writable()?;
        self.write_last_files().map_err(|error| self.noted(error))?;
        self.segments.iter_mut().for_each(Segment::release);
        Ok(ClosingLog { is_synced: self.is_as_closed && self.name_changes == 0, log: Box::new(self) })
    }

    fn write_last_files(&mut self) -> Result<(), FileError> {
        let (place, active) = self.active();
        active.finish_indexes(place)?;
        if 0 < self.bytes() || !self.snapshots.is_empty() || 0 < self.producers.producers().len() {
            self.take_snapshot(self.log_end)?;
        }
        if self.are_epochs_unwritten { self.write_epochs() } else { Ok(()) }
    }

    fn sync_last_files(&mut self) -> Result<(), FileError> {
        let (place, active) = self.active();
        active.sync_cut(place)?;
        active.sync_indexes(place, &INDEXES)?;
        self.note_folder_unsynced();
        self.begin_flush()?.map_or(Ok(()), |work| self.finish_flush(work.run_in_turn()))
    }
}

impl LogDirectory {
    /// Syncs closing logs of this directory with one call, if its disk can. A failure fails them all.
    pub fn sync_closing<'l>(&self, logs: impl IntoIterator<Item = &'l mut ClosingLog>) {
        let logs: Vec<_> = logs.into_iter().filter(|closing| !closing.is_synced).collect();
        let folders: Vec<&Path> = logs.iter().map(|closing| closing.log.folder()).collect();
        match self.lock.sync_together(&folders) {
            Ok(is_synced) => logs.into_iter().for_each(|closing| closing.is_synced = is_synced),
            Err(error) => logs.iter().for_each(|closing| closing.log.fail(&error)),
        }
    }
}

impl ClosingLog {
    /// Syncs the log unless it is durable already, and returns the offsets to checkpoint.
    ///
    /// # Errors
    /// As [`Log::close`].
    pub fn finish(self) -> Result<LogPositions, FileError> {
        let ClosingLog { mut log, is_synced } = self;
        let failure = Arc::clone(&log.failure);
        let _turn = failure.turn(); // held throughout: a concurrent flush could consume a write error
        log.check_writable()?;
        if !is_synced {
            log.sync_last_files().map_err(|error| log.noted(error))?;
        }
        (log.recovery_point, log.is_folder_unsynced) = (log.log_end, false);
        log.to_delete.iter().try_for_each(|deleted| log.files.remove(&deleted.path))?;
        Ok(log.positions())
    }
}
