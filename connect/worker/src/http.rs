//! A small HTTP/1.1 server with bounded connections, and the client with which a worker forwards requests.

use std::collections::VecDeque;
use std::convert::Infallible;
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};
use std::time::Duration;

use anyhow::{Context, Result, anyhow};
use bytes::Bytes;
use http_body_util::{BodyExt, Full, Limited};
use hyper::body::Incoming;
use hyper::header::{CONTENT_TYPE, HeaderValue};
use hyper::service::service_fn;
use hyper::{Request, StatusCode};
use hyper_util::rt::{TokioIo, TokioTimer};
use ottla_coordination::settings::Listener;
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinHandle;

/// At this limit a new connection replaces the oldest. If it had to wait, idle connections could block the probes.
const CONNECTIONS_MAX: usize = 256;
/// The time limit for the headers of a request, which also closes idle connections.
const HEAD_TIME_MAX: Duration = Duration::from_secs(30);
/// The read buffer of a connection, and so the limit of a request's headers.
const BUFFER_BYTES_MAX: usize = 16 * 1024;
/// The largest response that is accepted from another worker.
const RESPONSE_BYTES_MAX: usize = 8 * 1024 * 1024;

/// A response with its whole body.
pub(crate) type Response = hyper::Response<Full<Bytes>>;

/// Opens a listener. Without a host, it accepts IPv4 and, if the machine has it, IPv6.
pub(crate) fn bind(Listener { host, port }: &Listener) -> Result<TcpListener> {
    let any = [SocketAddr::from((Ipv6Addr::UNSPECIFIED, *port)), SocketAddr::from((Ipv4Addr::UNSPECIFIED, *port))];
    let socket = match host {
        Some(host) => std::net::TcpListener::bind(format!("{host}:{port}")),
        None => std::net::TcpListener::bind(&any[..]),
    };
    let socket = socket.and_then(|socket| socket.set_nonblocking(true).and_then(|()| TcpListener::from_std(socket)));
    socket.with_context(|| format!("listen on {}:{port}", host.as_deref().unwrap_or_default()))
}

/// Serves requests until it is dropped.
pub(crate) async fn serve<Responding>(
    listener: TcpListener,
    respond: impl Fn(Request<Incoming>) -> Responding + Clone + Send + 'static,
) where
    Responding: Future<Output = Response> + Send + 'static,
{
    let mut open = VecDeque::<JoinHandle<()>>::new();
    loop {
        let stream = match listener.accept().await {
            Ok((stream, _)) => stream,
            Err(error) => {
                tracing::warn!("accept an HTTP connection: {error}");
                tokio::time::sleep(Duration::from_millis(100)).await;
                continue;
            }
        };
        open.retain(|connection| !connection.is_finished());
        if let Some(oldest) = (CONNECTIONS_MAX <= open.len()).then(|| open.pop_front()).flatten() {
            oldest.abort();
            // Wait for its socket to be closed, so that a flood cannot use up the file descriptors.
            let _ = oldest.await;
        }
        let respond = respond.clone();
        let service = service_fn(move |request| {
            let responding = respond(request);
            async move { Ok::<_, Infallible>(responding.await) }
        });
        let connection = hyper::server::conn::http1::Builder::new()
            .timer(TokioTimer::new())
            .header_read_timeout(HEAD_TIME_MAX)
            .max_buf_size(BUFFER_BYTES_MAX)
            .serve_connection(TokioIo::new(stream), service);
        open.push_back(tokio::spawn(async move {
            if let Err(error) = connection.await {
                tracing::debug!("an HTTP connection ended: {error}");
            }
        }));
    }
}

/// Sends one request on a new connection, and reads the whole response.
pub(crate) async fn exchange(stream: TcpStream, request: Request<Full<Bytes>>) -> Result<Response> {
    let (mut sender, connection) = hyper::client::conn::http1::handshake(TokioIo::new(stream)).await?;
    let asking = async move {
        let (head, body) = sender.send_request(request).await?.into_parts();
        let body = Limited::new(body, RESPONSE_BYTES_MAX).collect().await.map_err(|error| anyhow!(error))?;
        Ok(Response::from_parts(head, Full::new(body.to_bytes())))
    };
    // The connection ends when the sender is dropped. Its errors also fail the request.
    tokio::join!(asking, connection).0
}

/// Builds a response.
pub(crate) fn response(status: StatusCode, content_type: &'static str, body: String) -> Response {
    let mut response = Response::new(Full::new(Bytes::from(body)));
    *response.status_mut() = status;
    response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static(content_type));
    response
}
