//! The group coordinator: group membership, the distribution of assignments, and committed offsets. One [`Shard`]
//! coordinates the groups of one partition of `__consumer_offsets`.
//!
//! A shard takes [`request`]s, replayed records, the outcomes of appends and the time. It returns [`Action`]s: replies,
//! and records to append, whose replies wait until they are committed. Persistent state (generations, assignments,
//! offsets) changes only by replaying records. Transient state, such as waiting joins and session deadlines, is local
//! to this coordinator: when it loses its partition, the shard is dropped and members join its successor.
//!
//! Deliberately not here: the log, authorization, and checking that topics exist (`api` does that).
//!
//! There are two protocols. In a [`consumer`] group (KIP-848) the coordinator computes the assignment. In a classic
//! group a member does. Classic groups support static members (KIP-345), required member ids (KIP-394) and cooperative
//! rebalancing (KIP-429), which needs nothing from the coordinator.
//!
//! The members of a [`share`] group (KIP-932) read partitions together, as a queue. A [`streams`] group (KIP-1071)
//! distributes the tasks of a Kafka Streams application.
//!
//! Reading order: [`request`], [`shard`], [`group`], `classic` (join, rebalance, sync, heartbeat, leave), [`consumer`],
//! [`assignor`], [`pattern`], `offsets` (commit, fetch, delete, expire), [`describe`], [`record`], [`settings`],
//! [`events`], [`memory`], [`meters`], [`progress`].

pub mod assignor;
mod classic;
pub mod consumer;
mod deadlines;
pub mod describe;
pub mod events;
pub mod group;
mod heap;
mod member;
pub mod memory;
pub mod meters;
mod offsets;
pub mod pattern;
pub mod progress;
pub mod record;
pub mod request;
mod roster;
pub mod settings;
pub mod shard;
pub mod share;
pub mod streams;
mod timers;

pub use pattern::{Pattern, PatternError};
pub use record::Record;
pub use request::{Reply, Request};
pub use settings::Settings;
pub use shard::{Action, Shard};
