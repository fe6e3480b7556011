//! The index of aborted transactions of a segment (`.txnindex`): entries of 34 bytes, in the order of their abort
//! markers. The file exists only if the segment has such a marker.
//!
//! A `read_committed` fetch returns these entries, so that the consumer can skip aborted records.

use std::io::IoSlice;
use std::ops::Range;
use std::path::Path;

use ottla_vocabulary::{Offset, ProducerId};

use crate::files::{FileError, Files, LogFile};

const ENTRY_BYTES: usize = 34;
const VERSION: i16 = 0;

/// The number of entries per read.
const READ_AT_ONCE: usize = 120;

/// A transaction that was aborted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AbortedTransaction {
    /// The producer.
    pub producer: ProducerId,
    /// The offset of its first record in this partition.
    pub first_offset: Offset,
    /// The offset of its abort marker.
    pub last_offset: Offset,
    /// The last stable offset when the marker was written: no entry after this one has a first offset below it.
    pub last_stable_offset: Offset,
}

/// Appends entries, in one write, to a file that has this length.
///
/// # Errors
/// On an I/O error. The file may then end with a torn entry, which the next append overwrites.
pub fn append_all(file: &dyn LogFile, length: u64, aborted: &[AbortedTransaction]) -> Result<(), FileError> {
    let bytes: Vec<u8> = aborted.iter().flat_map(render).collect();
    file.write_at(whole(length), &[IoSlice::new(&bytes)])
}

/// Parses a whole file, unless an entry is torn or of a newer version.
pub fn parse_all(bytes: &[u8]) -> Option<Vec<AbortedTransaction>> {
    let (entries, []) = bytes.as_chunks() else { return None };
    entries.iter().map(parse).collect()
}

/// Returns the length of a file, excluding a torn entry at its end.
pub fn whole(length: u64) -> u64 {
    length - length % ENTRY_BYTES as u64
}

/// Visits the entries from a position on until `visit` returns [`Walk::Stop`], and returns whether it did.
fn walk(
    file: &dyn LogFile,
    mut position: u64,
    mut visit: impl FnMut(u64, AbortedTransaction) -> Walk,
) -> Result<Walk, FileError> {
    let mut buffer = [0; READ_AT_ONCE * ENTRY_BYTES];
    loop {
        let read = file.read_at(position, &mut buffer)?;
        let (entries, _) = buffer[..read].as_chunks::<ENTRY_BYTES>();
        for entry in entries {
            // Stop at an entry of a newer version: its size is unknown, so the rest cannot be read either.
            let Some(aborted) = parse(entry) else { return Ok(Walk::On) };
            if visit(position, aborted) == Walk::Stop {
                return Ok(Walk::Stop);
            }
            position += ENTRY_BYTES as u64;
        }
        if entries.len() < READ_AT_ONCE {
            return Ok(Walk::On);
        }
    }
}

/// Whether to continue a scan.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Walk {
    /// Later entries may be relevant.
    On,
    /// No later entry is relevant.
    Stop,
}

/// The extent of an index. A segment remembers it, so that a fetch opens only the files in which it may find something.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Extent {
    entries: u64,
    /// The marker offset of the last entry.
    last_marker: Offset,
}

impl Extent {
    /// Reads the extent of an index, which need not exist.
    pub(crate) fn read(files: &dyn Files, path: &Path) -> Result<Extent, FileError> {
        let entries = files.facts(path)?.map_or(0, |metadata| metadata.length / ENTRY_BYTES as u64);
        let last_marker =
            entries.checked_sub(1).map_or(Ok(Offset::NONE), |last| marker_of(&*files.file(path), last))?;
        Ok(Extent { entries, last_marker })
    }

    /// Returns whether the index has a marker at or after this offset.
    pub(crate) fn reaches(self, offset: Offset) -> bool {
        0 < self.entries && offset <= self.last_marker
    }

    /// Collects the aborted transactions that overlap these offsets. Returns [`Walk::Stop`] if no later segment can
    /// have another.
    pub(crate) fn collect(
        self,
        file: &dyn LogFile,
        offsets: Range<Offset>,
        found: &mut Vec<AbortedTransaction>,
    ) -> Result<Walk, FileError> {
        // Bisect until a single read covers the first relevant entry.
        let (mut low, mut high) = (0, self.entries);
        while (READ_AT_ONCE as u64) < high - low {
            let middle = low + (high - low) / 2;
            if marker_of(file, middle)? < offsets.start { low = middle } else { high = middle }
        }
        walk(file, low * ENTRY_BYTES as u64, |_, aborted| {
            if offsets.start <= aborted.last_offset && aborted.first_offset < offsets.end {
                found.push(aborted);
            }
            if offsets.end <= aborted.last_stable_offset { Walk::Stop } else { Walk::On }
        })
    }
}

/// Returns the offset of an entry's marker. An entry that cannot be read counts as later than all others.
fn marker_of(file: &dyn LogFile, entry: u64) -> Result<Offset, FileError> {
    let mut bytes = [0; ENTRY_BYTES];
    let read = file.read_at(entry * ENTRY_BYTES as u64, &mut bytes)?;
    Ok(parse(&bytes).filter(|_| read == ENTRY_BYTES).map_or(Offset(i64::MAX), |aborted| aborted.last_offset))
}

/// Removes the entries whose markers are at or after this offset.
///
/// # Errors
/// On an I/O error.
pub fn truncate_to(file: &dyn LogFile, offset: Offset) -> Result<(), FileError> {
    let mut cut = None;
    walk(file, 0, |position, aborted| {
        if aborted.last_offset < offset {
            return Walk::On;
        }
        cut = Some(position);
        Walk::Stop
    })?;
    cut.map_or(Ok(()), |position| file.truncate(position))
}

fn render(aborted: &AbortedTransaction) -> Vec<u8> {
    let numbers = [aborted.producer.0, aborted.first_offset.0, aborted.last_offset.0, aborted.last_stable_offset.0];
    [&VERSION.to_be_bytes(), numbers.map(i64::to_be_bytes).as_flattened()].concat()
}

fn parse(entry: &[u8; ENTRY_BYTES]) -> Option<AbortedTransaction> {
    let (version, numbers) = entry.split_first_chunk::<2>()?;
    let (numbers, _) = numbers.as_chunks::<8>();
    let [producer, first, last, stable] = numbers else { return None };
    (i16::from_be_bytes(*version) <= VERSION).then(|| AbortedTransaction {
        producer: ProducerId(i64::from_be_bytes(*producer)),
        first_offset: Offset(i64::from_be_bytes(*first)),
        last_offset: Offset(i64::from_be_bytes(*last)),
        last_stable_offset: Offset(i64::from_be_bytes(*stable)),
    })
}
