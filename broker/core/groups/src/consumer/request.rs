//! The ConsumerGroupHeartbeat request and response, independent of the wire format.

use std::collections::BTreeSet;

use ottla_vocabulary::{Duration, GroupId, MemberId, Offset};
use ottla_wire::ErrorCode;

use super::change::Partitions;

/// The member epoch with which a member joins.
pub const JOIN: i32 = 0;
/// The member epoch with which a member leaves.
pub const LEAVE: i32 = -1;
/// The member epoch with which a static member leaves and keeps its partitions for its successor.
pub const LEAVE_TEMPORARILY: i32 = -2;

/// A valid ConsumerGroupHeartbeat request. `None` means "unchanged since the last heartbeat".
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Heartbeat {
    /// The group.
    pub group: GroupId,
    /// The member's id. In version 0 a member joins without one.
    pub member: MemberId,
    /// The member epoch, or [`JOIN`], [`LEAVE`] or [`LEAVE_TEMPORARILY`].
    pub epoch: i32,
    /// The instance id of a static member.
    pub instance: Option<String>,
    /// The client's `client.rack`.
    pub rack: Option<String>,
    /// The client id of the request.
    pub client_id: String,
    /// The address of the request.
    pub client_host: String,
    /// How long the member may take to revoke partitions, in milliseconds.
    pub rebalance_timeout_ms: Option<i32>,
    /// The topics that it subscribes to by name.
    pub topics: Option<BTreeSet<String>>,
    /// The regular expression that it subscribes to; empty for none.
    pub pattern: Option<String>,
    /// The assignor that it prefers.
    pub assignor: Option<String>,
    /// The partitions that it owns.
    pub owned: Option<Partitions>,
    /// The result that [`Answer::Resolve`] asked for.
    pub resolved: Option<Resolved>,
}

/// The topics that match a member's regular expression and that the member may describe.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Resolved {
    /// The regular expression.
    pub pattern: String,
    /// The topics.
    pub topics: BTreeSet<String>,
    /// The end of the metadata image that was searched.
    pub image_end: Offset,
}

/// The answer to a heartbeat.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Answer {
    /// The heartbeat was accepted.
    Accepted(Accepted),
    /// The heartbeat was refused.
    Refused(Refusal),
    /// The heartbeat has had no effect yet. The caller must resolve this regular expression with the member's
    /// permissions, and repeat the heartbeat with the result. Resolving can be slow, so it is not done under the
    /// shard's lock.
    Resolve(String),
}

/// The answer to an accepted heartbeat.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Accepted {
    /// The member's id.
    pub member: MemberId,
    /// The member epoch.
    pub epoch: i32,
    /// When the next heartbeat is due.
    pub interval: Duration,
    /// The member's partitions, unless it knows them already.
    pub assignment: Option<Partitions>,
}

/// An error with Kafka's code and message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Refusal {
    /// The code.
    pub code: ErrorCode,
    /// The message, if it adds anything to the code.
    pub message: Option<String>,
}

impl Refusal {
    /// Creates a refusal with a message.
    pub fn new(code: ErrorCode, message: impl Into<String>) -> Refusal {
        Refusal { code, message: Some(message.into()) }
    }
}

impl From<ErrorCode> for Refusal {
    fn from(code: ErrorCode) -> Refusal {
        Refusal { code, message: None }
    }
}
