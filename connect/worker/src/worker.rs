//! The state that the parts of a running worker share: its topics, its place in the group, and its jobs.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Result, ensure};
use ottla_coordination::Job;
use ottla_coordination::assignment::{Assignment, Claims};
use ottla_coordination::configs::Configs;
use ottla_coordination::lease::Lease;
use ottla_coordination::offsets::Offsets;
use ottla_coordination::statuses::{Reports, Statuses};
use tokio::runtime::Handle;
use tokio::sync::{Mutex, MutexGuard, mpsc, oneshot, watch};
use tokio::time::Instant;

use crate::internal_topic::Log;
use crate::job::Activity;
use crate::properties::WorkerProperties;
use crate::startup::Topics;

/// The number of restart requests that can queue for the supervisor. Further requests wait for a place.
const RESTARTS_MAX: usize = 16;

/// A job to restart, with a channel that is closed when its new run has started.
pub(crate) type RestartRequest = (Job, oneshot::Sender<()>);

/// A running worker.
#[derive(Debug)]
pub(crate) struct Worker {
    /// The advertised `host:port`.
    pub(crate) id: String,
    pub(crate) cluster_id: String,
    pub(crate) properties: WorkerProperties,
    pub(crate) configs: Log<Configs>,
    pub(crate) statuses: Log<Statuses>,
    pub(crate) offsets: Log<Offsets>,
    /// Written by `membership`.
    pub(crate) group: watch::Sender<Group>,
    /// Written by `supervisor`.
    pub(crate) local: watch::Sender<Local>,
    pub(crate) restarts: mpsc::Sender<RestartRequest>,
    /// The threads of connectors and tasks.
    pub(crate) task_runtime: Handle,
    /// The origin of the times in a lease.
    pub(crate) started: Instant,
    /// Held from reading the config topic until writing what depends on it.
    leading: Mutex<()>,
}

/// What this worker knows about its group.
#[derive(Debug, Default)]
pub(crate) struct Group {
    /// `None` before the first rebalance, and after the group has removed this worker.
    pub(crate) seat: Option<Seat>,
    /// The last generation in which this worker was a member.
    pub(crate) generation: i32,
    pub(crate) is_rebalancing: bool,
    pub(crate) completed_rebalances: u64,
    /// Why the last request to the coordinator failed.
    pub(crate) trouble: Option<String>,
}

/// This worker's place in the group.
#[derive(Debug)]
pub(crate) struct Seat {
    pub(crate) member_id: String,
    pub(crate) assignment: Assignment,
    pub(crate) lease: Lease,
}

/// The jobs of this worker.
#[derive(Debug, Default)]
pub(crate) struct Local {
    pub(crate) reports: Reports,
    pub(crate) running: Claims,
    pub(crate) activities: BTreeMap<Job, Activity>,
}

impl Group {
    /// Returns the seat while its lease lasts.
    pub(crate) fn seat_at(&self, now: Duration) -> Option<&Seat> {
        self.seat.as_ref().filter(|seat| now < seat.lease.stop_at())
    }
}

impl Worker {
    /// Returns the worker, and the restart requests for its supervisor.
    pub(crate) fn new(
        id: String,
        properties: WorkerProperties,
        topics: Topics,
        task_runtime: Handle,
    ) -> (Arc<Worker>, mpsc::Receiver<RestartRequest>) {
        let Topics { cluster_id, configs, statuses, offsets } = topics;
        let (restarts, requests) = mpsc::channel(RESTARTS_MAX);
        let worker = Worker {
            id,
            cluster_id,
            properties,
            configs,
            statuses,
            offsets,
            group: watch::Sender::default(),
            local: watch::Sender::default(),
            restarts,
            task_runtime,
            started: Instant::now(),
            leading: Mutex::new(()),
        };
        (Arc::new(worker), requests)
    }

    /// Returns the time on the clock of leases.
    pub(crate) fn now(&self) -> Duration {
        self.started.elapsed()
    }

    /// Returns whether this worker leads its group and still holds its lease.
    pub(crate) fn is_leader(&self) -> bool {
        self.group.borrow().seat_at(self.now()).is_some_and(|seat| seat.assignment.leader == seat.member_id)
    }

    /// Makes the caller the only writer of connectors and tasks, with an up-to-date view of the config topic.
    pub(crate) async fn lead(&self) -> Result<MutexGuard<'_, ()>> {
        let guard = self.leading.lock().await;
        self.configs.read_to_end().await?;
        ensure!(self.is_leader(), NotLeader);
        Ok(guard)
    }
}

/// The error of a worker that lost the leadership before it could write.
#[derive(Debug)]
pub(crate) struct NotLeader;

impl std::fmt::Display for NotLeader {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Cannot complete request because of a conflicting operation (e.g. worker rebalance)")
    }
}

impl std::error::Error for NotLeader {}
