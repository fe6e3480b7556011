//! Tells the shell under which name Kafka's metrics count a request.

use ottla_wire::{AddPartitionsToTxnRequest, ApiKey, FetchRequest, Message, Reader, RequestHeader};

use crate::handlers::fetch::replica_id;

/// The properties of a request that metrics record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RequestClass {
    /// The API.
    pub api: ApiKey,
    /// Its version.
    pub version: i16,
    /// True for a follower's fetch, and for an AddPartitionsToTxn that only verifies. Kafka counts these separately.
    pub is_internal: bool,
    /// The size of the request without its header.
    pub body_bytes: u32,
}

impl RequestClass {
    /// Classifies a frame. Returns `None` if its header is malformed.
    pub fn of(frame: &[u8]) -> Option<RequestClass> {
        let mut reader = Reader::new(frame);
        let (api, header) = RequestHeader::read_frame(&mut reader).ok()?;
        let version = header.request_api_version;
        let body_bytes = (frame.len() - reader.position()) as u32;
        let is_internal = match api {
            ApiKey::Fetch => {
                FetchRequest::read(&mut reader, version).is_ok_and(|request| 0 <= replica_id(version, &request))
            }
            ApiKey::AddPartitionsToTxn if 4 <= version => AddPartitionsToTxnRequest::read(&mut reader, version)
                .is_ok_and(|request| request.transactions.iter().all(|transaction| transaction.verify_only)),
            _ => false,
        };
        Some(RequestClass { api, version, is_internal, body_bytes })
    }
}
