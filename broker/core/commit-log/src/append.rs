//! Appending: a leader appends one batch and assigns its offsets; a follower appends batches that already have offsets.
//!
//! A leader's batch arrives as a parsed header, which the caller has validated and patched, and the record bytes in the
//! request buffer. Both are written with one call, without copying. Appends are atomic: after a failed write the file
//! is truncated to its last good end, and if that fails too, the log is never written again. A full disk rejects
//! batches until space is freed.

use std::io::IoSlice;

use ottla_records::{BatchError, BatchHeader, BatchView, stored_batches};
use ottla_vocabulary::{LeaderEpoch, Now, Offset, Timestamp};

use crate::epoch_history::EpochHistory;
use crate::files::{FileError, FileFault};
use crate::log::Log;
use crate::producer_state::{Marker, Origin, ProducerRefusal, Verdict};
use crate::segment::{AppendFault, BatchSummary};
use crate::transaction_index::{self, AbortedTransaction};
use crate::walk::marker_of;

/// A batch to append as a leader.
#[derive(Clone, Copy, Debug)]
pub struct NewBatch<'a> {
    /// The header. The append sets the base offset and the leader epoch; all other fields, including the CRC, are
    /// final.
    pub header: BatchHeader,
    /// The bytes that follow the header.
    pub records: &'a [u8],
}

/// The offsets of an appended batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Appended {
    /// The offset of its first record.
    pub base_offset: Offset,
    /// The offset of its last record.
    pub last_offset: Offset,
    /// For a duplicate, the timestamp of the original batch. The offsets are then those of the original.
    pub duplicate_of: Option<Timestamp>,
    /// Whether the append rolled a new segment, so that the earlier segments can be flushed.
    pub rolled: bool,
}

/// Why an append failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AppendError {
    /// KAFKA_STORAGE_ERROR: an I/O error occurred, in this append or earlier.
    #[error(transparent)]
    Storage(#[from] FileError),
    /// The producer state rejects the batch.
    #[error(transparent)]
    Producer(#[from] ProducerRefusal),
    /// RECORD_LIST_TOO_LARGE: the batch is larger than a segment.
    #[error(
        "Message batch size is {bytes} bytes, which exceeds the maximum configured segment size of {segment_bytes}."
    )]
    LargerThanSegment {
        /// The size of the batch.
        bytes: u64,
        /// `segment.bytes`.
        segment_bytes: u32,
    },
    /// CORRUPT_MESSAGE: the leader sent an invalid batch. The batches before it were not appended either.
    #[error(transparent)]
    Batch(#[from] BatchError),
    /// The leader sent offsets that are already in this log, or that do not increase.
    #[error("Unexpected offset in append: {base_offset} is less than the next offset {expected}")]
    UnexpectedOffset {
        /// The batch's first offset.
        base_offset: Offset,
        /// The lowest acceptable offset.
        expected: Offset,
    },
    /// OUT_OF_ORDER_SEQUENCE_NUMBER: the batch before an import is missing, or the log ends inside the import.
    #[error("The import needs a log that ends between {follows} and {base_offset}. Continue from its end, {log_end}.")]
    ImportOutOfOrder {
        /// The offset that the log must have reached.
        follows: Offset,
        /// The batch's first offset.
        base_offset: Offset,
        /// The log end offset.
        log_end: Offset,
    },
}

impl Log {
    /// Appends a batch as the leader of `epoch`.
    ///
    /// # Errors
    /// If the producer state rejects the batch, or on an I/O error. The log is then unchanged.
    pub fn append(
        &mut self,
        batch: NewBatch<'_>,
        epoch: LeaderEpoch,
        origin: Origin,
        now: Now,
    ) -> Result<Appended, AppendError> {
        self.check_writable()?;
        self.abandon_copy(epoch, matches!(origin, Origin::Import { .. }))?;
        let mut header = batch.header;
        header.base_offset = self.log_end;
        header.partition_leader_epoch = epoch;
        let bytes = header.to_bytes();
        let (length, segment_bytes) = ((bytes.len() + batch.records.len()) as u64, self.settings.segment_bytes);
        if u64::from(segment_bytes.min(i32::MAX as u32)) < length {
            return Err(AppendError::LargerThanSegment { bytes: length, segment_bytes });
        }
        if let Origin::Import { follows } = origin {
            return self.import(batch, follows, epoch, now);
        }
        let marker = if header.attributes.is_control() { marker_in(&bytes, batch.records) } else { None };
        if let Verdict::Duplicate(known) = self.producers.decide(&header, marker, origin)? {
            return Ok(Appended {
                base_offset: known.first_offset(),
                last_offset: known.last_offset,
                duplicate_of: Some(known.timestamp),
                rolled: false,
            });
        }
        let rolled =
            self.append_checked(&[(header, marker)], &[IoSlice::new(&bytes), IoSlice::new(batch.records)], now)?;
        Ok(Appended { base_offset: header.base_offset, last_offset: header.last_offset(), duplicate_of: None, rolled })
    }

    /// Returns the offset at which an empty log must restart to accept these batches, if that is before its end. A
    /// leader whose log start is in the middle of a batch still sends the whole batch.
    pub fn start_for(&self, bytes: &[u8]) -> Option<Offset> {
        let first = stored_batches(bytes).next()?.ok()?;
        let (base, next) = (first.header().base_offset, first.header().next_offset());
        (self.log_start == self.log_end && (Offset::ZERO..self.log_end).contains(&base) && self.log_end < next)
            .then_some(base)
    }

