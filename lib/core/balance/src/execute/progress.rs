//! The state that a job keeps between steps. It is small enough for a ConfigMap, whatever the size of the cluster.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use ottla_vocabulary::TopicPartition;
use serde::{Deserialize, Serialize};

use crate::{Load, World};

/// The most bytes that the stored moves in flight may take, and likewise the rests. A ConfigMap holds 1 MiB.
pub(super) const STORED_BYTES_MAX: usize = 450 << 10;
/// The stored size of a move in flight, without its partition's name.
pub(super) const FLIGHT_BYTES: usize = 350;
/// The stored size of a rest, without its partition's name.
const REST_BYTES: usize = 200;
/// The time constants of the two averages whose mean is a partition's load.
const LOAD_WINDOWS_MS: [f64; 2] = [300_000.0, 3_600_000.0];
/// How long the former load of a moved partition counts: twice the longer window.
const SETTLING_MS: i64 = 2 * 3_600_000;

/// The state of a job. A new job starts with the default, or with [`Progress::next_job`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Progress {
    /// The number of batches started.
    pub batches: u64,
    /// The number of finished moves, including leader changes.
    pub finished_moves: usize,
    /// The bytes of the finished moves.
    pub finished_bytes: u64,
    /// The number of moves that were cancelled or vanished.
    pub failed_moves: usize,
    /// The bytes that those moves had copied. They count against the budget.
    pub wasted_bytes: u64,
    /// The number of moves of the latest plan that have not started.
    pub pending_moves: usize,
    /// The bytes of those moves.
    pub pending_bytes: u64,
    /// The moves in flight, by partition.
    pub(super) flights: BTreeMap<String, Flight>,
    /// The partitions that moved or failed to move recently.
    pub(super) rests: BTreeMap<String, Rest>,
    /// When the latest batch started.
    pub(super) batch_ms: i64,
    /// The number of moves in flight at that time.
    pub(super) batch_size: usize,
    /// Since when the job has been waiting with nothing in flight.
    pub(super) waiting_since_ms: Option<i64>,
    /// The score that the job's first plan would have reached, in hundredths.
    pub(super) promised_score: Option<u32>,
}

/// A move in flight.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(super) struct Flight {
    /// The replicas before the move.
    pub(super) from: Vec<i32>,
    pub(super) to: Vec<i32>,
    /// Set if the move recreates a replica on its broker.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) recreation: Option<Recreation>,
    /// The brokers and target paths of the replicas that move within their broker.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) relocated: Vec<(i32, String)>,
    /// Whether only the leader or the order changes.
    pub(super) is_leader_only: bool,
    /// Whether the preferred leader should be elected at the end.
    pub(super) elects: bool,
    /// The partition's load when the move started, as [`pack`] returns it.
    pub(super) load: [u64; 4],
    pub(super) bytes: u64,
    pub(super) copied: u64,
    /// When `copied` last changed.
    pub(super) copied_ms: i64,
    /// The smallest backlog so far.
    pub(super) backlog: u64,
    /// When `backlog` last fell.
    pub(super) backlog_ms: i64,
    /// Since when the cluster has not shown the move as in progress.
    pub(super) unseen_ms: Option<i64>,
    /// Since when the move has been waiting for its election.
    pub(super) electing_ms: Option<i64>,
    /// Since when the move is being cancelled.
    pub(super) cancelled_ms: Option<i64>,
    /// Why: this target is gone, or else the move is stuck, or else the job is stopping.
    pub(super) gone: Option<i32>,
    pub(super) is_stuck: bool,
}

/// The state of a move that drops a replica and adds it again.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(super) struct Recreation {
    /// The brokers and paths of the new replicas.
    pub(super) directories: Vec<(i32, String)>,
    /// The time at which the drop was first observed, plus the long pauses between steps since then.
    pub(super) dropped_ms: Option<i64>,
}

/// A pause for one partition.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(super) struct Rest {
    /// The end of the pause for optional moves.
    pub(super) until_ms: i64,
    /// The end of the pause for all moves.
    pub(super) retry_ms: i64,
    /// The end of the pause for changes of the preferred leader.
    pub(super) leader_ms: i64,
    /// The number of moves that failed in this job.
    pub(super) failures: u32,
    /// The partition's load before its last move, and when that move ended.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) load: Option<([u64; 4], i64)>,
}

impl Progress {
    /// Returns the state for a following job. It keeps the rests, so that automatic jobs do not move a partition back
    /// and forth, and any moves in flight, which the new job then watches.
    pub fn next_job(&self) -> Progress {
        let rests = self.rests.iter().map(|(name, rest)| (name.clone(), Rest { failures: 0, ..*rest }));
        Progress { rests: rests.collect(), flights: self.flights.clone(), ..Progress::default() }
    }

