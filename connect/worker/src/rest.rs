//! Kafka Connect's REST API, with the paths, status codes and bodies of Apache's worker.
//!
//! Reads are answered from this worker's copy of the internal topics. A change that needs a single writer is forwarded to
//! the leader, and the restart of a task to its owner. The calls that Apache's workers make to each other do not exist
//! here, because connectors run on the leader.

mod call;
mod connectors;
mod forward;
mod lifecycle;
mod offsets;
mod plugins;

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use anyhow::Result;
use ottla_coordination::Job;
use ottla_coordination::configs::{TargetState, write_log_level};
use ottla_coordination::settings::WorkerSettings;
use ottla_http::{Limits, Request, Response, Server, StatusCode, Stop};
use ottla_mirroring::worker::MANAGED;
use parking_lot::Mutex;
use serde_json::json;
use tokio::sync::Semaphore;
use tokio::task::JoinSet;

use crate::logging::{Levels, parse_level};
use crate::worker::Worker;
use call::{Answer, Call, Refusal, empty, json_response, ok};

/// The time limit for a request, as in Apache's worker.
const REQUEST_TIME_MAX: Duration = Duration::from_secs(90);
/// The number of changes in progress. Further ones wait; reads never do.
const CHANGES_MAX: usize = 16;
/// Only the operator, probes and people call a worker.
const CONNECTIONS_MAX: usize = 256;
/// Settings that are larger do not fit into a record, with the brokers' default limit.
const BODY_BYTES_MAX: usize = 1024 * 1024;

/// The state behind the API. It exists before the worker does, so that `/health` can tell what the worker waits for.
#[derive(Debug)]
pub(crate) struct Api {
    pub(crate) levels: Levels,
    worker: OnceLock<Arc<Worker>>,
    waiting_for: Mutex<String>,
    changes: Arc<Semaphore>,
}

impl Api {
    /// Creates the API of a worker that is starting.
    pub(crate) fn new(levels: Levels) -> Api {
        let waiting_for = Mutex::new("connecting to the brokers".to_owned());
        Api { levels, worker: OnceLock::new(), waiting_for, changes: Arc::new(Semaphore::new(CHANGES_MAX)) }
    }

    /// Records why the worker has not started yet.
    pub(crate) fn wait_for(&self, cause: String) {
        *self.waiting_for.lock() = cause;
    }

    /// Starts to serve the worker's resources.
    pub(crate) fn attach(&self, worker: &Arc<Worker>) {
        self.worker.get_or_init(|| Arc::clone(worker));
    }

    /// Returns the worker, once it has read the internal topics.
    pub(crate) fn worker(&self) -> Option<&Worker> {
        self.worker.get().map(Arc::as_ref)
    }
}

/// Opens the listeners. Returns the advertised `host:port`, which is the worker's id.
pub(crate) fn listen(api: &Arc<Api>, settings: &WorkerSettings, background: &mut JoinSet<()>) -> Result<String> {
    let mut port = settings.advertised_port;
    for listener in &settings.listeners {
        let socket = ottla_http::bind(listener.host.as_deref(), listener.port)?;
        port.get_or_insert(socket.local_addr()?.port());
        let api = Arc::clone(api);
        background.spawn(server().serve(socket, Stop::default(), move |request| respond(Arc::clone(&api), request)));
    }
    let listening = settings.listeners[0].host.clone().filter(|host| !["0.0.0.0", "[::]"].contains(&host.as_str()));
    // Workers on several machines must not share an id.
    let host = settings.advertised_host.clone().or(listening.filter(|_| !settings.has_default_listener));
    let host = host.unwrap_or_else(|| rustix::system::uname().nodename().to_string_lossy().into_owned());
    let port = port.expect("there is a listener");
    Ok(if host.parse::<std::net::Ipv6Addr>().is_ok() { format!("[{host}]:{port}") } else { format!("{host}:{port}") })
}

/// Returns the settings of a listener.
pub(crate) fn server() -> Server {
    let limits = Limits {
        connections_max: CONNECTIONS_MAX,
        body_bytes_max: BODY_BYTES_MAX,
        buffered_bytes_max: Limits::default().buffered_bytes_max.min(CHANGES_MAX * BODY_BYTES_MAX),
        ..Limits::default()
    };
    Server { limits, ..Server::default() }
}

