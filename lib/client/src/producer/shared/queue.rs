//! The waiting records of one partition of a shared producer, and what each response does to them.
//!
//! Brokers track a producer's epoch for each partition. After a failure that leaves the next sequence number unknown,
//! only that partition starts again at 0 with a higher epoch (KIP-360).

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use ottla_records::BatchOptions;
use ottla_vocabulary::{Offset, ProducerEpoch, ProducerId, Sequence};
use ottla_wire::ErrorCode;
use tokio::time::Instant;

use super::Pending;
use crate::error::ClientError;
use crate::leaders::State;
use crate::producer::request::{Batch, Culprits};
use crate::producer::{ProducerSettings, Written};

/// How long records wait for a topic that was deleted. A broker that has just started may also not know it yet.
const ABSENCE_MAX: Duration = Duration::from_secs(10);

/// The producer id, epoch and sequence number of a partition's next batch.
#[derive(Clone, Copy, Debug)]
pub(super) struct Numbering {
    pub(super) id: ProducerId,
    pub(super) epoch: ProducerEpoch,
    pub(super) next: Sequence,
}

/// The records of one partition, oldest first.
pub(super) struct Queue {
    pub(super) records: VecDeque<Pending>,
    pub(super) state: State,
    /// `None` until the partition has a producer id, and after its epochs have run out.
    pub(super) numbering: Option<Numbering>,
    /// Whether the epochs have run out, so that a new producer id is needed.
    pub(super) has_run_out: bool,
    /// The first records, encoded. A batch that may have arrived is resent unchanged.
    batch: Option<Arc<Batch>>,
    /// Whether an earlier attempt may have written `batch`.
    is_in_doubt: bool,
    /// The most records in the next batch. It is halved to find a record that the broker rejects without naming it.
    count_max: usize,
    /// Since when the brokers have not known the topic.
    absent_since: Option<Instant>,
}

impl Queue {
    pub(super) fn new(numbering: Option<Numbering>) -> Queue {
        Queue {
            records: VecDeque::new(),
            state: State::Ready,
            numbering,
            has_run_out: false,
            batch: None,
            is_in_doubt: false,
            count_max: usize::MAX,
            absent_since: None,
        }
    }

    /// Returns the batch to retry, or else builds one. A partition without a numbering starts with `unused`.
    pub(super) fn batch(&mut self, unused: Numbering, settings: &ProducerSettings) -> Result<Arc<Batch>, ClientError> {
        if let Some(batch) = &self.batch {
            self.is_in_doubt = true;
            return Ok(Arc::clone(batch));
        }
        let Numbering { id, epoch, next } = *self.numbering.get_or_insert(unused);
        let options = BatchOptions {
            compression: settings.compression,
            producer_id: id,
            producer_epoch: epoch,
            base_sequence: next,
            ..BatchOptions::default()
        };
        let records = self.records.iter().take(self.count_max).map(|pending| &pending.record);
        Ok(Arc::clone(self.batch.insert(Batch::build(options, records, settings.batch_bytes_max)?)))
    }

    pub(super) fn on_acknowledged(&mut self, partition: i32, offset: Option<Offset>) {
        let count = self.take_batch();
        for (pending, delta) in self.records.drain(..count).zip(0..) {
            pending.settle(Ok(Written { partition, offset: offset.map(|offset| Offset(offset.0 + delta)) }));
        }
        self.shrink();
        if let Some(numbering) = &mut self.numbering {
            numbering.next = numbering.next.plus(count as i32);
        }
        self.count_max = self.count_max.saturating_mul(2);
        (self.state, self.is_in_doubt, self.absent_since) = (State::Ready, false, None);
    }

