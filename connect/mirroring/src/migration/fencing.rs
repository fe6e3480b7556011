//! The fences that a migration adds to the source.
//!
//! A fence is a denial and its tag: the same rule for a host that no client has. The tag tells a fence from the owner's
//! identical denial. All of them name `User:*`, because user operators delete the rules of unknown users.
//!
//! Super users pass every ACL, so a fenced topic also gets a *seal*: a limit that their batches exceed. A further tag keeps
//! the topic's own limit on the source, because going back must not depend on the target.

use std::collections::BTreeSet;

use ottla_authorization::host::ALL_HOSTS;
use ottla_authorization::rule::{ALL_NAMES, EVERYONE};
use ottla_authorization::{Operation, Pattern, PatternType, Permission, ResourceType, Rule};

const NO_HOST: &str = "0.0.0.0";

/// The topic configuration key of a seal.
pub const SEAL_KEY: &str = "max.message.bytes";
/// The seal that stops every batch.
pub const FULL_SEAL: &str = "1";
/// The seal in a cluster with transactions, which is the size of a marker. Apache Kafka would refuse a larger marker, and its
/// coordinator would never finish that transaction.
pub const MARKER_SEAL: &str = "78";

/// Returns the tag and the denial that keep producers from a topic, or members from a group.
pub fn fence(kind: ResourceType, name: &str) -> [Rule; 2] {
    [NO_HOST, ALL_HOSTS].map(|host| Rule {
        pattern: Pattern { resource_type: kind, pattern_type: PatternType::Literal, name: name.to_owned() },
        principal: EVERYONE.to_owned(),
        host: host.to_owned(),
        operation: if kind == ResourceType::Group { Operation::Read } else { Operation::Write },
        permission: Permission::Deny,
    })
}

/// Returns the rules of all fences in the order in which to delete them: the tagged denials, and then the tags.
pub fn fences(rules: &[Rule]) -> Vec<Rule> {
    let tags: BTreeSet<&Rule> = rules.iter().filter(|rule| is_tag(rule)).collect();
    let tagged: BTreeSet<Rule> = tags.iter().map(|&tag| Rule { host: ALL_HOSTS.to_owned(), ..tag.clone() }).collect();
    let limits = rules.iter().filter(|rule| read_limit_tag(rule).is_some());
    rules.iter().filter(|&rule| tagged.contains(rule)).chain(limits).chain(tags).cloned().collect()
}

/// Returns the owner's rules: all but fences.
pub fn without_fences(rules: &[Rule]) -> BTreeSet<Rule> {
    let ours = BTreeSet::from_iter(fences(rules));
    rules.iter().filter(|&rule| !ours.contains(rule)).cloned().collect()
}

/// Returns whether one of the owner's rules covers a resource. If none does, either a fence would also lock readers out
/// (`allow.everyone.if.no.acl.found`), or the resource's clients are not subject to ACLs.
pub fn can_fence(rules: &BTreeSet<Rule>, kind: ResourceType, name: &str) -> bool {
    name != ALL_NAMES && rules.iter().any(|rule| covers(&rule.pattern, kind, name))
}

/// Returns whether a value of [`SEAL_KEY`] is a seal.
pub fn is_seal(value: &str) -> bool {
    [FULL_SEAL, MARKER_SEAL].contains(&value)
}

/// Returns the tag that keeps a sealed topic's own limit, which is empty if the topic inherits it. No topic has a colon in
/// its name, so the tag covers none. Its operation differs from a fence's, because version 1.0 would delete a fence's tag
/// without restoring the limit.
pub fn limit_tag(topic: &str, limit: &str) -> Rule {
    let [tag, _] = fence(ResourceType::Topic, &format!("{topic}:{SEAL_KEY}={limit}"));
    Rule { operation: Operation::AlterConfigs, ..tag }
}

/// Returns the topic and the limit of a [`limit_tag`].
pub fn read_limit_tag(rule: &Rule) -> Option<(&str, &str)> {
    let (topic, setting) = rule.pattern.name.split_once(':')?;
    let limit = setting.strip_prefix(SEAL_KEY)?.strip_prefix('=')?;
    (*rule == limit_tag(topic, limit)).then_some((topic, limit))
}

/// Returns whether a pattern matches a resource.
pub(super) fn covers(pattern: &Pattern, kind: ResourceType, name: &str) -> bool {
    match pattern.pattern_type {
        _ if pattern.resource_type != kind => false,
        PatternType::Literal => pattern.name == name || pattern.name == ALL_NAMES,
        PatternType::Prefixed => name.starts_with(&pattern.name),
        _ => false,
    }
}

fn is_tag(rule: &Rule) -> bool {
    let kind = rule.pattern.resource_type;
    matches!(kind, ResourceType::Topic | ResourceType::Group) && *rule == fence(kind, &rule.pattern.name)[0]
}
