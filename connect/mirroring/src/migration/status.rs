//! The records of a migration's status topic, which the mirror writes, and commands and the console read.
//!
//! The keys are `summary`, `topic/NAME`, `group/ID`, `forced/NAME` and `grant/ACL`. The values are JSON, and `null`
//! removes an entry. Tasks add their [failures](super::failures).

use std::collections::BTreeMap;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::grants::Grant;
use super::groups::Confirmation;
use crate::formats::KeyValue;

/// The age at which a summary shows that the mirror is not running. It has then missed six writes.
const SUMMARY_AGE_MS_MAX: i64 = 30_000;

/// How far a topic or group has moved.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Stage {
    /// Its clients on the target wait.
    #[default]
    Held,
    /// It belongs to the target.
    Moved,
    /// The target uses the same name, and the mirror has never held it.
    Conflict,
}

/// The state of the whole migration.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Summary {
    /// When it was written. That happens every five seconds, also while the source is down.
    pub at_ms: i64,
    /// When the source last answered.
    pub source_seen_ms: i64,
    /// True if the rights are copied, every selected topic and group is held or has moved, and no copy has failed.
    pub is_ready: bool,
    /// The value of `ottla.migration.fence`.
    pub may_fence: bool,
    /// The connector's values for [`crate::settings::PUBLISHED`].
    pub config: BTreeMap<String, String>,
    /// The topics of the target in which the connector keeps its offsets, apart from this one.
    pub own_topics: Vec<String>,
    /// The workers that run the connector.
    pub workers: Workers,
    /// The first hundred problems of the connector, and of its tasks.
    pub problems: Vec<String>,
    /// Its first hundred notes, such as settings that were left behind.
    pub notes: Vec<String>,
}

/// The group and the storage topics of a Connect cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Workers {
    /// The id of its group.
    pub group: String,
    /// The topics with its offsets and its statuses, and last the one with its connectors.
    pub topics: Vec<String>,
}

/// The state of a topic.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct TopicStatus {
    /// How far it has moved.
    pub stage: Stage,
    /// The end of the copied records in each partition.
    pub ends: Vec<i64>,
    /// The number of offsets that remain to be copied.
    pub lag: i64,
    /// The number of offsets that the source has got after the cut-over.
    pub late: i64,
    /// When the source was last seen to grow.
    pub written_ms: Option<i64>,
    /// True if a fence blocks writes on the source.
    pub is_fenced: bool,
    /// The sum of the source's ends for which the owner's confirmation is valid.
    pub confirmed_total: Option<i64>,
    /// Why the copy of a partition has stopped.
    pub failure: Option<String>,
    /// Why a requested cut-over waits.
    pub delay: Option<String>,
    /// Why the last request was turned down.
    pub refusal: Option<String>,
}

/// The state of a group.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct GroupStatus {
    /// How far it has moved.
    pub stage: Stage,
    /// Whether it is a share group.
    pub is_share: bool,
    /// Up to ten of its members on the source, as `client@host`.
    pub members: Vec<String>,
    /// When its commits on the source were last seen to change.
    pub committed_ms: Option<i64>,
    /// True while a member is trying to join on the target.
    pub is_waiting: bool,
    /// True if a fence blocks joins on the source.
    pub is_fenced: bool,
    /// The offsets that the mirror last gave the held group, by topic and partition; -1 for none.
    pub written: BTreeMap<String, Vec<i64>>,
    /// The state of the owner's confirmation, while its mark is `confirm`.
    pub confirmation: Option<Confirmation>,
    /// Why its hand-over waits.
    pub delay: Option<String>,
}

/// The contents of a status topic.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Status {
    /// The state of the whole migration.
    pub summary: Summary,
    /// The topics by name.
    pub topics: BTreeMap<String, TopicStatus>,
    /// The groups by id.
    pub groups: BTreeMap<String, GroupStatus>,
    /// The ends of copies just before `ottla migrate release --force` opened them. Only that command writes them.
    #[serde(skip)]
    pub forced: BTreeMap<String, Vec<i64>>,
    /// The permissions that have come from the source, by the text of their rules.
    #[serde(skip)]
    pub grants: BTreeMap<String, Grant>,
}

/// Returns the name of the status topic for the source with this alias.
pub fn status_topic(alias: &str) -> String {
    format!("mm2-migration.{alias}.internal")
}

/// Returns the source's alias if this is a status topic.
pub fn alias_of(topic: &str) -> Option<&str> {
    topic.strip_prefix("mm2-migration.")?.strip_suffix(".internal")
}

impl Summary {
    /// Returns whether the mirror has stopped writing its status.
    pub fn is_stale(&self, now_ms: i64) -> bool {
        SUMMARY_AGE_MS_MAX < now_ms.saturating_sub(self.at_ms)
    }
}

impl Status {
    /// Applies a record, unless it is malformed.
    pub fn replay(&mut self, key: &[u8], value: &[u8]) {
        let Ok(key) = std::str::from_utf8(key) else { return };
        if let Some(name) = key.strip_prefix("topic/") {
            replay_entry(&mut self.topics, name, value);
        } else if let Some(id) = key.strip_prefix("group/") {
            replay_entry(&mut self.groups, id, value);
        } else if let Some(name) = key.strip_prefix("forced/") {
            replay_entry(&mut self.forced, name, value);
        } else if let Some(rule) = key.strip_prefix("grant/") {
            replay_entry(&mut self.grants, rule, value);
        } else if key == "summary"
            && let Ok(summary) = serde_json::from_slice::<Option<Summary>>(value)
        {
            self.summary = summary.unwrap_or_default();
        }
    }

    /// Returns the records that turn `stored` into this status. The summary is last, since it vouches for the others.
    pub fn changes_since(&self, stored: &Status) -> Vec<KeyValue> {
        let mut records = changed_entries("topic", &stored.topics, &self.topics);
        records.extend(changed_entries("group", &stored.groups, &self.groups));
        records.extend(changed_entries("forced", &stored.forced, &self.forced));
        records.extend(changed_entries("grant", &stored.grants, &self.grants));
        if self.summary != stored.summary {
            records.push(record("summary".to_owned(), &self.summary));
        }
        records
    }
}

fn replay_entry<T: DeserializeOwned>(entries: &mut BTreeMap<String, T>, name: &str, value: &[u8]) {
    let Ok(entry) = serde_json::from_slice::<Option<T>>(value) else { return };
    match entry {
        Some(entry) => entries.insert(name.to_owned(), entry),
        None => entries.remove(name),
    };
}

fn changed_entries<T: PartialEq + Serialize>(
    kind: &str,
    old: &BTreeMap<String, T>,
    new: &BTreeMap<String, T>,
) -> Vec<KeyValue> {
    let removed = old.keys().filter(|&name| !new.contains_key(name));
    let changed = new.keys().filter(|&name| old.get(name) != new.get(name));
    removed.chain(changed).map(|name| record(format!("{kind}/{name}"), &new.get(name))).collect()
}

fn record(key: String, value: &impl Serialize) -> KeyValue {
    (key.into_bytes(), serde_json::to_vec(value).expect("all maps of a status have strings as keys"))
}
