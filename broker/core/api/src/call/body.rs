//! Splits a request's frame into its [`Context`] and its undecoded [`Body`].

use std::borrow::Cow;

use ottla_config::BrokerConfig;
use ottla_vocabulary::Now;
use ottla_waiting::clipped;
use ottla_wire::{ApiKey, Budget, Message, Reader, RequestHeader, WireError};

use super::answer::Close;
use super::context::{Context, View};
use super::peer::Peer;
use super::response::Head;
use super::served::{is_served, is_version_served};

/// A request's body.
pub(crate) struct Body<'a> {
    pub(crate) frame: &'a [u8],
    pub(crate) reader: Reader<'a>,
    /// Bounds the memory that a request's count of entries does not cover: the partitions of a produce, and the copies
    /// and expansions of single fields.
    pub(crate) budget: Budget,
}

impl<'a> Body<'a> {
    /// Creates a body that starts at byte `begin` of the frame.
    pub(crate) fn new(frame: &'a [u8], begin: usize) -> Body<'a> {
        let mut reader = Reader::new(frame);
        reader.take(begin).expect("a header is part of its frame");
        Body { frame, reader, budget: Budget::for_frame(frame.len()) }
    }

    /// Returns the offset of the body in the frame. Valid only before anything has been read.
    pub(crate) fn begin(&self) -> usize {
        self.reader.position()
    }
}

/// Returns the most memory that handling one request may take: an eighth of the memory limit, or 1 GiB without one.
pub(crate) fn request_bytes_max(config: &BrokerConfig) -> usize {
    config.ottla.memory_limit.map_or(1 << 30, |limit| (limit / 8) as usize)
}

/// The longest principal that is served. Envelopes and delegation tokens hold it in a string of at most 32,767 bytes.
const PRINCIPAL_BYTES_MAX: usize = 32_000;

/// Reads the header of a request.
///
/// # Errors
/// Fails if the header is malformed, if the API or version is not served here, or if the peer's principal is too long.
/// ApiVersions accepts any version.
pub(crate) fn receive<'a>(
    now: Now,
    peer: &'a Peer,
    view: View<'a>,
    frame: &'a [u8],
) -> Result<(Context<'a>, Body<'a>), Close> {
    let mut reader = Reader::new(frame);
    let header = RequestHeader::read_frame(&mut reader).map_err(|error| Close::Header(error.to_string()));
    let (api, header) = header?;
    let version = header.request_api_version;
    let client_id = match header.client_id {
        Some(Cow::Borrowed(id)) => Some(id),
        // A reader always borrows.
        Some(Cow::Owned(_)) | None => None,
    };
    let answers_any_version = api == ApiKey::ApiVersions;
    if !is_served(api, peer.listener.role) || !(answers_any_version || is_version_served(api, version)) {
        let client_id = clipped(client_id.unwrap_or_default()).to_owned();
        return Err(Close::Unserved { api: api.name(), key: api.key(), version, client_id });
    }
    let principal_bytes = peer.principal.kind().len() + peer.principal.name().len();
    if PRINCIPAL_BYTES_MAX < principal_bytes {
        return Err(Close::LongPrincipal(principal_bytes));
    }
    let head = Head { api, version, correlation_id: header.correlation_id, throttle_ms: view.hooks.throttle_ms_min };
    let context = Context { now, head, peer, client_id, view, inquiry: None, veto: None };
    Ok((context, Body::new(frame, reader.position())))
}

/// Decodes a request in the version that its header names.
pub(crate) fn read<'a, M: Message<'a>>(context: &Context<'a>, reader: &mut Reader<'a>) -> Result<M, WireError> {
    M::read(reader, context.version())
}
