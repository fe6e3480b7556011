//! Runs one connector or task of `ottla-mirror` on the task threads, and writes its task settings or offsets.

use std::sync::Arc;
use std::time::Duration;

use anyhow::Result;
use ottla_client::backoff::Backoff;
use ottla_coordination::offsets::write_offset;
use ottla_coordination::{Config, Job};
use ottla_mirror::{Commit, Report, Task};
use ottla_mirroring::{Kind, SettingError};
use parking_lot::Mutex;
use serde_json::Value;
use tokio::sync::{mpsc, watch};
use tokio::task::JoinSet;
use tokio::time::Instant;

use crate::worker::Worker;

/// The longest trace. It goes into a record, and from there into the status of a resource.
const TRACE_CHARACTERS_MAX: usize = 4000;

/// What the supervisor wants of a job. An order is never taken back.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Order {
    Run,
    /// Store the offsets and end, within `task.shutdown.graceful.timeout.ms`.
    Stop,
    /// End now, because another worker may be about to take over.
    Abort,
}

/// What a running job reports.
#[derive(Clone, Debug, Default)]
pub(crate) struct Activity {
    pub(crate) report: Report,
    pub(crate) storage: Arc<Mutex<Storage>>,
}

/// A job's use of the internal topics.
#[derive(Clone, Debug, Default)]
pub(crate) struct Storage {
    /// The number of successful offset commits.
    pub(crate) commits: u64,
    /// The time that they took together.
    pub(crate) commit_time: Duration,
    /// Why the last read or write failed.
    problem: Option<String>,
}

/// The code of `ottla-mirror` for one job. Dropping it aborts that code.
type Running = JoinSet<Result<(), SettingError>>;

impl Activity {
    /// Returns what keeps the job from doing its work.
    pub(crate) fn problem(&self) -> Option<String> {
        let problem = self.storage.lock().problem.clone().or_else(|| self.report.problem().borrow().clone());
        problem.map(|trace| shortened(&trace))
    }

    /// Repeats an access to an internal topic until it succeeds. Meanwhile the job has a problem.
    async fn persist<Attempt: Future<Output = Result<()>>>(&self, worker: &Worker, attempt: impl Fn() -> Attempt) {
        let mut backoff = Backoff::new();
        while let Err(error) = attempt().await {
            let problem = format!("{error:#}; check the brokers and the permissions of the worker's user");
            let problem = worker.properties.concealment.apply(&problem);
            tracing::warn!("{problem}");
            self.storage.lock().problem = Some(problem);
            backoff.wait().await;
        }
        self.storage.lock().problem = None;
    }
}

/// Runs a job with this version of its settings, until it is told to end. Returns the trace if it fails.
pub(crate) async fn run(
    worker: Arc<Worker>,
    job: Job,
    (version, config): (i64, Config),
    activity: Activity,
    orders: watch::Receiver<Order>,
) -> Result<(), String> {
    let mut running = Running::new();
    let work = Box::pin(async {
        let class = config.get("connector.class").map_or("", String::as_str);
        let kind = Kind::of_class(class).ok_or_else(|| unknown_class(class))?;
        let resolved = worker.properties.resolve(&config).await.map_err(|errors| errors.to_string())?;
        let concealment = worker.properties.concealment_of(&config, &resolved);
        activity.report.conceal(concealment.clone());
        let result = match job.task {
            None => run_connector(&worker, (&job, version), (kind, &config, resolved), &activity, &mut running).await,
            Some(_) => run_task(&worker, &job, (kind, resolved), (&activity, &orders), &mut running).await,
        };
        result.map_err(|trace| concealment.apply(&trace))
    });
    let grace = if job.task.is_some() { worker.properties.settings.stop_timeout } else { Duration::ZERO };
    let overdue = async {
        wait_for(&orders, Order::Stop).await;
        let _ = tokio::time::timeout(grace, wait_for(&orders, Order::Abort)).await;
    };
    let result = tokio::select! {
        biased;
        () = overdue => match job.task {
            Some(_) => Err("the task was aborted before it had stored its last offsets".to_owned()),
            None => Ok(()),
        },
        result = work => result,
    };
    // The job has ended only when its code no longer runs on the other thread.
    running.shutdown().await;
    result.map_err(|trace| shortened(&trace))
}

