//! A group of adjacent segments that compaction turns into one.
//!
//! A group of a single segment is only read until its first batch changes. If none does, nothing is written.

use std::collections::VecDeque;
use std::ops::Range;

use ottla_records::HEADER_BYTES;
use ottla_vocabulary::Offset;

use super::filter::{Disposition, Filter};
use super::output::Output;
use super::source::Source;
use super::{CompactionError, CompactionProgress};
use crate::files::FileError;
use crate::log::Log;
use crate::transaction_index::AbortedTransaction;

/// Bounds the renames that a swap does under the log's lock. The next pass merges any segments left over.
const SEGMENTS_MAX: usize = 128;

/// The size of an entry of the time index, the larger of the two indexes.
const INDEX_ENTRY_BYTES: u64 = 12;

/// A group that is being filtered.
#[derive(Default)]
pub(super) struct Group {
    /// From the base offset of its first segment to that of the segment after it.
    pub(super) offsets: Range<Offset>,
    /// The base offsets of the segments that were not opened yet.
    pub(super) unread: VecDeque<Offset>,
    /// Whether the result differs from what is on disk.
    is_changed: bool,
    /// The batches before this position in the current segment were already found unchanged, before the output was
    /// created.
    unchanged_to: u32,
    /// The entries of the new transaction index.
    aborted: Vec<AbortedTransaction>,
    pub(super) output: Option<Output>,
    /// Whether all segments were filtered, and the output is on disk.
    pub(super) is_sealed: bool,
}

impl Log {
    /// Chooses the segments starting at `from` that fit into one segment even if nothing is removed. Returns `None` at
    /// `end`.
    pub(super) fn next_group(&self, from: Offset, end: Offset) -> Option<Group> {
        let first = self.segment_of(from.max(self.log_start));
        let start = self.segments[first].base();
        let settings = &self.settings;
        let entries_max = u64::from(settings.index_bytes_max) / INDEX_ENTRY_BYTES;
        let indexed_bytes_max = entries_max * u64::from(settings.index_interval_bytes).max(HEADER_BYTES as u64);
        let bytes_max = indexed_bytes_max.min(settings.segment_bytes.into());
        let (mut unread, mut bytes, mut reached) = (VecDeque::new(), 0, start);
        for pair in self.segments[first..].windows(2).take(SEGMENTS_MAX) {
            let (segment, next) = (&pair[0], pair[1].base());
            bytes += u64::from(segment.size());
            let fits = segment.size() == 0 || (bytes <= bytes_max && next.0 - start.0 <= i64::from(i32::MAX));
            if end <= segment.base() || !(fits || unread.is_empty()) {
                break;
            }
            unread.push_back(segment.base());
            reached = next;
        }
        let is_changed = 1 < unread.len();
        (!unread.is_empty()).then(|| Group { offsets: start..reached, is_changed, unread, ..Group::default() })
    }
}

impl Group {
    pub(super) fn needs_output(&self) -> bool {
        self.is_changed && self.output.is_none()
    }

    /// Filters the batches of a buffer. If a batch changes and there is no output yet, rewinds the source and returns,
    /// so that the log can create one.
    pub(super) fn take(
        &mut self,
        source: &mut Source,
        mut bytes: &[u8],
        filter: &mut Filter,
        progress: &mut CompactionProgress,
    ) -> Result<(), CompactionError> {
        while let Some(batch) = source.take(&mut bytes)? {
            progress.read_bytes += batch.bytes().len() as u64;
            let (aborted, place) = (source.aborted(batch.header()), filter.place);
            let is_decided = source.position <= self.unchanged_to;
            let disposition = if is_decided { Disposition::Keep } else { filter.decide(&batch, aborted.is_some())? };
            if disposition == Disposition::KeepIndexed {
                self.aborted.extend(aborted);
            }
            let kept = match (&disposition, &self.output) {
                (Disposition::Keep | Disposition::KeepIndexed, _) => batch.bytes(),
                (Disposition::Drop, Some(_)) => continue,
                (Disposition::Replace(replacement), Some(_)) => replacement,
                (Disposition::Drop | Disposition::Replace(_), None) => {
                    (self.is_changed, self.unchanged_to) = (true, source.position - batch.bytes().len() as u32);
                    filter.place = place;
                    source.rewind();
                    break;
                }
            };
            if let Some(output) = &mut self.output {
                output.append(kept)?;
                progress.written_bytes += kept.len() as u64;
            }
        }
        Ok(())
    }

    /// Completes and syncs the output, if there is one.
    pub(super) fn seal(&mut self) -> Result<(), FileError> {
        if let Some(output) = &mut self.output {
            output.seal(&self.aborted)?;
        }
        self.is_sealed = true;
        Ok(())
    }
}
