//! Converts the settings that Kafka 2 or 3 accepted, and Kafka 4 does not, to their nearest equivalent.
//!
//! Each conversion comes with a text that follows the setting's path in a warning. A value that no release accepted
//! stays as it is, and is refused later.

use std::collections::BTreeMap;

use ottla_config::bounds::Bounds;
use ottla_config::broker::shared_quotas;
use ottla_config::catalogue;
use ottla_config::key::Key;
use ottla_config::topic::SEGMENT_BYTES_MIN;

type Config = BTreeMap<String, String>;

/// The keys that were converted, each with the text for its warning.
pub(crate) type Conversions = Vec<(String, String)>;

/// The minimum of a key that had none.
const ANY: i64 = i64::MIN;

/// The topic keys that Kafka 4 removed without a successor.
const REMOVED_OF_TOPICS: [&str; 2] = ["message.format.version", "message.downconversion.enable"];

/// The topic keys whose minimum was raised, each with its lowest minimum since Kafka 2.
const NARROWED_OF_TOPICS: [(&str, i64); 3] = [("flush.messages", 0), ("segment.bytes", 14), ("segment.index.bytes", 0)];

/// The same for broker keys.
const NARROWED_OF_BROKERS: [(&str, i64); 3] =
    [("log.segment.bytes", 14), ("metadata.log.segment.bytes", 12), ("num.replica.fetchers", ANY)];

/// The broker keys that become the `segment.bytes` of an internal topic, which cannot be created with a lower value.
const OF_INTERNAL_TOPICS: [&str; 2] = ["offsets.topic.segment.bytes", "transaction.state.log.segment.bytes"];

const CLEANER_THREADS: &str = "log.cleaner.threads";

/// The broker keys for which -1 selected the default.
const POOL_SIZES: [&str; 2] =
    ["remote.log.manager.copier.thread.pool.size", "remote.log.manager.expiration.thread.pool.size"];

/// Converts the settings of a topic.
pub(crate) fn convert_topic(config: &mut Config) -> Conversions {
    let mut conversions = Conversions::new();
    for key in REMOVED_OF_TOPICS {
        let why = "has no effect: Kafka 4 removed it with the old message formats; remove it";
        conversions.extend(config.remove(key).map(|_| (key.to_owned(), why.to_owned())));
    }
    if let Some((key, why)) = split_timestamp_limit("", config) {
        config.remove(&key);
        conversions.push((key, why));
    }
    for (key, before) in NARROWED_OF_TOPICS {
        conversions.extend(minimum(catalogue::topic_key(key)).and_then(|now| raise(key, before, now, config)));
    }
    conversions
}

/// Converts the settings of brokers. Removed keys stay, because brokers ignore them with a warning of their own. So
/// does Kafka 4, and a manifest that `is_for_kafka_4` gets no successors for them.
pub(crate) fn convert_broker(config: &mut Config, is_for_kafka_4: bool) -> Conversions {
    let mut conversions = Conversions::from_iter(replace_quota_plugin(config));
    if !is_for_kafka_4 {
        conversions.extend(split_timestamp_limit("log.", config));
    }
    for (key, before) in NARROWED_OF_BROKERS {
        conversions.extend(minimum(catalogue::broker_key(key)).and_then(|now| raise(key, before, now, config)));
    }
    conversions
        .extend(OF_INTERNAL_TOPICS.into_iter().filter_map(|key| raise(key, 14, SEGMENT_BYTES_MIN.into(), config)));
    for key in POOL_SIZES {
        if number(key, config) == Some(-1) {
            config.remove(key);
            conversions
                .push((key.to_owned(), "must be at least 1 in Kafka 4 (got -1); the default is used".to_owned()));
        }
    }
    // One thread would begin to delete records that the cluster has kept.
    if number(CLEANER_THREADS, config) == Some(0) {
        config.remove(CLEANER_THREADS);
        config.insert("log.cleaner.enable".to_owned(), "false".to_owned());
        let why = "must be at least 1 in Kafka 4 (got 0); log.cleaner.enable is set to false instead";
        conversions.push((CLEANER_THREADS.to_owned(), why.to_owned()));
    }
    conversions.extend(replace_classes(config));
    conversions.extend(config.iter_mut().filter_map(|(key, list)| drop_empty_entries(key, list)));
    conversions
}

