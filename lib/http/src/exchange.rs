//! One request and its response: lends the connection to hyper, reads the body within the limits, and calls the handler.
//!
//! hyper may find further requests in its buffer. It keeps the connection until all their responses are written.

use std::convert::Infallible;
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::task::{Context, Poll, ready};

use bytes::Bytes;
use futures::future::BoxFuture;
use futures::{FutureExt, StreamExt};
use http_body_util::BodyExt;
use hyper::body::{Body as _, Frame, Incoming, SizeHint};
use hyper::header::{CONNECTION, CONTENT_TYPE, HeaderValue, RETRY_AFTER};
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Method, StatusCode};
use hyper_util::rt::TokioIo;
use parking_lot::Mutex;
use tokio::sync::oneshot;

use crate::connection::Connection;
use crate::connection_set::Link;
use crate::counters::Limit;
use crate::fair::Caller;
use crate::message::{Body, Once, Request, Response, Route, Upgrade, error};
use crate::stream::Stream;

/// The most that hyper buffers in each direction.
pub(crate) const BUFFER_BYTES_MAX: usize = 64 * 1024;
/// What hyper needs for a request besides its body.
const REQUEST_BYTES: usize = 20 * 1024;

/// What becomes of a connection after its responses.
pub(crate) enum Outcome {
    /// It waits for another request.
    Idle(Stream),
    /// It has failed, or has had its last response.
    Closing(Stream),
    /// It speaks another protocol.
    Upgraded(BoxFuture<'static, ()>),
}

/// How far the requests of a connection are. Only the connection's own task takes the lock.
#[derive(Default)]
pub(crate) struct Progress(Mutex<State>);

#[derive(Default)]
struct State {
    /// Whether hyper has found a request since it got the connection.
    has_begun: bool,
    /// Whether a response has announced the end of the connection. hyper may notice that only at its next poll, and the rest
    /// of a refused body must never be read as a request.
    is_last: bool,
    /// Whether a body is being received or a handler is running.
    is_handling: bool,
    /// True if a stream of server-sent events has begun since the last flush.
    has_begun_events: bool,
    /// The number of requests whose response hyper does not have completely.
    open: usize,
    /// Those who wait for responses that hyper has completely.
    written: Vec<oneshot::Sender<()>>,
    upgrade: Option<Upgrade>,
}

/// A request in progress, which becomes the body of its response.
struct Exchange {
    connection: Arc<Connection>,
    progress: Arc<Progress>,
    body: Body,
    /// Kept until the body has been taken completely.
    written: Option<oneshot::Sender<()>>,
}

/// Serves the request whose headers are the stream's unread bytes.
pub(crate) async fn run(connection: &Arc<Connection>, stream: Stream) -> Outcome {
    let (link, progress) = (&connection.link, Arc::clone(&stream.progress));
    let service = service_fn(|request| Exchange::begin(connection, &progress).respond(request).boxed());
    let mut http = http1::Builder::new()
        .header_read_timeout(None)
        .max_buf_size(BUFFER_BYTES_MAX)
        .serve_connection(TokioIo::new(stream), service);
    let ended = std::future::poll_fn(|context| match http.poll_unpin(context) {
        Poll::Pending if link.is_serving.load(Relaxed) => Poll::Pending,
        Poll::Pending => Poll::Ready(None),
        Poll::Ready(ended) => Poll::Ready(Some(ended)),
    })
    .await;
    let parts = http.into_parts();
    let mut stream = parts.io.into_inner();
    stream.unread = [&parts.read_buf[..], &stream.unread[..]].concat();
    let is_written = !link.is_serving.swap(false, Relaxed);
    let State { has_begun, is_last, upgrade, .. } = std::mem::take(&mut *progress.0.lock());
    match (ended, upgrade) {
        (None, _) if has_begun && !is_last => Outcome::Idle(stream),
        (Some(Ok(())), Some(speak)) if is_written => Outcome::Upgraded(speak(stream)),
        (Some(Err(error)), _) => {
            tracing::debug!(%error, "an HTTP connection failed");
            Outcome::Closing(stream)
        }
        _ => Outcome::Closing(stream),
    }
}

impl Progress {
    /// Records that the socket has taken everything that was written so far. Returns whether a stream of server-sent
    /// events has just begun.
    pub(crate) fn on_flush(&self, link: &Link) -> bool {
        let mut state = self.0.lock();
        for written in state.written.drain(..) {
            // The handler may have lost interest.
            let _ = written.send(());
        }
        if !state.is_handling {
            link.hold(0);
        }
        if state.open == 0 {
            link.is_serving.store(false, Relaxed);
        }
        std::mem::take(&mut state.has_begun_events)
    }
}

impl Exchange {
    fn begin(connection: &Arc<Connection>, progress: &Arc<Progress>) -> Exchange {
        let mut state = progress.0.lock();
        (state.has_begun, state.is_handling, state.open) = (true, true, state.open + 1);
        connection.link.is_serving.store(true, Relaxed);
        connection.link.set.counters.active_requests.fetch_add(1, Relaxed);
        let (connection, progress) = (Arc::clone(connection), Arc::clone(progress));
        Exchange { connection, progress, body: Body::default(), written: None }
    }

