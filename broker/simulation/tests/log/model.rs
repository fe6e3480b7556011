//! A minimal model of a log's required contents.

use ottla_records::BatchHeader;
use ottla_vocabulary::Offset;

/// A batch as stored in the log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ModelBatch {
    pub(crate) header: BatchHeader,
    pub(crate) bytes: Vec<u8>,
}

/// The required contents of a log.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Model {
    /// The current batches.
    pub(crate) batches: Vec<ModelBatch>,
    /// Other possible contents: the batches before a truncation that may not be durable, or with those of a failed
    /// append.
    pub(crate) alternatives: Vec<Vec<ModelBatch>>,
    /// Whether a sync failed, so that unflushed batches may be gone.
    pub(crate) sync_failed: bool,
    /// The latest log start offset.
    pub(crate) log_start: Offset,
    /// The lower bound of the log start offset after a crash.
    pub(crate) durable_start: Offset,
    /// The lower bound of the log end offset after a crash.
    pub(crate) flushed: Offset,
}

impl Model {
    pub(crate) fn log_end(&self) -> Offset {
        self.batches.last().map_or(self.log_start, |batch| batch.header.next_offset())
    }

    /// Returns the end of the last batch. A gap after it, left by a truncation, need not survive.
    fn batches_end(&self) -> Offset {
        self.batches.last().map_or(Offset::ZERO, |batch| batch.header.next_offset())
    }

    pub(crate) fn appended(&mut self, batch: ModelBatch) {
        self.batches.push(batch);
    }

    /// Records a failed append, whose batches may still appear after a restart.
    pub(crate) fn append_failed(&mut self, batches: Vec<ModelBatch>) {
        self.alternatives.push(self.batches.iter().cloned().chain(batches).collect());
    }

    /// Records the start of a truncation to this offset.
    pub(crate) fn truncating(&mut self, offset: Offset) {
        self.alternatives.push(self.batches.clone());
        self.batches.retain(|batch| batch.header.next_offset() <= offset);
        self.flushed = self.flushed.min(self.batches_end());
    }

    pub(crate) fn flushed_up_to(&mut self, offset: Offset) {
        self.flushed = self.flushed.max(offset.min(self.batches_end()));
    }

    /// Marks the whole log as durable.
    pub(crate) fn everything_is_flushed(&mut self) {
        self.flushed = self.batches_end();
    }

    /// Returns the possible histories. A restart must find a prefix of one of them.
    pub(crate) fn histories(&self) -> Vec<Vec<ModelBatch>> {
        let mut all = vec![self.batches.clone()];
        all.extend(self.alternatives.iter().rev().cloned());
        all
    }
}
