//! Maintains the offset and time indexes of a segment: loading, extending, writing and rebuilding them.

use std::sync::Arc;

use ottla_vocabulary::Timestamp;

use super::{BatchSummary, Place, Segment};
use crate::files::{FileError, LogFile, open_existing};
use crate::layout::{OFFSET_INDEX, REBUILDING, TIME_INDEX, segment_path, staged_path};
use crate::offset_index::{OffsetIndex, OffsetPosition};
use crate::time_index::{TimeIndex, TimestampOffset};
use crate::walk::FoundBatch;

/// The loaded indexes of a segment.
#[derive(Debug)]
pub(super) struct Indexes {
    pub(super) offset: OffsetIndex,
    pub(super) offset_file: Arc<dyn LogFile>,
    offset_file_exists: bool,
    pub(super) time: TimeIndex,
    pub(super) time_file: Arc<dyn LogFile>,
    time_file_exists: bool,
    has_torn_entry: bool,
}

impl Indexes {
    /// Returns whether the files exist and have all entries, so that the indexes can be loaded again without a rebuild.
    pub(super) fn are_written(&self) -> bool {
        let has_waiting = self.offset.entries.has_waiting() || self.time.entries.has_waiting();
        self.offset_file_exists && self.time_file_exists && !has_waiting
    }
}

impl Segment {
    /// Loads the indexes, and rebuilds them if they are missing or their first or last entries are implausible.
    pub(super) fn load_indexes(&mut self, place: Place<'_>) -> Result<&mut Indexes, FileError> {
        self.used = true;
        if self.indexes.is_none() {
            let indexes = self.open_indexes(place)?;
            let is_valid = self.size == 0 || (!self.has_rebuild_failed && self.is_plausible(&indexes)?);
            self.indexes = Some(indexes);
            if !is_valid {
                self.rebuild_indexes(place)?;
            }
        }
        Ok(self.indexes.as_mut().expect("the indexes were just loaded"))
    }

    /// Returns a copy of the offset index with its file, if it is loaded.
    pub(crate) fn loaded_offset_index(&self) -> Option<(OffsetIndex, Arc<dyn LogFile>)> {
        self.indexes.as_ref().map(|indexes| (indexes.offset.clone(), indexes.offset_file.clone()))
    }

    fn is_plausible(&self, indexes: &Indexes) -> Result<bool, FileError> {
        if !indexes.offset_file_exists || !indexes.time_file_exists || indexes.has_torn_entry {
            return Ok(false);
        }
        let last = indexes.offset.last(&*indexes.offset_file)?;
        let first_time = indexes.time.first(&*indexes.time_file)?;
        // An index that Kafka had preallocated and did not trim ends with zeroes.
        let offsets_are = last.is_none_or(|last| last.offset > self.base && last.position < self.size);
        let times_are = first_time.is_none_or(|first| {
            indexes.time.last().is_some_and(|last| first.timestamp <= last.timestamp && first.offset <= last.offset)
        });
        Ok(offsets_are && times_are)
    }

    pub(super) fn open_indexes(&self, place: Place<'_>) -> Result<Box<Indexes>, FileError> {
        let offset_path = segment_path(place.folder, self.base, OFFSET_INDEX);
        let time_path = segment_path(place.folder, self.base, TIME_INDEX);
        let offset_metadata = place.files.facts(&offset_path)?;
        let time_metadata = place.files.facts(&time_path)?;
        let (offset_file, time_file) = (place.files.file(&offset_path), place.files.file(&time_path));
        let offset_length = offset_metadata.map_or(0, |metadata| metadata.length);
        let time_length = time_metadata.map_or(0, |metadata| metadata.length);
        Ok(Box::new(Indexes {
            offset: OffsetIndex::of_length(self.base, offset_length),
            offset_file,
            offset_file_exists: offset_metadata.is_some(),
            time: TimeIndex::of_length(self.base, time_length, &*time_file)?,
            time_file,
            time_file_exists: time_metadata.is_some(),
            has_torn_entry: offset_length % 8 != 0 || time_length % 12 != 0,
        }))
    }

    pub(super) fn note(&mut self, batch: &BatchSummary, index_interval_bytes: u32) {
        if self.size == 0 {
            self.first_timestamp = Some(batch.max_timestamp);
        }
        let none = TimestampOffset { timestamp: Timestamp::NONE, offset: self.base };
        let largest = self.largest.get_or_insert(none);
        if batch.max_timestamp > largest.timestamp {
            *largest = TimestampOffset { timestamp: batch.max_timestamp, offset: batch.last_offset };
        }
        let largest = *largest;
        let position = self.size;
        let indexes = self.indexes.as_mut().expect("the caller loads the indexes first");
        if self.bytes_since_entry > index_interval_bytes {
            indexes.offset.push(OffsetPosition { offset: batch.last_offset, position });
            indexes.time.push(largest);
            self.bytes_since_entry = 0;
        }
        self.bytes_since_entry = self.bytes_since_entry.saturating_add(batch.bytes);
        self.size += batch.bytes;
    }

    pub(super) fn make_index_room(&mut self, place: Place<'_>) -> Result<(), FileError> {
        let indexes = self.load_indexes(place)?;
        if indexes.offset.entries.is_buffer_full() || indexes.time.entries.is_buffer_full() {
            self.write_indexes(place)
        } else {
            Ok(())
        }
    }

