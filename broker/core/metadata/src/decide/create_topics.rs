//! CreateTopics: validates names, partitions, replicas and configurations, and turns them into records. Each topic is
//! decided separately, so an invalid one does not fail the others in its request.

use std::collections::{BTreeMap, BTreeSet};

use ottla_balance::Placer;
use ottla_config::Properties;
use ottla_vocabulary::{LeaderEpoch, NodeId, TopicId, TopicName, Uuid};
use ottla_wire::create_topics_request::{CreatableTopic, CreatableTopicConfig};
use ottla_wire::create_topics_response::{CreatableTopicConfigs, CreatableTopicResult};
use ottla_wire::{ErrorCode, TopicRecord};

use super::configs::{ConfigChange, alter_new_topic};
use super::diskless::check_diskless;
use super::effective::effective;
use super::memory::Estimates;
use super::place::{Random, place, placer, placer_with_stopped};
use super::{Admit, Context, Outcome, RECORDS_MAX, Record, Refusal, copies, draw_id, outcome, topic_policy};
use crate::METADATA_TOPIC;
use crate::image::{Partition, Resource, Settings};

/// Creates topics, or only validates the request. The caller has already removed unauthorized and duplicate topics.
/// `may_describe` returns whether the response may show a topic's configuration.
pub fn decide_create_topics(
    context: Context<'_>,
    topics: &[CreatableTopic<'_>],
    validate_only: bool,
    may_describe: &dyn Fn(&str) -> bool,
    random: &mut Random<'_>,
    admit: &mut Admit<'_>,
) -> Outcome<Vec<CreatableTopicResult<'static>>> {
    outcome(create_topics(context, topics, validate_only, may_describe, random, admit))
}

fn create_topics(
    context: Context<'_>,
    topics: &[CreatableTopic<'_>],
    validate_only: bool,
    may_describe: &dyn Fn(&str) -> bool,
    random: &mut Random<'_>,
    admit: &mut Admit<'_>,
) -> Result<(Vec<Record>, Vec<CreatableTopicResult<'static>>), Refusal> {
    check_partition_total(context, topics)?;
    let mut records = Vec::new();
    let mut results = Vec::with_capacity(topics.len());
    let mut ids = BTreeSet::new();
    let mut named = BTreeSet::new();
    let mut placer = placer(context);
    let mut estimates = Estimates::new(context);
    let admit = &mut |name: &TopicName, partitions: &[Partition], settings: &[Record]| {
        admit(partitions.len())?;
        estimates.add(name, partitions.iter().map(|partition| &partition.replicas), settings)
    };
    for topic in topics {
        let made = match named.insert(&*topic.name) {
            true => create_topic(context, topic, may_describe(&topic.name), &mut placer, random, admit, &mut ids),
            false => Err(duplicate()),
        };
        match made {
            Ok((made, result)) => {
                records.extend(made);
                results.push(result);
            }
            Err(refusal) => results.push(refused(&topic.name, refusal)),
        }
    }
    if validate_only {
        records.clear();
    }
    Ok((records, results))
}

/// Returns the error for a topic that a request names twice. The caller rejects duplicates first; this is a second
/// guard, because the log must never contain two topics with one name.
pub(super) fn duplicate() -> Refusal {
    Refusal::new(ErrorCode::InvalidRequest, "Duplicate topic name.")
}

/// Returns the result for a topic that was not created.
pub fn refused(name: &str, refusal: Refusal) -> CreatableTopicResult<'static> {
    CreatableTopicResult {
        name: name.to_owned().into(),
        error_code: refusal.code.code(),
        error_message: refusal.message,
        ..CreatableTopicResult::default()
    }
}

fn create_topic(
    context: Context<'_>,
    topic: &CreatableTopic<'_>,
    may_describe: bool,
    placer: &mut Placer<'_>,
    random: &mut Random<'_>,
    admit: &mut impl FnMut(&TopicName, &[Partition], &[Record]) -> Result<(), Refusal>,
    ids: &mut BTreeSet<Uuid>,
) -> Result<(Vec<Record>, CreatableTopicResult<'static>), Refusal> {
    let name = check_name(context, &topic.name)?;
    let mut settings = settings(topic)?;
    let is_unspecified = topic.replication_factor == -1 && topic.assignments.is_empty();
    let derived_factor = match context.config.topics.replication_factor {
        None if is_unspecified => Some(copies::replication_factor(context, &name, partition_count(context, topic))),
        _ => None,
    };
    if let Some(factor) = derived_factor {
        copies::add_minimum(context, &name, factor as usize, &mut settings);
    }
    let changes: Vec<ConfigChange> = settings.iter().map(|(key, value)| ConfigChange::set(key, value)).collect();
    let config_records = alter_new_topic(context, &Resource::topic(name.as_str()), &changes)?;
    let partitions = match derived_factor {
        _ if !topic.assignments.is_empty() => assigned(context, topic)?,
        Some(factor) if placer.brokers().len() < factor as usize => {
            placed(context, topic, derived_factor, &mut placer_with_stopped(context), random)?
        }
        _ => placed(context, topic, derived_factor, placer, random)?,
    };
    // After the placement, so that a cluster that is still starting reports its missing brokers, which clients retry.
    check_diskless(context, name.as_str(), &Properties::new(), &settings.iter().collect())?;
    topic_policy::check_new(context, &name, &partitions)?;
    admit(&name, &partitions, &config_records)?;
    let id = draw_id(random, |id| context.image.topics.get(TopicId(id)).is_none() && ids.insert(id));
    let result = answer(context, &name, id, &partitions, may_describe.then_some(&settings));
    let mut records: Vec<Record> = vec![TopicRecord { name: name.as_str().to_owned().into(), topic_id: id }.into()];
    records.extend(config_records);
    records.extend(
        (0..)
            .zip(&partitions)
            .map(|(index, partition)| Record::from(partition.to_record(id, index, &context.image.features))),
    );
    Ok((records, result))
}

