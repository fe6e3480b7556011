//! Importing: a leader appends a batch at the batch's own offsets.
//!
//! The result looks like a compacted log. In two cases an empty batch is written into the gap before the import:
//!
//! - A leader epoch must start where the previous one ends. Otherwise a follower whose extra records lie within the gap
//!   would not notice that its log diverges.
//! - A segment must start where the previous one ends, unless the gap is too large to be lost data ([`crate::recover`]).

use std::io::IoSlice;

use ottla_records::{BatchHeader, import};
use ottla_vocabulary::{LeaderEpoch, Now, Offset};

use crate::append::{AppendError, Appended, NewBatch};
use crate::log::Log;

impl Log {
    /// Appends a validated import to a log that has reached `follows`. A batch below the log end is a duplicate.
    pub(crate) fn import(
        &mut self,
        batch: NewBatch<'_>,
        follows: Offset,
        epoch: LeaderEpoch,
        now: Now,
    ) -> Result<Appended, AppendError> {
        let (base_offset, last_offset) = (batch.header.base_offset, batch.header.last_offset());
        if last_offset < self.log_end {
            let duplicate_of = Some(batch.header.max_timestamp);
            return Ok(Appended { base_offset, last_offset, duplicate_of, rolled: false });
        }
        if !(follows..=base_offset).contains(&self.log_end) {
            return Err(AppendError::ImportOutOfOrder { follows, base_offset, log_end: self.log_end });
        }
        let mut rolled = false;
        if self.log_end < base_offset && !self.epochs.continues(epoch, self.log_end) {
            rolled |= self.append_in_place(import::empty(self.log_end, 0), &[], epoch, now)?;
        }
        if self.is_leap(last_offset)
            && let Ok(delta @ 0..) = i32::try_from(base_offset.0 - self.log_end.0 - 1)
        {
            rolled |= self.append_in_place(import::empty(self.log_end, delta), &[], epoch, now)?;
        }
        rolled |= self.append_in_place(batch.header, batch.records, epoch, now)?;
        Ok(Appended { base_offset, last_offset, duplicate_of: None, rolled })
    }

    fn append_in_place(
        &mut self,
        header: BatchHeader,
        records: &[u8],
        epoch: LeaderEpoch,
        now: Now,
    ) -> Result<bool, AppendError> {
        let header = BatchHeader { partition_leader_epoch: epoch, ..header };
        let result =
            self.append_checked(&[(header, None)], &[IoSlice::new(&header.to_bytes()), IoSlice::new(records)], now);
        // The next batch might belong before the segment that was rolled for this one. Recovery removes that segment.
        if let Err(AppendError::Storage(error)) = &result
            && self.log_end < self.segments[self.segments.len() - 1].base()
        {
            self.fail(error);
        }
        result
    }
}
