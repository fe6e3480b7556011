//! Serves health, readiness and Prometheus metrics over HTTP: three read-only paths.
//!
//! A dedicated thread with its own runtime serves them, from before the first log is opened until the last is closed. A
//! long recovery, a stalled disk or busy workers must not look like a dead process, which Kubernetes would restart.
//! That thread never blocks: because the node holds its locks during writes, it is queried on other threads with a
//! timeout, after which probes get the last known state.

use std::sync::Arc;
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use hyper::header::{ALLOW, HeaderValue};
use hyper::{Method, StatusCode, Uri};
use ottla_probes::{Failure, OneAtATime, Response, Server, line};
use parking_lot::Mutex;
use tokio::net::TcpListener;
use tokio::sync::oneshot;

/// There are few scrapers, and each connection takes a file descriptor from the node's reserve.
pub(crate) const SERVER: Server = Server { connections_max: 16, idle_time_max: Duration::from_secs(10), log };
/// How long a probe waits for the node; Kubernetes waits a second by default.
const PROBE_WAIT_MAX: Duration = Duration::from_millis(300);
/// A node that has not responded for this long is reported as not ready. It stays alive, because a restart would not
/// fix its disk.
const SILENCE_MAX: Duration = Duration::from_secs(10);
/// How long a scrape waits for the node; Prometheus waits ten seconds by default.
const METRICS_MAX: Duration = Duration::from_secs(3);

/// The source of the responses. Both methods may block on the node's locks.
pub(crate) trait Answers: Send + Sync + 'static {
    /// Returns the state of the process.
    fn process_state(&self) -> ProcessState;
    /// Returns the metrics in Prometheus' text format.
    fn metrics(&self, names: Names) -> String;
}

/// Which names a scrape asks for.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Names {
    /// Those that the settings select.
    Configured,
    /// The default ones, with `?names=default`.
    Default,
}

/// The state of the process.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum ProcessState {
    /// Clients are served.
    Ready,
    /// Clients are not served, because the process is starting or stopping. Holds its current activity.
    Busy(&'static str),
    /// The process cannot continue and should be restarted. Holds the reason.
    Failed(String),
}

/// The thread that serves HTTP, until [`Health::stop`] is called or the value is dropped.
#[derive(Debug)]
pub(crate) struct Health {
    end: oneshot::Sender<()>,
    thread: JoinHandle<()>,
}

impl Health {
    /// Starts serving on a socket.
    ///
    /// # Errors
    /// If the thread cannot be started.
    pub(crate) fn start(socket: TcpListener, answers: Arc<dyn Answers>) -> Result<Health> {
        let socket = socket.into_std().context("hand the socket for health to its thread")?;
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_all()
            // One thread queries the node's state, the other its metrics.
            .max_blocking_threads(2)
            .thread_keep_alive(Duration::from_secs(2))
            .build()
            .context("start the runtime for health")?;
        let (end, ended) = oneshot::channel::<()>();
        let serve = move || {
            let cache = Arc::new(QueryCache::new(answers));
            runtime.block_on(async {
                match TcpListener::from_std(socket) {
                    Ok(listener) => tokio::select! {
                        () = SERVER.serve(listener, move |method, uri| respond(method, uri, Arc::clone(&cache))) => {}
                        // Stopped, or dropped because startup failed.
                        _ = ended => {}
                    },
                    Err(error) => tracing::error!("serve health and metrics: {error}"),
                }
            });
            // Do not wait for queries that are still blocked on the node.
            runtime.shutdown_background();
        };
        let thread = std::thread::Builder::new().name("health".to_owned()).spawn(serve);
        Ok(Health { end, thread: thread.context("start the thread for health")? })
    }

    /// Stops the thread and releases its address.
    pub(crate) fn stop(self) {
        // Sending fails if the thread has already ended, which is fine.
        let _ = self.end.send(());
        if self.thread.join().is_err() {
            tracing::error!("the health thread panicked");
        }
    }
}

/// Runs at most one query of each kind against the node at a time, and caches the last state.
struct QueryCache {
    answers: Arc<dyn Answers>,
    last: Mutex<(Instant, ProcessState)>,
    looking: OneAtATime,
    measuring: OneAtATime,
}

