//! One segment of a log: a file of batches and its indexes.
//!
//! A segment always knows its base offset and size. Everything else is loaded on demand, and open files are released
//! again ([`Segment::rest`]), so an unused segment costs a few hundred bytes and no descriptor. Methods that need the
//! disk take the segment's [`Place`]. The log decides which segment holds an offset, and when segments are rolled or
//! removed.

use std::io::IoSlice;
use std::path::{Path, PathBuf};

use ottla_vocabulary::{Offset, Timestamp};

use crate::files::{FileError, FileFault, Files, LogFile};
use crate::layout::{LOG, OFFSET_INDEX, TIME_INDEX, TRANSACTION_INDEX, segment_path};
use crate::offset_index::{OffsetIndex, OffsetPosition};
use crate::settings::LogSettings;
use crate::time_index::{TimeIndex, TimestampOffset};
use crate::transaction_index::{self, AbortedTransaction, Extent};
use crate::walk::{FoundBatch, LOOKUP_BYTES, SCAN_BYTES, Walk, WalkError};

/// The suffixes of a segment's indexes.
pub(crate) const INDEXES: [&str; 3] = [OFFSET_INDEX, TIME_INDEX, TRANSACTION_INDEX];

/// The location of a partition's files.
#[derive(Debug)]
pub(crate) struct Place<'p, F> {
    pub(crate) files: &'p F,
    pub(crate) folder: &'p Path,
    pub(crate) index_interval_bytes: u32,
}

impl<F> Clone for Place<'_, F> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<F> Copy for Place<'_, F> {}

/// One segment.
#[derive(Debug)]
pub(crate) struct Segment<F: Files> {
    base: Offset,
    size: u32,
    /// The creation time, or the file's modification time for a segment found on disk.
    touched: Timestamp,
    /// The maximum timestamp of the first batch, from which `segment.ms` counts. `None` until loaded.
    first_timestamp: Option<Timestamp>,
    /// The maximum timestamp and the last offset of its batch. `None` until loaded.
    largest: Option<TimestampOffset>,
    log: Option<F::File>,
    indexes: Option<Box<Indexes<F::File>>>,
    /// The extent of the transaction index. `None` until loaded.
    aborted: Option<Extent>,
    /// Whether it was used since [`Segment::rest`].
    used: bool,
    /// Whether a lookup has already rebuilt the indexes. If lookups still fail after that, the batches themselves are
    /// corrupt.
    was_rebuilt: bool,
    /// Whether a rebuild of the indexes failed halfway, so that they lack entries.
    is_half_indexed: bool,
    /// The number of failed writes that were truncated away. Until the file is synced, a power failure can restore
    /// them.
    cuts: u32,
    /// How many of these truncations are synced.
    synced_cuts: u32,
}

/// The loaded indexes of a segment.
#[derive(Debug)]
struct Indexes<L> {
    offset: OffsetIndex,
    offset_file: L,
    offset_file_exists: bool,
    time: TimeIndex,
    time_file: L,
    time_file_exists: bool,
    has_torn_entry: bool,
    /// Bytes since the last batch that has an entry.
    bytes_since_entry: u32,
}

/// The properties of a batch that the indexes need.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct BatchFacts {
    pub(crate) bytes: u32,
    pub(crate) last_offset: Offset,
    pub(crate) max_timestamp: Timestamp,
}

impl<F: Files> Segment<F> {
    /// Creates an empty segment on disk. The index files are created when their first entries are written.
    pub(crate) fn create(place: Place<'_, F>, base: Offset, now: Timestamp) -> Result<Segment<F>, FileError> {
        let log = place.files.create(&segment_path(place.folder, base, LOG))?;
        // Remove any indexes left by a segment of the same name that a truncation has just removed.
        for suffix in INDEXES {
            place.files.remove(&segment_path(place.folder, base, suffix))?;
        }
        let mut segment = Segment::found(base, 0, now);
        segment.log = Some(log);
        Ok(segment)
    }

