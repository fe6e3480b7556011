//! The HTTP server for health checks and metrics: plaintext, without logins, and with bounds on every connection.
//!
//! Deliberately not here: the paths and their answers, and the thread on which the server runs. Each program has its own.

use std::collections::VecDeque;
use std::convert::Infallible;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use http_body_util::Full;
use hyper::body::{Bytes, Incoming};
use hyper::header::{CONTENT_TYPE, HeaderValue};
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Method, StatusCode, Uri};
use hyper_util::rt::{TokioIo, TokioTimer};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpListener;
use tokio::sync::{Mutex, Notify};
use tokio::task::{JoinError, JoinHandle};

/// The size of a request's headers. A scraper's access token fits.
const HEAD_BYTES_MAX: usize = 16 * 1024;
/// The time limit from a request until its response is sent, unless a connection may be idle for longer anyway. A page
/// stays in memory meanwhile, and can be large.
const EXCHANGE_TIME_MAX: Duration = Duration::from_secs(30);
/// The pause after a failed accept. Its usual cause is a lack of file descriptors, so an immediate retry would spin.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

/// A response.
pub type Response = hyper::Response<Full<Bytes>>;

/// The settings of a server.
#[derive(Clone, Copy, Debug)]
pub struct Server {
    /// At this number a new connection replaces the oldest. If it had to wait, a few idle connections could make the
    /// liveness probe time out, and Kubernetes would kill the process.
    pub connections_max: usize,
    /// How long a connection may be open without the complete headers of a request.
    pub idle_time_max: Duration,
    /// Logs a failure. The program does that itself, because users select loggers by the program's modules.
    pub log: fn(Failure),
}

/// A failure after which the server continues.
#[derive(Debug)]
pub enum Failure {
    /// A connection could not be accepted.
    Accept(std::io::Error),
    /// The connection of this client ended with an error.
    Broken(SocketAddr, hyper::Error),
    /// This client was disconnected, because it did not read its response.
    Stalled(SocketAddr),
}

/// Runs blocking queries one after the other, so that clients cannot occupy all blocking threads.
#[derive(Clone, Debug, Default)]
pub struct OneAtATime(Arc<Mutex<()>>);

/// The tasks of the open connections, from the oldest to the newest. Dropping this closes them.
#[derive(Default)]
struct Connections(VecDeque<JoinHandle<()>>);

impl Server {
    /// Serves until the future is dropped, which also closes all connections. The bodies of requests are ignored.
    pub async fn serve<Responding>(
        self,
        socket: TcpListener,
        respond: impl Fn(Method, Uri) -> Responding + Clone + Send + Sync + 'static,
    ) where
        Responding: Future<Output = Response> + Send + 'static,
    {
        let mut open = Connections::default();
        loop {
            match socket.accept().await {
                Ok((stream, peer)) => {
                    // It fails only if the connection is gone already, which the first read reports.
                    let _ = stream.set_nodelay(true);
                    open.make_room(self.connections_max).await;
                    open.0.push_back(tokio::spawn(self.serve_connection(stream, peer, respond.clone())));
                }
                Err(error) => {
                    (self.log)(Failure::Accept(error));
                    tokio::time::sleep(ACCEPT_PAUSE).await;
                }
            }
        }
    }

    async fn serve_connection<Responding: Future<Output = Response>>(
        self,
        stream: impl AsyncRead + AsyncWrite + Unpin,
        peer: SocketAddr,
        respond: impl Fn(Method, Uri) -> Responding,
    ) {
        let requested = &Notify::new();
        let service = service_fn(move |request: hyper::Request<Incoming>| {
            requested.notify_one();
            let responding = respond(request.method().clone(), request.uri().clone());
            async move { Ok::<_, Infallible>(responding.await) }
        });
        let connection = http1::Builder::new()
            .timer(TokioTimer::new())
            .header_read_timeout(self.idle_time_max)
            .max_buf_size(HEAD_BYTES_MAX)
            .serve_connection(TokioIo::new(stream), service);
        let limit = EXCHANGE_TIME_MAX.max(self.idle_time_max);
        let stalled = async { while tokio::time::timeout(limit, requested.notified()).await.is_ok() {} };
        tokio::select! {
            ended = connection => if let Err(error) = ended {
                (self.log)(Failure::Broken(peer, error));
            },
            () = stalled => (self.log)(Failure::Stalled(peer)),
        }
    }
}

