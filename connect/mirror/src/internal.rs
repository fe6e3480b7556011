//! The mirror's own topics: runs, offset syncs, checkpoints, heartbeats and a migration's status. Each is compacted and has
//! one partition.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::time::Duration;

use ottla_client::{
    Admin, ClientError, Consumer, ConsumerSettings, Edge, ErrorCode, Isolation, NewRecord, NewTopic, Producer,
    ProducerSettings, Record,
};
use ottla_mirroring::client::Role;
use ottla_mirroring::formats::KeyValue;
use ottla_mirroring::migration::status_topic;
use ottla_mirroring::policy::HEARTBEATS_TOPIC;
use parking_lot::Mutex;

use crate::report::{Failure, Report, is_denied};
use crate::{Context, Endpoint, SettingError, replication_factor};

/// The pause after a failed attempt to use one of these topics.
pub(crate) const RETRY_PAUSE: Duration = Duration::from_secs(1);

/// One of the mirror's own topics.
#[derive(Clone, Debug)]
pub(crate) struct InternalTopic {
    pub(crate) name: String,
    replication_factor: Option<i16>,
    /// The endpoint through which the topic is created.
    admin: Endpoint,
}

/// Writes to an internal topic, and creates it if necessary.
#[derive(Debug)]
pub(crate) struct Writer {
    pub(crate) topic: InternalTopic,
    endpoint: Endpoint,
    producer: Option<Producer>,
}

impl InternalTopic {
    /// Returns MirrorMaker's offset syncs topic.
    pub(crate) fn syncs(context: &Context) -> Result<InternalTopic, SettingError> {
        let (name, replication_factor) = (context.settings.syncs_topic(), context.settings.syncs_replication_factor);
        let admin = context.syncs_endpoint(Role::SourceAdmin, Role::TargetAdmin)?;
        Ok(InternalTopic { name, replication_factor, admin })
    }

    /// Returns the runs topic. It is replicated like the topics that it describes.
    pub(crate) fn runs(context: &Context) -> Result<InternalTopic, SettingError> {
        let (name, replication_factor) = (context.settings.policy.runs_topic(), context.settings.replication_factor);
        Ok(InternalTopic { name, replication_factor, admin: context.endpoint(Role::TargetAdmin)? })
    }

    /// Returns the runs topic of the opposite mirror. It is replicated like the offset syncs, which are usually beside it.
    pub(crate) fn opposite_runs(context: &Context) -> Result<InternalTopic, SettingError> {
        let name = context.settings.policy.opposite_runs_topic();
        let replication_factor = context.settings.syncs_replication_factor;
        Ok(InternalTopic { name, replication_factor, admin: context.endpoint(Role::SourceAdmin)? })
    }

    /// Returns the status topic of a migration.
    pub(crate) fn migration(context: &Context) -> Result<InternalTopic, SettingError> {
        Ok(InternalTopic { name: status_topic(&context.settings.policy.source), ..InternalTopic::runs(context)? })
    }

    /// Returns the checkpoints topic.
    pub(crate) fn checkpoints(context: &Context) -> Result<InternalTopic, SettingError> {
        let name = context.settings.policy.checkpoints_topic();
        let replication_factor = context.settings.checkpoints_replication_factor;
        Ok(InternalTopic { name, replication_factor, admin: context.endpoint(Role::TargetAdmin)? })
    }

    /// Returns the heartbeats topic.
    pub(crate) fn heartbeats(context: &Context) -> Result<InternalTopic, SettingError> {
        let (name, replication_factor) = (HEARTBEATS_TOPIC.to_owned(), context.settings.heartbeats_replication_factor);
        Ok(InternalTopic { name, replication_factor, admin: context.endpoint(Role::TargetAdmin)? })
    }

    /// Creates the topic unless it exists. As in Java, a user who may not create it relies on its being there.
    pub(crate) async fn ensure(&self) -> Result<(), ClientError> {
        let mut admin = Admin::connect(&self.admin.bootstrap, self.admin.settings.clone()).await?;
        // The active segment is never compacted, and a checkpoint task reads all of it when it starts.
        let config = [("cleanup.policy", "compact"), ("segment.bytes", "16777216")];
        let config = BTreeMap::from(config.map(|(key, value)| (key.to_owned(), value.to_owned())));
        let name = self.name.clone();
        let replication_factor = replication_factor(&mut admin, self.replication_factor).await?;
        match admin.create_topic(&NewTopic { name, partitions: Some(1), replication_factor, config }).await {
            Err(error) if error.code() == Some(ErrorCode::TopicAlreadyExists) || is_denied(&error) => Ok(()),
            created => created,
        }
    }
}

impl Writer {
    pub(crate) fn new(topic: InternalTopic, endpoint: Endpoint) -> Writer {
        Writer { topic, endpoint, producer: None }
    }

    /// Writes records in order. After an error, some of them may have been written.
    pub(crate) async fn write(&mut self, records: impl IntoIterator<Item = KeyValue>) -> Result<(), ClientError> {
        self.send(records.into_iter().map(new_record).collect()).await
    }

