//! Tests the clients of stores against mocks on loopback. The tests with real servers are in `tests/cluster`.

#![expect(clippy::unwrap_used, reason = "a test may fail by it")]

mod identities;
mod network;

use std::sync::Arc;

use ottla_config::broker::tiered::StoreConfig;
use ottla_config::{BrokerConfig, Properties};
use ottla_objects::{DIRECTORY_MARKER, Monitored};
use ottla_store::ObjectStore;
use ottla_test_provider::{LockedBucket, start_azure_folders};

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

#[tokio::test]
async fn a_deleted_folder_is_no_longer_listed_in_a_hierarchical_namespace() {
    let store = open(&start_azure_folders(&["c", "c/a", "c/a/0", "c/a/0/runs", "c/a/1", "c/ab"])).unwrap();
    assert_eq!(store.list("c").await.unwrap(), ["a", "ab"]);
    store.delete_folder("c/a").await.unwrap();
    assert_eq!(store.list("c").await.unwrap(), ["ab"]);
}

#[tokio::test]
async fn parcels_and_nothing_else_go_to_their_own_bucket() {
    let roots = [(); 2].map(|()| tempfile::tempdir().unwrap());
    roots.iter().for_each(|root| std::fs::write(root.path().join(DIRECTORY_MARKER), "").unwrap());
    let [segments, parcels] = roots.each_ref().map(|root| root.path().display());
    let file = format!(
        "process.roles=broker\nnode.id=1\ncontroller.listener.names=C\ncontroller.quorum.voters=0@localhost:9093\n\
         remote.log.storage.system.enable=true\nrsm.config.storage.backend.class=FileSystemStorage\n\
         rsm.config.key.prefix=x/parcels/\nrsm.config.storage.root={segments}\nrsm.config.parcels.bucket.name={parcels}\n"
    );
    let (config, warnings) = BrokerConfig::load(&Properties::parse(&file).unwrap()).unwrap();
    assert!(warnings.is_empty(), "{warnings:?}");
    let store = Monitored::open(config.tiered.as_ref().unwrap());
    for (key, places) in [("x/parcels/id/topic/0/a", [true, false]), ("x/parcels/id/parcels/7/a", [false, true])] {
        store.put(key, "1".into()).await.unwrap();
        assert_eq!(roots.each_ref().map(|root| root.path().join(key).exists()), places);
        assert_eq!(store.get_range(key, 0..1).await.unwrap(), Some("1".into()));
    }
    assert_eq!(store.list("x/parcels/id/parcels").await.unwrap(), ["7"]);
}
