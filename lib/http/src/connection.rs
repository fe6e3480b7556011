//! The life of one connection: the handshake, and for each request the wait for its headers.
//!
//! hyper keeps 16 KiB of buffers for as long as it has a connection. So it gets the connection only when the headers of
//! a request are complete, and gives it back when the response is written. An idle connection has no buffer, and a slow
//! client holds only what it has sent.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use tokio::io::AsyncWriteExt;
use tokio::net::TcpStream;
use tokio::time::{Instant, timeout, timeout_at};

use crate::connection_set::{Link, Place};
use crate::counters::Limit;
use crate::exchange::{self, Outcome};
use crate::message::error_body;
use crate::server::Listener;
use crate::stream::{Socket, Stream};
use crate::tls::Tls;

/// What a handshake is charged. rustls buffers at most 64 KiB of a client's messages.
const HANDSHAKE_BYTES: usize = 64 * 1024;
/// The unsent bytes at which a socket stops taking more. By default it takes megabytes for a client that does not read,
/// and the container is charged for them. Bytes in flight do not count, so distant clients are not slowed.
const UNSENT_BYTES_MAX: u32 = 32 * 1024;
/// How long the input of a closing connection is discarded. Closing with unread input resets the connection, which can
/// destroy the response on its way.
const LINGER_MAX: Duration = Duration::from_secs(2);

/// What the requests of a connection share.
pub(crate) struct Connection {
    pub(crate) listener: Arc<Listener>,
    pub(crate) link: Arc<Link>,
    pub(crate) client: SocketAddr,
    pub(crate) subject: Option<Arc<str>>,
}

/// Why no request follows.
enum End {
    Closed,
    Refused(Limit),
}

/// Serves a connection until it closes. This future is the memory of an idle connection, so larger ones are boxed.
pub(crate) async fn serve(listener: Arc<Listener>, place: Place, socket: TcpStream, client: SocketAddr) {
    let link = &place.link;
    // These fail only if the connection is gone already, which the first read reports.
    let _ = socket.set_nodelay(true);
    if link.set.limits.has_memory_limit {
        let _ = socket2::SockRef::from(&socket).set_tcp_notsent_lowat(UNSENT_BYTES_MAX);
    }
    let (socket, subject): (Box<dyn Socket>, _) = match &listener.server.tls {
        None => (Box::new(socket), None),
        Some(tls) => {
            if timeout(link.set.limits.idle_time_max, socket.peek(&mut [0])).await.is_err() {
                return link.set.on_limit(Limit::IdleTime);
            }
            let Some(secured) = Box::pin(shake_hands(tls, link, socket)).await else { return };
            secured
        }
    };
    let connection = Arc::new(Connection { listener, link: Arc::clone(link), client, subject });
    let mut stream = Stream::new(socket, Arc::clone(link));
    loop {
        match receive_head(&mut stream, link).await {
            Ok(()) => {}
            Err(End::Closed) => return,
            Err(End::Refused(limit)) => return Box::pin(refuse(&connection, stream, limit)).await,
        }
        stream = match Box::pin(exchange::run(&connection, stream)).await {
            Outcome::Idle(stream) => stream,
            Outcome::Closing(stream) => return Box::pin(linger(link, stream)).await,
            Outcome::Upgraded(speaking) => return speaking.await,
        };
    }
}

async fn shake_hands(tls: &Tls, link: &Link, socket: TcpStream) -> Option<(Box<dyn Socket>, Option<Arc<str>>)> {
    link.wait();
    link.hold(HANDSHAKE_BYTES);
    if !link.set.has_room(link) {
        link.set.on_limit(Limit::BufferedBytes);
        return None;
    }
    let accepted = timeout(link.set.limits.head_time_max, tls.acceptor().accept(socket)).await;
    let accepted = accepted.inspect_err(|_| link.set.on_limit(Limit::HeadTime)).ok()?;
    let socket = accepted.inspect_err(|error| tracing::debug!(%error, "a TLS handshake failed")).ok()?;
    let certificate = socket.get_ref().1.peer_certificates().and_then(<[_]>::first);
    let subject = certificate.and_then(|certificate| ottla_keystores::subject(certificate)).map(Arc::from);
    Some((Box::new(socket), subject))
}

/// Waits until the stream's unread bytes begin with the complete headers of a request, or with something that is not HTTP.
async fn receive_head(stream: &mut Stream, link: &Link) -> Result<(), End> {
    let limits = &link.set.limits;
    link.hold(0);
    link.wait();
    if stream.unread.is_empty() {
        let received = timeout(limits.idle_time_max, stream.receive()).await;
        received.inspect_err(|_| link.set.on_limit(Limit::IdleTime)).ok().and_then(Result::ok).ok_or(End::Closed)?;
        link.wait();
    }
    let (deadline, mut searched) = (Instant::now() + limits.head_time_max, 0);
    loop {
        // Empty lines before a request are allowed.
        let blank = stream.unread.iter().take_while(|byte| matches!(byte, b'\r' | b'\n')).count();
        stream.unread.drain(..blank);
        let head = &stream.unread[..stream.unread.len().min(limits.head_bytes_max)];
        if head.first().is_some_and(|byte| !byte.is_ascii_alphabetic()) || has_empty_line(&head[searched..]) {
            return Ok(());
        }
        if head.len() == limits.head_bytes_max {
            return Err(End::Refused(Limit::HeadBytes));
        }
        searched = head.len().saturating_sub(2);
        link.hold(stream.unread.capacity());
        if !link.set.has_room(link) {
            return Err(End::Refused(Limit::BufferedBytes));
        }
        let received = timeout_at(deadline, stream.receive()).await;
        received.map_err(|_| End::Refused(Limit::HeadTime))?.map_err(|_| End::Closed)?;
    }
}

fn has_empty_line(bytes: &[u8]) -> bool {
    (0..bytes.len()).any(|place| matches!(bytes[place..], [b'\n', b'\n', ..] | [b'\n', b'\r', b'\n', ..]))
}

/// Responds to a request whose headers are incomplete, which hyper cannot do.
async fn refuse(connection: &Connection, mut stream: Stream, limit: Limit) {
    let (link, status) = (&connection.link, limit.status());
    link.set.on_limit(limit);
    stream.unread = Vec::new();
    let body = error_body(status, &limit.describe(&link.set.limits));
    let headers = format!("content-type: {}\r\ncontent-length: {}", connection.listener.server.error_type, body.len());
    let response = format!("HTTP/1.1 {status}\r\n{headers}\r\nconnection: close\r\n\r\n{body}");
    if stream.write_all(response.as_bytes()).await.is_ok() {
        linger(link, stream).await;
    }
}

async fn linger(link: &Link, mut stream: Stream) {
    link.hold(0);
    link.wait();
    let discarding = async {
        // hyper may have done this already.
        let _ = stream.shutdown().await;
        loop {
            stream.unread = Vec::new();
            if stream.receive().await.is_err() {
                return;
            }
        }
    };
    // The connection closes either way.
    let _ = timeout(LINGER_MAX, discarding).await;
}
