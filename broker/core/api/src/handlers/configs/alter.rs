//! IncrementalAlterConfigs, and AlterConfigs, which replaces a resource's whole configuration. Needs AlterConfigs on
//! the topic, the group or the cluster.
//!
//! The controller turns changes to topics, brokers, groups and metrics subscriptions into records. A broker first
//! validates its own settings against the rest of its configuration, before the request is decided or forwarded. Log
//! levels change only in this process.

use std::borrow::Cow;
use std::collections::BTreeSet;

use ottla_config::dynamic::{Scope, validate_dynamic_configs};
use ottla_config::{BrokerConfig, Properties};
use ottla_controller::Controller;
use ottla_metadata::decide::configs::{
    ConfigChange, Operation as Change, changed_value, decide_alter_configs, decide_incremental_alter_configs,
};
use ottla_metadata::decide::{Decision, Refusal};
use ottla_metadata::image::{Resource, ResourceType, Settings};
use ottla_wire::alter_configs_request::AlterableConfig as WholeConfig;
use ottla_wire::alter_configs_response::AlterConfigsResourceResponse;
use ottla_wire::incremental_alter_configs_request::AlterableConfig;
use ottla_wire::incremental_alter_configs_response::AlterConfigsResourceResponse as IncrementalResourceResponse;
use ottla_wire::{
    AlterConfigsRequest, AlterConfigsResponse, ApiKey, Array, ErrorCode, IncrementalAlterConfigsRequest,
    IncrementalAlterConfigsResponse,
};

use super::{check_right, loggers};
use crate::call::{Context, Decided, Encoded, Failure, Head, Operation, error_fields};

type Checked<T> = Result<T, Refusal>;

/// The resources that go to the controller, each with its changes, and those that already have a result. A successful
/// result is a `Refusal` with `ErrorCode::None`.
pub(crate) type Sorted<T> = (Vec<(Resource, T)>, Vec<(Resource, Refusal)>);

pub(crate) fn handle_incremental(
    controller: &mut Controller,
    context: &Context<'_>,
    request: &IncrementalAlterConfigsRequest<'_>,
) -> Result<Decided, Failure> {
    let (recorded, refused) = sort_incremental(context, request)?;
    let decision = controller.decide(context.view.config, |cluster, _| {
        decide_incremental_alter_configs(cluster, &recorded, request.validate_only, true)
    });
    conclude(controller, context, recorded, refused, decision)
}

/// Validates each resource, and applies changes to log levels.
pub(crate) fn sort_incremental(
    context: &Context<'_>,
    request: &IncrementalAlterConfigsRequest<'_>,
) -> Result<Sorted<Vec<ConfigChange>>, Failure> {
    let asked =
        request.resources.iter().map(|one| (named(one.resource_type, &one.resource_name), changes_of(&one.configs)));
    let (mut recorded, mut refused) =
        sort_by(asked.collect(), |resource, changes| check(context, resource, || changed(context, resource, changes)));
    context.ensure_decided()?;
    let levels = recorded.extract_if(.., |(resource, _)| resource.kind == ResourceType::BROKER_LOGGER);
    refused.extend(loggers::alter(context, levels, request.validate_only));
    Ok((recorded, refused))
}

pub(crate) fn handle(
    controller: &mut Controller,
    context: &Context<'_>,
    request: &AlterConfigsRequest<'_>,
) -> Result<Decided, Failure> {
    let (recorded, refused) = sort(context, request)?;
    let decision = controller.decide(context.view.config, |cluster, _| {
        decide_alter_configs(cluster, &recorded, request.validate_only, true)
    });
    conclude(controller, context, recorded, refused, decision)
}

/// Validates each resource.
pub(crate) fn sort(context: &Context<'_>, request: &AlterConfigsRequest<'_>) -> Result<Sorted<Settings>, Failure> {
    let asked =
        request.resources.iter().map(|one| (named(one.resource_type, &one.resource_name), settings_of(&one.configs)));
    let sorted = sort_by(asked.collect(), |resource, settings| match resource.kind {
        // Only IncrementalAlterConfigs can change log levels.
        ResourceType::BROKER_LOGGER => Err(unknown_type(resource.kind)),
        _ => check(context, resource, || Ok(properties(settings))),
    });
    context.ensure_decided()?;
    Ok(sorted)
}

/// Refuses the resources that are listed more than once, are malformed, or fail `check`.
fn sort_by<T>(asked: Vec<(Resource, Checked<T>)>, check: impl Fn(&Resource, &T) -> Checked<()>) -> Sorted<T> {
    let (resources, mut seen) = (asked.iter().map(|(resource, _)| resource), BTreeSet::new());
    let twice: BTreeSet<Resource> = resources.filter(move |resource| !seen.insert(*resource)).cloned().collect();
    let repeated = Refusal::new(ErrorCode::InvalidRequest, "Each resource must appear at most once.");
    let mut refused = Vec::from_iter(twice.iter().map(|resource| (resource.clone(), repeated.clone())));
    let mut accepted = Vec::new();
    for (resource, read) in asked.into_iter().filter(|(resource, _)| !twice.contains(resource)) {
        match read.and_then(|read| check(&resource, &read).map(|()| read)) {
            Ok(read) => accepted.push((resource, read)),
            Err(refusal) => refused.push((resource, refusal)),
        }
    }
    (accepted, refused)
}

