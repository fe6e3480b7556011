//! Validates a topic's configuration before it becomes a record: known names, values within bounds, and no
//! contradictions.
//!
//! Takes the complete configuration after the change. An error has the message that Kafka sends with INVALID_CONFIG.

use super::broker_value;
use crate::catalogue;
use crate::error::ConfigError;
use crate::properties::Properties;
use crate::schema_validation;
use crate::value::Value;
use crate::values::Values;

/// Validates a topic's new overrides on top of the broker's settings. `before` holds its current overrides.
///
/// An unchanged override is not checked again. Kafka 3 accepted keys and values that Kafka 4 does not, and these must not
/// block every change to an adopted topic.
///
/// # Errors
/// The first problem, with Kafka's message.
pub fn validate_topic_configs(before: &Properties, after: &Properties, broker: &Values) -> Result<(), ConfigError> {
    let changed = || after.iter().filter(|(name, text)| before.get(name) != Some(*text));
    for (name, _) in changed() {
        if catalogue::topic_key(name).is_none() {
            return Err(ConfigError::new(name, format!("Unknown topic config name: {name}")));
        }
    }
    let effective = Effective { after, broker };
    for (name, text) in changed() {
        if let Some(key) = catalogue::topic_key(name) {
            key.parse(text)?;
        }
    }
    compaction_lags(&effective)?;
    schema_validation::check_agreement(after)?;
    remote_storage(before, &effective)
}

struct Effective<'a> {
    after: &'a Properties,
    broker: &'a Values,
}

impl Effective<'_> {
    fn get(&self, name: &str) -> Value {
        let Some(key) = catalogue::topic_key(name) else { return Value::Null };
        match self.after.get(name).and_then(|text| key.parse(text).ok()) {
            Some(value) => value,
            None => broker_value(name, self.broker).unwrap_or_else(|| key.default_value()),
        }
    }

    fn number(&self, name: &str) -> i64 {
        match self.get(name) {
            Value::Integer(number) => number,
            _ => 0,
        }
    }

    fn is_on(&self, name: &str) -> bool {
        self.get(name) == Value::Boolean(true)
    }
}

fn compaction_lags(effective: &Effective<'_>) -> Result<(), ConfigError> {
    let (least, most) = (effective.number("min.compaction.lag.ms"), effective.number("max.compaction.lag.ms"));
    if most < least {
        let message =
            format!("conflict topic config setting min.compaction.lag.ms ({least}) > max.compaction.lag.ms ({most})");
        return Err(ConfigError::new("min.compaction.lag.ms", message));
    }
    Ok(())
}

fn remote_storage(before: &Properties, effective: &Effective<'_>) -> Result<(), ConfigError> {
    const KEY: &str = "remote.storage.enable";
    if effective.is_on(KEY) {
        if effective.broker.boolean("remote.log.storage.system.enable") {
            return tiered_topic(effective);
        }
        return Err(ConfigError::new(
            KEY,
            "Tiered Storage functionality is disabled in the broker. Topic cannot be configured with remote log storage.",
        ));
    }
    let was_on = before.get(KEY).is_some_and(|text| text.trim().eq_ignore_ascii_case("true"));
    if was_on && !effective.is_on("remote.log.delete.on.disable") {
        return Err(ConfigError::new(
            KEY,
            "It is invalid to disable remote storage without deleting remote data. If you want to keep the remote data \
             and turn to read only, please set `remote.storage.enable=true,remote.log.copy.disable=true`. If you want \
             to disable remote storage and delete all remote data, please set \
             `remote.storage.enable=false,remote.log.delete.on.disable=true`.",
        ));
    }
    Ok(())
}

fn tiered_topic(effective: &Effective<'_>) -> Result<(), ConfigError> {
    if matches!(effective.get("cleanup.policy"), Value::List(policies) if policies.iter().any(|one| one != "delete")) {
        let message =
            "Remote log storage only supports topics with cleanup.policy=delete or cleanup.policy being an empty list.";
        return Err(ConfigError::new("cleanup.policy", message));
    }
    for unit in ["bytes", "ms"] {
        let keys = ["retention", "local.retention", "remote.copy.lag"].map(|stem| format!("{stem}.{unit}"));
        let [total, local, lag] = keys.each_ref().map(|key| effective.number(key));
        let [total_key, local_key, lag_key] = &keys;
        let local = if local == -2 { total } else { local };
        let invalid = |key: &str, value: i64, rule: String| {
            Err(ConfigError::new(key, format!("Invalid value {value} for configuration {key}: Value must not {rule}")))
        };
        if 0 <= total && local == -1 {
            return invalid(local_key, local, format!("be -1 as {total_key} value is set as {total}."));
        }
        if (0..local).contains(&total) {
            return invalid(local_key, local, format!("be more than {total_key} property value: {total}"));
        }
        if (0..lag).contains(&local) {
            return invalid(lag_key, lag, format!("exceed {local_key} (effective value: {local})"));
        }
        if local != total && effective.is_on("remote.log.copy.disable") {
            let message = format!(
                "When `remote.log.copy.disable` is set to true, the `{local_key}` and `{total_key}` must be set to the \
                 identical value because there will be no more logs copied to the remote storage."
            );
            return Err(ConfigError::new(local_key, message));
        }
    }
    Ok(())
}
