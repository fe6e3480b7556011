//! Bounds the kernel's buffers of clients' sockets. Linux grows each to megabytes, and charges them to the container.
//!
//! A connection that moves much data leases a fraction of the remaining budget, for as long as a large
//! message is in progress. So a few connections keep large buffers, and many converge on equal ones. No connection waits for a lease.

use std::sync::Arc;

use ottla_waiting::{Charge, Usage};
use socket2::SockRef;
use tokio::net::TcpStream;

use super::TransientBudget;

/// Smaller messages take no lease. Clients have only a few of them in flight.
pub(crate) const LARGE_BYTES: usize = 32 << 10;
/// The largest lease. With default settings, clients have about this much in flight.
const LEASE_BYTES_MAX: usize = 4 << 20;
/// The buffer with which Linux starts. The peer already knows that window.
const RECEIVE_BYTES_MIN: usize = 128 << 10;
/// One TLS record.
const UNSENT_BYTES_MIN: usize = 16 << 10;

#[derive(Debug)]
struct Lease<'a> {
    /// The leases of all sockets in this direction.
    leases: &'a Usage,
    /// The limit that the socket has. It is left alone while this is the largest lease.
    limit: usize,
    /// The limit, or 0 while the lease is released.
    held: Charge,
}

impl Lease<'_> {
    /// Takes or renews the lease, and returns whether its limit has changed. It ignores small changes, because shrinking a
    /// receive buffer drops the packets in flight.
    fn renew(&mut self, bytes_min: usize, bytes_max: usize) -> bool {
        self.held.resize(0);
        let fair = (self.leases.free_bytes() as usize / 8).clamp(bytes_min, bytes_max);
        let has_changed = !(self.limit / 2..self.limit * 2).contains(&fair);
        if has_changed {
            self.limit = fair;
        }
        self.held.resize(self.limit as u64);
        has_changed
    }
}

/// The leases of one connection.
#[derive(Debug)]
pub(crate) struct SocketBuffers<'a> {
    receive: Lease<'a>,
    send: Lease<'a>,
}

impl<'a> SocketBuffers<'a> {
    pub(super) fn new(receive: &'a Arc<Usage>, send: &'a Arc<Usage>) -> SocketBuffers<'a> {
        let lease = |leases: &'a Arc<Usage>| Lease { leases, limit: LEASE_BYTES_MAX, held: leases.charge(0) };
        SocketBuffers { receive: lease(receive), send: lease(send) }
    }

    /// Sizes the receive buffer for a request. It shrinks as the sockets fill the budget `stalled`, and grows again once that is empty.
    pub(super) fn on_request(&mut self, socket: &TcpStream, length: usize, stalled: &TransientBudget) {
        // The client has presumably read its last response.
        self.send.held.resize(0);
        if length < LARGE_BYTES || self.receive.leases.budget() == u64::MAX {
            return;
        }
        // A few dozen sockets must be able to fill at once.
        let total = stalled.total();
        let bytes_max = match stalled.usage.bytes() as usize {
            0 => (total / 32).clamp(RECEIVE_BYTES_MIN, LEASE_BYTES_MAX),
            used => ((total / 2).saturating_sub(used) / 16).clamp(RECEIVE_BYTES_MIN, self.receive.limit),
        };
        // Linux doubles the value, to allow for its own overhead.
        if self.receive.renew(RECEIVE_BYTES_MIN, bytes_max)
            && let Err(error) = SockRef::from(socket).set_recv_buffer_size(self.receive.limit / 2)
        {
            tracing::debug!("set SO_RCVBUF: {error}");
        }
    }

    /// Releases the receive buffer's lease.
    pub(super) fn on_idle(&mut self) {
        self.receive.held.resize(0);
    }

    /// Limits the unsent bytes before a response, and returns that limit. Bytes in flight do not count, so distant consumers
    /// keep their speed.
    pub(crate) fn on_response(&mut self, socket: &TcpStream, length: usize) -> usize {
        if LARGE_BYTES <= length
            && self.send.renew(UNSENT_BYTES_MIN, LEASE_BYTES_MAX)
            && let Err(error) = SockRef::from(socket).set_tcp_notsent_lowat(self.send.limit as u32)
        {
            tracing::debug!("set TCP_NOTSENT_LOWAT: {error}");
        }
        self.send.limit
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_few_sockets_stay_untouched_and_many_share_the_budget() {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let socket = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
        let options = || {
            (SockRef::from(&socket).recv_buffer_size().unwrap(), SockRef::from(&socket).tcp_notsent_lowat().unwrap())
        };
        let stalled = &TransientBudget::new(usize::MAX);
        let untouched = options();
        let receive = Arc::new(Usage::within(64 << 20));
        let send = Arc::new(Usage::within(64 << 20));
        let mut all = Vec::from_iter((0..100).map(|_| SocketBuffers::new(&receive, &send)));
        let exchange = |some: &mut [SocketBuffers<'_>]| {
            for one in some {
                one.on_request(&socket, 1 << 20, stalled);
                one.on_response(&socket, 1 << 20);
            }
        };
        for one in &mut all {
            one.on_request(&socket, 1 << 20, stalled);
            one.on_idle();
        }
        exchange(&mut all[..8]);
        assert_eq!(options(), untouched);
        exchange(&mut all[8..]);
        assert_eq!(options(), (RECEIVE_BYTES_MIN, UNSENT_BYTES_MIN as u32));
        assert!(send.bytes() <= (64 << 20) + 100 * UNSENT_BYTES_MIN as u64);
        (0..20).for_each(|_| exchange(&mut all));
        assert!(all.iter().all(|one| (150_000..2_500_000).contains(&one.send.limit)) && receive.bytes() <= 64 << 20);
        drop(all);
        assert_eq!([receive.bytes(), send.bytes()], [0, 0]);
    }
}
