//! Reading by offset. A read returns a span: a range of whole batches in one segment's file, which the shell sends or
//! reads without the log's lock.
//!
//! The first batch of a span may start before the requested offset; clients skip the extra records. The span respects
//! the offset limit and, except for its first batch, the byte limit.

use std::ops::Range;
use std::sync::Arc;

use ottla_records::{BatchError, BatchHeader, RecordError};
use ottla_vocabulary::Offset;

use crate::files::{Descriptor, FileError, FileFault, FileOperation};
use crate::log::{Log, Reached};
use crate::transaction_index::{AbortedTransaction, Walk};
use crate::walk::{self, LOOKUP_BYTES, WalkError};

/// A byte range of a segment's file.
#[derive(Clone, Debug)]
pub struct Span {
    /// The open file. It stays readable when the segment is removed meanwhile.
    pub file: Arc<dyn Descriptor>,
    /// The base offset of the segment.
    pub(crate) segment: Offset,
    /// Where the first batch begins.
    pub position: u64,
    /// The length in bytes. It covers whole batches.
    pub length: u32,
    /// True if the byte limit or the end of the segment stopped the read before its upper bound.
    pub has_more: bool,
}

/// A position in one of a log's segments.
#[derive(Clone, Copy, Debug, Default)]
pub struct SegmentPosition {
    segment: Offset,
    position: u32,
}

impl SegmentPosition {
    /// Returns the distance from an earlier position, if that is in the same segment.
    pub fn bytes_since(self, earlier: SegmentPosition) -> Option<u32> {
        self.position.checked_sub(earlier.position).filter(|_| self.segment == earlier.segment)
    }
}

impl Span {
    /// Returns where the span begins.
    pub fn start(&self) -> SegmentPosition {
        SegmentPosition { segment: self.segment, position: self.position as u32 }
    }

    /// Creates a span of a file that belongs to no log.
    pub fn detached(file: Arc<dyn Descriptor>, position: u64, length: u32, has_more: bool) -> Span {
        Span { file, segment: Offset::NONE, position, length, has_more }
    }

    /// Reads the bytes into memory, for callers that cannot send from the file. Returns fewer bytes if the file was
    /// truncated in the meantime.
    ///
    /// # Errors
    /// On an I/O error.
    pub fn read(&self) -> Result<Vec<u8>, FileError> {
        let mut bytes = vec![0; self.length as usize];
        let read = self.file.read_at(self.position, &mut bytes)?;
        bytes.truncate(read);
        Ok(bytes)
    }
}

/// The limits of a read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReadLimits {
    /// Only batches that end before this offset are returned.
    pub upper_bound: Offset,
    /// The maximum number of bytes.
    pub bytes_max: u32,
    /// Whether to return the first batch even if it exceeds `bytes_max`. Otherwise a large batch would block its
    /// readers forever.
    pub at_least_one: bool,
}

/// Why a read failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ReadError {
    /// OFFSET_OUT_OF_RANGE.
    #[error("offset {offset} is outside of the log, which goes from {log_start} to {log_end}")]
    OutOfRange {
        /// The requested offset.
        offset: Offset,
        /// The lowest valid offset.
        log_start: Offset,
        /// The highest valid offset.
        log_end: Offset,
    },
    /// KAFKA_STORAGE_ERROR: an I/O error occurred.
    #[error(transparent)]
    Storage(#[from] FileError),
    /// INVALID_RECORD: a lookup by time found a compressed record that exceeds the topic's current limit.
    #[error("max.decompressed.message.bytes is {bytes_max}, and a record has {bytes} bytes")]
    RecordTooLarge {
        /// The record's size.
        bytes: i32,
        /// The limit.
        bytes_max: i32,
    },
    /// A lookup by time must be repeated after [`Scans::run_deferred`](crate::times::Scans::run_deferred).
    #[error("a batch takes too long to search while the log is locked")]
    Deferred,
    /// CORRUPT_MESSAGE: the file is corrupt, and the data must come from another replica.
    #[error("segment {base} of {folder} is corrupt {what}")]
    Corrupt {
        /// The partition's folder.
        folder: String,
        /// The base offset of the segment.
        base: Offset,
        /// The position and kind of the corruption.
        what: String,
    },
}

