//! IncrementalAlterConfigs and AlterConfigs for topics, brokers, groups and client-metrics subscriptions.
//!
//! The resulting configuration of a resource is validated as a whole, then written key by key. Whether a broker can
//! apply a new value at runtime is checked by that broker before it forwards the request.

use std::collections::{BTreeMap, BTreeSet};

use ottla_config::key::{Key, Kind};
use ottla_config::value::Value;
use ottla_config::{Properties, catalogue, validate_topic_configs};
use ottla_vocabulary::{NodeId, TopicName};
use ottla_wire::{ClearElrRecord, ConfigRecord, ErrorCode, PartitionChangeRecord};

use super::diskless::check_diskless;
use super::group_settings::{GroupBudget, check_group};
use super::memory::Estimates;
use super::protection::check_setting;
use super::subscription::check_client_metrics;
use super::tiered::DefaultPolicy;
use super::{Context, Decision, Record, Refusal};
use crate::image::{Resource, ResourceType, Settings};

/// An operation on one key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Operation {
    /// Sets the value.
    Set(String),
    /// Removes the key.
    Delete,
    /// Adds these comma-separated entries to a list.
    Append(String),
    /// Removes these comma-separated entries from a list.
    Subtract(String),
}

/// A key and an operation on it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConfigChange {
    /// The key.
    pub name: String,
    /// The operation.
    pub operation: Operation,
}

impl ConfigChange {
    /// Returns a change that sets a key.
    pub fn set(name: impl Into<String>, value: impl Into<String>) -> ConfigChange {
        ConfigChange { name: name.into(), operation: Operation::Set(value.into()) }
    }
}

/// Changes individual keys of resources. The reply has one result per resource, in order. Resources must be distinct,
/// and so must the keys of each. `forwarded` is whether a broker has already checked the request.
pub fn decide_incremental_alter_configs(
    context: Context<'_>,
    resources: &[(Resource, Vec<ConfigChange>)],
    validate_only: bool,
    forwarded: bool,
) -> Decision<Vec<Result<(), Refusal>>> {
    let mut policy = DefaultPolicy::default();
    let alter = |(resource, changes): &(Resource, Vec<ConfigChange>)| {
        alter(context, resource, changes, false, forwarded, &mut policy)
    };
    together(context, resources.iter().map(alter), validate_only)
}

/// Replaces the whole configuration of resources (the legacy API). The reply has one result per resource, in order.
///
/// Our own keys stay unless the request names them. They guard a resource or hold the state of a migration, and a tool
/// that was written for Kafka does not know them.
pub fn decide_alter_configs(
    context: Context<'_>,
    resources: &[(Resource, Settings)],
    validate_only: bool,
    forwarded: bool,
) -> Decision<Vec<Result<(), Refusal>>> {
    let mut policy = DefaultPolicy::default();
    let replace = |(resource, settings): &(Resource, Settings)| {
        let known = context.image.configs.get(resource);
        let gone = known.into_iter().flat_map(|known| known.keys()).filter(|name| !settings.contains_key(*name));
        let gone = gone.filter(|name| !name.starts_with(OWN_PREFIX));
        let gone = gone.map(|name| ConfigChange { name: name.clone(), operation: Operation::Delete });
        let set = settings.iter().map(|(name, value)| ConfigChange::set(name, value));
        alter(context, resource, &set.chain(gone).collect::<Vec<_>>(), false, forwarded, &mut policy)
    };
    together(context, resources.iter().map(replace), validate_only)
}

/// Returns the configuration records of a topic that is being created.
pub(super) fn alter_new_topic(
    context: Context<'_>,
    topic: &Resource,
    changes: &[ConfigChange],
) -> Result<Vec<Record>, Refusal> {
    alter(context, topic, changes, true, true, &mut DefaultPolicy::default())
        .map(|records| records.into_iter().map(Record::from).collect())
}

