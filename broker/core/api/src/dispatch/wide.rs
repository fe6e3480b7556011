//! Limits the width of a request: the number of its topics, partitions, groups and other entries.
//!
//! An entry takes a few bytes in a frame, and hundreds while it is handled. So the entries are counted before a handler
//! sees them, which allocates nothing. The shell reserves their memory, and a request that needs more than any request
//! may take is refused. Handlers can therefore collect the arrays of a request freely.

use ottla_config::memory::LIMIT;
use ottla_wire::{
    AlterPartitionRequest, ApiKey, Budget, ElectLeadersRequest, EnvelopeRequest, FetchRequest, Message, Reader,
    RequestHeader,
};

use super::refusals;
use crate::call::{Answer, Apis, Body, Close, Context, request_bytes_max};
use crate::handlers::fetch::replica_id;

/// The memory of one entry in the costliest handlers except Fetch, from its decoding to its part of the response.
pub const ENTRY_BYTES: usize = 512;

/// A request with up to this many entries reserves no memory for them.
const USUAL_ENTRIES_MAX: usize = 2048;

/// A fetch of up to this size cannot read more partitions than that, so it is not counted.
const USUAL_FETCH_BYTES_MAX: usize = 16 * USUAL_ENTRIES_MAX;

/// The length of a topic name that an entry has room to quote.
const QUOTED_BYTES_MAX: usize = 64;

/// The claimed purpose of a wide request, which selects the budget that the request waits for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Purpose {
    /// Replication, or the end of a transaction. The requests of clients wait for these.
    Replication,
    /// A consumer's fetch.
    Consumption,
    /// A client's request that a broker has forwarded.
    Forwarding,
    /// Any other request.
    Other,
}

impl Apis {
    /// Returns the purpose of a frame with very many entries, and the memory to reserve before it is handled.
    ///
    /// A produce is left out, because its records outweigh its entries.
    pub fn width(&self, frame: &[u8]) -> Option<(Purpose, usize)> {
        let is = |api: ApiKey| frame.starts_with(&api.key().to_be_bytes());
        let (usual_bytes_max, entry_bytes) = match is(ApiKey::Fetch) {
            // A fetch also keeps its entries in a session.
            true => (USUAL_FETCH_BYTES_MAX, 2 * ENTRY_BYTES),
            false => (USUAL_ENTRIES_MAX, ENTRY_BYTES),
        };
        if frame.len() <= usual_bytes_max || is(ApiKey::Produce) {
            return None;
        }
        let (api, version, mut body) = split(frame)?;
        let (purpose, entries) = match api {
            ApiKey::Fetch => {
                let is_consumer = replica_id(version, &FetchRequest::read(&mut body, version).ok()?) < 0;
                (if is_consumer { Purpose::Consumption } else { Purpose::Replication }, body.entries())
            }
            ApiKey::Envelope => {
                let envelope = EnvelopeRequest::read(&mut body, version).ok()?;
                let (api, version, body) = split(&envelope.request_data)?;
                (Purpose::Forwarding, entries(api, version, body)?)
            }
            ApiKey::OffsetForLeaderEpoch | ApiKey::WriteTxnMarkers => {
                (Purpose::Replication, entries(api, version, body)?)
            }
            _ => (Purpose::Other, entries(api, version, body)?),
        };
        if entries <= USUAL_ENTRIES_MAX {
            return None;
        }
        // The refusal of a wider request stays within the same limit.
        Some((purpose, request_bytes_max(&self.node.config()).min(entries * entry_bytes)))
    }
}

/// Returns the refusal of a request that has too many entries for the memory limit.
pub(super) fn check(apis: &Apis, context: &Context<'_>, body: &Body<'_>) -> Option<Answer> {
    let entries_max = request_bytes_max(context.view.config) / ENTRY_BYTES;
    let entries = entries_beyond(entries_max, context, body)?;
    let reason = format!(
        "a request may name {entries_max} topics, partitions and other entries (got {entries}); \
         raise the memory limit ({LIMIT})"
    );
    Some(refuse_request(apis, context, body, reason))
}

/// Returns the number of a request's entries, if it has more than `entries_max`.
pub(super) fn entries_beyond(entries_max: usize, context: &Context<'_>, body: &Body<'_>) -> Option<usize> {
    // Each entry takes at least one byte.
    if body.frame.len() <= entries_max {
        return None;
    }
    entries(context.head.api, context.version(), body.reader.clone()).filter(|entries| entries_max < *entries)
}

/// Refuses a whole request with POLICY_VIOLATION, or closes its connection if that is impossible.
pub(super) fn refuse_request(apis: &Apis, context: &Context<'_>, body: &Body<'_>, reason: String) -> Answer {
    apis.log_refusal(context, &reason);
    let mut budget = Budget::of(request_bytes_max(context.view.config));
    match refusals::response(context, body.reader.clone(), &reason, &mut budget) {
        Some(response) => response.into(),
        None => Answer::Close(Close::TooLarge(reason)),
    }
}

/// Returns the API, the version and the body of a frame.
pub(super) fn split(frame: &[u8]) -> Option<(ApiKey, i16, Reader<'_>)> {
    let mut reader = Reader::new(frame);
    let (api, header) = RequestHeader::read_frame(&mut reader).ok()?;
    Some((api, header.request_api_version, reader))
}

/// Counts the entries of a request. Returns `None` if it is malformed, which its handler reports, or has no entries.
fn entries(api: ApiKey, version: i16, mut body: Reader<'_>) -> Option<usize> {
    if api == ApiKey::AlterPartition {
        // A leader cannot split its changes, so each in-sync replica counts only as the 32 bytes that it takes.
        let request = AlterPartitionRequest::read(&mut body, version).ok()?;
        let changes: usize = request.topics.iter().map(|topic| 1 + topic.partitions.len()).sum();
        return Some(changes + (body.entries() - changes) * 32 / ENTRY_BYTES);
    }
    if api == ApiKey::ElectLeaders {
        // The error of each partition may quote its topic, in the decision and in the response's growing buffer.
        let request = ElectLeadersRequest::read(&mut body, version).ok()?;
        let topics = request.topic_partitions.iter().flatten();
        let quoted = topics.map(|topic| topic.topic.len().saturating_sub(QUOTED_BYTES_MAX) * topic.partitions.len());
        return Some(body.entries() + 4 * quoted.sum::<usize>() / ENTRY_BYTES);
    }
    refusals::walk(api, version, &mut body)?;
    if api == ApiKey::BrokerRegistration {
        // A broker cannot split the list of its replicas, and the response repeats none of them.
        return Some(body.entries() * 32 / ENTRY_BYTES);
    }
    Some(body.entries())
}