impl Log {
    /// Returns where the last batch ends.
    pub fn end_position(&self) -> SegmentPosition {
        let active = &self.segments[self.segments.len() - 1];
        SegmentPosition { segment: active.base(), position: active.size() }
    }

    /// Returns a span of batches starting at an offset, or `None` if there are none within the limits.
    ///
    /// # Errors
    /// If the offset is out of range or the segment is corrupt, or on an I/O error.
    pub fn read(&mut self, offset: Offset, limits: ReadLimits) -> Result<Option<Span>, ReadError> {
        self.check_in_range(offset)?;
        let upper_bound = limits.upper_bound.min(self.log_end);
        if offset >= upper_bound || (limits.bytes_max == 0 && !limits.at_least_one) {
            return Ok(None);
        }
        let Some((index, first, first_end)) = self.find_first(offset)? else { return Ok(None) };
        let bound = self.position_of_bound(index, upper_bound)?;
        if first >= bound {
            return Ok(None);
        }
        let limit = first.saturating_add(limits.bytes_max).min(bound);
        let readable = self.readable_to(index, first..first_end)?;
        let limit = readable.min(limit);
        let end = if first_end > limit {
            if !limits.at_least_one || first_end > bound {
                return Ok(None);
            }
            first_end
        } else if limit == bound {
            bound
        } else {
            match self.in_segment(index, |place, segment| segment.boundary(place, first, limit)) {
                // The header of the next batch is damaged too, so the reader gets the first batch alone.
                Err(ReadError::Storage(_)) if limit == readable => first_end,
                found => found?,
            }
        };
        let has_more = end < bound || self.segments.get(index + 1).is_some_and(|next| next.base() < upper_bound);
        let (place, segment) = self.segment(index);
        let file = segment.log(place).descriptor()?;
        let (base, size) = (segment.base(), segment.size());
        if end == size && index + 1 == self.segments.len() {
            self.note_reached(Reached { offset: self.log_end, base, position: size });
        }
        Ok(Some(Span { file, segment: base, position: first.into(), length: end - first, has_more }))
    }

    /// Passes the batch headers of a span that [`Log::read`] has just returned to `visit`, for as long as it returns true.
    ///
    /// # Errors
    /// If the segment is corrupt, or on an I/O error.
    pub fn visit_headers(&mut self, span: &Span, mut visit: impl FnMut(&BatchHeader) -> bool) -> Result<(), ReadError> {
        self.in_segment(self.segment_of(span.segment), |place, segment| {
            let end = span.position + u64::from(span.length);
            let mut walk = walk::Walk::new(segment.log(place), span.position, end, LOOKUP_BYTES);
            while walk.next()?.is_some_and(|batch| visit(&batch.header)) {}
            Ok(())
        })
    }

    /// Returns the aborted transactions that overlap `from..upper_bound`. A `read_committed` consumer uses them to skip
    /// aborted records.
    ///
    /// # Errors
    /// On an I/O error.
    pub fn aborted_transactions(
        &mut self,
        from: Offset,
        upper_bound: Offset,
    ) -> Result<Vec<AbortedTransaction>, ReadError> {
        let mut found = Vec::new();
        for index in self.segment_of(from)..self.segments.len() {
            let (place, segment) = self.segment(index);
            if segment.collect_aborted(place, from..upper_bound, &mut found)? == Walk::Stop {
                break;
            }
        }
        Ok(found)
    }

    /// Returns the aborted transactions that have records in a span which [`Log::read`] has just returned for `from`.
    /// For a reader that is far behind, these are far fewer than all those up to `upper_bound`.
    ///
    /// # Errors
    /// On an I/O error.
    pub fn aborted_transactions_in(
        &mut self,
        span: &Span,
        from: Offset,
        upper_bound: Offset,
    ) -> Result<Vec<AbortedTransaction>, ReadError> {
        let (index, end) = (self.segment_of(span.segment), span.position as u32 + span.length);
        let after = match self.in_segment(index, |place, segment| segment.batch_at(place, end)) {
            Ok(Some(next)) => next.header.base_offset,
            Ok(None) => self.segments.get(index + 1).map_or(self.log_end, |next| next.base()),
            // A corrupt batch after the span must not prevent reading the span.
            Err(_) => upper_bound,
        };
        self.aborted_transactions(from, after.min(upper_bound))
    }

