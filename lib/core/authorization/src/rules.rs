//! All access rules of a cluster, indexed by id and by principal. A clone is a cheap snapshot.

use std::collections::BTreeMap;
use std::sync::Arc;

use ottla_replicated::shards::{Sharded, Shards, spread};
use ottla_vocabulary::{Principal, Uuid};

use crate::codes::{PatternType, ResourceType};
use crate::covering::{Entry, covering};
use crate::filter::Filter;
use crate::rule::{ALL_NAMES, EVERYONE, Pattern, Rule};

impl Sharded for Pattern {
    fn shard(&self) -> u64 {
        spread(self.name.as_bytes())
    }
}

/// The rules.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Rules {
    by_id: Shards<Uuid, Arc<Rule>>,
    /// The rules for each principal, sorted.
    by_principal: Shards<Principal, Arc<Vec<Entry>>>,
    /// The rules for everyone, sorted.
    for_everyone: Arc<Vec<Entry>>,
    /// The number of rules with each pattern, across all principals.
    patterns: Shards<Pattern, usize>,
    /// Number of rules with a pattern of each length. Only prefixes of these lengths are looked up, since a client chooses the name.
    lengths: BTreeMap<usize, usize>,
}

impl Rules {
    /// Returns the number of rules.
    pub fn len(&self) -> usize {
        self.by_id.len()
    }

    /// Returns whether there are none.
    pub fn is_empty(&self) -> bool {
        self.by_id.is_empty()
    }

    /// Returns the rule with this id.
    pub fn get(&self, id: Uuid) -> Option<&Arc<Rule>> {
        self.by_id.get(&id)
    }

    /// Returns whether an equal rule exists, under any id.
    pub fn contains(&self, rule: &Rule) -> bool {
        let entries = self.entries(&rule.principal);
        entries.binary_search_by(|(known, _)| known.as_ref().cmp(rule)).is_ok()
    }

    /// Returns all rules with their ids, in unspecified order.
    pub fn iter(&self) -> impl Iterator<Item = (Uuid, &Arc<Rule>)> {
        self.by_id.iter().map(|(id, rule)| (*id, rule))
    }

