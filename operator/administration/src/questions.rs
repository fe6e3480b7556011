//! Answers the questions of a cluster's plan by querying its brokers.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use ottla_client::admin::brokers::BrokerSetting;
use ottla_client::admin::directories::LogDirectory;
use ottla_client::admin::members::{Broker, PartitionName, Voter};
use ottla_client::admin::quotas::user_entity;
use ottla_client::{Admin, ClientError, ConfigSource, Partition, Topic};
use ottla_config::features::{KRAFT_VERSION, METADATA_VERSION, MetadataVersion};
use ottla_plan::question::{
    Assignments, Members, ObservedBroker, ObservedDirectory, ObservedPartition, ObservedVoter, Setting,
};
use ottla_plan::quotas::Quotas;
use ottla_plan::{Access, Answer, Question};
use ottla_vocabulary::NodeId;

use crate::connection::connect_for_plan;
use crate::health::HealthProbe;
use crate::users::login;

/// A voter that lags by more than this is not caught up. Voters fetch twice a second.
const BEHIND_MAX: Duration = Duration::from_secs(10);

/// Answers a question by querying the brokers. Returns `None` for questions that brokers cannot answer.
///
/// A failed request is part of the answer: the plan decides what it means.
pub async fn answer(question: &Question) -> Option<Answer> {
    let text = |error: ClientError| error.to_string();
    Some(match question {
        Question::Partitions(access)
        | Question::Assignments(access)
        | Question::Members(access)
        | Question::TieredTopics(access)
        | Question::TopicValues(access, _)
        | Question::OwnValues(access, ..) => {
            let asked = async { answer_as(&mut connect_for_plan(access).await?, question).await };
            return asked.await.unwrap_or_else(|error| question.failed(&text(error)));
        }
        Question::Quorum(access) => Answer::Members(quorum(access).await.map_err(text)),
        Question::Health(access) => Answer::Health(HealthProbe::default().ask(access).await),
        Question::Directories(access) => Answer::Directories(directories(access).await.map_err(text)),
        Question::DefaultQuotas(access) => Answer::DefaultQuotas(default_quotas(access).await.map_err(text)),
        Question::Login { access, name, with_rules } => {
            Answer::Login(login(access, name, *with_rules).await.map_err(text))
        }
        Question::Settings { broker, access, keys } => {
            let asked = async { settings(&mut connect_for_plan(access).await?, *broker, keys).await };
            Answer::Settings(asked.await.map_err(text))
        }
        Question::Object(_)
        | Question::MachineLabel { .. }
        | Question::MachineAddresses(_)
        | Question::MachineNetworks(_)
        | Question::MissingMachine(_)
        | Question::PodRefusals(_)
        | Question::MayCreate(_)
        | Question::Connectors
        | Question::Custody { .. }
        | Question::MetricsRules(_)
        | Question::Ports(_)
        | Question::Password(_)
        | Question::PrivateKey { .. } => return None,
    })
}

/// Answers a question over the caller's connection to any broker, in place of the operator's own. Returns `None` for the
/// questions that decide neither a restart nor a refusal.
///
/// # Errors
/// When a request fails.
pub async fn answer_as(admin: &mut Admin, question: &Question) -> Result<Option<Answer>, ClientError> {
    Ok(Some(match question {
        Question::Partitions(_) => Answer::Partitions(Ok(partitions(admin).await?)),
        Question::Assignments(_) => Answer::Assignments(Ok(assignments(admin).await?)),
        Question::Members(_) => Answer::Members(Ok(members(admin).await?)),
        Question::TieredTopics(_) => Answer::TieredTopics(Ok(tiered_topics(admin).await?)),
        Question::TopicValues(_, key) => Answer::TopicValues(Ok(topic_values(admin, key).await?)),
        Question::OwnValues(_, key, topics) => Answer::TopicValues(Ok(own_values(admin, key, topics).await?)),
        Question::Settings { broker, keys, .. } => {
            Answer::Settings(Ok(settings(&mut admin.at_broker(*broker).await?, *broker, keys).await?))
        }
        _ => return Ok(None),
    }))
}