    /// Returns the position up to which a segment is readable, starting with the batch in this byte range. A range that
    /// failed to read before fails immediately, and only for this log: an error in the middle of sending a response
    /// would fail the other partitions in it too.
    fn readable_to(&mut self, index: usize, batch: Range<u32>) -> Result<u32, FileError> {
        let (place, segment) = self.segment(index);
        let Some(unreadable) = segment.log(place).unreadable() else { return Ok(u32::MAX) };
        let (start, end) = (u64::from(batch.start), u64::from(batch.end));
        if unreadable.end <= start {
            Ok(u32::MAX)
        } else if unreadable.start < end {
            let fault = FileFault::Io("an earlier read of this range failed".to_owned());
            let [path, ..] = segment.paths(place.folder);
            Err(FileError::new(FileOperation::Read, &path, fault))
        } else {
            Ok(u32::try_from(unreadable.start).unwrap_or(u32::MAX))
        }
    }

    pub(crate) fn check_in_range(&self, offset: Offset) -> Result<(), ReadError> {
        let (log_start, log_end) = (self.log_start, self.log_end);
        if (log_start..=log_end).contains(&offset) {
            Ok(())
        } else {
            Err(ReadError::OutOfRange { offset, log_start, log_end })
        }
    }

    /// Finds the first batch that contains this or a later offset. Returns its segment index and its start and end
    /// positions.
    fn find_first(&mut self, offset: Offset) -> Result<Option<(usize, u32, u32)>, ReadError> {
        let reached = self.reached.iter().find(|reached| reached.offset == offset).copied();
        for index in self.segment_of(offset)..self.segments.len() {
            let hint = reached.filter(|reached| reached.base == self.segments[index].base());
            let found = self.in_segment(index, |place, segment| match hint {
                Some(hint) => segment.batch_at(place, hint.position),
                None => segment.find(place, offset),
            })?;
            if let Some(batch) = found {
                return Ok(Some((index, batch.position, batch.end() as u32)));
            }
            // Compaction may have removed the rest of this segment, so try the next one.
        }
        Ok(None)
    }

    /// Returns the position up to which a segment's batches are below `upper_bound`.
    fn position_of_bound(&mut self, index: usize, upper_bound: Offset) -> Result<u32, ReadError> {
        let next_base = self.segments.get(index + 1).map_or(self.log_end, |next| next.base());
        if upper_bound >= next_base {
            return Ok(self.segments[index].size());
        }
        let size = self.segments[index].size();
        let found = self.in_segment(index, |place, segment| segment.find(place, upper_bound))?;
        Ok(found.map_or(size, |batch| batch.position))
    }

    /// Runs an operation on a segment, and adds the segment's identity to any corruption error.
    pub(crate) fn in_segment<T>(
        &mut self,
        index: usize,
        act: impl FnOnce(crate::segment::Place<'_>, &mut crate::segment::Segment) -> Result<T, WalkError>,
    ) -> Result<T, ReadError> {
        if let Some(error) = &self.unreadable {
            return Err(error.clone().into());
        }
        let (place, segment) = self.segment(index);
        act(place, segment).map_err(|error| match error {
            WalkError::File(error) => ReadError::Storage(error),
            WalkError::Batch {
                error: BatchError::Record { error: RecordError::TooLarge { size, size_max }, .. },
                ..
            } => ReadError::RecordTooLarge { bytes: size, bytes_max: size_max },
            error @ (WalkError::Batch { .. } | WalkError::Misdirected { .. }) => ReadError::Corrupt {
                folder: self.folder.display().to_string(),
                base: self.segments[index].base(),
                what: error.to_string(),
            },
        })
    }

    pub(crate) fn note_reached(&mut self, reached: Reached) {
        if !self.reached.contains(&reached) {
            self.reached.rotate_right(1);
            self.reached[0] = reached;
        }
    }
}
