//! Lookups in a segment by offset, position and time. The indexes give a starting point, and the headers are scanned
//! from there.

use ottla_vocabulary::{Offset, Timestamp};

use super::indexes::Indexes;
use super::{Place, Segment};
use crate::files::FileError;
use crate::offset_index::OffsetPosition;
use crate::time_index::TimestampOffset;
use crate::walk::{FoundBatch, LOOKUP_BYTES, SCAN_BYTES, Walk, WalkError};

impl Segment {
    /// Finds the first batch that contains this or a later offset.
    pub(crate) fn find(&mut self, place: Place<'_>, offset: Offset) -> Result<Option<FoundBatch>, WalkError> {
        let entry = self.indexed(place, |indexes| indexes.offset.at_or_before(offset, &*indexes.offset_file));
        match self.find_from(place, entry, offset) {
            // Either the index or a batch is corrupt. A rebuild would stop at a corrupt batch, and so lose the only way
            // to the batches after it, and their timestamps, by which retention decides.
            Err(WalkError::Batch { .. } | WalkError::Misdirected { .. }) if entry.is_some() && !self.was_checked => {
                self.was_checked = self.has_corrupt_header(place)? || self.rebuild_indexes(place).is_ok();
                let entry = self.indexed(place, |indexes| indexes.offset.at_or_before(offset, &*indexes.offset_file));
                self.find_from(place, entry, offset)
            }
            found => found,
        }
    }

    /// Scans all headers, and returns whether one of them cannot be parsed.
    fn has_corrupt_header(&mut self, place: Place<'_>) -> Result<bool, FileError> {
        let (mut walk, mut end) = (self.walk(place, 0), 0);
        while let Some(batch) = walk.next_valid()? {
            end = batch.end();
        }
        Ok(end < u64::from(self.size))
    }

    /// Looks up an entry in the indexes. Returns `None` on any error, for example if they need a rebuild on a read-only
    /// disk; the caller then scans from the segment's start.
    fn indexed(
        &mut self,
        place: Place<'_>,
        look: impl FnOnce(&mut Indexes) -> Result<Option<OffsetPosition>, FileError>,
    ) -> Option<OffsetPosition> {
        self.load_indexes(place).and_then(look).unwrap_or_default()
    }

    /// Returns the batch that starts at this position, or `None` at the end.
    pub(crate) fn batch_at(&mut self, place: Place<'_>, position: u32) -> Result<Option<FoundBatch>, WalkError> {
        Walk::new(self.log(place), position.into(), self.size.into(), LOOKUP_BYTES).next()
    }

    fn find_from(
        &mut self,
        place: Place<'_>,
        entry: Option<OffsetPosition>,
        offset: Offset,
    ) -> Result<Option<FoundBatch>, WalkError> {
        let (from, end) = (entry.map_or(0, |entry| entry.position), self.size);
        let log = self.log(place);
        let mut walk = Walk::new(log, from.into(), end.into(), LOOKUP_BYTES);
        let mut is_first = true;
        while let Some(batch) = walk.next()? {
            if is_first && entry.is_some_and(|entry| entry.offset != batch.header.last_offset()) {
                return Err(WalkError::Misdirected { position: from });
            }
            is_first = false;
            if batch.header.last_offset() >= offset {
                return Ok(Some(batch));
            }
        }
        if entry.is_some() && is_first { Err(WalkError::Misdirected { position: from }) } else { Ok(None) }
    }

    /// Returns the last batch boundary at or before `limit`. `from` must be a batch boundary at or before `limit`.
    pub(crate) fn boundary(&mut self, place: Place<'_>, from: u32, limit: u32) -> Result<u32, WalkError> {
        if limit >= self.size {
            return Ok(self.size);
        }
        let entry = self.indexed(place, |indexes| indexes.offset.at_or_before_position(limit, &*indexes.offset_file));
        let start = entry.map_or(from, |entry| entry.position.max(from));
        let size = self.size;
        let log = self.log(place);
        let mut walk = Walk::new(log, start.into(), size.into(), LOOKUP_BYTES);
        let mut end = start;
        while let Some(batch) = walk.next()? {
            if batch.end() > u64::from(limit) {
                break;
            }
            end = batch.end() as u32;
        }
        Ok(end)
    }

    /// Returns a walk over the batches from a position on, with a buffer sized for long scans.
    pub(crate) fn walk(&mut self, place: Place<'_>, from: u32) -> Walk {
        Walk::new(self.log(place), from.into(), self.size.into(), SCAN_BYTES)
    }