impl QueryCache {
    fn new(answers: Arc<dyn Answers>) -> QueryCache {
        let last = Mutex::new((Instant::now(), ProcessState::Busy("starting")));
        QueryCache { answers, last, looking: OneAtATime::default(), measuring: OneAtATime::default() }
    }

    /// Returns the node's last known state and its age.
    async fn process_state(self: &Arc<Self>) -> (ProcessState, Duration) {
        let cache = Arc::clone(self);
        let look = self.looking.run(move || {
            let process_state = cache.answers.process_state();
            *cache.last.lock() = (Instant::now(), process_state);
        });
        // After a timeout, respond with the cached state.
        if let Ok(Err(error)) = tokio::time::timeout(PROBE_WAIT_MAX, look).await {
            tracing::error!("query the state of the node: {error}");
        }
        let (at, process_state) = self.last.lock().clone();
        (process_state, at.elapsed())
    }

    async fn metrics(self: &Arc<Self>, names: Names) -> Option<String> {
        let answers = Arc::clone(&self.answers);
        let measured = tokio::time::timeout(METRICS_MAX, self.measuring.run(move || answers.metrics(names))).await;
        measured.ok()?.inspect_err(|error| tracing::error!("measure the node: {error}")).ok()
    }
}

fn log(failure: Failure) {
    match failure {
        Failure::Accept(error) => tracing::warn!("accept a connection for metrics: {error}"),
        Failure::Broken(peer, error) => tracing::debug!(%peer, "a connection for metrics ended: {error}"),
        Failure::Stalled(peer) => {
            tracing::debug!(%peer, "closed a connection for metrics that did not read its response");
        }
    }
}

async fn respond(method: Method, uri: Uri, cache: Arc<QueryCache>) -> Response {
    if !matches!(method, Method::GET | Method::HEAD) {
        let mut response = line(StatusCode::METHOD_NOT_ALLOWED, "only GET and HEAD");
        response.headers_mut().insert(ALLOW, HeaderValue::from_static("GET, HEAD"));
        return response;
    }
    let names = if uri.query() == Some("names=default") { Names::Default } else { Names::Configured };
    match uri.path() {
        "/healthz" => match cache.process_state().await.0 {
            ProcessState::Ready | ProcessState::Busy(_) => answer(Ok(())),
            ProcessState::Failed(why) => answer(Err(why)),
        },
        "/readyz" => {
            let (process_state, age) = cache.process_state().await;
            answer(readiness(process_state, age))
        }
        "/metrics" => match cache.metrics(names).await {
            Some(page) => ottla_probes::metrics(page),
            None => answer(Err("the node did not report its metrics in time; it may be waiting for a disk".to_owned())),
        },
        _ => line(StatusCode::NOT_FOUND, "not found; try /healthz, /readyz or /metrics"),
    }
}

/// Succeeds if clients are being served.
fn readiness(process_state: ProcessState, age: Duration) -> Result<(), String> {
    match process_state {
        ProcessState::Ready if age <= SILENCE_MAX => Ok(()),
        ProcessState::Ready => Err(format!("the node has not answered for {} seconds", age.as_secs())),
        ProcessState::Busy(what) => Err(what.to_owned()),
        ProcessState::Failed(why) => Err(why),
    }
}

fn answer(state: Result<(), String>) -> Response {
    match state {
        Ok(()) => line(StatusCode::OK, "ok"),
        Err(why) => line(StatusCode::SERVICE_UNAVAILABLE, &why),
    }
}

#[cfg(test)]
mod tests {
    use std::io::{Read, Write};
    use std::net::SocketAddr;
    use std::sync::mpsc::{Receiver, Sender, channel};

    use super::*;

