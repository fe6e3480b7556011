//! Decides which ACLs a mirrored topic gets. They never allow what the source denies.
//!
//! A prefix or a wildcard would also match the target's own topics, so such a rule becomes one literal rule for each copy.

mod ledger;

use std::collections::{BTreeMap, BTreeSet};

use ottla_authorization::rule::ALL_NAMES;
use ottla_authorization::{Operation, Pattern, PatternType, Permission, ResourceType, Rule};

use crate::migration::without_fences;
use crate::settings::Settings;
pub use ledger::{Ledger, Ledgers, plan_placeholders};

/// The operations whose denial keeps a topic secret. Any other denial could lock out the mirror itself, so it is copied from
/// a prefix or a wildcard only if it limits a copied permission.
const READING: [Operation; 4] = [Operation::All, Operation::Read, Operation::Describe, Operation::DescribeConfigs];

/// Returns the target's rules for the source's rules and mirrored topics. The denials must be created first.
///
/// `open_target` has the rules of a target that may have `allow.everyone.if.no.acl.found`. There, a denial for a prefix is
/// never a copy's first rule, which would close it to all users and to the mirror.
pub fn plan_rules(
    settings: &Settings,
    rules: &[Rule],
    topics: &[String],
    open_target: Option<&BTreeSet<Rule>>,
) -> BTreeSet<Rule> {
    // A migration's fence would keep the mirror from its copy, and would never be lifted there.
    let rules = without_fences(rules);
    // As in MirrorMaker, a wildcard is mirrored if the topic filter selects it and names are kept. A denial then stays one.
    let copies_wildcard = settings.mirrored_name(ALL_NAMES).is_some_and(|name| name == ALL_NAMES);
    let mut planned = BTreeSet::new();
    let mut denials = Vec::new();
    // The copied permissions by source topic. A copy without any needs denials too, since the target may grant its own.
    let mut permitted: BTreeMap<&str, Vec<Operation>> =
        topics.iter().map(|topic| (topic.as_str(), Vec::new())).collect();
    // A copy that replaces its source must be as closed as that.
    if let Some(present) = open_target.filter(|_| !settings.keeps_offsets) {
        let patterns = BTreeSet::from_iter(present.iter().map(|rule| (rule.pattern.pattern_type, &*rule.pattern.name)));
        permitted.retain(|topic, _| settings.mirrored_name(topic).is_some_and(|copy| is_covered(&patterns, &copy)));
    }
    for rule in rules.iter().filter(|rule| rule.pattern.resource_type == ResourceType::Topic) {
        let is_literal = rule.pattern.pattern_type == PatternType::Literal;
        let names = match rule.permission {
            _ if is_literal && rule.pattern.name != ALL_NAMES => std::slice::from_ref(&rule.pattern.name),
            Permission::Allow if is_literal && copies_wildcard => topics,
            Permission::Allow => continue,
            _ if is_literal && copies_wildcard => std::slice::from_ref(&rule.pattern.name),
            _ => {
                denials.push((if is_literal { "" } else { rule.pattern.name.as_str() }, rule));
                continue;
            }
        };
        for (name, copy) in names.iter().filter_map(|name| Some((name, copy_rule(settings, rule, name)?))) {
            permitted.entry(name).or_default().extend((copy.permission == Permission::Allow).then_some(copy.operation));
            planned.insert(copy);
        }
    }
    for (prefix, rule) in denials {
        let covered = permitted.range(prefix..).take_while(|(name, _)| name.starts_with(prefix));
        let limited = covered.filter(|(_, all)| READING.contains(&rule.operation) || all.contains(&rule.operation));
        planned.extend(limited.filter_map(|(name, _)| copy_rule(settings, rule, name)));
    }
    planned
}

/// Returns whether any of these patterns matches a topic.
fn is_covered(patterns: &BTreeSet<(PatternType, &str)>, topic: &str) -> bool {
    let mut prefixes = (1..=topic.len()).filter_map(|end| topic.get(..end));
    [topic, ALL_NAMES].into_iter().any(|name| patterns.contains(&(PatternType::Literal, name)))
        || prefixes.any(|prefix| patterns.contains(&(PatternType::Prefixed, prefix)))
}

/// Returns a rule's form for the copy of a topic, if it has one. Only the mirror may write to a mirrored topic, so
/// permissions to write are dropped, and "all" becomes "read". A failback leaves the rules of an original alone.
fn copy_rule(settings: &Settings, rule: &Rule, topic: &str) -> Option<Rule> {
    let operation = match (rule.permission, rule.operation) {
        (Permission::Allow, Operation::Write) => return None,
        (Permission::Allow, Operation::All) => Operation::Read,
        (_, operation) => operation,
    };
    let name = settings.mirrored_name(topic).filter(|_| settings.policy.original(topic).is_none())?;
    let pattern = Pattern { resource_type: ResourceType::Topic, pattern_type: PatternType::Literal, name };
    Some(Rule { pattern, operation, ..rule.clone() })
}
