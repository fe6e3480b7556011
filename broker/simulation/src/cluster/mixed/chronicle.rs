//! Every batch that a partition has committed, checked against what its producers sent and were told:
//!
//! - A batch is committed as it was sent, at most once, and at the offset that was acknowledged.
//! - A transaction commits only on request, and does so if that request was acknowledged.
//! - A producer that follows the protocol is not refused for its sequence numbers.
//!
//! The log decides only what no response has: the fate of a batch or a transaction whose producer gave up.

use std::collections::{BTreeMap, BTreeSet};

use ottla_agreement::{History, View};
use ottla_records::{BatchHeader, BatchView, ControlRecordType, Decompressor};
use ottla_vocabulary::{Offset, ProducerId, Timestamp};

use super::{Feature, PRODUCER_EXPIRATION_MS};
use crate::broken;
use crate::model::Kept;

/// The producer id, epoch and first sequence number of a batch.
pub(super) type BatchId = (i64, i16, i32);

/// A committed batch.
#[derive(Clone, Debug)]
pub(super) struct Entry {
    pub(super) header: BatchHeader,
    /// The size of the log up to and including it.
    pub(super) bytes_through: u64,
}

/// What a producer knows about the commit of its transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Commit {
    Requested,
    Acknowledged,
}

/// A batch that a producer has sent.
#[derive(Clone, Debug, Default)]
struct Sent {
    crc: u32,
    wall_ms: i64,
    acknowledged: Option<Offset>,
    commit: Option<Commit>,
    /// Where the log has it.
    offsets: Vec<Offset>,
    /// The result of the transaction once its marker is known: true for a commit.
    outcome: Option<bool>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Chronicle {
    pub(super) entries: Vec<Entry>,
    pub(super) model: History,
    /// The highest log start of any replica.
    pub(super) start: Offset,
    /// The latest time that any node's clock has shown.
    pub(super) wall_ms: i64,
    /// The features that have taken effect.
    pub(super) features: BTreeSet<Feature>,
    sent: BTreeMap<BatchId, Sent>,
    /// The batches that wait for a marker.
    open: Vec<BatchId>,
}

pub(super) fn id_of(header: &BatchHeader) -> BatchId {
    (header.producer_id.0, header.producer_epoch.0, header.base_sequence.0)
}

pub(super) fn is_commit(marker: &BatchView<'_>) -> bool {
    let mut decompressor = Decompressor::new();
    let mut records = marker.records(&mut decompressor, 1 << 20).into_iter().flatten().flatten();
    records.any(|record| ControlRecordType::of(&record) == Some(ControlRecordType::Commit))
}

impl Chronicle {
    pub(super) fn end(&self) -> Offset {
        self.entries.last().map_or(Offset::ZERO, |last| last.header.next_offset())
    }

    pub(super) fn bytes(&self) -> u64 {
        self.entries.last().map_or(0, |last| last.bytes_through)
    }

    pub(super) fn on_sent(&mut self, header: &BatchHeader, wall: Timestamp) {
        let id = id_of(header);
        self.sent.entry(id).or_insert(Sent { crc: header.crc, wall_ms: wall.0, ..Sent::default() });
        if 1 < self.sent.range(id..(id.0, id.1, i32::MAX)).filter(|(_, sent)| !sent.offsets.is_empty()).count() {
            self.features.insert(Feature::PipelinedRetry);
        }
    }

    pub(super) fn on_acknowledged(&mut self, id: BatchId, offset: Offset) {
        self.sent.entry(id).or_default().acknowledged = Some(offset);
    }

    pub(super) fn on_commit(&mut self, transaction: &[BatchId], commit: Commit) {
        transaction.iter().for_each(|id| self.sent.entry(*id).or_default().commit = Some(commit));
    }

    /// Checks OUT_OF_ORDER_SEQUENCE_NUMBER for a producer's oldest unacknowledged batch. A leader that does not know
    /// the producer accepts any sequence number, so a later batch can overtake this one. There is no other valid cause.
    pub(super) fn on_out_of_order(&self, id: BatchId) -> Kept {
        let known = self.sent.range((id.0, id.1, 0)..=id).rfind(|(_, sent)| !sent.offsets.is_empty());
        if let Some((known, sent)) = known.filter(|(_, sent)| !self.may_forget(sent)) {
            broken!("batch {id:?} is refused as out of order, although {known:?} is committed at {:?}", sent.offsets);
        }
        Ok(())
    }

