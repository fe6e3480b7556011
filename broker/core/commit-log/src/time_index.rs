//! The time index of a segment (`.timeindex`). An entry has 12 big-endian bytes: the maximum timestamp so far (64
//! bits), and the last offset of its batch relative to the segment's base (32 bits).
//!
//! An entry guarantees that no batch up to its offset has a later timestamp, so both fields increase.

use ottla_vocabulary::{Offset, Timestamp};

use crate::entry_file::EntryFile;
use crate::files::{FileError, LogFile};

pub(crate) const ENTRY_BYTES: usize = 12;

/// A timestamp and its offset.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TimestampOffset {
    /// The timestamp.
    pub timestamp: Timestamp,
    /// In the index, the last offset of the batch with this timestamp. In the result of a lookup, the offset of the
    /// record itself.
    pub offset: Offset,
}

/// The time index of one segment. It does not own its file; methods that need the file take it as an argument.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TimeIndex {
    base: Offset,
    pub(crate) entries: EntryFile<ENTRY_BYTES>,
    /// Cached so that appends do not read the file.
    last: Option<TimestampOffset>,
}

impl TimeIndex {
    /// Creates the index for a segment with this base offset and an index file of this length.
    ///
    /// # Errors
    /// If the last entry cannot be read.
    pub fn of_length(base: Offset, length: u64, file: &dyn LogFile) -> Result<TimeIndex, FileError> {
        let mut index = TimeIndex { base, entries: EntryFile::of_length(length), last: None };
        index.last = index.entries.last(file)?.map(|entry| index.parse(&entry));
        Ok(index)
    }

    /// Returns whether the index is full, apart from the slot reserved for sealing the segment.
    pub fn is_full(&self, bytes_max: u32) -> bool {
        self.entries.count() + 1 >= bytes_max / ENTRY_BYTES as u32
    }

    /// Adds an entry if its timestamp is later than that of the last entry.
    pub fn push(&mut self, entry: TimestampOffset) {
        let advances = match self.last {
            None => entry.timestamp > Timestamp::NONE,
            Some(last) => entry.timestamp > last.timestamp && entry.offset >= last.offset,
        };
        if !advances {
            return;
        }
        // No checksum covers the base offset of a batch, so a damaged one can be anything.
        let Ok(relative @ 0..) = i32::try_from(entry.offset.0.saturating_sub(self.base.0)) else { return };
        let mut bytes = [0; ENTRY_BYTES];
        bytes[..8].copy_from_slice(&entry.timestamp.0.to_be_bytes());
        bytes[8..].copy_from_slice(&relative.to_be_bytes());
        self.entries.push(bytes);
        self.last = Some(entry);
    }

    /// Returns the last entry.
    pub fn last(&self) -> Option<TimestampOffset> {
        self.last
    }

    /// Returns the first entry.
    ///
    /// # Errors
    /// On an I/O error.
    pub fn first(&self, file: &dyn LogFile) -> Result<Option<TimestampOffset>, FileError> {
        if self.entries.count() == 0 {
            return Ok(None);
        }
        Ok(Some(self.parse(&self.entries.get(0, file)?)))
    }

    /// Returns the last entry before this timestamp. Records with this or a later timestamp come after its batch.
    ///
    /// # Errors
    /// On an I/O error.
    pub fn before(&self, timestamp: Timestamp, file: &dyn LogFile) -> Result<Option<TimestampOffset>, FileError> {
        let above = self.entries.partition_point(file, |entry| self.parse(entry).timestamp < timestamp)?;
        above.checked_sub(1).map(|place| Ok(self.parse(&self.entries.get(place, file)?))).transpose()
    }

    /// Removes the entries at or after this offset.
    ///
    /// # Errors
    /// On an I/O error. The entries count as removed even if the file could not be truncated.
    pub fn truncate_to(&mut self, offset: Offset, file: &dyn LogFile) -> Result<(), FileError> {
        let keep = self.entries.partition_point(file, |entry| self.parse(entry).offset < offset)?;
        let last = keep.checked_sub(1).map(|place| Ok(self.parse(&self.entries.get(place, file)?))).transpose()?;
        self.last = last;
        self.entries.truncate(keep, file)
    }

    fn parse(&self, bytes: &[u8; ENTRY_BYTES]) -> TimestampOffset {
        let [a, b, c, d, e, f, g, h, i, j, k, l] = *bytes;
        let relative = u32::from_be_bytes([i, j, k, l]);
        TimestampOffset {
            timestamp: Timestamp(i64::from_be_bytes([a, b, c, d, e, f, g, h])),
            offset: Offset(self.base.0.saturating_add(i64::from(relative))),
        }
    }
}
