//! Writes the journal of a crashed process back into the segments, before any log is opened. The recovery of each log
//! then verifies the batches, and rebuilds indexes, leader epochs and producers from them.

use std::collections::{BTreeMap, btree_map};
use std::io::IoSlice;
use std::path::Path;
use std::sync::Arc;

use super::lease::lease_path;
use super::pages::{self, Entry, PAGE_BYTES, Progress};
use super::{STEP_PAGES, damage, empty, remove_empty};
use crate::files::{FileError, FileFault, FileOperation, Files, LogFile};
use crate::layout::{JOURNAL, LOG, segment_path};
use crate::past_incarnations;

/// Replays the journal of a directory, if it has one, and removes it unless it is damaged. A file without the mark in
/// `meta.properties` is the leftover of an interrupted creation or removal. Returns whether an empty journal remains.
pub(crate) fn recover(files: &dyn Files, directory: &Path, is_marked: bool) -> Result<bool, FileError> {
    if !is_marked && files.facts(&directory.join(JOURNAL))?.is_none() {
        return Ok(false);
    }
    let found = if is_marked { replay(files, directory)? } else { read(files, directory, |_| Ok(()))? };
    if damage::is_damaged(&found) {
        let is_full = |error: &FileError| error.fault == FileFault::Full && error.act != FileOperation::Sync;
        match damage::mark_logs(files, directory).and_then(|()| damage::set_aside(files, directory)) {
            Err(error) if is_full(&error) => damage::shrink(files, directory, &found)?,
            kept => return kept.map(|()| false),
        }
        damage::mark_logs(files, directory)?;
        match damage::set_aside(files, directory) {
            // The directory must open, or retention never frees it. The marks of the logs still report the damage.
            Err(error) if is_full(&error) => {}
            kept => return kept.map(|()| false),
        }
    }
    empty(files, directory)?;
    match remove_empty(files, directory) {
        // A full disk keeps the mark, and must still open.
        Err(error) if error.may_be_transient() && error.act != FileOperation::Sync => Ok(true),
        removed => removed.map(|()| false),
    }
}

/// Restores the entries of all intact pages, and returns the progress of each page.
fn replay(files: &dyn Files, directory: &Path) -> Result<Vec<Option<Progress>>, FileError> {
    let mut segments = BTreeMap::new();
    let found = read(files, directory, |entry| {
        if let btree_map::Entry::Vacant(vacant) = segments.entry(entry.lease) {
            vacant.insert(leased_segment(files, directory, &entry)?);
        }
        let Some(segment) = &segments[&entry.lease] else { return Ok(()) };
        // A read makes the kernel read ahead. A write alone would fetch each page of the segment on its own.
        segment.read_at(entry.position.into(), &mut [0; PAGE_BYTES])?;
        segment.write_at(entry.position.into(), &[IoSlice::new(entry.bytes)])
    })?;
    let synced = segments.values().flatten().try_for_each(|segment| segment.sync());
    // A failed sync may also have lost writes that a killed process left in the page cache.
    synced.inspect_err(|_| drop(past_incarnations::forget(files, directory)))?;
    Ok(found)
}

/// Passes each entry to a function, and returns the progress of each page.
fn read(
    files: &dyn Files,
    directory: &Path,
    mut visit: impl FnMut(Entry<'_>) -> Result<(), FileError>,
) -> Result<Vec<Option<Progress>>, FileError> {
    let journal = files.file(&directory.join(JOURNAL));
    let mut found = Vec::new();
    let mut buffer = vec![0; STEP_PAGES * PAGE_BYTES];
    for position in (0..journal.length()?).step_by(buffer.len()) {
        let length = journal.read_at(position, &mut buffer)?;
        for (progress, mut entries) in buffer[..length].chunks(PAGE_BYTES).map(pages::read) {
            found.push(progress);
            entries.try_for_each(&mut visit)?;
        }
    }
    Ok(found)
}

/// Returns the segment of an entry, unless the entry is void.
fn leased_segment(
    files: &dyn Files,
    directory: &Path,
    entry: &Entry<'_>,
) -> Result<Option<Arc<dyn LogFile>>, FileError> {
    let folder = directory.join(entry.folder);
    let segment = segment_path(&folder, entry.segment, LOG);
    let is_leased = files.facts(&lease_path(&folder, entry.lease))?.is_some() && files.facts(&segment)?.is_some();
    Ok(is_leased.then(|| files.file(&segment)))
}
