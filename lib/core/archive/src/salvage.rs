//! Turns the stored batches of a deleted partition into imports, without markers, aborted batches and open transactions.

use ottla_records::{AbortedFilter, BatchError, Decompressor, batches};
use ottla_vocabulary::{Offset, ProducerId};
use ottla_wire::DescribeLogDirsResponse;

use crate::cut::{CutError, Markers};
use crate::trash::Replica;

/// The progress of restoring one partition from the trash.
#[derive(Debug)]
pub struct Salvage<'a> {
    replica: &'a Replica,
    /// The offset after the last batch that was read.
    read: Offset,
    /// The offset after the last import.
    written: Offset,
}

/// Why a copy in the trash cannot be restored.
#[derive(Debug, thiserror::Error)]
pub enum SalvageError {
    /// A batch is damaged.
    #[error(transparent)]
    Batch(#[from] CutError),
    /// The response has bytes, but no whole batch from this offset on.
    #[error("the copy has no whole batch at offset {0}")]
    Stalled(i64),
}

impl<'a> Salvage<'a> {
    /// Starts or continues to fill a partition that has reached `end`.
    pub fn new(replica: &'a Replica, end: Offset) -> Salvage<'a> {
        Salvage { replica, read: end.max(Offset(replica.start)), written: end }
    }

    /// Returns the offset to read next, unless the copy has been read to its end.
    pub fn position(&self) -> Option<Offset> {
        (self.read.0 < self.replica.end).then_some(self.read)
    }

    /// Returns the imports for the response to a read at [`Salvage::position`].
    pub fn on_response(&mut self, response: &DescribeLogDirsResponse<'_>) -> Result<Vec<Vec<u8>>, SalvageError> {
        let aborted = response.trash_aborted.iter().map(|one| (ProducerId(one.producer_id), Offset(one.first_offset)));
        let mut filter = AbortedFilter::new(aborted.chain(self.replica.open_transactions.iter().copied()).collect());
        // The whole log is settled, so the cut needs no point in time.
        let transactions = Markers::new(0).decide();
        let mut cut = transactions.cut(0, &self.replica.log());
        cut.resume(self.written);
        let mut decompressor = Decompressor::new();
        let mut imports = Vec::new();
        // Compaction may have removed the last batches.
        let mut read = if response.trash_records.is_empty() { Offset(self.replica.end) } else { self.read };
        for batch in batches(&response.trash_records) {
            let batch = match batch {
                // The next read begins with a batch that was cut off.
                Err(BatchError::Partial { .. }) => break,
                batch => batch.map_err(CutError::Read)?,
            };
            if filter.shows(&batch, &mut decompressor).map_err(CutError::Read)? && 0 < batch.header().records_count {
                imports.extend(cut.on_batch(&batch)?);
            }
            read = batch.header().next_offset();
        }
        if read <= self.read {
            return Err(SalvageError::Stalled(self.read.0));
        }
        self.read = read;
        self.written = cut.written();
        Ok(imports)
    }

    /// Returns the import that moves the partition's end past trailing gaps, which groups may have passed.
    pub fn finish(self) -> Option<Vec<u8>> {
        let end = Offset(self.replica.end);
        (self.written < end).then(|| ottla_records::import::encode_end(end, self.written))
    }
}