    /// Appends whole batches from the leader, keeping their offsets and epochs. Ignores a partial batch at the end,
    /// because a leader may cut its response at a size limit. Returns whether a new segment was rolled.
    ///
    /// # Errors
    /// If a batch is corrupt or has an unexpected offset; nothing is appended then. After an I/O error, some batches
    /// may have been appended.
    pub fn append_replicated(&mut self, bytes: &[u8], now: Now) -> Result<bool, AppendError> {
        self.check_writable()?;
        let mut found = Vec::new();
        let mut expected = self.log_end;
        for batch in stored_batches(bytes) {
            let batch = match batch {
                Ok(batch) => batch,
                Err(BatchError::Partial { .. }) => break,
                Err(error) => return Err(error.into()),
            };
            batch.check_crc()?;
            let header = batch.header();
            if header.base_offset < expected || header.last_offset_delta < 0 || header.next_offset().0 == i64::MAX {
                return Err(AppendError::UnexpectedOffset { base_offset: header.base_offset, expected });
            }
            expected = header.next_offset();
            found.push((*header, marker_of(&batch)));
        }
        // The leader's segments may be larger. A batch that is larger than a segment gets one of its own.
        let (mut rolled, mut rest, mut bytes) = (false, found.as_slice(), bytes);
        while !rest.is_empty() {
            let mut length = 0;
            let fits = |(header, _): &&(BatchHeader, Option<Marker>)| {
                length += header.batch_bytes();
                length <= self.settings.segment_bytes as usize && !self.is_leap(header.last_offset())
            };
            let (group, later) = rest.split_at(rest.iter().take_while(fits).count().max(1));
            let (now_bytes, later_bytes) = bytes.split_at(group.iter().map(|(header, _)| header.batch_bytes()).sum());
            rolled |= self.append_checked(group, &[IoSlice::new(now_bytes)], now)?;
            (rest, bytes) = (later, later_bytes);
        }
        Ok(rolled)
    }

    /// Appends validated batches, all to the same segment. Returns whether a new segment was rolled.
    pub(crate) fn append_checked(
        &mut self,
        found: &[(BatchHeader, Option<Marker>)],
        slices: &[IoSlice<'_>],
        now: Now,
    ) -> Result<bool, AppendError> {
        self.is_as_closed = false;
        let summaries: Vec<BatchSummary> = found.iter().map(|(header, _)| BatchSummary::of(header)).collect();
        let bytes: u64 = slices.iter().map(|slice| slice.len() as u64).sum();
        let (first, last) = (&found[0].0, &found[found.len() - 1].0);
        let whole = BatchSummary {
            bytes: bytes as u32,
            last_offset: last.last_offset(),
            max_timestamp: summaries.iter().map(|batch| batch.max_timestamp).max().unwrap_or(Timestamp::NONE),
        };
        let rolled = self.roll_before(&whole, first.base_offset, now).map_err(|error| self.noted(error))?;
        let former_epochs = self.assign_epochs(found);
        let aborted = self.producers.aborted_by(found);
        if let Err(fault) = self.write_batches(slices, &summaries, &aborted) {
            // Otherwise, when the leader resends records of an earlier epoch, that epoch would appear to start there.
            if let Some(former) = former_epochs {
                self.epochs = former;
            }
            return Err(AppendError::Storage(match fault {
                AppendFault::Refused(error) => self.noted(error),
                AppendFault::Torn(error) => {
                    self.fail(&error);
                    error
                }
            }));
        }
        self.active().1.on_written(now.wall);
        self.log_end = last.next_offset();
        self.unflushed_bytes += bytes;
        for (header, marker) in found {
            self.producers.replay(header, *marker);
            self.producers.on_arrived(header.producer_id, now.wall);
        }
        self.check();
        Ok(rolled)
    }

    /// Writes batches and the index entries of the transactions that they abort: both or neither. The entries are
    /// written first, because they are easier to undo. After a crash in between, recovery rebuilds the index.
    fn write_batches(
        &mut self,
        slices: &[IoSlice<'_>],
        summaries: &[BatchSummary],
        aborted: &[AbortedTransaction],
    ) -> Result<(), AppendFault> {
        let (place, active) = self.active();
        if aborted.is_empty() {
            return active.append(place, slices, summaries);
        }
        let (index, length) = active.open_transaction_index(place)?;
        let written = match transaction_index::append_all(&*index, length, aborted) {
            Ok(()) => active.append(place, slices, summaries),
            // The file could not be opened, so there is nothing to truncate.
            Err(error) if error.fault == FileFault::Descriptors => return Err(error.into()),
            Err(error) => Err(error.into()),
        };
        match written {
            Err(AppendFault::Refused(error)) if index.truncate(length).is_err() => Err(AppendFault::Torn(error)),
            written => written,
        }
    }

    /// Records the epochs that start with these batches, and returns the previous history if it changed. The file can
    /// wait for the next flush, because recovery finds the epochs of unflushed batches in their headers.
    fn assign_epochs(&mut self, found: &[(BatchHeader, Option<Marker>)]) -> Option<EpochHistory> {
        let mut former = None;
        for (header, _) in found {
            let (epoch, start) = (header.partition_leader_epoch, header.base_offset);
            if LeaderEpoch(0) <= epoch && !self.epochs.continues(epoch, start) {
                former.get_or_insert_with(|| self.epochs.clone());
                self.epochs.assign(epoch, start);
            }
        }
        self.are_epochs_unwritten |= former.is_some();
        former
    }
}

/// Parses the marker of a control batch whose header and records are in separate buffers. Such a batch is small enough
/// to copy.
fn marker_in(header: &[u8], records: &[u8]) -> Option<Marker> {
    let whole = [header, records].concat();
    BatchView::parse(&whole).ok().and_then(|batch| marker_of(&batch))
}
