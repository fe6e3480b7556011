//! A log's side of the journal. A lease is its promise that the active segment will only grow.
//!
//! The lease is an empty, numbered file in the log's folder, so it leaves with a folder that is deleted, moved or set
//! aside. A roll, a truncation and a recovery end it first. Compaction and retention touch only rolled segments.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::Ordering;

use ottla_records::stored_batches;
use ottla_vocabulary::Offset;

use super::Journal;
use super::pages::{Entry, Pages};
use crate::files::FileError;
use crate::layout::{DELETED, JOURNAL};
use crate::log::Log;

/// A log with more new bytes syncs its own segment, because writing them twice would cost more than it saves.
const COPY_BYTES_MAX: u32 = 256 << 10;

/// The lease of a log's active segment.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Lease {
    stage: Stage,
    /// The point from which the next copy continues, once the log is durable up to it.
    copied: Journaled,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stage {
    /// The file awaits a flush, which also covers the names of the segment and the folder.
    Created,
    Durable,
    /// The file may be gone.
    Ending,
}

/// The end of the records that a log has copied to the journal.
#[derive(Clone, Copy, Debug)]
pub struct Journaled {
    /// The number of the log's lease, which is unique in the journal.
    pub lease: u64,
    offset: Offset,
    position: u32,
}

impl Log {
    /// Returns the offset up to which the log survives a loss of power, in its segments or in the journal.
    pub fn durable_end(&self) -> Offset {
        self.recovery_point.max(self.journaled_end)
    }

    /// Copies the records that are not durable yet. Returns `None` if the log must be flushed instead; that flush also
    /// reports any fault of the disk.
    pub fn copy_to_journal(&mut self, journal: &Journal, pages: &mut Pages) -> Option<Journaled> {
        self.check_writable().ok()?;
        let mut lease = self.lease.or_else(|| self.create_lease(journal))?;
        if lease.stage == Stage::Created && !self.is_folder_unsynced {
            lease.stage = Stage::Durable;
        }
        let from = lease.copied;
        lease.copied = self.end_under(from.lease);
        self.lease = Some(lease);
        let length = lease.copied.position - from.position;
        if lease.stage != Stage::Durable || self.durable_end() < from.offset || COPY_BYTES_MAX < length {
            return None;
        }
        let (place, active) = self.active();
        if active.has_unsynced_cut() {
            return None; // a replay would not remove the rest of the failed write
        }
        let mut bytes = vec![0; length as usize];
        let read = active.log(place).read_at(from.position.into(), &mut bytes).ok()?;
        // The kernel may have dropped pages that it could not write.
        let is_intact =
            read == bytes.len() && stored_batches(&bytes).all(|batch| batch.is_ok_and(|one| one.check_crc().is_ok()));
        let folder = place.folder.file_name()?.to_str()?;
        let entry = Entry { folder, lease: from.lease, segment: active.base(), position: from.position, bytes: &bytes };
        (is_intact && pages.push(entry)).then_some(lease.copied)
    }

    /// Records that the journal has committed a copy.
    pub fn on_journaled(&mut self, copied: Journaled) {
        if self.lease.is_some_and(|lease| lease.copied.lease == copied.lease) {
            self.journaled_end = self.journaled_end.max(copied.offset);
        }
    }

    /// Syncs the active segment and voids its entries in the journal, if it has a lease.
    pub(crate) fn end_lease(&mut self) -> Result<(), FileError> {
        let Some(lease) = &mut self.lease else { return Ok(()) };
        lease.stage = Stage::Ending;
        let path = lease_path(&self.folder, lease.copied.lease);
        let failure = Arc::clone(&self.failure);
        let _turn = failure.turn();
        failure.check_syncs()?;
        let (place, active) = self.active();
        let synced = active.log(place).sync();
        let removed = synced.and_then(|()| self.files.remove(&path));
        removed.and_then(|()| self.files.sync_folder(&self.folder)).map_err(|error| self.noted(error))?;
        self.lease = None;
        Ok(())
    }

    fn create_lease(&mut self, journal: &Journal) -> Option<Lease> {
        let number = journal.leases.fetch_add(1, Ordering::Relaxed);
        self.files.create(&lease_path(&self.folder, number)).ok()?;
        self.note_folder_unsynced();
        Some(Lease { stage: Stage::Created, copied: self.end_under(number) })
    }

    fn end_under(&mut self, lease: u64) -> Journaled {
        Journaled { lease, offset: self.log_end, position: self.active().1.size() }
    }
}

/// Returns the file of a lease. It ends in [`DELETED`], so that opening the log removes it, in Kafka too.
pub(super) fn lease_path(folder: &Path, number: u64) -> PathBuf {
    folder.join(format!("{JOURNAL}-{number}{DELETED}"))
}

/// Returns whether a file in a log's folder is a lease.
pub(super) fn is_lease(name: &str) -> bool {
    name.starts_with(JOURNAL) && name.ends_with(DELETED)
}
