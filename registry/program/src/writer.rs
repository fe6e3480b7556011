//! Appends to the topic as its only writer.
//!
//! Before its first change, a replica takes a new producer epoch and writes a record without effect. From then on the
//! partition refuses every earlier writer, so what the replica reads up to that record is the whole history. This holds
//! even if several replicas believe that they lead (docs/internals/design/http.md#one-writer).

use std::time::Duration;

use ottla_client::{ClientError, ErrorCode, ExclusiveProducer, NewRecord, ProducerSettings};
use ottla_http::Endpoint;
use ottla_schema_log::{Entry, Record};
use tokio::time::Instant;

use crate::config::Config;

/// How long an epoch is used. Brokers forget idle producers after a day, and could then not fence this one.
const EPOCH_AGE_MAX: Duration = Duration::from_secs(10 * 60);
/// A generation that no group has.
const NO_GENERATION: i32 = -1;

/// The topic's producer.
#[derive(Debug)]
pub(crate) struct Writer {
    endpoint: Endpoint,
    topic: String,
    transactional_id: String,
    timeout: Duration,
    /// Missing before the first change, and after any write whose outcome is not a known success.
    claim: Option<Claim>,
}

#[derive(Debug)]
struct Claim {
    producer: ExclusiveProducer,
    since: Instant,
    /// The generation of the group in which the claim was made. In a later one, another replica may have written.
    generation: i32,
}

/// Why a write failed.
#[derive(Debug)]
pub(crate) enum WriteError {
    /// Another replica has become the writer.
    Fenced,
    /// A record is larger than the topic allows.
    TooLarge,
    /// The records may have been written or not.
    Failed(String),
}

impl Writer {
    /// Creates the writer without connecting.
    pub(crate) fn new(config: &Config) -> Writer {
        let (endpoint, topic) = (config.endpoint.clone(), config.topic.name.clone());
        Writer { endpoint, topic, transactional_id: config.transactional_id(), timeout: config.timeout, claim: None }
    }

    /// Becomes the only writer, unless it is already. The caller then reads to the end of the log.
    pub(crate) async fn claim(&mut self, generation: i32) -> Result<(), WriteError> {
        if self
            .claim
            .as_ref()
            .is_some_and(|claim| claim.generation == generation && claim.since.elapsed() < EPOCH_AGE_MAX)
        {
            return Ok(());
        }
        self.claim = None;
        let connection = self.endpoint.settings.clone();
        let settings = ProducerSettings { connection, delivery_max: self.timeout, ..ProducerSettings::default() };
        let partition = (self.topic.clone(), 0);
        let connecting =
            ExclusiveProducer::connect(&self.endpoint.bootstrap, settings, &self.transactional_id, partition);
        let producer = Box::pin(connecting).await.map_err(|error| self.explain(&error))?;
        self.claim = Some(Claim { producer, since: Instant::now(), generation });
        self.append(vec![Record::Noop.encode()]).await.map(drop)
    }

    /// Becomes the only writer, whoever leads. The next [`Writer::claim`] takes a new epoch again.
    pub(crate) async fn reclaim(&mut self) -> Result<(), WriteError> {
        self.claim = None;
        self.claim(NO_GENERATION).await
    }

    /// Appends entries in order. Returns the offset of the last one, if the brokers have reported it.
    pub(crate) async fn append(&mut self, entries: Vec<Entry>) -> Result<Option<i64>, WriteError> {
        let mut claim = self.claim.take().ok_or(WriteError::Fenced)?;
        let record = |Entry { key, value }| NewRecord { key: Some(key), value, ..NewRecord::default() };
        let records: Vec<NewRecord> = entries.into_iter().map(record).collect();
        let written = Box::pin(claim.producer.send(&records)).await.map_err(|error| self.explain(&error))?;
        self.claim = Some(claim);
        Ok(written.last().and_then(|last| last.offset).map(|offset| offset.0))
    }

    fn explain(&self, error: &ClientError) -> WriteError {
        match error.code() {
            Some(ErrorCode::InvalidProducerEpoch | ErrorCode::ProducerFenced) => WriteError::Fenced,
            Some(ErrorCode::MessageTooLarge | ErrorCode::RecordListTooLarge) => WriteError::TooLarge,
            Some(ErrorCode::TransactionalIdAuthorizationFailed) => WriteError::Failed(format!(
                "the registry's Kafka user may not use the transactional id {:?}; grant it Write on that id",
                self.transactional_id
            )),
            _ => WriteError::Failed(error.to_string()),
        }
    }
}
