//! Delivers the records of one send. At most one batch per partition and one request per leader are in flight, until
//! all records are acknowledged or a batch fails permanently.
//!
//! A batch that may have arrived is resent unchanged, so that the broker can detect the duplicate. Sending one batch at
//! a time preserves order across retries. If a leader stops responding, its partitions move on as soon as they have a
//! new leader.

use std::collections::BTreeMap;
use std::sync::Arc;

use ottla_records::BatchOptions;
use ottla_vocabulary::{NodeId, Offset, Sequence};
use ottla_wire::ErrorCode;
use tokio::task::JoinSet;
use tokio::time::Instant;

use super::request::{Batch, Batches, Sent, Terms, has_room, produce};
use super::{Acks, Identity, ProducerSettings, Written};
use crate::admin::unanswered;
use crate::error::ClientError;
use crate::leaders::{Leaders, State};
use crate::record::NewRecord;
use crate::task;

/// The state of one send.
pub(crate) struct Delivery<'a> {
    leaders: &'a mut Leaders,
    settings: &'a ProducerSettings,
    identity: &'a mut Identity,
    topic: &'a str,
    records: &'a [NewRecord],
    waiting: BTreeMap<i32, Queue>,
    written: Vec<Written>,
    requests: JoinSet<Sent>,
}

/// The records of one partition that are not acknowledged yet.
struct Queue {
    /// The records, as indexes into the caller's slice.
    records: Vec<usize>,
    /// How many of them are acknowledged.
    done: usize,
    /// The next batch, once it has been built.
    batch: Option<Arc<Batch>>,
    /// The current maximum size of a batch.
    batch_bytes_max: usize,
    state: State,
    /// When delivery of the next batch was first attempted.
    since: Option<Instant>,
}

