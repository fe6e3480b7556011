//! Consumer groups (KIP-848): the coordinator computes the assignment, and each member converges to it by heartbeats.
//!
//! A group has three kinds of epochs. The *group epoch* rises when members, subscriptions or topics change. The *assignment epoch* is
//! the group epoch for which the target assignment was computed. A *member epoch* is the assignment epoch that a member has reached.
//! A partition is handed to a member only after its former owner has revoked it, so no member waits for the whole group.
//!
//! Each request is decided on a `draft` of its group and becomes one batch of records.

pub mod change;
mod record;

mod draft;
mod group;

mod heartbeat;
mod leave;
mod reconcile;
mod target;

mod deadlines;
mod finish;
mod pace;

mod embedded;
mod emulate;
mod migrate;

pub mod describe;
mod offsets;
pub mod request;
mod topics;

pub(crate) use embedded::read_subscription;
pub(crate) use finish::Finish;
pub use group::State;
pub(crate) use group::{ConsumerGroup, put};
pub(crate) use pace::shortest_interval;
pub(crate) use record::{decode, gather, list, read, write};
pub(crate) use topics::Cluster;

/// The protocol type of classic groups whose members are consumers.
pub(crate) const PROTOCOL_TYPE: &str = "consumer";

#[cfg(test)]
mod tests;
