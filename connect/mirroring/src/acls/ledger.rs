//! Remembers which permissions a source has given its copies, and decides which of them to delete.
//!
//! Each one has a record in the runs topic, which other readers ignore. An ACL does not name its author, so a permission is
//! noted even if the target already has it. Otherwise those that Java's MirrorMaker has copied would never be revoked.

use std::collections::{BTreeMap, BTreeSet};

use ottla_authorization::rule::ALL_NAMES;
use ottla_authorization::{Code, Operation, Pattern, PatternType, Permission, ResourceType, Rule};
use ottla_vocabulary::{TopicId, Uuid};

use crate::formats::{Fields, KeyValue, string};
use crate::runs::is_same_topic;

/// The start of a key. All other keys start with the length of a topic's name, which is never negative.
const PREFIX: [u8; 2] = [u8::MAX; 2];
/// The principal of a placeholder.
const NOBODY: &str = "User:ottla-nobody";

/// The rules that a mirror has planned, each with the id of its source topic, or zero if that is unknown.
#[derive(Debug, Default)]
pub struct Ledger(pub BTreeMap<Rule, TopicId>);

impl Ledger {
    /// Encodes the record that adds a rule, or without a source topic, removes it.
    pub fn encode(rule: &Rule, source: Option<TopicId>) -> KeyValue {
        let codes = [rule.operation.code(), rule.permission.code()].map(i8::cast_unsigned);
        let names = [&rule.pattern.name, &rule.principal, &rule.host].map(|name| string(name)).concat();
        ([&PREFIX[..], &codes, &names].concat(), source.map_or_else(Vec::new, |id| id.0.0.to_vec()))
    }

    /// Applies a record of the runs topic. Malformed records are ignored.
    pub fn replay(&mut self, key: &[u8], value: &[u8]) {
        let Some(rule) = decode_rule(key) else { return };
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

fn decode_rule(key: &[u8]) -> Option<Rule> {
    let mut fields = Fields(key.strip_prefix(&PREFIX)?);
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
