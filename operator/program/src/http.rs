//! The HTTP endpoint for health, readiness and metrics.
//!
//! Serves `/healthy`, `/ready` and `/metrics`, and the aliases that Kubernetes' own components use. It is read-only.

use std::collections::VecDeque;
use std::convert::Infallible;
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use anyhow::{Context, Result};
use http_body_util::Full;
use hyper::body::{Bytes, Incoming};
use hyper::header::CONTENT_TYPE;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Request, Response, StatusCode};
use hyper_util::rt::{TokioIo, TokioTimer};
use tokio::net::TcpListener;
use tokio::task::JoinHandle;

use crate::metrics::Metrics;

/// Enough for probes and a few scrapers. At this limit a new connection replaces the oldest: if it had to wait, idle
/// connections could make the liveness probe time out, and Kubernetes would kill the operator.
const CONNECTIONS_MAX: usize = 32;
/// A connection that sends no request within this time is closed.
const HEADER_TIMEOUT: Duration = Duration::from_secs(10);
const METRICS_TEXT: &str = "text/plain; version=0.0.4; charset=utf-8";

/// Whether the process is ready: reconciling, or on standby.
#[derive(Clone, Debug, Default)]
pub(crate) struct Readiness(Arc<AtomicBool>);

impl Readiness {
    /// Sets the readiness.
    pub(crate) fn set(&self, ready: bool) {
        self.0.store(ready, Ordering::Relaxed);
    }
}

/// Binds the address, and serves in the background until the process exits.
///
/// # Errors
/// When the address cannot be bound.
pub(crate) async fn serve(address: SocketAddr, metrics: Arc<Metrics>, readiness: Readiness) -> Result<SocketAddr> {
    let listener = bind(address).await.with_context(|| format!("listen on {address}"))?;
    let bound = listener.local_addr().context("get the listener's address")?;
    tokio::spawn(async move {
        let mut open = VecDeque::<JoinHandle<()>>::new();
        loop {
            let stream = match listener.accept().await {
                Ok((stream, _)) => stream,
                Err(error) => {
                    tracing::warn!(%error, "failed to accept a connection");
                    // Probably out of file descriptors, so an immediate retry would spin.
                    tokio::time::sleep(Duration::from_millis(100)).await;
                    continue;
                }
            };
            open.retain(|task| !task.is_finished());
            if CONNECTIONS_MAX <= open.len()
                && let Some(oldest) = open.pop_front()
            {
                oldest.abort();
                // Wait for its socket to be closed, so that a flood cannot use up the file descriptors.
                let _ = oldest.await;
            }
            let (metrics, readiness) = (Arc::clone(&metrics), readiness.clone());
            open.push_back(tokio::spawn(async move {
                let answer = service_fn(move |request: Request<Incoming>| {
                    let response = answer(request.uri().path(), &metrics, &readiness);
                    async move { Ok::<_, Infallible>(response) }
                });
                let mut server = http1::Builder::new();
                server.timer(TokioTimer::new()).header_read_timeout(HEADER_TIMEOUT);
                if let Err(error) = server.serve_connection(TokioIo::new(stream), answer).await {
                    tracing::debug!(%error, "an HTTP connection failed");
                }
            }));
        }
    });
    Ok(bound)
}

/// Binds an address. `[::]` serves both families, or only IPv4 if the kernel has no IPv6.
async fn bind(address: SocketAddr) -> std::io::Result<TcpListener> {
    match TcpListener::bind(address).await {
        Err(_) if address.ip() == Ipv6Addr::UNSPECIFIED => {
            TcpListener::bind((Ipv4Addr::UNSPECIFIED, address.port())).await
        }
        bound => bound,
    }
}

fn answer(path: &str, metrics: &Metrics, readiness: &Readiness) -> Response<Full<Bytes>> {
    let (status, content_type, body) = match path {
        "/healthy" | "/healthz" | "/livez" => (StatusCode::OK, "text/plain", "healthy\n".to_owned()),
        "/ready" | "/readyz" => match readiness.0.load(Ordering::Relaxed) {
            true => (StatusCode::OK, "text/plain", "ready\n".to_owned()),
            false => (StatusCode::SERVICE_UNAVAILABLE, "text/plain", "not ready\n".to_owned()),
        },
        "/metrics" => (StatusCode::OK, METRICS_TEXT, metrics.text()),
        _ => (StatusCode::NOT_FOUND, "text/plain", "/healthy, /ready, /metrics\n".to_owned()),
    };
    let mut response = Response::new(Full::new(Bytes::from(body)));
    *response.status_mut() = status;
    response.headers_mut().insert(CONTENT_TYPE, hyper::header::HeaderValue::from_static(content_type));
    response
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::TcpStream;

    use super::*;

    #[tokio::test]
    async fn the_wildcard_address_serves_both_families() {
        let listener = bind("[::]:0".parse().unwrap()).await.unwrap();
        let port = listener.local_addr().unwrap().port();
        let has_ipv6 = TcpListener::bind("[::1]:0").await.is_ok();
        for host in ["127.0.0.1"].into_iter().chain(has_ipv6.then_some("::1")) {
            TcpStream::connect((host, port)).await.unwrap();
        }
    }

    #[tokio::test]
    async fn idle_connections_keep_no_probe_waiting() {
        let address =
            serve("127.0.0.1:0".parse().unwrap(), Arc::new(Metrics::new()), Readiness::default()).await.unwrap();
        // If each held its place until its timeout, the probe would wait for three timeouts.
        let mut idle = Vec::new();
        for _ in 0..3 * CONNECTIONS_MAX {
            idle.push(TcpStream::connect(address).await.unwrap());
        }
        let mut probe = TcpStream::connect(address).await.unwrap();
        probe.write_all(b"GET /healthy HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n").await.unwrap();
        let mut text = String::new();
        let read = tokio::time::timeout(2 * HEADER_TIMEOUT, probe.read_to_string(&mut text)).await;
        read.expect("the probe is answered").unwrap();
        assert!(text.starts_with("HTTP/1.1 200 OK"), "{text}");
        drop(idle);
    }
}
