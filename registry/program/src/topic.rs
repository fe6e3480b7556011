//! Creates the topic that holds the schemas, or checks that an existing one keeps them in order and forever.

use std::collections::BTreeMap;

use ottla_client::{Admin, ClientError, ErrorCode, NewTopic};
use ottla_http::Endpoint;

use crate::config::TopicConfig;

/// The size of a record in a new topic. JSON escapes can make a schema of 1 MiB several times as large.
const MESSAGE_BYTES_MAX: usize = 8 * 1024 * 1024;

/// Why the registry cannot start.
#[derive(Debug)]
pub(crate) enum Obstacle {
    /// Users, ACLs and brokers often appear a moment after the registry, so whatever the brokers refuse is retried.
    Temporary(String),
    /// The topic would lose schemas.
    Permanent(String),
}

/// Prepares the topic, and returns the cluster's id.
pub(crate) async fn prepare(endpoint: &Endpoint, topic: &TopicConfig) -> Result<String, Obstacle> {
    let unreachable = |error: ClientError| {
        let remedy = "check kafkastore.bootstrap.servers, the security settings and the network";
        Obstacle::Temporary(format!("cannot reach the brokers at {}: {error}; {remedy}", endpoint.bootstrap.join(",")))
    };
    let mut admin = Admin::connect(&endpoint.bootstrap, endpoint.settings.clone()).await.map_err(unreachable)?;
    let cluster = admin.cluster().await.map_err(unreachable)?;
    match admin.topic(&topic.name).await.map_err(|error| refused("describe", topic, &error))? {
        None => create(&mut admin, topic).await?,
        Some(found) if found.partitions.len() != 1 => {
            return Err(Obstacle::Permanent(format!(
                "kafkastore.topic: the topic must have exactly one partition, to keep changes in order ({} has {}); name \
                 another topic",
                topic.name,
                found.partitions.len()
            )));
        }
        Some(_) if topic.skips_validation => {}
        Some(_) => check_policy(&mut admin, topic).await?,
    }
    Ok(cluster.id)
}

async fn create(admin: &mut Admin, topic: &TopicConfig) -> Result<(), Obstacle> {
    let mut config = BTreeMap::from([
        ("cleanup.policy".to_owned(), "compact".to_owned()),
        ("max.message.bytes".to_owned(), MESSAGE_BYTES_MAX.to_string()),
        // A replica that lacks the last schemas would hand out their ids again.
        ("unclean.leader.election.enable".to_owned(), "false".to_owned()),
    ]);
    config.extend(topic.overrides.clone());
    let mut new = NewTopic { name: topic.name.clone(), partitions: Some(1), replication_factor: None, config };
    let replication_factor = choose_replicas(admin, &new, topic).await?;
    new.replication_factor = Some(replication_factor);
    admin.create_topic(&new).await.map_err(|error| refused("create", topic, &error))?;
    tracing::info!(topic = topic.name, "created the topic for the schemas");
    if replication_factor < topic.replication_factor {
        tracing::warn!(
            topic = topic.name,
            "the topic has {replication_factor} replicas instead of {}, because there are no more brokers; add replicas \
             when you add brokers",
            topic.replication_factor
        );
    }
    Ok(())
}

/// Returns the configured replication factor, or a lower one if the cluster is too small. The topic keeps its replicas
/// for good, so brokers that are starting or restarting must count.
async fn choose_replicas(admin: &mut Admin, new: &NewTopic, topic: &TopicConfig) -> Result<i16, Obstacle> {
    let failed = |error: ClientError| refused("create", topic, &error);
    // This comes first, so that a broker which registers between the requests cannot lower the result.
    let is_incomplete = lacks_brokers(admin, new, None).await.map_err(failed)?;
    let registered = admin.registered_brokers().await.map_err(failed)?.len();
    let registered = i16::try_from(registered.max(1)).unwrap_or(i16::MAX);
    let mut factor = topic.replication_factor;
    // The controller may know of more brokers than the one that listed them.
    while registered < factor && lacks_brokers(admin, new, Some(factor)).await.map_err(failed)? {
        if is_incomplete {
            return Err(Obstacle::Temporary(
                "kafkastore.topic: waiting for more brokers to create the topic, because default.replication.factor \
                 exceeds their number; start them, or lower kafkastore.topic.replication.factor"
                    .to_owned(),
            ));
        }
        factor -= 1;
    }
    Ok(factor)
}

/// Returns whether the controller has too few brokers for this replication factor, or for its default.
async fn lacks_brokers(admin: &mut Admin, new: &NewTopic, factor: Option<i16>) -> Result<bool, ClientError> {
    match admin.check_new_topic(&NewTopic { replication_factor: factor, ..new.clone() }).await {
        Err(error) if error.is_retriable() => Err(error),
        // The creation reports any other refusal that applies to it.
        checked => Ok(checked.is_err_and(|error| error.code() == Some(ErrorCode::InvalidReplicationFactor))),
    }
}

async fn check_policy(admin: &mut Admin, topic: &TopicConfig) -> Result<(), Obstacle> {
    let mut config = admin.topic_config(&topic.name).await.map_err(|error| refused("describe", topic, &error))?;
    let policy = config.remove("cleanup.policy").and_then(|entry| entry.value).unwrap_or_default();
    if policy.split(',').all(|one| one.trim() == "compact") {
        return Ok(());
    }
    Err(Obstacle::Permanent(format!(
        "kafkastore.topic: the topic must have cleanup.policy=compact, or schemas would expire ({} has {policy:?}); change \
         the topic's cleanup.policy",
        topic.name
    )))
}

fn refused(attempt: &str, topic: &TopicConfig, error: &ClientError) -> Obstacle {
    let remedy = match error.code() {
        Some(ErrorCode::TopicAuthorizationFailed) => "; grant Read, Write, Create and DescribeConfigs on the topic",
        Some(ErrorCode::InvalidReplicationFactor) => {
            "; start the brokers that are stopped, or lower kafkastore.topic.replication.factor"
        }
        _ => "",
    };
    Obstacle::Temporary(format!("kafkastore.topic: cannot {attempt} the topic {}: {error}{remedy}", topic.name))
}
