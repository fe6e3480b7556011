//! A Kafka Connect worker without a JVM, which hosts the three connectors of `ottla-mirror`.
//!
//! It reads the same properties, serves the same REST API and keeps the same three topics as Apache's worker, so a cluster
//! can change between the two. Its decisions are in `ottla-coordination`.
//!
//! Everything in this crate runs on one thread, so code between two `await`s sees one state. Connectors and tasks run on
//! other threads, where a busy task cannot delay a heartbeat.
//!
//! Reading order: `properties`, `startup`, `start_list`, `internal_topic`, `worker`, `membership`, `supervisor`, `job`,
//! `status`; then `rest`, `logging` and `metrics`. `java` serves the launcher of Apache's worker.

mod internal_topic;
mod java;
mod job;
mod logging;
mod membership;
mod metrics;
mod properties;
mod rest;
mod start_list;
mod startup;
mod status;
mod supervisor;
mod worker;

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result};
pub use ottla_mirroring::worker::REPLICAS_VARIABLE;
use tokio::runtime::{Builder, Handle};
use tokio::signal::unix::{SignalKind, signal};
use tokio::task::JoinSet;

pub use crate::java::{apply_start_list, find_replication_factor};
pub use crate::logging::Levels;
use crate::membership::Membership;
use crate::properties::WorkerProperties;
use crate::rest::Api;
use crate::worker::Worker;

/// The version that the worker reports for itself and its connectors.
const VERSION: &str = env!("CARGO_PKG_VERSION");
/// Tasks wait for the network most of the time, and each thread keeps freed memory of its own.
const TASK_THREADS_MAX: usize = 8;
/// The time limit for each of the last two steps of a shutdown. If the brokers are gone, waiting longer helps nobody.
const FAREWELL_MAX: Duration = Duration::from_secs(2);

/// Runs a worker with this properties file until SIGTERM or SIGINT. It starts its own logging and runtimes.
///
/// # Errors
/// If a setting is invalid or needs Java, a listener cannot be opened, or an internal topic is unsuitable. Unreachable
/// brokers are not an error: the worker waits for them.
pub fn run(file: &Path) -> Result<()> {
    let levels = Levels::start(file.with_file_name("log4j2.properties"))?;
    let properties = WorkerProperties::load(file)?;
    let threads = std::thread::available_parallelism().map_or(1, usize::from).min(TASK_THREADS_MAX);
    let tasks = Builder::new_multi_thread().worker_threads(threads).thread_name("task").enable_all().build();
    let tasks = tasks.context("start the threads for tasks")?;
    let control = Builder::new_current_thread().enable_all().build().context("start the runtime")?;
    let result = control.block_on(serve(properties, levels, tasks.handle().clone()));
    // Do not wait for a name lookup that hangs.
    control.shutdown_background();
    tasks.shutdown_background();
    result
}

async fn serve(properties: WorkerProperties, levels: Levels, task_runtime: Handle) -> Result<()> {
    let mut terminate = signal(SignalKind::terminate()).context("listen for SIGTERM")?;
    let mut interrupt = signal(SignalKind::interrupt()).context("listen for SIGINT")?;
    let mut signalled = std::pin::pin!(async {
        tokio::select! {
            _ = terminate.recv() => {}
            _ = interrupt.recv() => {}
        }
    });
    let api = Arc::new(Api::new(levels));
    let mut background = JoinSet::new();
    let id = rest::listen(&api, &properties.settings, &mut background)?;
    metrics::listen(&api, &properties, &mut background)?;
    background.spawn(api.levels.clone().follow_file());
    tracing::info!(worker = id, group = properties.settings.group_id, version = VERSION, "starting a native worker");

    let topics = tokio::select! {
        topics = Box::pin(startup::open(&properties, &api)) => topics?,
        () = &mut signalled => return Ok(()),
    };
    let (worker, restarts) = Worker::new(id, properties, topics, task_runtime);
    api.attach(&worker);
    background.spawn(status::keep_current(Arc::clone(&worker)));
    let mut membership = Membership::new(&worker);
    // Heartbeats continue until all jobs have ended, so that their successors start from the final offsets.
    tokio::select! {
        () = Box::pin(membership.run()) => {}
        () = supervisor::run(&worker, &api.levels, restarts, signalled) => {}
    }
    if !matches!(tokio::time::timeout(FAREWELL_MAX, status::write(&worker)).await, Ok(Ok(_))) {
        tracing::warn!("cannot mark this worker's connectors and tasks as unassigned");
    }
    if !matches!(tokio::time::timeout(FAREWELL_MAX, membership.leave()).await, Ok(Ok(()))) {
        tracing::warn!("cannot leave the group; the tasks move when this worker's session has expired");
    }
    tracing::info!("the worker has stopped");
    Ok(())
}
