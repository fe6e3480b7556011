//! The answer to a request, in the form in which the shell sends it.
//!
//! A reply consists of bytes with file spans spliced in, so fetched records bypass the broker's memory wherever the
//! shell can send directly from a file. A request that cannot be answered closes its connection. Inside this crate that
//! is a [`Failure`], which becomes a [`Close`] once the API and version are known.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use ottla_commit_log::{Descriptor, Span};
use ottla_waiting::{Disk, MaybeReady, Work};
use ottla_wire::ErrorCode;

use super::error_counts::ErrorCounts;
use super::response::{Encoded, Failure, Head};

/// A complete response, including its four-byte length prefix.
#[derive(Debug, Default)]
pub struct Reply {
    /// All bytes except the spliced spans.
    pub bytes: Vec<u8>,
    /// The file spans, ordered by their position in the response.
    pub splices: Vec<Splice>,
    /// How long the shell must stop reading from the connection after sending the reply, to enforce a quota (KIP-219).
    pub mute_ms: u32,
    /// The error codes in the response, for the metrics.
    pub errors: ErrorCounts,
}

/// A file span that is part of a reply.
#[derive(Debug)]
pub struct Splice {
    /// The index in `bytes` at which the span is inserted.
    pub at: usize,
    /// The file.
    pub descriptor: Arc<dyn Descriptor>,
    /// The span's position in the file.
    pub position: u64,
    /// The span's length in bytes.
    pub length: u32,
    /// The disk that holds the file. Sending the span may block on it.
    pub disk: Disk,
    /// The threads that read the span unless it is known to be cached.
    pub work: Work,
}

impl Reply {
    /// Returns the memory that the reply holds.
    pub fn memory(&self) -> usize {
        self.bytes.capacity() + self.splices.capacity() * size_of::<Splice>()
    }

    /// Returns the total length of the reply.
    pub fn length(&self) -> u64 {
        self.bytes.len() as u64 + self.splices.iter().map(|splice| u64::from(splice.length)).sum::<u64>()
    }
}

impl From<Encoded> for Reply {
    fn from(encoded: Encoded) -> Reply {
        debug_assert!(encoded.splices.is_empty(), "records in files need their spans");
        Reply { bytes: encoded.bytes, splices: Vec::new(), mute_ms: encoded.mute_ms, errors: encoded.errors }
    }
}

impl Encoded {
    /// Builds the reply by resolving each splice's tag, which is an index into `spans`.
    pub(crate) fn with_spans(self, spans: Vec<(Disk, Span)>) -> Reply {
        let mut spans: Vec<Option<(Disk, Span)>> = spans.into_iter().map(Some).collect();
        let splices = self.splices.iter().map(|splice| {
            let (disk, span) = spans[splice.tag as usize].take().expect("an answer names each span once");
            let work = if span.has_more { Work::Read } else { Work::Tail };
            Splice { at: splice.at, descriptor: span.file, position: span.position, length: span.length, disk, work }
        });
        let splices = splices.collect();
        Reply { bytes: self.bytes, splices, mute_ms: self.mute_ms, errors: self.errors }
    }
}

/// The outcome of a request.
#[derive(Debug)]
pub enum Answer {
    /// Send this reply.
    Reply(Reply),
    /// Send nothing: a produce with acks=0 succeeded.
    Silent {
        /// How long the shell must stop reading from the connection. Quotas also apply to these clients.
        mute_ms: u32,
    },
    /// Close the connection without a reply, for this reason.
    Close(Close),
}

impl From<Encoded> for Answer {
    fn from(encoded: Encoded) -> Answer {
        Answer::Reply(encoded.into())
    }
}

/// A request that has been handled as far as possible without waiting.
pub struct Handled {
    /// The answer. Dropping it cancels the request.
    pub answer: MaybeReady<Answer>,
    /// Only a produce can overlap, if none of its batches is refused and its client is not throttled.
    pub overlap: Overlap,
    /// Its share of [`WEIGHT_MAX`] while it overlaps.
    pub weight: usize,
    /// True for a follower's fetch, and for an AddPartitionsToTxn that only verifies. Kafka's metrics count these
    /// separately. The request only claims it, so it grants nothing.
    pub is_internal: bool,
}

