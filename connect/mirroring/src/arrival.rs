//! Decides which settings and rights a migration carries to the target. Those of a standby are in [`crate::topics`] and
//! [`crate::acls`].

use std::collections::BTreeMap;

use ottla_config::catalogue;

use crate::migration::fencing::{SEAL_KEY, is_seal};
use crate::settings::{Config, Settings};
use crate::topics::{DISKLESS, OWN_PREFIX, affects_retention};

/// The limit for timestamps that KIP-937 has replaced with [`TIMESTAMP_LIMITS`].
const TIMESTAMP_DIFFERENCE: &str = "message.timestamp.difference.max.ms";
const TIMESTAMP_LIMITS: [&str; 2] = ["message.timestamp.before.max.ms", "message.timestamp.after.max.ms"];
/// Redpanda reports -1 for tombstones that never expire, which Kafka refuses.
const TOMBSTONE_RETENTION: &str = "delete.retention.ms";

/// The explanation and the remedy for a copy that [loses the sync](loses_sync) of its source.
pub const LOST_SYNC: &str = "the old cluster acknowledges a write once most replicas have synced it, and the new one \
    before any has; for that guarantee, set flush.messages=1 and a min.insync.replicas of most replicas, and turn on \
    the brokers' journal with ottla.journal.bytes";

/// The configuration of a source topic, divided by whether it moves.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Carried {
    /// The effective values that the copy must show, in the form in which brokers describe them.
    pub values: Config,
    /// The keys that are not copied, each with the reason.
    pub left: BTreeMap<String, String>,
}

/// The configuration of a topic in one cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TopicConfig {
    /// All values, whether they are inherited or not.
    pub effective: Config,
    /// The values that are set on the topic.
    pub overrides: Config,
}

/// Returns whether the operator would attribute a principal, or the user of a quota, to a KafkaUser.
pub fn can_be_kafka_user(principal: &str) -> bool {
    let user = principal.strip_prefix("User:").unwrap_or(principal);
    let name = user.strip_prefix("CN=").unwrap_or(user);
    // A tenant's user has its namespace in front.
    name.split_once('/').map_or(is_object_name(name), |(namespace, name)| {
        is_object_name(namespace) && !namespace.contains('.') && namespace.len() <= 63 && is_object_name(name)
    })
}

/// Returns whether Kubernetes accepts a name.
fn is_object_name(name: &str) -> bool {
    let is_plain = |letter: char| letter.is_ascii_lowercase() || letter.is_ascii_digit();
    name.len() <= 253
        && name.starts_with(is_plain)
        && name.ends_with(is_plain)
        && name.chars().all(|letter| is_plain(letter) || matches!(letter, '-' | '.'))
}

/// Divides the effective configuration of a source topic.
pub fn carry_config(settings: &Settings, effective: &Config) -> Carried {
    let mut source = effective.clone();
    source.retain(|key, value| key != SEAL_KEY || !is_seal(value));
    if !settings.excluded_configs.matches(TIMESTAMP_DIFFERENCE)
        && let Some(difference) = source.remove(TIMESTAMP_DIFFERENCE)
    {
        // Kafka 3.6 to 3.9 has all three keys, and uses the old one in place of an unlimited new one.
        for key in TIMESTAMP_LIMITS {
            if source.get(key).is_none_or(|limit| limit.parse() == Ok(i64::MAX)) {
                source.insert(key.to_owned(), difference.clone());
            }
        }
    }
    if let Some(text) = source.get_mut(TOMBSTONE_RETENTION).filter(|text| text.trim() == "-1") {
        *text = i64::MAX.to_string();
    }
    let mut carried = Carried::default();
    for (key, text) in source {
        match carry_value(settings, &key, &text) {
            Ok(value) => carried.values.insert(key, value),
            Err(why) => carried.left.insert(key, why),
        };
    }
    carried
}

/// Returns the overrides to set on a copy, which is `None` until it exists, and the left keys that deserve a note.
///
/// Retention is never inherited, because a lowered default would delete records. No override is deleted, because it hides
/// the default that would take its place. A default of the source never replaces a [safer](is_safer) value.
pub fn plan_overrides(settings: &Settings, source: &TopicConfig, copy: Option<&TopicConfig>) -> Carried {
    let is_pinned = |key: &str| source.overrides.contains_key(key) || affects_retention(key);
    let mut carried = carry_config(settings, &source.effective);
    carried.values.retain(|key, value| match copy {
        None => is_pinned(key),
        Some(copy) if is_pinned(key) => copy.overrides.get(key) != Some(&*value),
        Some(copy) => copy.effective.get(key).is_none_or(|own| own != value && !is_safer(key, own, value)),
    });
    carried.left.retain(|key, _| is_pinned(key));
    carried
}

/// Returns whether one value of a key protects acknowledged records better than another.
pub fn is_safer(key: &str, one: &str, other: &str) -> bool {
    match key {
        "min.insync.replicas" => other.parse::<i32>().ok() < one.parse().ok(),
        "unclean.leader.election.enable" => (one, other) == ("false", "true"),
        "flush.messages" | "flush.ms" => {
            matches!((one.parse::<i64>(), other.parse()), (Ok(one), Ok(other)) if one < other)
        }
        _ => false,
    }
}

/// Returns whether a source topic syncs each write before it acknowledges it, as Redpanda's do by default, and its copy
/// does not. Both configurations are the effective ones.
pub fn loses_sync(source: &Config, copy: &Config) -> bool {
    source.get("write.caching").is_some_and(|value| value != "true")
        && copy.get("flush.messages").is_none_or(|count| count != "1")
}

/// Returns whether Ottla has a topic's key, but refuses this value. The copy then behaves differently, even if the source
/// only inherits the value.
pub fn is_refused(key: &str, text: &str) -> bool {
    catalogue::topic_key(key).is_some_and(|row| row.parse(text).is_err())
}

/// Returns the quotas of an entity, or the settings of a group, to write: those that the target lacks, and those that the
/// source has changed since an `earlier` reading. So a value that the owner has changed on the target stays.
pub fn plan_values<T: Clone + PartialEq>(
    source: &BTreeMap<String, T>,
    earlier: Option<&BTreeMap<String, T>>,
    target: Option<&BTreeMap<String, T>>,
) -> BTreeMap<String, T> {
    let mut values = source.clone();
    values.retain(|key, value| {
        let has_changed = earlier.is_some_and(|earlier| earlier.get(key) != Some(&*value));
        target.and_then(|target| target.get(key)).is_none_or(|present| has_changed && *present != *value)
    });
    values
}

/// Returns a value as the target describes it, or why it is not copied.
fn carry_value(settings: &Settings, key: &str, text: &str) -> Result<String, String> {
    let is_storage = key == DISKLESS || key.starts_with("remote.") || key.starts_with("local.retention.");
    let why = match catalogue::topic_key(key) {
        _ if settings.excluded_configs.matches(key) => "config.properties.exclude names it",
        _ if key.ends_with(".throttled.replicas") => "it names the source's brokers",
        _ if key.starts_with(OWN_PREFIX) => "each cluster sets its own",
        _ if is_storage => "it depends on the cluster's storage",
        None => "Ottla does not have it",
        Some(row) => {
            let value = row.parse(text).map_err(|error| error.to_string())?;
            return Ok(value.answer().unwrap_or_else(|| text.to_owned()));
        }
    };
    Err(why.to_owned())
}
