//! Request frames and their headers.

use ottla_wire::frame::request_frame;
use ottla_wire::{ApiKey, ApiVersionsRequest, Message, MetadataRequest, Reader, RequestHeader, WireError};

#[test]
fn a_request_frame_is_read_in_the_header_version_it_was_written_in() {
    for version in [0, 2, 3, 4] {
        let request = ApiVersionsRequest::default();
        let frame = request_frame(&request, version, 7, Some("us")).unwrap().into_bytes();
        assert_eq!(u32::from_be_bytes(*frame.first_chunk().unwrap()) as usize, frame.len() - 4);
        let mut reader = Reader::new(&frame[4..]);
        let (api, header) = RequestHeader::read_frame(&mut reader).unwrap();
        assert_eq!((api, header.request_api_version, header.correlation_id), (ApiKey::ApiVersions, version, 7));
        assert_eq!(header.client_id.as_deref(), Some("us"));
        assert_eq!(ApiVersionsRequest::read(&mut reader, version).unwrap(), request);
        assert_eq!(reader.finish(), Ok(()));
    }
}

#[test]
fn the_client_id_keeps_its_old_form_in_a_flexible_header() {
    let frame = request_frame(&MetadataRequest::default(), 12, 1, Some("ab")).unwrap().into_bytes();
    assert_eq!(&frame[4..17], [0, 3, 0, 12, 0, 0, 0, 1, 0, 2, b'a', b'b', 0]);
}

#[test]
fn unknown_keys_and_truncated_headers_are_refused() {
    let read = |bytes: &[u8]| RequestHeader::read_frame(&mut Reader::new(bytes)).map(|(api, _)| api);
    assert_eq!(read(&[0, 4, 0, 0, 0, 0, 0, 0, 0, 0]), Err(WireError::UnknownKey { what: "API key", key: 4 }));
    assert!(read(&[0, 3]).is_err());
}
