//! Ending a transaction: by EndTxn, or by the coordinator, which fences the producer.
//!
//! In the original protocol, all transactions of a producer share one epoch, so a retry of EndTxn is indistinguishable
//! from the end of the next transaction. With KIP-890 every end bumps the epoch, and a retry carries the previous
//! epoch.

use std::collections::BTreeSet;

use ottla_vocabulary::{ProducerEpoch, Timestamp};
use ottla_wire::ErrorCode;

use crate::request::{Decision, Inputs};
use crate::transaction::{Outcome, Producer, State, Transaction, TransactionVersion};

/// Decides an EndTxn of the original protocol. `has_begun_next` says that an abort cannot be meant for the producer's
/// last committed transaction.
pub(crate) fn decide_end(
    current: &Transaction,
    producer: Producer,
    outcome: Outcome,
    has_begun_next: bool,
    now: Timestamp,
) -> Result<Decision, ErrorCode> {
    current.check_producer(producer)?;
    match current.state {
        State::Ongoing => Ok(Decision::new(vec![prepare(current, outcome, now)], Ok(producer))),
        State::Prepare(_) => Err(ErrorCode::ConcurrentTransactions),
        // A deposed coordinator would take the end of a later transaction for a retry. It cannot replicate this write.
        State::Complete(completed) if completed == outcome => Ok(Decision::new(vec![current.clone()], Ok(producer))),
        // librdkafka aborts even if no partition was added, and takes INVALID_TXN_STATE as fatal. Any other abort after a
        // commit may be meant for the committed transaction, and must fail.
        State::Empty | State::Complete(_) if has_begun_next && outcome == Outcome::Abort => {
            Ok(Decision::new(vec![Transaction { started: now, ..prepare(current, outcome, now) }], Ok(producer)))
        }
        State::Empty | State::Complete(_) => Err(ErrorCode::InvalidTxnState),
    }
}

/// Decides an EndTxn of KIP-890.
pub(crate) fn decide_end_with_bump(
    current: &Transaction,
    producer: Producer,
    outcome: Outcome,
    inputs: &mut Inputs<'_>,
) -> Result<Decision, ErrorCode> {
    match current.state {
        State::Prepare(_) => return Err(ErrorCode::ConcurrentTransactions),
        State::Complete(completed) if is_retry(current, producer) => {
            return if completed == outcome {
                Ok(Decision::reply(Ok(current.producer)))
            } else {
                Err(ErrorCode::InvalidTxnState)
            };
        }
        // A late retry is fenced, even if it carries the previous producer id whose epochs ran out.
        State::Empty | State::Ongoing if is_retry(current, producer) => return Err(ErrorCode::ProducerFenced),
        State::Empty | State::Ongoing | State::Complete(_) => current.check_producer(producer)?,
    }
    // A producer whose write failed does not know whether its transaction began, so it may always abort.
    if current.state != State::Ongoing && outcome == Outcome::Commit {
        return Err(ErrorCode::InvalidTxnState);
    }
    let prepared = prepare_with_bump(current, outcome, inputs)?;
    let successor = prepared.successor();
    Ok(Decision::new(vec![prepared], Ok(successor)))
}

/// Aborts an open transaction with a bumped epoch, which fences its producer.
pub(crate) fn decide_fence(current: &Transaction, inputs: &mut Inputs<'_>) -> Result<Transaction, ErrorCode> {
    if inputs.version.bumps_epoch() {
        return prepare_with_bump(current, Outcome::Abort, inputs);
    }
    let prepared = prepare(current, Outcome::Abort, inputs.now);
    Ok(Transaction { producer: current.producer.bumped(), last_epoch: None, ..prepared })
}

/// Completes a prepared transaction whose markers are all written.
pub(crate) fn decide_complete(current: &Transaction, now: Timestamp) -> Option<Transaction> {
    let State::Prepare(outcome) = current.state else { return None };
    let complete = current.advance(State::Complete(outcome), now);
    Some(Transaction { producer: current.successor(), next_id: None, partitions: BTreeSet::new(), ..complete })
}

/// Returns whether the producer has the epoch from before the last bump.
fn is_retry(current: &Transaction, producer: Producer) -> bool {
    let has_rotated = current.producer.epoch == ProducerEpoch(0) && producer.epoch == ProducerEpoch(i16::MAX - 1);
    (producer != current.producer && producer.bumped() == current.producer)
        || (has_rotated && producer.id == current.previous_id)
}

fn prepare(current: &Transaction, outcome: Outcome, now: Timestamp) -> Transaction {
    Transaction { version: TransactionVersion::ORIGINAL, ..current.advance(State::Prepare(outcome), now) }
}

fn prepare_with_bump(
    current: &Transaction,
    outcome: Outcome,
    inputs: &mut Inputs<'_>,
) -> Result<Transaction, ErrorCode> {
    Ok(Transaction {
        producer: current.producer.bumped(),
        next_id: current.producer.is_exhausted().then(|| inputs.new_producer_id()).transpose()?,
        last_epoch: Some(current.producer.epoch),
        started: if current.state == State::Ongoing { current.started } else { inputs.now },
        version: TransactionVersion::EPOCH_BUMP,
        ..current.advance(State::Prepare(outcome), inputs.now)
    })
}