/// Returns whether a topic's overrides set a key to true.
pub(super) fn is_on(overrides: &Properties, name: &str) -> bool {
    let value = overrides.get(name).and_then(|text| catalogue::topic_key(name)?.parse(text).ok());
    value == Some(Value::Boolean(true))
}

fn together(
    context: Context<'_>,
    altered: impl Iterator<Item = Result<Vec<ConfigRecord<'static>>, Refusal>>,
    validate_only: bool,
) -> Decision<Vec<Result<(), Refusal>>> {
    let mut records = Vec::new();
    let mut budget = GroupBudget::of(&context.image.configs);
    let mut estimates = Estimates::new(context);
    let mut admit = |made: Vec<ConfigRecord<'static>>| {
        budget.charge(&made)?;
        estimates.add_settings(&Vec::from_iter(made.iter().cloned().map(Record::from)))?;
        records.extend(made);
        Ok(())
    };
    let replies = altered.map(|altered| admit(altered?)).collect();
    if validate_only {
        records.clear();
    }
    let cleared = clear_elr(context, &records);
    Decision::new(records.into_iter().map(Record::from).chain(cleared).collect(), replies)
}

/// Clears eligible leader replicas when `min.insync.replicas` changes, because they were derived from the old value.
fn clear_elr(context: Context<'_>, records: &[ConfigRecord<'_>]) -> Vec<Record> {
    if !context.image.features.elr_enabled() {
        return Vec::new();
    }
    let minimum = records.iter().filter(|record| record.name == MIN_ISR);
    let whose = minimum.map(|record| match ResourceType(record.resource_type) {
        ResourceType::TOPIC => record.resource_name.as_ref(),
        _ => "",
    });
    whose.flat_map(|name| clear_elr_of(context, name)).collect()
}

/// Clears the ELRs of a topic, or of all topics for an empty name. Unlike in Kafka, a partition with an empty ISR keeps
/// them: it commits nothing under the new minimum, and would otherwise need an unclean election.
fn clear_elr_of(context: Context<'_>, name: &str) -> Vec<Record> {
    let topics = &context.image.topics;
    let topics = if name.is_empty() { topics.sorted() } else { Vec::from_iter(topics.by_text(name)) };
    let partitions = topics.iter().flat_map(|topic| topic.partitions.iter().map(|(index, one)| (topic.id, index, one)));
    let listing = partitions.filter(|(_, _, one)| !one.elr.is_empty() || !one.last_known_elr.is_empty());
    let (down, up): (Vec<_>, Vec<_>) = listing.partition(|(_, _, one)| one.isr.is_empty());
    if down.is_empty() {
        return vec![ClearElrRecord { topic_name: name.to_owned().into() }.into()];
    }
    let cleared = up.into_iter().map(|(topic, index, _)| PartitionChangeRecord {
        topic_id: topic.0,
        partition_id: index.0,
        eligible_leader_replicas: Some(vec![].into()),
        last_known_elr: Some(vec![].into()),
        ..PartitionChangeRecord::default()
    });
    cleared.map(Record::from).collect()
}

pub(super) const MIN_ISR: &str = "min.insync.replicas";
const OWN_PREFIX: &str = "ottla.";
const CORDONED: &str = "cordoned.log.dirs";
/// The longest value that a record can hold. Kafka counts UTF-16 code units here, but the encoding limits bytes.
const VALUE_BYTES_MAX: usize = 32_767;

