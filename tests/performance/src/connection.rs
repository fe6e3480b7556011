//! The load generator's connection. Frames are built before the clock starts, and every server gets the same bytes.

use std::io::{self, BufReader, IoSlice, Read, Write};
use std::net::TcpStream;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use ottla_wire::{Message, Writer};
use rustls::{ClientConfig, ClientConnection};

/// A blocking connection to one broker.
pub struct Connection {
    socket: Socket,
    tls: Option<Box<ClientConnection>>,
    answer: Vec<u8>,
}

/// A socket whose reads are buffered.
pub struct Socket(BufReader<TcpStream>);

/// The client id in every request.
const CLIENT_ID: &str = "bench";

/// The bytes before the body in a [`frame`]: length, key, version, correlation id, client id and tagged fields.
pub const REQUEST_HEADER_BYTES: usize = 4 + 2 + 2 + 4 + 2 + CLIENT_ID.len() + 1;

impl Socket {
    /// Wraps a stream for rustls, whose own reads of 4 KiB would be the bottleneck.
    pub fn for_tls(stream: TcpStream) -> Socket {
        Socket(BufReader::with_capacity(128 << 10, stream))
    }
}

impl Connection {
    /// Connects, without Nagle's delay.
    ///
    /// # Errors
    /// When nobody listens.
    pub fn open(bootstrap: &str) -> Result<Connection> {
        let stream = TcpStream::connect(bootstrap).with_context(|| format!("connect to {bootstrap}"))?;
        stream.set_nodelay(true).context("switch Nagle's delay off")?;
        Ok(Connection { socket: Socket(BufReader::new(stream)), tls: None, answer: Vec::new() })
    }

    /// Connects over TLS. The handshake takes place when the first frame is sent.
    ///
    /// # Errors
    /// When nobody listens.
    pub fn open_tls(bootstrap: &str, config: Arc<ClientConfig>) -> Result<Connection> {
        let tls = Some(Box::new(ClientConnection::new(config, "localhost".try_into()?)?));
        let socket = Socket::for_tls(Connection::open(bootstrap)?.socket.0.into_inner());
        Ok(Connection { socket, tls, answer: Vec::new() })
    }

    /// Opens another plaintext connection to the same server.
    ///
    /// # Errors
    /// When nobody listens.
    pub fn reopen(&self) -> Result<Connection> {
        Connection::open(&self.socket.0.get_ref().peer_addr()?.to_string())
    }

    /// Sets the timeout for responses.
    ///
    /// # Errors
    /// When the system refuses.
    pub fn limit(&self, timeout: Duration) -> Result<()> {
        self.socket.0.get_ref().set_read_timeout(Some(timeout)).context("limit the wait for an answer")
    }

    /// Sends a frame that [`frame`] made.
    ///
    /// # Errors
    /// When the connection breaks.
    pub fn send(&mut self, frame: &[u8]) -> Result<()> {
        let sent = match self.tls.as_deref_mut() {
            Some(tls) => rustls::Stream::new(tls, &mut self.socket).write_all(frame),
            None => self.socket.write_all(frame),
        };
        sent.context("send a request")
    }

    /// Reads the next response of a flexible version, and returns its body.
    ///
    /// # Errors
    /// When the connection breaks.
    pub fn receive(&mut self) -> Result<&[u8]> {
        let mut read_exact = |bytes: &mut [u8]| match self.tls.as_deref_mut() {
            Some(tls) => rustls::Stream::new(tls, &mut self.socket).read_exact(bytes),
            None => self.socket.read_exact(bytes),
        };
        let mut length = [0; 4];
        read_exact(&mut length).context("read an answer's length")?;
        self.answer.resize(u32::from_be_bytes(length) as usize, 0);
        read_exact(&mut self.answer).context("read an answer")?;
        ensure!(self.answer.len() > 5, "an answer of {} bytes", self.answer.len());
        Ok(&self.answer[5..]) // correlation id, no tagged fields
    }
}

impl Read for Socket {
    fn read(&mut self, bytes: &mut [u8]) -> io::Result<usize> {
        self.0.read(bytes)
    }
}

impl Write for Socket {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.get_mut().write(bytes)
    }

    fn write_vectored(&mut self, slices: &[IoSlice<'_>]) -> io::Result<usize> {
        self.0.get_mut().write_vectored(slices)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.0.get_mut().flush()
    }
}

/// A whole request frame of a flexible version, length and header included.
///
/// # Errors
/// When the version cannot carry a field.
pub fn frame<'a, Request: Message<'a>>(request: &Request, version: i16) -> Result<Vec<u8>> {
    ensure!(version >= Request::FLEXIBLE_MIN, "{} {version} is not flexible", Request::NAME);
    let mut writer = Writer::new();
    writer.int32(0); // the length, known at the end
    writer.int16(Request::KEY);
    writer.int16(version);
    writer.int32(1); // correlation id: answers come in order
    writer.int16(CLIENT_ID.len() as i16);
    writer.raw(CLIENT_ID.as_bytes());
    writer.unsigned_varint(0); // no tagged fields
    request.write(&mut writer, version).with_context(|| format!("write a {} of version {version}", Request::NAME))?;
    let mut frame = writer.into_bytes();
    let length = u32::try_from(frame.len() - 4).context("a frame is at most 2 GiB")?;
    frame[..4].copy_from_slice(&length.to_be_bytes());
    Ok(frame)
}