    /// Returns the offset after the last batch.
    pub(crate) fn next_offset(&mut self, place: Place<'_>) -> Result<Offset, WalkError> {
        let indexes = self.load_indexes(place)?;
        let last = indexes.offset.last(&*indexes.offset_file)?;
        let from = last.map_or(0, |entry| entry.position);
        let mut next = self.base;
        let mut walk = self.walk(place, from);
        while let Some(batch) = walk.next()? {
            next = batch.header.next_offset();
        }
        // No checksum covers the base offset of a batch. A damaged one must not become the end of the log.
        let is_within = self.size == 0 || (1..=1 << 31).contains(&next.0.saturating_sub(self.base.0));
        if is_within { Ok(next) } else { Err(WalkError::Misdirected { position: from }) }
    }

    /// Returns the maximum timestamp of the first batch, or `NONE` for an empty segment.
    pub(crate) fn first_timestamp(&mut self, place: Place<'_>) -> Result<Timestamp, FileError> {
        if let Some(first) = self.first_timestamp {
            return Ok(first);
        }
        let batch = Walk::new(self.log(place), 0, self.size.into(), LOOKUP_BYTES).next_valid()?;
        let first = batch.map_or(Timestamp::NONE, |batch| batch.header.max_timestamp);
        self.first_timestamp = Some(first);
        Ok(first)
    }

    /// Returns the maximum timestamp, or `NONE`, with the last offset of the first batch that has it.
    pub(crate) fn largest(&mut self, place: Place<'_>) -> Result<TimestampOffset, FileError> {
        if let Some(largest) = self.largest {
            return Ok(largest);
        }
        let none = TimestampOffset { timestamp: Timestamp::NONE, offset: self.base };
        // It is the last index entry, both after a clean close and after a rebuild of the indexes.
        let indexed = self.load_indexes(place)?.time.last();
        Ok(*self.largest.get_or_insert(indexed.unwrap_or(none)))
    }

    /// Like [`Segment::largest`], when batches after the last time index entry may have a greater timestamp.
    pub(super) fn largest_by_scanning(&mut self, place: Place<'_>) -> Result<TimestampOffset, FileError> {
        let none = TimestampOffset { timestamp: Timestamp::NONE, offset: self.base };
        let indexes = self.load_indexes(place)?;
        let mut largest = indexes.time.last().unwrap_or(none);
        // Both indexes are extended together, so the time index covers all batches up to the last offset entry.
        let from = indexes.offset.last(&*indexes.offset_file)?;
        let mut walk = self.walk(place, from.map_or(0, |entry| entry.position));
        while let Some(batch) = walk.next_valid()? {
            if batch.header.max_timestamp > largest.timestamp {
                let offset = batch.header.last_offset();
                largest = TimestampOffset { timestamp: batch.header.max_timestamp, offset };
            }
        }
        Ok(largest)
    }

    /// Returns the maximum timestamp, or `NONE`. A full disk has no room to rebuild a damaged index, and retention must free it
    /// all the same, so then this reads the batch headers.
    fn max_timestamp(&mut self, place: Place<'_>) -> Result<Timestamp, FileError> {
        match self.largest(place) {
            Err(error) if error.may_be_transient() => {}
            indexed => return Ok(indexed?.timestamp),
        }
        let mut walk = self.walk(place, 0);
        let mut largest = Timestamp::NONE;
        while let Some(batch) = walk.next_valid()? {
            largest = largest.max(batch.header.max_timestamp);
        }
        Ok(largest)
    }

    /// Returns the maximum timestamp, or the file's modification time if no record has a timestamp.
    pub(crate) fn latest_time(&mut self, place: Place<'_>) -> Result<Timestamp, FileError> {
        let largest = self.max_timestamp(place)?;
        Ok(if largest > Timestamp::NONE { largest } else { self.written })
    }

    /// Returns the time from which retention counts. A closed segment with neither records nor timestamps, such as the
    /// gap before an import, counts as ancient, so that it does not keep the segments after it.
    pub(crate) fn retained_since(&mut self, place: Place<'_>, is_active: bool) -> Result<Timestamp, FileError> {
        if !is_active && self.max_timestamp(place)? <= Timestamp::NONE {
            let (mut walk, mut end) = (Walk::new(self.log(place), 0, self.size.into(), LOOKUP_BYTES), 0);
            while let Some(batch) = walk.next_valid()?.filter(|batch| batch.header.records_count == 0) {
                end = batch.end();
            }
            if end == u64::from(self.size) {
                return Ok(Timestamp(0));
            }
        }
        self.latest_time(place)
    }

    /// Returns a position before which no batch has this or a later timestamp.
    pub(crate) fn position_for_time(&mut self, place: Place<'_>, timestamp: Timestamp) -> u32 {
        let base = self.base;
        let entry = self.indexed(place, |indexes| {
            let before = indexes.time.before(timestamp, &*indexes.time_file)?.map_or(base, |entry| entry.offset);
            indexes.offset.at_or_before(before, &*indexes.offset_file)
        });
        entry.map_or(0, |entry| entry.position)
    }
}
