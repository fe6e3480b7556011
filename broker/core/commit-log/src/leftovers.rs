//! Cleans up a partition's folder before its log is opened. An interrupted broker can leave files that await removal,
//! an unfinished compaction, and indexes without a segment.

use std::path::Path;

use ottla_vocabulary::Offset;

use crate::files::{FileError, Files};
use crate::layout::{CLEANED, LOG, PartitionFile, REMOVALS, SWAP, offset_of};
use crate::walk::{SCAN_BYTES, Walk};

/// The contents of a partition's folder after the cleanup.
#[derive(Debug, Default)]
pub(crate) struct Contents {
    /// Base offsets of the segments, in ascending order.
    pub(crate) segments: Vec<Offset>,
    /// Offsets of the producer snapshots, in ascending order.
    pub(crate) snapshots: Vec<Offset>,
    /// Offsets of the resume points, in ascending order.
    pub(crate) resume_points: Vec<Offset>,
    pub(crate) has_offloaded: bool,
    pub(crate) has_removals: bool,
}

/// Cleans up a folder and returns its contents.
pub(crate) fn tidy(files: &dyn Files, folder: &Path) -> Result<Contents, FileError> {
    let names = names(files, folder)?;
    let half_cleaned = names.iter().filter(|name| name.ends_with(CLEANED)).filter_map(|name| offset_of(name)).min();
    // Handle swaps first: if this start is interrupted too, only the `.cleaned` files show which swaps are incomplete.
    finish_swaps(files, folder, &names, half_cleaned)?;
    for name in &names {
        if PartitionFile::of(name) == PartitionFile::Leftover {
            files.remove(&folder.join(name))?;
        }
    }
    let mut contents = Contents::default();
    let mut indexes = Vec::new();
    for name in self::names(files, folder)? {
        match PartitionFile::of(&name) {
            PartitionFile::Log(base) => contents.segments.push(base),
            PartitionFile::ProducerSnapshot(offset) => contents.snapshots.push(offset),
            PartitionFile::ResumePoint(offset) => contents.resume_points.push(offset),
            PartitionFile::OffsetIndex(base)
            | PartitionFile::TimeIndex(base)
            | PartitionFile::TransactionIndex(base) => {
                indexes.push((base, name));
            }
            PartitionFile::Other if name == crate::offload::FILE => contents.has_offloaded = true,
            PartitionFile::Other if name == REMOVALS => contents.has_removals = true,
            PartitionFile::Leftover | PartitionFile::Swap | PartitionFile::Other => {}
        }
    }
    contents.segments.sort_unstable();
    contents.snapshots.sort_unstable();
    contents.resume_points.sort_unstable();
    for (base, name) in indexes {
        if contents.segments.binary_search(&base).is_err() {
            files.remove(&folder.join(name))?;
        }
    }
    Ok(contents)
}

/// Swaps in the segments that compaction finished. A swap file at or after the first `.cleaned` file is incomplete and
/// is discarded; the original segments still exist in that case.
fn finish_swaps(
    files: &dyn Files,
    folder: &Path,
    names: &[String],
    half_cleaned: Option<Offset>,
) -> Result<(), FileError> {
    let (mut first, mut end) = (None, None);
    let mut swaps = Vec::new();
    for name in names.iter().filter(|name| PartitionFile::of(name) == PartitionFile::Swap) {
        let Some(base) = offset_of(name) else { continue };
        if half_cleaned.is_some_and(|half| base >= half) {
            files.remove(&folder.join(name))?;
            continue;
        }
        swaps.push(name);
        if name.strip_suffix(SWAP).is_some_and(|name| name.ends_with(LOG)) {
            first = Some(first.map_or(base, |first: Offset| first.min(base)));
            // A segment that compaction emptied still replaces the one of its name, with all its indexes.
            let next = next_offset(files, &folder.join(name), base)?.max(base.next());
            end = Some(end.map_or(next, |end: Offset| end.max(next)));
        }
    }
    if let (Some(first), Some(end)) = (first, end) {
        for name in names {
            let replaced = offset_of(name).is_some_and(|base| first <= base && base < end);
            if replaced && !name.ends_with(SWAP) && PartitionFile::of(name) != PartitionFile::Leftover {
                files.remove(&folder.join(name))?;
            }
        }
    }
    // Rename the `.log` first: while it is still a `.swap`, the next start would remove indexes that are already in
    // place.
    swaps.sort_by_key(|name| !name.contains(LOG));
    for name in swaps {
        let place = name.strip_suffix(SWAP).unwrap_or(name);
        files.rename(&folder.join(name), &folder.join(place))?;
    }
    Ok(())
}

fn next_offset(files: &dyn Files, path: &Path, base: Offset) -> Result<Offset, FileError> {
    let length = files.facts(path)?.map_or(0, |metadata| metadata.length);
    let mut walk = Walk::new(files.file(path), 0, length, SCAN_BYTES);
    let mut next = base;
    while let Some(batch) = walk.next_valid()? {
        next = batch.header.next_offset();
    }
    Ok(next)
}

fn names(files: &dyn Files, folder: &Path) -> Result<Vec<String>, FileError> {
    let entries = files.list(folder)?.into_iter();
    let mut names: Vec<String> = entries.filter(|entry| !entry.is_folder).map(|entry| entry.name).collect();
    names.sort_unstable(); // listing order is arbitrary, and runs must be deterministic
    Ok(names)
}
