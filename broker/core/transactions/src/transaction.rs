//! The coordinator's state of one transactional id.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;

use ottla_vocabulary::{ProducerEpoch, ProducerId, Timestamp, TopicName, TopicPartition};

/// The name under which a producer runs transactions, across its restarts.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct TransactionalId(Arc<str>);

impl TransactionalId {
    /// Copies the name.
    pub fn new(name: &str) -> TransactionalId {
        TransactionalId(name.into())
    }

    /// Returns the name.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl fmt::Display for TransactionalId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// A producer id with its epoch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Producer {
    /// The id.
    pub id: ProducerId,
    /// The epoch, which fences all lower ones.
    pub epoch: ProducerEpoch,
}

impl Producer {
    /// No producer, as in a response with an error.
    pub const NONE: Producer = Producer::new(-1, -1);

    /// Returns the producer with these numbers.
    pub const fn new(id: i64, epoch: i16) -> Producer {
        Producer { id: ProducerId(id), epoch: ProducerEpoch(epoch) }
    }

    /// Returns whether no further epoch may be handed out. The highest one is reserved for the markers that fence this producer.
    pub(crate) fn is_exhausted(self) -> bool {
        i16::MAX - 1 <= self.epoch.0
    }

    pub(crate) fn bumped(self) -> Producer {
        Producer { epoch: ProducerEpoch(self.epoch.0.saturating_add(1)), ..self }
    }
}

/// A level of the feature `transaction.version`, or the level of the protocol that a client speaks.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct TransactionVersion(pub i16);

impl TransactionVersion {
    /// The original protocol of KIP-98. Level 1 changes only the record format, so Kafka records 0 for all older
    /// clients.
    pub const ORIGINAL: TransactionVersion = TransactionVersion(0);
    /// The protocol of KIP-890.
    pub const EPOCH_BUMP: TransactionVersion = TransactionVersion(2);

    /// Returns the protocol of a request, given the first version of its API that belongs to KIP-890.
    pub fn of_request(version: i16, epoch_bump_from: i16) -> TransactionVersion {
        if epoch_bump_from <= version { TransactionVersion::EPOCH_BUMP } else { TransactionVersion::ORIGINAL }
    }

    /// Returns whether every transaction ends with a new epoch, and brokers add partitions on behalf of the producer.
    pub fn bumps_epoch(self) -> bool {
        TransactionVersion::EPOCH_BUMP <= self
    }
}

/// How a transaction ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// Its records take effect.
    Commit,
    /// Its records are discarded.
    Abort,
}

impl Outcome {
    /// Returns the outcome that a request's flag stands for.
    pub fn of(commits: bool) -> Outcome {
        if commits { Outcome::Commit } else { Outcome::Abort }
    }
}

/// The state of a transactional id. Kafka's states Dead and PrepareEpochFence are never written, and are not needed here.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum State {
    /// The producer has begun no transaction since it was initialized.
    Empty,
    /// A transaction is open.
    Ongoing,
    /// The outcome is decided, and markers are being written.
    Prepare(Outcome),
    /// Every partition has its marker.
    Complete(Outcome),
}

impl State {
    /// All states, in the order of their numbers in the log.
    pub const ALL: [State; 6] = [
        State::Empty,
        State::Ongoing,
        State::Prepare(Outcome::Commit),
        State::Prepare(Outcome::Abort),
        State::Complete(Outcome::Commit),
        State::Complete(Outcome::Abort),
    ];

    /// Returns Kafka's name of the state.
    pub fn name(self) -> &'static str {
        match self {
            State::Empty => "Empty",
            State::Ongoing => "Ongoing",
            State::Prepare(Outcome::Commit) => "PrepareCommit",
            State::Prepare(Outcome::Abort) => "PrepareAbort",
            State::Complete(Outcome::Commit) => "CompleteCommit",
            State::Complete(Outcome::Abort) => "CompleteAbort",
        }
    }
}

/// The producer of a transactional id, and its current or last transaction.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Transaction {
    /// The only producer that may act.
    pub producer: Producer,
    /// The producer id before the last change. It differs from the current one after the epochs ran out, and then
    /// identifies a retry.
    pub previous_id: ProducerId,
    /// The producer id that takes over when the prepared transaction is complete, because the epochs ran out.
    pub next_id: Option<ProducerId>,
    /// The epoch that may still retry InitProducerId. Kafka's record has no field for it, so it is lost when the coordinator moves.
    pub last_epoch: Option<ProducerEpoch>,
    /// How long a transaction may be open.
    pub timeout_ms: i32,
    /// The state.
    pub state: State,
    /// The partitions of the transaction.
    pub partitions: BTreeSet<TopicPartition>,
    /// When the transaction began.
    pub started: Timestamp,
    /// When the state last changed.
    pub updated: Timestamp,
    /// The protocol by which the transaction was last changed.
    pub version: TransactionVersion,
}

impl Transaction {
    /// Returns a copy in a new state, as the basis of the next record.
    pub(crate) fn advance(&self, state: State, now: Timestamp) -> Transaction {
        Transaction { previous_id: self.producer.id, state, updated: now, ..self.clone() }
    }

    /// Returns the producer id and epoch to use after the prepared transaction.
    pub(crate) fn successor(&self) -> Producer {
        self.next_id.map_or(self.producer, |id| Producer { id, epoch: ProducerEpoch(0) })
    }
}

/// Groups partitions by topic, as records and messages list them.
pub fn by_topic<'a>(partitions: impl IntoIterator<Item = &'a TopicPartition>) -> BTreeMap<&'a TopicName, Vec<i32>> {
    let mut topics: BTreeMap<&TopicName, Vec<i32>> = BTreeMap::new();
    for partition in partitions {
        topics.entry(&partition.topic).or_default().push(partition.partition.0);
    }
    topics
}
