//! A stream of records over a WebSocket. Each message to the client is an array of records, or an object that answers a commit or
//! reports a failure. Each message from the client is a commit.
//!
//! tungstenite frames the messages, on buffers that this module fills from the socket and drains into it.

use std::collections::VecDeque;
use std::io::{self, Read, Write};
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;

use aws_lc_rs::digest::{SHA1_FOR_LEGACY_USE_ONLY, digest};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use futures::StreamExt;
use futures::stream::BoxStream;
use ottla_bridge_api::{Failure, call};
use ottla_http::header::{self, HeaderValue};
use ottla_http::{Request, Response, Stream, upgrade};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::task::JoinSet;
use tungstenite::protocol::frame::FrameHeader;
use tungstenite::protocol::frame::coding::{Data, OpCode};
use tungstenite::protocol::{Role, WebSocketConfig};
use tungstenite::{Error, Message, WebSocket};

use crate::Bridge;
use crate::consumer::Instance;
use crate::consumer::reader::Event;
use crate::handler::joined;

/// The constant of the handshake (RFC 6455).
const GUID: &str = "258EAFA5-E914-47DA-95CA-C5AB0DC85B11";
/// The largest message from a client, which is enough to commit a thousand partitions.
const MESSAGE_BYTES_MAX: usize = 256 * 1024;
const READ_BYTES: usize = 2048;
/// The payload of a ping, which tells its pong from those that a client sends unasked.
const PING: &[u8] = b"ottla";

/// The bytes between the socket and tungstenite.
#[derive(Default)]
struct Buffers {
    received: VecDeque<u8>,
    unsent: Vec<u8>,
}

/// The consumer behind a WebSocket.
struct Peer {
    bridge: Arc<Bridge>,
    consumer: Arc<Instance>,
    /// True once the client has answered the last ping. It has then received everything that was sent earlier.
    has_answered: Arc<AtomicBool>,
}

/// Returns the response's headers, if the request asks for a WebSocket.
pub(crate) fn handshake(request: &Request, is_origin_checked: bool) -> Result<Option<Response>, Failure> {
    if !request.header(header::UPGRADE).is_some_and(|protocol| protocol.eq_ignore_ascii_case("websocket")) {
        return Ok(None);
    }
    let (Some(key), Some("13")) =
        (request.header(header::SEC_WEBSOCKET_KEY), request.header(header::SEC_WEBSOCKET_VERSION))
    else {
        return Err(Failure::new(400, "a WebSocket needs the headers Sec-WebSocket-Key and Sec-WebSocket-Version: 13"));
    };
    // Browsers let any page open a WebSocket, and add the user's certificate or password.
    let origin = request.header(header::ORIGIN).map(|origin| origin.rsplit("://").next());
    if !is_origin_checked && origin.is_some_and(|host| host != request.header(header::HOST)) {
        return Err(Failure::new(403, "Origin: must be the bridge's own; name others in http.cors.allowedOrigins"));
    }
    let accept = STANDARD.encode(digest(&SHA1_FOR_LEGACY_USE_ONLY, format!("{key}{GUID}").as_bytes()));
    let mut response = Response::default();
    let headers = response.headers_mut();
    headers.insert(header::UPGRADE, HeaderValue::from_static("websocket"));
    headers.insert(header::CONNECTION, HeaderValue::from_static("upgrade"));
    headers.insert(header::SEC_WEBSOCKET_ACCEPT, HeaderValue::try_from(accept).expect("it is base64"));
    Ok(Some(response))
}

/// Completes the handshake, and then sends the events.
pub(crate) fn open(
    mut response: Response,
    bridge: &Arc<Bridge>,
    consumer: Arc<Instance>,
    has_answered: Arc<AtomicBool>,
    events: BoxStream<'static, Event>,
) -> Response {
    let peer = Arc::new(Peer { bridge: Arc::clone(bridge), consumer, has_answered });
    upgrade(&mut response, |stream| async move {
        if let Err(error) = speak(peer, stream, events).await {
            tracing::debug!(%error, "a WebSocket failed");
        }
    });
    response
}

async fn speak(peer: Arc<Peer>, mut stream: Stream, mut events: BoxStream<'static, Event>) -> anyhow::Result<()> {
    let config = WebSocketConfig::default().read_buffer_size(READ_BYTES).write_buffer_size(0);
    let config = config.max_message_size(Some(MESSAGE_BYTES_MAX)).max_frame_size(Some(MESSAGE_BYTES_MAX));
    let mut socket = WebSocket::from_raw_socket(Buffers::default(), Role::Server, Some(config));
    // A commit has a task, because it needs the lock that `events` holds until it is polled.
    let (mut commit, mut received) = (JoinSet::new(), vec![0; READ_BYTES]);
    let error = |failure: &Failure| Message::text(failure.body(peer.bridge.is_precise).to_string());
    loop {
        while commit.is_empty() && socket.can_write() {
            match socket.read() {
                Ok(message) if message.is_text() || message.is_binary() => {
                    commit.spawn(Arc::clone(&peer).commit(message));
                }
                Ok(Message::Pong(payload)) if payload == PING => peer.has_answered.store(true, Relaxed),
                Ok(_) => {}
                Err(Error::Io(error)) if error.kind() == io::ErrorKind::WouldBlock => break,
                Err(error) => return Err(error.into()),
            }
        }
        // After a close, this reports that nothing more can be written.
        let is_open = socket.flush().is_ok() && socket.can_write();
        stream.write_all(&std::mem::take(&mut socket.get_mut().unsent)).await?;
        stream.flush().await?;
        if !is_open {
            return Ok(stream.shutdown().await?);
        }
        tokio::select! {
            count = stream.read(&mut received), if commit.is_empty() => match count? {
                0 => return Ok(()),
                count => socket.get_mut().received.extend(&received[..count]),
            },
            Some(done) = commit.join_next() => {
                socket.write(joined(done).map_or_else(|why| error(&why), |()| Message::text(r#"{"committed":true}"#)))?;
            }
            event = events.next() => match event {
                Some(Event::Records(array)) => write_text(&mut stream, &array).await?,
                Some(Event::Silence) if peer.has_answered.swap(false, Relaxed) => socket.write(Message::Ping(PING.into()))?,
                Some(Event::Silence) => {}
                Some(Event::Failure(failure)) => socket.write(error(&failure))?,
                None => socket.close(None)?,
            },
        }
    }
}

/// Writes a message directly. tungstenite would keep a buffer as large as the largest one for every socket.
async fn write_text(stream: &mut Stream, text: &[u8]) -> anyhow::Result<()> {
    let mut head = Vec::new();
    FrameHeader { opcode: OpCode::Data(Data::Text), ..FrameHeader::default() }.format(text.len() as u64, &mut head)?;
    stream.write_all(&head).await?;
    Ok(stream.write_all(text).await?)
}

impl Peer {
    async fn commit(self: Arc<Self>, message: Message) -> Result<(), Failure> {
        let action = call::read_commit(&message.into_data())?;
        Arc::clone(&self.consumer).act(&self.bridge, None, action).await.map(drop)
    }
}

impl Read for Buffers {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.received.is_empty() { Err(io::ErrorKind::WouldBlock.into()) } else { self.received.read(buffer) }
    }
}

impl Write for Buffers {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        Write::write(&mut self.unsent, bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
