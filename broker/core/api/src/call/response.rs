//! Encodes a response frame: length, header with the correlation id, and message.

use std::borrow::Cow;

use ottla_metadata::decide::Refusal;
use ottla_wire::frame::response_frame;
use ottla_wire::{ApiKey, ErrorCode, Message, Splice, WireError};

use super::error_counts::{CountErrors, ErrorCounts};

/// The fields of a request header that the response needs. It does not borrow the frame, so the response can be built
/// later.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Head {
    /// The API.
    pub api: ApiKey,
    /// The API version.
    pub version: i16,
    /// The correlation id.
    pub correlation_id: i32,
    /// The throttle time. It is sent in the response, and enforced by muting the connection for that long.
    pub throttle_ms: u32,
}

/// A complete response, including its four-byte length prefix.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Encoded {
    /// All bytes except records that are sent from files.
    pub(crate) bytes: Vec<u8>,
    /// The positions at which those records are inserted.
    pub(crate) splices: Vec<Splice>,
    /// How long the connection is muted afterwards.
    pub(crate) mute_ms: u32,
    /// The error codes in the response.
    pub(crate) errors: ErrorCounts,
}

/// Why a request cannot be answered.
#[derive(Debug)]
pub(crate) enum Failure {
    /// The request is malformed, or exceeds the budget of its body.
    Unreadable(WireError),
    /// The response contains a value that its version cannot represent.
    Unwritable(WireError),
    /// Only the active controller can answer, and this node is not active.
    NoController,
    /// The policy has not ruled on a right yet. The request is handled again once it has.
    Undecided,
}

impl From<WireError> for Failure {
    fn from(error: WireError) -> Failure {
        Failure::Unreadable(error)
    }
}

impl Head {
    /// Returns the value of the response's `throttle_time_ms` field.
    pub(crate) fn throttle(&self) -> i32 {
        i32::try_from(self.throttle_ms).unwrap_or(i32::MAX)
    }

    /// Returns the head with at least this throttle time. If several quotas are exceeded, the longest time applies.
    pub(crate) fn throttled(self, throttle_ms: u32) -> Head {
        Head { throttle_ms: self.throttle_ms.max(throttle_ms), ..self }
    }

    /// Encodes the response.
    ///
    /// # Errors
    /// Fails if the response contains a value that this version cannot represent, which is a bug in the handler.
    pub(crate) fn encode<'m, M: Message<'m> + CountErrors>(&self, answer: &M) -> Result<Encoded, Failure> {
        self.encode_in(answer, self.version)
    }

    /// Encodes the response in a version other than the request's. ApiVersions answers unknown versions in version 0.
    pub(crate) fn encode_in<'m, M: Message<'m> + CountErrors>(
        &self,
        answer: &M,
        version: i16,
    ) -> Result<Encoded, Failure> {
        let frame = response_frame(answer, version, self.correlation_id).map_err(Failure::Unwritable)?;
        let (bytes, splices) = frame.into_parts();
        Ok(Encoded { bytes, splices, mute_ms: self.throttle_ms, errors: answer.error_counts() })
    }
}

/// Returns the `error_code` and `error_message` fields for a refusal, or for success if there is none.
pub(crate) fn error_fields(refusal: Option<&Refusal>) -> (i16, Option<Cow<'static, str>>) {
    refusal.map_or((ErrorCode::None.code(), None), |refusal| (refusal.code.code(), refusal.message.clone()))
}
