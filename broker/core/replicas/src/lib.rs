//! The partitions that a broker stores: appending, reading, replication, and the care of their logs and directories.
//!
//! [`Replicas`] creates, serves and deletes the local partitions. Request handlers and coordinators call it directly, and
//! the node applies each new metadata image to it. The format of a log is in `commit-log`.
//!
//! The trash, tiered storage, the cleaner, [`Folders`], [`Relocations`] and [`Assignments`] are components with their own
//! state. They get the [`Env`], and the directories or the `table` if they need them, but never `Replicas`.
//!
//! Reading order:
//!
//! - Data path: [`Replicas`], [`partition`], [`produce`], [`admission`], `producer_budget`, `schema_log`, [`leader`], [`fetch_sessions`].
//! - Replication: `fetcher`, `new_leaderships`, `in_sync`, `throttle`, [`moves`].
//! - Disks: [`directory`], `directory_health`, `folders`, `group_commit`, `maintenance`, [`cleaner`], `relocations`, `assign`, [`trash`].
//! - The object store: `tiered`, `diskless`.
//! - Accounting: [`counts`], [`load`], [`metrics`].

pub mod admission;
mod agenda;
mod assign;
pub mod cleaner;
pub mod counts;
mod delete_records;
pub mod directory;
mod directory_health;
mod diskless;
mod env;
mod fetch_session;
pub mod fetch_sessions;
mod fetcher;
mod folders;
mod group_commit;
mod in_sync;
pub mod leader;
pub mod load;
mod maintenance;
pub mod metrics;
pub mod moves;
mod new_leaderships;
pub mod partition;
pub mod produce;
mod producer_budget;
mod relocations;
mod replicas;
mod schema_log;
mod settings;
mod table;
pub mod testing;
mod throttle;
mod tiered;
pub mod trash;

pub use assign::Assignments;
pub use diskless::{Courier, DisklessMetrics};
pub use env::{Env, Volumes};
pub use folders::Folders;
pub use relocations::Relocations;
pub use replicas::Replicas;
