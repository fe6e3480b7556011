//! Writes and reads the journal's topic, with the console's own login. No connection is kept between two calls.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use ottla_client::{
    Admin, ClientError, Consumer, ConsumerSettings, Edge, ErrorCode, NewRecord, NewTopic, Offset, OffsetQuery,
    Producer, ProducerSettings, Settings, Start, TopicId,
};

use super::{Entry, RETENTION_MS, TOPIC, json};

/// The size at which the topic loses its oldest entries. It also bounds what a new console reads.
pub(super) const TOPIC_BYTES: u64 = 32 << 20;

/// How long a write or a read is retried.
const RETRY: Duration = Duration::from_secs(3);

/// The way to the cluster that has the topic.
#[derive(Clone, Debug)]
pub(super) struct Link {
    pub(super) bootstrap: Vec<String>,
    pub(super) settings: Settings,
}

/// The place up to which the topic has been read.
pub(super) type Position = Option<(TopicId, Offset)>;

impl Link {
    /// Appends entries, and first creates the topic if it is missing.
    pub(super) async fn write(&self, entries: &[Arc<Entry>]) -> Result<(), ClientError> {
        // A repeated record has the same key, and is compacted away.
        let records = entries.iter().map(|entry| NewRecord {
            key: Some(entry.id.clone().into_bytes()),
            value: Some(json(entry)),
            partition: Some(0),
            ..NewRecord::default()
        });
        let records: Vec<NewRecord> = records.collect();
        let mut admin = Admin::connect(&self.bootstrap, self.settings.clone()).await?;
        // A producer alone would have the brokers create the topic with their default retention.
        if admin.topic(TOPIC).await?.is_none() {
            let brokers = admin.registered_brokers().await?.len();
            match admin.create_topic(&new_topic(brokers)).await {
                Err(error) if error.code() == Some(ErrorCode::TopicAlreadyExists) => {}
                created => created?,
            }
        }
        let settings =
            ProducerSettings { connection: self.settings.clone(), delivery_max: RETRY, ..Default::default() };
        Producer::connect(&self.bootstrap, settings).await?.send(TOPIC, &records).await.map(drop)
    }

    /// Passes on the values from a position to the end, and advances the position. A missing topic has no values.
    pub(super) async fn read(&self, position: &mut Position, mut each: impl FnMut(&[u8])) -> Result<(), ClientError> {
        let mut admin = Admin::connect(&self.bootstrap, self.settings.clone()).await?;
        let Some(topic) = admin.topic(TOPIC).await? else { return Ok(()) };
        let name = (TOPIC.to_owned(), 0);
        let known = position.filter(|(id, _)| *id == topic.id).map(|(_, offset)| offset);
        let ends = admin.offsets([&name], OffsetQuery::Edge(Edge::End)).await?;
        if ends.get(&name).copied() == known {
            return Ok(());
        }
        let settings = ConsumerSettings {
            connection: self.settings.clone(),
            fetch_bytes_max: 1 << 20,
            batch_bytes_max: 2 << 20,
            retry_timeout: RETRY,
            ..Default::default()
        };
        let start = known.map_or(Start::Edge(Edge::Beginning), Start::At);
        let mut consumer = Consumer::read(&self.bootstrap, settings, BTreeMap::from([(name.clone(), start)])).await?;
        while !consumer.has_reached(&ends) {
            consumer.next().await?.iter().filter_map(|record| record.value.as_deref()).for_each(&mut each);
            *position = consumer.positions().get(&name).map(|offset| (topic.id, *offset));
        }
        *position = consumer.positions().get(&name).map(|offset| (topic.id, *offset));
        Ok(())
    }
}

fn new_topic(brokers: usize) -> NewTopic {
    let replicas = brokers.clamp(1, 3);
    let config = [
        ("cleanup.policy", "compact,delete".to_owned()),
        ("retention.ms", RETENTION_MS.to_string()),
        ("retention.bytes", TOPIC_BYTES.to_string()),
        // Retention removes whole segments.
        ("segment.bytes", (TOPIC_BYTES / 4).to_string()),
        ("segment.ms", (RETENTION_MS / 30).to_string()),
        ("min.insync.replicas", replicas.min(2).to_string()),
    ];
    NewTopic {
        name: TOPIC.to_owned(),
        partitions: Some(1),
        replication_factor: Some(replicas as i16),
        config: config.into_iter().map(|(key, value)| (key.to_owned(), value)).collect(),
    }
}