fn alter(
    context: Context<'_>,
    resource: &Resource,
    changes: &[ConfigChange],
    is_new: bool,
    forwarded: bool,
    policy: &mut DefaultPolicy,
) -> Result<Vec<ConfigRecord<'static>>, Refusal> {
    let before = context.image.configs.properties(resource);
    let mut after = before.clone();
    let mut records = Vec::new();
    for change in changes {
        let value = changed_value(resource, &before, change)?;
        check_one(context, resource, &before, &change.name, value.as_deref(), forwarded)?;
        match &value {
            Some(value) => after.set(&change.name, value),
            None => drop(after.remove(&change.name)),
        }
        // A broker's value is written even if it is unchanged, which makes the broker reload files such as key stores.
        if value.as_deref() != before.get(&change.name) || resource.kind == ResourceType::BROKER {
            records.push(ConfigRecord {
                resource_type: resource.kind.0,
                resource_name: resource.name.clone().into(),
                name: change.name.clone().into(),
                value: value.map(Into::into),
            });
        }
    }
    check_whole(context, resource, &before, &after)?;
    if !is_new {
        check_existence(context, resource)?;
        records.iter().try_for_each(check_setting)?;
        if resource.kind == ResourceType::TOPIC {
            check_diskless(context, &resource.name, &before, &after)?;
        }
    }
    policy.admit(context.image, resource, &before, &after)?;
    Ok(records)
}

/// Returns the value of a key after a change, given the resource's current configuration. `None` means unset.
///
/// # Errors
/// When APPEND or SUBTRACT is applied to a key that is not a list.
pub fn changed_value(
    resource: &Resource,
    before: &Properties,
    change: &ConfigChange,
) -> Result<Option<String>, Refusal> {
    let (verb, entries) = match &change.operation {
        Operation::Set(value) => return Ok(Some(value.clone())),
        Operation::Delete => return Ok(None),
        Operation::Append(entries) => ("APPEND", entries),
        Operation::Subtract(entries) => ("SUBTRACT", entries),
    };
    let name = &change.name;
    let key = key_of(resource.kind, name).filter(|key| key.kind == Kind::List).ok_or_else(|| {
        let message = format!("Can't {verb} to key {name} because its type is not LIST.");
        Refusal::new(ErrorCode::InvalidConfig, message)
    })?;
    let known = before.get(name).or(key.default.text()).unwrap_or_default();
    let mut list: Vec<&str> = known.split(',').filter(|entry| !entry.is_empty()).collect();
    // Both lists can have thousands of entries and this runs on the controller's thread, so neither is searched linearly.
    if matches!(change.operation, Operation::Append(_)) {
        let mut present: BTreeSet<&str> = list.iter().copied().collect();
        list.extend(entries.split(',').filter(|entry| present.insert(*entry)));
    } else {
        subtract(&mut list, entries);
    }
    Ok(Some(list.join(",")))
}

/// Removes one occurrence from the list for each of the comma-separated entries, starting with the first.
fn subtract<'a>(list: &mut Vec<&'a str>, entries: &'a str) {
    let mut counts: BTreeMap<&str, usize> = BTreeMap::new();
    entries.split(',').for_each(|entry| *counts.entry(entry).or_default() += 1);
    list.retain(|known| match counts.get_mut(known) {
        Some(0) | None => true,
        Some(count) => {
            *count -= 1;
            false
        }
    });
}

fn key_of(kind: ResourceType, name: &str) -> Option<&'static Key> {
    match kind {
        ResourceType::TOPIC => catalogue::topic_key(name),
        ResourceType::BROKER => catalogue::broker_key(name),
        ResourceType::GROUP => catalogue::group_key(name),
        ResourceType::CLIENT_METRICS => catalogue::client_metrics_key(name),
        _ => None,
    }
}

