//! One segment of a log: a file of batches and its indexes.
//!
//! A segment always knows its base offset and size. Everything else is loaded on demand, and open files are released
//! again ([`Segment::rest`]), so an unused segment costs a few hundred bytes and no descriptor. Methods that need the
//! disk take the segment's [`Place`]. The log decides which segment holds an offset, and when segments are rolled or
//! removed.

mod indexes;
mod lookup;
mod resume;

use std::io::IoSlice;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use ottla_records::BatchHeader;
use ottla_records::crc::crc32c_of_two;
use ottla_vocabulary::{Offset, Timestamp};

use self::indexes::Indexes;
use crate::files::{FileError, FileFault, Files, LogFile};
use crate::layout::{LOG, OFFSET_INDEX, TIME_INDEX, TRANSACTION_INDEX, segment_path};
use crate::settings::LogSettings;
use crate::tail::TailLink;
use crate::time_index::TimestampOffset;
use crate::transaction_index::{self, AbortedTransaction, Extent};

/// The files of a segment. The `.log` comes first: when recovery finds `.log.swap`, it removes every unsuffixed file in
/// that offset range.
pub(crate) const FILES: [&str; 4] = [LOG, OFFSET_INDEX, TIME_INDEX, TRANSACTION_INDEX];

/// The suffixes of a segment's indexes.
pub(crate) const INDEXES: [&str; 3] = [OFFSET_INDEX, TIME_INDEX, TRANSACTION_INDEX];

/// The location of a partition's files.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Place<'p> {
    pub(crate) files: &'p dyn Files,
    pub(crate) folder: &'p Path,
    pub(crate) index_interval_bytes: u32,
}

/// One segment.
#[derive(Debug, Default)]
pub(crate) struct Segment {
    base: Offset,
    size: u32,
    /// The creation time, or the file's modification time for a segment found on disk.
    touched: Timestamp,
    /// The time of the last append, or else `touched`.
    written: Timestamp,
    /// The maximum timestamp of the first batch, from which `segment.ms` counts. `None` until loaded.
    first_timestamp: Option<Timestamp>,
    /// The maximum timestamp and the last offset of its batch. `None` until loaded.
    largest: Option<TimestampOffset>,
    log: Option<Arc<dyn LogFile>>,
    indexes: Option<Box<Indexes>>,
    pub(crate) tail: TailLink,
    /// Bytes since the last batch that has an index entry. It must outlive `indexes`, or a partition that is idle
    /// between small appends would never get an entry.
    bytes_since_entry: u32,
    /// The extent of the transaction index. `None` until loaded.
    aborted: Option<Extent>,
    /// Whether it was used since [`Segment::rest`].
    used: bool,
    /// Whether a failed lookup has already rebuilt the indexes or found a corrupt batch. Repeating that cannot help.
    was_checked: bool,
    /// True if an index rebuild failed, so that the files cannot be trusted even if they look plausible.
    has_rebuild_failed: bool,
    /// The number of failed writes that were truncated away. Until the file is synced, a power failure can restore
    /// them.
    cuts: u32,
    /// How many of these truncations are synced.
    synced_cuts: u32,
    /// The position of the latest resume point; 0 if none is known.
    resume_position: u32,
}

/// The properties of a batch that the indexes need.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct BatchSummary {
    pub(crate) bytes: u32,
    pub(crate) last_offset: Offset,
    pub(crate) max_timestamp: Timestamp,
}

impl BatchSummary {
    pub(crate) fn of(header: &BatchHeader) -> BatchSummary {
        BatchSummary {
            bytes: header.batch_bytes() as u32,
            last_offset: header.last_offset(),
            max_timestamp: header.max_timestamp,
        }
    }
}

impl Segment {
    /// Creates an empty segment on disk. The index files are created when their first entries are written.
    pub(crate) fn create(place: Place<'_>, base: Offset, now: Timestamp) -> Result<Segment, FileError> {
        let log = place.files.create(&segment_path(place.folder, base, LOG))?;
        // Remove any indexes left by a segment of the same name that a truncation has just removed.
        for suffix in INDEXES {
            place.files.remove(&segment_path(place.folder, base, suffix))?;
        }
        Ok(Segment { log: Some(log), ..Segment::found(base, 0, now) })
    }

    /// Creates the state for a segment that exists on disk.
    pub(crate) fn found(base: Offset, size: u32, touched: Timestamp) -> Segment {
        Segment { base, size, touched, written: touched, used: true, ..Segment::default() }
    }

    pub(crate) fn base(&self) -> Offset {
        self.base
    }

    pub(crate) fn size(&self) -> u32 {
        self.size
    }

    /// Returns the `.log` file.
    pub(crate) fn log(&mut self, place: Place<'_>) -> Arc<dyn LogFile> {
        self.used = true;
        self.log.get_or_insert_with(|| place.files.file(&segment_path(place.folder, self.base, LOG))).clone()
    }

