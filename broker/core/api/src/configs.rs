//! The APIs on configurations: describing, altering and listing them. What a key means and which values it takes is the
//! crate `config`'s matter, how a change becomes records `metadata`'s.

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

use crate::authorizer::{Operation, Resource};
use crate::context::Context;

/// State of the shell that administrators can read: the loaded certificates, and failures of external services.
pub trait Reports: Send + Sync {
    /// Returns the state as read-only configuration entries: names and values.
    fn entries(&self) -> Vec<(String, String)>;
}

/// Checks what only the shell can know of a new configuration: whether the certificates and addresses that it names can be used.
pub trait Preflight: Send + Sync {
    /// Checks the settings that differ from those in force, without blocking the calling thread. Changes nothing. The error
    /// says why the configuration could not take effect.
    fn check(&self, current: Arc<BrokerConfig>, changed: BrokerConfig) -> BoxFuture<Result<(), String>>;
}

/// The levels of a process' loggers, which the shell keeps.
pub trait Loggers: Send + Sync {
    /// Every logger with its level, in Kafka's words, sorted by name.
    fn levels(&self) -> Vec<(String, &'static str)>;

    /// Whether a logger's level can be set to this, or with `None` given back to its parent's.
    ///
    /// # Errors
    /// Says what is wrong with the logger's or the level's name.
    fn check(&self, logger: &str, level: Option<&str>) -> Result<(), String>;

    /// Sets a logger's level, or with `None` gives it back to its parent's.
    ///
    /// # Errors
    /// As [`Loggers::check`], and when it cannot be done.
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

/// Whether the peer may do this to a resource's configuration.
fn check_right(context: &Context<'_>, operation: Operation, kind: ResourceType, name: &str) -> Result<(), ErrorCode> {
    let (resource, code) = match kind {
        ResourceType::TOPIC => (Resource::Topic(name), ErrorCode::TopicAuthorizationFailed),
        ResourceType::GROUP => (Resource::Group(name), ErrorCode::GroupAuthorizationFailed),
        _ => (Resource::Cluster, ErrorCode::ClusterAuthorizationFailed),
    };
    if context.allows(operation, resource) { Ok(()) } else { Err(code) }
}

/// A broker's log levels belong to the node that is asked.
fn is_own_id(context: &Context<'_>, name: &str) -> bool {
    name.parse() == Ok(context.view.node_id.0)
}
