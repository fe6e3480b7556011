//! One access rule: it allows or denies a principal, from some hosts, an operation on the resources of a pattern.

use std::fmt;
use std::net::IpAddr;

use crate::codes::{Code, Operation, PatternType, Permission, ResourceType};
use crate::host;

/// The wildcard name in literal patterns, which matches all resources of a type.
pub const ALL_NAMES: &str = "*";
/// The wildcard principal.
pub const EVERYONE: &str = "User:*";

/// The resources that a rule applies to.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Pattern {
    /// Their type.
    pub resource_type: ResourceType,
    /// Whether `name` is a whole name or a prefix.
    pub pattern_type: PatternType,
    /// The name.
    pub name: String,
}

/// An access rule: Kafka's ACL binding.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Rule {
    /// The resources that it applies to.
    pub pattern: Pattern,
    /// The principal: `User:alice`, or [`EVERYONE`].
    pub principal: String,
    /// The client hosts; see [`host`].
    pub host: String,
    /// The operation.
    pub operation: Operation,
    /// Whether the operation is allowed or denied.
    pub permission: Permission,
}

impl Rule {
    /// Returns whether the rule applies to this operation from this address. Allowing an operation may imply `Describe`
    /// or `DescribeConfigs`; denying it implies nothing.
    pub(crate) fn applies_to(&self, operation: Operation, address: IpAddr) -> bool {
        let is_included = match operation {
            _ if self.operation == operation || self.operation == Operation::All => true,
            _ if self.permission != Permission::Allow => false,
            Operation::Describe => {
                matches!(self.operation, Operation::Read | Operation::Write | Operation::Delete | Operation::Alter)
            }
            Operation::DescribeConfigs => self.operation == Operation::AlterConfigs,
            _ => false,
        };
        is_included && host::includes(&self.host, address)
    }
}

/// Writes the rule as Kafka's audit log does.
impl fmt::Display for Rule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Rule { pattern, principal, host, operation, permission } = self;
        write!(
            f,
            "StandardAcl[resourceType={}, resourceName={}, patternType={}, principal={principal}, host={host}, \
             operation={}, permissionType={}]",
            pattern.resource_type.constant(),
            pattern.name,
            pattern.pattern_type.constant(),
            operation.constant(),
            permission.constant(),
        )
    }
}
