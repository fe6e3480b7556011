//! Decides which replicas, which configuration and which retention a mirrored topic gets.

use std::collections::BTreeMap;

use crate::migration::fencing::{SEAL_KEY, is_seal};
use crate::settings::{Settings, list};

/// The fewest replicas of a topic whose replication factor is -1, if the cluster has that many brokers.
pub const REPLICAS_MIN: usize = 3;

/// The keys that decide how long records are kept. A copy that will replace its source must not take them from the target.
const RETENTION_KEYS: [&str; 3] = ["cleanup.policy", "retention.bytes", "retention.ms"];

/// The keys that decide how long compaction keeps tombstones and overwritten values.
const COMPACTION_KEYS: [&str; 2] = ["delete.retention.ms", "min.compaction.lag.ms"];

/// The key of diskless topics. It is never copied: the target may lack racks or a store, refuses it during an import, and
/// gives it another storage format if it implements KIP-1150.
pub(crate) const DISKLESS: &str = "diskless.enable";

/// The prefix of the keys for imports, the trash and protection. Each cluster sets its own, and Apache Kafka refuses them.
pub(crate) const OWN_PREFIX: &str = "ottla.";

/// The keys that turn on schema validation. The target would refuse records whose ids or subjects its registry lacks, so they
/// are copied only with identical offsets: an import is not validated.
const VALIDATION_KEYS: [&str; 4] = [
    "confluent.key.schema.validation",
    "confluent.value.schema.validation",
    "redpanda.key.schema.id.validation",
    "redpanda.value.schema.id.validation",
];

/// Where the value of a source topic's configuration key comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Origin {
    /// It was set at run time, on the topic or on its brokers.
    Dynamic,
    /// The broker's configuration file.
    Static,
    /// Kafka's default.
    Default,
}

/// Returns the replication factor that takes the place of -1, or `None` if the brokers' `default` is to be used.
pub fn decide_replicas(brokers: usize, default: Option<usize>) -> Option<i16> {
    let wanted = brokers.min(REPLICAS_MIN);
    // A small cluster that hides its default may be a large one that is starting. Its default then waits for the others.
    let is_too_low = default.map_or(wanted == REPLICAS_MIN, |default| default < wanted);
    is_too_low.then_some(wanted as i16)
}

/// Returns whether a key decides how long a topic keeps records, tombstones or overwritten values.
pub fn affects_retention(key: &str) -> bool {
    RETENTION_KEYS.contains(&key) || COMPACTION_KEYS.contains(&key)
}

/// Returns what to do with one key of a source topic on the target: `Some(Some(value))` sets it, `Some(None)` deletes
/// it, and `None` leaves it alone. The copy may have its `own` value, and the target's default for it may be unknown.
fn decide_key<'a>(
    settings: &Settings,
    (key, value, origin): (&str, &'a str, Origin),
    own: Option<&String>,
    default: Option<&'a String>,
) -> Option<Option<&'a str>> {
    let is_guarded = !settings.forces_target_defaults && affects_retention(key);
    match origin {
        _ if key == DISKLESS || key.starts_with(OWN_PREFIX) || settings.excluded_configs.matches(key) => None,
        _ if key == SEAL_KEY && is_seal(value) => None,
        _ if !settings.keeps_offsets && VALIDATION_KEYS.contains(&key) => None,
        _ if settings.keeps_offsets && RETENTION_KEYS.contains(&key) => Some(Some(value)),
        Origin::Dynamic => Some(Some(value)),
        Origin::Default if settings.uses_source_defaults => Some(Some(value)),
        // No default keeps less than zero.
        _ if is_guarded && (value != "0" || own.is_some()) => {
            decide_retention((key, value, origin), own, default).map(Some)
        }
        Origin::Static => None,
        Origin::Default => Some(None),
    }
}

/// Returns the override for a key that the source topic inherits: its value or the target's default, whichever keeps more.
/// Without an override, a lowered default would delete records before the next sync.
fn decide_retention<'a>(
    (key, value, origin): (&str, &'a str, Origin),
    own: Option<&String>,
    default: Option<&'a String>,
) -> Option<&'a str> {
    let is_enough = |limit: &&String| !keeps_less(limit, value);
    if own.filter(is_enough).is_some() && (origin == Origin::Static || default.is_none()) {
        return None;
    }
    // A new topic waits until its defaults are known, but a compacting one would make the target refuse a tiered topic.
    if own.is_none() && default.is_none() && key != "cleanup.policy" {
        return None;
    }
    Some(default.filter(is_enough).map_or(value, String::as_str))
}

/// Returns whether a limit is lower than another, or a cleanup policy removes records that another keeps.
fn keeps_less(one: &str, other: &str) -> bool {
    let limit = |text: &str| text.trim().parse::<i64>().map(|limit| if limit < 0 { i64::MAX } else { limit });
    match (limit(one), limit(other)) {
        (Ok(one), Ok(other)) => one < other,
        _ => list(one).any(|policy| !other.contains(policy)),
    }
}

/// Returns the changes that bring a target topic's overrides in line with its source. `None` deletes a key. For a new
/// topic, `target` and the target's `defaults` are empty.
pub fn plan_config(
    settings: &Settings,
    source: &BTreeMap<String, (String, Origin)>,
    target: &BTreeMap<String, String>,
    defaults: &BTreeMap<String, String>,
) -> BTreeMap<String, Option<String>> {
    let changes = source.iter().filter_map(|(key, (value, origin))| {
        let wanted = decide_key(settings, (key, value, *origin), target.get(key), defaults.get(key))?;
        (wanted != target.get(key).map(String::as_str)).then(|| (key.clone(), wanted.map(str::to_owned)))
    });
    changes.collect()
}

/// Returns one of the `changes` without which a copy with these `effective` values keeps less than its source.
pub fn find_shortfall<'a>(
    source: &'a BTreeMap<String, (String, Origin)>,
    effective: &BTreeMap<String, String>,
    changes: &BTreeMap<String, Option<String>>,
) -> Option<&'a str> {
    let mut due = source.iter().filter(|(key, _)| affects_retention(key) && changes.contains_key(*key));
    let (key, _) = due.find(|(key, (value, _))| effective.get(*key).is_some_and(|own| keeps_less(own, value)))?;
    Some(key)
}

/// Changes the configuration of a compacted source into one that keeps the same records without compaction.
pub fn withhold_compaction(source: &mut BTreeMap<String, (String, Origin)>) {
    if source.remove("cleanup.policy").is_some_and(|(policy, _)| !policy.contains("delete")) {
        source.extend(
            ["retention.bytes", "retention.ms"].map(|key| (key.to_owned(), ("-1".to_owned(), Origin::Dynamic))),
        );
    }
}

/// Returns whether the records that a source topic no longer has are deleted from its copy. They are not if the user has
/// given the copies a retention of their own, and never from the original that a failback writes to.
pub fn follows_log_start(settings: &Settings, topic: &str) -> bool {
    let has_same_retention =
        settings.sync_configs.is_some() && !RETENTION_KEYS.iter().any(|key| settings.excluded_configs.matches(key));
    settings.keeps_offsets
        && has_same_retention
        && !settings.is_cut_over(topic)
        && settings.policy.original(topic).is_none()
}
