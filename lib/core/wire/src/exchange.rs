//! The client side of a connection's protocol, without I/O: version negotiation, request framing, and matching
//! responses to requests.

use std::collections::BTreeMap;

use crate::{ApiKey, ApiVersionsRequest, ApiVersionsResponse, Message, Reader, WireError, Writer};

/// The ApiVersions version that we send: the first with a software name, served by every broker since 2.4.
pub const API_VERSIONS: i16 = 3;

/// The state of one connection.
#[derive(Debug)]
pub struct Exchange {
    client_id: String,
    next_correlation: i32,
    served: BTreeMap<i16, (i16, i16)>,
}

/// Why a frame is not the expected response.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ReadError {
    /// The frame cannot be decoded as that response.
    #[error(transparent)]
    Wire(#[from] WireError),
    /// The frame answers another request. Responses are ordered, so the broker is faulty.
    #[error("it answers request {found}, and request {expected} was asked")]
    Correlation {
        /// The correlation id of the request.
        expected: i32,
        /// The correlation id of the response.
        found: i32,
    },
}

/// A request that awaits its response.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Asked {
    correlation: i32,
    version: i16,
    flexible_header: bool,
}

impl Exchange {
    /// Creates the state of a new connection. Its first request must be [`Exchange::introduce`].
    pub fn new(client_id: &str) -> Exchange {
        Exchange { client_id: client_id.to_owned(), next_correlation: 0, served: BTreeMap::new() }
    }

    /// Changes the client id of later requests.
    pub fn set_client_id(&mut self, client_id: &str) {
        client_id.clone_into(&mut self.client_id);
    }

    /// Returns the frame of an ApiVersions request.
    ///
    /// # Errors
    /// Never fails in practice, because the request is constant.
    pub fn introduce(&mut self) -> Result<(Vec<u8>, Asked), WireError> {
        let request = ApiVersionsRequest {
            client_software_name: "ottla".into(),
            client_software_version: env!("CARGO_PKG_VERSION").into(),
            ..Default::default()
        };
        self.frame(&request, API_VERSIONS)
    }

    /// Stores the broker's ApiVersions response.
    ///
    /// # Errors
    /// Fails if the response cannot be decoded.
    pub fn introduced(&mut self, frame: &[u8], asked: Asked) -> Result<(), ReadError> {
        let response: ApiVersionsResponse<'_> = asked.read(frame)?;
        self.served = response.api_keys.iter().map(|api| (api.api_key, (api.min_version, api.max_version))).collect();
        Ok(())
    }

    /// Returns the version range that the broker advertises for an API, if any.
    pub fn served(&self, api_key: i16) -> Option<(i16, i16)> {
        self.served.get(&api_key).copied()
    }

    /// Returns the newest version of a request that both sides support, up to `at_most`.
    pub fn version<'a, Request: Message<'a>>(&self, at_most: i16) -> Option<i16> {
        let (least, most) = self.served(Request::KEY)?;
        let newest = most.min(Request::VERSION_MAX).min(at_most);
        (newest >= least.max(Request::VERSION_MIN)).then_some(newest)
    }

    /// Encodes a request as a frame, including the length prefix.
    ///
    /// # Errors
    /// Fails if a field is set that the version lacks.
    pub fn frame<'a, Request: Message<'a>>(
        &mut self,
        request: &Request,
        version: i16,
    ) -> Result<(Vec<u8>, Asked), WireError> {
        let correlation = self.next_correlation;
        self.next_correlation = self.next_correlation.wrapping_add(1) & i32::MAX;
        let flexible = version >= Request::FLEXIBLE_MIN;
        let mut writer = Writer::new();
        writer.int32(0); // the length, known at the end
        writer.int16(Request::KEY);
        writer.int16(version);
        writer.int32(correlation);
        writer.int16(self.client_id.len() as i16);
        writer.raw(self.client_id.as_bytes());
        if flexible {
            writer.unsigned_varint(0); // no tagged fields
        }
        request.write(&mut writer, version)?;
        let mut frame = writer.into_bytes();
        let length = (frame.len() - 4) as u32;
        frame[..4].copy_from_slice(&length.to_be_bytes());
        // This can differ from the request's header: an ApiVersions response is readable in any version (KIP-511).
        let flexible_header =
            ApiKey::from_key(Request::KEY).is_some_and(|api| 0 < api.response_header_version(version));
        Ok((frame, Asked { correlation, version, flexible_header }))
    }
}

impl Asked {
    /// Decodes a response frame, given without its length prefix.
    ///
    /// # Errors
    /// Fails if the frame answers another request or cannot be decoded.
    pub fn read<'a, Response: Message<'a>>(self, frame: &'a [u8]) -> Result<Response, ReadError> {
        let mut reader = self.body(frame)?;
        Ok(Response::read(&mut reader, self.version)?)
    }

    /// Checks the header of a response, and returns a reader over its body.
    ///
    /// # Errors
    /// Fails if the frame answers another request.
    pub fn body(self, frame: &[u8]) -> Result<Reader<'_>, ReadError> {
        let mut reader = Reader::new(frame);
        let correlation = reader.int32()?;
        if correlation != self.correlation {
            return Err(ReadError::Correlation { expected: self.correlation, found: correlation });
        }
        if self.flexible_header {
            reader.skip_tags()?;
        }
        Ok(reader)
    }
}
