//! Limits the width of a request: the number of its topics, partitions, groups and other entries.
//!
//! An entry takes a few bytes in a frame, and hundreds while it is handled. So the entries are counted before a handler
//! sees them, which allocates nothing. The shell reserves their memory, and a request that needs more than any request
//! may take is refused. Handlers can therefore collect the arrays of a request freely.

use ottla_config::memory::LIMIT;
use ottla_wire::{AlterPartitionRequest, ApiKey, Budget, EnvelopeRequest, Message, Reader, RequestHeader};

use super::refusals;
use crate::call::{Answer, Apis, Body, Close, Context, request_bytes_max};

/// The memory of one entry in the costliest handlers, from its decoding to its part of the response.
pub const ENTRY_BYTES: usize = 512;

/// A request with up to this many entries reserves no memory for them.
const USUAL_ENTRIES_MAX: usize = 2048;

impl Apis {
    /// Returns the memory to reserve before a frame is handled, if it has very many entries.
    ///
    /// A produce is left out, because its records outweigh its entries. A fetch has its own [`Cost`](crate::Cost).
    pub fn wide_bytes(&self, frame: &[u8]) -> Option<usize> {
        let is = |api: ApiKey| frame.starts_with(&api.key().to_be_bytes());
        if frame.len() <= USUAL_ENTRIES_MAX || is(ApiKey::Produce) || is(ApiKey::Fetch) {
            return None;
        }
        let (api, version, mut body) = split(frame)?;
        let entries = if api == ApiKey::Envelope {
            let envelope = EnvelopeRequest::read(&mut body, version).ok()?;
            let (api, version, body) = split(&envelope.request_data)?;
            entries(api, version, body)?
        } else {
            entries(api, version, body)?
        };
        if entries <= USUAL_ENTRIES_MAX {
            return None;
        }
        // The refusal of a wider request stays within the same limit.
        Some(request_bytes_max(&self.node.config()).min(entries * ENTRY_BYTES))
    }
}

/// Returns the refusal of a request that has too many entries for the memory limit.
pub(super) fn check(apis: &Apis, context: &Context<'_>, body: &Body<'_>) -> Option<Answer> {
    let entries_max = request_bytes_max(context.view.config) / ENTRY_BYTES;
    // Each entry takes at least one byte.
    if body.frame.len() <= entries_max {
        return None;
    }
    let entries = entries(context.head.api, context.version(), body.reader.clone())?;
    if entries <= entries_max {
        return None;
    }
    let reason = format!(
        "a request may name {entries_max} topics, partitions and other entries (got {entries}); \
         raise the memory limit ({LIMIT})"
    );
    Some(refuse(apis, context, body, reason))
}

/// Refuses a whole request with POLICY_VIOLATION, or closes its connection if that is impossible.
pub(super) fn refuse(apis: &Apis, context: &Context<'_>, body: &Body<'_>, reason: String) -> Answer {
    apis.log_refusal(context, &reason);
    let mut budget = Budget::of(request_bytes_max(context.view.config));
    match refusals::response(context.head, body.reader.clone(), &reason, &mut budget) {
        Some(response) => response.into(),
        None => Answer::Close(Close::TooLarge(reason)),
    }
}

/// Returns the API, the version and the body of a frame.
fn split(frame: &[u8]) -> Option<(ApiKey, i16, Reader<'_>)> {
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
    refusals::walk(api, version, &mut body)?;
    Some(body.entries())
}
