//! The controller: decisions that make metadata records, and the image that replay builds from them.
//!
//! A decision turns a request into records and a reply ([`decide`]), and only the replay of records changes the
//! [`Image`] ([`replay`]). The records, error codes and messages are those of Kafka 4.4's controller.
//!
//! Elections are in `quorum`, the log's files in `commit-log`, and authorization and response encoding in `api`. There
//! are no timers here: the caller asks [`Sessions`] for the next deadline.
//!
//! Reading order: [`image`] (the cluster at one offset), [`replay`], [`delta`] (what changed), [`decide`] (one decision
//! per file), [`sessions`] (state outside the log), [`held`] (the logs in a registration), [`versions`] and [`log`] (encoding),
//! [`snapshot`], [`bootstrap`], [`author`] and [`audit`] (the audit trail).

pub mod audit;
pub mod author;
pub mod bootstrap;
pub mod decide;
pub mod delta;
pub mod held;
pub mod image;
pub mod log;
mod removal;
pub mod replay;
pub mod sessions;
pub mod snapshot;
pub mod token_index;
pub mod versions;

pub use decide::{Context, Decision, Outcome, Record, Refusal};
pub use delta::Delta;
pub use image::Image;
pub use removal::Removal;
pub use replay::{Metadata, ReplayError};
pub use sessions::Sessions;
pub use snapshot::SnapshotId;
pub use versions::{record_bytes, record_version};

/// The reserved name of the metadata topic.
pub const METADATA_TOPIC: &str = "__cluster_metadata";
