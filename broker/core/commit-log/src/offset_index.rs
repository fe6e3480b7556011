//! The offset index of a segment (`.index`). An entry has 8 bytes: a batch's last offset relative to the segment's
//! base, and the batch's position in the file, both as big-endian 32-bit integers.
//!
//! The index gives the position from which to scan for an offset. The segment decides which batches get an entry.

use ottla_vocabulary::Offset;

use crate::entry_file::{EntryFile, Source};
use crate::files::{FileError, LogFile};

pub(crate) const ENTRY_BYTES: usize = 8;

/// An offset and the position of its batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OffsetPosition {
    /// The last offset of the batch.
    pub offset: Offset,
    /// Where the batch begins in the segment's file.
    pub position: u32,
}

/// The offset index of one segment. It does not own its file; methods that need the file take it as an argument.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OffsetIndex {
    base: Offset,
    pub(crate) entries: EntryFile<ENTRY_BYTES>,
}

impl OffsetIndex {
    /// Creates the index for a segment with this base offset and an index file of this length.
    pub fn of_length(base: Offset, length: u64) -> OffsetIndex {
        OffsetIndex { base, entries: EntryFile::of_length(length) }
    }

    /// Returns whether another entry would exceed the size limit.
    pub fn is_full(&self, bytes_max: u32) -> bool {
        self.entries.count() >= bytes_max / ENTRY_BYTES as u32
    }

    /// Adds an entry. Its offset must be within 2³¹ of the base; the log rolls a new segment otherwise.
    pub fn push(&mut self, entry: OffsetPosition) {
        // No checksum covers the base offset of a batch, so a damaged one can be anything.
        let Ok(relative @ 0..) = i32::try_from(entry.offset.0.saturating_sub(self.base.0)) else { return };
        let mut bytes = [0; ENTRY_BYTES];
        bytes[..4].copy_from_slice(&relative.to_be_bytes());
        bytes[4..].copy_from_slice(&entry.position.to_be_bytes());
        self.entries.push(bytes);
    }

    /// Returns the last entry at or before this offset.
    ///
    /// # Errors
    /// On an I/O error.
    pub fn at_or_before(&self, offset: Offset, file: &dyn LogFile) -> Result<Option<OffsetPosition>, FileError> {
        let above = self.entries.partition_point(file, |entry| self.parse(entry).offset <= offset)?;
        self.get_before(above, file)
    }

    /// Returns the positions of the entries on both sides of an offset. Its batch begins between them.
    pub(crate) fn around(&self, offset: Offset, file: impl Source) -> Result<[Option<u32>; 2], FileError> {
        let above = self.entries.partition_point(file, |entry| self.parse(entry).offset <= offset)?;
        let after = if above < self.entries.count() { self.get_before(above + 1, file)? } else { None };
        Ok([self.get_before(above, file)?, after].map(|entry| entry.map(|entry| entry.position)))
    }

    /// Returns the last entry at or before this position. Its position is a batch boundary.
    ///
    /// # Errors
    /// On an I/O error.
    pub fn at_or_before_position(&self, position: u32, file: impl Source) -> Result<Option<OffsetPosition>, FileError> {
        let above = self.entries.partition_point(file, |entry| self.parse(entry).position <= position)?;
        self.get_before(above, file)
    }

    /// Returns the last entry.
    ///
    /// # Errors
    /// On an I/O error.
    pub fn last(&self, file: &dyn LogFile) -> Result<Option<OffsetPosition>, FileError> {
        Ok(self.entries.last(file)?.map(|entry| self.parse(&entry)))
    }

    /// Removes the entries at or after this offset.
    ///
    /// # Errors
    /// On an I/O error. The entries count as removed even if the file could not be truncated.
    pub fn truncate_to(&mut self, offset: Offset, file: &dyn LogFile) -> Result<(), FileError> {
        let keep = self.entries.partition_point(file, |entry| self.parse(entry).offset < offset)?;
        self.entries.truncate(keep, file)
    }

    fn get_before(&self, above: u32, file: impl Source) -> Result<Option<OffsetPosition>, FileError> {
        above.checked_sub(1).map(|place| Ok(self.parse(&self.entries.get(place, file)?))).transpose()
    }

    fn parse(&self, bytes: &[u8; ENTRY_BYTES]) -> OffsetPosition {
        let [a, b, c, d, e, f, g, h] = *bytes;
        let relative = u32::from_be_bytes([a, b, c, d]);
        OffsetPosition {
            offset: Offset(self.base.0.saturating_add(i64::from(relative))),
            position: u32::from_be_bytes([e, f, g, h]),
        }
    }
}
