//! A connection's bytes, in plaintext or over TLS. The stream counts them, can put back bytes that were read too early,
//! fails when its client stops reading, and notices when a response has left the process.

use std::io::{self, IoSlice};
use std::mem::MaybeUninit;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::task::{Context, Poll, ready};

use rustix::net::sockopt::set_tcp_user_timeout;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;
use tokio::time::Sleep;

use crate::connection_set::Link;
use crate::counters::Limit;
use crate::exchange::{BUFFER_BYTES_MAX, Progress};

/// A plaintext or TLS socket.
pub(crate) trait Socket: AsyncRead + AsyncWrite + Send + Sync + Unpin {
    fn tcp(&self) -> &TcpStream;
}

impl Socket for TcpStream {
    fn tcp(&self) -> &TcpStream {
        self
    }
}

impl Socket for tokio_rustls::server::TlsStream<TcpStream> {
    fn tcp(&self) -> &TcpStream {
        self.get_ref().0
    }
}

impl Socket for tokio_rustls::client::TlsStream<TcpStream> {
    fn tcp(&self) -> &TcpStream {
        self.get_ref().0
    }
}

/// A client's connection, as an [upgrade](crate::upgrade) gets it. Writes fail if the client stops reading. Reads have no
/// time limit.
pub struct Stream {
    socket: Box<dyn Socket>,
    link: Arc<Link>,
    /// Bytes that have been received and are read first.
    pub(crate) unread: Vec<u8>,
    pub(crate) progress: Arc<Progress>,
    /// Runs while the socket takes nothing.
    stall: Option<Pin<Box<Sleep>>>,
}

impl Stream {
    pub(crate) fn new(socket: Box<dyn Socket>, link: Arc<Link>) -> Stream {
        Stream { socket, link, unread: Vec::new(), progress: Arc::default(), stall: None }
    }

    /// Waits for bytes without holding a buffer, and appends them to the unread ones. The end of the stream is an error.
    pub(crate) async fn receive(&mut self) -> io::Result<()> {
        std::future::poll_fn(|context| {
            let mut space = [MaybeUninit::uninit(); 4096];
            let mut buffer = ReadBuf::uninit(&mut space);
            ready!(self.poll_socket(context, &mut buffer))?;
            self.unread.extend_from_slice(buffer.filled());
            Poll::Ready(if buffer.filled().is_empty() { Err(io::ErrorKind::UnexpectedEof.into()) } else { Ok(()) })
        })
        .await
    }

    fn poll_socket(&mut self, context: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        let before = buffer.filled().len();
        ready!(Pin::new(&mut self.socket).poll_read(context, buffer))?;
        self.link.set.counters.bytes_read.fetch_add((buffer.filled().len() - before) as u64, Relaxed);
        Poll::Ready(Ok(()))
    }

    /// Applies the time limit to the outcome of an operation that writes.
    fn limit<T>(&mut self, context: &mut Context<'_>, outcome: Poll<io::Result<T>>) -> Poll<io::Result<T>> {
        let link = &self.link;
        if outcome.is_ready() {
            if self.stall.take().is_some() {
                link.work();
            }
            return outcome;
        }
        let stall = self.stall.get_or_insert_with(|| {
            link.wait();
            link.hold_at_least(BUFFER_BYTES_MAX);
            Box::pin(tokio::time::sleep(link.set.limits.write_stall_max))
        });
        ready!(stall.as_mut().poll(context));
        link.set.on_limit(Limit::WriteStall);
        Poll::Ready(Err(io::Error::new(io::ErrorKind::TimedOut, Limit::WriteStall.describe(&link.set.limits))))
    }
}

impl AsyncRead for Stream {
    fn poll_read(self: Pin<&mut Self>, context: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        let stream = self.get_mut();
        if stream.unread.is_empty() {
            return stream.poll_socket(context, buffer);
        }
        let count = stream.unread.len().min(buffer.remaining());
        buffer.put_slice(&stream.unread[..count]);
        stream.unread = stream.unread[count..].to_vec();
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for Stream {
    fn poll_write(self: Pin<&mut Self>, context: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        self.poll_write_vectored(context, &[IoSlice::new(bytes)])
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let outcome = Pin::new(&mut self.socket).poll_write_vectored(context, slices);
        if outcome.is_pending() && self.link.set.limits.has_memory_limit {
            self.link.hold_at_least(slices.iter().map(|slice| slice.len()).sum());
        }
        let count = ready!(self.limit(context, outcome))?;
        self.link.set.counters.bytes_written.fetch_add(count as u64, Relaxed);
        Poll::Ready(Ok(count))
    }

    fn is_write_vectored(&self) -> bool {
        true
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        let outcome = Pin::new(&mut self.socket).poll_flush(context);
        ready!(self.limit(context, outcome))?;
        if self.progress.on_flush(&self.link) {
            // Events have no replies, so only TCP can notice a client that has vanished. By default it takes 15 minutes.
            let millis = i32::try_from(self.link.set.limits.write_stall_max.as_millis()).unwrap_or(i32::MAX);
            set_tcp_user_timeout(self.socket.tcp(), millis.unsigned_abs())?;
        }
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        let outcome = Pin::new(&mut self.socket).poll_shutdown(context);
        self.limit(context, outcome)
    }
}

impl std::fmt::Debug for Stream {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Stream(..)")
    }
}
