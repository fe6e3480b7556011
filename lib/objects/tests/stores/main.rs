//! Tests the clients of stores against mocks on loopback. The tests with real servers are in `tests/cluster`.

#![expect(clippy::unwrap_used, reason = "a test may fail by it")]

mod identities;
mod network;

use std::sync::Arc;

use ottla_config::Properties;
use ottla_config::broker::tiered::StoreConfig;
use ottla_store::ObjectStore;
use ottla_test_provider::LockedBucket;

fn open(settings: &str) -> Result<Arc<dyn ObjectStore>, String> {
    let config = StoreConfig::read(&Properties::parse(settings).unwrap(), "", &mut Vec::new()).unwrap();
    ottla_objects::open(&config).map_err(|error| format!("{error:#}"))
}

#[tokio::test]
async fn uploads_have_a_checksum_unless_it_is_turned_off() {
    let bucket = LockedBucket::start(None);
    open(&bucket.settings()).unwrap().put("a", "1".into()).await.unwrap();
    let store = open(&(bucket.settings() + "storage.aws.checksum.check.enabled=false")).unwrap();
    let refusal = store.put("b", "1".into()).await.unwrap_err().0;
    assert!(refusal.ends_with("InvalidRequest: A checksum is required."), "{refusal}");
}

#[tokio::test]
async fn a_locked_object_can_be_written_again_only_with_the_same_content() {
    let store = open(&LockedBucket::start(None).settings()).unwrap();
    for _ in 0..2 {
        store.put("a", "1".into()).await.unwrap();
    }
    for refused in [store.put("a", "2".into()), store.delete("a")] {
        let refusal = refused.await.unwrap_err().0;
        assert!(refusal.contains("The object is locked"), "{refusal}");
    }
}