fn partition_count(context: Context<'_>, topic: &CreatableTopic<'_>) -> usize {
    match topic.num_partitions {
        _ if !topic.assignments.is_empty() => topic.assignments.len(),
        -1 => context.config.topics.partitions as usize,
        count => usize::try_from(count).unwrap_or(0),
    }
}

fn check_partition_total(context: Context<'_>, topics: &[CreatableTopic<'_>]) -> Result<(), Refusal> {
    let total: usize = topics.iter().map(|topic| partition_count(context, topic)).sum();
    if RECORDS_MAX < total {
        let message = "Excessively large number of partitions per request.";
        return Err(Refusal::new(ErrorCode::PolicyViolation, message));
    }
    Ok(())
}

fn check_name(context: Context<'_>, text: &str) -> Result<TopicName, Refusal> {
    // A replica of this topic would take the folder of the metadata log.
    if text == METADATA_TOPIC {
        let message = format!("Creation of internal topic {METADATA_TOPIC} is prohibited.");
        return Err(Refusal::new(ErrorCode::InvalidRequest, message));
    }
    // Kafka checks for collisions first. The order does not matter, because the image holds only valid names and an
    // invalid name cannot collide with those.
    let name = TopicName::new(text).map_err(|error| {
        let message = format!("Topic name is invalid: {error}");
        Refusal::new(ErrorCode::InvalidTopicException, message)
    })?;
    if context.image.topics.by_name(&name).is_some() {
        return Err(Refusal::new(ErrorCode::TopicAlreadyExists, format!("Topic '{name}' already exists.")));
    }
    if let Some(other) = context.image.topics.collision(&name) {
        let message = format!("Topic '{name}' collides with existing topic: {other}");
        return Err(Refusal::new(ErrorCode::InvalidTopicException, message));
    }
    Ok(name)
}

fn settings(topic: &CreatableTopic<'_>) -> Result<Settings, Refusal> {
    let unset = |config: &CreatableTopicConfig<'_>| config.value.is_none();
    let nulls: Vec<String> = topic.configs.iter().filter(unset).map(|config| config.name.into_owned()).collect();
    if !nulls.is_empty() {
        let message = format!("Null value not supported for topic configs: {}", nulls.join(","));
        return Err(Refusal::new(ErrorCode::InvalidConfig, message));
    }
    let set = topic.configs.iter().map(|config| {
        let value = config.value.map(|value| value.into_owned()).unwrap_or_default();
        (config.name.into_owned(), value)
    });
    Ok(set.collect())
}

/// Returns the partitions of a manual replica assignment.
fn assigned(context: Context<'_>, topic: &CreatableTopic<'_>) -> Result<Vec<Partition>, Refusal> {
    let refuse = |code, message: String| Err(Refusal::new(code, message));
    if topic.replication_factor != -1 {
        let message = "A manual partition assignment was specified, but replication factor was not set to -1.";
        return refuse(ErrorCode::InvalidRequest, message.to_owned());
    }
    if topic.num_partitions != -1 {
        let message = "A manual partition assignment was specified, but numPartitions was not set to -1.";
        return refuse(ErrorCode::InvalidRequest, message.to_owned());
    }
    let mut partitions = BTreeMap::new();
    let mut replication_factor = None;
    for assignment in &topic.assignments {
        let index = assignment.partition_index;
        if partitions.contains_key(&index) {
            let message = format!("Found multiple manual partition assignments for partition {index}");
            return refuse(ErrorCode::InvalidReplicaAssignment, message);
        }
        let replicas: Vec<NodeId> = assignment.broker_ids.iter().map(NodeId).collect();
        check_assignment(context, &replicas, replication_factor)?;
        replication_factor = Some(replicas.len());
        let partition = new_partition(context, replicas).ok_or_else(|| nobody_active(index))?;
        partitions.insert(index, partition);
    }
    if !partitions.keys().copied().eq(0..partitions.len() as i32) {
        let message = "partitions should be a consecutive 0-based integer sequence".to_owned();
        return refuse(ErrorCode::InvalidReplicaAssignment, message);
    }
    Ok(partitions.into_values().collect())
}

