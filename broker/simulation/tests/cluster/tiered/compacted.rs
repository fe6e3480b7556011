//! A topic that was once compacted is offloaded, and no deleted key returns.

use std::ops::Range;

use ottla_commit_log::Files;
use ottla_commit_log::layout::REMOVALS;

use super::progress::{check_offloaded, lose, restart};
use super::*;

/// Compacts the start of an epoch away, and copies the log to the third broker, for which that epoch starts later.
fn check_gap(leader: usize) {
    let configs = "remote.storage.enable=false cleanup.policy=compact min.cleanable.dirty.ratio=0";
    let mut archive = Archive::start(1, configs, "log.cleaner.backoff.ms=500");
    archive.key = Some(b"a");
    archive.write(1);
    archive.key = Some(b"b");
    archive.write(20);
    restart(&mut archive);
    archive.write(20);
    archive.pass(70_000);
    archive.configure(OF_TOPIC, TOPIC, "cleanup.policy=delete");
    replace_last_replica(&mut archive);
    leave_only(&mut archive, leader);
    archive.settle();
    archive.acknowledged = archive.read(leader, 0).unwrap();
    assert!(archive.acknowledged.contains_key(&1) && !archive.acknowledged.contains_key(&43));
    archive.configure(OF_TOPIC, TOPIC, "remote.storage.enable=true");
    archive.write(30);
    check_offloaded(&archive);
    archive.check_from(0);
}

#[test]
fn a_leader_offloads_a_gap_that_it_has_copied() {
    check_gap(3);
}

#[test]
fn a_follower_offloads_a_gap_that_it_has_copied() {
    check_gap(1);
}

#[test]
fn a_key_that_was_deleted_while_tiering_was_disabled_does_not_return_from_the_store() {
    let configs = "local.retention.bytes=-2 min.cleanable.dirty.ratio=0 delete.retention.ms=0";
    let mut archive = Archive::start(1, configs, "log.cleaner.backoff.ms=500");
    // Retention would remove a first segment without records.
    archive.key = Some(b"first");
    archive.write(1);
    archive.key = Some(b"deleted");
    archive.write(19);
    assert_eq!(archive.first_stored(), Some(0));
    compact_and_delete_key(&mut archive, b"kept");
    archive.until(|archive| {
        archive.write(10);
        BROKERS.iter().all(|place| archive.read(*place, 0).unwrap().range(2..42).count() == 0)
    });
    archive.configure(OF_TOPIC, TOPIC, "remote.storage.enable=true cleanup.policy=delete local.retention.ms=1");
    for place in BROKERS {
        assert_eq!(archive.local_bytes(place), 0);
        assert_eq!(archive.read(place, 0).unwrap().range(2..42).count(), 0);
    }
    archive.configure(OF_TOPIC, TOPIC, "retention.ms=1");
    assert!(!archive.store.bucket().objects.keys().any(|key| key.contains("/segments/0")));
}

/// Deletes the key of the offsets 2 and 3, which begin an epoch. Only the second broker keeps them and their tombstones.
fn compacted_unequally() -> Archive {
    let configs =
        "remote.storage.enable=false cleanup.policy=compact min.cleanable.dirty.ratio=0 delete.retention.ms=0";
    let mut archive = Archive::start(1, configs, "log.cleaner.backoff.ms=500");
    archive.key = Some(b"first");
    archive.write(1);
    archive.cluster.configure(2, "log.cleaner.enable=false");
    leave_only(&mut archive, 3);
    archive.settle();
    archive.key = Some(b"deleted");
    archive.write(1);
    for key in b"abcdefghijklmnopqrstu".chunks(1) {
        archive.key = Some(key);
        archive.produce(BatchOptions::default()).unwrap();
    }
    archive.key = Some(b"deleted");
    let value = archive.value.take();
    archive.write(1);
    archive.key = Some(b"kept");
    archive.value = value;
    archive.until(|archive| {
        archive.write(10);
        [1, 3].iter().all(|place| !archive.read(*place, 0).unwrap().contains_key(&47))
    });
    archive.configure(OF_TOPIC, TOPIC, "cleanup.policy=delete");
    assert!(archive.read(2, 0).unwrap().contains_key(&3));
    archive
}

/// Checks that brokers serve the live keys of [`compacted_unequally`], and the deleted one only with its tombstone.
#[track_caller]
fn check_deleted(archive: &mut Archive, places: &[usize]) {
    let last = *archive.acknowledged.keys().next_back().unwrap();
    for place in places {
        let read = archive.read(*place, 0).unwrap();
        assert!((5..46).step_by(2).chain([1, last]).all(|offset| read.contains_key(&offset)), "{place}: {read:?}");
        assert!(read.range(2..4).count() == 0 || read.contains_key(&47), "{place}: {read:?}");
    }
}

