//! Finds the rules for a resource in a sorted list: literal patterns by binary search, and prefixed patterns by a walk
//! that jumps from one prefix of the name to the next.

use std::sync::Arc;

use ottla_vocabulary::Uuid;

use crate::codes::{PatternType, ResourceType};
use crate::rule::{ALL_NAMES, Rule};

/// A rule with its id. Lists of entries are sorted, so rules with the same pattern are adjacent.
pub(crate) type Entry = (Arc<Rule>, Uuid);

/// Returns the rules in the list that apply to a resource.
pub(crate) fn covering<'r, 'n>(
    sorted: &'r [Entry],
    kind: ResourceType,
    name: &'n str,
) -> impl Iterator<Item = &'r Rule> + use<'r, 'n> {
    let literal = move |name: &'n str| {
        let wanted = (kind, PatternType::Literal, name.as_bytes());
        let begin = sorted.partition_point(|(rule, _)| key(rule) < wanted);
        sorted[begin..].iter().map(|(rule, _)| rule.as_ref()).take_while(move |rule| key(rule) == wanted)
    };
    let of_all = literal(ALL_NAMES).filter(move |_| name != ALL_NAMES);
    literal(name).chain(of_all).chain(Prefixes { left: up_to(sorted, kind, name.as_bytes()), kind, name })
}

/// Returns the pattern of a rule in a form that sorts like the rules.
fn key(rule: &Rule) -> (ResourceType, PatternType, &[u8]) {
    (rule.pattern.resource_type, rule.pattern.pattern_type, rule.pattern.name.as_bytes())
}

/// The rules whose pattern is a prefix of a name, longest first.
struct Prefixes<'r, 'n> {
    /// The rules that have not been examined: all that sort up to some prefix of the name.
    left: &'r [Entry],
    kind: ResourceType,
    name: &'n str,
}

impl<'r> Iterator for Prefixes<'r, '_> {
    type Item = &'r Rule;

    fn next(&mut self) -> Option<&'r Rule> {
        loop {
            let ((last, _), others) = self.left.split_last()?;
            let ((kind, pattern_type, pattern), name) = (key(last), self.name.as_bytes());
            if (kind, pattern_type) != (self.kind, PatternType::Prefixed) {
                return None;
            }
            let shared = pattern.iter().zip(name).take_while(|(a, b)| a == b).count();
            if shared == pattern.len() {
                self.left = others;
                return Some(last);
            }
            // No prefix of the name that is longer than the common prefix sorts before this rule.
            self.left = up_to(others, kind, &name[..shared]);
        }
    }
}

/// Returns the rules that do not sort after those for this prefix.
fn up_to<'r>(sorted: &'r [Entry], kind: ResourceType, prefix: &[u8]) -> &'r [Entry] {
    &sorted[..sorted.partition_point(|(rule, _)| key(rule) <= (kind, PatternType::Prefixed, prefix))]
}
