//! The StreamsGroupHeartbeat request and response, independent of the wire format.

use std::collections::BTreeMap;
use std::sync::Arc;

use ottla_vocabulary::{Duration, GroupId, MemberId};

use super::change::{Endpoint, TaskId, Tasks};
use super::topology::{InternalTopic, Topology};
pub use crate::consumer::request::{JOIN, LEAVE, LEAVE_TEMPORARILY, Refusal};

/// For each task, a sum of offsets over its changelog partitions.
pub type TaskOffsets = BTreeMap<TaskId, i64>;

/// A valid StreamsGroupHeartbeat request. `None` means "unchanged since the last heartbeat".
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Heartbeat {
    /// The group.
    pub group: GroupId,
    /// The member's id.
    pub member: MemberId,
    /// The member epoch, or [`JOIN`], [`LEAVE`] or [`LEAVE_TEMPORARILY`].
    pub epoch: i32,
    /// Whether the request has version 0, whose clients report no task offsets and fail on [`Status::MissingClientTags`].
    pub is_first_version: bool,
    /// The last [`Accepted::endpoints_epoch`] that the member has received.
    pub endpoints_epoch: i32,
    /// The instance id of a static member.
    pub instance: Option<String>,
    /// The client's `client.rack`.
    pub rack: Option<String>,
    /// The client id of the request.
    pub client_id: String,
    /// The address of the request.
    pub client_host: String,
    /// How long the member may take to revoke tasks, in milliseconds.
    pub rebalance_timeout_ms: Option<i32>,
    /// The topology of a member that joins. It has passed [`Topology::inspect`].
    pub topology: Option<Arc<Topology>>,
    /// The tasks that the member runs.
    pub owned: Option<Tasks>,
    /// The id of its process.
    pub process: Option<String>,
    /// The client's `application.server`.
    pub endpoint: Option<Endpoint>,
    /// The client's `client.tag.` settings.
    pub tags: Option<BTreeMap<String, String>>,
    /// How far its local state has been restored.
    pub offsets: Option<TaskOffsets>,
    /// The ends of the changelogs that it restores.
    pub end_offsets: Option<TaskOffsets>,
    /// Whether all members should shut down.
    pub requests_shutdown: bool,
}

/// The answer to an accepted heartbeat.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Accepted {
    /// The member epoch.
    pub epoch: i32,
    /// When the next heartbeat is due.
    pub interval: Duration,
    /// How often the member reports task offsets.
    pub task_offset_interval: Duration,
    /// The lag at which a warm-up task has caught up; `None` for a member that leaves.
    pub acceptable_lag: Option<i64>,
    /// The conditions that apply, each with an explanation.
    pub statuses: Vec<(Status, String)>,
    /// The member's tasks, unless it knows them already.
    pub assignment: Option<Tasks>,
    /// A number that changes whenever `endpoints` would.
    pub endpoints_epoch: i32,
    /// The partitions of all members with an endpoint, unless the member knows them already.
    pub endpoints: Option<Vec<Served>>,
    /// The internal topics that the caller should create with the member's permissions.
    pub missing_topics: Vec<InternalTopic>,
}

/// A condition of a group or a member, with Kafka's code.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Status {
    /// The member's topology is older than the group's.
    StaleTopology = 0,
    /// A source topic does not exist.
    MissingSourceTopics = 1,
    /// A topic has the wrong number of partitions.
    IncorrectlyPartitionedTopics = 2,
    /// An internal topic does not exist yet.
    MissingInternalTopics = 3,
    /// A member has asked all members to shut down.
    ShutdownApplication = 4,
    /// The next target assignment is not due yet.
    AssignmentDelayed = 5,
    /// The member lacks a tag of `streams.rack.aware.assignment.tags`.
    MissingClientTags = 6,
}

/// The input partitions whose state can be queried at one member's endpoint.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Served {
    /// The endpoint.
    pub endpoint: Endpoint,
    /// The partitions of its active tasks, by topic.
    pub active: BTreeMap<String, Vec<i32>>,
    /// The partitions of its standby and warm-up tasks, by topic.
    pub standby: BTreeMap<String, Vec<i32>>,
}
