//! A server with one path for each kind of response.

use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt;
use ottla_http::{
    Body, Bytes, Counters, HeaderValue, Limits, Origin, Request, Response, Server, StatusCode, Stop, bind, empty,
    header, response, upgrade, when_written,
};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpSocket, TcpStream};
use tokio::sync::{Semaphore, mpsc};
use tokio::task::JoinHandle;

pub(crate) const PATIENCE: Duration = Duration::from_secs(60);
/// More than the buffers of two sockets hold.
pub(crate) const LARGE_BYTES: usize = 32 * 1024 * 1024;

pub(crate) struct Rig {
    pub(crate) origin: Origin,
    pub(crate) stop: Stop,
    pub(crate) counters: Arc<Counters>,
    /// Each permit lets `/wait` respond once, or `/stream` send one chunk.
    pub(crate) gate: Arc<Semaphore>,
    pub(crate) task: JoinHandle<()>,
    events: mpsc::UnboundedReceiver<&'static str>,
}

/// Reports that a handler's future has ended, in whichever way.
struct Ending(mpsc::UnboundedSender<&'static str>);

impl Drop for Ending {
    fn drop(&mut self) {
        let _ = self.0.send("ended");
    }
}

impl Rig {
    pub(crate) fn limited(limits: Limits) -> Rig {
        Rig::start(Server { limits, ..Server::default() })
    }

    pub(crate) fn start(server: Server) -> Rig {
        let (gate, (sender, events)) = (Arc::new(Semaphore::new(0)), mpsc::unbounded_channel());
        let shared = Arc::clone(&gate);
        Rig {
            gate,
            events,
            ..Rig::serving(server, move |request| respond(request, Arc::clone(&shared), sender.clone()))
        }
    }

    pub(crate) fn serving<Responding: Future<Output = Response> + Send + 'static>(
        server: Server,
        handler: impl Fn(Request) -> Responding + Send + Sync + 'static,
    ) -> Rig {
        let socket = bind(Some("127.0.0.1"), 0).unwrap();
        let port = socket.local_addr().unwrap().port();
        let origin = Origin { host: "127.0.0.1".to_owned(), port, is_tls: server.tls.is_some() };
        let (stop, counters) = (Stop::default(), Arc::clone(&server.counters));
        let task = tokio::spawn(server.serve(socket, stop.clone(), handler));
        Rig { origin, stop, counters, gate: Arc::new(Semaphore::new(0)), task, events: mpsc::unbounded_channel().1 }
    }

    /// Connects and sends bytes.
    pub(crate) async fn send(&self, text: &str) -> TcpStream {
        self.send_from(socket(1), text).await
    }

    pub(crate) async fn send_from(&self, socket: TcpSocket, text: &str) -> TcpStream {
        let mut stream = socket.connect(self.origin.authority().parse().unwrap()).await.unwrap();
        stream.write_all(text.as_bytes()).await.unwrap();
        stream
    }

    /// Sends bytes, and returns all that arrives until the server closes the connection.
    pub(crate) async fn ask(&self, text: &str) -> String {
        rest(&mut self.send(text).await).await
    }

    pub(crate) async fn next_event(&mut self) -> &'static str {
        tokio::time::timeout(PATIENCE, self.events.recv()).await.unwrap().unwrap()
    }

    pub(crate) async fn await_connections(&self, count: u64) {
        let waiting = async {
            while self.counters.connections() != count {
                tokio::time::sleep(Duration::from_millis(5)).await;
            }
        };
        tokio::time::timeout(PATIENCE, waiting).await.unwrap();
    }
}

/// Returns a client's socket at one of the addresses of loopback.
pub(crate) fn socket(host: u8) -> TcpSocket {
    let socket = TcpSocket::new_v4().unwrap();
    socket.bind(([127, 0, 0, host], 0).into()).unwrap();
    socket
}

async fn respond(request: Request, gate: Arc<Semaphore>, events: mpsc::UnboundedSender<&'static str>) -> Response {
    let ok = |body: Body| response(StatusCode::OK, "text/plain", body);
    match request.uri.path() {
        "/wait" => {
            events.send("began").unwrap();
            let _ending = Ending(events);
            gate.acquire().await.unwrap().forget();
            ok("waited.".into())
        }
        "/stream" => ok(Body::stream(futures::stream::iter(["one.", "two."]).then(move |chunk| {
            let gate = Arc::clone(&gate);
            async move {
                gate.acquire().await.unwrap().forget();
                Bytes::from(chunk)
            }
        }))),
        "/events" => {
            // More than a small socket receives, and less than the server's socket takes.
            let events = futures::stream::iter([Bytes::from(vec![b':'; 12_000])]).chain(futures::stream::pending());
            response(StatusCode::OK, "text/event-stream", Body::stream(events))
        }
        "/large" => {
            let mut response = ok(vec![b'x'; LARGE_BYTES].into());
            let written = when_written(&mut response);
            events.send("began").unwrap();
            tokio::spawn(async move { events.send(if written.await.is_ok() { "written" } else { "lost" }) });
            response
        }
        "/upgrade" => {
            let mut response = empty(StatusCode::OK);
            response.headers_mut().insert(header::UPGRADE, HeaderValue::from_static("echo"));
            upgrade(&mut response, |stream| async move {
                let (mut input, mut output) = tokio::io::split(stream);
                let _ = tokio::io::copy(&mut input, &mut output).await;
            });
            response
        }
        _ => {
            let subject = request.subject.as_deref().unwrap_or_default();
            ok(format!("{}({}){subject}.", request.segments().join("|"), String::from_utf8_lossy(&request.body)).into())
        }
    }
}

/// Reads until the received text contains `expected`, and returns it.
pub(crate) async fn read_until(stream: &mut TcpStream, expected: &str) -> String {
    let mut bytes = Vec::new();
    while !String::from_utf8_lossy(&bytes).contains(expected) {
        let count = tokio::time::timeout(PATIENCE, stream.read_buf(&mut bytes)).await.unwrap().unwrap();
        assert!(0 < count, "closed after {:?}", String::from_utf8_lossy(&bytes));
    }
    String::from_utf8(bytes).unwrap()
}

/// Reads until the connection is closed or reset.
pub(crate) async fn rest(stream: &mut TcpStream) -> String {
    let mut bytes = Vec::new();
    let _ = tokio::time::timeout(PATIENCE, stream.read_to_end(&mut bytes)).await.unwrap();
    String::from_utf8(bytes).unwrap()
}
