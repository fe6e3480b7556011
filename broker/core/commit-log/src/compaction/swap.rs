//! Replaces a group of segments with their compacted segment, in Kafka's three steps:
//!
//! 1. The new files, already synced, are renamed from `.cleaned` to `.swap`. As long as one `.cleaned` file remains,
//!    recovery discards them all.
//! 2. The old files are renamed to `.deleted`. From this point, recovery completes the swap ([`crate::leftovers`]).
//! 3. The new files lose their suffix.
//!
//! Like Kafka, this relies on the file system to keep the order of renames within a folder.

use std::ops::Range;
use std::path::PathBuf;

use ottla_vocabulary::Offset;

use super::CompactionError;
use super::output::Output;
use crate::files::FileError;
use crate::layout::{CLEANED, DELETED, PRODUCER_SNAPSHOT, SWAP, TRANSACTION_INDEX, segment_path, staged_path};
use crate::log::Log;
use crate::segment::{FILES, Segment};

impl Log {
    /// Replaces the segments in this offset range with a sealed output. Returns the old files, which the caller
    /// removes.
    pub(super) fn swap_in(&mut self, output: &Output, offsets: Range<Offset>) -> Result<Vec<PathBuf>, CompactionError> {
        let replaced = self.index_of_segment(offsets.start)?..self.index_of_segment(offsets.end)?;
        // Local retention and the expiry of producers count from the last write, whatever the timestamps say.
        let written = self.segments[replaced.end - 1].written();
        let suffixes = if output.has_aborted { &FILES[..] } else { &FILES[..3] };
        self.commit_output(offsets.start, suffixes).map_err(|error| self.noted(error))?;
        self.unfinished_output = None;
        self.note_folder_unsynced();
        let obsolete = self.exchange_files(replaced.clone(), suffixes).inspect_err(|error| {
            // Some records may now lack their transaction index, so a read could return aborted records.
            self.fail(error);
            self.unreadable = Some(error.clone());
        })?;
        self.segments.splice(replaced, [Segment::found(offsets.start, output.size, written)]);
        self.snapshots.retain(|offset| *offset <= offsets.start || offsets.end <= *offset);
        self.sealed_bytes = self.count_sealed();
        self.forget_reached();
        Ok(obsolete)
    }

    /// Removes the files of an output that was not swapped in. A leftover `.cleaned` file would make recovery discard a
    /// later swap.
    pub(super) fn discard_output(&mut self) -> Result<(), FileError> {
        let Some(base) = self.unfinished_output else { return Ok(()) };
        self.check_writable()?;
        for stage in [SWAP, CLEANED] {
            for suffix in FILES {
                self.files.remove(&staged_path(&self.folder, base, suffix, stage))?;
            }
        }
        self.unfinished_output = None;
        Ok(())
    }

    fn commit_output(&self, base: Offset, suffixes: &[&str]) -> Result<(), FileError> {
        let path = |suffix, stage| staged_path(&self.folder, base, suffix, stage);
        if !suffixes.contains(&TRANSACTION_INDEX) {
            self.files.remove(&path(TRANSACTION_INDEX, CLEANED))?;
        }
        suffixes.iter().rev().try_for_each(|suffix| self.files.rename(&path(suffix, CLEANED), &path(suffix, SWAP)))
    }

    fn exchange_files(&self, replaced: Range<usize>, suffixes: &[&str]) -> Result<Vec<PathBuf>, FileError> {
        let (folder, first) = (&self.folder, self.segments[replaced.start].base());
        let end = self.segments[replaced.end].base();
        let segments = self.segments[replaced].iter().flat_map(|segment| FILES.map(|suffix| (segment.base(), suffix)));
        // Snapshots are not only at base offsets: every clean shutdown leaves one in the middle of a segment.
        let snapshots = self.snapshots.iter().filter(|offset| first < **offset && **offset < end);
        let mut obsolete = Vec::new();
        for (base, suffix) in segments.chain(snapshots.map(|offset| (*offset, PRODUCER_SNAPSHOT))) {
            let deleted = staged_path(folder, base, suffix, DELETED);
            match self.files.rename(&segment_path(folder, base, suffix), &deleted) {
                Ok(()) => obsolete.push(deleted),
                Err(error) if error.is_not_found() => {}
                Err(error) => return Err(error),
            }
        }
        for suffix in suffixes {
            self.files.rename(&staged_path(folder, first, suffix, SWAP), &segment_path(folder, first, suffix))?;
        }
        Ok(obsolete)
    }
}
