//! Writes records and a group's offsets in transactions: readers of committed records see all of a transaction or none of it.
//!
//! A transaction begins with the first [`TransactionalProducer::send`] or [`TransactionalProducer::send_offsets`] and ends with
//! [`TransactionalProducer::commit`] or [`TransactionalProducer::abort`]. An error says what to do next:
//!
//! | error | what the caller does |
//! |---|---|
//! | [`ClientError::MustAbort`] | aborts, and may then repeat the whole transaction |
//! | [`ClientError::Fenced`] | stops: another producer has the transactional id, or the transaction took longer than its timeout |
//! | another error of `commit` or `abort` | repeats that call, or connects again; until then the outcome is unknown |
//!
//! Deliberately not here: two-phase commit (KIP-939).

mod exclusive;
mod requests;

use std::collections::BTreeSet;
use std::time::Duration;

use ottla_vocabulary::{ProducerEpoch, ProducerId};
use ottla_wire::ErrorCode;

use crate::admin::features;
use crate::admin::members::PartitionName;
use crate::consumer::Offsets;
use crate::error::ClientError;
use crate::group::Membership;
use crate::leaders::Leaders;
use crate::metadata::Missing;
use crate::producer::delivery::Delivery;
use crate::producer::partitioner::{Partitioner, Partitioning};
use crate::producer::{Identity, ProducerSettings, Written, choose_partitions};
use crate::record::NewRecord;
pub use exclusive::ExclusiveProducer;
use requests::Requests;

/// The last version of InitProducerId without two-phase commit.
pub(crate) const INIT_PRODUCER_ID_VERSION: i16 = 5;

/// The settings of a [`TransactionalProducer`].
#[derive(Clone, Debug)]
pub struct TransactionSettings {
    /// The producer settings. Their `delivery_max` also limits how long a request to a coordinator is retried.
    pub producer: ProducerSettings,
    /// How long a transaction may be open before its coordinator aborts it and fences the producer.
    pub timeout: Duration,
    /// The newest protocol to use. The cluster's feature `transaction.version` may allow only an older one.
    pub protocol_max: TransactionProtocol,
}

impl Default for TransactionSettings {
    fn default() -> TransactionSettings {
        TransactionSettings {
            producer: ProducerSettings::default(),
            // Kafka's `transaction.timeout.ms`.
            timeout: Duration::from_secs(60),
            protocol_max: TransactionProtocol::V2,
        }
    }
}

/// The versions of the transaction protocol.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum TransactionProtocol {
    /// The producer adds each partition to the transaction before it writes there (KIP-98).
    V1,
    /// Brokers add partitions, and every transaction has a new epoch (KIP-890).
    V2,
}

/// Sends records in transactions, one transaction at a time.
#[derive(Debug)]
pub struct TransactionalProducer {
    settings: ProducerSettings,
    leaders: Leaders,
    partitioner: Partitioner,
    requests: Requests,
    identity: Identity,
    state: State,
    /// The partitions that were added to the open transaction by protocol 1.
    added: BTreeSet<PartitionName>,
}

/// The state of the current transaction. Each call sets its failure state before it awaits, in case it is cancelled.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    /// No transaction is open.
    Idle,
    /// Everything that was sent has been acknowledged.
    Open,
    /// A part of the transaction may be missing.
    Failed,
    /// The commit may have taken effect.
    Committing,
    /// The abort has completed, and the producer needs a new epoch.
    Renewing,
    /// The producer has been fenced permanently.
    Fenced,
}

impl TransactionalProducer {
    /// Connects and takes over a transactional id. An earlier producer with this id is fenced, and its open transaction is aborted.
    ///
    /// # Errors
    /// If no broker responds, or the coordinator rejects the id or the timeout.
    pub async fn connect(
        bootstrap: &[String],
        settings: TransactionSettings,
        transactional_id: &str,
    ) -> Result<TransactionalProducer, ClientError> {
        let mut leaders = Leaders::new(bootstrap, settings.producer.connection.clone());
        leaders.refresh(&[], Missing::StaysMissing).await?;
        let features = leaders.call_any(features::VERSION, &features::request(), features::read).await?;
        let protocol = match features.get("transaction.version").map_or(0, |feature| feature.level) {
            2.. => settings.protocol_max,
            _ => TransactionProtocol::V1,
        };
        let mut requests = Requests::new(transactional_id, protocol, &settings);
        let identity = requests.init(&leaders, None).await?;
        let partitioner = Partitioner::new(identity.id.0 as usize);
        let (settings, state, added) = (settings.producer, State::Idle, BTreeSet::new());
        Ok(TransactionalProducer { settings, leaders, partitioner, requests, identity, state, added })
    }

    /// Chooses how keys lead to partitions. The default is that of Java's producer.
    pub fn set_partitioning(&mut self, partitioning: Partitioning) {
        self.partitioner.partitioning = partitioning;
    }

    /// Returns the protocol that this producer uses.
    pub fn protocol(&self) -> TransactionProtocol {
        self.requests.protocol
    }

    /// Returns the producer id and epoch of the current transaction.
    pub fn identity(&self) -> (ProducerId, ProducerEpoch) {
        (self.identity.id, self.identity.epoch)
    }

    /// Sends records as part of the transaction, like [`crate::Producer::send`]. A caller that cancels must abort.
    ///
    /// # Errors
    /// See [the module](self).
    pub async fn send(&mut self, topic: &str, records: &[NewRecord]) -> Result<Vec<Written>, ClientError> {
        self.check_open("send records")?;
        if records.is_empty() {
            return Ok(Vec::new());
        }
        self.state = State::Failed;
        let written = self.deliver(topic, records).await;
        self.settle(written)
    }