/// Returns the resource that an entry of a request or response names.
pub(crate) fn named(kind: i8, name: &str) -> Resource {
    Resource::new(ResourceType(kind), name)
}

/// Appends the records for the `tried` resources, and answers for both those and the refused ones.
fn conclude<T>(
    controller: &mut Controller,
    context: &Context<'_>,
    tried: Vec<(Resource, T)>,
    refused: Vec<(Resource, Refusal)>,
    decision: Option<Decision<Vec<Checked<()>>>>,
) -> Result<Decided, Failure> {
    let head = context.head;
    // Log levels need no active controller.
    if tried.is_empty() {
        return Ok(encode(head, &[], &refused)?.into());
    }
    let decision = decision.ok_or(Failure::NoController)?;
    let tried: Vec<_> = tried.into_iter().map(|(resource, _)| resource).zip(decision.reply).collect();
    let reply = encode(head, &tried, &refused)?;
    let commit_point = controller.append(&decision.records, context.now);
    let timeout = context.view.config.network.request_timeout;
    Ok(Decided::once(commit_point, timeout, reply, move |code| {
        let tried: Vec<_> = tried.into_iter().map(|(resource, _)| (resource, Err(Refusal::of(code)))).collect();
        encode(head, &tried, &refused)
    }))
}

/// Reads the changes of one resource of IncrementalAlterConfigs.
pub(crate) fn changes_of<'a>(configs: &Array<'a, AlterableConfig<'a>>) -> Checked<Vec<ConfigChange>> {
    distinct(configs.iter().map(|config| config.name))?;
    configs.iter().map(|config| change(config.config_operation, &config.name, config.value.as_deref())).collect()
}

/// Reads the settings of one resource of AlterConfigs.
pub(crate) fn settings_of<'a>(configs: &Array<'a, WholeConfig<'a>>) -> Checked<Settings> {
    distinct(configs.iter().map(|config| config.name))?;
    let setting = |config: WholeConfig<'_>| {
        let value = config.value.as_deref().ok_or_else(|| null_value(&config.name))?;
        Ok((config.name.to_string(), value.to_owned()))
    };
    configs.iter().map(setting).collect()
}

fn null_value(name: &str) -> Refusal {
    Refusal::new(ErrorCode::InvalidRequest, format!("Null value not supported for : {name}"))
}

fn change(operation: i8, name: &str, value: Option<&str>) -> Checked<ConfigChange> {
    let value =
        |change: fn(String) -> Change| value.map(|value| change(value.to_owned())).ok_or_else(|| null_value(name));
    let operation = match operation {
        0 => value(Change::Set)?,
        1 => Change::Delete,
        2 => value(Change::Append)?,
        3 => value(Change::Subtract)?,
        unknown => {
            let message = format!("Unknown operation type {unknown}");
            return Err(Refusal::new(ErrorCode::InvalidRequest, message));
        }
    };
    Ok(ConfigChange { name: name.to_owned(), operation })
}

/// Checks that no configuration key is listed twice.
fn distinct<'n>(mut names: impl Iterator<Item = Cow<'n, str>>) -> Checked<()> {
    let mut seen = BTreeSet::new();
    if names.all(|name| seen.insert(name)) {
        return Ok(());
    }
    Err(Refusal::new(ErrorCode::InvalidRequest, "Error due to duplicate config keys"))
}

/// Returns the properties that a resource would have after these changes.
pub(crate) fn changed(context: &Context<'_>, resource: &Resource, changes: &[ConfigChange]) -> Checked<Properties> {
    let before = context.view.image.configs.properties(resource);
    let mut after = before.clone();
    for change in changes {
        match changed_value(resource, &before, change).map_err(|_refusal| no_list(change))? {
            Some(value) => after.set(&change.name, value),
            None => drop(after.remove(&change.name)),
        }
    }
    Ok(after)
}

pub(crate) fn properties(settings: &Settings) -> Properties {
    let mut properties = Properties::new();
    settings.iter().for_each(|(name, value)| properties.set(name, value));
    properties
}

/// Builds the error for appending to or subtracting from a key that is not a list. A Kafka broker's message differs
/// from the controller's.
fn no_list(change: &ConfigChange) -> Refusal {
    let verb = if matches!(change.operation, Change::Append(_)) { "append" } else { "subtract" };
    let message = format!("Config value {verb} is not allowed for config key: {}", change.name);
    Refusal::new(ErrorCode::InvalidConfig, message)
}

