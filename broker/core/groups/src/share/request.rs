//! The requests to a share group and their answers, independent of the wire format.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use ottla_vocabulary::{Instant, MemberId, Offset, TopicId};
use ottla_wire::ErrorCode;

use super::change::{Current, Profile};
use crate::consumer::change::{PartitionId, Partitions};
use crate::consumer::request::Accepted;

/// A request to a share group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Request {
    /// ShareGroupHeartbeat.
    Heartbeat(Heartbeat),
    /// ShareGroupDescribe.
    Describe,
    /// Asks for the initialized partitions.
    Partitions,
    /// AlterShareGroupOffsets: the new start offsets of an empty group, which is created if necessary.
    AlterOffsets(BTreeMap<PartitionId, Offset>),
    /// DeleteShareGroupOffsets: the topics that an empty group forgets.
    DeleteOffsets(BTreeSet<TopicId>),
    /// DeleteGroups.
    Delete,
    /// Reports the end of a job.
    Finish(Job, Outcome),
}

/// A valid ShareGroupHeartbeat request. `None` means "unchanged since the last heartbeat".
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Heartbeat {
    /// The member's id, which it has chosen itself.
    pub member: MemberId,
    /// The member epoch: 0 to join, −1 to leave.
    pub epoch: i32,
    /// The client's `client.rack`.
    pub rack: Option<String>,
    /// The client id of the request.
    pub client_id: String,
    /// The address of the request.
    pub client_host: String,
    /// The topics that it subscribes to.
    pub topics: Option<BTreeSet<String>>,
}

/// The answer to a request that was not refused.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Answer {
    /// The answer to a heartbeat. The member does not wait for the job.
    Heartbeat(Accepted, Option<Job>),
    /// The group in detail.
    Description(Description),
    /// The initialized partitions.
    Partitions(Partitions),
    /// The request is complete when this job is.
    Job(Job),
    /// The request is complete.
    Done(Outcome),
}

/// Work for the share coordinator. The caller does it once the answer is committed, and then sends
/// [`Request::Finish`]. A group has one job at a time, so that a deletion and an initialization do not race.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Job {
    /// The operation on the partitions' state.
    pub kind: JobKind,
    /// The epoch of a new state.
    pub state_epoch: i32,
    /// The partitions, each with its new start offset or [`Offset::NONE`].
    pub partitions: BTreeMap<PartitionId, Offset>,
    /// When the caller must give up, because the group may start another job.
    pub deadline: Instant,
}

/// The kind of a [`Job`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum JobKind {
    /// Initializes partitions that members subscribe to.
    Initialize,
    /// Initializes partitions for an administrator.
    Reset,
    /// Initializes those partitions again whose state the share coordinator has lost, and leaves the others alone.
    Restore,
    /// Deletes the state of whole topics.
    DeleteTopics,
    /// Deletes all state, and then the group.
    DeleteGroup,
}

/// The share coordinator's error code for each partition of a job.
pub type Outcome = BTreeMap<PartitionId, ErrorCode>;

/// A share group in detail.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Description {
    /// `Empty` or `Stable`.
    pub state: &'static str,
    /// The group epoch.
    pub epoch: i32,
    /// The assignment epoch.
    pub target_epoch: i32,
    /// The members.
    pub members: Vec<(MemberId, Arc<Profile>, Current)>,
}