/// Replaces the classes of Kafka's assignors by their names.
fn replace_classes(config: &mut Config) -> Conversions {
    const PACKAGE: &str = "org.apache.kafka.coordinator.group.assignor.";
    let mut conversions = Conversions::new();
    let key = "group.consumer.assignors";
    if let Some(list) = config.get_mut(key).filter(|list| list.contains(PACKAGE)) {
        for (class, name) in [("UniformAssignor", "uniform"), ("RangeAssignor", "range")] {
            *list = list.replace(&format!("{PACKAGE}{class}"), name);
        }
        conversions.push((key.to_owned(), format!("has the names of assignors in Kafka 4; {list} is used")));
    }
    conversions
}

/// Replaces the class of Strimzi's quota plugin by the built-in quotas.
fn replace_quota_plugin(config: &mut Config) -> Option<(String, String)> {
    let key = shared_quotas::CLASS;
    config.get(key).filter(|class| class.trim() == shared_quotas::PLUGIN)?;
    config.remove(key);
    config.insert(shared_quotas::ENABLE.to_owned(), "true".to_owned());
    // Early releases of the plugin took bare names, separated by commas.
    if let Some(list) = config.get_mut(shared_quotas::EXCLUDED).filter(|list| !list.contains("User:")) {
        let names = list.split(',').map(str::trim).filter(|name| !name.is_empty());
        *list = names.map(|name| format!("User:{name}")).collect::<Vec<_>>().join(";");
    }
    let why = "turns on the built-in shared quotas; use spec.kafka.quotas with the type strimzi instead";
    Some((key.to_owned(), why.to_owned()))
}

/// Drops the empty entries of a list of classes or names, such as the one after a trailing comma.
fn drop_empty_entries(key: &str, list: &mut String) -> Option<(String, String)> {
    let is_list = matches!(catalogue::broker_key(key)?.bounds, Bounds::Distinct { entries: [], .. });
    let entries: Vec<&str> = list.split(',').map(str::trim).collect();
    if !is_list || entries.len() < 2 || !entries.contains(&"") {
        return None;
    }
    let why = format!("must have no empty entry in Kafka 4 (got {list:?}); the others are used");
    *list = entries.into_iter().filter(|entry| !entry.is_empty()).collect::<Vec<_>>().join(",");
    Some((key.to_owned(), why))
}

/// Gives the single limit for timestamps to those of its two successors that are not set, as Kafka 3.6 did.
fn split_timestamp_limit(prefix: &str, config: &mut Config) -> Option<(String, String)> {
    let [key, before, after] =
        ["difference", "before", "after"].map(|part| format!("{prefix}message.timestamp.{part}.max.ms"));
    let limit = number(&key, config).filter(|limit| 0 <= *limit)?;
    let why = format!("was removed in Kafka 4, and is the default of {before} and {after}; set those instead");
    for successor in [before, after] {
        config.entry(successor).or_insert_with(|| limit.to_string());
    }
    Some((key, why))
}

/// Raises a value that was allowed `before` to the minimum that holds `now`.
fn raise(key: &str, before: i64, now: i64, config: &mut Config) -> Option<(String, String)> {
    let found = number(key, config).filter(|found| (before..now).contains(found))?;
    config.insert(key.to_owned(), now.to_string());
    Some((key.to_owned(), format!("must be at least {now} in Kafka 4 (got {found}); {now} is used")))
}

fn minimum(row: Option<&Key>) -> Option<i64> {
    match row?.bounds {
        Bounds::AtLeast(least) => Some(least),
        _ => None,
    }
}

fn number(key: &str, config: &Config) -> Option<i64> {
    config.get(key)?.trim().parse().ok()
}
