//! The interface between scripts and the environment that runs their clusters.

use std::collections::BTreeMap;
use std::process::Command;

use anyhow::Result;
use serde_json::Value;

/// Stores resources, runs their clusters, and lets clients reach them.
pub trait Driver: Sync {
    /// Creates or replaces resources. Returns once they are stored, without waiting for them to be reconciled.
    ///
    /// # Errors
    /// When they are rejected.
    fn apply(&self, documents: &[Value]) -> Result<()>;

    /// Deletes a resource, such as `kafkatopic/my-topic`.
    ///
    /// # Errors
    /// When it cannot be deleted.
    fn delete(&self, resource: &str) -> Result<()>;

    /// Returns a resource with its status, or null if it does not exist.
    ///
    /// # Errors
    /// When the resource cannot be read.
    fn get(&self, resource: &str) -> Result<Value>;

    /// Returns the nodes of all clusters, by name.
    ///
    /// # Errors
    /// When the nodes cannot be listed.
    fn nodes(&self) -> Result<BTreeMap<String, Node>>;

    /// Kills a node without a graceful shutdown.
    ///
    /// # Errors
    /// When there is no such node.
    fn kill(&self, node: &str) -> Result<()>;

    /// Wraps a client's command so that it can reach the clusters.
    fn reach(&self, client: Command) -> Command;

    /// Returns diagnostics for a failed script.
    fn diagnosis(&self) -> String;
}

/// A running node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Node {
    /// A value that changes whenever the node is restarted.
    pub identity: String,
    /// Whether it is ready.
    pub is_ready: bool,
}