    /// Fails the records that the broker has named, and keeps the others of the batch. Returns false if it has named none.
    /// Halving would take a request for each of them, so that one sender's bad records could starve all other senders.
    pub(super) fn on_culprits(&mut self, error: &Arc<ClientError>, mut culprits: Culprits) -> bool {
        let count = self.batch.as_ref().map_or(0, |batch| batch.count);
        if !is_about_a_record(error) || culprits.range(..count).next().is_none() {
            return false;
        }
        self.state = State::Ready;
        self.give_up(0, error);
        let batch: Vec<Pending> = self.records.drain(..count).collect();
        for (index, pending) in batch.into_iter().enumerate().rev() {
            match culprits.remove(&index) {
                Some(error) => pending.settle(Err(Arc::new(error))),
                None => self.records.push_front(pending),
            }
        }
        true
    }

    /// Prepares a retry, or fails the records for which the error is final.
    pub(super) fn on_failure(&mut self, error: &Arc<ClientError>, delivery_max: Duration) {
        use ErrorCode::{InvalidProducerEpoch, OutOfOrderSequenceNumber, UnknownProducerId};
        let count = self.batch.as_ref().map_or(0, |batch| batch.count);
        let has_forgotten =
            matches!(error.code(), Some(InvalidProducerEpoch | OutOfOrderSequenceNumber | UnknownProducerId));
        // Without a response, the batch is from an earlier attempt.
        self.is_in_doubt |= 0 < count && self.state == State::Ready;
        self.state = State::Ready;
        if is_about_a_record(error) {
            // A rejected batch has used no sequence numbers.
            self.count_max = (count / 2).max(1);
            self.give_up(usize::from(count <= 1), error);
        } else if has_forgotten || error.is_retriable() {
            if has_forgotten {
                self.is_in_doubt = true;
                self.give_up(0, error);
            }
            self.is_in_doubt |= self.batch.is_some();
            self.state = State::Failed;
            self.absent_since = error.is_unknown_topic().then(|| self.absent_since.unwrap_or_else(Instant::now));
            let is_gone = self.absent_since.is_some_and(|since| ABSENCE_MAX <= since.elapsed());
            let is_late = |pending: &&Pending| is_gone || delivery_max <= pending.tally.submitted.elapsed();
            let late = self.records.iter().take_while(is_late).count();
            if 0 < late {
                // The rest of a batch that may have been written must not be sent under another epoch.
                self.give_up(late.max(count), error);
            }
        } else {
            // A broker that failed unexpectedly, or whose response is unreadable, may have written the batch.
            self.is_in_doubt |= 0 < count && error.code().is_none_or(|code| code == ErrorCode::UnknownServerError);
            self.give_up(if count == 0 { self.records.len() } else { count }, error);
        }
    }

    /// Discards the batch, and fails the first `count` records.
    fn give_up(&mut self, count: usize, error: &Arc<ClientError>) {
        self.take_batch();
        self.records.drain(..count).for_each(|pending| pending.settle(Err(Arc::clone(error))));
        self.shrink();
        if std::mem::take(&mut self.is_in_doubt) {
            self.numbering = self.numbering.and_then(|Numbering { id, epoch, .. }| {
                Some(Numbering { id, epoch: ProducerEpoch(epoch.0.checked_add(1)?), next: Sequence(0) })
            });
            if self.numbering.is_none() {
                (self.has_run_out, self.state) = (true, State::Failed);
            }
        }
    }

    /// Frees the room of a burst, which every partition would otherwise keep.
    fn shrink(&mut self) {
        if 4 * self.records.len().max(4) < self.records.capacity() {
            self.records.shrink_to_fit();
        }
    }

    /// Discards the batch, and returns the number of its records.
    fn take_batch(&mut self) -> usize {
        self.batch.take().map_or(0, |batch| batch.count)
    }
}

/// Returns whether a batch may have been rejected for only one of its records.
fn is_about_a_record(error: &ClientError) -> bool {
    use ErrorCode::{InvalidRecord, InvalidTimestamp, MessageTooLarge, RecordListTooLarge};
    matches!(error, ClientError::Build(_))
        || matches!(error.code(), Some(InvalidRecord | InvalidTimestamp | MessageTooLarge | RecordListTooLarge))
}
