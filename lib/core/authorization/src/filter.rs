//! The filter with which administrators describe or delete access rules.

use crate::codes::{Operation, PatternType, Permission, ResourceType};
use crate::rule::{ALL_NAMES, Pattern, Rule};

/// Selects the rules that match all fields. A field that is `None` or `Any` matches everything.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Filter {
    /// The kind of resource.
    pub resource_type: ResourceType,
    /// The name in the pattern.
    pub name: Option<String>,
    /// The type of the pattern; [`PatternType::Match`] selects all patterns that cover a resource with the name.
    pub pattern_type: PatternType,
    /// The principal.
    pub principal: Option<String>,
    /// The host, exactly as it is written in the rule.
    pub host: Option<String>,
    /// The operation.
    pub operation: Operation,
    /// Allowed or denied.
    pub permission: Permission,
}

impl Filter {
    /// Returns whether any field has an unknown code.
    pub fn is_unknown(&self) -> bool {
        self.resource_type == ResourceType::Unknown
            || self.pattern_type == PatternType::Unknown
            || self.operation == Operation::Unknown
            || self.permission == Permission::Unknown
    }

    /// Returns whether a rule matches.
    pub fn selects(&self, rule: &Rule) -> bool {
        let fits = |wanted: &Option<String>, found: &str| wanted.as_deref().is_none_or(|wanted| wanted == found);
        self.covers(&rule.pattern)
            && fits(&self.principal, &rule.principal)
            && fits(&self.host, &rule.host)
            && (self.operation == Operation::Any || self.operation == rule.operation)
            && (self.permission == Permission::Any || self.permission == rule.permission)
    }

    fn covers(&self, pattern: &Pattern) -> bool {
        let is_of_type = self.resource_type == ResourceType::Any || self.resource_type == pattern.resource_type;
        let is_named = match (&self.name, self.pattern_type) {
            (None, PatternType::Any | PatternType::Match) => true,
            (None, wanted) => wanted == pattern.pattern_type,
            (Some(name), PatternType::Any) => *name == pattern.name,
            (Some(name), PatternType::Match) => match pattern.pattern_type {
                PatternType::Prefixed => name.starts_with(&pattern.name),
                _ => *name == pattern.name || pattern.name == ALL_NAMES,
            },
            (Some(name), wanted) => wanted == pattern.pattern_type && *name == pattern.name,
        };
        is_of_type && is_named
    }
}
