//! One broker and controller without an operating system.
//!
//! A [`Node`] is given a file system ([`ottla_commit_log::Files`]) and a runtime ([`ottla_waiting::Runtime`]). Its
//! parts own the state that outlives a request, and request handlers call them through typed methods. The server adds
//! sockets, clocks and threads; the simulator runs the node on one thread from a seed. Client requests and responses
//! are in `api`, the controller's decisions in `metadata`, and the log format in `commit-log`.
//!
//! Reading order:
//!
//! - Lifecycle: [`Node`], [`boot`], `directories`, [`format()`].
//! - Data path: [`replicas`], [`partition`], [`produce`], [`fetch_sessions`].
//! - Replication: `copy`, `in_sync`, `throttle`.
//! - Coordinators: [`coordinator`], [`transactions`], `producer_ids`.
//! - Cluster membership and metadata: [`broker`], `follow`, `reconfigure`, `assign`.
//! - Controller: [`controller`], `metadata_log`, `snapshot`, `join`.
//! - Disks: `upkeep`, [`cleaner`], `relocations`, `directory_health`, `offline`, [`backlog`].
//! - Accounting: [`client_usage`], [`telemetry`], [`measure`].
//! - Shared by all: `due` (timers), `ranks` (lock order).

mod assign;
pub mod backlog;
pub mod boot;
pub mod broker;
pub mod cleaner;
pub mod client_usage;
pub mod controller;
pub mod coordinator;
mod copy;
pub mod counts;
mod delete_records;
mod directories;
mod directory;
mod directory_health;
mod due;
mod entropy;
mod fetch_session;
pub mod fetch_sessions;
mod follow;
pub mod format;
mod in_sync;
mod join;
pub mod measure;
mod metadata_log;
pub mod network;
mod node;
mod offline;
pub mod partition;
pub mod peers;
pub mod produce;
mod producer_ids;
mod ranks;
mod reconfigure;
mod refusal_log;
mod relocations;
pub mod replicas;
mod settings;
mod snapshot;
mod snapshot_file;
pub mod telemetry;
mod throttle;
pub mod transactions;
mod upkeep;
mod wall_clock;

pub use boot::{BootError, Setup};
pub use broker::Stage;
pub use format::{Format, InitialVoter, InitialVoters, format, format_if_new, metadata_version_of, release_of};
pub use measure::Measures;
pub use metadata_log::METADATA_TOPIC;
pub use node::{Identity, Node, Volumes};
