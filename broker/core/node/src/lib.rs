//! One broker and controller without an operating system.
//!
//! A [`Node`] is given a disk ([`ottla_commit_log::Files`]) and a runtime ([`ottla_waiting::Runtime`]). It is made of parts
//! that own the state which outlives a request, and that requests ask by typed methods. The server puts sockets, clocks and
//! threads around it; the simulator runs it on one thread from a seed. Deliberately not here: the requests of clients and
//! their answers (`api`), what a decision is (`metadata`), how a log is kept (`commit-log`).
//!
//! Reading order: [`node`](crate::Node) the parts; [`boot`] how a node begins and ends, with `directories`, and
//! [`format()`] before that; [`replicas`] and [`partition`] the logs, with [`produce`] and [`fetch_sessions`] on the
//! data path, `copy` and `in_sync` between brokers; [`coordinator`] the groups, and [`transactions`]; [`broker`] with `follow` and `reconfigure` this broker and the metadata that
//! it knows, `producer_ids` what it gives out, `assign` where its replicas lie; [`controller`] with `metadata_log` and `snapshot` who decides; `upkeep`
//! the work that nobody waits for, [`cleaner`] compaction, `directory_health` and `offline` the disks that fail and `backlog` what waits for slow ones;
//! [`client_usage`] what clients have used of their quotas, [`telemetry`] the metrics that they push;
//! [`measure`] what can be seen from outside; `due` the times and `ranks` the order of locks, which the parts share.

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
