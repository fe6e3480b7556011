//! Carries out the actions of a cluster's plan that are for its brokers.

use std::collections::{BTreeMap, BTreeSet};

use ottla_client::admin::members::PartitionName;
use ottla_client::admin::quotas::{QuotaChanges, user_entity};
use ottla_client::{ClientError, ConfigChange, Effect, NewTopic};
use ottla_plan::plan::Scope;
use ottla_plan::{Access, Action};
use ottla_vocabulary::{NodeId, Uuid};
use ottla_wire::ErrorCode;

use crate::connection::{connect, connect_for_plan};

/// Carries out an action that is for brokers. Returns `None` for any other action. When brokers refuse several partitions, the error is
/// that of the first.
pub async fn carry_out(action: &Action) -> Option<Result<(), ClientError>> {
    Some(match action {
        Action::Configure { access, scope, settings, .. } => configure(access, *scope, settings).await,
        Action::SetDefaultQuotas { access, quotas, .. } => set_default_quotas(access, quotas).await,
        Action::Reassign { access, partitions, .. } | Action::Replicate { access, partitions, .. } => {
            reassign(access, partitions).await
        }
        Action::CreateTopic { access, name, partitions, replicas, config, .. } => {
            let (partitions, replication_factor) = (i32::try_from(*partitions).ok(), i16::try_from(*replicas).ok());
            let topic = NewTopic { name: (*name).to_owned(), partitions, replication_factor, config: config.clone() };
            create_topic(access, &topic).await
        }
        Action::Relocate { access, partitions, .. } => relocate(access, partitions).await,
        Action::RemoveVoter { access, node, directory, .. } => remove_voter(access, *node, *directory).await,
        Action::Unregister { access, node, .. } => unregister(access, *node).await,
        Action::Apply(_)
        | Action::Delete { .. }
        | Action::Replace { .. }
        | Action::Annotate { .. }
        | Action::Relabel { .. }
        | Action::RestartPod { .. } => return None,
    })
}

/// Changes settings while brokers run.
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

/// Changes the quotas of users that have none of their own.
async fn set_default_quotas(access: &Access, quotas: &QuotaChanges) -> Result<(), ClientError> {
    let changes = BTreeMap::from([(user_entity(None), quotas.clone())]);
    let refused = connect_for_plan(access).await?.alter_quotas(&changes, Effect::Apply).await?;
    refused.into_values().next().map_or(Ok(()), Err)
}

/// Creates a topic unless it exists. Brokers answer once its partitions have leaders, which takes longer than other actions.
async fn create_topic(access: &Access, topic: &NewTopic) -> Result<(), ClientError> {
    match connect(access).await?.create_topic(topic).await {
        Err(error) if is_refused_as(&error, ErrorCode::TopicAlreadyExists) => Ok(()),
        done => done,
    }
}

/// Has partitions copied to other brokers, and deleted where they are no longer wanted. Those that were deleted meanwhile are left out.
async fn reassign(access: &Access, partitions: &BTreeMap<String, Vec<NodeId>>) -> Result<(), ClientError> {
    let targets = partitions.iter().filter_map(|(partition, replicas)| Some((parsed(partition)?, replicas.clone())));
    let refused = connect_for_plan(access).await?.reassign(&targets.collect()).await?;
    let mut refused = refused.into_values().filter(|error| !is_refused_as(error, ErrorCode::UnknownTopicOrPartition));
    refused.next().map_or(Ok(()), Err)
}

/// Has the broker that the access leads to move replicas to other directories. Those that it has no more are left out.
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

/// Takes a controller's vote away.
async fn remove_voter(access: &Access, node: NodeId, directory: Uuid) -> Result<(), ClientError> {
    connect_for_plan(access).await?.remove_voter(node, directory).await
}

/// Has the cluster forget a node, whatever its roles were.
async fn unregister(access: &Access, node: NodeId) -> Result<(), ClientError> {
    let mut admin = connect_for_plan(access).await?;
    admin.unregister_broker(node).await?;
    match admin.unregister_controller(node).await {
        // An older cluster keeps the registrations of its controllers. They bind nobody.
        Err(error) if is_refused_as(&error, ErrorCode::UnsupportedVersion) => Ok(()),
        Err(ClientError::NoCommonVersion { .. }) => Ok(()),
        done => done,
    }
}

/// Topic and number of a partition such as `orders-3`.
fn parsed(partition: &str) -> Option<PartitionName> {
    let (topic, number) = partition.rsplit_once('-')?;
    Some((topic.to_owned(), number.parse().ok()?))
}

fn is_refused_as(error: &ClientError, expected: ErrorCode) -> bool {
    matches!(error, ClientError::Refused { code, .. } if *code == expected)
}
