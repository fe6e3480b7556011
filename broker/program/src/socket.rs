//! The TCP socket below a `stream`. Before authentication it charges what it receives to `login_memory`; afterwards it can read
//! ahead for TLS, because rustls asks for only 4 KiB at a time, which costs five system calls for a full record.

use std::io::{self, IoSlice};
use std::pin::{Pin, pin};
use std::task::{Context, Poll, ready};

use socket2::SockRef;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;

use crate::login_memory::Claim;

/// Four TLS records. The buffer exists only while data keeps arriving.
const AHEAD_BYTES: usize = 64 << 10;

/// A connected socket.
#[derive(Debug)]
pub(crate) struct Socket {
    tcp: TcpStream,
    reading: Reading,
}

/// How a socket is read.
#[derive(Debug)]
pub(crate) enum Reading {
    /// Straight into the caller's buffer.
    Direct,
    /// The same, charged to the budget of unauthenticated connections.
    Charged(Claim),
    /// In large pieces.
    Ahead(ReadAhead),
}

/// Bytes that were received before the caller asked for them.
#[derive(Debug, Default)]
pub(crate) struct ReadAhead {
    bytes: Vec<u8>,
    consumed: usize,
    /// Whether the last read filled its buffer, so that more is probably waiting.
    expects_more: bool,
}

impl From<TcpStream> for Socket {
    fn from(tcp: TcpStream) -> Socket {
        Socket::new(tcp, Reading::Direct)
    }
}

impl Socket {
    pub(crate) fn new(tcp: TcpStream, reading: Reading) -> Socket {
        Socket { tcp, reading }
    }

    pub(crate) fn tcp(&self) -> &TcpStream {
        &self.tcp
    }

    /// Changes how the socket is read from now on.
    pub(crate) fn set_reading(&mut self, reading: Reading) {
        assert_eq!(self.read_ahead_bytes(), 0, "no received bytes are dropped");
        self.reading = reading;
    }

    /// Frees the bytes that were read ahead, and keeps the peer from sending many more. The stream then has a gap.
    pub(crate) fn stop_reading(&mut self) {
        self.reading = Reading::Direct;
        if let Err(error) = SockRef::from(&self.tcp).set_recv_buffer_size(0) {
            tracing::debug!("set SO_RCVBUF: {error}");
        }
    }

    /// Returns the number of received bytes that wait here rather than in the kernel.
    pub(crate) fn read_ahead_bytes(&self) -> usize {
        if let Reading::Ahead(ahead) = &self.reading { ahead.bytes.len().saturating_sub(ahead.consumed) } else { 0 }
    }
}

impl ReadAhead {
    fn poll_read(
        &mut self,
        tcp: &mut TcpStream,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        if self.bytes.is_empty() {
            if !self.expects_more {
                ready!(Pin::new(tcp).poll_read(cx, buffer))?;
                self.expects_more = buffer.remaining() == 0;
                return Poll::Ready(Ok(()));
            }
            let mut bytes = Vec::with_capacity(AHEAD_BYTES);
            let count = ready!(pin!(tcp.read_buf(&mut bytes)).poll(cx))?;
            *self = ReadAhead { bytes, consumed: 0, expects_more: buffer.remaining() <= count };
        }
        let count = buffer.remaining().min(self.bytes.len() - self.consumed);
        buffer.put_slice(&self.bytes[self.consumed..][..count]);
        self.consumed += count;
        if self.consumed == self.bytes.len() {
            self.bytes = Vec::new();
        }
        Poll::Ready(Ok(()))
    }
}

impl AsyncRead for Socket {
    fn poll_read(self: Pin<&mut Self>, cx: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        let Socket { tcp, reading } = self.get_mut();
        match reading {
            Reading::Direct => Pin::new(tcp).poll_read(cx, buffer),
            Reading::Ahead(ahead) => ahead.poll_read(tcp, cx, buffer),
            Reading::Charged(claim) => {
                let before = buffer.filled().len();
                ready!(Pin::new(tcp).poll_read(cx, buffer))?;
                claim.charge(buffer.filled().len() - before);
                Poll::Ready(Ok(()))
            }
        }
    }
}

impl AsyncWrite for Socket {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.tcp).poll_write(cx, bytes)
    }

    // Lets rustls send several records with one system call.
    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.tcp).poll_write_vectored(cx, slices)
    }

    fn is_write_vectored(&self) -> bool {
        self.tcp.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.tcp).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.tcp).poll_shutdown(cx)
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::AsyncWriteExt;

    use super::*;

    #[tokio::test]
    async fn bytes_that_are_read_ahead_arrive_in_order_and_leave_no_buffer_behind() {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let mut near = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
        let mut far = Socket::new(listener.accept().await.unwrap().0, Reading::Ahead(ReadAhead::default()));
        let mut has_read_ahead = false;
        for length in [1, 4096, 300_000, 7, AHEAD_BYTES] {
            let sent: Vec<u8> = (0..length).map(|place| (place % 251) as u8).collect();
            let mut received = vec![0; length];
            let receive = async {
                for piece in received.chunks_mut(4096) {
                    far.read_exact(piece).await.unwrap();
                    has_read_ahead |= 0 < far.read_ahead_bytes();
                }
            };
            tokio::join!(near.write_all(&sent), receive).0.unwrap();
            assert!(sent == received);
            assert!(matches!(&far.reading, Reading::Ahead(ahead) if ahead.bytes.capacity() == 0));
        }
        assert!(has_read_ahead);
        drop(near);
        assert_eq!(far.read(&mut [0]).await.unwrap(), 0);
    }
}
