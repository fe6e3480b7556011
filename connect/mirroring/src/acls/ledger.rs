//! Remembers which permissions a source has given its copies, and decides which of them to delete.
//!
//! Each one has a record in Connect's offset topic, which every worker may write. The record looks like the offset of a
//! connector that does not exist, so Apache's worker accepts it, and a reset of the mirror's offsets leaves it alone.
//!
//! An ACL does not name its author, so a permission is noted even if the target already has it. Otherwise those that Java's
//! MirrorMaker has copied would never be revoked.

use std::collections::{BTreeMap, BTreeSet};

use ottla_authorization::rule::ALL_NAMES;
use ottla_authorization::{Code, Operation, Pattern, PatternType, Permission, ResourceType, Rule};
use ottla_vocabulary::{TopicId, Uuid};
use serde_json::{Value, json};

use crate::formats::{Fields, KeyValue};
use crate::policy::Policy;
use crate::runs::is_same_topic;

/// What precedes a ledger's name, in the place of a connector's name.
const NAMESPACE: &str = "ottla.acls:";
/// The start of a key in the runs topic. All other keys start with the length of a topic's name, which is never negative.
const RUNS_PREFIX: [u8; 2] = [u8::MAX; 2];
/// The principal of a placeholder.
const NOBODY: &str = "User:ottla-nobody";

/// The rules that a mirror has planned, each with the id of its source topic, or zero if that is unknown.
#[derive(Debug, Default)]
pub struct Ledger(pub BTreeMap<Rule, TopicId>);

/// The ledgers in Connect's offset topic, by name.
#[derive(Debug, Default)]
pub struct Ledgers(pub BTreeMap<String, Ledger>);

impl Ledgers {
    /// Applies a record of the offset topic. Those of connectors, and malformed ones, are ignored.
    pub fn replay(&mut self, key: &[u8], value: &[u8]) {
        let Some((name, rule)) = decode_key(key) else { return };
        let Ok(value) = serde_json::from_slice::<Value>(value) else { return };
        let ledger = self.0.entry(name).or_default();
        match value["source"].as_str().and_then(|id| id.parse().ok()) {
            Some(id) => ledger.0.insert(rule, TopicId(id)),
            None => ledger.0.remove(&rule),
        };
    }
}

impl Ledger {
    /// Returns the name of a mirror's ledger.
    pub fn name(policy: &Policy) -> String {
        format!("{}->{}", policy.source, policy.target)
    }

    /// Encodes the record that adds a rule to the ledger with this name, or without a source topic, removes it.
    pub fn encode(name: &str, rule: &Rule, source: Option<TopicId>) -> KeyValue {
        // The fields are in alphabetical order, so the key has the same bytes whether or not the library sorts them.
        let fields = json!({
            "host": rule.host,
            "operation": rule.operation.code(),
            "permission": rule.permission.code(),
            "principal": rule.principal,
            "topic": rule.pattern.name,
        });
        let value = source.map_or_else(|| json!({}), |id| json!({"source": id.to_string()}));
        (json!([format!("{NAMESPACE}{name}"), fields]).to_string().into(), value.to_string().into())
    }

    /// Applies a record of the runs topic, where version 1.0 has stored the ledger. Other records are ignored.
    pub fn replay_runs(&mut self, key: &[u8], value: &[u8]) {
        let Some(rule) = decode_runs_key(key) else { return };
        match Fields(value).array() {
            Some(id) => self.0.insert(rule, TopicId(Uuid(id))),
            None => self.0.remove(&rule),
        };
    }

    /// Returns the permissions that the source has revoked. A denial is never deleted. `sources` has the id of each copy's
    /// source topic. A source that has lost a topic may have lost its rules too, so it revokes nothing for that topic.
    pub fn plan_deletions(&self, planned: &BTreeSet<Rule>, sources: &BTreeMap<String, TopicId>) -> BTreeSet<Rule> {
        let is_followed =
            |rule: &Rule, id| sources.get(&rule.pattern.name).is_some_and(|source| is_same_topic(*source, id));
        let revoked = self.0.iter().filter(|(rule, id)| !planned.contains(rule) && is_followed(rule, **id));
        revoked.map(|(rule, _)| rule).filter(|rule| rule.permission == Permission::Allow).cloned().collect()
    }
}

/// Returns a denial without effect for each topic that would lose its last rule. With `allow.everyone.if.no.acl.found`, a
/// revocation would otherwise open the topic to all users.
pub fn plan_placeholders(present: &BTreeSet<Rule>, deleted: &BTreeSet<Rule>) -> BTreeSet<Rule> {
    let kept: BTreeSet<&Pattern> = present.difference(deleted).map(|rule| &rule.pattern).collect();
    let mut emptied: BTreeSet<&Pattern> = present.intersection(deleted).map(|rule| &rule.pattern).collect();
    emptied.retain(|topic| !kept.iter().any(|pattern| covers(pattern, &topic.name)));
    let placeholder = |pattern: &Pattern| Rule {
        pattern: pattern.clone(),
        principal: NOBODY.to_owned(),
        host: "*".to_owned(),
        operation: Operation::Read,
        permission: Permission::Deny,
    };
    emptied.into_iter().map(placeholder).collect()
}

fn decode_key(key: &[u8]) -> Option<(String, Rule)> {
    let (connector, fields): (String, Value) = serde_json::from_slice(key).ok()?;
    let name = connector.strip_prefix(NAMESPACE)?.to_owned();
    let text = |field: &str| fields[field].as_str().map(str::to_owned);
    let code = |field: &str| i8::try_from(fields[field].as_i64()?).ok();
    let rule = Rule {
        operation: Operation::of_code(code("operation")?),
        permission: Permission::of_code(code("permission")?),
        pattern: Pattern {
            resource_type: ResourceType::Topic,
            pattern_type: PatternType::Literal,
            name: text("topic")?,
        },
        principal: text("principal")?,
        host: text("host")?,
    };
    Some((name, rule))
}

fn decode_runs_key(key: &[u8]) -> Option<Rule> {
    let mut fields = Fields(key.strip_prefix(&RUNS_PREFIX)?);
    Some(Rule {
        operation: Operation::of_code(i8::from_be_bytes(fields.array()?)),
        permission: Permission::of_code(i8::from_be_bytes(fields.array()?)),
        pattern: Pattern {
            resource_type: ResourceType::Topic,
            pattern_type: PatternType::Literal,
            name: fields.string()?,
        },
        principal: fields.string()?,
        host: fields.string()?,
    })
}

fn covers(pattern: &Pattern, topic: &str) -> bool {
    match pattern.pattern_type {
        PatternType::Prefixed => topic.starts_with(&pattern.name),
        _ => pattern.name == topic || pattern.name == ALL_NAMES,
    }
}
