//! The APIs that describe, alter and list configurations. The `config` crate defines the keys and their valid values,
//! and `metadata` turns changes into records.

pub(crate) mod alter;
pub(crate) mod describe;
pub(crate) mod forwarding;
pub(crate) mod list;
mod loggers;
pub(crate) mod preflight;

use std::sync::Arc;

use ottla_config::BrokerConfig;
use ottla_metadata::image::ResourceType;
use ottla_waiting::BoxFuture;
use ottla_wire::ErrorCode;

use crate::call::authorizer::{Operation, Resource};
use crate::call::context::Context;

/// State of the shell that administrators can read: the loaded certificates, and failures of external services.
pub trait Reports: Send + Sync {
    /// Returns the state as read-only configuration entries: names and values.
    fn entries(&self) -> Vec<(String, String)>;
}

/// Checks the parts of a new configuration that only the shell can verify: whether its certificates and addresses are
/// usable.
pub trait Preflight: Send + Sync {
    /// Checks the settings that differ from those in force, without blocking the calling thread. Changes nothing. The
    /// error says why the configuration could not take effect.
    fn check(&self, current: Arc<BrokerConfig>, changed: BrokerConfig) -> BoxFuture<Result<(), String>>;
}

/// The log levels of the process, which the shell owns.
pub trait Loggers: Send + Sync {
    /// Returns every logger with its level (using Kafka's level names), sorted by name.
    fn levels(&self) -> Vec<(String, &'static str)>;

    /// Checks that a logger's level can be set. `None` means inheriting the parent's level.
    ///
    /// # Errors
    /// Fails if the logger or the level is unknown.
    fn check(&self, logger: &str, level: Option<&str>) -> Result<(), String>;

    /// Sets a logger's level. With `None` the logger inherits its parent's level.
    ///
    /// # Errors
    /// Fails like [`Loggers::check`], or if the level cannot be applied.
    fn set(&self, logger: &str, level: Option<&str>) -> Result<(), String>;
}

/// A process whose log levels do not change, such as a simulated one.
#[derive(Clone, Copy, Debug, Default)]
pub struct FixedLoggers;

impl Loggers for FixedLoggers {
    fn levels(&self) -> Vec<(String, &'static str)> {
        Vec::new()
    }

    fn check(&self, logger: &str, _level: Option<&str>) -> Result<(), String> {
        Err(format!("Logger {logger} does not exist!"))
    }

    fn set(&self, logger: &str, level: Option<&str>) -> Result<(), String> {
        self.check(logger, level)
    }
}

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
