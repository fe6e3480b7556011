//! The restores that this console runs. A restore outlives its request, but not its visitor's session.
//!
//! Their state is only in memory. An interrupted restore continues when it is started again, here or with `ottla`.

use std::sync::Arc;

use ottla_backup::undelete::{self, Plan};
use ottla_console_cluster::journal::Change;
use ottla_console_cluster::{Call, Exact, Operation, Problem, Reply, Time, now, sentence};
use ottla_http::StatusCode;
use parking_lot::Mutex;
use serde::Serialize;
use tokio::sync::Semaphore;
use ts_rs::TS;

use super::thread;

/// The restores that are listed for a cluster.
const JOBS_MAX: usize = 5;

/// The process runs one restore at a time, because each holds batches of several partitions in memory.
static TURN: Semaphore = Semaphore::const_new(1);

/// A restore that runs or has ended.
#[derive(Clone, Debug, Default, Serialize, TS)]
#[serde(rename_all = "camelCase")]
pub(super) struct RestoreJob {
    /// The id of the deleted topic.
    id: String,
    name: String,
    began: Time,
    copied_bytes: Exact,
    total_bytes: Exact,
    /// The sentence that reports its success.
    done: Option<String>,
    warnings: Vec<String>,
    problem: Option<Problem>,
}

/// The latest restores of a cluster, newest first. Only the first can be running.
#[derive(Default)]
pub(super) struct Jobs(Mutex<Vec<RestoreJob>>);

impl Jobs {
    pub(super) fn is_restoring(&self, id: &str) -> bool {
        self.0.lock().first().is_some_and(|job| job.id == id && job.done.is_none() && job.problem.is_none())
    }

    fn add(&self, job: RestoreJob) {
        let mut jobs = self.0.lock();
        jobs.retain(|other| other.name != job.name);
        jobs.insert(0, job);
        jobs.truncate(JOBS_MAX);
    }

    fn update(&self, change: impl FnOnce(&mut RestoreJob)) {
        change(self.0.lock().first_mut().expect("a job is added before it runs"));
    }
}

/// Lists the restores to visitors who may read the trash, since their results name groups.
pub(super) async fn list(call: &Call) -> Result<Reply, Problem> {
    let may_see = call.view().await?.cluster_operations().contains(Operation::Alter);
    let jobs = call.cluster.part::<Jobs>();
    let shown = if may_see { jobs.0.lock().clone() } else { Vec::new() };
    Ok(Reply::json(&shown))
}

/// Starts a restore in the background, and records it as `change`.
pub(super) fn start(call: &Call, plan: Plan, change: Change) -> Result<(), Problem> {
    let turn = TURN.try_acquire().map_err(|_| {
        let remedy = "Wait until it has ended, or run the command.";
        Problem::new(StatusCode::CONFLICT, "start the restore", "This console is running another restore.", remedy)
    })?;
    let jobs = call.cluster.part::<Jobs>();
    let id = plan.deleted.id.to_string();
    jobs.add(RestoreJob { id, name: plan.name.clone(), began: now().into(), ..RestoreJob::default() });
    let call = call.clone();
    tokio::spawn(async move {
        super::record(&call, change).await;
        let result = Box::pin(run(&call, plan, Arc::clone(&jobs))).await;
        call.cluster.refresh().await;
        jobs.update(|job| match result {
            Ok(outcome) => {
                job.done = Some(sentence(&outcome.summary));
                job.warnings = outcome.warnings.iter().map(|text| sentence(text)).collect();
            }
            Err(problem) => job.problem = Some(problem),
        });
        drop(turn);
    });
    Ok(())
}

async fn run(call: &Call, plan: Plan, jobs: Arc<Jobs>) -> Result<ottla_backup::Outcome, Problem> {
    let attempt = format!("restore topic {}", plan.name);
    let restoring = thread::run(call, &attempt, move |cluster| async move {
        let progress = |copied: u64, total: u64| {
            jobs.update(|job| {
                job.copied_bytes = copied.into();
                job.total_bytes = total.into();
            });
        };
        Box::pin(undelete::restore(&cluster, &plan, &progress)).await
    });
    tokio::select! {
        result = restoring => result,
        () = call.visitor.left() => {
            let remedy = "Restore it under the same name to continue. Until then, it may be closed to producers.";
            Err(Problem::new(StatusCode::CONFLICT, &attempt, "Its visitor's session has ended.", remedy))
        }
    }
}
