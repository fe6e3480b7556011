//! Starts and stops this worker's connectors and tasks as `ottla_coordination::jobs` decides, and enforces the lease.

use std::collections::BTreeMap;
use std::sync::Arc;

use ottla_coordination::Job;
use ottla_coordination::jobs::{Jobs, Step, Wanted, wanted};
use tokio::sync::{mpsc, oneshot, watch};
use tokio::task::JoinSet;
use tokio::time::Instant;

use crate::job::{self, Activity, Order};
use crate::logging::Levels;
use crate::worker::{Local, RestartRequest, Worker};

struct Supervisor<'a> {
    worker: &'a Arc<Worker>,
    jobs: Jobs,
    runs: BTreeMap<Job, Run>,
    /// Yields each job that has ended, with its failure.
    ended: JoinSet<(Job, Option<String>)>,
    is_shutting_down: bool,
}

/// A job that has been started and has not ended.
struct Run {
    order: watch::Sender<Order>,
    activity: Activity,
    /// The restart requests that wait for the end of this run.
    waiting: Vec<oneshot::Sender<()>>,
}

/// Supervises the jobs. Returns when `shutdown` has completed and all jobs have ended.
pub(crate) async fn run(
    worker: &Arc<Worker>,
    levels: &Levels,
    mut restarts: mpsc::Receiver<RestartRequest>,
    mut shutdown: impl Future<Output = ()> + Unpin,
) {
    let mut supervisor = Supervisor {
        worker,
        jobs: Jobs::default(),
        runs: BTreeMap::new(),
        ended: JoinSet::new(),
        is_shutting_down: false,
    };
    let (mut configs, mut group) = (worker.configs.state.clone(), worker.group.subscribe());
    // As in Apache's worker, log levels that were set before the start do not apply.
    let mut position = configs.borrow().position;
    loop {
        // Every heartbeat changes the group, so the problems of jobs are polled at that interval.
        let deadline = supervisor.reconcile();
        if supervisor.is_shutting_down && supervisor.runs.is_empty() {
            return;
        }
        tokio::select! {
            _ = group.changed() => {}
            () = tokio::time::sleep_until(deadline.unwrap_or_else(Instant::now)), if deadline.is_some() => {}
            _ = configs.changed() => {
                let configs = configs.borrow();
                let mut requests: Vec<_> = configs.loggers.iter().filter(|(_, (offset, _))| position <= *offset).collect();
                requests.sort_by_key(|(_, (offset, _))| *offset);
                requests.into_iter().for_each(|(logger, (_, level))| drop(levels.set(logger, level)));
                position = configs.position;
            }
            Some(ended) = supervisor.ended.join_next() => {
                let (job, failure) = ended.expect("supervising a job does not panic");
                match &failure {
                    Some(trace) => tracing::error!(%job, "failed: {trace}"),
                    None => tracing::info!(%job, "stopped"),
                }
                supervisor.runs.remove(&job);
                supervisor.jobs.on_ended(&job, failure);
            }
            Some((job, reply)) = restarts.recv() => {
                if let Some(run) = supervisor.runs.get_mut(&job) {
                    run.waiting.push(reply);
                }
                supervisor.jobs.restart(job);
            }
            () = &mut shutdown, if !supervisor.is_shutting_down => {
                tracing::info!("shutting down");
                supervisor.is_shutting_down = true;
            }
        }
    }
}

impl Supervisor<'_> {
    /// Starts and stops jobs, and publishes the result. Returns the next time at which the lease requires an action.
    ///
    /// It must not yield: `membership` relies on seeing every job that was started under an earlier assignment.
    fn reconcile(&mut self) -> Option<Instant> {
        let worker = self.worker;
        let (group, configs, now) = (worker.group.borrow(), worker.configs.state.borrow(), worker.now());
        let wanted = match group.seat_at(now) {
            Some(seat) if !self.is_shutting_down => wanted(&configs, &seat.assignment, &seat.member_id),
            _ => Wanted::new(),
        };
        for (job, run) in &self.runs {
            self.jobs.on_problem(job, run.activity.problem());
        }
        let steps = self.jobs.plan(&wanted, &configs);
        if !steps.is_empty() && group.seat.is_some() && group.seat_at(now).is_none() {
            tracing::warn!("the group's coordinator has not responded; stopping all tasks before they are reassigned");
        }
        for step in steps {
            match step {
                Step::Start(job) => {
                    tracing::info!(%job, "starting");
                    let (version, config) = configs.job(&job).expect("a wanted job exists");
                    let (order, orders) = watch::channel(Order::Run);
                    let activity = Activity::default();
                    let running =
                        job::run(Arc::clone(worker), job.clone(), (version, config.clone()), activity.clone(), orders);
                    self.runs.insert(job.clone(), Run { order, activity, waiting: Vec::new() });
                    self.ended.spawn(async move { (job, running.await.err()) });
                }
                Step::Stop(job) => self.runs[&job].order.send_modify(|order| *order = Order::Stop.max(*order)),
            }
        }
        let deadlines = group.seat.iter().flat_map(|seat| [seat.lease.stop_at(), seat.lease.abort_at()]);
        let deadline = deadlines.filter(|deadline| now < *deadline).min();
        if deadline.is_none() {
            self.runs.values().for_each(|run| run.order.send_modify(|order| *order = Order::Abort));
        }
        let (reports, running) = (self.jobs.reports(&wanted), self.jobs.running());
        let activities = self.runs.iter().map(|(job, run)| (job.clone(), run.activity.clone())).collect();
        worker.local.send_if_modified(|local| {
            let has_changed = local.reports != reports || local.running != running;
            *local = Local { reports, running, activities };
            has_changed
        });
        deadline.map(|deadline| worker.started + deadline)
    }
}
