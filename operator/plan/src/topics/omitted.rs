//! Leaves a setting alone that a KafkaTopic omits, if the topic could keep less or refuse records without it.
//!
//! It does not matter whether a client, a mirror, a restore or another KafkaTopic has given the topic that value. Only a value
//! of this very resource is removed, and the status records those. If that record is lost, the topic keeps more, never less.

use std::collections::{BTreeMap, BTreeSet};

use ottla_config::key::Key;
use ottla_config::{catalogue, trash};
use ottla_crds::Condition;
use ottla_crds::raw::KafkaTopic;
use ottla_model::condition;

use super::{ObservedTopic, answered, settings, topic_id};

/// The limits, of which a higher or a negative value keeps more. One that is lower than the default is removed, because it
/// may be left over from purging the topic.
const LIMITS: [&str; 7] = [
    "delete.retention.ms",
    "max.compaction.lag.ms",
    "min.cleanable.dirty.ratio",
    "min.compaction.lag.ms",
    trash::RETENTION,
    "retention.bytes",
    "retention.ms",
];

/// The settings whose values have no such order. The keys of tiering are valid only in combination, and without its local
/// limits a tiered topic would fill the disks.
const MODES: [&str; 6] = [
    "cleanup.policy",
    "local.retention.bytes",
    "local.retention.ms",
    "message.timestamp.type",
    "remote.log.copy.disable",
    "remote.storage.enable",
];

/// The limits of which a higher value admits more records. Without those of its source, a copy would stop its mirror.
const ADMISSION: [&str; 4] = [
    "max.decompressed.message.bytes",
    "max.message.bytes",
    "message.timestamp.after.max.ms",
    "message.timestamp.before.max.ms",
];

/// The omitted settings that a topic keeps.
pub(super) struct Kept {
    /// True if there are any.
    pub(super) is_any: bool,
    /// The warning about those that differ from the defaults.
    pub(super) warning: Option<Condition>,
}

/// Takes the settings that must stay out of `remove`. `of_broker` is a broker's configuration, or empty if that is unknown.
pub(super) fn keep(
    resource: &KafkaTopic,
    observed: &ObservedTopic,
    of_broker: &BTreeMap<String, String>,
    remove: &mut BTreeSet<String>,
) -> Kept {
    let is_same_topic = topic_id(resource) == Some(observed.id);
    let applied = resource.status.applied_retention.as_deref().unwrap_or_default();
    let (mut is_any, mut unusual) = (false, Vec::new());
    remove.retain(|key| {
        let (value, default) = (&observed.config[key], inherited(key, of_broker));
        let was_own = is_same_topic && applied.contains(&entry(key, value));
        if was_own || !is_needed(key, value, default.as_deref()) {
            return true;
        }
        is_any = true;
        if default.is_none_or(|default| answered(key, &default) != answered(key, value)) {
            unusual.push(entry(key, value));
        }
        false
    });
    let message = format!(
        "spec.config omits {}, which the topic keeps, because the brokers' defaults may delete or refuse its records; add \
         the values that you want",
        unusual.join(", ")
    );
    Kept { is_any, warning: (!unusual.is_empty()).then(|| condition::warning("OmittedConfig", &message)) }
}

/// Returns the record for the status: the settings of this kind that the topic has as the resource asks.
pub(super) fn applied(resource: &KafkaTopic, observed: &ObservedTopic) -> Option<Vec<String>> {
    let mut applied = Vec::new();
    for (key, wanted) in settings(resource).iter().filter(|(key, _)| is_guarded(key)) {
        if observed.config.get(key).is_some_and(|present| entry(key, present) == entry(key, wanted)) {
            applied.push(entry(key, wanted));
        }
    }
    (!applied.is_empty()).then_some(applied)
}

/// Returns whether a broker's key decides how much its topics keep.
pub(crate) fn is_inherited_retention(broker_key: &str) -> bool {
    topic_row(broker_key).is_some_and(|row| decides_retention(row.name))
}

/// Returns whether topics could keep less without a broker's dynamic setting. `config` is that of the Kafka resource.
pub(crate) fn is_needed_by_topics(broker_key: &str, value: &str, config: &BTreeMap<String, String>) -> bool {
    let Some(row) = topic_row(broker_key).filter(|row| decides_retention(row.name)) else { return false };
    let value_of = |name: &str| config.get(name).map(String::as_str).or(catalogue::broker_key(name)?.default.text());
    let of_broker =
        row.broker_synonyms.iter().filter_map(|name| Some(((*name).to_owned(), value_of(name)?.to_owned())));
    is_needed(row.name, value, inherited(row.name, &of_broker.collect()).as_deref())
}

/// Returns whether both values are of a limit, and `one` keeps or admits less than `other`.
pub(super) fn keeps_less(key: &str, one: &str, other: &str) -> bool {
    is_limit(key) && amount(one).zip(amount(other)).is_some_and(|(one, other)| one < other)
}

/// Returns the key of topics whose default is a broker's key.
fn topic_row(broker_key: &str) -> Option<&'static Key> {
    catalogue::topic_keys().find(|row| row.broker_synonyms.first() == Some(&broker_key))
}

fn decides_retention(key: &str) -> bool {
    LIMITS.contains(&key) || MODES.contains(&key)
}

fn is_limit(key: &str) -> bool {
    LIMITS.contains(&key) || ADMISSION.contains(&key)
}

fn is_guarded(key: &str) -> bool {
    is_limit(key) || MODES.contains(&key)
}

/// Returns whether a topic could keep or admit less with the default. A value that equals it stays: the default may be lowered.
fn is_needed(key: &str, value: &str, default: Option<&str>) -> bool {
    // No default keeps less than zero.
    let is_least = is_limit(key) && amount(value) == Some(0.0);
    is_guarded(key) && !is_least && !default.is_some_and(|default| keeps_less(key, value, default))
}

fn amount(text: &str) -> Option<f64> {
    text.trim().parse().ok().map(|number: f64| if number < 0.0 { f64::INFINITY } else { number })
}

/// Returns the value that a topic gets from a broker. The synonyms in a topic's own description would not do, because they
/// lack `log.retention.hours`.
pub fn inherited(key: &str, of_broker: &BTreeMap<String, String>) -> Option<String> {
    let row = catalogue::topic_key(key)?;
    if row.broker_synonyms.is_empty() {
        return of_broker.get(key).cloned().or(row.default.text().map(str::to_owned));
    }
    let (name, text) = row.broker_synonyms.iter().find_map(|name| Some((*name, of_broker.get(*name)?)))?;
    let unit_ms = match name.rsplit('.').next() {
        Some("hours") => 3_600_000,
        Some("minutes") => 60_000,
        _ => return Some(text.clone()),
    };
    Some(text.trim().parse::<i64>().ok()?.saturating_mul(unit_ms).max(-1).to_string())
}

fn entry(key: &str, value: &str) -> String {
    format!("{key}={}", answered(key, value))
}