    async fn deliver(&mut self, topic: &str, records: &[NewRecord]) -> Result<Vec<Written>, ClientError> {
        let chosen =
            choose_partitions(&mut self.leaders, &mut self.partitioner, &self.settings, topic, records).await?;
        if self.protocol() == TransactionProtocol::V1 {
            let is_new = |partition: &i32| !self.added.contains(&(topic.to_owned(), *partition));
            let new: Vec<i32> = chosen.keys().copied().filter(is_new).collect();
            if !new.is_empty() {
                self.requests.add_partitions(&self.leaders, &self.identity, topic, &new).await?;
                self.added.extend(new.into_iter().map(|partition| (topic.to_owned(), partition)));
            }
        }
        Delivery::new(&mut self.leaders, &self.settings, &mut self.identity, topic, records, chosen).run().await
    }

    /// Adds a group's offsets to the transaction, so that they are committed if and only if the transaction is. A
    /// caller that cancels must abort.
    ///
    /// # Errors
    /// See [the module](self). A member that has lost its partitions gets [`ClientError::MustAbort`].
    pub async fn send_offsets(&mut self, membership: &Membership, offsets: &Offsets) -> Result<(), ClientError> {
        self.check_open("send offsets")?;
        if offsets.is_empty() {
            return Ok(());
        }
        self.state = State::Failed;
        let sent = self.requests.commit_offsets(&self.leaders, &self.identity, membership, offsets).await;
        self.settle(sent)
    }

    /// Commits the transaction, if one is open.
    ///
    /// # Errors
    /// See [the module](self).
    pub async fn commit(&mut self) -> Result<(), ClientError> {
        match self.state {
            State::Idle => return Ok(()),
            State::Committing => {}
            _ => self.check_open("commit")?,
        }
        self.state = State::Committing;
        match self.requests.end(&self.leaders, &mut self.identity, true).await {
            Err(error) if error.code() == Some(ErrorCode::TransactionAbortable) => {
                self.state = State::Failed;
                Err(ClientError::MustAbort(Box::new(error)))
            }
            Err(error) => Err(self.unless_fenced(error)),
            Ok(()) => {
                self.finish();
                Ok(())
            }
        }
    }

    /// Aborts the transaction, if one is open.
    ///
    /// # Errors
    /// See [the module](self).
    pub async fn abort(&mut self) -> Result<(), ClientError> {
        match self.state {
            State::Idle => return Ok(()),
            State::Committing | State::Fenced => return self.check_open("abort"),
            State::Open | State::Failed | State::Renewing => {}
        }
        self.abort_and_renew().await.map_err(|error| self.unless_fenced(error))?;
        self.finish();
        Ok(())
    }

    async fn abort_and_renew(&mut self) -> Result<(), ClientError> {
        let is_v1 = self.protocol() == TransactionProtocol::V1;
        // Protocol 1 keeps the epoch. After a failure, a new one resets the sequence numbers and fences batches in
        // flight.
        let needs_epoch = is_v1 && self.state != State::Open;
        if self.state != State::Renewing {
            self.state = State::Failed;
            match self.requests.end(&self.leaders, &mut self.identity, false).await {
                // The request that would have begun the transaction has failed.
                Err(error) if is_v1 && error.code() == Some(ErrorCode::InvalidTxnState) && self.added.is_empty() => {}
                ended => ended?,
            }
        }
        if needs_epoch {
            self.state = State::Renewing;
            self.identity = self.requests.init(&self.leaders, Some(&self.identity)).await?;
        }
        Ok(())
    }

    fn finish(&mut self) {
        self.state = State::Idle;
        self.added.clear();
    }

    /// Returns an error unless more can be added to the transaction.
    fn check_open(&self, attempt: &'static str) -> Result<(), ClientError> {
        match self.state {
            State::Idle | State::Open => Ok(()),
            State::Failed | State::Renewing => {
                let reason = ClientError::OutOfOrder { attempt, state: "an earlier call failed or was interrupted" };
                Err(ClientError::MustAbort(Box::new(reason)))
            }
            State::Committing => {
                Err(ClientError::OutOfOrder { attempt, state: "the outcome of a commit is unknown; commit again" })
            }
            State::Fenced => Err(ClientError::Fenced { transactional_id: self.requests.transactional_id.clone() }),
        }
    }

    /// Updates the state after an attempt to add to the transaction.
    fn settle<T>(&mut self, outcome: Result<T, ClientError>) -> Result<T, ClientError> {
        match outcome {
            Ok(value) => {
                self.state = State::Open;
                Ok(value)
            }
            // A leader's view of the epoch is not final. The coordinator decides when the caller aborts (KIP-588).
            Err(error @ ClientError::Partition { .. }) if error.code() == Some(ErrorCode::InvalidProducerEpoch) => {
                Err(ClientError::MustAbort(Box::new(error)))
            }
            Err(error) => match self.unless_fenced(error) {
                fenced @ ClientError::Fenced { .. } => Err(fenced),
                error => Err(ClientError::MustAbort(Box::new(error))),
            },
        }
    }

    /// Returns the error, or [`ClientError::Fenced`] if the error says that this producer has lost its transactional id.
    fn unless_fenced(&mut self, error: ClientError) -> ClientError {
        use ErrorCode::{InvalidProducerEpoch, InvalidProducerIdMapping, ProducerFenced};
        if !matches!(error.code(), Some(ProducerFenced | InvalidProducerEpoch | InvalidProducerIdMapping)) {
            return error;
        }
        self.state = State::Fenced;
        ClientError::Fenced { transactional_id: self.requests.transactional_id.clone() }
    }
}
