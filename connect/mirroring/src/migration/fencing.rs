//! The ACLs that a migration adds: fences on the source, and a banner on the target.
//!
//! A fence is a denial and its tag: the same rule for a host that no client has. The tag tells a fence from the owner's
//! identical denial. All of them name `User:*`, because user operators delete the rules of unknown users.

use std::collections::BTreeSet;

use ottla_authorization::host::ALL_HOSTS;
use ottla_authorization::rule::{ALL_NAMES, EVERYONE};
use ottla_authorization::{Operation, Pattern, PatternType, Permission, ResourceType, Rule};

const NO_HOST: &str = "0.0.0.0";
const BANNER_PREFIX: &str = "ottla-migration.";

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
    let tags: BTreeSet<&Rule> = rules.iter().filter(|rule| is_tag(rule) && !is_banner(rule)).collect();
    let tagged: BTreeSet<Rule> = tags.iter().map(|&tag| Rule { host: ALL_HOSTS.to_owned(), ..tag.clone() }).collect();
    rules.iter().filter(|&rule| tagged.contains(rule)).chain(tags).cloned().collect()
}

/// Returns the owner's rules: all but fences and banners.
pub fn without_fences(rules: &[Rule]) -> BTreeSet<Rule> {
    let ours = BTreeSet::from_iter(fences(rules));
    rules.iter().filter(|&rule| !ours.contains(rule) && !is_banner(rule)).cloned().collect()
}

/// Returns whether one of the owner's rules covers a resource. If none does, either a fence would also lock readers out
/// (`allow.everyone.if.no.acl.found`), or the resource's clients are not subject to ACLs.
pub fn can_fence(rules: &BTreeSet<Rule>, kind: ResourceType, name: &str) -> bool {
    name != ALL_NAMES && rules.iter().any(|rule| covers(&rule.pattern, kind, name))
}

/// Returns the rule that tells the operator that a migration from this source is copying denials.
pub fn banner(alias: &str) -> Rule {
    let [tag, _] = fence(ResourceType::Topic, &format!("{BANNER_PREFIX}{alias}"));
    tag
}

/// Returns whether a rule is the [`banner`] of any source.
pub fn is_banner(rule: &Rule) -> bool {
    rule.pattern.name.strip_prefix(BANNER_PREFIX).is_some_and(|alias| *rule == banner(alias))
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
