//! Waits for the brokers, creates or checks the three internal topics, and reads them.
//!
//! Whatever the brokers refuse is retried, because users, ACLs and further brokers often appear a moment after the worker.
//! Only a topic that would lose data ends the worker.

use std::time::Duration;

use anyhow::{Result, anyhow};
use ottla_client::backoff::Backoff;
use ottla_client::{Admin, ClientError, ErrorCode, NewTopic};
use ottla_coordination::configs::Configs;
use ottla_coordination::offsets::Offsets;
use ottla_coordination::settings::{InternalTopic, WorkerSettings};
use ottla_coordination::statuses::Statuses;
use tokio::time::Instant;

use crate::internal_topic::Log;
use crate::properties::WorkerProperties;
use crate::rest::Api;
use crate::start_list::pause_unlisted;

/// How often the same cause of waiting is logged.
const REMINDER: Duration = Duration::from_secs(10);

/// The open internal topics of a cluster.
#[derive(Debug)]
pub(crate) struct Topics {
    pub(crate) cluster_id: String,
    pub(crate) configs: Log<Configs>,
    pub(crate) statuses: Log<Statuses>,
    /// Not yet read to its end. Whoever needs offsets does that first.
    pub(crate) offsets: Log<Offsets>,
}

/// Logs why the worker waits, without repeating itself at every attempt.
#[derive(Debug, Default)]
pub(crate) struct Reminder(Option<(String, Instant)>);

enum Failure {
    Retry(String),
    Fatal(String),
}

impl Reminder {
    /// Logs a cause if it is new, or was last logged a while ago.
    pub(crate) fn warn(&mut self, cause: &str) {
        if self.0.as_ref().is_none_or(|(last, at)| last != cause || REMINDER <= at.elapsed()) {
            tracing::warn!("{cause}");
            self.0 = Some((cause.to_owned(), Instant::now()));
        }
    }
}

/// Opens the internal topics. Meanwhile `/health` tells what the worker waits for.
pub(crate) async fn open(properties: &WorkerProperties, api: &Api) -> Result<Topics> {
    let (mut backoff, mut reminder) = (Backoff::new(), Reminder::default());
    loop {
        match try_open(properties).await {
            Ok(topics) => return Ok(topics),
            Err(Failure::Fatal(why)) => return Err(anyhow!(properties.concealment.apply(&why))),
            Err(Failure::Retry(why)) => {
                let why = properties.concealment.apply(&why);
                reminder.warn(&why);
                api.wait_for(why);
            }
        }
        backoff.wait().await;
    }
}

async fn try_open(properties: &WorkerProperties) -> Result<Topics, Failure> {
    let WorkerProperties { settings, endpoint, .. } = properties;
    let unreachable = |error: ClientError| {
        let brokers = endpoint.bootstrap.join(",");
        let remedy = "check bootstrap.servers, the security settings and the network";
        Failure::Retry(format!("cannot reach the brokers at {brokers}: {error}; {remedy}"))
    };
    let mut admin = Admin::connect(&endpoint.bootstrap, endpoint.settings.clone()).await.map_err(unreachable)?;
    let cluster_id = admin.cluster().await.map_err(unreachable)?.id;
    for topic in settings.topics() {
        prepare(&mut admin, settings, topic).await?;
    }
    let reading = async {
        let (configs, statuses, offsets) = tokio::try_join!(
            Box::pin(Log::open(endpoint, &settings.config_topic.name)),
            Box::pin(Log::open(endpoint, &settings.status_topic.name)),
            Box::pin(Log::open(endpoint, &settings.offset_topic.name)),
        )?;
        tokio::try_join!(configs.read_to_end(), statuses.read_to_end())?;
        pause_unlisted(&properties.path, &configs).await?;
        anyhow::Ok(Topics { cluster_id, configs, statuses, offsets })
    };
    reading.await.map_err(|why| Failure::Retry(format!("{why:#}")))
}

/// Creates a topic, or checks that it keeps the last record of each key forever.
async fn prepare(admin: &mut Admin, settings: &WorkerSettings, topic: &InternalTopic) -> Result<(), Failure> {
    let InternalTopic { key, name, .. } = topic;
    let refused = |attempt: &str, error: ClientError| {
        let remedy = match error.code() {
            Some(ErrorCode::InvalidReplicationFactor) => {
                format!("; set {}replication.factor to -1, or add brokers", key.trim_end_matches("topic"))
            }
            Some(ErrorCode::TopicAuthorizationFailed) => "; grant the worker's user access to the topic".to_owned(),
            _ => String::new(),
        };
        Failure::Retry(format!("{key}: cannot {attempt} the topic {name}: {error}{remedy}"))
    };
    let Some(found) = admin.topic(name).await.map_err(|error| refused("describe", error))? else {
        if !settings.creates_topics {
            let remedy = "create it, or set internal.topics.automatic.creation.enable to true";
            return Err(Failure::Fatal(format!("{key}: the topic must exist (got {name:?}); {remedy}")));
        }
        let InternalTopic { name, partitions, replication_factor, config, .. } = topic.clone();
        let replication_factor = ottla_mirror::replication_factor(admin, replication_factor).await;
        let replication_factor = replication_factor.map_err(|error| refused("create", error))?;
        admin
            .create_topic(&NewTopic { name, partitions, replication_factor, config })
            .await
            .map_err(|error| refused("create", error))?;
        tracing::info!(topic = topic.name, "created an internal topic");
        return Ok(());
    };
    if *topic == settings.config_topic && found.partitions.len() != 1 {
        let rule = "the topic must have exactly one partition, to keep changes in order";
        return Err(Failure::Fatal(format!(
            "{key}: {rule} ({name} has {}); name another topic",
            found.partitions.len()
        )));
    }
    let policy = match admin.topic_config(name).await {
        Ok(mut config) => config.remove("cleanup.policy").and_then(|entry| entry.value),
        // Apache's worker does not need this permission either.
        Err(error) if error.code() == Some(ErrorCode::TopicAuthorizationFailed) => None,
        Err(error) => return Err(refused("describe", error)),
    };
    match policy {
        Some(policy) if policy.split(',').any(|one| one.trim() != "compact") => Err(Failure::Fatal(format!(
            "{key}: the topic must have cleanup.policy=compact, or connectors and offsets would expire \
             ({name} has {policy:?}); change the topic's cleanup.policy"
        ))),
        Some(_) => Ok(()),
        None => {
            tracing::warn!(
                topic = name,
                "cannot check that cleanup.policy is compact without the DescribeConfigs permission"
            );
            Ok(())
        }
    }
}