async fn respond(api: Arc<Api>, request: Request) -> Response {
    let timed_out = || Refusal::new(StatusCode::INTERNAL_SERVER_ERROR, "Request timed out");
    let is_change = !request.method.is_safe();
    let (changes, worker) = (Arc::clone(&api.changes), api.worker.get().cloned());
    let handling = async move {
        let routing = Box::pin(async { route(&api, &Call::new(request)?).await });
        tokio::time::timeout(REQUEST_TIME_MAX, routing).await.unwrap_or_else(|_| Err(timed_out()))
    };
    let answer = if !is_change {
        handling.await
    } else if let Ok(Ok(permit)) = tokio::time::timeout(REQUEST_TIME_MAX, changes.acquire_owned()).await {
        // A change continues if its client disconnects, so that the next change sees its outcome.
        let change = tokio::spawn(async move { (handling.await, permit).0 });
        change.await.unwrap_or_else(|panic| Err(anyhow::Error::from(panic).into()))
    } else {
        Err(timed_out())
    };
    answer.unwrap_or_else(|refusal| refusal.into_response(worker.as_ref().map(|one| &one.properties.concealment)))
}

async fn route(api: &Api, call: &Call) -> Answer {
    let path: Vec<&str> = call.path.iter().map(String::as_str).collect();
    let method = if call.method == "HEAD" { "GET" } else { call.method.as_str() };
    match (method, &path[..]) {
        ("GET", ["health"]) => Ok(health(api)),
        ("GET", ["admin", "loggers"]) => ok(&api.levels.describe()),
        ("GET", ["admin", "loggers", name]) => match api.levels.describe().get(name) {
            Some(logger) => ok(logger),
            None => Err(Refusal::not_found(format!("Logger {name} not found."))),
        },
        ("PUT", ["admin", "loggers", name]) => set_log_level(api, name, call).await,
        ("GET", ["connector-plugins"]) => plugins::list(call),
        ("GET", ["connector-plugins", name, "config"]) => plugins::definitions(name),
        ("PUT", ["connector-plugins", name, "config", "validate"]) => {
            plugins::validate(started(api)?, name, call).await
        }
        ("GET", []) => {
            let Worker { cluster_id, properties, .. } = started(api)?;
            let mut about = json!({ "version": crate::VERSION, "commit": "ottla", "kafka_cluster_id": cluster_id });
            if properties.is_managed() {
                about[MANAGED] = true.into();
            }
            ok(&about)
        }
        (_, ["connectors", rest @ ..]) => route_connectors(started(api)?, method, rest, call).await,
        (_, [] | ["health" | "connector-plugins"] | ["admin", "loggers"] | ["admin", "loggers", _])
        | (_, ["connector-plugins", _, "config"] | ["connector-plugins", _, "config", "validate"]) => {
            Err(Refusal::plain(StatusCode::METHOD_NOT_ALLOWED))
        }
        _ => Err(Refusal::plain(StatusCode::NOT_FOUND)),
    }
}

