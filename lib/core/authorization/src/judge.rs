//! Decides whether a request is allowed. Super users may do everything. Otherwise a deny rule wins over all allow
//! rules. If no rule matches, the request is denied, unless the resource has no rules at all and
//! `allow.everyone.if.no.acl.found` is set.

use std::collections::BTreeSet;
use std::fmt;
use std::net::IpAddr;

use ottla_vocabulary::{NodeId, Principal};

use crate::codes::{Operation, PatternType, Permission, ResourceType};
use crate::host;
use crate::resource::Resource;
use crate::rule::{ALL_NAMES, Rule};
use crate::rules::Rules;

/// The authorizer's settings in a node's configuration.
#[derive(Clone, Copy, Debug)]
pub struct Settings<'a> {
    /// `super.users`: the principals that may do everything.
    pub super_users: &'a BTreeSet<Principal>,
    /// `allow.everyone.if.no.acl.found`: whether resources without any rule are open to everyone.
    pub allows_unmentioned: bool,
}

/// Whether something is allowed, and why.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict<'r> {
    /// Allowed: the cluster has no authorizer.
    Open,
    /// Allowed: the principal is a super user.
    SuperUser,
    /// Allowed by this rule.
    Allowed(&'r Rule),
    /// Denied by this rule.
    Denied(&'r Rule),
    /// No rule matches, so the default applies.
    Default {
        /// Whether it is allowed.
        allows: bool,
    },
    /// Decided by a service outside the cluster.
    Policy {
        /// Whether it is allowed.
        allows: bool,
        /// The deciding rule.
        rule: &'static str,
    },
    /// Denied: the node has not loaded the rules yet.
    NotReady,
    /// Denied: only nodes may do this, and they do not use this listener.
    NotBetweenNodes,
    /// Denied: the request claims to come from this node, but the sender's certificate does not name it.
    NotThisNode(NodeId),
}

impl Verdict<'_> {
    /// Returns whether it is allowed.
    pub fn is_allowed(self) -> bool {
        match self {
            Verdict::Open | Verdict::SuperUser | Verdict::Allowed(_) => true,
            Verdict::Default { allows } | Verdict::Policy { allows, .. } => allows,
            Verdict::Denied(_) | Verdict::NotReady | Verdict::NotBetweenNodes | Verdict::NotThisNode(_) => false,
        }
    }
}

/// Writes the reason as Kafka's audit log does.
impl fmt::Display for Verdict<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Verdict::Allowed(rule) | Verdict::Denied(rule) => write!(f, "MatchingAcl(acl={rule})"),
            Verdict::Default { allows: true } => f.write_str("DefaultAllow"),
            Verdict::Default { allows: false } => f.write_str("DefaultDeny"),
            Verdict::Policy { rule, .. } => f.write_str(rule),
            Verdict::Open => f.write_str("NoAuthorizer"),
            Verdict::SuperUser => f.write_str("SuperUser"),
            Verdict::NotReady => f.write_str("NotReady"),
            Verdict::NotBetweenNodes => f.write_str("NotBetweenNodes"),
            Verdict::NotThisNode(node) => write!(f, "NotThisNode({node})"),
        }
    }
}

impl Rules {
    /// Decides whether a principal at an address may perform an operation on a resource.
    pub fn judge(
        &self,
        settings: Settings<'_>,
        principal: &Principal,
        address: IpAddr,
        operation: Operation,
        resource: Resource<'_>,
    ) -> Verdict<'_> {
        self.judge_named(settings, principal, address, operation, (resource.kind(), resource.name()))
    }

    /// Decides whether a principal may perform an operation on at least one resource of a type: Kafka's
    /// `authorizeByResourceType`.
    pub fn judge_any(
        &self,
        settings: Settings<'_>,
        principal: &Principal,
        address: IpAddr,
        operation: Operation,
        kind: ResourceType,
    ) -> Verdict<'_> {
        // Kafka first probes with this name, as an example of a resource without rules of its own.
        let example = self.judge_named(settings, principal, address, operation, (kind, "hardcode"));
        if example.is_allowed() {
            return example;
        }
        let address = address.to_canonical();
        let rules = self.of(principal).into_iter().flatten().map(|(rule, _)| rule.as_ref());
        // Implied operations do not count here.
        let rules = rules.filter(|rule| {
            rule.pattern.resource_type == kind
                && [operation, Operation::All].contains(&rule.operation)
                && host::includes(&rule.host, address)
        });
        let (allowing, denying): (Vec<&Rule>, Vec<&Rule>) =
            rules.partition(|rule| rule.permission == Permission::Allow);
        if let Some(rule) = denying.iter().find(|rule| is_for_all(rule)) {
            return Verdict::Denied(rule);
        }
        let denied = |wanted: PatternType| -> BTreeSet<&str> {
            let patterns = denying.iter().map(|rule| &rule.pattern).filter(|pattern| pattern.pattern_type == wanted);
            patterns.map(|pattern| pattern.name.as_str()).collect()
        };
        let (names, prefixes) = (denied(PatternType::Literal), denied(PatternType::Prefixed));
        let is_free = |rule: &Rule| {
            let name = rule.pattern.name.as_str();
            let is_denied = rule.pattern.pattern_type == PatternType::Literal && names.contains(name);
            let mut ends = name.char_indices().map(|(place, letter)| place + letter.len_utf8());
            !is_denied && !ends.any(|end| prefixes.contains(&name[..end]))
        };
        let free = allowing.iter().find(|rule| is_for_all(rule) || is_free(rule));
        free.map_or(Verdict::Default { allows: false }, |rule| Verdict::Allowed(rule))
    }

    fn judge_named(
        &self,
        settings: Settings<'_>,
        principal: &Principal,
        address: IpAddr,
        operation: Operation,
        (kind, name): (ResourceType, &str),
    ) -> Verdict<'_> {
        if settings.super_users.contains(principal) {
            return Verdict::SuperUser;
        }
        let address = address.to_canonical();
        let (mut is_covered, mut allowing) = (false, None);
        for rule in self.covering(principal, kind, name) {
            is_covered = true;
            match rule.applies_to(operation, address) {
                true if rule.permission == Permission::Allow => allowing = allowing.or(Some(rule)),
                true => return Verdict::Denied(rule),
                false => {}
            }
        }
        match allowing {
            Some(rule) => Verdict::Allowed(rule),
            None => Verdict::Default { allows: settings.allows_unmentioned && !is_covered && !self.cover(kind, name) },
        }
    }
}

fn is_for_all(rule: &Rule) -> bool {
    rule.pattern.pattern_type == PatternType::Literal && rule.pattern.name == ALL_NAMES
}

#[cfg(test)]
mod tests;