/// Returns the replicas and ISR of all partitions.
async fn partitions(admin: &mut Admin) -> Result<Vec<ObservedPartition>, ClientError> {
    let topics = admin.topics().await?;
    observed_partitions(admin, &topics).await
}

/// Returns all partitions, and which of them are being reassigned.
async fn assignments(admin: &mut Admin) -> Result<Assignments, ClientError> {
    let (topics, moving) = topics_and_moves(admin).await?;
    let moving = moving.into_iter().map(|(topic, number)| format!("{topic}-{number}")).collect();
    let mut leaderless = BTreeSet::new();
    for topic in &topics {
        let found = topic.partitions.iter().enumerate().filter(|(_, partition)| partition.leader == NodeId::NONE);
        leaderless.extend(found.map(|(number, _)| format!("{}-{number}", topic.name)));
    }
    Ok(Assignments { partitions: observed_partitions(admin, &topics).await?, moving, leaderless })
}

/// Returns all topics, and the partitions that may have been moving when they were described. A move can end or begin between two
/// requests, so moves are listed both before and after.
async fn topics_and_moves(admin: &mut Admin) -> Result<(Vec<Topic>, BTreeSet<PartitionName>), ClientError> {
    let mut moving = admin.reassignments().await?;
    let topics = admin.topics().await?;
    moving.extend(admin.reassignments().await?);
    Ok((topics, moving))
}

async fn observed_partitions(admin: &mut Admin, topics: &[Topic]) -> Result<Vec<ObservedPartition>, ClientError> {
    let names: Vec<&str> = topics.iter().map(|topic| topic.name.as_str()).collect();
    let minima = admin.topic_values(&names, "min.insync.replicas").await?;
    let observe = |topic: &Topic, number: usize, partition: &Partition| ObservedPartition {
        name: format!("{}-{number}", topic.name),
        replicas: partition.replicas.clone(),
        in_sync: partition.in_sync.clone(),
        in_sync_min: minima.get(&topic.name).and_then(|text| text.parse().ok()).unwrap_or(1),
    };
    let of_topic = |topic: &Topic| {
        let partitions = topic.partitions.iter().enumerate();
        partitions.map(|(number, partition)| observe(topic, number, partition)).collect::<Vec<_>>()
    };
    Ok(topics.iter().flat_map(of_topic).collect())
}

/// Returns the registered brokers and the quorum's voters.
async fn members(admin: &mut Admin) -> Result<Members, ClientError> {
    let brokers = observed_brokers(admin).await?;
    let voters = voters(admin).await?;
    let features = admin.features().await?;
    let metadata_version = features.get(METADATA_VERSION).map(|version| MetadataVersion(version.level));
    let is_dynamic = features.get(KRAFT_VERSION).is_some_and(|version| 0 < version.level);
    Ok(Members {
        brokers,
        metadata_version: metadata_version.and_then(MetadataVersion::name),
        can_cordon: metadata_version.is_some_and(MetadataVersion::has_cordoned_directories),
        is_dynamic,
        ..voters
    })
}

/// Returns the voters as the active controller sees them. Each controller is tried, because the others refuse to answer.
async fn quorum(access: &Access) -> Result<Members, ClientError> {
    let mut addresses = access.address.split(',').peekable();
    loop {
        let address = addresses.next().unwrap_or_default().to_owned();
        let one = Access { address, ..access.clone() };
        let answer = async { voters(&mut connect_for_plan(&one).await?).await }.await;
        if answer.is_ok() || addresses.peek().is_none() {
            return answer;
        }
    }
}

