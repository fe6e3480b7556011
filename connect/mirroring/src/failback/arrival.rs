//! Finds the records that would overwrite newer ones in a compacted target.
//!
//! A cluster that recovers from a disaster has originals that were never mirrored. Their copies would follow what producers
//! have written to the target since, and compaction keeps the last value of a key. Timestamps decide only between records
//! whose order the runs leave open, so clocks play no part in a planned switch.

use ottla_records::BatchView;
use ottla_vocabulary::{Offset, ProducerId, Timestamp};

use crate::kind::PartitionName;
use crate::progress::Cursor;
use crate::translation::Pages;

/// The first original of a fetch, on its way to the target.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Arrival {
    /// The first target offset that may have a newer record. Earlier ones precede the original in the source too, or precede
    /// a copy that was compared with them.
    pub rivals_from: Offset,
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
        Arrival { rivals_from, timestamp: header.max_timestamp, producer: cursor.producer }
    }

    /// Returns whether a batch of the target, from `rivals_from` on, has a newer record of another writer.
    pub fn is_older_than(&self, batch: &BatchView<'_>) -> bool {
        let header = batch.header();
        header.producer_id != self.producer && 0 < header.records_count && self.timestamp < header.max_timestamp
    }
}
