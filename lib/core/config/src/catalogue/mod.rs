//! The table: every broker, topic, group and client-metrics key of Kafka 4.4, by subject.
//!
//! One test compares it, row by row, with Apache Kafka 4.4.0 itself; another renders it into `docs/reference/configuration/`. Our
//! own keys are in [`crate::ottla`], and keys that Kafka has removed are in [`crate::removed`].

mod broker;
mod group;
mod group_level;
mod listener;
mod log;
mod metrics;
mod quorum;
mod quota;
mod replication;
mod sasl;
mod schema_validation;
mod security;
mod share;
mod streams;
mod tiered;
mod topic;
mod transaction;

use std::collections::BTreeMap;
use std::sync::LazyLock;

use crate::bounds::Bounds;
use crate::key::{Key, Kind, boolean, string, unset};

/// The subjects of broker keys, in the order of the documentation: a heading and its rows, sorted by name.
pub const BROKER_SUBJECTS: &[(&str, &[Key])] = &[
    ("Node and topics", broker::BROKER),
    ("Listeners and connections", listener::BROKER),
    ("Log", log::BROKER),
    ("Quorum and metadata", quorum::BROKER),
    ("Replication", replication::BROKER),
    ("Groups and offsets", group::BROKER),
    ("Transactions and producers", transaction::BROKER),
    ("Security", security::BROKER),
    ("SASL", sasl::BROKER),
    ("Quotas", quota::BROKER),
    ("Quotas of replication, dynamic only", quota::REPLICATION_QUOTA),
    ("Metrics", metrics::BROKER),
    ("Share groups", share::BROKER),
    ("Streams groups", streams::BROKER),
    ("Tiered storage", tiered::BROKER),
];

/// Kafka's keys of a topic, sorted by name.
pub const TOPIC: &[Key] = topic::TOPIC;

/// The topic keys of schema validation, which Kafka does not have, sorted by name.
pub const SCHEMA_VALIDATION: &[Key] = schema_validation::TOPIC;

/// The topic key that makes the controller refuse a topic's deletion.
pub const DELETION_PROTECTION_KEY: &str = "ottla.deletion.protection";

/// The topic keys of protection, which Kafka does not have.
pub const PROTECTION: &[Key] = &[boolean(DELETION_PROTECTION_KEY, false)
    .cluster_wide()
    .internal()
    .by("topic deletion")
    .doc("Whether requests to delete the topic are refused.")];

/// The topic key that makes a topic keep the offsets of produced batches.
pub const IMPORT_KEY: &str = "ottla.import";

/// The topic key that marks a topic while it is restored into a running cluster.
pub const IMPORT_SOURCE_KEY: &str = "ottla.import.source";

/// The key of a topic or a group whose clients wait until a migration has moved it.
pub const HOLD_KEY: &str = "ottla.hold";

/// The topic keys of imports, which Kafka does not have.
pub const IMPORT: &[Key] = &[string(HOLD_KEY, "").one_of(&["", "wait", "fence", "confirm"]).cluster_wide().internal().by("produce").doc(
    "Makes the producers of an importing topic wait instead of fail. A migration sets `wait`, and `ottla migrate release` requests the cut-over with `fence` or `confirm`.",
), boolean(IMPORT_KEY, false).cluster_wide().internal().by("produce").doc(
    "Whether only a mirror or a restore may write to the topic. Their records keep their offsets and timestamps.",
), string(IMPORT_SOURCE_KEY, "").cluster_wide().internal().by("restore").doc(
"The source of an unfinished restore of this topic. The restore sets and removes it, and KafkaTopics wait meanwhile.",
)];

/// The topic key that sends a topic's records to other racks through the object store.
pub const DISKLESS_KEY: &str = "diskless.enable";

/// The keys of diskless topics, which Kafka does not have.
pub const DISKLESS: &[Key] = &[boolean(DISKLESS_KEY, false).cluster_wide().internal().by("replication").doc(
    "Whether records reach followers in other racks through the object store. This adds latency, and saves traffic between zones.",
)];