    /// Iterates over the partitions of the job's moves in flight.
    pub fn moving(&self) -> impl Iterator<Item = TopicPartition> {
        self.flights.keys().filter_map(|name| TopicPartition::from_folder(name))
    }

    /// Returns the number of the job's moves in flight.
    pub fn moving_count(&self) -> usize {
        self.flights.len()
    }

    /// Returns the bytes copied so far by finished moves and by those in flight.
    pub fn copied_bytes(&self) -> u64 {
        self.finished_bytes + self.flights.values().map(|flight| flight.copied.min(flight.bytes)).sum::<u64>()
    }

    /// Returns the bytes of all finished, running and pending moves. It changes as the job plans again.
    pub fn total_bytes(&self) -> u64 {
        self.spent_bytes() - self.wasted_bytes + self.pending_bytes
    }

    /// Returns the bytes that count against the budget.
    pub fn spent_bytes(&self) -> u64 {
        self.finished_bytes + self.wasted_bytes + self.flights.values().map(|flight| flight.bytes).sum::<u64>()
    }

    /// Returns the world with the load that moved partitions would show if their history had moved with them.
    ///
    /// Without the history, a new replica or leader reports nothing at first, and then whatever its first seconds held.
    /// Load would seem to vanish or to multiply with each move, and the job would chase it. So the former load stands
    /// in for the time before the move, and fades as that time does from the brokers' averages.
    pub(super) fn restore_loads<'a>(&self, world: &'a World, now_ms: i64) -> Cow<'a, World> {
        let resting = self.rests.iter().filter_map(|(name, rest)| Some((name, rest.load?)));
        let all = resting.chain(self.flights.iter().map(|(name, flight)| (name, (flight.load, now_ms))));
        let named = all.filter_map(|(name, load)| Some((TopicPartition::from_folder(name)?, load)));
        let loads: BTreeMap<_, _> = named.filter(|(_, (load, _))| *load != [0; 4]).collect();
        if loads.is_empty() {
            return Cow::Borrowed(world);
        }
        let mut world = world.clone();
        for partition in &mut world.partitions {
            let Some((before, moved_ms)) = loads.get(&partition.name) else { continue };
            let [short, long] = LOAD_WINDOWS_MS.map(|window| (-((now_ms - moved_ms).max(0) as f64) / window).exp());
            let (kept, now) = (f64::midpoint(short, long), pack(partition.load));
            let [bytes_in, bytes_out, leader_cpu_micros, follower_cpu_micros] =
                std::array::from_fn(|index| (kept * before[index] as f64 + (1.0 - kept) * now[index] as f64) as u64);
            partition.load = Load { bytes_in, bytes_out, leader_cpu_micros, follower_cpu_micros };
        }
        Cow::Owned(world)
    }

    /// Returns the partitions whose preferred leader may not change now.
    pub(super) fn fixed_leaders(&self, now_ms: i64) -> BTreeSet<TopicPartition> {
        let fixed = self.rests.iter().filter(|(_, rest)| now_ms < rest.leader_ms);
        fixed.filter_map(|(name, _)| TopicPartition::from_folder(name)).collect()
    }

    /// Drops the rests that have ended, and the oldest ones beyond the bound. Failures are kept longest.
    pub(super) fn trim_rests(&mut self, now_ms: i64) {
        self.rests.retain(|_, rest| {
            rest.load = rest.load.filter(|(_, moved_ms)| now_ms - moved_ms < SETTLING_MS);
            now_ms < rest.until_ms.max(rest.leader_ms) || 0 < rest.failures || rest.load.is_some()
        });
        let mut bytes: usize = self.rests.keys().map(|name| name.len() + REST_BYTES).sum();
        if STORED_BYTES_MAX < bytes {
            // A rest begins with the end of a move, which is also when `retry_ms` ends, unless the move failed.
            let mut order: Vec<_> = self.rests.iter().map(|(name, r)| (r.failures, r.retry_ms, name.clone())).collect();
            order.sort_unstable_by(|a, b| b.cmp(a));
            while let Some((_, _, name)) = order.pop().filter(|_| STORED_BYTES_MAX < bytes) {
                bytes -= name.len() + REST_BYTES;
                self.rests.remove(&name);
            }
        }
    }
}

/// Returns a load in the compact form in which it is stored.
pub(super) fn pack(load: Load) -> [u64; 4] {
    [load.bytes_in, load.bytes_out, load.leader_cpu_micros, load.follower_cpu_micros]
}
