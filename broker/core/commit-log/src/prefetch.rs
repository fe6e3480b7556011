//! Loads the pages that a read of old records needs, without the log's lock. [`Log::read`] then finds them cached, so
//! appends do not wait for the disk behind a lagging reader.
//!
//! A prefetch decides nothing. The log may change meanwhile, and the read itself reports any error.

use std::ops::Range;
use std::path::Path;
use std::sync::Arc;

use ottla_vocabulary::Offset;

use crate::entry_file::Source;
use crate::files::{Descriptor, FileError, FileFault, FileOperation, LogFile};
use crate::layout::{OFFSET_INDEX, TIME_INDEX, segment_path};
use crate::log::Log;
use crate::offset_index::OffsetIndex;
use crate::time_index::TimeIndex;
use crate::walk::{LOOKUP_BYTES, SCAN_BYTES};

/// The most records that are loaded ahead of a read. The rest of a longer span is loaded while it is sent.
const LOADED_BYTES_MAX: u64 = 4 << 20;

/// The files that one read will use.
#[derive(Debug)]
pub struct Prefetch {
    log: Arc<dyn LogFile>,
    base: Offset,
    size: u32,
    index: Index,
    offset: Offset,
    bytes_max: u32,
}

#[derive(Debug)]
enum Index {
    Loaded(OffsetIndex, Arc<dyn LogFile>),
    /// The read will load both indexes, and check their ends.
    Stored {
        offsets: Arc<dyn LogFile>,
        times: Arc<dyn LogFile>,
    },
}

impl Log {
    /// Returns whether the records from an offset on are so recent that they count as cached.
    pub fn is_near_end(&self, offset: Offset) -> bool {
        let is_fresh = self.recovery_point <= offset || self.reached.iter().any(|reached| reached.offset == offset);
        is_fresh && self.segments.last().is_some_and(|active| active.base() <= offset)
    }

    /// Prepares the prefetch for a read, without any I/O. Returns `None` for a read near the end of the log.
    pub fn prefetch(&mut self, offset: Offset, bytes_max: u32) -> Option<Prefetch> {
        if offset < self.log_start || self.is_near_end(offset) {
            return None;
        }
        let index = self.segment_of(offset);
        let (place, segment) = self.segment(index);
        let (base, size, log) = (segment.base(), segment.size(), segment.log(place));
        let file = |suffix| place.files.file(&segment_path(place.folder, base, suffix));
        let index = match segment.loaded_offset_index() {
            Some((index, file)) => Index::Loaded(index, file),
            None => Index::Stored { offsets: file(OFFSET_INDEX), times: file(TIME_INDEX) },
        };
        Some(Prefetch { log, base, size, index, offset, bytes_max })
    }
}

impl Prefetch {
    /// Returns whether the index entries and the batch headers at both ends of the read are in the page cache.
    pub fn is_cached(&self) -> bool {
        self.locate(Cached).is_ok()
    }

    /// Loads the index entries and the records. Blocks on the disk.
    pub fn load(&self) {
        if let Index::Stored { times, .. } = &self.index {
            let _loaded = times
                .length()
                .and_then(|length| TimeIndex::of_length(self.base, length, times.as_ref())?.first(times.as_ref()));
        }
        if let (Ok(range), Ok(file)) = (self.locate(|file| file), self.log.descriptor()) {
            let _loaded = load(&*file, range.start..range.end.min(range.start + LOADED_BYTES_MAX));
        }
    }

    /// Makes the lookups of the read through `source`, and returns a range that contains its span.
    fn locate<'f, S: Source>(&'f self, source: impl Fn(&'f dyn LogFile) -> S) -> Result<Range<u64>, FileError> {
        let (index, file) = match &self.index {
            Index::Loaded(index, file) => (index, source(file.as_ref())),
            Index::Stored { offsets, .. } => {
                (&OffsetIndex::of_length(self.base, offsets.length()?), source(offsets.as_ref()))
            }
        };
        let [before, after] = index.around(self.offset, file)?;
        let end = after.unwrap_or(self.size).saturating_add(self.bytes_max).min(self.size);
        let last = index.at_or_before_position(end, file)?.map(|entry| entry.position);
        let (start, log) = (before.unwrap_or(0), source(&*self.log));
        for position in [Some(start), after, last].into_iter().flatten().filter(|position| *position < self.size) {
            log.fill(position.into(), &mut [0])?;
        }
        Ok(start.into()..u64::from(end) + LOOKUP_BYTES as u64)
    }
}

/// Loads a range of a file into the page cache. Blocks on the disk.
///
/// # Errors
/// On an I/O error.
pub fn load(file: &dyn Descriptor, range: Range<u64>) -> Result<(), FileError> {
    let left = |position: u64| range.end.saturating_sub(position).min(SCAN_BYTES as u64) as usize;
    let mut buffer = vec![0; left(range.start)];
    range
        .clone()
        .step_by(SCAN_BYTES)
        .try_for_each(|position| file.read_at(position, &mut buffer[..left(position)]).map(drop))
}

/// A file whose reads fail instead of waiting for the disk.
#[derive(Clone, Copy)]
struct Cached<'f>(&'f dyn LogFile);

impl Source for Cached<'_> {
    fn fill(&self, position: u64, buffer: &mut [u8]) -> Result<(), FileError> {
        let is_cached = self.0.descriptor()?.read_cached(position, buffer)? == Some(buffer.len());
        let missed = || FileError::new(FileOperation::Read, Path::new(""), FileFault::Io("not cached".to_owned()));
        is_cached.then_some(()).ok_or_else(missed)
    }
}
