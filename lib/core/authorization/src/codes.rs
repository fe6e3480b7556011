//! Kafka's enums for access rules, with their codes in requests and records.

use std::fmt::Debug;

/// An enum whose variants have wire codes.
pub trait Code: Copy + Debug + PartialEq + 'static {
    /// All variants, indexed by their code. The first one stands for unknown codes.
    const ALL: &'static [Self];

    /// Returns the variant for a code.
    fn of_code(code: i8) -> Self {
        let known = usize::try_from(code).ok().and_then(|code| Self::ALL.get(code));
        *known.unwrap_or(&Self::ALL[0])
    }

    /// Returns the code.
    fn code(self) -> i8 {
        Self::ALL.iter().position(|word| *word == self).map_or(0, |code| code as i8)
    }

    /// Returns the name of Kafka's constant: `ClusterAction` becomes `CLUSTER_ACTION`.
    fn constant(self) -> String {
        let mut constant = String::new();
        for letter in format!("{self:?}").chars() {
            if letter.is_ascii_uppercase() && !constant.is_empty() {
                constant.push('_');
            }
            constant.push(letter.to_ascii_uppercase());
        }
        constant
    }
}

/// An operation on a resource: `AclOperation`. `All` occurs in rules, `Any` in filters.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[expect(missing_docs, reason = "Kafka's words, explained in its documentation")]
pub enum Operation {
    Unknown,
    Any,
    All,
    Read,
    Write,
    Create,
    Delete,
    Alter,
    Describe,
    ClusterAction,
    DescribeConfigs,
    AlterConfigs,
    IdempotentWrite,
    CreateTokens,
    DescribeTokens,
    TwoPhaseCommit,
}

impl Operation {
    /// Returns the operation of a rule by its name, such as `DescribeConfigs`, in any case.
    pub fn named(name: &str) -> Option<Operation> {
        let of_rules = Operation::ALL.iter().filter(|one| ![Operation::Unknown, Operation::Any].contains(one));
        of_rules.copied().find(|operation| format!("{operation:?}").eq_ignore_ascii_case(name))
    }
}

impl Code for Operation {
    const ALL: &'static [Operation] = &[
        Operation::Unknown,
        Operation::Any,
        Operation::All,
        Operation::Read,
        Operation::Write,
        Operation::Create,
        Operation::Delete,
        Operation::Alter,
        Operation::Describe,
        Operation::ClusterAction,
        Operation::DescribeConfigs,
        Operation::AlterConfigs,
        Operation::IdempotentWrite,
        Operation::CreateTokens,
        Operation::DescribeTokens,
        Operation::TwoPhaseCommit,
    ];
}

/// A kind of resource.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[expect(missing_docs, reason = "Kafka's words, explained in its documentation")]
pub enum ResourceType {
    Unknown,
    Any,
    Topic,
    Group,
    Cluster,
    TransactionalId,
    DelegationToken,
    User,
}

impl Code for ResourceType {
    const ALL: &'static [ResourceType] = &[
        ResourceType::Unknown,
        ResourceType::Any,
        ResourceType::Topic,
        ResourceType::Group,
        ResourceType::Cluster,
        ResourceType::TransactionalId,
        ResourceType::DelegationToken,
        ResourceType::User,
    ];
}

/// How a pattern names resources.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum PatternType {
    /// An unknown code.
    Unknown,
    /// In filters: patterns of any type with exactly this name.
    Any,
    /// In filters: every pattern that covers a resource of this name.
    Match,
    /// Exactly this name; `*` matches all names.
    Literal,
    /// All names with this prefix.
    Prefixed,
}

impl Code for PatternType {
    const ALL: &'static [PatternType] =
        &[PatternType::Unknown, PatternType::Any, PatternType::Match, PatternType::Literal, PatternType::Prefixed];
}

/// Whether a rule allows or denies: `AclPermissionType`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[expect(missing_docs, reason = "Kafka's words, explained in its documentation")]
pub enum Permission {
    Unknown,
    Any,
    Deny,
    Allow,
}

impl Code for Permission {
    const ALL: &'static [Permission] = &[Permission::Unknown, Permission::Any, Permission::Deny, Permission::Allow];
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check<T: Code>() {
        for (code, word) in (0..).zip(T::ALL) {
            assert_eq!((word.code(), T::of_code(code)), (code, *word));
        }
        assert_eq!((T::of_code(-1), T::of_code(99)), (T::ALL[0], T::ALL[0]));
    }

    #[test]
    fn every_variant_has_its_code() {
        check::<Operation>();
        check::<ResourceType>();
        check::<PatternType>();
        check::<Permission>();
        assert_eq!((Operation::TwoPhaseCommit.code(), Operation::TwoPhaseCommit as i32), (15, 15));
        assert_eq!(Operation::ClusterAction.constant(), "CLUSTER_ACTION");
    }
}