    /// Appends batches. If the write fails, truncates the file to its previous size. If that fails too, returns
    /// [`AppendFault::Torn`], and the segment must not be written again.
    pub(crate) fn append(
        &mut self,
        place: Place<'_>,
        slices: &[IoSlice<'_>],
        batches: &[BatchSummary],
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
        self.tail.on_written(size, slices, batches);
        for batch in batches {
            self.note(batch, place.index_interval_bytes);
        }
        Ok(())
    }

    /// Returns the time of the last append.
    pub(crate) fn written(&self) -> Timestamp {
        self.written
    }

    /// Records the time of an append.
    pub(crate) fn on_written(&mut self, now: Timestamp) {
        self.written = now;
    }

    /// Returns whether a new segment must be rolled before this batch.
    pub(crate) fn must_roll(
        &mut self,
        place: Place<'_>,
        batch: &BatchSummary,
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
        let too_old = waited > settings.segment_ms.saturating_sub(self.jitter_ms(place.folder, settings));
        let indexes = self.load_indexes(place)?;
        let full = indexes.offset.is_full(settings.index_bytes_max) || indexes.time.is_full(settings.index_bytes_max);
        Ok(too_large || too_old || full)
    }

    /// Returns how much earlier than `segment.ms` this segment rolls. A hash stands in for Kafka's random number.
    fn jitter_ms(&self, folder: &Path, settings: &LogSettings) -> i64 {
        let hash = || crc32c_of_two(folder.as_os_str().as_encoded_bytes(), &self.base.0.to_be_bytes());
        match settings.segment_jitter_ms.min(settings.segment_ms) {
            ..=0 => 0,
            bound => i64::from(hash()) % bound,
        }
    }

    /// Truncates the segment at a batch boundary. `offset` is the first offset that is removed.
    pub(crate) fn cut(
        &mut self,
        place: Place<'_>,
        position: u32,
        offset: Offset,
        now: Timestamp,
    ) -> Result<(), FileError> {
        self.load_indexes(place)?;
        self.cut_log(place, position)?;
        (self.size, self.resume_position) = (position, 0);
        if position == 0 {
            self.first_timestamp = None;
            self.touched = now;
        }
        self.aborted = None;
        let transactions = segment_path(place.folder, self.base, TRANSACTION_INDEX);
        let indexes = self.load_indexes(place)?;
        indexes.offset.truncate_to(offset, &*indexes.offset_file)?;
        indexes.time.truncate_to(offset, &*indexes.time_file)?;
        // Counting from zero can delay the next entry, which only lengthens a scan.
        self.bytes_since_entry = 0;
        if place.files.facts(&transactions)?.is_some() {
            transaction_index::truncate_to(&*place.files.file(&transactions), offset)?;
        }
        self.largest = Some(self.largest_by_scanning(place)?);
        Ok(())
    }

    /// Truncates the `.log` file and syncs it. If the recovery point is exactly here, recovery would not check data
    /// that a power failure restored after it.
    pub(crate) fn cut_log(&mut self, place: Place<'_>, position: u32) -> Result<(), FileError> {
        self.tail.close();
        let log = self.log(place);
        log.truncate(position.into())?;
        log.sync()
    }

    /// Adds a transaction that a marker in this segment aborted to the transaction index.
    pub(crate) fn note_aborted(&mut self, place: Place<'_>, aborted: &AbortedTransaction) -> Result<(), FileError> {
        let (file, length) = self.open_transaction_index(place)?;
        transaction_index::append_all(&*file, length, &[*aborted])
    }

    /// Returns the transaction index for writing, with its length. Creates it if needed.
    pub(crate) fn open_transaction_index(&mut self, place: Place<'_>) -> Result<(Arc<dyn LogFile>, u64), FileError> {
        self.aborted = None;
        let path = segment_path(place.folder, self.base, TRANSACTION_INDEX);
        Ok(match place.files.facts(&path)? {
            Some(metadata) => (place.files.file(&path), metadata.length),
            None => (place.files.create(&path)?, 0),
        })
    }

    /// Collects the transactions that were aborted by a marker in this segment and overlap these offsets.
    pub(crate) fn collect_aborted(
        &mut self,
        place: Place<'_>,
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
        extent.collect(&*place.files.file(&path()), offsets, found)
    }

    /// Assumes that the previous process truncated the file without syncing it.
    pub(crate) fn assume_unsynced_cut(&mut self) {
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

    /// Returns whether a power failure could restore a failed write.
    pub(crate) fn has_unsynced_cut(&self) -> bool {
        self.synced_cuts < self.cuts
    }

    /// Makes all truncations durable. Call it before recovery stops checking the end of this segment.
    pub(crate) fn sync_cut(&mut self, place: Place<'_>) -> Result<(), FileError> {
        if self.has_unsynced_cut() {
            self.log(place).sync()?;
            self.synced_cuts = self.cuts;
        }
        Ok(())
    }

    /// Closes the files if the segment was not used since the last call.
    pub(crate) fn rest(&mut self) {
        if !std::mem::take(&mut self.used) {
            self.release();
        }
    }

    /// Closes the files. Indexes that are not written yet stay loaded.
    pub(crate) fn release(&mut self) {
        self.log = None;
        self.tail.close();
        if self.indexes.as_ref().is_some_and(|indexes| self.size == 0 || indexes.are_written()) {
            self.indexes = None;
        }
    }

    /// Returns the paths of the `.log` file and of the offset, time and transaction indexes.
    pub(crate) fn paths(&self, folder: &Path) -> [PathBuf; 4] {
        FILES.map(|suffix| segment_path(folder, self.base, suffix))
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
