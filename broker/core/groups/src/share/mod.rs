//! Share groups (KIP-932): members of a queue, several of which may read the same partition.
//!
//! The epochs are those of [consumer groups](crate::consumer), but nothing is revoked: a member takes its target with
//! its next heartbeat. The group has no committed offsets. Its progress is kept by the share coordinator, and a
//! partition is assigned only after it is initialized there. The shard requests such work as a [`request::Job`].

pub mod request;

pub mod change;
mod record;

mod draft;
mod group;

mod assignor;
mod heartbeat;
mod jobs;
mod serve;

pub(crate) use group::ShareGroup;
pub(crate) use record::{read, write};
pub(crate) use serve::Pending;

/// The name of the only assignor.
pub const ASSIGNOR: &str = "simple";
