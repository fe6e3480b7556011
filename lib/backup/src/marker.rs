//! The state of a restore, which is kept in the new cluster.
//!
//! An empty topic has the point in time and the source in its name. It loses `max.message.bytes` once everything is
//! written, and `ottla.import` at the end. It stays, so that repeating a finished restore changes nothing.
//!
//! Ordinary clients can create such a topic. So while the restore is unfinished, a default of all brokers vouches for it.
//! That key has the same parts in its name, because brokers hide the values of unknown keys. Older releases set no such
//! key, so a topic without one counts if the other topics bear it out.

use anyhow::{Result, bail, ensure};
use ottla_archive::manifest::Topics;
use ottla_client::admin::check;
use ottla_client::admin::configs::ResourceType;
use ottla_client::{Admin, ConfigChange, ConfigSource, Edge, Effect, ErrorCode, Isolation};
use ottla_config::catalogue::IMPORT_KEY;

use crate::cluster::edges;
use crate::metadata::{self, unless};

const TOPIC_PREFIX: &str = "__ottla_restore-";
const KEY_PREFIX: &str = "ottla.restore.";
pub(crate) const SIZE_KEY: &str = "max.message.bytes";

/// The restore that a cluster has seen.
#[derive(Default)]
pub(crate) struct Marker {
    pub(crate) time: i64,
    pub(crate) source: String,
    /// Set if the brokers' defaults name this restore.
    pub(crate) is_vouched: bool,
    /// Set once everything is written. The topics may still be closed to producers.
    pub(crate) is_written: bool,
    pub(crate) is_finished: bool,
}

impl Marker {
    /// Returns the restore that is vouched for, or else an unfinished one, or else any.
    pub(crate) async fn observe(admin: &mut Admin) -> Result<Option<Marker>> {
        let mut markers = match Marker::vouched(admin).await? {
            Some(marker) => vec![marker],
            None => admin.topics().await?.iter().filter_map(|topic| Marker::of_topic(&topic.name)).collect(),
        };
        for marker in &mut markers {
            let config = unless(ErrorCode::UnknownTopicOrPartition, admin.topic_config(&marker.topic()).await)?;
            let imports = config.get(IMPORT_KEY).is_some_and(|entry| entry.value.as_deref() == Some("true"));
            marker.is_written = config.get(SIZE_KEY).is_some_and(|entry| entry.source != ConfigSource::Topic);
            marker.is_finished = !imports && !marker.is_vouched;
        }
        Ok(markers.into_iter().min_by_key(|marker| marker.is_finished))
    }

    pub(crate) fn of_topic(name: &str) -> Option<Marker> {
        Marker::parse(name.strip_prefix(TOPIC_PREFIX)?)
    }

    pub(crate) fn topic(&self) -> String {
        format!("{TOPIC_PREFIX}{}-{}", self.time, self.source)
    }

    /// Sets or removes the key. A user who may not do so leaves only the topic, as older releases do.
    pub(crate) async fn set_vouched(&self, admin: &mut Admin, is_vouched: bool) -> Result<()> {
        let change = if is_vouched { ConfigChange::Set("unfinished".to_owned()) } else { ConfigChange::Delete };
        let altered =
            admin.alter_config((ResourceType::Broker, ""), &[(self.key(), change)].into(), Effect::Apply).await;
        Ok(unless(ErrorCode::ClusterAuthorizationFailed, altered)?)
    }

    /// Removes an unfinished restore whose topics have been deleted, so that another can begin. Returns whether it did.
    pub(crate) async fn remove_if_abandoned(&self, admin: &mut Admin) -> Result<bool> {
        if !self.is_vouched {
            return Ok(false);
        }
        // KafkaTopics and clients may have recreated the topics.
        let topics = metadata::topics(admin).await?;
        if topics.values().any(metadata::is_imported) || has_records(admin, &topics).await? {
            return Ok(false);
        }
        unless(ErrorCode::UnknownTopicOrPartition, admin.delete_topic(&self.topic()).await)?;
        self.set_vouched(admin, false).await.map(|()| true)
    }

    /// Fails with a retriable error until all brokers know that the restore has finished, and so accept producers.
    pub(crate) async fn await_finished(&self, admin: &mut Admin) -> Result<()> {
        for broker in admin.cluster().await?.brokers {
            let admin = &mut admin.at_broker(broker).await?;
            if metadata::imports(admin, &self.topic()).await? || Marker::vouched(admin).await?.is_some() {
                check(
                    "DescribeConfigs",
                    ErrorCode::RequestTimedOut.code(),
                    Some("a broker has not opened the topics yet"),
                )?;
            }
        }
        Ok(())
    }

    async fn vouched(admin: &mut Admin) -> Result<Option<Marker>> {
        let defaults = unless(ErrorCode::ClusterAuthorizationFailed, admin.config(ResourceType::Broker, "").await)?;
        let marker = defaults.keys().find_map(|key| Marker::parse(key.strip_prefix(KEY_PREFIX)?));
        Ok(marker.map(|marker| Marker { is_vouched: true, ..marker }))
    }

    fn parse(text: &str) -> Option<Marker> {
        let (time, source) = text.split_once('-')?;
        Some(Marker { time: time.parse().ok()?, source: source.to_owned(), ..Marker::default() })
    }

    fn key(&self) -> String {
        format!("{KEY_PREFIX}{}-{}", self.time, self.source)
    }
}

/// Fails while a restore into this cluster has not finished. Returns a warning if only a topic claims so.
pub(crate) async fn check_finished(admin: &mut Admin) -> Result<Option<String>> {
    let Some(marker) = Marker::observe(admin).await?.filter(|marker| !marker.is_finished) else { return Ok(None) };
    let claim = format!("the topic {} says that this cluster is only partly restored", marker.topic());
    if marker.is_vouched {
        bail!(
            "{claim}; finish `ottla restore` first, or abandon it: delete that topic, and {} from the brokers' defaults",
            marker.key()
        );
    }
    // A restore begins without records, and writes only to closed topics.
    let mut open = metadata::topics(admin).await?;
    open.retain(|_, topic| !metadata::is_imported(topic));
    let is_in_use = has_records(admin, &open).await?;
    let message = format!("{claim}; finish `ottla restore`, or delete that topic if no restore was started");
    ensure!(is_in_use, message);
    Ok(Some(message))
}

async fn has_records(admin: &mut Admin, topics: &Topics) -> Result<bool> {
    Ok(edges(admin, topics, Edge::End, Isolation::ReadUncommitted).await?.values().any(|end| 0 < end.0))
}
