//! The output of a pass: a segment and its indexes, written under names that end in `.cleaned`.

use std::io::IoSlice;
use std::sync::Arc;

use ottla_records::BatchView;
use ottla_vocabulary::{Offset, Timestamp};

use super::CompactionError;
use crate::files::{Descriptor, FileError, LogFile};
use crate::flush::WRITE_BACK_BYTES;
use crate::layout::{CLEANED, LOG, OFFSET_INDEX, TIME_INDEX, TRANSACTION_INDEX, staged_path};
use crate::offset_index::{OffsetIndex, OffsetPosition};
use crate::segment::Place;
use crate::time_index::{TimeIndex, TimestampOffset};
use crate::transaction_index::{self, AbortedTransaction};

/// A segment that is being written.
pub(super) struct Output {
    log: Arc<dyn LogFile>,
    /// Keeps the file open, so that removing it with the log locked does not wait for its blocks to be freed.
    _open: Arc<dyn Descriptor>,
    offset_index: (OffsetIndex, Arc<dyn LogFile>),
    time_index: (TimeIndex, Arc<dyn LogFile>),
    transaction_index: Arc<dyn LogFile>,
    /// The bytes of all batches, including those in the buffer.
    pub(super) size: u32,
    pub(super) has_aborted: bool,
    buffer: Vec<u8>,
    buffer_bytes: usize,
    synced_size: u32,
    largest: TimestampOffset,
    index_interval_bytes: u32,
    /// The position of the last batch with an index entry.
    indexed: u32,
}

impl Output {
    pub(super) fn create(place: Place<'_>, base: Offset, buffer_bytes: usize) -> Result<Output, FileError> {
        let create = |suffix| place.files.create(&staged_path(place.folder, base, suffix, CLEANED));
        let (log, offset_file, time_file) = (create(LOG)?, create(OFFSET_INDEX)?, create(TIME_INDEX)?);
        Ok(Output {
            _open: log.descriptor()?,
            log,
            offset_index: (OffsetIndex::of_length(base, 0), offset_file),
            time_index: (TimeIndex::of_length(base, 0, &*time_file)?, time_file),
            transaction_index: create(TRANSACTION_INDEX)?,
            size: 0,
            has_aborted: false,
            buffer: Vec::new(),
            buffer_bytes,
            synced_size: 0,
            largest: TimestampOffset { timestamp: Timestamp::NONE, offset: base },
            index_interval_bytes: place.index_interval_bytes,
            indexed: 0,
        })
    }

    pub(super) fn append(&mut self, batch: &[u8]) -> Result<(), CompactionError> {
        let header = *BatchView::parse_stored(batch).expect("only whole batches are appended").header();
        // Delete horizons and a weaker compression can make batches larger than they were.
        let Ok(size) = i32::try_from(self.size as usize + batch.len()) else {
            return Err(CompactionError::batch(header.base_offset, "the compacted segment would exceed 2 GiB"));
        };
        if self.buffer_bytes < self.buffer.len() + batch.len() {
            self.write_out()?;
        }
        let offset = header.last_offset();
        if self.largest.timestamp < header.max_timestamp {
            self.largest = TimestampOffset { timestamp: header.max_timestamp, offset };
        }
        if self.index_interval_bytes < self.size - self.indexed {
            self.offset_index.0.push(OffsetPosition { offset, position: self.size });
            self.time_index.0.push(self.largest);
            self.indexed = self.size;
        }
        self.buffer.extend_from_slice(batch);
        self.size = size as u32;
        Ok(())
    }

    /// Writes the remaining data and syncs all files.
    pub(super) fn seal(&mut self, aborted: &[AbortedTransaction]) -> Result<(), FileError> {
        self.write_out()?;
        self.time_index.0.push(self.largest);
        self.write_indexes()?;
        self.has_aborted = !aborted.is_empty();
        if self.has_aborted {
            transaction_index::append_all(&*self.transaction_index, 0, aborted)?;
            self.transaction_index.sync()?;
        }
        [&self.log, &self.offset_index.1, &self.time_index.1].into_iter().try_for_each(|file| file.sync())
    }

    fn write_out(&mut self) -> Result<(), FileError> {
        if self.buffer.is_empty() {
            return Ok(());
        }
        self.log.write_at(u64::from(self.size) - self.buffer.len() as u64, &[IoSlice::new(&self.buffer)])?;
        self.buffer.clear();
        if self.offset_index.0.entries.is_buffer_full() {
            self.write_indexes()?;
        }
        // A gigabyte of dirty pages would make the kernel throttle the producers of other partitions.
        if WRITE_BACK_BYTES <= u64::from(self.size - self.synced_size) {
            self.log.sync()?;
            self.synced_size = self.size;
        }
        Ok(())
    }

    fn write_indexes(&mut self) -> Result<(), FileError> {
        self.offset_index.0.entries.write_out(&*self.offset_index.1)?;
        self.time_index.0.entries.write_out(&*self.time_index.1)
    }
}
