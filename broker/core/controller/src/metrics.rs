//! The metrics of the metadata quorum.

use std::collections::VecDeque;
use std::sync::atomic::{AtomicU64, Ordering};

use ottla_quorum::{Quorum, Role};
use ottla_vocabulary::{Duration, Instant, LeaderEpoch, NodeId, Offset};
use ottla_waiting::Timer;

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

/// The measurements that the controller's threads share with a scrape.
#[derive(Debug, Default)]
pub struct ControllerMeters {
    /// The time from an append to its commit.
    pub commits: Timer,
    /// The time from this node's candidacy until it knows a leader.
    pub elections: Timer,
    /// The time that work waits for the controller.
    pub queueing: Timer,
    /// The time that this work takes.
    pub processing: Timer,
    /// The number of operations whose callers gave up before they started.
    pub abandoned: AtomicU64,
    /// The number of epochs whose leader this node has learned.
    pub new_leaders: AtomicU64,
    /// The number of partition leaders that were elected from the eligible replicas.
    pub eligible_elections: AtomicU64,
    /// The number of failed attempts to replay committed metadata.
    pub replay_errors: AtomicU64,
    /// The number of snapshots that were loaded.
    pub loaded_snapshots: AtomicU64,
    /// The size of the last snapshot that was written or loaded.
    pub snapshot_bytes: AtomicU64,
    /// When the last snapshot was written, or else the node started, as the nanoseconds of an [`Instant`].
    pub snapshot_nanos: AtomicU64,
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

    pub(crate) fn on_commit(&mut self, high_watermark: Offset, now: Instant, counts: &mut LogCounts, timer: &Timer) {
        while let Some((_, appended)) = self.0.pop_front_if(|(end, _)| *end <= high_watermark) {
            timer.record(appended, now);
            counts.commits += 1;
            counts.commit_time += now.since(appended);
        }
    }
}

/// Follows the elections of the quorum.
#[derive(Debug, Default)]
pub(crate) struct Elections {
    candidate_since: Option<Instant>,
    last_led: Option<LeaderEpoch>,
}

impl Elections {
    /// Measures an election if the quorum's last step has ended one.
    pub(crate) fn observe(&mut self, quorum: &Quorum, now: Instant, meters: &ControllerMeters) {
        if matches!(quorum.role(), Role::Prospective(_) | Role::Candidate(_)) {
            self.candidate_since.get_or_insert(now);
        } else if matches!(quorum.role(), Role::Leader(_) | Role::Follower(_)) {
            let began = self.candidate_since.take();
            if self.last_led.replace(quorum.epoch()) != Some(quorum.epoch()) {
                meters.new_leaders.fetch_add(1, Ordering::Relaxed);
                // A sole voter wins within one step.
                if let Some(began) = began.or(quorum.is_leader().then_some(now)) {
                    meters.elections.record(began, now);
                }
            }
        }
    }
}
