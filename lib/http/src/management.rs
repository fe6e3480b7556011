//! The management port, with the paths and status codes of Strimzi's bridge: `/healthy`, `/ready` and `/metrics`.
//!
//! It is plaintext, read-only and without login. Its connections have limits of their own, so a flood on the API port
//! does not keep a probe waiting.

use std::sync::Arc;
use std::time::Duration;

use hyper::{Method, StatusCode, Uri};
use ottla_probes::{Failure, OneAtATime, Response, Server, line};
use tokio::net::TcpListener;

use crate::server::Stop;

/// There are few probes and scrapers.
const SERVER: Server = Server { connections_max: 32, idle_time_max: Duration::from_secs(10), log };

/// The source of the responses. A process that responds at all is healthy: a restart would not bring its brokers back.
pub trait Probes: Send + Sync + 'static {
    /// Returns whether the process can serve requests. It must not block.
    ///
    /// # Errors
    /// If it cannot. The message names the step that the process is waiting for.
    fn readiness(&self) -> Result<(), String>;

    /// Returns the page of metrics, or `None` if metrics are off. It runs on a thread that may block.
    fn metrics(&self) -> Option<String>;
}

/// Serves the management port until the future is dropped. Once `stop` is requested, the process is reported as not ready.
pub async fn serve(socket: TcpListener, stop: Stop, probes: Arc<impl Probes>) {
    let scrapes = OneAtATime::default();
    let handler = move |method, uri| respond(Arc::clone(&probes), stop.is_requested(), scrapes.clone(), method, uri);
    SERVER.serve(socket, handler).await;
}

async fn respond(
    probes: Arc<impl Probes>,
    is_stopping: bool,
    scrapes: OneAtATime,
    method: Method,
    uri: Uri,
) -> Response {
    let unwell = |why: &str| line(StatusCode::INTERNAL_SERVER_ERROR, why);
    match uri.path() {
        _ if method != Method::GET && method != Method::HEAD => empty(StatusCode::METHOD_NOT_ALLOWED),
        "/healthy" => empty(StatusCode::OK),
        "/ready" if is_stopping => unwell("stopping"),
        "/ready" => probes.readiness().map_or_else(|why| unwell(&why), |()| empty(StatusCode::OK)),
        "/metrics" => match scrapes.run(move || probes.metrics()).await {
            Ok(Some(page)) => ottla_probes::metrics(page),
            Ok(None) => line(StatusCode::NOT_FOUND, "metrics are off"),
            Err(error) => unwell(&error.to_string()),
        },
        _ => line(StatusCode::NOT_FOUND, "not found; try /healthy, /ready or /metrics"),
    }
}

fn empty(status: StatusCode) -> Response {
    crate::empty(status).map(|_| Default::default())
}

fn log(failure: Failure) {
    match failure {
        Failure::Accept(error) => {
            tracing::warn!("cannot accept an HTTP connection: {error}");
        }
        Failure::Broken(_, error) => {
            tracing::debug!(%error, "an HTTP connection failed");
        }
        Failure::Stalled(_) => {}
    }
}