    /// Adds the next committed batch.
    pub(super) fn on_committed(&mut self, batch: &BatchView<'_>) -> Kept {
        let header = *batch.header();
        let offset = header.base_offset;
        let id = id_of(&header);
        self.entries.push(Entry { header, bytes_through: self.bytes() + batch.bytes().len() as u64 });
        if header.attributes.is_control() {
            return self.on_marker(batch);
        }
        let Some(sent) = self.sent.get(&id).filter(|sent| sent.crc == header.crc) else {
            broken!("nobody sent the committed batch {header:?}");
        };
        if !sent.offsets.is_empty() && !self.may_forget(sent) {
            broken!("batch {id:?} is committed at {:?}, and again at {offset}", sent.offsets);
        }
        self.sent.entry(id).or_default().offsets.push(offset);
        let transaction = header.attributes.is_transactional().then_some(header.producer_id);
        self.open.extend(transaction.map(|_| id));
        let mut view = View::new(offset..header.next_offset());
        view.on_fetched(batch.bytes(), Vec::new()).expect("the batch is as its producer built it");
        for (offset, record) in view.records {
            let key = record.key.as_deref().map(String::from_utf8_lossy);
            tracing::info!(offset = offset.0, ?id, ?key, is_tombstone = record.value.is_none(), "committed");
            self.model.on_written(offset, record, transaction);
        }
        Ok(())
    }

    /// Checks the acknowledgements, once no transaction is open.
    pub(super) fn audit(&self) -> Kept {
        for (id, sent) in &self.sent {
            if sent.acknowledged.is_some_and(|offset| !sent.offsets.contains(&offset))
                || (sent.commit == Some(Commit::Acknowledged) && sent.outcome != Some(true))
            {
                broken!("the log contradicts what the producer of batch {id:?} was told: {sent:?}");
            }
        }
        Ok(())
    }

    /// Drops the transactions that a deletion has left open. Their producers may have been told of a commit, so a
    /// restore from `start` must have `reported` their first offsets as losses.
    pub(super) fn abandon_transactions(&mut self, start: Offset, reported: &[Offset]) -> Kept {
        let is_unreported = |offset: &Offset| start <= *offset && reported.iter().all(|first| offset < first);
        for id in std::mem::take(&mut self.open) {
            let sent = self.sent.entry(id).or_default();
            if sent.offsets.last().is_some_and(is_unreported) {
                broken!("the open transaction of batch {id:?} is not among {reported:?}: {sent:?}");
            }
            sent.commit = None;
            self.model.on_ended(ProducerId(id.0), false);
        }
        Ok(())
    }

    pub(super) fn has_open_transaction(&self) -> bool {
        !self.open.is_empty()
    }

    /// Returns whether any of these checksums is that of a batch of this partition.
    pub(super) fn has_any(&self, crcs: &BTreeSet<u32>) -> bool {
        self.sent.values().any(|sent| crcs.contains(&sent.crc))
    }

    fn on_marker(&mut self, batch: &BatchView<'_>) -> Kept {
        let header = batch.header();
        let commits = is_commit(batch);
        tracing::info!(offset = header.base_offset.0, id = ?id_of(header), commits, "committed");
        for id in self.open.extract_if(.., |id| id.0 == header.producer_id.0) {
            let sent = self.sent.entry(id).or_default();
            if commits && sent.commit.is_none() {
                broken!(
                    "the marker at {} commits batch {id:?}, which its producer did not request",
                    header.base_offset
                );
            }
            sent.outcome.get_or_insert(commits);
            self.features.insert(Feature::Transactions);
        }
        self.model.on_ended(header.producer_id, commits);
        Ok(())
    }

    /// Returns whether a leader may not know a batch, because its producer has expired or the batch was deleted (KIP-360).
    fn may_forget(&self, sent: &Sent) -> bool {
        sent.wall_ms + PRODUCER_EXPIRATION_MS <= self.wall_ms || sent.offsets.iter().all(|offset| *offset < self.start)
    }
}