    /// Writes the indexes as Kafka expects them for a sealed segment: present, trimmed, and with the maximum timestamp
    /// as the last entry.
    pub(crate) fn finish_indexes(&mut self, place: Place<'_>) -> Result<(), FileError> {
        let largest = self.largest(place)?;
        self.make_index_room(place)?;
        let indexes = self.load_indexes(place)?;
        indexes.time.push(largest);
        self.write_indexes(place)
    }

    pub(super) fn write_indexes(&mut self, place: Place<'_>) -> Result<(), FileError> {
        let base = self.base;
        let indexes = self.load_indexes(place)?;
        if !indexes.offset_file_exists {
            indexes.offset_file = place.files.create(&segment_path(place.folder, base, OFFSET_INDEX))?;
            indexes.offset_file_exists = true;
        }
        if !indexes.time_file_exists {
            indexes.time_file = place.files.create(&segment_path(place.folder, base, TIME_INDEX))?;
            indexes.time_file_exists = true;
        }
        indexes.offset.entries.write_out(&*indexes.offset_file)?;
        indexes.time.entries.write_out(&*indexes.time_file)
    }

    /// Frees the space of a sealed segment's indexes. Their next use rebuilds them.
    pub(crate) fn remove_indexes(&mut self, place: Place<'_>) -> Result<(), FileError> {
        self.indexes = None;
        [OFFSET_INDEX, TIME_INDEX]
            .iter()
            .try_for_each(|suffix| place.files.remove(&segment_path(place.folder, self.base, suffix)))
    }

    /// Rebuilds the indexes from the batch headers, without verifying checksums.
    pub(crate) fn rebuild_indexes(&mut self, place: Place<'_>) -> Result<(), FileError> {
        let size = self.size;
        let rebuilt = self.try_rebuild_indexes(place, size);
        // Restore the size even if the rebuild failed, so that appends go after the existing batches.
        self.size = size;
        self.has_rebuild_failed = rebuilt.is_err();
        if self.has_rebuild_failed {
            (self.indexes, self.largest, self.first_timestamp) = (None, None, None);
            for suffix in [TIME_INDEX, OFFSET_INDEX] {
                // If this fails too, the next start frees the space.
                drop(place.files.remove(&staged_path(place.folder, self.base, suffix, REBUILDING)));
            }
        }
        rebuilt
    }

    /// Incomplete indexes look plausible, so the new files get their names only at the end.
    fn try_rebuild_indexes(&mut self, place: Place<'_>, size: u32) -> Result<(), FileError> {
        let base = self.base;
        let mut walk = self.walk(place, 0);
        self.begin_rebuild(place)?;
        while let Some(batch) = walk.next_valid()? {
            self.note_found(place, &batch)?;
        }
        self.size = size; // garbage at the end stays unreachable: no index entry or scan leads there
        self.finish_indexes(place)?;
        // The recovery point may already be past this segment, so recovery would not rebuild the indexes.
        let indexes = self.load_indexes(place)?;
        indexes.offset_file.sync()?;
        indexes.time_file.sync()?;
        // The time index goes first: an incomplete one gives wrong results, and an incomplete offset index only slow ones.
        for (suffix, file) in [(TIME_INDEX, &mut indexes.time_file), (OFFSET_INDEX, &mut indexes.offset_file)] {
            let path = segment_path(place.folder, base, suffix);
            place.files.rename(&staged_path(place.folder, base, suffix, REBUILDING), &path)?;
            *file = place.files.file(&path);
        }
        Ok(())
    }

    /// Starts empty indexes. The caller then passes every batch, in order, to [`Segment::note_found`].
    fn begin_rebuild(&mut self, place: Place<'_>) -> Result<(), FileError> {
        let create = |suffix| place.files.create(&staged_path(place.folder, self.base, suffix, REBUILDING));
        let time_file = create(TIME_INDEX)?;
        self.indexes = Some(Box::new(Indexes {
            offset: OffsetIndex::of_length(self.base, 0),
            offset_file: create(OFFSET_INDEX)?,
            offset_file_exists: true,
            time: TimeIndex::of_length(self.base, 0, &*time_file)?,
            time_file,
            time_file_exists: true,
            has_torn_entry: false,
        }));
        self.first_timestamp = None;
        self.largest = Some(TimestampOffset { timestamp: Timestamp::NONE, offset: self.base });
        self.size = 0;
        self.bytes_since_entry = 0;
        Ok(())
    }

    /// Indexes the next batch that is already in the file.
    pub(crate) fn note_found(&mut self, place: Place<'_>, batch: &FoundBatch) -> Result<(), FileError> {
        debug_assert_eq!(batch.position, self.size, "batches are indexed in order");
        self.make_index_room(place)?;
        self.note(&BatchSummary::of(&batch.header), place.index_interval_bytes);
        Ok(())
    }

    /// Syncs the index files with these suffixes. Skips files that do not exist.
    pub(crate) fn sync_indexes(&self, place: Place<'_>, suffixes: &[&str]) -> Result<(), FileError> {
        let paths = suffixes.iter().map(|suffix| segment_path(place.folder, self.base, suffix));
        open_existing(place.files, paths)?.iter().try_for_each(|descriptor| descriptor.sync())
    }
}
