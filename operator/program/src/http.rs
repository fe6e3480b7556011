//! The HTTP endpoint for health, readiness and metrics.
//!
//! Serves `/healthy`, `/ready` and `/metrics`, and the aliases that Kubernetes' own components use. It is read-only.

use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use anyhow::{Context, Result};
use hyper::{StatusCode, Uri};
use ottla_probes::{Failure, Response, Server, response};
use tokio::net::TcpListener;

use crate::metrics::Metrics;

/// The limits are enough for probes and a few scrapers.
const SERVER: Server = Server { connections_max: 32, idle_time_max: Duration::from_secs(10), log };

/// The readiness of the process. It is ready while it reconciles or is on standby.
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
    tokio::spawn(
        SERVER.serve(listener, move |_, uri: Uri| std::future::ready(answer(uri.path(), &metrics, &readiness))),
    );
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

fn answer(path: &str, metrics: &Metrics, readiness: &Readiness) -> Response {
    let (status, text) = match path {
        "/healthy" | "/healthz" | "/livez" => (StatusCode::OK, "healthy\n"),
        "/ready" | "/readyz" => match readiness.0.load(Ordering::Relaxed) {
            true => (StatusCode::OK, "ready\n"),
            false => (StatusCode::SERVICE_UNAVAILABLE, "not ready\n"),
        },
        "/metrics" => return ottla_probes::metrics(metrics.text()),
        _ => (StatusCode::NOT_FOUND, "/healthy, /ready, /metrics\n"),
    };
    response(status, "text/plain", text.to_owned())
}

fn log(failure: Failure) {
    match failure {
        Failure::Accept(error) => tracing::warn!(%error, "failed to accept a connection"),
        Failure::Broken(_, error) => tracing::debug!(%error, "an HTTP connection failed"),
        Failure::Stalled(peer) => tracing::debug!(%peer, "closed an HTTP connection that did not read its response"),
    }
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
        for _ in 0..3 * SERVER.connections_max {
            idle.push(TcpStream::connect(address).await.unwrap());
        }
        let mut probe = TcpStream::connect(address).await.unwrap();
        probe.write_all(b"GET /healthy HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n").await.unwrap();
        let mut text = String::new();
        let read = tokio::time::timeout(2 * SERVER.idle_time_max, probe.read_to_string(&mut text)).await;
        read.expect("the probe is answered").unwrap();
        assert!(text.starts_with("HTTP/1.1 200 OK"), "{text}");
        drop(idle);
    }
}
