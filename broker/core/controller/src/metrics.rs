//! The metrics of the metadata quorum as plain values.

use std::collections::VecDeque;

use ottla_vocabulary::{Duration, Instant, NodeId, Offset};

/// How many uncommitted batches are timed. Further ones are left out of the mean.
const TIMED_MAX: usize = 1024;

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
    /// The node that this one has voted for in this epoch.
    pub voted: Option<NodeId>,
    /// What has happened to the log since the start.
    pub counts: LogCounts,
}

/// The counters of the metadata log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LogCounts {
    /// The records of decisions that this node has appended as the leader.
    pub appended_records: u64,
    /// The records that it has fetched from a leader.
    pub fetched_records: u64,
    /// The appended batches that were committed.
    pub commits: u64,
    /// The sum of their times from append to commit.
    pub commit_time: Duration,
}

/// The end offset and the append time of a leader's batches that are not committed yet.
#[derive(Debug, Default)]
pub(crate) struct Uncommitted(VecDeque<(Offset, Instant)>);

impl Uncommitted {
    pub(crate) fn on_append(&mut self, end: Offset, now: Instant) {
        if self.0.len() < TIMED_MAX {
            self.0.push_back((end, now));
        }
    }

    pub(crate) fn on_commit(&mut self, high_watermark: Offset, now: Instant, counts: &mut LogCounts) {
        while let Some((_, appended)) = self.0.pop_front_if(|(end, _)| *end <= high_watermark) {
            counts.commits += 1;
            counts.commit_time += now.since(appended);
        }
    }
}
