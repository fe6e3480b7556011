//! Frames: a four-byte length, a header and a message.
//!
//! This module decodes headers in the version that their API requires, and encodes complete frames. The shell does the
//! socket I/O.

use std::borrow::Cow;

use crate::WireError;
use crate::generated::api_key::ApiKey;
use crate::generated::network::{RequestHeader, ResponseHeader};
use crate::message::Message;
use crate::reader::Reader;
use crate::writer::Writer;

impl<'a> RequestHeader<'a> {
    /// Reads a request header, and returns it with its API. The version is not checked here: an unsupported one gets a
    /// response for ApiVersions, and closes the connection for all other APIs.
    pub fn read_frame(reader: &mut Reader<'a>) -> Result<(ApiKey, RequestHeader<'a>), WireError> {
        let mut ahead = reader.clone();
        let key = ahead.int16()?;
        let version = ahead.int16()?;
        let api = ApiKey::from_key(key).ok_or(WireError::UnknownKey { what: "API key", key: key.into() })?;
        let header = RequestHeader::read(reader, api.request_header_version(version))?;
        Ok((api, header))
    }
}

impl ResponseHeader {
    /// Reads the header of the response to a request of this API and version.
    pub fn read_frame(reader: &mut Reader<'_>, api: ApiKey, version: i16) -> Result<ResponseHeader, WireError> {
        ResponseHeader::read(reader, api.response_header_version(version))
    }
}

impl Writer {
    /// Creates a writer with a placeholder for the frame's length, which [`Writer::end_frame`] fills in.
    pub fn begin_frame() -> Writer {
        let mut writer = Writer::with_capacity(256);
        writer.int32(0);
        writer
    }

    /// Fills in the frame's length, including spliced bytes.
    pub fn end_frame(mut self) -> Result<Writer, WireError> {
        let length = self.len() - 4;
        let signed = i32::try_from(length).map_err(|_| WireError::LongLength { length })?;
        self.patch_int32(0, signed);
        Ok(self)
    }
}

/// Encodes a request as a frame, including the length prefix.
pub fn request_frame<'a, M: Message<'a>>(
    request: &M,
    version: i16,
    correlation_id: i32,
    client_id: Option<&str>,
) -> Result<Writer, WireError> {
    let api = api_of::<M>()?;
    let header = RequestHeader {
        request_api_key: api.key(),
        request_api_version: version,
        correlation_id,
        client_id: client_id.map(Cow::Borrowed),
    };
    let mut writer = Writer::begin_frame();
    header.write(&mut writer, api.request_header_version(version))?;
    request.write(&mut writer, version)?;
    writer.end_frame()
}

/// Encodes a response as a frame, including the length prefix.
pub fn response_frame<'a, M: Message<'a>>(
    response: &M,
    version: i16,
    correlation_id: i32,
) -> Result<Writer, WireError> {
    let api = api_of::<M>()?;
    let mut writer = Writer::begin_frame();
    ResponseHeader { correlation_id }.write(&mut writer, api.response_header_version(version))?;
    response.write(&mut writer, version)?;
    writer.end_frame()
}

fn api_of<'a, M: Message<'a>>() -> Result<ApiKey, WireError> {
    ApiKey::from_key(M::KEY).ok_or(WireError::UnknownKey { what: "API key", key: M::KEY.into() })
}