/// Returns the voters and the active controller. All other fields have their defaults.
async fn voters(admin: &mut Admin) -> Result<Members, ClientError> {
    let quorum = admin.quorum().await?;
    let voter = |(id, voter): (NodeId, Voter)| {
        (id, ObservedVoter { directory: voter.directory, is_caught_up: voter.behind < BEHIND_MAX })
    };
    Ok(Members { voters: quorum.voters.into_iter().map(voter).collect(), active: quorum.leader, ..Members::default() })
}

/// Returns the registered brokers.
async fn observed_brokers(admin: &mut Admin) -> Result<Vec<ObservedBroker>, ClientError> {
    let observed = |Broker { id, rack, is_fenced }| ObservedBroker { id, rack, is_fenced };
    Ok(admin.registered_brokers().await?.into_iter().map(observed).collect())
}

/// Returns the log directories of the broker behind `access`.
async fn directories(access: &Access) -> Result<Vec<ObservedDirectory>, ClientError> {
    let named = |partitions: BTreeMap<PartitionName, u64>| {
        partitions.into_iter().map(|((topic, number), bytes)| (format!("{topic}-{number}"), bytes)).collect()
    };
    let observed = |found: LogDirectory| {
        let LogDirectory { path, is_offline, is_cordoned, space, replicas, arriving, .. } = found;
        let (replicas, arriving) = (named(replicas), named(arriving));
        ObservedDirectory { path, is_offline, is_cordoned, space, replicas, arriving }
    };
    let found = connect_for_plan(access).await?.log_directories_with_trash().await?;
    Ok(found.into_iter().map(without_trash).map(observed).collect())
}

/// Counts the trash of a directory as free. Brokers empty it when they need the space, so it must make no volume grow and
/// no replica move.
pub(crate) fn without_trash((directory, trash_bytes): (LogDirectory, u64)) -> LogDirectory {
    let space = directory.space.map(|(total, free)| (total, free.saturating_add(trash_bytes).min(total)));
    LogDirectory { space, ..directory }
}

/// Returns the default user quotas.
async fn default_quotas(access: &Access) -> Result<Quotas, ClientError> {
    Ok(connect_for_plan(access).await?.quotas().await?.remove(&user_entity(None)).unwrap_or_default())
}

/// Returns the names of the topics that use tiered storage.
async fn tiered_topics(admin: &mut Admin) -> Result<Vec<String>, ClientError> {
    let values = topic_values(admin, "remote.storage.enable").await?;
    Ok(values.into_iter().filter(|(_, value)| value.eq_ignore_ascii_case("true")).map(|(name, _)| name).collect())
}

/// Returns the value of a key for each topic that is described with it.
async fn topic_values(admin: &mut Admin, key: &str) -> Result<BTreeMap<String, String>, ClientError> {
    let topics = admin.topics().await?;
    let names: Vec<&str> = topics.iter().map(|topic| topic.name.as_str()).collect();
    admin.topic_values(&names, key).await
}

/// Returns the value of a key for each of `topics` that does not inherit it.
async fn own_values(
    admin: &mut Admin,
    key: &str,
    topics: &BTreeSet<String>,
) -> Result<BTreeMap<String, String>, ClientError> {
    let names = Vec::from_iter(topics.iter().map(String::as_str));
    let mut values = BTreeMap::new();
    for (topic, config) in admin.topic_configs(&names).await? {
        let own = config?.remove(key).filter(|entry| entry.source == ConfigSource::Topic);
        values.extend(own.and_then(|entry| entry.value).map(|value| (topic, value)));
    }
    Ok(values)
}

/// Returns a broker's effective values for `keys`. `admin` must be connected to that broker.
async fn settings(
    admin: &mut Admin,
    broker: NodeId,
    keys: &BTreeSet<String>,
) -> Result<BTreeMap<String, Setting>, ClientError> {
    let found = admin.broker_config(broker, keys.iter().map(String::as_str)).await?;
    let setting = |BrokerSetting { value, is_dynamic, is_per_broker }| Setting { value, is_dynamic, is_per_broker };
    Ok(found.into_iter().map(|(key, found)| (key, setting(found))).collect())
}
