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
use crate::users::login;

/// A voter that lags by more than this is not caught up. Voters fetch twice a second.
const BEHIND_MAX: Duration = Duration::from_secs(10);

/// Answers a question by querying the brokers. Returns `None` for questions that brokers cannot answer.
///
/// A failed request is part of the answer: the plan decides what it means.
pub async fn answer(question: &Question) -> Option<Answer> {
    let text = |error: ClientError| error.to_string();
    Some(match question {
        Question::Partitions(access) => Answer::Partitions(partitions(access).await.map_err(text)),
        Question::Assignments(access) => Answer::Assignments(assignments(access).await.map_err(text)),
        Question::Members(access) => Answer::Members(members(access).await.map_err(text)),
        Question::Quorum(access) => Answer::Members(quorum(access).await.map_err(text)),
        Question::Directories(access) => Answer::Directories(directories(access).await.map_err(text)),
        Question::DefaultQuotas(access) => Answer::DefaultQuotas(default_quotas(access).await.map_err(text)),
        Question::TieredTopics(access) => Answer::TieredTopics(tiered_topics(access).await.map_err(text)),
        Question::TopicValues(access, key) => Answer::TopicValues(topic_values(access, key).await.map_err(text)),
        Question::OwnValues(access, key, topics) => {
            Answer::TopicValues(own_values(access, key, topics).await.map_err(text))
        }
        Question::Login { access, name, with_rules } => {
            Answer::Login(login(access, name, *with_rules).await.map_err(text))
        }
        Question::Settings { broker, access, keys } => {
            Answer::Settings(settings(*broker, access, keys).await.map_err(text))
        }
        Question::Object(_)
        | Question::MachineLabel { .. }
        | Question::MachineAddresses(_)
        | Question::MachineNetworks(_)
        | Question::MissingMachine(_)
        | Question::MayCreate(_)
        | Question::Connectors
        | Question::Custody { .. }
        | Question::MetricsRules(_)
        | Question::Ports(_)
        | Question::Password(_)
        | Question::PrivateKey { .. } => return None,
    })
}

/// Returns the replicas and ISR of all partitions.
async fn partitions(access: &Access) -> Result<Vec<ObservedPartition>, ClientError> {
    let mut admin = connect_for_plan(access).await?;
    let topics = admin.topics().await?;
    observed_partitions(&mut admin, &topics).await
}

/// Returns all partitions, and which of them are being reassigned.
async fn assignments(access: &Access) -> Result<Assignments, ClientError> {
    let mut admin = connect_for_plan(access).await?;
    let (topics, moving) = topics_and_moves(&mut admin).await?;
    let moving = moving.into_iter().map(|(topic, number)| format!("{topic}-{number}")).collect();
    let mut leaderless = BTreeSet::new();
    for topic in &topics {
        let found = topic.partitions.iter().enumerate().filter(|(_, partition)| partition.leader == NodeId::NONE);
        leaderless.extend(found.map(|(number, _)| format!("{}-{number}", topic.name)));
    }
    Ok(Assignments { partitions: observed_partitions(&mut admin, &topics).await?, moving, leaderless })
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
async fn members(access: &Access) -> Result<Members, ClientError> {
    let mut admin = connect_for_plan(access).await?;
    let brokers = observed_brokers(&mut admin).await?;
    let voters = voters(&mut admin).await?;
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
async fn tiered_topics(access: &Access) -> Result<Vec<String>, ClientError> {
    let values = topic_values(access, "remote.storage.enable").await?;
    Ok(values.into_iter().filter(|(_, value)| value.eq_ignore_ascii_case("true")).map(|(name, _)| name).collect())
}

/// Returns the value of a key for each topic that is described with it.
async fn topic_values(access: &Access, key: &str) -> Result<BTreeMap<String, String>, ClientError> {
    let mut admin = connect_for_plan(access).await?;
    let topics = admin.topics().await?;
    let names: Vec<&str> = topics.iter().map(|topic| topic.name.as_str()).collect();
    admin.topic_values(&names, key).await
}

/// Returns the value of a key for each of `topics` that does not inherit it.
async fn own_values(
    access: &Access,
    key: &str,
    topics: &BTreeSet<String>,
) -> Result<BTreeMap<String, String>, ClientError> {
    let names = Vec::from_iter(topics.iter().map(String::as_str));
    let mut values = BTreeMap::new();
    for (topic, config) in connect_for_plan(access).await?.topic_configs(&names).await? {
        let own = config?.remove(key).filter(|entry| entry.source == ConfigSource::Topic);
        values.extend(own.and_then(|entry| entry.value).map(|value| (topic, value)));
    }
    Ok(values)
}

/// Returns a broker's effective values for `keys`.
async fn settings(
    broker: NodeId,
    access: &Access,
    keys: &BTreeSet<String>,
) -> Result<BTreeMap<String, Setting>, ClientError> {
    let found = connect_for_plan(access).await?.broker_config(broker, keys.iter().map(String::as_str)).await?;
    let setting = |BrokerSetting { value, is_dynamic, is_per_broker }| Setting { value, is_dynamic, is_per_broker };
    Ok(found.into_iter().map(|(key, found)| (key, setting(found))).collect())
}
