//! A file of fixed-size entries whose last few are buffered in memory. The offset index and the time index are built on
//! it.
//!
//! Kafka preallocates 10 MiB for each index and maps it into memory. We do neither, so that an idle partition costs no
//! memory and a thousand new ones no disk space. New entries are buffered and written in groups, at the latest when the
//! segment is closed; searches read the file. An index does not have to survive a crash, because recovery rebuilds it
//! from the records.

use std::io::IoSlice;

use crate::files::{FileError, LogFile};

/// The number of buffered entries: at an index interval of 4 KiB, one index write per 512 KiB of records.
const WAITING_MAX: usize = 128;

/// A search reads single entries until at most this many remain, and then reads the rest in one call.
const SEARCH_AT_ONCE: u32 = 256;

/// The file that a search reads entries from.
pub trait Source: Copy {
    /// Fills the buffer, as far as the file goes.
    fn fill(&self, position: u64, buffer: &mut [u8]) -> Result<(), FileError>;
}

impl Source for &dyn LogFile {
    fn fill(&self, position: u64, buffer: &mut [u8]) -> Result<(), FileError> {
        self.read_at(position, buffer).map(drop)
    }
}

/// An append-only list of entries of `SIZE` bytes: a prefix on disk and the rest in memory.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct EntryFile<const SIZE: usize> {
    on_disk: u32,
    waiting: Vec<[u8; SIZE]>,
}

impl<const SIZE: usize> EntryFile<SIZE> {
    /// Creates the list for a file of this length, ignoring a torn entry at its end.
    pub(crate) fn of_length(length: u64) -> EntryFile<SIZE> {
        EntryFile { on_disk: u32::try_from(length / SIZE as u64).unwrap_or(u32::MAX), waiting: Vec::new() }
    }

    /// Returns the number of entries.
    pub(crate) fn count(&self) -> u32 {
        self.on_disk + self.waiting.len() as u32
    }

    /// Returns whether any entries are only in memory.
    pub(crate) fn has_waiting(&self) -> bool {
        !self.waiting.is_empty()
    }

    /// Returns whether the buffered entries should be written. Callers check this before adding an entry, so that
    /// adding never fails.
    pub(crate) fn is_buffer_full(&self) -> bool {
        self.waiting.len() >= WAITING_MAX
    }

    /// Adds an entry in memory.
    pub(crate) fn push(&mut self, entry: [u8; SIZE]) {
        self.waiting.push(entry);
    }

    /// Writes all buffered entries. On failure they stay buffered, and the next attempt writes them at the same
    /// position.
    pub(crate) fn write_out(&mut self, file: &dyn LogFile) -> Result<(), FileError> {
        if self.waiting.is_empty() {
            return Ok(());
        }
        let bytes = self.waiting.as_flattened();
        file.write_at(u64::from(self.on_disk) * SIZE as u64, &[IoSlice::new(bytes)])?;
        self.on_disk = self.count();
        self.waiting = Vec::new(); // frees the memory: most segments are never written again
        Ok(())
    }

    /// Keeps only the first `count` entries.
    pub(crate) fn truncate(&mut self, count: u32, file: &dyn LogFile) -> Result<(), FileError> {
        if count >= self.on_disk {
            self.waiting.truncate((count - self.on_disk) as usize);
            return Ok(());
        }
        // Update the count first: if truncating fails, the stale entries are ignored and later overwritten.
        self.on_disk = count;
        self.waiting = Vec::new();
        file.truncate(u64::from(count) * SIZE as u64)
    }

    /// Returns the entry at an index below [`EntryFile::count`].
    pub(crate) fn get(&self, place: u32, file: impl Source) -> Result<[u8; SIZE], FileError> {
        if place >= self.on_disk {
            return Ok(self.waiting[(place - self.on_disk) as usize]);
        }
        let mut entry = [0; SIZE];
        // A file that has shrunk reads as zeroes. Such an entry points to the segment's start, so lookups still
        // succeed.
        file.fill(u64::from(place) * SIZE as u64, &mut entry)?;
        Ok(entry)
    }

    /// Returns the last entry.
    pub(crate) fn last(&self, file: &dyn LogFile) -> Result<Option<[u8; SIZE]>, FileError> {
        self.count().checked_sub(1).map(|place| self.get(place, file)).transpose()
    }

    /// Returns the number of leading entries that satisfy a predicate, like [`slice::partition_point`].
    pub(crate) fn partition_point(
        &self,
        file: impl Source,
        holds: impl Fn(&[u8; SIZE]) -> bool,
    ) -> Result<u32, FileError> {
        if let Some(first_waiting) = self.waiting.first()
            && holds(first_waiting)
        {
            return Ok(self.on_disk + self.waiting.partition_point(holds) as u32);
        }
        let (mut low, mut high) = (0, self.on_disk);
        while high - low > SEARCH_AT_ONCE {
            let middle = low + (high - low) / 2;
            if holds(&self.get(middle, file)?) {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        if low == high {
            return Ok(low);
        }
        let mut bytes = vec![0; (high - low) as usize * SIZE];
        file.fill(u64::from(low) * SIZE as u64, &mut bytes)?;
        let (entries, _) = bytes.as_chunks::<SIZE>();
        Ok(low + entries.partition_point(holds) as u32)
    }
}
