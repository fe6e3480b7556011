//! The APIs that describe, alter and list configurations. The `config` crate defines the keys and their valid values,
//! and `metadata` turns changes into records.

pub(crate) mod alter;
pub(crate) mod describe;
pub(crate) mod list;
mod loggers;

use ottla_metadata::image::ResourceType;
use ottla_wire::ErrorCode;

use crate::call::{Context, Operation, Resource};

/// Checks that the peer may perform the operation on a resource's configuration.
fn check_right(context: &Context<'_>, operation: Operation, kind: ResourceType, name: &str) -> Result<(), ErrorCode> {
    let (resource, code) = match kind {
        ResourceType::TOPIC => (Resource::Topic(name), ErrorCode::TopicAuthorizationFailed),
        ResourceType::GROUP => (Resource::Group(name), ErrorCode::GroupAuthorizationFailed),
        _ => (Resource::Cluster, ErrorCode::ClusterAuthorizationFailed),
    };
    if context.allows(operation, resource) { Ok(()) } else { Err(code) }
}

/// Returns whether a resource name is this node's id. A node serves only its own configuration and log levels.
fn is_own_id(context: &Context<'_>, name: &str) -> bool {
    name.parse() == Ok(context.view.node_id.0)
}