    /// Blocks until the test supplies an answer.
    struct Told<T>(Mutex<Receiver<T>>, &'static str);

    impl Answers for Told<ProcessState> {
        fn process_state(&self) -> ProcessState {
            self.0.lock().recv().unwrap_or(ProcessState::Ready)
        }
        fn metrics(&self, _: Names) -> String {
            self.1.to_owned()
        }
    }

    impl Answers for Told<String> {
        fn process_state(&self) -> ProcessState {
            ProcessState::Ready
        }
        fn metrics(&self, _: Names) -> String {
            self.0.lock().recv().unwrap_or_default()
        }
    }

    /// Starts a server. Returns it, its address, and the sender that supplies its answers.
    fn health<T>() -> (Health, SocketAddr, Sender<T>)
    where
        Told<T>: Answers,
    {
        let (tell, told) = channel();
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        let socket = runtime.block_on(TcpListener::bind("127.0.0.1:0")).unwrap();
        let address = socket.local_addr().unwrap();
        let _within = runtime.enter();
        (Health::start(socket, Arc::new(Told(Mutex::new(told), "ottla_up 1\n"))).unwrap(), address, tell)
    }

    /// Sends a request from a thread without a runtime.
    fn ask(address: SocketAddr, head: &str) -> String {
        let mut stream = std::net::TcpStream::connect(address).unwrap();
        stream.set_read_timeout(Some(Duration::from_secs(30))).unwrap();
        write!(stream, "{head} HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n").unwrap();
        let mut text = String::new();
        stream.read_to_string(&mut text).unwrap();
        text
    }

    fn check(address: SocketAddr, head: &str, status: &str, body: &str) {
        let text = ask(address, head);
        assert!(
            text.starts_with(&format!("HTTP/1.1 {status}")) && text.ends_with(&format!("\r\n\r\n{body}")),
            "{text}"
        );
    }

    const OK: &str = "200 OK";
    const NOT: &str = "503 Service Unavailable";

    #[test]
    fn each_path_answers_and_nothing_can_be_changed() {
        let (health, address, tell) = health::<ProcessState>();
        let busy = || ProcessState::Busy("starting: it does something");
        let failed = || ProcessState::Failed("the disk is gone".to_owned());
        for (process_state, head, status, body) in [
            (Some(busy()), "GET /healthz", OK, "ok\n"),
            (Some(busy()), "GET /readyz", NOT, "starting: it does something\n"),
            (Some(ProcessState::Ready), "GET /healthz", OK, "ok\n"),
            (Some(ProcessState::Ready), "GET /readyz", OK, "ok\n"),
            (Some(failed()), "GET /healthz", NOT, "the disk is gone\n"),
            (Some(failed()), "GET /readyz", NOT, "the disk is gone\n"),
            (None, "GET /metrics", OK, "ottla_up 1\n"),
            (None, "GET /", "404 Not Found", "not found; try /healthz, /readyz or /metrics\n"),
            (None, "POST /metrics", "405 Method Not Allowed", "only GET and HEAD\n"),
        ] {
            process_state.into_iter().for_each(|process_state| tell.send(process_state).unwrap());
            check(address, head, status, body);
        }
        health.stop();
        assert!(std::net::TcpStream::connect(address).is_err(), "the address is free");
    }

    #[test]
    fn a_node_that_does_not_respond_keeps_its_last_state() {
        let (health, address, tell) = health::<ProcessState>();
        check(address, "GET /healthz", OK, "ok\n");
        check(address, "GET /readyz", NOT, "starting\n");
        // The first query is still blocked, and consumes this answer.
        tell.send(ProcessState::Ready).unwrap();
        tell.send(ProcessState::Ready).unwrap();
        check(address, "GET /readyz", OK, "ok\n");
        check(address, "GET /readyz", OK, "ok\n");
        health.stop();
        let silent = readiness(ProcessState::Ready, SILENCE_MAX + Duration::from_secs(1));
        assert_eq!(silent.unwrap_err(), "the node has not answered for 11 seconds");
    }

    #[test]
    fn a_scrape_that_hangs_keeps_no_probe_waiting() {
        let (health, address, tell) = health::<String>();
        let scrapes: Vec<_> = (0..4).map(|_| std::thread::spawn(move || ask(address, "GET /metrics"))).collect();
        check(address, "GET /healthz", OK, "ok\n");
        check(address, "GET /readyz", OK, "ok\n");
        for scrape in scrapes {
            assert!(scrape.join().unwrap().contains("it may be waiting for a disk"));
        }
        drop(tell);
        health.stop();
    }

    #[test]
    fn idle_connections_keep_no_probe_waiting() {
        let (health, address, _tell) = health::<String>();
        // If each held its place until its timeout, the probe would wait for longer than `ask` does.
        let idle: Vec<_> =
            (0..5 * SERVER.connections_max).map(|_| std::net::TcpStream::connect(address).unwrap()).collect();
        check(address, "GET /healthz", OK, "ok\n");
        drop(idle);
        health.stop();
    }
}
