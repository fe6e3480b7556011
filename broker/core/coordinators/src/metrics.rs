//! The metrics that all kinds of coordinators have.

use std::sync::Arc;

use ottla_waiting::Timer;

/// The timers that the coordinators of one internal topic share.
#[derive(Debug, Default)]
pub struct CoordinatorTimers {
    /// The time from an election until the partition is loaded.
    pub loading: Timer,
    /// The time that a request or a timeout waits for its shard.
    pub queueing: Timer,
    /// The time that the shard takes for it.
    pub processing: Timer,
    /// The time that the append of a batch takes.
    pub appending: Timer,
    /// The time that a reply waits for its commit.
    pub committing: Timer,
    /// Each step that waits for its shard holds a clone.
    pub(crate) queued: Arc<()>,
}

/// The metrics of this node's coordinators of one internal topic.
#[derive(Clone, Debug)]
pub struct CoordinatorMetrics {
    /// The number of partitions in each state, by Kafka's name for it.
    pub partitions: [(&'static str, usize); 3],
    /// The number of steps that wait for their shards.
    pub queued: usize,
    /// The timers.
    pub timers: Arc<CoordinatorTimers>,
}
