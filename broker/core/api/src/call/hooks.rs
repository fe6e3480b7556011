//! The parts of request handling that the shell provides, because they need files, sockets or the process' log.

use std::sync::Arc;

use ottla_authorization::policy::Policy;
use ottla_config::BrokerConfig;
use ottla_waiting::BoxFuture;

use super::audit::{Audit, NoAudit};
use super::authorizer::{Authorizer, StandardAuthorizer};
use super::gssapi::{Acceptor, NoKerberos};

/// The parts of request handling that the shell provides.
pub struct Hooks {
    /// Decides authorization checks.
    pub authorizer: Box<dyn Authorizer>,
    /// An external service that is consulted before the authorizer, except for super users.
    pub policy: Option<Arc<dyn Policy>>,
    /// Receives the result of every authorization check.
    pub audit: Box<dyn Audit>,
    /// Checks Kerberos tickets.
    pub kerberos: Box<dyn Acceptor>,
    /// The minimum throttle time of every response. Tests use it to check that no API drops the throttle time.
    pub throttle_ms_min: u32,
    /// The levels of this process' loggers.
    pub loggers: Box<dyn Loggers>,
    /// The state that the shell reports to administrators.
    pub reports: Option<Box<dyn Reports>>,
    /// The shell's check of a change to this node's configuration.
    pub preflight: Option<Box<dyn Preflight>>,
}

impl Default for Hooks {
    /// Returns hooks that authorize requests as configured and keep no audit log.
    fn default() -> Hooks {
        Hooks {
            authorizer: Box::new(StandardAuthorizer),
            policy: None,
            audit: Box::new(NoAudit),
            kerberos: Box::new(NoKerberos),
            throttle_ms_min: 0,
            loggers: Box::new(FixedLoggers),
            reports: None,
            preflight: None,
        }
    }
}

/// State of the shell that administrators can read: the loaded certificates, slow requests, and failures of external services.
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
