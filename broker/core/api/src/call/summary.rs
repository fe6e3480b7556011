//! What the request log and traces say about a request. The fields are listed here one by one, so that no password, key
//! or value of a record can reach either.

use ottla_records::{BatchView, Decompressor};
use ottla_wire::{ApiKey, Message, ProduceRequest, Reader, Records, RequestHeader};

/// Clients choose their id freely, up to 32 KiB.
const CLIENT_ID_CHARS_MAX: usize = 200;
/// A batch that is larger when decompressed is not searched for a trace context, to bound the cost of a traced request.
const BATCH_BYTES_MAX: usize = 1 << 20;
/// The length of a `traceparent` of version 0 (W3C Trace Context).
const TRACE_PARENT_BYTES: usize = 55;

/// The header of a request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Summary {
    /// The API.
    pub api: ApiKey,
    /// Its version.
    pub version: i16,
    /// The number that the client gave the request.
    pub correlation_id: i32,
    /// The start of the client id; empty if there is none.
    pub client_id: String,
}

impl Summary {
    /// Reads the header of a frame. Returns `None` if it is malformed.
    pub fn of(frame: &[u8]) -> Option<Summary> {
        let (api, header) = RequestHeader::read_frame(&mut Reader::new(frame)).ok()?;
        let client_id = header.client_id.unwrap_or_default().chars().take(CLIENT_ID_CHARS_MAX).collect();
        Some(Summary { api, version: header.request_api_version, correlation_id: header.correlation_id, client_id })
    }
}

/// Returns the header `traceparent` of the first record of a produce, which OpenTelemetry's producers set.
pub fn trace_parent(frame: &[u8]) -> Option<[u8; TRACE_PARENT_BYTES]> {
    let mut reader = Reader::new(frame);
    let Ok((ApiKey::Produce, header)) = RequestHeader::read_frame(&mut reader) else { return None };
    let request = ProduceRequest::read(&mut reader, header.request_api_version).ok()?;
    let partition = request.topic_data.iter().next()?.partition_data.iter().next()?;
    let Records::Bytes(bytes) = partition.records? else { return None };
    let (batch, mut decompressor) = (BatchView::parse(bytes).ok()?, Decompressor::new());
    let record = batch.records(&mut decompressor, BATCH_BYTES_MAX).ok()?.next()?.ok()?;
    record.headers.last(b"traceparent")?.value?.try_into().ok()
}