    async fn respond(mut self, request: hyper::Request<Incoming>) -> Result<hyper::Response<Exchange>, Infallible> {
        let method = request.method().clone();
        let mut response = handle(&self.connection, request).await;
        let Connection { listener, link, .. } = &*self.connection;
        let route = response.extensions().get::<Route>().map_or("other", |route| route.0);
        link.set.counters.on_response(response.status(), &method, route);
        let upgrade = Once::<Upgrade>::take(&mut response);
        if upgrade.is_none() && listener.stop.is_requested() {
            response.headers_mut().insert(CONNECTION, HeaderValue::from_static("close"));
        }
        self.written = Once::take(&mut response).filter(|_| method != Method::HEAD);
        link.hold(if let Body::Whole(bytes) = response.body() { bytes.len() } else { 0 });
        {
            let mut state = self.progress.0.lock();
            (state.is_handling, state.upgrade) = (false, upgrade);
            state.is_last |= response.headers().get(CONNECTION).is_some_and(|value| value == "close");
            state.has_begun_events |=
                response.headers().get(CONTENT_TYPE).is_some_and(|value| value == "text/event-stream");
        }
        Ok(response.map(|body| {
            self.body = body;
            self
        }))
    }
}

async fn handle(connection: &Connection, request: hyper::Request<Incoming>) -> Response {
    let Connection { listener, link, client, subject } = connection;
    let server = &listener.server;
    let (head, body) = request.into_parts();
    *link.caller.lock() = Caller::behind(client.ip(), &head.headers, "");
    let body = match receive_body(link, body).await {
        Ok(body) => body,
        Err((status, message)) => return refusal(status, server.error_type, &message),
    };
    link.work();
    link.hold(body.len());
    let (client, is_tls, subject) = (*client, server.tls.is_some(), subject.clone());
    let request = Request { method: head.method, uri: head.uri, headers: head.headers, body, client, is_tls, subject };
    let is_repeatable = request.method.is_safe();
    let response = match &server.cors {
        Some(cors) => cors.apply(request, server.error_type, &listener.handler).await,
        None => (listener.handler)(request).await,
    };
    // Many requests may have been admitted before the first of them had its response.
    let is_large = matches!(response.body(), Body::Whole(bytes) if BUFFER_BYTES_MAX < bytes.len());
    if link.set.limits.has_memory_limit && is_repeatable && is_large && !link.set.has_room(link) {
        let limit = Limit::BufferedBytes;
        link.set.on_limit(limit);
        return refusal(limit.status(), server.error_type, &limit.describe(&link.set.limits));
    }
    response
}

fn refusal(status: StatusCode, content_type: &'static str, message: &str) -> Response {
    let mut response = error(status, content_type, message);
    response.headers_mut().insert(CONNECTION, HeaderValue::from_static("close"));
    if status == StatusCode::SERVICE_UNAVAILABLE {
        response.headers_mut().insert(RETRY_AFTER, HeaderValue::from_static("1"));
    }
    response
}

/// Reads a request's body. Its memory grows with the bytes that arrive, whatever length was announced.
async fn receive_body(link: &Link, mut body: Incoming) -> Result<Bytes, (StatusCode, String)> {
    let limits = &link.set.limits;
    let refuse = |limit: Limit, found: &str| {
        link.set.on_limit(limit);
        Err((limit.status(), limit.describe(limits) + found))
    };
    let announced = body.size_hint().lower();
    if (limits.body_bytes_max as u64) < announced {
        return refuse(Limit::BodyBytes, &format!(" (got {announced})"));
    }
    if !link.set.has_room(link) {
        return refuse(Limit::BufferedBytes, "");
    }
    if body.is_end_stream() {
        return Ok(Bytes::new());
    }
    link.wait();
    link.hold(REQUEST_BYTES);
    let capacity_max = body.size_hint().exact().map_or(limits.body_bytes_max, |bytes| bytes as usize);
    let receiving = async {
        let mut whole = Vec::new();
        while let Some(frame) = body.frame().await {
            let frame = frame.map_err(|why| (StatusCode::BAD_REQUEST, format!("the body cannot be read: {why}")))?;
            let Ok(chunk) = frame.into_data() else { continue };
            if limits.body_bytes_max < whole.len() + chunk.len() {
                return refuse(Limit::BodyBytes, "");
            }
            let capacity = (whole.len() + chunk.len()).next_power_of_two().min(capacity_max);
            whole.reserve_exact(capacity.saturating_sub(whole.len()));
            whole.extend_from_slice(&chunk);
            link.hold(REQUEST_BYTES + whole.capacity());
            if !link.set.has_room(link) {
                return refuse(Limit::BufferedBytes, "");
            }
        }
        Ok(Bytes::from(whole))
    };
    tokio::time::timeout(limits.body_time_max, receiving).await.unwrap_or_else(|_| refuse(Limit::BodyTime, ""))
}

impl hyper::body::Body for Exchange {
    type Data = Bytes;
    type Error = io::Error;

    fn poll_frame(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<io::Result<Frame<Bytes>>>> {
        let chunk = match &mut self.body {
            Body::Whole(bytes) => Some(std::mem::take(bytes)).filter(|bytes| !bytes.is_empty()).map(Ok),
            Body::Stream(chunks) => ready!(chunks.poll_next_unpin(context)),
        };
        if chunk.is_none() {
            self.body = Body::default();
        }
        Poll::Ready(chunk.map(|chunk| chunk.map(Frame::data)))
    }

    fn is_end_stream(&self) -> bool {
        matches!(&self.body, Body::Whole(bytes) if bytes.is_empty())
    }

    fn size_hint(&self) -> SizeHint {
        match &self.body {
            Body::Whole(bytes) => SizeHint::with_exact(bytes.len() as u64),
            Body::Stream(_) => SizeHint::default(),
        }
    }
}

impl Drop for Exchange {
    fn drop(&mut self) {
        let written = self.written.take().filter(|_| self.is_end_stream());
        let mut state = self.progress.0.lock();
        state.open = state.open.saturating_sub(1);
        state.written.extend(written);
        self.connection.link.set.counters.active_requests.fetch_sub(1, Relaxed);
    }
}