async fn route_connectors(worker: &Worker, method: &str, path: &[&str], call: &Call) -> Answer {
    let task = |name: &str, task: &str| {
        task.parse().map(|task| Job::task(name, task)).map_err(|_| Refusal::plain(StatusCode::NOT_FOUND))
    };
    let owned = match (method, path) {
        ("POST", [name, "tasks", number, "restart"]) => Some(task(name, number)?),
        ("POST", [] | [_, "restart"])
        | ("DELETE", [_] | [_, "offsets"])
        | ("PUT", [_, "config" | "stop"])
        | ("PATCH", [_, "config" | "offsets"]) => Some(Job::connector(path.first().unwrap_or(&""))),
        _ => None,
    };
    if let Some(job) = owned
        && let Some(response) = forward::unless_owned(worker, &job, call).await?
    {
        return Ok(response);
    }
    match (method, path) {
        ("GET", []) => connectors::list(worker, call),
        ("POST", []) => connectors::create(worker, call).await,
        ("GET", [name]) => ok(&connectors::info(worker, name)?),
        ("DELETE", [name]) => connectors::delete(worker, name).await,
        ("GET", [name, "config"]) => ok(&connectors::info(worker, name)?["config"]),
        ("PUT", [name, "config"]) => connectors::put(worker, name, call).await,
        ("PATCH", [name, "config"]) => connectors::patch(worker, name, call).await,
        ("GET", [name, "tasks"]) => connectors::tasks(worker, name),
        ("GET", [name, "status"]) => ok(&lifecycle::status(worker, name, None)?),
        ("GET", [name, "tasks", number, "status"]) => lifecycle::task_status(worker, &task(name, number)?),
        ("PUT", [name, "pause"]) => lifecycle::set_target_state(worker, name, TargetState::Paused).await,
        ("PUT", [name, "resume"]) => lifecycle::set_target_state(worker, name, TargetState::Started).await,
        ("PUT", [name, "stop"]) => lifecycle::stop(worker, name).await,
        ("POST", [name, "restart"]) => lifecycle::restart_connector(worker, name, call).await,
        ("POST", [name, "tasks", number, "restart"]) => lifecycle::restart(worker, task(name, number)?).await,
        ("GET", [name, "topics"]) => lifecycle::topics(worker, name),
        ("PUT", [name, "topics", "reset"]) => lifecycle::reset_topics(worker, name).await,
        ("GET", [name, "offsets"]) => offsets::list(worker, name).await,
        ("PATCH", [name, "offsets"]) => offsets::alter(worker, name, call).await,
        ("DELETE", [name, "offsets"]) => offsets::reset(worker, name).await,
        (_, [] | [_] | [_, "topics", "reset"] | [_, "tasks", _, "status" | "restart"])
        | (_, [_, "config" | "tasks" | "status" | "pause" | "resume" | "stop" | "restart" | "topics" | "offsets"]) => {
            Err(Refusal::plain(StatusCode::METHOD_NOT_ALLOWED))
        }
        _ => Err(Refusal::plain(StatusCode::NOT_FOUND)),
    }
}

fn started(api: &Api) -> Result<&Worker, Refusal> {
    let starting = || format!("Worker is still starting up. {}", api.waiting_for.lock());
    api.worker().ok_or_else(|| Refusal::new(StatusCode::SERVICE_UNAVAILABLE, starting()))
}

/// A worker is healthy while it is a member of its group and may run tasks.
fn health(api: &Api) -> Response {
    let starting =
        |cause: &str| (StatusCode::SERVICE_UNAVAILABLE, "starting", format!("Worker is still starting up. {cause}"));
    let (code, status, message) = match api.worker() {
        None => starting(&api.waiting_for.lock()),
        Some(worker) => {
            let group = worker.group.borrow();
            let cause = group.trouble.as_deref().unwrap_or("waiting for the group's coordinator");
            if group.seat_at(worker.now()).is_some() {
                (StatusCode::OK, "healthy", "Worker has completed startup and is ready to handle requests.".to_owned())
            } else if group.completed_rebalances == 0 {
                starting(cause)
            } else {
                (StatusCode::INTERNAL_SERVER_ERROR, "unhealthy", format!("Worker has stopped its tasks. {cause}"))
            }
        }
    };
    json_response(code, &json!({ "status": status, "message": message }))
}

async fn set_log_level(api: &Api, logger: &str, call: &Call) -> Answer {
    let body = call.json()?;
    let missing = || Refusal::bad_request("Desired 'level' parameter was not specified in request.");
    let level = body["level"].as_str().ok_or_else(missing)?;
    let (level, _) = parse_level(level).ok_or_else(|| Refusal::not_found(format!("invalid log level '{level}'.")))?;
    if call.values("scope").any(|scope| scope.eq_ignore_ascii_case("cluster")) {
        started(api)?.configs.apply(vec![write_log_level(logger, level)]).await?;
        return empty(StatusCode::NO_CONTENT);
    }
    ok(&json!(api.levels.set(logger, level)))
}
