//! The limits of a server. Together they bound its memory and the time that a client can hold any part of it.

use std::time::Duration;

use crate::budget;

/// The memory of a connection with a request in progress, apart from the bodies.
const CONNECTION_BYTES: usize = 24 * 1024;
/// The share of the memory limit for `buffered_bytes_max`.
const BUFFERED_PERCENT: u64 = 10;

/// The limits of one listener.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// At this number a new connection replaces those that have waited longest for their clients, or else one of the
    /// address with the most. If it had to wait instead, one client could lock everybody out.
    pub connections_max: usize,
    /// The size of a request line with its headers.
    pub head_bytes_max: usize,
    /// The size of a request's body.
    pub body_bytes_max: usize,
    /// The memory of all handshakes, requests and responses in progress. Beyond it, slow clients are disconnected, and
    /// if that does not help, new requests get 503. Those of other callers still pass if one caller holds nearly all.
    pub buffered_bytes_max: usize,
    /// If true, sockets queue little output, and unsent responses must fit in `buffered_bytes_max`.
    pub has_memory_limit: bool,
    /// How long a connection may be open without a request.
    pub idle_time_max: Duration,
    /// The time for a TLS handshake, and for the headers of a request from their first byte.
    pub head_time_max: Duration,
    /// The time for the body of a request.
    pub body_time_max: Duration,
    /// How long a client may accept nothing of a response. Server-sent events must also be acknowledged within this time.
    pub write_stall_max: Duration,
    /// How long requests in progress may take once the server stops.
    pub stop_time_max: Duration,
}

impl Default for Limits {
    fn default() -> Limits {
        // A record or a schema of 1 MiB, with room for base64 or JSON escapes.
        Limits::with_bodies(4 * 1024 * 1024)
    }
}

impl Limits {
    /// Returns the default limits for bodies up to a size. They follow the memory limit, but one such body always fits.
    pub fn with_bodies(body_bytes_max: usize) -> Limits {
        let share = budget::share(BUFFERED_PERCENT);
        let has_memory_limit = share < usize::MAX;
        // Under a limit, the buffers also hold the output that the sockets would otherwise take.
        let wanted_bytes = if has_memory_limit { 192 << 20 } else { 64 << 20 };
        let buffered_bytes_max = (4 * body_bytes_max).max(wanted_bytes).min(share);
        Limits {
            // About 20 MiB if all are idle and plaintext.
            connections_max: budget::slots(15, CONNECTION_BYTES).min(16_384),
            // Twice the default of Jetty and Vert.x, because access tokens can be large.
            head_bytes_max: 16 * 1024,
            body_bytes_max,
            buffered_bytes_max: buffered_bytes_max.max(body_bytes_max + 1024 * 1024),
            has_memory_limit,
            // Longer than load balancers keep connections, so that they never send a request into a closing one.
            idle_time_max: Duration::from_secs(11 * 60),
            head_time_max: Duration::from_secs(10),
            body_time_max: Duration::from_secs(30),
            write_stall_max: Duration::from_secs(30),
            // A third of Kubernetes' default grace period.
            stop_time_max: Duration::from_secs(10),
        }
    }
}
