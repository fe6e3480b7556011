//! Carries out the actions of a cluster's plan that go to its brokers.

use std::collections::{BTreeMap, BTreeSet};

use ottla_client::admin::members::PartitionName;
use ottla_client::admin::quotas::{QuotaChanges, user_entity};
use ottla_client::{ClientError, ConfigChange, Effect, NewTopic};
use ottla_plan::plan::Scope;
use ottla_plan::{Access, Action};
use ottla_vocabulary::{NodeId, Uuid};
use ottla_wire::ErrorCode;

use crate::connection::{connect, connect_for_plan};

/// Carries out an action that goes to the brokers. Returns `None` for any other action. If the brokers reject several
/// partitions, returns the first error.
pub async fn execute(action: &Action) -> Option<Result<(), ClientError>> {
    Some(match action {
        Action::Configure { access, scope, settings, .. } => configure(access, *scope, settings).await,
        Action::SetDefaultQuotas { access, quotas, .. } => set_default_quotas(access, quotas).await,
        Action::ChangeUser { access, name, change, .. } => crate::users::change_one(access, name, change).await,
        Action::Replicate { access, partitions, .. } => reassign(access, partitions).await,
        Action::CreateTopic { access, name, partitions, replicas, config, .. } => {
            let (partitions, replication_factor) = (i32::try_from(*partitions).ok(), i16::try_from(*replicas).ok());
            let topic = NewTopic { name: (*name).to_owned(), partitions, replication_factor, config: config.clone() };
            create_topic(access, &topic).await
        }
        Action::ConfigureTopics { access, key, value, topics, .. } => {
            configure_topics(access, key, *value, topics).await
        }
        Action::Relocate { access, partitions, .. } => relocate(access, partitions).await,
        Action::RemoveVoter { access, node, directory, .. } => remove_voter(access, *node, *directory).await,
        Action::Unregister { access, node, stays_controller, .. } => unregister(access, *node, *stays_controller).await,
        Action::Apply(_)
        | Action::Create(_)
        | Action::Delete { .. }
        | Action::Replace { .. }
        | Action::Scale { .. }
        | Action::Patch { .. }
        | Action::Annotate { .. }
        | Action::Relabel { .. }
        | Action::Resize { .. }
        | Action::RestartPod { .. } => return None,
    })
}

/// Changes dynamic settings of the cluster, a broker or a topic.
async fn configure(
    access: &Access,
    scope: Scope,
    settings: &BTreeMap<String, Option<String>>,
) -> Result<(), ClientError> {
    let change = |value: &Option<String>| value.clone().map_or(ConfigChange::Delete, ConfigChange::Set);
    let changes = settings.iter().map(|(key, value)| (key.clone(), change(value))).collect();
    let mut admin = connect_for_plan(access).await?;
    match scope {
        Scope::Cluster => admin.alter_broker_config(None, &changes).await,
        Scope::Broker(broker) => admin.alter_broker_config(Some(broker), &changes).await,
        Scope::Topic(name) => admin.alter_topic_config(name, &changes).await,
    }
}

/// Sets or removes a setting of topics. Ignores topics that have been deleted in the meantime.
async fn configure_topics(
    access: &Access,
    key: &str,
    value: Option<&str>,
    topics: &[String],
) -> Result<(), ClientError> {
    let change = value.map_or(ConfigChange::Delete, |value| ConfigChange::Set(value.to_owned()));
    let change = BTreeMap::from([(key.to_owned(), change)]);
    let changes = Vec::from_iter(topics.iter().map(|topic| (topic.as_str(), &change)));
    let answers = connect_for_plan(access).await?.alter_topic_configs(&changes).await?;
    answers.into_values().filter_map(Result::err).find(|error| !error.is_unknown_topic()).map_or(Ok(()), Err)
}

/// Changes the default user quotas.
async fn set_default_quotas(access: &Access, quotas: &QuotaChanges) -> Result<(), ClientError> {
    let changes = BTreeMap::from([(user_entity(None), quotas.clone())]);
    let refused = connect_for_plan(access).await?.alter_quotas(&changes, Effect::Apply).await?;
    refused.into_values().next().map_or(Ok(()), Err)
}

/// Creates a topic unless it exists. Uses the longer timeout, because brokers respond only once the partitions have
/// leaders.
async fn create_topic(access: &Access, topic: &NewTopic) -> Result<(), ClientError> {
    match connect(access).await?.create_topic(topic).await {
        Err(error) if is_refused_as(&error, ErrorCode::TopicAlreadyExists) => Ok(()),
        done => done,
    }
}

/// Starts reassigning partitions to other brokers. Ignores partitions that have been deleted in the meantime.
async fn reassign(access: &Access, partitions: &BTreeMap<String, Vec<NodeId>>) -> Result<(), ClientError> {
    let targets = partitions.iter().filter_map(|(partition, replicas)| Some((parsed(partition)?, replicas.clone())));
    let refused = connect_for_plan(access).await?.reassign(&targets.collect()).await?;
    let mut refused = refused.into_values().filter(|error| !is_refused_as(error, ErrorCode::UnknownTopicOrPartition));
    refused.next().map_or(Ok(()), Err)
}

/// Asks the broker behind `access` to move replicas to other log directories. Ignores replicas that it no longer hosts.
async fn relocate(access: &Access, partitions: &BTreeMap<String, BTreeSet<String>>) -> Result<(), ClientError> {
    let parsed = |names: &BTreeSet<String>| names.iter().filter_map(|name| parsed(name)).collect();
    let targets = partitions.iter().map(|(directory, names)| (directory.clone(), parsed(names)));
    let refused = connect_for_plan(access).await?.move_replicas(&targets.collect()).await?;
    let is_gone = |error: &ClientError| {
        is_refused_as(error, ErrorCode::ReplicaNotAvailable) || is_refused_as(error, ErrorCode::UnknownTopicOrPartition)
    };
    let mut refused = refused.into_values().filter(|error| !is_gone(error));
    refused.next().map_or(Ok(()), Err)
}

/// Removes a controller from the quorum's voters.
async fn remove_voter(access: &Access, node: NodeId, directory: Uuid) -> Result<(), ClientError> {
    connect_for_plan(access).await?.remove_voter(node, directory).await
}

/// Unregisters a node as a broker, and as a controller unless it stays one.
async fn unregister(access: &Access, node: NodeId, stays_controller: bool) -> Result<(), ClientError> {
    let mut admin = connect_for_plan(access).await?;
    admin.unregister_broker(node).await?;
    if stays_controller {
        return Ok(());
    }
    match admin.unregister_controller(node).await {
        // Older clusters cannot unregister controllers. The leftover registration is harmless.
        Err(error) if is_refused_as(&error, ErrorCode::UnsupportedVersion) => Ok(()),
        Err(ClientError::NoCommonVersion { .. }) => Ok(()),
        done => done,
    }
}

/// Splits a name such as `orders-3` into topic and partition number.
fn parsed(partition: &str) -> Option<PartitionName> {
    let (topic, number) = partition.rsplit_once('-')?;
    Some((topic.to_owned(), number.parse().ok()?))
}

fn is_refused_as(error: &ClientError, expected: ErrorCode) -> bool {
    matches!(error, ClientError::Refused { code, .. } if *code == expected)
}
