//! Encodes an answer, once: length, header with the correlation id, message.

use ottla_wire::frame::response_frame;
use ottla_wire::{ApiKey, Message, Splice};

use crate::answer::Failure;

/// The part of a request's header that its answer needs. It outlives the frame, so an answer may come late.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Head {
    /// The API.
    pub(crate) api: ApiKey,
    /// The version that is spoken.
    pub(crate) version: i16,
    /// The client's number of the request.
    pub(crate) correlation_id: i32,
    /// The throttle time: sent in the answer, and enforced by not reading from the connection for so long.
    pub(crate) throttle_ms: u32,
}

/// A whole answer, the four bytes of its length included.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Encoded {
    /// Everything apart from records that lie in files.
    pub(crate) bytes: Vec<u8>,
    /// Where those belong.
    pub(crate) splices: Vec<Splice>,
    /// How long the connection shall not be read from afterwards.
    pub(crate) mute_ms: u32,
}

impl Head {
    /// `throttle_time_ms` as answers carry it.
    pub(crate) fn throttle(&self) -> i32 {
        i32::try_from(self.throttle_ms).unwrap_or(i32::MAX)
    }

    /// Returns the head with at least this throttle time. Of several quotas, the one that is exceeded most decides.
    pub(crate) fn throttled(self, throttle_ms: u32) -> Head {
        Head { throttle_ms: self.throttle_ms.max(throttle_ms), ..self }
    }

    /// Encodes the answer.
    ///
    /// # Errors
    /// When the answer has something that this version cannot carry: a defect of the API's file, shown by its tests.
    pub(crate) fn encode<'m, M: Message<'m>>(&self, answer: &M) -> Result<Encoded, Failure> {
        self.encode_in(answer, self.version)
    }

    /// Encodes the answer in another version than the request's: ApiVersions answers one it does not know in version 0.
    pub(crate) fn encode_in<'m, M: Message<'m>>(&self, answer: &M, version: i16) -> Result<Encoded, Failure> {
        let frame = response_frame(answer, version, self.correlation_id).map_err(Failure::Unwritable)?;
        let (bytes, splices) = frame.into_parts();
        Ok(Encoded { bytes, splices, mute_ms: self.throttle_ms })
    }
}
