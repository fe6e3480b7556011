//! Finds the records that could overwrite newer ones in a compacted target.
//!
//! A cluster that recovers from a disaster has originals that were never mirrored. Their copies would follow what producers
//! have written to the target since, and compaction keeps the last value of a key. The runs show that both clusters were
//! written without seeing each other, but not which was first. Producers choose timestamps, so only the user can tell.

use ottla_records::{BatchError, BatchView, Decompressor};
use ottla_vocabulary::{Offset, ProducerId, Timestamp};

use crate::batches::records;
use crate::kind::PartitionName;
use crate::progress::Cursor;
use crate::translation::Pages;

/// The first original of a fetch, on its way to the target.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Arrival {
    /// The first target offset that may have a newer record. Earlier ones precede the original in the source too, or precede
    /// a copy that was compared with them.
    pub rivals_from: Offset,
    /// The end of the records that came with the mirror's position. They count as copies unless they have later timestamps.
    inherited_end: Offset,
    timestamp: Timestamp,
    producer: ProducerId,
}

impl Arrival {
    /// Describes a batch of a source partition that is about to be copied.
    pub fn new(batch: &BatchView<'_>, cursor: &Cursor, opposite: &Pages, partition: &PartitionName) -> Arrival {
        let header = batch.header();
        let returned = opposite.mirrored_before(partition, cursor.ids.reversed(), header.base_offset);
        let compared = (0 < cursor.run.count).then(|| cursor.run.target_end());
        let rivals_from = returned.max(compared).unwrap_or(Offset::ZERO);
        let inherited_end = if Offset::ZERO < cursor.run.source { cursor.run.target } else { Offset::ZERO };
        Arrival { rivals_from, inherited_end, timestamp: header.max_timestamp, producer: cursor.producer }
    }

    /// Returns whether a committed batch of the target has a record of another writer that may be newer.
    ///
    /// # Errors
    /// If the batch is corrupt.
    pub fn has_rival(&self, batch: &BatchView<'_>, decompressor: &mut Decompressor) -> Result<bool, BatchError> {
        let header = batch.header();
        let is_inherited = header.next_offset() <= self.inherited_end && header.max_timestamp <= self.timestamp;
        if header.producer_id == self.producer || is_inherited {
            return Ok(false);
        }
        Ok(records(batch, decompressor)?.last().transpose()?.is_some_and(|last| self.rivals_from <= last.offset))
    }
}
