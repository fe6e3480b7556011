//! AddPartitionsToTxn: a transaction begins or grows, or a partition's leader verifies that it is part of one (KIP-890).

use ottla_vocabulary::{Timestamp, TopicPartition};
use ottla_wire::ErrorCode;

use crate::request::Decision;
use crate::transaction::{Producer, State, Transaction, TransactionVersion};

pub(crate) fn decide_add(
    current: &Transaction,
    producer: Producer,
    partitions: &[TopicPartition],
    version: TransactionVersion,
    now: Timestamp,
) -> Result<Decision, ErrorCode> {
    // Checked first, because the producer may already use the id that takes over when the previous transaction
    // completes.
    if matches!(current.state, State::Prepare(_)) {
        return Err(ErrorCode::ConcurrentTransactions);
    }
    current.check_producer(producer)?;
    let is_open = current.state == State::Ongoing;
    // Without epoch bumps, a deposed coordinator may have an earlier transaction open, so a retry must write a record too.
    if is_open && version.bumps_epoch() && partitions.iter().all(|partition| current.partitions.contains(partition)) {
        return Ok(Decision::reply(Ok(producer)));
    }
    let started = if is_open { current.started } else { now };
    let mut next = Transaction { started, version, ..current.advance(State::Ongoing, now) };
    next.partitions.extend(partitions.iter().cloned());
    Ok(Decision::new(vec![next], Ok(producer)))
}

impl Transaction {
    /// Checks that the producer may write to a partition now.
    ///
    /// # Errors
    /// If the producer is fenced, or the partition is not part of an open transaction.
    pub fn verify(&self, producer: Producer, partition: &TopicPartition) -> Result<(), ErrorCode> {
        self.check_producer(producer)?;
        match self.state {
            State::Prepare(_) => Err(ErrorCode::ConcurrentTransactions),
            State::Ongoing if self.partitions.contains(partition) => Ok(()),
            State::Empty | State::Ongoing | State::Complete(_) => Err(ErrorCode::TransactionAbortable),
        }
    }

    pub(crate) fn check_producer(&self, producer: Producer) -> Result<(), ErrorCode> {
        if producer.id != self.producer.id {
            return Err(ErrorCode::InvalidProducerIdMapping);
        }
        if producer.epoch == self.producer.epoch { Ok(()) } else { Err(ErrorCode::ProducerFenced) }
    }
}
