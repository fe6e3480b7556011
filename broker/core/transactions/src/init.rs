//! InitProducerId: a producer takes over a transactional id, or gets a new epoch after an error (KIP-360).

use std::collections::BTreeSet;

use ottla_vocabulary::{ProducerEpoch, Timestamp};
use ottla_wire::ErrorCode;

use crate::end::decide_fence;
use crate::request::{Decision, Inputs};
use crate::transaction::{Producer, State, Transaction, TransactionVersion};

pub(crate) fn decide_init(
    current: Option<&Transaction>,
    timeout_ms: i32,
    resumes: Option<Producer>,
    inputs: &mut Inputs<'_>,
) -> Result<Decision, ErrorCode> {
    let next = match current {
        None => first(inputs)?,
        Some(current) => match current.state {
            State::Prepare(_) => return Err(ErrorCode::ConcurrentTransactions),
            // Kafka aborts the open transaction before it checks the epoch, so a delayed request can abort a later
            // transaction. We check first.
            State::Ongoing if resumes.is_some_and(|resumes| resumes != current.producer) => {
                return Err(ErrorCode::ProducerFenced);
            }
            // The request is decided again when the abort is complete.
            State::Ongoing => {
                let fenced = decide_fence(current, inputs)?;
                return Ok(Decision::new(vec![fenced], Err(ErrorCode::ConcurrentTransactions)));
            }
            State::Empty | State::Complete(_) => next_epoch(current, resumes, inputs)?,
        },
    };
    let producer = next.producer;
    Ok(Decision::new(vec![Transaction { timeout_ms, started: Timestamp::NONE, ..next }], Ok(producer)))
}

fn first(inputs: &mut Inputs<'_>) -> Result<Transaction, ErrorCode> {
    let id = inputs.new_producer_id()?;
    Ok(Transaction {
        producer: Producer { id, epoch: ProducerEpoch(0) },
        previous_id: id,
        next_id: None,
        last_epoch: None,
        timeout_ms: 0,
        state: State::Empty,
        partitions: BTreeSet::new(),
        started: Timestamp::NONE,
        updated: inputs.now,
        version: TransactionVersion::ORIGINAL,
    })
}

fn next_epoch(
    current: &Transaction,
    resumes: Option<Producer>,
    inputs: &mut Inputs<'_>,
) -> Result<Transaction, ErrorCode> {
    let next = current.advance(State::Empty, inputs.now);
    if let Some(resumes) = resumes.filter(|resumes| *resumes != current.producer) {
        // The producer has missed its last bump: the response was lost, or its transaction timed out.
        let had_id = resumes.id == current.producer.id || (resumes.id == current.previous_id && resumes.is_exhausted());
        if !had_id || current.last_epoch != Some(resumes.epoch) {
            return Err(ErrorCode::ProducerFenced);
        }
        return Ok(Transaction { previous_id: current.previous_id, ..next });
    }
    let producer = match current.producer.is_exhausted() {
        true => Producer { id: inputs.new_producer_id()?, epoch: ProducerEpoch(0) },
        false => current.producer.bumped(),
    };
    Ok(Transaction { producer, last_epoch: resumes.map(|resumes| resumes.epoch), ..next })
}
