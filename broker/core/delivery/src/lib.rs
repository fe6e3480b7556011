//! The decisions of a partition's leader for a share group (KIP-932): which records a member gets, and what becomes of
//! them.
//!
//! This crate sees offsets, never records. The crate `queues` reads the log for it, and saves its state.
//!
//! Reading order: [`Window`] holds the state of each offset. `acquire` locks records for a member, `acknowledge` ends
//! these locks, and `save` lists the changes for the share coordinator. [`sessions`] remembers the partitions of each
//! member.

mod acknowledge;
mod acquire;
mod save;
pub mod sessions;
mod window;

pub use acknowledge::{AcknowledgeError, Acknowledgements, Outcome};
pub use acquire::{Acquired, Batch, Demand};
pub use save::{Changes, DeadLetters, SavedRun};
pub use window::{Cause, Revision, Window};