/// The point from which a connection may start its next produce, although it still owes an answer.
#[derive(Clone, Debug)]
pub enum Overlap {
    /// The answer must be sent first.
    Never,
    /// The next produce cannot overtake any batch.
    Now,
    /// Batches wait for a disk or a coordinator. The poll of the answer that finds all of them appended sets the flag.
    OnceAppended(Arc<AtomicBool>),
}

impl Overlap {
    /// Returns whether that point has been reached.
    pub fn is_allowed(&self) -> bool {
        match self {
            Overlap::Never => false,
            Overlap::Now => true,
            Overlap::OnceAppended(flag) => flag.load(Ordering::Relaxed),
        }
    }

    /// Forbids the overlap unless a further condition holds.
    pub fn only_if(self, condition: bool) -> Overlap {
        if condition { self } else { Overlap::Never }
    }
}

/// The weight of the answers that a connection may owe, which bounds their memory. One unit is about one batch.
pub const WEIGHT_MAX: usize = 8 * WEIGHT_USUAL;

/// The weight of most answers. Idempotent producers have at most five requests in flight.
pub const WEIGHT_USUAL: usize = 1000;

impl From<MaybeReady<Answer>> for Handled {
    /// Wraps an answer that must be sent before the next request is handled.
    fn from(answer: MaybeReady<Answer>) -> Handled {
        Handled { answer, overlap: Overlap::Never, weight: WEIGHT_USUAL, is_internal: false }
    }
}

/// The return type of handlers that call the node: an answer that is available now or later.
pub(crate) type Answered = Result<MaybeReady<Answer>, Failure>;

/// Wraps a response that is available immediately.
pub(crate) fn now(encoded: Encoded) -> MaybeReady<Answer> {
    MaybeReady::Now(encoded.into())
}

impl Head {
    /// Returns the answer for a response. A failure closes the connection.
    pub(crate) fn conclude(self, response: Result<Encoded, Failure>) -> Answer {
        response.map_or_else(|failure| Answer::Close(failure.close(self)), Answer::from)
    }
}

impl Failure {
    /// Converts the failure to the reason that is reported to the shell.
    pub(crate) fn close(self, head: Head) -> Close {
        let (api, version) = (head.api.name(), head.version);
        match self {
            Failure::Unreadable(error) => Close::Body { api, version, reason: error.to_string() },
            Failure::Unwritable(error) => {
                tracing::error!(api, version, "cannot encode the response: {error}");
                Close::Unwritable(error.to_string())
            }
            Failure::NoController => Close::NoController,
            Failure::Undecided => Close::Undecided,
        }
    }
}

/// Why a connection is closed without an answer.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Close {
    /// The header is malformed, so the correlation id is unknown.
    #[error("malformed request header: {0}")]
    Header(String),
    /// This listener does not serve the API key or version. Only ApiVersions replies to an unknown version.
    #[error("{api} (API key {key}) version {version} is not served on this listener; the client id is {client_id:?}")]
    Unserved {
        /// The API.
        api: &'static str,
        /// The key.
        key: i16,
        /// The version.
        version: i16,
        /// The beginning of the client id.
        client_id: String,
    },
    /// The body is malformed.
    #[error("cannot decode {api} request version {version}: {reason}")]
    Body {
        /// The API.
        api: &'static str,
        /// The version.
        version: i16,
        /// The decoding error.
        reason: String,
    },
    /// This node is not the active controller and cannot reach one. The client has to try another node.
    #[error("no controller can be reached")]
    NoController,
    /// The client's principal is too long to be forwarded or stored.
    #[error("the principal has {0} bytes, which is too long")]
    LongPrincipal(usize),
    /// The request exceeds a limit, and its response has no field for an error or would be too large itself.
    #[error("{0}")]
    TooLarge(String),
    /// The controller's backlog is full. The client has to retry.
    #[error("too many requests are waiting for the controller")]
    Crowded,
    /// The request cannot wait for the policy any longer. The client has to retry.
    #[error("too many requests are waiting for the authorization service")]
    Undecided,
    /// The controller rejected the envelope in which the request was forwarded.
    #[error("the controller rejected the forwarded request: {}", .0.name())]
    Refused(ErrorCode),
    /// The response contains a value that its version cannot represent, such as a string that is too long.
    #[error("cannot encode the response: {0}")]
    Unwritable(String),
    /// A produce with acks=0 failed. Closing the connection is the only way to report that.
    #[error("a produce with acks=0 failed")]
    UnacknowledgedProduce(ErrorCounts),
}