    /// Creates the state for a segment that exists on disk.
    pub(crate) fn found(base: Offset, size: u32, touched: Timestamp) -> Segment<F> {
        let (first_timestamp, largest, log, indexes) = (None, None, None, None);
        Segment {
            base,
            size,
            touched,
            first_timestamp,
            largest,
            log,
            indexes,
            aborted: None,
            used: true,
            was_rebuilt: false,
            is_half_indexed: false,
            cuts: 0,
            synced_cuts: 0,
        }
    }

    pub(crate) fn base(&self) -> Offset {
        self.base
    }

    pub(crate) fn size(&self) -> u32 {
        self.size
    }

    /// Returns the `.log` file.
    pub(crate) fn log(&mut self, place: Place<'_, F>) -> F::File {
        self.used = true;
        self.log.get_or_insert_with(|| place.files.file(&segment_path(place.folder, self.base, LOG))).clone()
    }

    /// Appends batches. If the write fails, truncates the file to its previous size. If that fails too, returns
    /// [`AppendFault::Torn`], and the segment must not be written again.
    pub(crate) fn append(
        &mut self,
        place: Place<'_, F>,
        slices: &[IoSlice<'_>],
        batches: &[BatchFacts],
    ) -> Result<(), AppendFault> {
        // Do the fallible index work first: once the batches are written, they are in the log.
        self.load_indexes(place)?;
        self.largest(place)?;
        self.make_index_room(place)?;
        let size = self.size;
        let log = self.log(place);
        if let Err(error) = log.write_at(size.into(), slices) {
            if error.fault == FileFault::Descriptors {
                return Err(AppendFault::Refused(error)); // it could not be opened, so there is nothing to truncate
            }
            return Err(match log.truncate(size.into()) {
                Ok(()) => {
                    self.cuts += 1;
                    AppendFault::Refused(error)
                }
                Err(_) => AppendFault::Torn(error),
            });
        }
        for batch in batches {
            self.note(batch, place.index_interval_bytes);
        }
        Ok(())
    }

    /// Returns whether a new segment must be rolled before this batch.
    pub(crate) fn must_roll(
        &mut self,
        place: Place<'_, F>,
        batch: &BatchFacts,
        settings: &LogSettings,
        now: Timestamp,
    ) -> Result<bool, FileError> {
        if batch.last_offset.0 - self.base.0 > i64::from(i32::MAX) {
            return Ok(true);
        }
        if self.size == 0 {
            return Ok(false); // an empty segment accepts any batch, whatever the settings
        }
        let waited = match self.first_timestamp(place)? {
            first if first > Timestamp::NONE => batch.max_timestamp.0.saturating_sub(first.0),
            _ => now.0.saturating_sub(self.touched.0),
        };
        let too_large = u64::from(self.size) + u64::from(batch.bytes) > u64::from(settings.segment_bytes);
        let too_old = waited > settings.segment_ms.saturating_sub(settings.segment_jitter_ms);
        let indexes = self.load_indexes(place)?;
        let full = indexes.offset.is_full(settings.index_bytes_max) || indexes.time.is_full(settings.index_bytes_max);
        Ok(too_large || too_old || full)
    }

    /// Finds the first batch that contains this or a later offset.
    pub(crate) fn find(&mut self, place: Place<'_, F>, offset: Offset) -> Result<Option<FoundBatch>, WalkError> {
        let entry = self.indexed(place, |indexes| indexes.offset.at_or_before(offset, &indexes.offset_file));
        match self.find_from(place, entry, offset) {
            // The index may be corrupt. The batches are authoritative, so rebuild it from them.
            Err(WalkError::Batch { .. } | WalkError::Misdirected { .. }) if entry.is_some() && !self.was_rebuilt => {
                self.was_rebuilt = self.rebuild_indexes(place).is_ok();
                let entry = self.indexed(place, |indexes| indexes.offset.at_or_before(offset, &indexes.offset_file));
                self.find_from(place, entry, offset)
            }
            found => found,
        }
    }

    /// Looks up an entry in the indexes. Returns `None` on any error, for example if they need a rebuild on a read-only
    /// disk; the caller then scans from the segment's start.
    fn indexed(
        &mut self,
        place: Place<'_, F>,
        look: impl FnOnce(&mut Indexes<F::File>) -> Result<Option<OffsetPosition>, FileError>,
    ) -> Option<OffsetPosition> {
        self.load_indexes(place).and_then(look).unwrap_or_default()
    }

    /// Returns the batch that starts at this position, or `None` at the end.
    pub(crate) fn batch_at(&mut self, place: Place<'_, F>, position: u32) -> Result<Option<FoundBatch>, WalkError> {
        Walk::new(self.log(place), position.into(), self.size.into(), LOOKUP_BYTES).next()
    }

    fn find_from(
        &mut self,
        place: Place<'_, F>,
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
    pub(crate) fn boundary(&mut self, place: Place<'_, F>, from: u32, limit: u32) -> Result<u32, WalkError> {
        if limit >= self.size {
            return Ok(self.size);
        }
        let entry = self.indexed(place, |indexes| indexes.offset.at_or_before_position(limit, &indexes.offset_file));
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
    pub(crate) fn walk(&mut self, place: Place<'_, F>, from: u32) -> Walk<F::File> {
        Walk::new(self.log(place), from.into(), self.size.into(), SCAN_BYTES)
    }

    /// Returns the offset after the last batch.
    pub(crate) fn next_offset(&mut self, place: Place<'_, F>) -> Result<Offset, WalkError> {
        let indexes = self.load_indexes(place)?;
        let last = indexes.offset.last(&indexes.offset_file)?;
        let from = last.map_or(0, |entry| entry.position);
        let mut next = self.base;
        let mut walk = self.walk(place, from);
        while let Some(batch) = walk.next()? {
            next = batch.header.next_offset();
        }
        Ok(next)
    }

    /// Returns the maximum timestamp of the first batch, or `NONE` for an empty segment.
    pub(crate) fn first_timestamp(&mut self, place: Place<'_, F>) -> Result<Timestamp, FileError> {
        if let Some(first) = self.first_timestamp {
            return Ok(first);
        }
        let batch = self.walk(place, 0).next_sound()?;
        let first = batch.map_or(Timestamp::NONE, |batch| batch.header.max_timestamp);
        self.first_timestamp = Some(first);
        Ok(first)
    }

    /// Returns the maximum timestamp, or `NONE`, with the last offset of the first batch that has it.
    pub(crate) fn largest(&mut self, place: Place<'_, F>) -> Result<TimestampOffset, FileError> {
        if let Some(largest) = self.largest {
            return Ok(largest);
        }
        let none = TimestampOffset { timestamp: Timestamp::NONE, offset: self.base };
        // It is the last index entry, both after a clean close and after a rebuild of the indexes.
        let indexed = self.load_indexes(place)?.time.last();
        Ok(*self.largest.get_or_insert(indexed.unwrap_or(none)))
    }

    /// Like [`Segment::largest`], when batches after the last time index entry may have a greater timestamp.
    fn largest_by_walking(&mut self, place: Place<'_, F>) -> Result<TimestampOffset, FileError> {
        let none = TimestampOffset { timestamp: Timestamp::NONE, offset: self.base };
        let indexes = self.load_indexes(place)?;
        let mut largest = indexes.time.last().unwrap_or(none);
        let from = indexes.offset.at_or_before(largest.offset, &indexes.offset_file)?;
        let mut walk = self.walk(place, from.map_or(0, |entry| entry.position));
        while let Some(batch) = walk.next_sound()? {
            if batch.header.max_timestamp > largest.timestamp {
                let offset = batch.header.last_offset();
                largest = TimestampOffset { timestamp: batch.header.max_timestamp, offset };
            }
        }
        Ok(largest)
    }

    /// Returns the maximum timestamp, or the file's modification time if no record has a timestamp.
    pub(crate) fn latest_time(&mut self, place: Place<'_, F>) -> Result<Timestamp, FileError> {
        let largest = self.largest(place)?.timestamp;
        Ok(if largest > Timestamp::NONE { largest } else { self.touched })
    }

    /// Returns a position before which no batch has this or a later timestamp.
    pub(crate) fn position_for_time(&mut self, place: Place<'_, F>, timestamp: Timestamp) -> u32 {
        let base = self.base;
        let entry = self.indexed(place, |indexes| {
            let before = indexes.time.before(timestamp, &indexes.time_file)?.map_or(base, |entry| entry.offset);
            indexes.offset.at_or_before(before, &indexes.offset_file)
        });
        entry.map_or(0, |entry| entry.position)
    }

    /// Rebuilds the indexes from the batch headers, without verifying checksums.
    pub(crate) fn rebuild_indexes(&mut self, place: Place<'_, F>) -> Result<(), FileError> {
        let size = self.size;
        let rebuilt = self.try_rebuild_indexes(place, size);
        // Restore the size even if the rebuild failed, so that appends go after the existing batches.
        self.size = size;
        self.is_half_indexed = rebuilt.is_err();
        if self.is_half_indexed {
            (self.indexes, self.largest, self.first_timestamp) = (None, None, None);
        }
        rebuilt
    }

    fn try_rebuild_indexes(&mut self, place: Place<'_, F>, size: u32) -> Result<(), FileError> {
        let mut walk = self.walk(place, 0);
        self.begin_rebuild(place)?;
        while let Some(batch) = walk.next_sound()? {
            self.note_found(place, &batch)?;
        }
        self.size = size; // garbage at the end stays unreachable: no index entry or scan leads there
        self.finish_indexes(place)?;
        // The recovery point may already be past this segment, so recovery would not rebuild the indexes.
        let indexes = self.load_indexes(place)?;
        indexes.offset_file.sync()?;
        indexes.time_file.sync()
    }

    /// Empties the indexes. The caller then passes every batch, in order, to [`Segment::note_found`].
    pub(crate) fn begin_rebuild(&mut self, place: Place<'_, F>) -> Result<(), FileError> {
        let mut indexes = self.open_indexes(place)?;
        indexes.offset = OffsetIndex::of_length(self.base, 0);
        indexes.time = TimeIndex::of_length(self.base, 0, &indexes.time_file)?;
        if indexes.offset_file_exists {
            indexes.offset_file.truncate(0)?;
        }
        if indexes.time_file_exists {
            indexes.time_file.truncate(0)?;
        }
        self.indexes = Some(indexes);
        self.first_timestamp = None;
        self.largest = Some(TimestampOffset { timestamp: Timestamp::NONE, offset: self.base });
        self.size = 0;
        Ok(())
    }

    /// Indexes the next batch that is already in the file.
    pub(crate) fn note_found(&mut self, place: Place<'_, F>, batch: &FoundBatch) -> Result<(), FileError> {
        debug_assert_eq!(batch.position, self.size, "batches are indexed in order");
        self.make_index_room(place)?;
        let facts = BatchFacts {
            bytes: batch.header.batch_bytes() as u32,
            last_offset: batch.header.last_offset(),
            max_timestamp: batch.header.max_timestamp,
        };
        self.note(&facts, place.index_interval_bytes);
        Ok(())
    }

    /// Truncates the segment at a batch boundary. `offset` is the first offset that is removed.
    pub(crate) fn cut(
        &mut self,
        place: Place<'_, F>,
        position: u32,
        offset: Offset,
        now: Timestamp,
    ) -> Result<(), FileError> {
        self.load_indexes(place)?;
        self.cut_log(place, position)?;
        self.size = position;
        if position == 0 {
            self.first_timestamp = None;
            self.touched = now;
        }
        self.aborted = None;
        let transactions = segment_path(place.folder, self.base, TRANSACTION_INDEX);
        let indexes = self.load_indexes(place)?;
        indexes.offset.truncate_to(offset, &indexes.offset_file)?;
        indexes.time.truncate_to(offset, &indexes.time_file)?;
        // Counting from zero can delay the next entry, which only lengthens a scan.
        indexes.bytes_since_entry = 0;
        if place.files.facts(&transactions)?.is_some() {
            transaction_index::truncate_to(&place.files.file(&transactions), offset)?;
        }
        self.largest = Some(self.largest_by_walking(place)?);
        Ok(())
    }

    /// Truncates the `.log` file and syncs it. If the recovery point is exactly here, recovery would not check data
    /// that a power failure restored after it.
    pub(crate) fn cut_log(&mut self, place: Place<'_, F>, position: u32) -> Result<(), FileError> {
        let log = self.log(place);
        log.truncate(position.into())?;
        log.sync()
    }

    /// Adds a transaction that a marker in this segment aborted to the transaction index.
    pub(crate) fn note_aborted(&mut self, place: Place<'_, F>, aborted: &AbortedTransaction) -> Result<(), FileError> {
        let (file, length) = self.open_transaction_index(place)?;
        transaction_index::append(&file, length, aborted)
    }

    /// Returns the transaction index for writing, with its length. Creates it if needed.
    pub(crate) fn open_transaction_index(&mut self, place: Place<'_, F>) -> Result<(F::File, u64), FileError> {
        self.aborted = None;
        let path = segment_path(place.folder, self.base, TRANSACTION_INDEX);
        Ok(match place.files.facts(&path)? {
            Some(facts) => (place.files.file(&path), facts.length),
            None => (place.files.create(&path)?, 0),
        })
    }

    /// Collects the transactions that were aborted by a marker in this segment and overlap these offsets.
    pub(crate) fn collect_aborted(
        &mut self,
        place: Place<'_, F>,
        offsets: std::ops::Range<Offset>,
        found: &mut Vec<AbortedTransaction>,
    ) -> Result<transaction_index::Walk, FileError> {
        let path = || segment_path(place.folder, self.base, TRANSACTION_INDEX);
        let extent = match self.aborted {
            Some(extent) => extent,
            None => *self.aborted.insert(Extent::read(place.files, &path())?),
        };
        if !extent.reaches(offsets.start) {
            return Ok(transaction_index::Walk::On);
        }
        extent.collect(&place.files.file(&path()), offsets, found)
    }

    /// Writes the indexes as Kafka expects them for a sealed segment: present, trimmed, and with the maximum timestamp
    /// as the last entry.
    pub(crate) fn finish_indexes(&mut self, place: Place<'_, F>) -> Result<(), FileError> {
        let largest = self.largest(place)?;
        self.make_index_room(place)?;
        let indexes = self.load_indexes(place)?;
        indexes.time.push(largest);
        self.write_indexes(place)
    }

    /// Assumes that the previous process truncated the file without syncing it.
    pub(crate) fn suppose_unsynced_cut(&mut self) {
        self.cuts += 1;
    }

    /// Returns the number of truncated writes so far. Pass it to [`Segment::on_cuts_synced`] after a sync.
    pub(crate) fn cuts(&self) -> u32 {
        self.cuts
    }

    /// Records that the file was synced after this many truncated writes.
    pub(crate) fn on_cuts_synced(&mut self, cuts: u32) {
        self.synced_cuts = self.synced_cuts.max(cuts);
    }

    /// Makes all truncations durable. Call it before recovery stops checking the end of this segment.
    pub(crate) fn sync_cut(&mut self, place: Place<'_, F>) -> Result<(), FileError> {
        if self.synced_cuts < self.cuts {
            self.log(place).sync()?;
            self.synced_cuts = self.cuts;
        }
        Ok(())
    }

    /// Opens the index files with these suffixes for syncing. Skips files that do not exist.
    pub(crate) fn index_descriptors(
        &mut self,
        place: Place<'_, F>,
        suffixes: &[&str],
    ) -> Result<Vec<<F::File as LogFile>::Descriptor>, FileError> {
        let mut descriptors = Vec::new();
        for suffix in suffixes {
            match place.files.file(&segment_path(place.folder, self.base, suffix)).descriptor() {
                Ok(descriptor) => descriptors.push(descriptor),
                Err(error) if error.is_not_found() => {}
                Err(error) => return Err(error),
            }
        }
        Ok(descriptors)
    }

    fn write_indexes(&mut self, place: Place<'_, F>) -> Result<(), FileError> {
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
        indexes.offset.write_out(&indexes.offset_file)?;
        indexes.time.write_out(&indexes.time_file)
    }

    /// Closes the files if the segment was not used since the last call. Indexes with buffered entries stay loaded.
    pub(crate) fn rest(&mut self) {
        if self.used {
            self.used = false;
            return;
        }
        self.log = None;
        if self.indexes.as_ref().is_some_and(|indexes| !indexes.offset.has_waiting() && !indexes.time.has_waiting()) {
            self.indexes = None;
        }
    }

    /// Returns the paths of the `.log` file and of the offset, time and transaction indexes.
    pub(crate) fn paths(&self, folder: &Path) -> [PathBuf; 4] {
        [LOG, OFFSET_INDEX, TIME_INDEX, TRANSACTION_INDEX].map(|suffix| segment_path(folder, self.base, suffix))
    }

    fn note(&mut self, batch: &BatchFacts, index_interval_bytes: u32) {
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
        if indexes.bytes_since_entry > index_interval_bytes {
            indexes.offset.push(OffsetPosition { offset: batch.last_offset, position });
            indexes.time.push(largest);
            indexes.bytes_since_entry = 0;
        }
        indexes.bytes_since_entry = indexes.bytes_since_entry.saturating_add(batch.bytes);
        self.size += batch.bytes;
    }

    fn make_index_room(&mut self, place: Place<'_, F>) -> Result<(), FileError> {
        let indexes = self.load_indexes(place)?;
        if indexes.offset.is_crowded() || indexes.time.is_crowded() { self.write_indexes(place) } else { Ok(()) }
    }

    /// Loads the indexes, and rebuilds them if they are missing or their first or last entries are implausible.
    fn load_indexes(&mut self, place: Place<'_, F>) -> Result<&mut Indexes<F::File>, FileError> {
        self.used = true;
        if self.indexes.is_none() {
            let indexes = self.open_indexes(place)?;
            let is_sound = self.size == 0 || (!self.is_half_indexed && self.is_plausible(&indexes)?);
            self.indexes = Some(indexes);
            if !is_sound {
                self.rebuild_indexes(place)?;
            }
        }
        Ok(self.indexes.as_mut().expect("the indexes were just loaded"))
    }

    fn is_plausible(&self, indexes: &Indexes<F::File>) -> Result<bool, FileError> {
        if !indexes.offset_file_exists || !indexes.time_file_exists || indexes.has_torn_entry {
            return Ok(false);
        }
        let last = indexes.offset.last(&indexes.offset_file)?;
        let first_time = indexes.time.first(&indexes.time_file)?;
        // An index that Kafka had preallocated and did not trim ends with zeroes.
        let offsets_are = last.is_none_or(|last| last.offset > self.base && last.position < self.size);
        let times_are = first_time.is_none_or(|first| {
            indexes.time.last().is_some_and(|last| first.timestamp <= last.timestamp && first.offset <= last.offset)
        });
        Ok(offsets_are && times_are)
    }

    fn open_indexes(&self, place: Place<'_, F>) -> Result<Box<Indexes<F::File>>, FileError> {
        let offset_path = segment_path(place.folder, self.base, OFFSET_INDEX);
        let time_path = segment_path(place.folder, self.base, TIME_INDEX);
        let offset_facts = place.files.facts(&offset_path)?;
        let time_facts = place.files.facts(&time_path)?;
        let (offset_file, time_file) = (place.files.file(&offset_path), place.files.file(&time_path));
        let offset_length = offset_facts.map_or(0, |facts| facts.length);
        let time_length = time_facts.map_or(0, |facts| facts.length);
        Ok(Box::new(Indexes {
            offset: OffsetIndex::of_length(self.base, offset_length),
            offset_file,
            offset_file_exists: offset_facts.is_some(),
            time: TimeIndex::of_length(self.base, time_length, &time_file)?,
            time_file,
            time_file_exists: time_facts.is_some(),
            has_torn_entry: offset_length % 8 != 0 || time_length % 12 != 0,
            bytes_since_entry: 0,
        }))
    }
}

/// Why an append to a segment failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum AppendFault {
    /// The segment is unchanged.
    #[error(transparent)]
    Refused(#[from] FileError),
    /// A file ends with bytes of the failed append, which could not be removed.
    #[error(transparent)]
    Torn(FileError),
}
