//! The requests that change the state of a transactional id, and the inputs of their decisions.

use ottla_vocabulary::{ProducerId, Timestamp, TopicPartition};
use ottla_wire::ErrorCode;

use crate::transaction::{Outcome, Producer, Transaction, TransactionVersion};

/// A request about one transactional id.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Request {
    /// InitProducerId: fence earlier producers, and abort their transaction.
    Init {
        /// How long the producer's transactions may be open.
        timeout_ms: i32,
        /// The id and epoch of a producer that recovers from an error (KIP-360).
        resumes: Option<Producer>,
    },
    /// AddPartitionsToTxn or AddOffsetsToTxn: begin a transaction, or extend it.
    Add {
        /// The requesting producer.
        producer: Producer,
        /// The partitions that it will write to.
        partitions: Vec<TopicPartition>,
        /// The producer's protocol version.
        version: TransactionVersion,
    },
    /// EndTxn: commit or abort.
    End {
        /// The requesting producer.
        producer: Producer,
        /// How the transaction ends.
        outcome: Outcome,
        /// The client is known to retry a commit until it has the result, and never to abort instead.
        finishes_commits: bool,
        /// The producer's protocol version.
        version: TransactionVersion,
    },
}

/// The id and epoch with which the producer continues, or Kafka's error.
pub type Reply = Result<Producer, ErrorCode>;

/// The next state of a transactional id, if it changes, and the reply.
pub(crate) type Decision = ottla_replicated::Decision<Transaction, Reply>;

/// The inputs of a decision other than the request and the state.
pub(crate) struct Inputs<'a> {
    pub(crate) now: Timestamp,
    /// The cluster's `transaction.version`.
    pub(crate) version: TransactionVersion,
    pub(crate) producer_ids: &'a mut dyn FnMut() -> Option<ProducerId>,
}

impl Inputs<'_> {
    /// Takes an unused producer id. While the broker has none, the client is told to retry.
    pub(crate) fn new_producer_id(&mut self) -> Result<ProducerId, ErrorCode> {
        (self.producer_ids)().ok_or(ErrorCode::CoordinatorLoadInProgress)
    }
}