impl OneAtATime {
    /// Runs a query on a blocking thread. It keeps its turn until it returns, even if this future is dropped.
    ///
    /// # Errors
    /// If the query panics.
    pub async fn run<T: Send + 'static>(&self, query: impl FnOnce() -> T + Send + 'static) -> Result<T, JoinError> {
        let turn = Arc::clone(&self.0).lock_owned().await;
        tokio::task::spawn_blocking(move || (query(), turn).0).await
    }
}

/// Builds a response.
pub fn response(status: StatusCode, content_type: &'static str, body: String) -> Response {
    let mut response = Response::new(Full::from(body));
    *response.status_mut() = status;
    response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static(content_type));
    response
}

/// Builds a response with one line of text.
pub fn line(status: StatusCode, text: &str) -> Response {
    response(status, "text/plain; charset=utf-8", format!("{text}\n"))
}

/// Builds the response for a page in Prometheus' text format.
pub fn metrics(page: String) -> Response {
    response(StatusCode::OK, "text/plain; version=0.0.4; charset=utf-8", page)
}

impl Connections {
    async fn make_room(&mut self, connections_max: usize) {
        self.0.retain(|task| !task.is_finished());
        if connections_max <= self.0.len()
            && let Some(oldest) = self.0.pop_front()
        {
            oldest.abort();
            // Wait for its socket to be closed, so that a flood cannot use up the file descriptors.
            let _ = oldest.await;
        }
    }
}

impl Drop for Connections {
    fn drop(&mut self) {
        self.0.iter().for_each(JoinHandle::abort);
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::TcpStream;
    use tokio::time::{Instant, timeout};

    use super::*;

    const HOUR: Duration = Duration::from_secs(3600);
    const REQUEST: &[u8] = b"GET /a HTTP/1.1\r\n\r\n";

    async fn echo(_: Method, uri: Uri) -> Response {
        line(StatusCode::OK, uri.path())
    }

    async fn ask(stream: &mut TcpStream) {
        stream.write_all(REQUEST).await.unwrap();
        let mut text = Vec::new();
        while !text.ends_with(b"\r\n\r\n/a\n") {
            text.push(stream.read_u8().await.unwrap());
        }
    }

    async fn is_closed(stream: &mut TcpStream) -> bool {
        matches!(timeout(Duration::from_secs(60), stream.read_u8()).await, Ok(Err(_)))
    }

    #[tokio::test]
    async fn a_new_connection_replaces_the_oldest_and_all_end_with_the_server() {
        let socket = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = socket.local_addr().unwrap();
        let serving = tokio::spawn(Server { connections_max: 2, idle_time_max: HOUR, log: drop }.serve(socket, echo));
        let mut streams = Vec::new();
        for index in 0..3 {
            streams.push(TcpStream::connect(address).await.unwrap());
            ask(&mut streams[index]).await;
        }
        assert!(is_closed(&mut streams[0]).await);
        ask(&mut streams[1]).await;
        serving.abort();
        assert!(is_closed(&mut streams[1]).await && is_closed(&mut streams[2]).await);
    }

    #[tokio::test(start_paused = true)]
    async fn a_client_that_sends_no_request_or_reads_no_response_is_disconnected() {
        let short = Duration::from_secs(10);
        for (idle_time_max, sent, expected) in [
            (short, &b""[..], short),
            (short, &REQUEST[..10], short),
            (short, &b"GET /a HTTP/1.0\r\n\r\n"[..], EXCHANGE_TIME_MAX),
            (HOUR, &b""[..], HOUR),
        ] {
            // The response does not fit into this pipe.
            let (mut client, stream) = tokio::io::duplex(64);
            client.write_all(sent).await.unwrap();
            let (server, start) = (Server { connections_max: 1, idle_time_max, log: drop }, Instant::now());
            timeout(2 * HOUR, server.serve_connection(stream, ([127, 0, 0, 1], 1).into(), echo)).await.unwrap();
            assert_eq!(start.elapsed().as_secs(), expected.as_secs(), "{}", sent.escape_ascii());
        }
    }
}
