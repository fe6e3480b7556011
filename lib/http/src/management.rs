//! The management port, with the paths and status codes of Strimzi's bridge: `/healthy`, `/ready` and `/metrics`.
//!
//! It is plaintext, read-only and without login. Its connections have limits of their own, so a flood on the API port
//! does not keep a probe waiting.

use std::sync::Arc;

use hyper::{Method, StatusCode};
use tokio::net::TcpListener;
use tokio::sync::Semaphore;

use crate::limits::Limits;
use crate::message::{Request, Response, empty, response};
use crate::server::{Server, Stop};

/// There are few probes and scrapers.
const CONNECTIONS_MAX: usize = 32;
const TEXT: &str = "text/plain; charset=utf-8";
/// The media type of a page of metrics.
pub const METRICS_TEXT: &str = "text/plain; version=0.0.4; charset=utf-8";

/// The source of the responses. A process that responds at all is healthy: a restart would not bring its brokers back.
pub trait Probes: Send + Sync + 'static {
    /// Returns whether the process can serve requests. It must not block.
    ///
    /// # Errors
    /// What the process is waiting for.
    fn readiness(&self) -> Result<(), String>;

    /// Returns the page of metrics, or `None` if metrics are off. It runs on a thread that may block.
    fn metrics(&self) -> Option<String>;
}

/// Serves the management port until the future is dropped. Once `stop` is requested, the process is reported as not ready.
pub async fn serve(socket: TcpListener, stop: Stop, probes: Arc<impl Probes>) {
    let limits = Limits { connections_max: CONNECTIONS_MAX, body_bytes_max: 0, ..Limits::default() };
    let scrapes = Arc::new(Semaphore::new(1));
    let handler = move |request| respond(Arc::clone(&probes), stop.is_requested(), Arc::clone(&scrapes), request);
    Server { limits, ..Server::default() }.serve(socket, Stop::default(), handler).await;
}

async fn respond(probes: Arc<impl Probes>, is_stopping: bool, scrapes: Arc<Semaphore>, request: Request) -> Response {
    let unwell = |why: &str| response(StatusCode::INTERNAL_SERVER_ERROR, TEXT, format!("{why}\n"));
    match request.uri.path() {
        _ if request.method != Method::GET && request.method != Method::HEAD => empty(StatusCode::METHOD_NOT_ALLOWED),
        "/healthy" => empty(StatusCode::OK),
        "/ready" if is_stopping => unwell("stopping"),
        "/ready" => probes.readiness().map_or_else(|why| unwell(&why), |()| empty(StatusCode::OK)),
        "/metrics" => {
            // One scrape at a time, so that scrapers cannot occupy all blocking threads.
            let permit = scrapes.acquire_owned().await;
            match tokio::task::spawn_blocking(move || (probes.metrics(), permit).0).await {
                Ok(Some(page)) => response(StatusCode::OK, METRICS_TEXT, page),
                Ok(None) => response(StatusCode::NOT_FOUND, TEXT, "metrics are off\n"),
                Err(error) => unwell(&error.to_string()),
            }
        }
        _ => response(StatusCode::NOT_FOUND, TEXT, "not found; try /healthy, /ready or /metrics\n"),
    }
}
