//! The health of a cluster, as one of its brokers reports it.

use std::collections::BTreeMap;

use ottla_vocabulary::NodeId;

/// The answer to [`Question::Health`](super::Question::Health).
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Health {
    /// No broker answers.
    Unknown,
    /// A broker answers, but reaches no active controller. Its view of the partitions may be outdated, so it is not used.
    NoQuorumLeader,
    /// A broker and the active controller answer.
    Known(Figures),
}

/// The figures of a cluster that has an active controller.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Figures {
    /// The active controller.
    pub quorum_leader: NodeId,
    /// The partitions without a leader, such as `orders-3`, with the brokers that have their replicas.
    pub offline: BTreeMap<String, Vec<NodeId>>,
    /// The number of partitions with a replica that is out of sync. Replicas that a reassignment adds do not count.
    pub under_replicated: usize,
}