/// Returns the message for a class that only Apache's worker could load.
pub(crate) fn unknown_class(class: &str) -> String {
    let classes = Kind::ALL.map(Kind::class).join(", ");
    format!(
        "connector.class: the native worker runs only {classes} (got {class:?}); run other connectors on Apache's worker"
    )
}

async fn run_connector(
    worker: &Worker,
    (job, version): (&Job, i64),
    (kind, unresolved, resolved): (Kind, &Config, Config),
    activity: &Activity,
    running: &mut Running,
) -> Result<(), String> {
    let (publish, mut published) = watch::channel(None);
    let (properties, report) = (worker.properties.all.clone(), activity.report.clone());
    let connector = async move { ottla_mirror::run_connector(kind, &resolved, &properties, publish, report).await };
    running.spawn_on(connector, &worker.task_runtime);
    let writing = async {
        while published.changed().await.is_ok() {
            let latest = &published;
            let write = || async move {
                let _leading = worker.lead().await?;
                let Some(overlays) = latest.borrow().clone() else { return Ok(()) };
                // Placeholders stay unresolved, so that no secret reaches the topic.
                let complete = |overlay: Config| unresolved.clone().into_iter().chain(overlay).collect();
                let tasks: Vec<Config> = Vec::into_iter(overlays).map(complete).collect();
                let entries = worker.configs.state.borrow().plan_tasks(&job.connector, version, &tasks);
                worker.configs.apply(entries).await
            };
            activity.persist(worker, write).await;
        }
        std::future::pending().await
    };
    tokio::select! {
        result = outcome(running) => result,
        never = writing => never,
    }
}

async fn run_task(
    worker: &Worker,
    job: &Job,
    (kind, config): (Kind, Config),
    (activity, orders): (&Activity, &watch::Receiver<Order>),
    running: &mut Running,
) -> Result<(), String> {
    tokio::select! {
        () = activity.persist(worker, || worker.offsets.read_to_end()) => {}
        () = wait_for(orders, Order::Stop) => return Ok(()),
    }
    let as_json = |(partition, offset)| (Value::Object(partition), Value::Object(offset));
    let offsets = worker.offsets.state.borrow().of(&job.connector).map(as_json).collect();
    let (commits, mut requests) = mpsc::channel(1);
    let (ask_to_stop, stop) = watch::channel(false);
    let (properties, report) = (worker.properties.all.clone(), activity.report.clone());
    let task = Task { kind, config, worker: properties, offsets, commits, stop, report };
    running.spawn_on(ottla_mirror::run_task(task), &worker.task_runtime);
    let stopping = async {
        wait_for(orders, Order::Stop).await;
        ask_to_stop.send_replace(true);
        std::future::pending().await
    };
    let committing = async {
        while let Some(commit) = requests.recv().await {
            store(worker, job, commit, activity).await;
        }
        std::future::pending().await
    };
    tokio::select! {
        result = outcome(running) => result,
        never = stopping => never,
        never = committing => never,
    }
}

async fn store(worker: &Worker, job: &Job, commit: Commit, activity: &Activity) {
    let entries = commit.offsets.iter().filter_map(|(partition, offset)| {
        Some(write_offset(&job.connector, partition.as_object()?, offset.as_object()))
    });
    let started = Instant::now();
    let written = worker.offsets.write(entries.collect()).await.map_err(|error| format!("{error:#}"));
    if written.is_ok() {
        let mut storage = activity.storage.lock();
        storage.commits += 1;
        storage.commit_time += started.elapsed();
    }
    // The task may have stopped waiting.
    let _ = commit.done.send(written);
}

async fn outcome(running: &mut Running) -> Result<(), String> {
    match running.join_next().await.expect("the job has been spawned") {
        Ok(result) => result.map_err(|error| error.to_string()),
        // The message of a panic could quote anything.
        Err(_) => {
            Err("internal error; restart the connector, and report this as a bug with the worker's log".to_owned())
        }
    }
}

async fn wait_for(orders: &watch::Receiver<Order>, least: Order) {
    // If the supervisor is gone, the job must end as well.
    let _ = orders.clone().wait_for(|order| least <= *order).await;
}

fn shortened(trace: &str) -> String {
    trace.chars().take(TRACE_CHARACTERS_MAX).collect()
}
