//! The protected resources (topics, groups, the cluster and others), each with the operations that it supports.

use crate::codes::{Operation, ResourceType};

/// The name of the cluster resource in access rules.
pub const CLUSTER_NAME: &str = "kafka-cluster";

/// One resource.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Resource<'a> {
    /// A topic by its name.
    Topic(&'a str),
    /// A group.
    Group(&'a str),
    /// The cluster as a whole.
    Cluster,
    /// A transactional id.
    TransactionalId(&'a str),
    /// A delegation token by its id.
    DelegationToken(&'a str),
    /// A principal, on whose behalf others can create delegation tokens.
    User(&'a str),
}

impl<'a> Resource<'a> {
    /// Returns the resource of a type with a name; `None` for the types that occur only in filters.
    pub const fn new(kind: ResourceType, name: &'a str) -> Option<Resource<'a>> {
        match kind {
            ResourceType::Topic => Some(Resource::Topic(name)),
            ResourceType::Group => Some(Resource::Group(name)),
            ResourceType::Cluster => Some(Resource::Cluster),
            ResourceType::TransactionalId => Some(Resource::TransactionalId(name)),
            ResourceType::DelegationToken => Some(Resource::DelegationToken(name)),
            ResourceType::User => Some(Resource::User(name)),
            ResourceType::Unknown | ResourceType::Any => None,
        }
    }

    /// Returns the resource's type.
    pub const fn kind(self) -> ResourceType {
        match self {
            Resource::Topic(_) => ResourceType::Topic,
            Resource::Group(_) => ResourceType::Group,
            Resource::Cluster => ResourceType::Cluster,
            Resource::TransactionalId(_) => ResourceType::TransactionalId,
            Resource::DelegationToken(_) => ResourceType::DelegationToken,
            Resource::User(_) => ResourceType::User,
        }
    }

    /// Returns the resource's name.
    pub const fn name(self) -> &'a str {
        match self {
            Resource::Cluster => CLUSTER_NAME,
            Resource::Topic(name)
            | Resource::Group(name)
            | Resource::TransactionalId(name)
            | Resource::DelegationToken(name)
            | Resource::User(name) => name,
        }
    }

    /// Returns the operations that this type of resource supports. The "authorized operations" in responses are a
    /// subset of them.
    pub const fn operations(self) -> &'static [Operation] {
        use Operation::{
            Alter, AlterConfigs, ClusterAction, Create, CreateTokens, Delete, Describe, DescribeConfigs,
            DescribeTokens, IdempotentWrite, Read, TwoPhaseCommit, Write,
        };
        match self {
            Resource::Topic(_) => &[Read, Write, Create, Describe, Delete, Alter, DescribeConfigs, AlterConfigs],
            Resource::Group(_) => &[Read, Describe, Delete, DescribeConfigs, AlterConfigs],
            Resource::Cluster => {
                &[Create, ClusterAction, DescribeConfigs, AlterConfigs, IdempotentWrite, Alter, Describe]
            }
            Resource::TransactionalId(_) => &[Describe, Write, TwoPhaseCommit],
            Resource::DelegationToken(_) => &[Describe],
            Resource::User(_) => &[CreateTokens, DescribeTokens],
        }
    }
}
