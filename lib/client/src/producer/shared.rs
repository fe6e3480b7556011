//! A producer that many tasks share. It batches across their sends, and gives each record its own outcome.
//!
//! Nothing lingers: records are sent at once if their leader has no request in flight, and otherwise join its next
//! request. A record that a broker rejects, or a partition without a leader, does not fail or delay the others.

mod queue;
mod sender;

use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc, oneshot};
use tokio::time::Instant;

use super::partitioner::record_bytes;
use super::{ProducerSettings, Written};
use crate::error::ClientError;
use crate::leaders::APPEARANCE_MAX;
use crate::record::NewRecord;
use crate::task;

/// What a waiting record takes beyond its data. Without it, tiny records would exceed the buffer many times over.
const RECORD_OVERHEAD_BYTES: usize = 256;

/// Where a record was written, or why it was not. The records of a batch share their error.
pub type Outcome = Result<Written, Arc<ClientError>>;

/// A handle to a producer. Its task ends when all handles are dropped and all records have an outcome.
#[derive(Clone, Debug)]
pub struct SharedProducer {
    /// Bounded by `buffer`.
    submissions: mpsc::UnboundedSender<Submission>,
    buffer: Arc<Semaphore>,
    buffer_bytes: u32,
}

/// The error of a send for which the buffer has no room. None of its records is sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the producer's buffer of {0} bytes is full")]
pub struct BufferFull(pub u32);

/// The future outcomes of one send. Dropping it does not cancel the send.
#[derive(Debug)]
pub struct Receipt(oneshot::Receiver<Vec<Outcome>>);

#[derive(Debug)]
struct Submission {
    topic: String,
    records: Vec<NewRecord>,
    tally: Arc<Tally>,
}

/// Collects the outcomes of one send, and reports them when its last record is dropped.
#[derive(Debug)]
struct Tally {
    submitted: Instant,
    /// How long the records wait for a missing topic or partition.
    appearance_max: Duration,
    outcomes: Mutex<Vec<Option<Outcome>>>,
    receipt: Option<oneshot::Sender<Vec<Outcome>>>,
    room: Option<OwnedSemaphorePermit>,
}

/// A record without an outcome.
struct Pending {
    record: NewRecord,
    index: usize,
    /// When a broker first answered that its partition does not exist. That lookup starts the creation of a topic.
    absent_since: Option<Instant>,
    tally: Arc<Tally>,
}

impl SharedProducer {
    /// Starts a producer whose waiting records take at most `buffer_bytes`. It connects at the first send.
    pub fn start(bootstrap: &[String], settings: ProducerSettings, buffer_bytes: u32) -> SharedProducer {
        let (submissions, received) = mpsc::unbounded_channel();
        tokio::spawn(sender::Sender::new(bootstrap, settings).run(received));
        SharedProducer { submissions, buffer: Arc::new(Semaphore::new(buffer_bytes as usize)), buffer_bytes }
    }

    /// Returns the memory that these records take while they wait.
    pub fn waiting_bytes(records: &[NewRecord]) -> usize {
        records.iter().map(|record| record_bytes(record) + RECORD_OVERHEAD_BYTES).sum()
    }

    /// Queues records for a topic. The records of a partition are written in the order of the calls. A missing topic is
    /// created if the brokers have `auto.create.topics.enable`.
    ///
    /// # Errors
    /// If the buffer has no room. A send that is larger than the buffer needs all of it.
    pub fn send(&self, topic: &str, records: Vec<NewRecord>) -> Result<Receipt, BufferFull> {
        self.send_with_topic_wait(topic, records, APPEARANCE_MAX)
    }

    /// Like [`SharedProducer::send`], but the records wait for a missing topic or partition for `appearance_max`
    /// instead of three seconds.
    ///
    /// # Errors
    /// See [`SharedProducer::send`].
    pub fn send_with_topic_wait(
        &self,
        topic: &str,
        records: Vec<NewRecord>,
        appearance_max: Duration,
    ) -> Result<Receipt, BufferFull> {
        let bytes = SharedProducer::waiting_bytes(&records).min(self.buffer_bytes as usize) as u32;
        let room = Arc::clone(&self.buffer).try_acquire_many_owned(bytes);
        let room = Some(room.map_err(|_full| BufferFull(self.buffer_bytes))?);
        let (receipt, received) = oneshot::channel();
        let outcomes = Mutex::new(vec![None; records.len()]);
        let tally =
            Arc::new(Tally { submitted: Instant::now(), appearance_max, outcomes, receipt: Some(receipt), room });
        // This fails only while the runtime shuts down, and then the receipt reports it.
        let _ = self.submissions.send(Submission { topic: topic.to_owned(), records, tally });
        Ok(Receipt(received))
    }
}

impl Receipt {
    /// Waits for the outcomes of all records, in their order. A record that failed with a retriable error may have been
    /// written nevertheless.
    pub async fn outcomes(self) -> Vec<Outcome> {
        self.0.await.expect("a tally reports when it is dropped")
    }
}

impl Pending {
    fn settle(self, outcome: Outcome) {
        self.tally.outcomes.lock().unwrap_or_else(PoisonError::into_inner)[self.index] = Some(outcome);
    }
}

impl Drop for Tally {
    fn drop(&mut self) {
        // The room is free before the caller can send again.
        self.room = None;
        let stopped = || Err(Arc::new(task::cancelled("send a record")));
        let outcomes = std::mem::take(self.outcomes.get_mut().unwrap_or_else(PoisonError::into_inner));
        if let Some(receipt) = self.receipt.take() {
            // The caller may have dropped the receipt.
            let _ = receipt.send(outcomes.into_iter().map(|outcome| outcome.unwrap_or_else(stopped)).collect());
        }
    }
}
