//! The metrics of the metadata quorum as plain values.

use ottla_vocabulary::{Duration, NodeId, Offset};

/// The metadata quorum as this node knows it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct QuorumMetrics {
    /// The leader.
    pub leader: Option<NodeId>,
    /// The epoch.
    pub epoch: i32,
    /// Whether this is the active controller.
    pub is_active: bool,
    /// This node's role, named as in Kafka's metric.
    pub state: &'static str,
    /// Whether this node is a voter.
    pub is_voter: bool,
    /// The high watermark.
    pub high_watermark: Offset,
    /// The log end offset.
    pub log_end: Offset,
    /// The size of the log.
    pub log_bytes: u64,
    /// The number of brokers fenced for an expired session.
    pub timed_out_heartbeats: u64,
    /// The number of unclean leader elections.
    pub unclean_elections: u64,
    /// The number of syncs of the log. With a single voter, each sync is a commit.
    pub syncs: u64,
    /// The total duration of those syncs.
    pub sync_time: Duration,
}
