//! Streams groups (KIP-1071): the coordinator assigns the tasks of a Kafka Streams application.
//!
//! The epochs work as in a [consumer group](crate::consumer). In place of subscriptions there is one [`topology`]. Its
//! [`layout`] on the cluster's topics gives the tasks. A member is a thread; the threads of one *process* share a state
//! directory, so at most one of them may have a task, in whatever role.
//!
//! Each request is decided on a `draft` of its group and becomes one batch of records. Internal topics are not created
//! here: the answer to a heartbeat lists the missing ones.

pub mod change;
pub mod request;
pub mod topology;

pub mod layout;
mod record;

mod draft;
mod group;

mod heartbeat;
mod membership;
mod reconcile;
mod respond;

mod assignor;
mod target;

pub mod describe;
mod offsets;
mod session;

pub use crate::consumer::State;
pub(crate) use draft::Finish;
pub(crate) use group::StreamsGroup;
pub(crate) use record::{read, write};

/// The group type and the protocol type of streams groups.
pub(crate) const GROUP_TYPE: &str = "streams";

/// The name of the only assignor.
pub const ASSIGNOR: &str = "sticky";
