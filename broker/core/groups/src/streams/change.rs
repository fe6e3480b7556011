//! The persistent state of a streams group, as changes of one key each. They are serialized in `record`.

use std::collections::BTreeMap;
use std::sync::Arc;

use ottla_vocabulary::MemberId;

use super::topology::Topology;
pub use crate::consumer::change::{MemberState, TargetEpoch};

/// A task: the id of a subtopology, and the index of the partitions that it reads.
pub type TaskId = (Arc<str>, i32);

/// The tasks of one member.
pub type Tasks = BTreeMap<TaskId, Role>;

/// The role in which a member runs a task.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// It processes the task's input.
    Active,
    /// It keeps a copy of the task's state, to take over after a failure.
    Standby,
    /// It builds a copy of the task's state, to take over once it has caught up.
    Warmup,
}

/// One record of a streams group. `None` is a tombstone.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Change {
    /// The group epoch.
    Epoch(Option<GroupEpoch>),
    /// The topology.
    Topology(Option<Arc<Topology>>),
    /// A member's identity.
    Member(MemberId, Option<Box<Profile>>),
    /// The assignment epoch.
    TargetEpoch(Option<TargetEpoch>),
    /// A member's part of the target assignment.
    Target(MemberId, Option<Tasks>),
    /// A member's progress towards its target.
    Current(MemberId, Option<Current>),
}

/// The group epoch, and the inputs of the assignor whose change raises it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupEpoch {
    /// The epoch.
    pub epoch: i32,
    /// A hash of the topology's topics (KIP-1101).
    pub topics_hash: i64,
    /// The topology epoch if all topics exist with the right partitions, or else −1.
    pub validated_topology: i32,
    /// The settings of the assignor.
    pub configs: BTreeMap<String, String>,
    /// The topology epochs whose description Kafka's plug-in has stored and has rejected (KIP-1331). They are only preserved.
    pub descriptions: (i32, i32),
}

/// A member's identity.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Profile {
    /// The instance id of a static member.
    pub instance: Option<String>,
    /// The client's `client.rack`.
    pub rack: Option<String>,
    /// The client id of its requests.
    pub client_id: String,
    /// The address of its requests.
    pub client_host: String,
    /// How long it may take to revoke tasks, in milliseconds.
    pub rebalance_timeout_ms: i32,
    /// The epoch of the topology that it runs.
    pub topology_epoch: i32,
    /// The id of its process.
    pub process: String,
    /// The client's `application.server`.
    pub endpoint: Option<Endpoint>,
    /// The client's `client.tag.` settings.
    pub tags: BTreeMap<String, String>,
}

/// The address at which a process answers interactive queries.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Endpoint {
    /// The host.
    pub host: String,
    /// The port.
    pub port: u16,
}

/// A member's progress towards its target.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Current {
    /// The member epoch.
    pub epoch: i32,
    /// The member epoch before the last change. A member that missed a response still sends it.
    pub previous_epoch: i32,
    /// The member's reconciliation state.
    pub state: MemberState,
    /// The tasks that it may run.
    pub assigned: Tasks,
    /// The tasks that it must revoke. An active task that becomes a standby is in both sets.
    pub revoking: Tasks,
    /// The active tasks of both sets, each with the member epoch in which it was assigned (KIP-1251).
    pub active_since: BTreeMap<TaskId, i32>,
}

impl Role {
    /// The roles, in the order in which messages and records list them.
    pub const ALL: [Role; 3] = [Role::Active, Role::Standby, Role::Warmup];
}

/// Groups the tasks of one role by subtopology, as messages and records list them.
pub fn by_subtopology(tasks: &Tasks, role: Role) -> impl Iterator<Item = (&Arc<str>, Vec<i32>)> {
    let mut lists: BTreeMap<_, Vec<i32>> = BTreeMap::new();
    for ((subtopology, index), _) in tasks.iter().filter(|(_, own)| **own == role) {
        lists.entry(subtopology).or_default().push(*index);
    }
    lists.into_iter()
}

/// Adds the tasks of one subtopology. A task that is listed twice keeps its first role.
pub fn add_tasks(tasks: &mut Tasks, role: Role, subtopology: &str, indexes: impl Iterator<Item = i32>) {
    let subtopology: Arc<str> = subtopology.into();
    for index in indexes {
        tasks.entry((Arc::clone(&subtopology), index)).or_insert(role);
    }
}