/// Validates a single value.
fn check_one(
    context: Context<'_>,
    resource: &Resource,
    before: &Properties,
    name: &str,
    value: Option<&str>,
    forwarded: bool,
) -> Result<(), Refusal> {
    let refuse = |message: &'static str| Err(Refusal::new(ErrorCode::InvalidConfig, message));
    let is_broker = resource.kind == ResourceType::BROKER;
    if is_broker && name == MIN_ISR && context.image.features.elr_enabled() {
        if !resource.name.is_empty() {
            return refuse("Broker-level min.insync.replicas cannot be altered while ELR is enabled.");
        }
        if value.is_none() {
            return refuse("Cluster-level min.insync.replicas cannot be removed while ELR is enabled.");
        }
    }
    if is_broker && name == CORDONED {
        if !context.metadata_version().has_cordoned_directories() {
            return refuse(
                "The cordoned.log.dirs configuration value cannot be set because it requires metadata.version >= 4.3-IV0",
            );
        }
        let directories =
            |text: &str| -> BTreeSet<String> { text.trim().split(',').map(|dir| dir.trim().into()).collect() };
        let known = before.get(CORDONED).map(directories).unwrap_or_default();
        let wanted = value.filter(|value| !value.trim().is_empty()).map(directories).unwrap_or_default();
        if !forwarded && !wanted.is_subset(&known) {
            return refuse(
                "When updating cordoned.log.dirs via controllers,  the new value must be a subset of the current \
                 configuration value.",
            );
        }
    }
    if value.is_some_and(|value| VALUE_BYTES_MAX < value.len()) {
        return refuse(
            "The configuration value cannot be added because it exceeds the maximum value size of 32767 bytes.",
        );
    }
    Ok(())
}

/// Validates the resulting configuration of a resource as a whole.
fn check_whole(
    context: Context<'_>,
    resource: &Resource,
    before: &Properties,
    after: &Properties,
) -> Result<(), Refusal> {
    let invalid_request = |message: String| Refusal::new(ErrorCode::InvalidRequest, message);
    match resource.kind {
        ResourceType::TOPIC if resource.name.is_empty() => {
            Err(invalid_request("Default topic resources are not allowed.".to_owned()))
        }
        ResourceType::TOPIC => {
            TopicName::new(&resource.name).map_err(|error| {
                Refusal::new(ErrorCode::InvalidTopicException, format!("Topic name is invalid: {error}"))
            })?;
            validate_topic_configs(before, after, &context.config.values)
                .map_err(|problem| Refusal::new(ErrorCode::InvalidConfig, problem.message))
        }
        ResourceType::BROKER => broker_id(&resource.name).map(drop),
        ResourceType::CLIENT_METRICS => check_client_metrics(&resource.name, after),
        ResourceType::GROUP if resource.name.is_empty() => {
            Err(invalid_request("Default group resources are not allowed.".to_owned()))
        }
        ResourceType::GROUP => check_group(after, &context.config.values),
        kind => Err(invalid_request(format!("Unknown resource type {}", kind.name()))),
    }
}

fn broker_id(name: &str) -> Result<Option<NodeId>, Refusal> {
    if name.is_empty() {
        return Ok(None);
    }
    let refuse = |message: &'static str| Refusal::new(ErrorCode::InvalidRequest, message);
    // A broker would not find its configuration under another spelling, such as 01.
    let id = name.parse::<i32>().ok().filter(|id| id.to_string() == name);
    let id = id.ok_or_else(|| refuse("Unable to parse broker name as a base 10 number."))?;
    if id < 0 {
        return Err(refuse("Invalid negative broker ID."));
    }
    Ok(Some(NodeId(id)))
}

fn check_existence(context: Context<'_>, resource: &Resource) -> Result<(), Refusal> {
    match resource.kind {
        ResourceType::TOPIC if context.image.topics.by_text(&resource.name).is_none() => {
            let message = format!("The topic '{}' does not exist.", resource.name);
            Err(Refusal::new(ErrorCode::UnknownTopicOrPartition, message))
        }
        ResourceType::BROKER => {
            let Some(id) = broker_id(&resource.name)? else { return Ok(()) };
            let cluster = &context.image.cluster;
            let known = cluster.brokers.contains_key(&id) || cluster.controllers.contains_key(&id);
            if known || id == context.config.node_id {
                return Ok(());
            }
            Err(Refusal::new(ErrorCode::BrokerIdNotRegistered, format!("No node with id {id} found.")))
        }
        _ => Ok(()),
    }
}
