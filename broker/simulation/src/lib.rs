//! Deterministic simulation of the broker's cores. A seed chooses every fault, so each failure can be reproduced.
//!
//! Reading order:
//! - [`random`]: the source of all choices.
//! - [`disk`]: a disk that loses and tears writes, fills up and fails.
//! - [`scenario`], [`run`](crate::run::run), [`world`]: the parameters of a single-node run, the run, and its steps.
//! - [`workload`], [`question`], `asking`: the clients and their requests.
//! - [`model`]: what the clients know. `check` verifies each response against it, and `restart` each new process.
//! - [`laws`]: which errors have a legitimate cause.
//! - [`trace`]: the log of a run.
//! - [`cluster`]: several nodes and their network.
//! - [`compacted`]: the invariants of a compacted log.

mod asking;
mod check;
pub mod cluster;
pub mod compacted;
pub mod disk;
pub mod laws;
pub mod model;
pub mod question;
pub mod random;
mod restart;
pub mod run;
pub mod scenario;
pub mod store;
pub mod trace;
pub mod workload;
pub mod world;

pub use disk::{Fault, SimulatedDisk};
pub use random::Random;
