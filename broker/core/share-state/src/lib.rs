//! The share coordinator (KIP-932). One [`Shard`] stores the share partitions of one partition of `__share_group_state`.
//!
//! A *share partition* is one share group's view of one partition. The group coordinator initializes and deletes its
//! state, and the partition's leader reads and writes it. The *state epoch* fences a leader that has missed a reset,
//! and the leader epoch fences a former leader.
//!
//! Deliberately not here: the log and the routing of requests (`coordinators`), and the meaning of delivery states.
//!
//! Reading order: [`state`], [`request`], [`shard`], `merge`, [`record`].

pub mod state;

pub mod request;
pub mod shard;

mod merge;
pub mod record;

pub use record::Record;
pub use request::{Refusal, Reply, Request};
pub use shard::{Settings, Shard};
pub use state::{ShareKey, ShareState, StateBatch};