    /// Like [`Writer::write`], for records from [`new_record`].
    pub(crate) async fn send(&mut self, records: Vec<NewRecord>) -> Result<(), ClientError> {
        if records.is_empty() {
            return Ok(());
        }
        // A producer is kept only after a success, so that a deleted topic is created again.
        let mut producer = match self.producer.take() {
            Some(producer) => producer,
            None => {
                self.topic.ensure().await?;
                producer(&self.endpoint).await?
            }
        };
        producer.send(&self.topic.name, &records).await?;
        self.producer = Some(producer);
        Ok(())
    }
}

/// Connects a producer that gives up after the timeout of one request.
pub(crate) async fn producer(endpoint: &Endpoint) -> Result<Producer, ClientError> {
    let connection = endpoint.settings.clone();
    let settings = ProducerSettings { delivery_max: connection.timeout, connection, ..Default::default() };
    Producer::connect(&endpoint.bootstrap, settings).await
}

/// Returns a record for an internal topic.
pub(crate) fn new_record((key, value): KeyValue) -> NewRecord {
    NewRecord { key: Some(key), value: Some(value), partition: Some(0), ..NewRecord::default() }
}

/// Applies a record's key and value, or the whole record.
#[derive(Debug)]
enum Replay<T> {
    KeyValue(fn(&mut T, &[u8], &[u8])),
    Record(fn(&mut T, &Record)),
}

/// The contents of an internal topic, kept up to date.
#[derive(Debug)]
pub(crate) struct Follower<T> {
    /// `None` until the topic has been read to its end. A missing or unreadable topic counts as empty.
    pub(crate) contents: Mutex<Option<T>>,
    topic: String,
    endpoint: Endpoint,
    replay: Replay<T>,
    is_required: bool,
}

impl<T: Default> Follower<T> {
    pub(crate) fn new(topic: String, endpoint: Endpoint, replay: fn(&mut T, &[u8], &[u8])) -> Follower<T> {
        Follower { contents: Mutex::new(None), topic, endpoint, replay: Replay::KeyValue(replay), is_required: false }
    }

    pub(crate) fn of_records(topic: String, endpoint: Endpoint, replay: fn(&mut T, &Record)) -> Follower<T> {
        Follower { contents: Mutex::new(None), topic, endpoint, replay: Replay::Record(replay), is_required: false }
    }

    /// Makes `run` report a forbidden topic as a failure, instead of counting it as empty.
    pub(crate) fn required(self) -> Follower<T> {
        Follower { is_required: true, ..self }
    }

    /// Reads the topic until the future is dropped.
    pub(crate) async fn run(&self, report: &Report) -> Infallible {
        loop {
            let Err(error) = self.read(report).await;
            let failure = Failure::of(format_args!("read topic {}", self.topic), &error);
            let is_excused = is_denied(&error) && !self.is_required;
            if error.is_unknown_topic() || is_excused {
                self.contents.lock().get_or_insert_default();
            }
            if error.is_unknown_topic() {
                report.resolve(&self.topic);
            } else {
                report.fail(&self.topic, if is_excused { failure.logged() } else { failure });
            }
            tokio::time::sleep(RETRY_PAUSE).await;
        }
    }

    /// Reads the topic to its end, without following it. A missing or forbidden topic counts as empty.
    pub(crate) async fn read_once(&self) -> Result<T, ClientError> {
        match self.read_to_end().await {
            Err(error) if error.is_unknown_topic() || is_denied(&error) => Ok(T::default()),
            read => read.map(|(_, contents)| contents),
        }
    }

    /// Like [`Follower::read_once`], but fails for a missing or forbidden topic.
    pub(crate) async fn read_existing(&self) -> Result<T, ClientError> {
        Ok(self.read_to_end().await?.1)
    }

    async fn read(&self, report: &Report) -> Result<Infallible, ClientError> {
        // Older records alone may be wrong, so they are not shared.
        let (mut consumer, contents) = self.read_to_end().await?;
        *self.contents.lock() = Some(contents);
        report.resolve(&self.topic);
        loop {
            let records = consumer.next().await?;
            self.apply(self.contents.lock().get_or_insert_default(), &records);
        }
    }

    async fn read_to_end(&self) -> Result<(Consumer, T), ClientError> {
        let settings = ConsumerSettings {
            connection: self.endpoint.settings.clone(),
            // Java writes checkpoints in transactions if exactly-once support is enabled.
            isolation: Isolation::ReadCommitted,
            fetch_bytes_max: 256 * 1024,
            ..ConsumerSettings::default()
        };
        let mut consumer =
            Consumer::read_topic(&self.endpoint.bootstrap, settings, &self.topic, Edge::Beginning).await?;
        let ends = consumer.end_offsets().await?;
        let mut contents = T::default();
        while !consumer.has_reached(&ends) {
            self.apply(&mut contents, &consumer.next().await?);
        }
        Ok((consumer, contents))
    }

    fn apply(&self, contents: &mut T, records: &[Record]) {
        for record in records {
            match (&self.replay, &record.key, &record.value) {
                (Replay::KeyValue(replay), Some(key), Some(value)) => replay(contents, key, value),
                (Replay::KeyValue(_), ..) => {}
                (Replay::Record(replay), ..) => replay(contents, record),
            }
        }
    }
}
