//! Assembles a node from its components, and takes it through its life: formatting, start, membership in the cluster,
//! and shutdown.
//!
//! A [`Node`] is given a file system ([`ottla_commit_log::Files`]) and a runtime ([`ottla_waiting::Runtime`]). It hands
//! out the components of the crates `controller`, `replicas` and `coordinators`, which request handlers call directly.
//! The server adds sockets, clocks and threads; the simulator runs the node on one thread from a seed.
//!
//! Reading order:
//!
//! - Assembly: [`Node`], [`boot`], `directories`, [`format()`].
//! - Membership and metadata: [`broker`], `follow`, `reconfigure`, `offline`.
//! - Accounting: [`client_usage`], `free_space`, [`telemetry`], `lag`, `audit`, [`metrics`].

mod audit;
pub mod boot;
pub mod broker;
pub mod client_usage;
mod directories;
mod follow;
pub mod format;
mod free_space;
mod inherit;
mod lag;
pub mod metrics;
mod node;
mod offline;
mod reconfigure;
pub mod telemetry;

pub use boot::{BootError, Setup};
pub use broker::Stage;
pub use format::{Format, InitialVoter, InitialVoters, format, format_if_new, metadata_version_of, release_of};
pub use metrics::NodeMetrics;
pub use node::Node;
