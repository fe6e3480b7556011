//! The states of connectors and tasks, and the requests that change them: pause, resume, stop and restart. Also the
//! topics that a connector has written.

use anyhow::Context;
use ottla_coordination::Job;
use ottla_coordination::configs::{Restart, TargetState, write_restart, write_target_state, write_tasks};
use ottla_coordination::statuses::{State, Status};
use ottla_http::StatusCode;
use ottla_mirroring::worker::ORIGIN;
use serde_json::{Value, json};
use tokio::sync::oneshot;

use super::call::{Answer, Call, Refusal, empty, json_response, ok};
use super::plugins;
use crate::worker::Worker;

/// Returns the status of a connector and its tasks. The jobs to which `restart` applies are shown as restarting.
pub(super) fn status(worker: &Worker, name: &str, restart: Option<Restart>) -> Result<Value, Refusal> {
    let (configs, statuses) = (worker.configs.state.borrow(), worker.statuses.state.borrow());
    let describe = |job: Job| {
        let mut status = statuses.jobs.get(&job)?.clone();
        if restart.is_some_and(|restart| restart.applies_to(&job, status.state == State::Failed)) {
            status.state = State::Restarting;
        }
        Some(describe(&job, &status))
    };
    let found = configs.connectors.get(name).zip(describe(Job::connector(name)));
    let (connector, state) =
        found.ok_or_else(|| Refusal::not_found(format!("No status found for connector {name}")))?;
    let tasks: Vec<Value> =
        (0..connector.tasks.len() as u32).filter_map(|task| describe(Job::task(name, task))).collect();
    Ok(json!({ "name": name, "connector": state, "tasks": tasks, "type": plugins::type_of(&connector.config) }))
}

/// `GET /connectors/{name}/tasks/{number}/status`.
pub(super) fn task_status(worker: &Worker, task: &Job) -> Answer {
    let statuses = worker.statuses.state.borrow();
    match statuses.jobs.get(task).filter(|_| worker.configs.state.borrow().job(task).is_some()) {
        Some(status) => ok(&describe(task, status)),
        None => Err(Refusal::not_found(format!("No status found for task {task}"))),
    }
}

/// `PUT /connectors/{name}/pause` and `resume`.
pub(super) async fn set_target_state(worker: &Worker, name: &str, state: TargetState) -> Answer {
    worker.configs.read_to_end().await?;
    require_connector(worker, name, "Unknown connector")?;
    worker.configs.apply(vec![write_target_state(name, state)]).await?;
    empty(StatusCode::ACCEPTED)
}

/// `PUT /connectors/{name}/stop`.
pub(super) async fn stop(worker: &Worker, name: &str) -> Answer {
    let _leading = worker.lead().await?;
    require_connector(worker, name, "Unknown connector")?;
    let entries = [write_tasks(name, &[]), vec![write_target_state(name, TargetState::Stopped)]];
    worker.configs.apply(entries.concat()).await?;
    empty(StatusCode::NO_CONTENT)
}

/// `POST /connectors/{name}/restart`.
pub(super) async fn restart_connector(worker: &Worker, name: &str, call: &Call) -> Answer {
    let request =
        Restart { include_tasks: call.flag("includeTasks", false), only_failed: call.flag("onlyFailed", false) };
    if !request.include_tasks && !request.only_failed {
        return restart(worker, Job::connector(name)).await;
    }
    require_connector(worker, name, "Unknown connector:")?;
    let plan = status(worker, name, Some(request))?;
    worker.configs.apply(vec![write_restart(name, request)]).await?;
    Ok(json_response(StatusCode::ACCEPTED, &plan))
}

/// Restarts a job of this worker, and waits until its previous run has ended.
pub(super) async fn restart(worker: &Worker, job: Job) -> Answer {
    require_connector(worker, &job.connector, "Unknown connector:")?;
    if worker.configs.state.borrow().job(&job).is_none() {
        return Err(Refusal::not_found(format!("Unknown task: {job}")));
    }
    let (reply, restarted) = oneshot::channel();
    worker.restarts.send((job, reply)).await.context("the worker is shutting down")?;
    // The supervisor replies by closing the channel.
    let _ = restarted.await;
    empty(StatusCode::NO_CONTENT)
}

/// `GET /connectors/{name}/topics`.
pub(super) fn topics(worker: &Worker, name: &str) -> Answer {
    require_tracking(worker)?;
    let topics = worker.statuses.state.borrow().topics.get(name).cloned().unwrap_or_default();
    ok(&json!({ name: { "topics": topics } }))
}

/// `PUT /connectors/{name}/topics/reset`.
pub(super) async fn reset_topics(worker: &Worker, name: &str) -> Answer {
    require_tracking(worker)?;
    if !worker.properties.settings.resets_topics {
        return Err(Refusal::new(StatusCode::FORBIDDEN, "Topic tracking reset is disabled."));
    }
    let entries = worker.statuses.state.borrow().reset_topics(name);
    worker.statuses.apply(entries).await?;
    empty(StatusCode::ACCEPTED)
}

fn describe(job: &Job, status: &Status) -> Value {
    let mut state = json!({ "state": status.state, "worker_id": status.worker_id, "version": status.version });
    if let Some(task) = job.task {
        state["id"] = json!(task);
    }
    if let Some(trace) = &status.trace {
        state["trace"] = json!(trace);
    }
    if status.is_native {
        state[ORIGIN.0] = json!(ORIGIN.1);
    }
    state
}

/// Refuses an unknown connector. Apache's wording differs from path to path.
fn require_connector(worker: &Worker, name: &str, wording: &str) -> Result<(), Refusal> {
    let exists = worker.configs.state.borrow().connectors.contains_key(name);
    if exists { Ok(()) } else { Err(Refusal::not_found(format!("{wording} {name}"))) }
}

fn require_tracking(worker: &Worker) -> Result<(), Refusal> {
    let is_enabled = worker.properties.settings.tracks_topics;
    if is_enabled { Ok(()) } else { Err(Refusal::new(StatusCode::FORBIDDEN, "Topic tracking is disabled.")) }
}
