//! Decides which fetched batches a reader sees: never control batches, nor those of aborted transactions.

use std::collections::BTreeSet;

use ottla_vocabulary::{Offset, ProducerId};

use crate::batch::BatchError;
use crate::compression::Decompressor;
use crate::control::ControlRecordType;
use crate::view::BatchView;

/// Far more than a marker needs.
const CONTROL_BYTES_MAX: usize = 1024 * 1024;

/// The aborted transactions of one fetch.
#[derive(Debug)]
pub struct AbortedFilter {
    /// Aborted transactions that start after the batches read so far.
    to_come: Vec<(ProducerId, Offset)>,
    /// The producers whose current transaction is aborted.
    aborting: BTreeSet<ProducerId>,
}

impl AbortedFilter {
    /// Creates a filter from the producer and first offset of each aborted transaction, as a fetch response lists them.
    pub fn new(aborted: Vec<(ProducerId, Offset)>) -> AbortedFilter {
        AbortedFilter { to_come: aborted, aborting: BTreeSet::new() }
    }

    /// Verifies the next batch, and returns whether applications see its records.
    pub fn shows(&mut self, batch: &BatchView<'_>, decompressor: &mut Decompressor) -> Result<bool, BatchError> {
        batch.check_crc()?;
        let header = batch.header();
        let begun = self.to_come.extract_if(.., |(_, first)| *first <= header.last_offset());
        self.aborting.extend(begun.map(|(producer, _)| producer));
        if header.attributes.is_control() {
            let mut records = batch.records(decompressor, CONTROL_BYTES_MAX)?;
            let marker = records.next().transpose()?.and_then(|record| ControlRecordType::of(&record));
            if marker == Some(ControlRecordType::Abort) {
                self.aborting.remove(&header.producer_id);
            }
            return Ok(false);
        }
        Ok(!(header.attributes.is_transactional() && self.aborting.contains(&header.producer_id)))
    }
}