#[test]
fn a_deleted_key_does_not_return_from_a_gap_that_has_another_epoch_in_a_moved_replica() {
    let mut archive = compacted_unequally();
    replace_last_replica(&mut archive);
    archive.settle();
    leave_only(&mut archive, 3);
    archive.cluster.start(2);
    archive.configure(OF_TOPIC, TOPIC, "remote.storage.enable=true local.retention.ms=1");
    archive.until(|archive| archive.local_bytes(2) == 0);
    check_deleted(&mut archive, &[2, 3]);
}

#[test]
fn a_replica_that_has_compacted_less_revives_no_key_when_an_object_is_lost() {
    for folder in ["chunks", "segments"] {
        let mut archive = compacted_unequally();
        archive.store.bucket().cut_off.insert(3);
        archive.configure(OF_TOPIC, TOPIC, "remote.storage.enable=true local.retention.ms=1");
        archive.until(|archive| archive.local_bytes(1) + archive.local_bytes(3) == 0);
        lose(&archive, folder, 2);
        archive.store.bucket().heal();
        archive.pass(10_000);
        assert_eq!(archive.local_bytes(2), 0, "{folder}");
        restart(&mut archive);
        check_deleted(&mut archive, &BROKERS);
    }
}

/// Lets one leader copy everything but the segments that start at some offsets, and another one take over.
fn check_takeover(mut archive: Archive, first: usize, missing: Range<i64>, second: usize) {
    leave_only(&mut archive, first);
    archive.settle();
    archive.configure(OF_TOPIC, TOPIC, "remote.storage.enable=true local.retention.bytes=-2");
    let is_missing = |key: &str| missing.clone().any(|base| key.contains(&format!("/segments/{base:020}_")));
    archive.store.bucket().objects.retain(|key, _| !is_missing(key));
    leave_only(&mut archive, second);
    archive.configure(OF_TOPIC, TOPIC, "local.retention.ms=1");
    assert_eq!(archive.local_bytes(second), 0);
    check_deleted(&mut archive, &[second]);
    archive.settle();
    assert_eq!(BROKERS.map(|place| archive.local_bytes(place)), [0; 3]);
    check_deleted(&mut archive, &BROKERS);
}

#[test]
fn a_replica_that_overestimates_its_removals_revives_no_key() {
    let mut archive = compacted_unequally();
    archive.cluster.end(2, Death::Kill);
    let paths = DIRECTORIES.map(|directory| format!("{directory}/{TOPIC}-0/{REMOVALS}"));
    assert!(paths.iter().any(|path| archive.cluster.disk(2).create(path.as_ref()).is_ok()));
    archive.settle();
    check_takeover(archive, 2, 3..1000, 3);
}

#[test]
fn a_leader_that_has_compacted_less_fills_a_hole_and_revives_no_key() {
    check_takeover(compacted_unequally(), 3, 2..3, 2);
}

#[test]
fn a_replica_that_has_offloaded_everything_misses_no_tombstone() {
    let configs = "local.retention.ms=1 min.cleanable.dirty.ratio=0 delete.retention.ms=0";
    let mut archive = Archive::start(1, configs, "log.cleaner.backoff.ms=500\nreplica.lag.time.max.ms=2000");
    archive.store.bucket().cut_off.extend([3, 4]);
    for key in [b"a", b"b"] {
        archive.key = Some(key);
        archive.write(1);
    }
    assert_eq!(archive.local_bytes(1), 0);
    leave_only(&mut archive, 2);
    compact_and_delete_key(&mut archive, b"c");
    archive.until(|archive| {
        archive.write(10);
        archive.read(2, 0).unwrap().range(2..6).count() == 0
    });
    archive.configure(OF_TOPIC, TOPIC, "remote.storage.enable=true cleanup.policy=delete");
    archive.settle();
    assert_eq!(archive.read(1, 0).unwrap(), archive.read(2, 0).unwrap());
}

/// Switches the topic from tiering to compaction, writes a tombstone for the current key, and continues with another.
fn compact_and_delete_key(archive: &mut Archive, next_key: &'static [u8]) {
    let compacted = "remote.storage.enable=false remote.log.delete.on.disable=true cleanup.policy=compact";
    archive.configure(OF_TOPIC, TOPIC, compacted);
    let value = archive.value.take();
    archive.write(1);
    archive.key = Some(next_key);
    archive.value = value;
}