/// Returns the partitions with automatically placed replicas.
fn placed(
    context: Context<'_>,
    topic: &CreatableTopic<'_>,
    derived_factor: Option<i16>,
    placer: &mut Placer<'_>,
    random: &mut Random<'_>,
) -> Result<Vec<Partition>, Refusal> {
    let defaults = &context.config.topics;
    let replication_factor = match topic.replication_factor {
        -1 => defaults.replication_factor.or(derived_factor).expect("a factor is derived if none is configured"),
        factor if factor <= 0 => {
            let message = "Replication factor must be larger than 0, or -1 to use the default value.";
            return Err(Refusal::new(ErrorCode::InvalidReplicationFactor, message));
        }
        factor => factor,
    };
    let count = match topic.num_partitions {
        -1 => defaults.partitions as usize,
        count if count <= 0 => {
            let message = "Number of partitions was set to an invalid non-positive value.";
            return Err(Refusal::new(ErrorCode::InvalidPartitions, message));
        }
        count => count as usize,
    };
    let unable = |why: &str| {
        let message = format!("Unable to replicate the partition {replication_factor} time(s): {why}");
        Refusal::new(ErrorCode::InvalidReplicationFactor, message)
    };
    let placed = place(placer, None, count, replication_factor, random)
        .map_err(|refusal| unable(refusal.message.as_deref().unwrap_or_default()))?;
    let nobody = || unable("All brokers are currently fenced or in controlled shutdown.");
    placed.into_iter().map(|replicas| new_partition(context, replicas).ok_or_else(nobody)).collect()
}

/// Validates a manual replica assignment.
pub(super) fn check_assignment(
    context: Context<'_>,
    replicas: &[NodeId],
    replication_factor: Option<usize>,
) -> Result<(), Refusal> {
    let refuse = |message: String| Err(Refusal::new(ErrorCode::InvalidReplicaAssignment, message));
    if replicas.is_empty() {
        return refuse("The manual partition assignment includes an empty replica list.".to_owned());
    }
    let mut sorted = replicas.to_vec();
    sorted.sort();
    for (place, id) in sorted.iter().enumerate() {
        let Some(broker) = context.image.cluster.broker(*id) else {
            return refuse(format!(
                "The manual partition assignment includes broker {id}, but no such broker is registered."
            ));
        };
        if !broker.has_uncordoned_directory() {
            return refuse(format!(
                "The manual partition assignment includes broker {id}, but all its log directories are cordoned."
            ));
        }
        if 0 < place && sorted[place - 1] == *id {
            return refuse(format!("The manual partition assignment includes the broker {id} more than once."));
        }
    }
    match replication_factor {
        Some(factor) if factor != replicas.len() => refuse(format!(
            "The manual partition assignment includes a partition with {} replica(s), but this is not consistent with \
             previous partitions, which have {factor} replica(s).",
            replicas.len()
        )),
        _ => Ok(()),
    }
}

pub(super) fn nobody_active(index: i32) -> Refusal {
    let message = format!(
        "All brokers specified in the manual partition assignment for partition {index} are fenced or in controlled \
         shutdown."
    );
    Refusal::new(ErrorCode::InvalidReplicaAssignment, message)
}

/// Returns a new partition led by its first active replica, or `None` if no replica is active.
pub(super) fn new_partition(context: Context<'_>, replicas: Vec<NodeId>) -> Option<Partition> {
    let cluster = &context.image.cluster;
    let isr: Vec<NodeId> = replicas.iter().copied().filter(|replica| cluster.is_active(*replica)).collect();
    let directories = match context.metadata_version().has_directories() {
        true => replicas.iter().map(|replica| cluster.default_directory(*replica)).collect(),
        false => Vec::new(),
    };
    Some(Partition {
        leader: Some(*isr.first()?),
        isr,
        directories,
        replicas,
        leader_epoch: LeaderEpoch(0),
        partition_epoch: 0,
        ..Partition::default()
    })
}

fn answer(
    context: Context<'_>,
    name: &TopicName,
    id: Uuid,
    partitions: &[Partition],
    settings: Option<&Settings>,
) -> CreatableTopicResult<'static> {
    let mut result = CreatableTopicResult {
        name: name.as_str().to_owned().into(),
        topic_id: id,
        error_message: None,
        ..CreatableTopicResult::default()
    };
    let Some(settings) = settings else {
        result.topic_config_error_code = ErrorCode::TopicAuthorizationFailed.code();
        return result;
    };
    let keys = ottla_config::catalogue::topic_keys();
    let shown = keys.filter(|key| !key.internal || settings.contains_key(key.name));
    let entry = |key: &ottla_config::key::Key| {
        let (value, source) = effective(context, key, Some(settings));
        CreatableTopicConfigs {
            name: key.name.into(),
            value: value.filter(|_| !key.is_sensitive()).map(Into::into),
            read_only: false,
            config_source: source as i8,
            is_sensitive: key.is_sensitive(),
        }
    };
    result.configs = Some(shown.map(entry).collect());
    result.num_partitions = partitions.len() as i32;
    result.replication_factor = partitions.first().map_or(-1, |partition| partition.replicas.len() as i16);
    result
}
