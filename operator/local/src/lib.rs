//! Runs the clusters described by manifests as local processes, without Kubernetes. This is the core of `ottla up`.
//!
//! The plans come from `ottla-plan`, so clusters are created, changed and restarted by the same rules as under the
//! operator. This crate takes the role of Kubernetes: it stores the objects, creates folders for claims, and keeps
//! nodes running. Each node's files and options come from an [`ottla_plan::WantedNode`], and each Connect worker's
//! from an [`ottla_connect_plan::WantedWorker`].
//!
//! Reading order: [`supervisor`] is the main loop; [`manifests`] is the input; `state` and `objects` are the persistent
//! state; `process` runs a node or a worker; `topics`, `users`, `rebalances` and `connectors` reconcile those resources; `localize`
//! translates addresses and paths for workers; [`client_files`] and `bindings` write
//! client credentials; [`folder`] is the layout on disk; [`view`] is the output for other commands. [`check`] plans
//! the same input without running anything.

mod bindings;
pub mod check;
pub mod client_files;
mod connectors;
mod files;
pub mod folder;
pub mod input;
mod localize;
pub mod manifests;
mod objects;
mod ports;
mod process;
mod random;
mod rebalances;
mod state;
pub mod supervisor;
mod topics;
mod users;
pub mod view;

use std::time::{SystemTime, UNIX_EPOCH};

pub use folder::{Folder, FolderError};
use ottla_vocabulary::Timestamp;
pub use process::Program;
pub use supervisor::{Input, LocalError, Options, run};
pub use topics::served_namespace;
pub use view::View;

/// Returns the wall-clock time.
pub fn now() -> Timestamp {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    Timestamp(i64::try_from(since.as_millis()).unwrap_or(i64::MAX))
}
