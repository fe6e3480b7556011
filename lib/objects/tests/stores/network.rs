//! Stores behind a proxy, with a private CA.

use ottla_test_provider::{LockedBucket, PROXIED_HOST, is_rerun, rerun_with, start_proxy};

use crate::open;

#[tokio::test]
async fn a_store_is_reached_through_the_proxies_of_the_environment() {
    if !is_rerun() {
        let (own, file) =
            (rcgen::generate_simple_self_signed([PROXIED_HOST.to_owned()]), tempfile::NamedTempFile::new());
        let (own, file, proxy) = (own.unwrap(), file.unwrap(), start_proxy());
        std::fs::write(&file, own.cert.pem() + &own.signing_key.serialize_pem()).unwrap();
        let variables =
            [("HTTP_PROXY", proxy.as_str()), ("https_proxy", &proxy), ("SSL_CERT_FILE", file.path().to_str().unwrap())];
        rerun_with("network::a_store_is_reached_through_the_proxies_of_the_environment", &variables);
        return;
    }
    let keystore = std::env::var("SSL_CERT_FILE").unwrap();
    for bucket in [LockedBucket::start(None), LockedBucket::start(Some(keystore.as_ref()))] {
        let at = |host| open(&bucket.settings().replace("127.0.0.1", host)).unwrap();
        at(PROXIED_HOST).put("a", "1".into()).await.unwrap();
        assert_eq!(at(PROXIED_HOST).get("a").await.unwrap(), Some("1".into()));
        let refusal = at("other.invalid").get("a").await.unwrap_err().0;
        assert!(
            ["NO_PROXY", "502"].iter().all(|part| refusal.contains(part)) && !refusal.contains("me:p"),
            "{refusal}"
        );
    }
    // The proxy would refuse this host.
    open(&LockedBucket::start(None).settings()).unwrap().put("a", "1".into()).await.unwrap();
}
