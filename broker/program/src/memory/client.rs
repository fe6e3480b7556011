//! Counts the memory of one client's connection: its fixed cost, and the buffers that fill while it is held back or reads slowly.
//!
//! Back-pressure is not free, because each waiting connection keeps a full socket. When those exceed their budget, a connection
//! answers the requests that it has begun, discards the others, and closes. Its client then backs off and retries.

use std::future::pending;
use std::time::Duration;

use super::sockets::{LARGE_BYTES, SocketBuffers};
use super::{Caller, Lane, Memory, Share};
use crate::listener::connections_max_of;
use crate::shell::Shell;
use crate::stream::Stream;

/// The task, the buffer for small frames and the kernel's socket.
const CONNECTION_BYTES: usize = 10 << 10;
/// The same with the keys and buffers of TLS.
pub(crate) const TLS_CONNECTION_BYTES: usize = 20 << 10;
/// A large response that is read slowly: a piece before and after its encryption, the smallest lease and one packet.
const SENDING_BYTES: usize = 112 << 10;
/// The smallest receive buffer, and the bytes that TLS reads ahead.
const FULL_SOCKET_BYTES: usize = 192 << 10;
/// Fewer unread bytes never close a connection.
const UNREAD_BYTES_MIN: usize = 4 << 10;
/// The pauses between the measurements of a waiting connection double from the first to the second.
const PAUSE_MIN: Duration = Duration::from_millis(10);
const PAUSE_MAX: Duration = Duration::from_secs(1);

#[derive(Debug)]
pub(crate) struct ClientMemory<'a> {
    memory: &'a Memory,
    caller: Caller,
    _fixed: Share,
    pub(crate) buffers: SocketBuffers<'a>,
    unread: Option<Share>,
    unread_lane: Lane,
    /// True once its unread requests did not fit. They are discarded from then on.
    pub(crate) has_overflowed: bool,
}

impl<'a> ClientMemory<'a> {
    /// Reserves the fixed cost, if it fits.
    pub(crate) fn new(shell: &'a Shell, listener: &str, caller: Caller, stream: &Stream) -> Option<ClientMemory<'a>> {
        let memory = &shell.memory;
        let bytes = if matches!(stream, Stream::Tls(_)) { TLS_CONNECTION_BYTES } else { CONNECTION_BYTES };
        let config = shell.node.config();
        let is_overridden =
            config.values.is_set("max.connections") || connections_max_of(&config.network, listener).is_some();
        let mut fixed = memory.connections.charge(caller, if is_overridden { bytes } else { 0 });
        let buffers = SocketBuffers::new(&memory.receive_buffers, &memory.send_buffers);
        fixed.try_grow(bytes).then(|| ClientMemory {
            memory,
            caller,
            _fixed: fixed,
            buffers,
            unread: None,
            unread_lane: Lane::Unread,
            has_overflowed: false,
        })
    }

    /// Takes over the lane of the connection's frames, for the requests that wait behind them.
    pub(crate) fn set_lane(&mut self, lane: Lane) {
        self.unread_lane = if lane == Lane::Slow { Lane::Unread } else { Lane::UnreadFast };
    }

    /// Sizes the receive buffer for a request.
    pub(crate) fn size_socket(&mut self, stream: &Stream, length: usize) {
        self.buffers.on_request(stream.socket(), length, &self.memory.stalled);
    }

    /// Sizes the receive buffer after a request, and counts the requests behind this one.
    pub(crate) fn on_request(&mut self, stream: &Stream, length: usize) -> Result<(), String> {
        self.size_socket(stream, length);
        if LARGE_BYTES <= length && self.memory.is_limited { self.count_or_discard_unread(stream) } else { Ok(()) }
    }

    /// Releases the receive buffer, because all requests that were read are answered.
    pub(crate) fn on_idle(&mut self, stream: &Stream) {
        if self.unread.is_none() || unread_bytes(stream) < UNREAD_BYTES_MIN {
            self.buffers.on_idle();
            self.unread = None;
        }
    }

    /// Counts the bytes that arrive while the connection is not read. Completes with the reason to close it if they do not fit.
    pub(crate) async fn overflow(&mut self, stream: &Stream) -> String {
        // A long poll sends nothing, and needs no timer.
        if !self.memory.is_limited || (stream.read_ahead_bytes() == 0 && stream.socket().readable().await.is_err()) {
            return pending().await;
        }
        let mut pause = PAUSE_MIN;
        loop {
            if let Err(reason) = self.count_or_discard_unread(stream) {
                return reason;
            }
            tokio::time::sleep(pause).await;
            pause = PAUSE_MAX.min(2 * pause);
        }
    }

    /// The share covers a full socket, and stays until the connection has caught up. So new connections are closed rather than those
    /// that make progress.
    pub(crate) fn count_or_discard_unread(&mut self, stream: &Stream) -> Result<(), String> {
        let bytes = unread_bytes(stream);
        if self.has_overflowed {
            discard(stream, bytes);
        }
        if self.has_overflowed || bytes < UNREAD_BYTES_MIN {
            self.unread = None;
            return Ok(());
        }
        let share =
            self.unread.get_or_insert_with(|| self.memory.stalled.charge(self.caller.in_lane(self.unread_lane), 0));
        let when_full = bytes.max(FULL_SOCKET_BYTES);
        if when_full < share.bytes() {
            share.resize(when_full);
        } else if !share.try_grow(if bytes < LARGE_BYTES { bytes } else { when_full }) {
            self.has_overflowed = true;
            self.memory.stalled.usage.count_refusal();
            return Err(format!(
                "no memory is left to hold back {bytes} bytes of its requests; raise the memory limit"
            ));
        }
        Ok(())
    }

    /// Returns the wait for the buffers of a response, if it needs any.
    pub(crate) fn reserve_sending(
        &self,
        caller: Caller,
        length: usize,
    ) -> Option<impl Future<Output = Share> + use<'a>> {
        let memory = self.memory;
        (memory.is_limited && LARGE_BYTES <= length).then(|| memory.stalled.reserve(caller, SENDING_BYTES))
    }
}

fn discard(stream: &Stream, bytes: usize) {
    let mut piece = [0; 16 << 10];
    let _has_gone =
        (0..bytes).step_by(piece.len()).try_for_each(|_| rustix::io::read(stream.socket(), &mut piece).map(drop));
}

/// Returns the bytes that have arrived, but have not been read.
pub(crate) fn unread_bytes(stream: &Stream) -> usize {
    rustix::io::ioctl_fionread(stream.socket()).unwrap_or(0) as usize + stream.read_ahead_bytes()
}