    /// Returns the rules that name exactly this principal, sorted by content.
    pub fn of_principal<'r>(&'r self, principal: &str) -> impl Iterator<Item = &'r Rule> + use<'r> {
        self.entries(principal).iter().map(|(rule, _)| rule.as_ref())
    }

    /// Returns the rules that a filter selects, sorted by content.
    pub fn matching(&self, filter: &Filter) -> Vec<(Uuid, &Arc<Rule>)> {
        let mut found: Vec<(Uuid, &Arc<Rule>)> = match self.candidates(filter) {
            Some(entries) => entries.iter().map(|(rule, id)| (*id, rule)).collect(),
            None => self.iter().collect(),
        };
        found.retain(|(_, rule)| filter.selects(rule));
        found.sort_by(|(id, rule), (other_id, other)| (rule, id).cmp(&(other, other_id)));
        found
    }

    /// Returns how many rules [`Rules::matching`] examines for a filter.
    pub fn cost_of(&self, filter: &Filter) -> usize {
        self.candidates(filter).map_or(self.len(), <[Entry]>::len)
    }

    /// Returns the only rules that a filter can select, or `None` if no index narrows them down.
    fn candidates(&self, filter: &Filter) -> Option<&[Entry]> {
        let entries = self.entries(filter.principal.as_deref()?);
        let is_exact = filter.resource_type != ResourceType::Any
            && matches!(filter.pattern_type, PatternType::Literal | PatternType::Prefixed);
        let Some(name) = filter.name.clone().filter(|_| is_exact) else { return Some(entries) };
        let wanted = Pattern { resource_type: filter.resource_type, pattern_type: filter.pattern_type, name };
        let begin = entries.partition_point(|(rule, _)| rule.pattern < wanted);
        Some(&entries[begin..entries.partition_point(|(rule, _)| rule.pattern <= wanted)])
    }

    /// Returns the rules that apply to a principal and a resource.
    pub(crate) fn covering<'r, 'n>(
        &'r self,
        principal: &Principal,
        kind: ResourceType,
        name: &'n str,
    ) -> impl Iterator<Item = &'r Rule> + use<'r, 'n> {
        self.of(principal).into_iter().flat_map(move |rules| covering(rules, kind, name))
    }

    /// Returns the principal's own rules and the rules for everyone.
    pub(crate) fn of(&self, principal: &Principal) -> [&[Entry]; 2] {
        let own = self.by_principal.get(principal).map_or(&[][..], |entries| entries.as_slice());
        [own, self.for_everyone.as_slice()]
    }

    /// Returns whether any rule applies to this resource, for any principal.
    pub(crate) fn cover(&self, kind: ResourceType, name: &str) -> bool {
        let exists = |pattern: &Pattern| self.patterns.get(pattern).is_some();
        let mut pattern =
            Pattern { resource_type: kind, pattern_type: PatternType::Literal, name: ALL_NAMES.to_owned() };
        if exists(&pattern) {
            return true;
        }
        name.clone_into(&mut pattern.name);
        if exists(&pattern) {
            return true;
        }
        pattern.pattern_type = PatternType::Prefixed;
        let lengths = self.lengths.range(..=name.len()).map(|(length, _)| *length);
        lengths.rev().filter(|length| name.is_char_boundary(*length)).any(|length| {
            pattern.name.truncate(length);
            exists(&pattern)
        })
    }

    // The methods below are only for replay.

    /// Adds a rule, replacing any rule with the same id.
    pub fn insert(&mut self, id: Uuid, rule: Rule) {
        self.remove(id);
        let rule = Arc::new(rule);
        match self.patterns.get_mut(&rule.pattern) {
            Some(count) => *count += 1,
            None => drop(self.patterns.insert(rule.pattern.clone(), 1)),
        }
        *self.lengths.entry(rule.pattern.name.len()).or_default() += 1;
        let entry = (Arc::clone(&rule), id);
        self.change(&rule.principal, |entries| entries.insert(entries.partition_point(|known| *known < entry), entry));
        self.by_id.insert(id, rule);
    }

    /// Removes a rule, and returns it.
    pub fn remove(&mut self, id: Uuid) -> Option<Arc<Rule>> {
        let rule = self.by_id.remove(&id)?;
        match self.patterns.get_mut(&rule.pattern) {
            Some(count) if 1 < *count => *count -= 1,
            _ => drop(self.patterns.remove(&rule.pattern)),
        }
        match self.lengths.get_mut(&rule.pattern.name.len()) {
            Some(count) if 1 < *count => *count -= 1,
            _ => drop(self.lengths.remove(&rule.pattern.name.len())),
        }
        self.change(&rule.principal, |entries| entries.retain(|(_, known)| *known != id));
        Some(rule)
    }

    /// Returns the rules that name this principal.
    fn entries(&self, principal: &str) -> &[Entry] {
        if principal == EVERYONE {
            return &self.for_everyone;
        }
        let entries = parse(principal).and_then(|principal| self.by_principal.get(&principal));
        entries.map_or(&[][..], |entries| entries.as_slice())
    }

    fn change(&mut self, principal: &str, change: impl FnOnce(&mut Vec<Entry>)) {
        if principal == EVERYONE {
            return change(Arc::make_mut(&mut self.for_everyone));
        }
        // A rule with a malformed principal is stored, but never applies.
        let Some(principal) = parse(principal) else { return };
        let mut entries = self.by_principal.remove(&principal).unwrap_or_default();
        change(Arc::make_mut(&mut entries));
        if !entries.is_empty() {
            self.by_principal.insert(principal, entries);
        }
    }
}

/// Parses a principal such as `User:alice`.
fn parse(principal: &str) -> Option<Principal> {
    principal.split_once(':').map(|(kind, name)| Principal::new(kind, name))
}
