//! A client's choice of versions, and the matching of responses to requests.

use ottla_wire::api_versions_response::ApiVersion;
use ottla_wire::exchange::{API_VERSIONS, Exchange, ReadError};
use ottla_wire::{ApiVersionsResponse, Message, MetadataRequest, MetadataResponse, Writer};

/// Returns an exchange with a broker that serves these versions of Metadata.
fn introduced(min_version: i16, max_version: i16) -> Exchange {
    let mut exchange = Exchange::new("test");
    let (_, asked) = exchange.introduce().unwrap();
    let api = ApiVersion { api_key: 3, min_version, max_version };
    let response = ApiVersionsResponse { api_keys: vec![api].into(), ..Default::default() };
    let mut writer = Writer::new();
    writer.int32(0); // correlation id
    response.write(&mut writer, API_VERSIONS).unwrap();
    exchange.introduced(&writer.into_bytes(), asked).unwrap();
    exchange
}

#[test]
fn the_newest_version_that_both_know_is_used() {
    assert_eq!(introduced(0, 9).version::<MetadataRequest<'_>>(i16::MAX), Some(9));
    assert_eq!(introduced(0, 99).version::<MetadataRequest<'_>>(12), Some(12));
    assert_eq!(introduced(90, 99).version::<MetadataRequest<'_>>(i16::MAX), None);
    assert_eq!(Exchange::new("test").version::<MetadataRequest<'_>>(i16::MAX), None);
}

#[test]
fn an_answer_to_another_request_is_refused() {
    let mut exchange = introduced(0, 9);
    let (frame, asked) = exchange.frame(&MetadataRequest::default(), 9).unwrap();
    assert_eq!(u32::from_be_bytes(frame[..4].try_into().unwrap()) as usize, frame.len() - 4);
    let mut answer = vec![0, 0, 0, 77, 0];
    answer.extend(MetadataResponse::default().to_bytes(9).unwrap());
    let refused = asked.read::<MetadataResponse<'_>>(&answer);
    assert_eq!(refused, Err(ReadError::Correlation { expected: 1, found: 77 }));
    answer[3] = 1;
    assert_eq!(asked.read(&answer), Ok(MetadataResponse::default()));
}
