//! Sends records and waits until the brokers have acknowledged all of them.
//!
//! A batch is acknowledged when all in-sync replicas have it, by default. The producer is idempotent: each batch carries
//! a producer id and a sequence number, so the broker discards a retry of a batch that it already has.
//!
//! Deliberately not here: [transactions](crate::transaction), and lingering. Each send batches only the records it is
//! given, so pass many at once, or use a [`shared`] producer.

pub(crate) mod delivery;
pub(crate) mod partitioner;
mod request;
pub mod shared;

use std::collections::BTreeMap;
use std::time::Duration;

use ottla_records::Compression;
use ottla_vocabulary::{Offset, ProducerEpoch, ProducerId, Sequence};
use ottla_wire::{InitProducerIdRequest, InitProducerIdResponse};
use tokio::time::Instant;

use crate::admin::members::PartitionName;
use crate::admin::{Settings, check};
use crate::backoff::Backoff;
use crate::connection::Answer;
use crate::error::ClientError;
use crate::leaders::Leaders;
use crate::metadata::Missing;
use crate::record::NewRecord;
use crate::transaction::TransactionProtocol;
use delivery::Delivery;
use partitioner::{Partitioner, Partitioning};

/// The settings of a [`Producer`].
#[derive(Clone, Debug)]
pub struct ProducerSettings {
    /// The connection settings.
    pub connection: Settings,
    /// Which replicas have a batch when it is acknowledged. Transactions always wait for all.
    pub acks: Acks,
    /// How batches are compressed.
    pub compression: Compression,
    /// The maximum size of a batch before compression. A larger record gets a batch of its own, which the broker
    /// rejects if it exceeds the topic's `max.message.bytes`.
    pub batch_bytes_max: usize,
    /// How long a batch is retried. A request in flight at that point is still awaited.
    pub delivery_max: Duration,
}

/// The replicas that have a batch when it is acknowledged.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Acks {
    /// All in-sync replicas.
    All = -1,
    /// The leader. The batch is lost if the leader fails before another replica has copied it.
    Leader = 1,
}

impl Default for ProducerSettings {
    fn default() -> ProducerSettings {
        ProducerSettings {
            connection: Settings { client_id: "ottla-producer".to_owned(), ..Settings::default() },
            acks: Acks::All,
            compression: Compression::default(),
            // By default, brokers accept 1 MiB plus the batch header.
            batch_bytes_max: 1_000_000,
            // Kafka's `delivery.timeout.ms`: longer than a broker takes to restart.
            delivery_max: Duration::from_secs(120),
        }
    }
}

/// Where a record was written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Written {
    /// The partition.
    pub partition: i32,
    /// The offset; `None` if the record was a duplicate whose offset the broker no longer remembers.
    pub offset: Option<Offset>,
}

/// Sends records.
#[derive(Debug)]
pub struct Producer {
    settings: ProducerSettings,
    leaders: Leaders,
    partitioner: Partitioner,
    identity: Option<Identity>,
}

/// The producer id and sequence numbers, by which brokers detect duplicate batches.
#[derive(Debug)]
pub(crate) struct Identity {
    pub(crate) id: ProducerId,
    pub(crate) epoch: ProducerEpoch,
    /// The next sequence number of each partition; 0 if absent.
    pub(crate) next: BTreeMap<PartitionName, Sequence>,
    /// The transactional id and the protocol of a producer that writes transactions.
    pub(crate) transaction: Option<(String, TransactionProtocol)>,
}

impl Producer {
    /// Connects to the first of these addresses (`host:port`) that answers.
    ///
    /// # Errors
    /// If no address accepts a connection, or the brokers do not issue a producer id.
    pub async fn connect(bootstrap: &[String], settings: ProducerSettings) -> Result<Producer, ClientError> {
        let mut leaders = Leaders::new(bootstrap, settings.connection.clone());
        leaders.refresh(&[], Missing::StaysMissing).await?;
        let identity = new_identity(&mut leaders, settings.delivery_max).await?;
        let partitioner = Partitioner::new(identity.id.0 as usize);
        Ok(Producer { settings, leaders, partitioner, identity: Some(identity) })
    }

    /// Chooses how keys lead to partitions. The default is that of Java's producer.
    pub fn set_partitioning(&mut self, partitioning: Partitioning) {
        self.partitioner.partitioning = partitioning;
    }

    /// Sends records to a topic and waits until all are acknowledged. Returns the partition and offset of each record.
    /// The records of one partition keep their order. A missing topic is created if the brokers have
    /// `auto.create.topics.enable`.
    ///
    /// After an error or cancellation, some of the records may have been written. Sending them again may duplicate
    /// those.
    ///
    /// # Errors
    /// [`ClientError::Partition`] with the partition that failed first; [`ClientError::Refused`] with
    /// `UnknownTopicOrPartition` when there is no such topic or partition.
    pub async fn send(&mut self, topic: &str, records: &[NewRecord]) -> Result<Vec<Written>, ClientError> {
        let chosen =
            choose_partitions(&mut self.leaders, &mut self.partitioner, &self.settings, topic, records).await?;
        // Restored only on success. After a failure the expected sequence numbers are unknown, so the next send gets a
        // new producer id.
        let mut identity = match self.identity.take() {
            Some(identity) => identity,
            None => new_identity(&mut self.leaders, self.settings.delivery_max).await?,
        };
        let delivery = Delivery::new(&mut self.leaders, &self.settings, &mut identity, topic, records, chosen);
        let written = delivery.run().await?;
        self.identity = Some(identity);
        Ok(written)
    }
}

/// Returns the records of each partition, as indexes into `records`.
pub(crate) async fn choose_partitions(
    leaders: &mut Leaders,
    partitioner: &mut Partitioner,
    settings: &ProducerSettings,
    topic: &str,
    records: &[NewRecord],
) -> Result<BTreeMap<i32, Vec<usize>>, ClientError> {
    // Partitions are numbered from 0 without gaps, so checking the highest suffices. A negative one fails the check.
    let named = records.iter().filter_map(|record| record.partition);
    let last = named.clone().find(|partition| *partition < 0).or(named.max()).unwrap_or(0);
    let partitions = leaders.partitions(topic, last, Missing::MayBeCreated).await?;
    let mut chosen: BTreeMap<i32, Vec<usize>> = BTreeMap::new();
    for (index, record) in records.iter().enumerate() {
        chosen.entry(partitioner.choose(record, partitions, settings.batch_bytes_max)).or_default().push(index);
    }
    partitioner.end_batch();
    Ok(chosen)
}

/// Asks any broker for a producer id. Retries, because a broker that has just started may have none yet.
pub(crate) async fn new_identity(leaders: &mut Leaders, timeout: Duration) -> Result<Identity, ClientError> {
    let deadline = Instant::now() + timeout;
    let mut backoff = Backoff::new();
    let request = InitProducerIdRequest { transactional_id: None, ..Default::default() };
    loop {
        let refused = match leaders.call_any(i16::MAX, &request, read_identity).await {
            Err(error) if error.is_retriable() && Instant::now() < deadline => error,
            settled => return settled,
        };
        tracing::debug!(error = %refused, "no producer id yet");
        backoff.wait().await;
    }
}

/// Parses an InitProducerId response.
pub(crate) fn read_identity(answer: &Answer<'_>) -> Result<Identity, ClientError> {
    let response: InitProducerIdResponse = answer.read()?;
    check("InitProducerId", response.error_code, None)?;
    let (id, epoch) = (ProducerId(response.producer_id), ProducerEpoch(response.producer_epoch));
    Ok(Identity { id, epoch, next: BTreeMap::new(), transaction: None })
}