impl<'a> Delivery<'a> {
    /// Prepares a send. `chosen` lists the records of each partition.
    pub(crate) fn new(
        leaders: &'a mut Leaders,
        settings: &'a ProducerSettings,
        identity: &'a mut Identity,
        topic: &'a str,
        records: &'a [NewRecord],
        chosen: BTreeMap<i32, Vec<usize>>,
    ) -> Delivery<'a> {
        leaders.forget_interrupted();
        let batch_bytes_max = settings.batch_bytes_max;
        let queue =
            |records| Queue { records, done: 0, batch: None, batch_bytes_max, state: State::Ready, since: None };
        let waiting = chosen.into_iter().map(|(partition, records)| (partition, queue(records))).collect();
        let written = vec![Written { partition: 0, offset: None }; records.len()];
        Delivery { leaders, settings, identity, topic, records, waiting, written, requests: JoinSet::new() }
    }

    pub(crate) async fn run(mut self) -> Result<Vec<Written>, ClientError> {
        let topics = [self.topic];
        while !self.waiting.is_empty() {
            self.send()?;
            let has_failed = self.waiting.values().any(|queue| queue.state == State::Failed);
            tokio::select! {
                Some(sent) = self.requests.join_next() => {
                    self.process(task::output(sent).ok_or_else(|| task::cancelled("send a record"))?)?;
                }
                () = self.leaders.look_up(&topics, has_failed, None) => {
                    for (partition, queue) in &mut self.waiting {
                        self.leaders.follow(&(self.topic.to_owned(), *partition), &mut queue.state);
                    }
                }
            }
        }
        Ok(self.written)
    }

    /// Sends a request to each leader that has none in flight.
    fn send(&mut self) -> Result<(), ClientError> {
        let mut requests: BTreeMap<NodeId, Batches> = BTreeMap::new();
        let ready =
            self.waiting.iter().filter(|(_, queue)| queue.state == State::Ready).map(|(partition, _)| *partition);
        for partition in ready.collect::<Vec<_>>() {
            match self.leaders.leader(&(self.topic.to_owned(), partition)) {
                Ok(leader) if self.leaders.is_lent(leader.node) => {}
                Ok(leader) => {
                    let batches = requests.entry(leader.node).or_default();
                    if has_room(batches) {
                        let batch = self.next_batch(partition).map_err(|error| self.undelivered(partition, error))?;
                        batches.insert((self.topic.to_owned(), partition), batch);
                        self.queue(partition).state = State::Asked(leader.node);
                    }
                }
                Err(error) => self.fail(vec![partition], error)?,
            }
        }
        for (leader, batches) in requests {
            let connection = self.leaders.lend(leader);
            let transaction = self.identity.transaction.clone();
            // Only a transaction that all in-sync replicas have may be committed.
            let acks = if transaction.is_some() { Acks::All } else { self.settings.acks };
            let terms = Terms { acks, transaction, delivery_max: self.settings.delivery_max };
            self.requests.spawn(produce(leader, connection, batches, terms));
        }
        Ok(())
    }

    /// Returns the batch to retry, or else builds one from the next records.
    fn next_batch(&mut self, partition: i32) -> Result<Arc<Batch>, ClientError> {
        let queue = self.waiting.get_mut(&partition).expect("the partition waits");
        queue.since.get_or_insert_with(Instant::now);
        if let Some(batch) = &queue.batch {
            return Ok(Arc::clone(batch));
        }
        let sequence = self.identity.next.get(&(self.topic.to_owned(), partition));
        let options = BatchOptions {
            compression: self.settings.compression,
            producer_id: self.identity.id,
            producer_epoch: self.identity.epoch,
            base_sequence: sequence.copied().unwrap_or(Sequence(0)),
            is_transactional: self.identity.transaction.is_some(),
            ..BatchOptions::default()
        };
        let records = queue.records[queue.done..].iter().map(|index| &self.records[*index]);
        let batch = Batch::build(options, records, queue.batch_bytes_max)?;
        Ok(Arc::clone(queue.batch.insert(batch)))
    }

    /// Processes a response.
    fn process(&mut self, sent: Sent) -> Result<(), ClientError> {
        self.leaders.take_back(sent.leader, sent.connection);
        // A partition may since have been sent to another leader, and may even be acknowledged.
        let is_in_flight = |queue: &Queue| queue.state == State::Asked(sent.leader);
        let mut batches = sent.batches;
        batches.retain(|(_, partition), _| self.waiting.get(partition).is_some_and(is_in_flight));
        let mut answers = match sent.answer {
            Ok(answers) => answers,
            Err(error) => return self.fail(batches.into_keys().map(|(_, partition)| partition).collect(), error),
        };
        for (name, batch) in batches {
            let partition = name.1;
            match answers.remove(&name).unwrap_or_else(|| Err(unanswered("Produce"))) {
                Ok(offset) => self.acknowledge(partition, &batch, offset),
                Err(ClientError::Refused { code: ErrorCode::MessageTooLarge, .. }) if 1 < batch.count => {
                    self.divide(partition, &batch);
                }
                Err(error) => self.fail(vec![partition], error)?,
            }
        }
        Ok(())
    }

    fn acknowledge(&mut self, partition: i32, batch: &Batch, offset: Option<Offset>) {
        let queue = self.waiting.get_mut(&partition).expect("the partition waits");
        let records = &queue.records[queue.done..queue.done + batch.count];
        for (index, delta) in records.iter().zip(0..) {
            self.written[*index] = Written { partition, offset: offset.map(|offset| Offset(offset.0 + delta)) };
        }
        let next = self.identity.next.entry((self.topic.to_owned(), partition)).or_insert(Sequence(0));
        *next = next.plus(batch.count as i32);
        queue.done += batch.count;
        queue.batch = None;
        queue.state = State::Ready;
        queue.since = None;
        if queue.done == queue.records.len() {
            self.waiting.remove(&partition);
        }
    }

    /// Halves the batch size after the topic rejected a batch as too large. The rejected batch used no sequence
    /// numbers.
    fn divide(&mut self, partition: i32, batch: &Batch) {
        let queue = self.queue(partition);
        queue.batch = None;
        queue.batch_bytes_max = batch.record_bytes / 2;
        queue.state = State::Ready;
    }

    /// Marks partitions for a retry after a leader lookup. Fails if the error is permanent or has lasted too long.
    fn fail(&mut self, partitions: Vec<i32>, error: ClientError) -> Result<(), ClientError> {
        for partition in partitions {
            let delivery_max = self.settings.delivery_max;
            let queue = self.queue(partition);
            queue.state = State::Failed;
            let since = *queue.since.get_or_insert_with(Instant::now);
            if !error.is_retriable() || delivery_max <= since.elapsed() {
                return Err(self.undelivered(partition, error));
            }
        }
        tracing::debug!(topic = self.topic, %error, "sending batches again");
        Ok(())
    }

    fn queue(&mut self, partition: i32) -> &mut Queue {
        self.waiting.get_mut(&partition).expect("the partition waits")
    }

    fn undelivered(&self, partition: i32, reason: ClientError) -> ClientError {
        let since = self.waiting.get(&partition).and_then(|queue| queue.since);
        ClientError::of_partition("write to", &(self.topic.to_owned(), partition), since, reason)
    }
}
