//! Leases and expiry on a bucket that refuses to replace or delete young objects.

use ottla_archive::manifest::{Chunk, Log, Manifest, Topic};
use ottla_test_provider::LockedBucket;

use super::*;
use crate::store::Store;

fn open(bucket: &LockedBucket) -> Store {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, bucket.settings()).unwrap();
    Store::open(file.path()).unwrap()
}

/// Returns a topic with the first chunk of a run.
fn topics(run: &str) -> Topics {
    let chunk = Chunk::describe(run, 0, &[]);
    let logs = vec![Log { chunks: vec![chunk], ..Log::default() }];
    [("orders".to_owned(), Topic { logs, ..Topic::default() })].into()
}

#[tokio::test]
async fn a_lease_that_cannot_be_deleted_is_renewed_continued_and_ended() {
    let bucket = LockedBucket::start(None);
    let archive = Archive { store: &open(&bucket), cluster: "c".to_owned() };
    let (first, second) = (Lease::take(&archive).await.unwrap(), Lease::take(&archive).await.unwrap());
    first.topics.replace(topics("a"));
    for _ in 0..5 {
        first.renew().await.unwrap();
    }
    assert!(second.unfinished_after(0).await.unwrap().unwrap().0.contains_key("orders"));
    assert_eq!(first.release().await.unwrap(), Deletions::Refused);
    assert!(second.unfinished_after(0).await.unwrap().is_none() && is_any_held(&archive).await.unwrap());

    bucket.unlock("");
    for _ in 0..3 {
        second.renew().await.unwrap();
    }
    assert!(is_any_held(&archive).await.unwrap());
    assert_eq!(bucket.keys().len(), RENEWALS_KEPT);
    second.release().await.unwrap();
    assert!(!is_any_held(&archive).await.unwrap());
}

#[tokio::test]
async fn the_lease_of_an_older_release_is_continued_and_expires() {
    for (age_ms, is_continued, is_held) in [(0, true, true), (TRUSTED_MS, false, true), (HELD_MS, false, false)] {
        let bucket = LockedBucket::start(None);
        let archive = Archive { store: &open(&bucket), cluster: "c".to_owned() };
        let stored = Stored { renewed_at: now() - age_ms, topics: topics("a"), ..Stored::default() };
        archive.write("leases/0123456789012345", &stored).await.unwrap();
        let lease = Lease::take(&archive).await.unwrap();
        assert_eq!(lease.unfinished_after(0).await.unwrap().is_some(), is_continued);
        lease.release().await.unwrap();
        assert_eq!(is_any_held(&archive).await.unwrap(), is_held);
        bucket.unlock("");
        assert_eq!(is_any_held(&archive).await.unwrap(), is_held);
        assert_eq!(bucket.keys().len(), usize::from(is_held));
    }
}

#[tokio::test]
async fn a_damaged_lease_is_held_for_the_usual_time() {
    for (earlier_renewal, is_held) in [(None, true), (Some(now() - HELD_MS), false)] {
        let bucket = LockedBucket::start(None);
        let archive = Archive { store: &open(&bucket), cluster: "c".to_owned() };
        archive.write("leases/stray", &"no lease").await.unwrap();
        if let Some(time) = earlier_renewal {
            archive.write(&format!("leases/stray.{time}"), &Stored::default()).await.unwrap();
        }
        for _ in 0..2 {
            assert_eq!((is_any_held(&archive).await.unwrap(), bucket.keys().len()), (is_held, 2));
        }
    }
}

#[tokio::test]
async fn a_locked_backup_keeps_its_chunks_and_does_not_keep_older_ones_from_expiring() {
    let bucket = LockedBucket::start(None);
    let archive = Archive { store: &open(&bucket), cluster: "c".to_owned() };
    for (time, run) in [(1, "b"), (2, "c"), (3, "d")] {
        archive.write(&format!("chunks/{run}/0"), &"records").await.unwrap();
        archive.commit(&Manifest { time, topics: topics(run), ..Manifest::default() }).await.unwrap();
    }
    bucket.unlock("chunks");
    bucket.unlock("manifests/1");
    archive.write("chunks/a/0", &"unused").await.unwrap();
    let refusal = archive.prune(3, Deletions::Refused).await.unwrap_err();
    assert!(refusal.to_string().contains("manifests/2"), "{refusal}");
    assert_eq!(archive.times().await.unwrap(), [2, 3]);
    assert_eq!(archive.list("chunks").await.unwrap(), ["a", "c", "d"]);

    bucket.unlock("manifests");
    archive.prune(3, Deletions::Refused).await.unwrap();
    assert_eq!(archive.list("chunks").await.unwrap(), ["a", "d"]);
    assert!(archive.prune(3, Deletions::Allowed).await.is_err());
}
