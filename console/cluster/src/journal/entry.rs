//! An entry of the journal: who changed what, from which value to which, and how it can be put back.
//!
//! Entries are stored as JSON. Whoever may write to the journal's topic can forge one, so an entry is untrusted input:
//! its texts are only displayed, and its [`Undo`] is a proposal that the visitor previews and runs with their own rights.

use std::collections::BTreeMap;

use ottla_client::authorization::{Code, Operation, Pattern, PatternType, Permission, ResourceType, Rule};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

/// The differences that an entry lists. The rest are counted.
const DIFFERENCES_MAX: usize = 50;

/// A change, as the action that made it describes it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Change {
    /// The thing that was changed. Only visitors who may see it are shown the entry.
    pub subject: Subject,
    /// One sentence in the past tense and without the actor, such as "Changed the settings of topic orders."
    pub what: String,
    /// The values before and after. They never hold a password or the content of a message.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub differences: Vec<Difference>,
    /// The number of further differences that are not listed.
    #[serde(default)]
    pub more_differences: usize,
    /// Other topics that the entry names. A visitor must be allowed to see these too.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub other_topics: Vec<String>,
    /// The equivalent command or YAML.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub command: Option<String>,
    /// The way to put it back.
    pub undo: Undo,
}

/// The thing that a change is about.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", tag = "kind", content = "name")]
pub enum Subject {
    /// The cluster as a whole. Seeing it takes `Describe` on the cluster, as do brokers, access and connectors.
    Cluster,
    /// A broker or a controller.
    Broker(i32),
    /// A topic, with its messages and settings. Seeing it takes `Describe` on the topic.
    Topic(String),
    /// A group. Seeing it takes `Describe` on the group.
    Group(String),
    /// The rules, quotas, password or tokens of a principal.
    Access(String),
    /// A subject of the schema registry. Name its topic in [`Change::other_topics`], if it has one.
    Schema(String),
    /// A connector.
    Connector(String),
}

/// One value before and after a change; `None` where it is not set.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[ts(rename = "ValueChange")]
pub struct Difference {
    /// The name of the value, such as `retention.ms` or `orders-3`.
    pub name: String,
    /// The old value.
    pub before: Option<String>,
    /// The new value.
    pub after: Option<String>,
}

/// The way to put a change back. Each holds the values after the change too, which must still hold then.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", rename_all_fields = "camelCase", tag = "kind")]
pub enum Undo {
    /// There is nothing to put back, as after a restart.
    Nothing,
    /// It cannot be put back.
    Impossible {
        /// A sentence that says why, such as "Deleted messages are gone."
        reason: String,
    },
    /// Commits the old offsets of the group that is the subject.
    Offsets {
        /// The moved partitions of each topic.
        topics: BTreeMap<String, Vec<MovedOffset>>,
        /// The id of each topic as text. Entries of earlier releases have none.
        #[serde(default)]
        topic_ids: BTreeMap<String, String>,
    },
    /// Restores the settings of the topic that is the subject.
    TopicSettings {
        /// The topic's id as text. A new topic of the same name is left alone.
        topic_id: String,
        /// The topic's own values; `None` where it inherits the value.
        keys: Vec<Difference>,
    },
    /// Deletes the access rules that were created, and creates those that were deleted.
    Rules {
        /// The rules that did not exist before.
        created: Vec<StoredRule>,
        /// The rules that existed before.
        deleted: Vec<StoredRule>,
    },
    /// Restores the quotas of an entity.
    Quotas {
        /// The entity, as in `ottla_client::admin::quotas::QuotaEntity`.
        entity: BTreeMap<String, Option<String>>,
        /// The limits as decimal numbers; `None` where there is no limit.
        keys: Vec<Difference>,
    },
}

/// A committed offset before and after a move; `None` where the group has none.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MovedOffset {
    /// The partition's number.
    pub partition: i32,
    /// The old offset.
    pub before: Option<i64>,
    /// The new offset.
    pub after: Option<i64>,
    /// The metadata that a consumer had attached to the old offset. Kafka Streams keeps its stream time there.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub metadata: String,
}

