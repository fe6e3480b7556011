//! The keys of APIs, their advertised versions and the versions of their headers.

use ottla_wire::ApiKey;

#[test]
fn keys_and_apis_are_each_other() {
    for key in -1..200 {
        assert_eq!(ApiKey::from_key(key).map_or(key, ApiKey::key), key);
    }
    assert_eq!(ApiKey::from_key(4), None, "LeaderAndIsr went with ZooKeeper");
    assert_eq!(ApiKey::from_key(94), Some(ApiKey::UnregisterController));
}

#[test]
fn what_is_advertised_is_what_kafka_advertises() {
    let check = |api: ApiKey, min, max| assert_eq!((api.advertised_min(), api.advertised_max()), (min, max));
    check(ApiKey::Produce, 0, 13);
    check(ApiKey::Fetch, 4, 18);
    check(ApiKey::InitProducerId, 0, 5);
    check(ApiKey::ShareFetch, 1, 2);
    assert!(!ApiKey::Produce.serves(2) && ApiKey::InitProducerId.serves(6));
}

#[test]
fn headers_follow_flexibility_and_api_versions_is_the_exception() {
    assert_eq!(ApiKey::Fetch.request_header_version(11), 1);
    assert_eq!(ApiKey::Fetch.request_header_version(12), 2);
    assert_eq!(ApiKey::Fetch.response_header_version(12), 1);
    assert_eq!(ApiKey::SaslHandshake.request_header_version(1), 1);
    assert_eq!(ApiKey::ApiVersions.request_header_version(99), 2);
    assert_eq!(ApiKey::ApiVersions.response_header_version(4), 0);
}