fn check(context: &Context<'_>, resource: &Resource, after: impl FnOnce() -> Checked<Properties>) -> Checked<()> {
    check_right(context, Operation::AlterConfigs, resource.kind, &resource.name).map_err(Refusal::of)?;
    match resource.kind {
        ResourceType::BROKER if resource.name.is_empty() => {
            check_broker(context, resource, Scope::Cluster, after()?).map(drop)
        }
        // Another broker forwarded its own settings, after validating them against its configuration file.
        ResourceType::BROKER if context.is_at_controller() && check_own(context, &resource.name).is_err() => {
            let refuse = |message: String| Refusal::new(ErrorCode::InvalidRequest, message);
            validate_dynamic_configs(&after()?, Scope::Broker).map_err(|problem| refuse(problem.message))
        }
        ResourceType::BROKER => {
            check_own(context, &resource.name)?;
            check_broker(context, resource, Scope::Broker, after()?)?;
            context.veto.map_or(Ok(()), |why| Err(Refusal::new(ErrorCode::InvalidRequest, why.to_owned())))
        }
        ResourceType::BROKER_LOGGER => check_own(context, &resource.name),
        ResourceType::TOPIC | ResourceType::GROUP | ResourceType::CLIENT_METRICS => Ok(()),
        kind => Err(unknown_type(kind)),
    }
}

fn unknown_type(kind: ResourceType) -> Refusal {
    Refusal::new(ErrorCode::InvalidRequest, format!("Unknown resource type {}", kind.0))
}

/// Checks that `name` is this node's id. A broker can validate only its own settings.
fn check_own(context: &Context<'_>, name: &str) -> Checked<()> {
    let own = context.view.node_id;
    let message = match name.parse::<i32>() {
        Ok(id) if id == own.0 => return Ok(()),
        Ok(_) => format!("Unexpected broker id, expected {own}, but received {name}"),
        Err(_) => format!("Node id must be an integer, but it is: {name}"),
    };
    Err(Refusal::new(ErrorCode::InvalidRequest, message))
}

/// Validates a broker's new dynamic settings, and returns the configuration that would be in force. Each key must be
/// changeable at run time, and each value must parse and be consistent with the file and the other dynamic layer, so
/// that it is still in force after a restart.
///
/// Earlier settings that are not in force, such as a directory that no longer exists, do not fail this change.
pub(crate) fn check_broker(
    context: &Context<'_>,
    resource: &Resource,
    scope: Scope,
    mut after: Properties,
) -> Checked<BrokerConfig> {
    let refuse = |message: String| Refusal::new(ErrorCode::InvalidRequest, message);
    validate_dynamic_configs(&after, scope).map_err(|problem| refuse(problem.message))?;
    let config = context.view.config;
    let in_force = match scope {
        Scope::Cluster => &config.layers.cluster,
        Scope::Broker => &config.layers.broker,
    };
    for (name, value) in context.view.image.configs.properties(resource).iter() {
        if !in_force.contains(name) && after.get(name) == Some(value) {
            after.remove(name);
        }
    }
    let (cluster, broker) = match scope {
        Scope::Cluster => (after, config.layers.broker.clone()),
        Scope::Broker => (config.layers.cluster.clone(), after),
    };
    let (changed, _warnings) = config.with_dynamic(cluster, broker).map_err(|errors| {
        let first = errors.0.into_iter().next().map(|problem| problem.message);
        refuse(first.unwrap_or_else(|| "Invalid dynamic configuration".to_owned()))
    })?;
    config.listeners.check_change(&changed.listeners).map_err(|problem| refuse(problem.message))?;
    Ok(changed)
}

/// Encodes the response. `tried` holds the resources that reached the controller, each with its result.
pub(crate) fn encode(
    head: Head,
    tried: &[(Resource, Checked<()>)],
    refused: &[(Resource, Refusal)],
) -> Result<Encoded, Failure> {
    let refused = refused.iter().map(|(resource, refusal)| (resource, Some(refusal)));
    let all = tried.iter().map(|(resource, result)| (resource, result.as_ref().err())).chain(refused);
    let throttle_time_ms = head.throttle();
    let results = all.map(|(resource, refusal)| {
        let (code, message) = error_fields(refusal);
        (code, message, resource.kind.0, Cow::Borrowed(resource.name.as_str()))
    });
    if head.api == ApiKey::AlterConfigs {
        let responses = results.map(|(error_code, error_message, resource_type, resource_name)| {
            AlterConfigsResourceResponse { error_code, error_message, resource_type, resource_name }
        });
        head.encode(&AlterConfigsResponse { throttle_time_ms, responses: responses.collect() })
    } else {
        let responses = results.map(|(error_code, error_message, resource_type, resource_name)| {
            IncrementalResourceResponse { error_code, error_message, resource_type, resource_name }
        });
        head.encode(&IncrementalAlterConfigsResponse { throttle_time_ms, responses: responses.collect() })
    }
}
