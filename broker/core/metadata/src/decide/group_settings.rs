//! Validates the configuration of a group: known keys, valid values, and the limits that the broker sets for its kind
//! of group.

use std::collections::BTreeSet;

use ottla_config::value::Value;
use ottla_config::{Properties, Values, catalogue};
use ottla_wire::{ConfigRecord, ErrorCode};

use super::Refusal;
use crate::image::{Configs, Resource, ResourceType};

/// The size limit for the settings of all groups: more than 100,000 ordinary ones. A group need not exist to have
/// settings, so one user with rights on a prefix could otherwise make snapshots too large for any node to start.
const SETTINGS_BYTES_MAX: usize = 16 << 20;
/// About what a setting takes besides its strings.
const OVERHEAD_BYTES: usize = 64;

/// Group keys whose limit does not follow the usual naming pattern.
const LIMITS_BY_ANOTHER_NAME: [(&str, &str); 2] = [
    ("streams.num.standby.replicas", "group.streams.max.standby.replicas"),
    ("streams.num.warmup.replicas", "group.streams.max.warmup.replicas"),
];

/// Keeps the changes of one request within [`SETTINGS_BYTES_MAX`].
pub(super) struct GroupBudget<'a> {
    configs: &'a Configs,
    /// Counted when a request first makes a group's settings larger.
    used_bytes: Option<usize>,
}

impl<'a> GroupBudget<'a> {
    pub(super) fn of(configs: &'a Configs) -> GroupBudget<'a> {
        GroupBudget { configs, used_bytes: None }
    }

    /// Charges the records of one resource. A change that adds nothing is always admitted.
    pub(super) fn charge(&mut self, records: &[ConfigRecord<'_>]) -> Result<(), Refusal> {
        let configs = self.configs;
        let growth = |record: &ConfigRecord<'_>| {
            let group = Resource::new(ResourceType::GROUP, record.resource_name.as_ref());
            let size = |value: Option<&str>| value.map_or(0, |value| setting_bytes(&group, &record.name, value));
            size(record.value.as_deref()).saturating_sub(size(configs.value(&group, &record.name)))
        };
        let added: usize = records.iter().filter(|one| one.resource_type == ResourceType::GROUP.0).map(growth).sum();
        if added == 0 {
            return Ok(());
        }
        let used = self.used_bytes.get_or_insert_with(|| stored_bytes(configs));
        if SETTINGS_BYTES_MAX < *used + added {
            let message = format!(
                "The settings of all groups may have at most {SETTINGS_BYTES_MAX} bytes (got {}); delete those of \
                 unused groups.",
                *used + added
            );
            return Err(Refusal::new(ErrorCode::PolicyViolation, message));
        }
        *used += added;
        Ok(())
    }
}

fn stored_bytes(configs: &Configs) -> usize {
    let groups = configs.iter().filter(|(resource, _)| resource.kind == ResourceType::GROUP);
    groups.flat_map(|(group, settings)| settings.iter().map(move |(key, value)| setting_bytes(group, key, value))).sum()
}

fn setting_bytes(group: &Resource, key: &str, value: &str) -> usize {
    OVERHEAD_BYTES + group.name.len() + key.len() + value.len()
}

/// Validates the resulting configuration of a group.
pub(super) fn check_group(after: &Properties, broker: &Values) -> Result<(), Refusal> {
    let refuse = |message: String| Refusal::new(ErrorCode::InvalidConfig, message);
    for (name, _) in after.iter() {
        if catalogue::group_key(name).is_none() {
            return Err(refuse(format!("Unknown group config name: {name}")));
        }
    }
    let tags: Vec<&str> =
        after.get("streams.rack.aware.assignment.tags").unwrap_or_default().split(',').map(str::trim).collect();
    if tags.iter().collect::<BTreeSet<_>>().len() != tags.len() {
        return Err(refuse("streams.rack.aware.assignment.tags must not contain duplicate tag keys.".to_owned()));
    }
    for (name, text) in after.iter() {
        let key = catalogue::group_key(name).expect("checked above");
        let value = key.parse(text).map_err(|problem| refuse(problem.message))?;
        if let Value::Integer(number) = value {
            check_limits(name, number, broker).map_err(refuse)?;
        }
    }
    if let Some(assignor) = after.get("streams.assignor.name").filter(|name| *name != "sticky") {
        return Err(refuse(format!(
            "streams.assignor.name '{assignor}' is not a registered task assignor. Registered assignors are: [sticky]."
        )));
    }
    for kind in ["consumer", "share", "streams"] {
        check_session(kind, after, broker).map_err(refuse)?;
    }
    if after.get("errors.deadletterqueue.topic.name").is_some_and(|name| name.trim().starts_with("__")) {
        let message = "errors.deadletterqueue.topic.name: DLQ topic name must not start with '__'";
        return Err(refuse(message.to_owned()));
    }
    Ok(())
}

/// Checks a value against the broker's limits. For example, `group.consumer.min.session.timeout.ms` and its `max`
/// counterpart limit `consumer.session.timeout.ms`.
fn check_limits(name: &str, number: i64, broker: &Values) -> Result<(), String> {
    let limit = |bound: &str| {
        let by_rule = name.split_once('.').map(|(kind, rest)| format!("group.{kind}.{bound}.{rest}"));
        let other = LIMITS_BY_ANOTHER_NAME.iter().find(|(own, _)| *own == name && bound == "max");
        let limit = other.map(|(_, limit)| (*limit).to_owned()).or(by_rule)?;
        catalogue::broker_key(&limit)?;
        match broker.get(&limit) {
            Value::Integer(limit) => Some(limit),
            _ => None,
        }
    };
    match (limit("min"), limit("max")) {
        (Some(min), Some(max)) if number < min || max < number => {
            Err(format!("{name} must be in the range {min} to {max} inclusive."))
        }
        (None, Some(max)) if max < number => Err(format!("{name} must be less than or equal to {max}")),
        (Some(min), None) if number < min => Err(format!("{name} must be greater than or equal to {min}")),
        _ => Ok(()),
    }
}

fn check_session(kind: &str, after: &Properties, broker: &Values) -> Result<(), String> {
    let (session, heartbeat) = (format!("{kind}.session.timeout.ms"), format!("{kind}.heartbeat.interval.ms"));
    if !after.contains(&session) && !after.contains(&heartbeat) {
        return Ok(());
    }
    let effective = |name: &str| {
        let own = after.get(name).and_then(|text| text.trim().parse::<i64>().ok());
        own.or(match broker.get(&format!("group.{name}")) {
            Value::Integer(number) => Some(number),
            _ => None,
        })
    };
    match (effective(&session), effective(&heartbeat)) {
        (Some(timeout), Some(interval)) if timeout <= interval => {
            Err(format!("{session} must be greater than {heartbeat}"))
        }
        _ => Ok(()),
    }
}