/// The topic key of the trash, which Kafka does not have.
pub const TRASH: &[Key] = &[unset(crate::trash::RETENTION, Kind::Long).at_least(0).cluster_wide().internal().by("log").doc(
    "The time for which the topic is kept after its deletion; 0 erases it at once. It overrides the broker's key of the same name.",
)];

/// Kafka's keys of a group, sorted by name.
pub const GROUP: &[Key] = group_level::GROUP;

/// The group key of migrations, which Kafka does not have.
pub const GROUP_HOLD: &[Key] = &[string(HOLD_KEY, "").one_of(&["", "wait", "fence", "confirm"]).cluster_wide().internal().by("groups").doc(
    "Makes joining members wait. A migration sets `wait`, and `ottla migrate release` requests the hand-over with `fence` or `confirm`.",
)];

/// The keys of a client-metrics subscription, sorted by name.
pub const CLIENT_METRICS: &[Key] = metrics::CLIENT_METRICS;

/// The broker keys that can only be set dynamically, sorted by name.
pub const REPLICATION_QUOTA: &[Key] = quota::REPLICATION_QUOTA;

/// A possibly empty list without duplicates.
const DISTINCT: Bounds = Bounds::Distinct { entries: &[], empty: true, null: false };
/// A non-empty list without duplicates.
const DISTINCT_SOME: Bounds = Bounds::Distinct { entries: &[], empty: false, null: false };
/// Unset, or a non-empty list without duplicates.
const DISTINCT_OR_UNSET: Bounds = Bounds::Distinct { entries: &[], empty: false, null: true };
/// Unset, or a possibly empty list without duplicates.
const DISTINCT_EMPTY_OR_UNSET: Bounds = Bounds::Distinct { entries: &[], empty: true, null: true };

/// Why a key that names a plug-in can never be set.
const NO_CLASS: &str = "Java classes cannot be loaded, so every value is rejected";

/// The largest 32-bit integer: "no limit" for most keys.
const MAX_INT: &str = "2147483647";
/// The largest 64-bit integer: "no limit", "forever" or "never".
const MAX_LONG: &str = "9223372036854775807";

static BROKER_BY_NAME: LazyLock<BTreeMap<&'static str, &'static Key>> = LazyLock::new(|| {
    let rows = BROKER_SUBJECTS.iter().flat_map(|(_, rows)| rows.iter());
    rows.map(|key| (key.name, key)).collect()
});

/// Returns all broker keys, sorted by name, including those that are dynamic only.
pub fn broker_keys() -> impl Iterator<Item = &'static Key> {
    BROKER_BY_NAME.values().copied()
}

/// Looks up a broker key.
pub fn broker_key(name: &str) -> Option<&'static Key> {
    BROKER_BY_NAME.get(name).copied()
}

/// Returns whether a broker key can only be set dynamically.
pub fn is_dynamic_only(name: &str) -> bool {
    find(REPLICATION_QUOTA, name).is_some()
}

/// Returns all keys of a topic: Kafka's, then our own.
pub fn topic_keys() -> impl Iterator<Item = &'static Key> {
    TOPIC.iter().chain(SCHEMA_VALIDATION).chain(PROTECTION).chain(IMPORT).chain(DISKLESS).chain(TRASH)
}

/// Looks up a topic key.
pub fn topic_key(name: &str) -> Option<&'static Key> {
    [TOPIC, SCHEMA_VALIDATION, PROTECTION, IMPORT, DISKLESS, TRASH].into_iter().find_map(|rows| find(rows, name))
}

/// Looks up a group key.
pub fn group_key(name: &str) -> Option<&'static Key> {
    find(GROUP, name).or_else(|| find(GROUP_HOLD, name))
}

/// Looks up a client-metrics key.
pub fn client_metrics_key(name: &str) -> Option<&'static Key> {
    find(CLIENT_METRICS, name)
}

fn find(rows: &'static [Key], name: &str) -> Option<&'static Key> {
    rows.binary_search_by(|key| key.name.cmp(name)).ok().map(|i| &rows[i])
}