/// An access rule with Kafka's codes. Convert it with `From` in both directions.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct StoredRule {
    resource_type: i8,
    pattern_type: i8,
    name: String,
    principal: String,
    host: String,
    operation: i8,
    permission: i8,
}

/// A change with its time and its actor.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Entry {
    /// The key of its record. Ids sort by time.
    pub id: String,
    /// When the change was made or noticed, in milliseconds since 1970.
    pub at: i64,
    /// The principal who made it in the console; `None` if the console only noticed it.
    pub who: Option<String>,
    /// The id of the entry that this one has put back.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub puts_back: Option<String>,
    /// The change.
    pub change: Change,
}

impl Change {
    /// Returns a change without differences or a command, after which there is nothing to put back.
    pub fn new(subject: Subject, what: impl Into<String>) -> Change {
        let (differences, other_topics) = (Vec::new(), Vec::new());
        let (what, undo) = (what.into(), Undo::Nothing);
        Change { subject, what, differences, more_differences: 0, other_topics, command: None, undo }
    }

    /// Adds differences, as far as there is room. Values that are equal before and after are left out.
    #[must_use]
    pub fn with_differences(mut self, differences: impl IntoIterator<Item = Difference>) -> Change {
        let mut differences = differences.into_iter().filter(|one| one.before != one.after);
        self.differences.extend(differences.by_ref().take(DIFFERENCES_MAX.saturating_sub(self.differences.len())));
        self.more_differences += differences.count();
        self
    }

    /// Sets the equivalent command or YAML.
    #[must_use]
    pub fn with_command(self, command: impl Into<String>) -> Change {
        Change { command: Some(command.into()), ..self }
    }

    /// Sets the way to put the change back.
    #[must_use]
    pub fn with_undo(self, undo: Undo) -> Change {
        Change { undo, ..self }
    }

    /// Says in a sentence why the change cannot be put back.
    #[must_use]
    pub fn irreversible(self, reason: impl Into<String>) -> Change {
        self.with_undo(Undo::Impossible { reason: reason.into() })
    }

    /// Returns all topics that a visitor must be allowed to see.
    pub fn topics(&self) -> impl Iterator<Item = &str> {
        let own = if let Subject::Topic(name) = &self.subject { Some(name) } else { None };
        let moved = if let Undo::Offsets { topics, .. } = &self.undo { Some(topics.keys()) } else { None };
        own.into_iter().chain(&self.other_topics).chain(moved.into_iter().flatten()).map(String::as_str)
    }
}

impl Difference {
    /// Returns a difference between values of any printable type.
    pub fn new<T: ToString>(name: impl Into<String>, before: Option<T>, after: Option<T>) -> Difference {
        let text = |value: Option<T>| value.as_ref().map(T::to_string);
        Difference { name: name.into(), before: text(before), after: text(after) }
    }
}

impl From<&Rule> for StoredRule {
    fn from(rule: &Rule) -> StoredRule {
        StoredRule {
            resource_type: rule.pattern.resource_type.code(),
            pattern_type: rule.pattern.pattern_type.code(),
            name: rule.pattern.name.clone(),
            principal: rule.principal.clone(),
            host: rule.host.clone(),
            operation: rule.operation.code(),
            permission: rule.permission.code(),
        }
    }
}

impl From<&StoredRule> for Rule {
    fn from(stored: &StoredRule) -> Rule {
        Rule {
            pattern: Pattern {
                resource_type: ResourceType::of_code(stored.resource_type),
                pattern_type: PatternType::of_code(stored.pattern_type),
                name: stored.name.clone(),
            },
            principal: stored.principal.clone(),
            host: stored.host.clone(),
            operation: Operation::of_code(stored.operation),
            permission: Permission::of_code(stored.permission),
        }
    }
}
