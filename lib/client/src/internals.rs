//! The parts that this crate's tests use. They are not in the API, and may change in any release.
//!
//! Tests beside the code would make cargo compile the crate twice.

use std::time::Duration;

use ottla_wire::Message;
use tokio::io::DuplexStream;

use crate::admin::configs::Origin;
pub use crate::consumer::batches::{BatchReader, Part};
pub use crate::consumer::fetch::topics as fetch_topics;
pub use crate::consumer::legacy::upgrade;
pub use crate::dial::race;
use crate::error::ClientError;
pub use crate::group::range::{assign, read_assignment, read_subscription, write_assignment, write_subscription};
pub use crate::leaders::{AGE_MAX, Leaders, QUIET_MAX, SILENCE_MAX};
pub use crate::metadata::{Leader, Topic};
pub use crate::producer::partitioner::{Partitioner, murmur2};
use crate::socket::{Bounds, Socket};
use crate::tls::TlsError;

/// Returns the retention that the brokers' values below a level amount to.
pub fn retention_ms(known: &[(String, Option<String>, Origin)], level: Origin) -> Option<i64> {
    crate::admin::retention::milliseconds(known, level)
}

/// Returns the number of certificates that are read from PEM.
pub fn certificate_count(text: &[u8]) -> Result<usize, TlsError> {
    crate::tls::certificates(text, "authorities").map(|certificates| certificates.len())
}

/// Returns the capacity of a socket's buffer for responses.
pub fn buffer_bytes(socket: &Socket) -> usize {
    socket.answer.capacity()
}

/// Pipelines requests over `stream` instead of the socket's own. Each response counts as announcing `throttle`.
pub async fn call_all_over<'a, Request: Message<'a>>(
    mut socket: Socket,
    stream: DuplexStream,
    bounds: Bounds,
    requests: &[Request],
    throttle: Duration,
) -> Result<(), ClientError> {
    // The broker's connection stays open.
    let _open = std::mem::replace(&mut socket.stream, Box::new(stream));
    socket.call_all(bounds, requests, |_, _| Ok(throttle)).await
}
