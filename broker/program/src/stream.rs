//! A connection in plaintext or over TLS.
//!
//! An enum rather than a trait, because `send` treats the two differently: in plaintext, records go from files to the socket
//! without entering the process.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncWrite, AsyncWriteExt, ReadBuf};
use tokio::net::TcpStream;
use tokio_rustls::TlsStream;

use crate::socket::{ReadAhead, Reading, Socket};

/// How long to wait for `close_notify` to be sent to a peer that does not read.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(1);

/// A connection.
#[derive(Debug)]
pub(crate) enum Stream {
    /// A connection in plaintext.
    Plain(Socket),
    /// A connection over TLS. Boxed, because its state has more than a kilobyte that plaintext connections do not need.
    Tls(Box<TlsStream<Socket>>),
}

impl Stream {
    /// Returns the underlying socket, to observe its state.
    pub(crate) fn socket(&self) -> &TcpStream {
        match self {
            Stream::Plain(socket) => socket.tcp(),
            Stream::Tls(stream) => stream.get_ref().0.tcp(),
        }
    }

    /// Lifts the limits for unauthenticated peers.
    pub(crate) fn on_authenticated(&mut self) {
        match self {
            Stream::Plain(socket) => socket.set_reading(Reading::Direct),
            Stream::Tls(stream) => stream.get_mut().0.set_reading(Reading::Ahead(ReadAhead::default())),
        }
    }

    /// See [`Socket::stop_reading`].
    pub(crate) fn stop_reading(&mut self) {
        match self {
            Stream::Plain(socket) => socket.stop_reading(),
            Stream::Tls(stream) => stream.get_mut().0.stop_reading(),
        }
    }

    /// Returns the number of bytes that were taken from the socket ahead of their use.
    pub(crate) fn read_ahead_bytes(&self) -> usize {
        if let Stream::Tls(stream) = self { stream.get_ref().0.read_ahead_bytes() } else { 0 }
    }

    /// Returns how the connection is secured, for messages.
    pub(crate) fn form(&self) -> &'static str {
        match self {
            Stream::Plain(_) => "in plaintext",
            Stream::Tls(_) => "over TLS",
        }
    }

    /// Closes the connection. Over TLS this sends `close_notify` first, which tells the peer that nothing was cut off.
    pub(crate) async fn close(self) {
        if let Stream::Tls(mut stream) = self {
            // The peer may have disconnected already.
            let _ = tokio::time::timeout(CLOSE_TIMEOUT, stream.shutdown()).await;
        }
    }
}

impl AsyncRead for Stream {
    fn poll_read(self: Pin<&mut Self>, cx: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        match self.get_mut() {
            Stream::Plain(socket) => Pin::new(socket).poll_read(cx, buffer),
            Stream::Tls(stream) => match ready!(Pin::new(stream).poll_read(cx, buffer)) {
                // Many clients close without `close_notify`. That is safe here, because frames carry their length.
                Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => Poll::Ready(Ok(())),
                read => Poll::Ready(read),
            },
        }
    }
}

impl AsyncWrite for Stream {
    fn poll_write(self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        match self.get_mut() {
            Stream::Plain(socket) => Pin::new(socket).poll_write(cx, bytes),
            Stream::Tls(stream) => Pin::new(stream).poll_write(cx, bytes),
        }
    }

    fn poll_flush(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        match self.get_mut() {
            Stream::Plain(socket) => Pin::new(socket).poll_flush(cx),
            Stream::Tls(stream) => Pin::new(stream).poll_flush(cx),
        }
    }

    fn poll_shutdown(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        match self.get_mut() {
            Stream::Plain(socket) => Pin::new(socket).poll_shutdown(cx),
            Stream::Tls(stream) => Pin::new(stream).poll_shutdown(cx),
        }
    }
}
