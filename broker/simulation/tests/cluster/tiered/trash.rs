//! Deleted topics in the trash of several brokers, with records in both tiers.

use std::ops::Range;
use std::path::Path;

use ottla_commit_log::Files;
use ottla_commit_log::files::{Durability, read_whole, replace_whole};
use ottla_records::batches;
use ottla_simulation::cluster::{Cluster, DIRECTORIES, Death};
use ottla_vocabulary::{TopicId, Uuid};
use ottla_wire::trash::{LIST, PIN, PURGE, READ};
use ottla_wire::{DeleteTopicsRequest, DescribeLogDirsRequest, DescribeLogDirsResponse};

use super::archive::{Archive, BROKERS, TOPIC};
use super::{filled, relocate};

const KEPT: &str = "ottla.trash.retention.ms=60000";

fn delete(archive: &mut Archive) -> Uuid {
    let id = archive.cluster.image(0).unwrap().topics.by_text(TOPIC).unwrap().id.0;
    let request =
        DeleteTopicsRequest { topic_names: vec![TOPIC.into()].into(), timeout_ms: 5000, ..Default::default() };
    archive.ask(&request, 5).unwrap();
    archive.pass(2000);
    id
}

fn start_all(archive: &mut Archive) {
    archive.cluster.start_all();
    assert!(archive.cluster.until(30_000, |cluster| (0..4).all(|place| cluster.serves(place))).unwrap());
    archive.pass(2000);
}

fn ask(cluster: &mut Cluster, place: usize, trash_action: i8, trash_topic_id: Uuid) -> Vec<u8> {
    let request = DescribeLogDirsRequest { trash_action, trash_topic_id, trash_pin_ms: 90_000, ..Default::default() };
    cluster.ask(place, &request, 4, 30_000).unwrap().unwrap()
}

/// Reads a broker's only copy without a gap. Returns its offsets, and whether it was in sync.
pub(crate) fn read(cluster: &mut Cluster, place: usize, trash_topic_id: Uuid) -> (Range<i64>, bool) {
    let bytes = ask(cluster, place, LIST, trash_topic_id);
    let listed: DescribeLogDirsResponse<'_> = cluster.read(&bytes, 4).unwrap();
    let mut copies = Vec::new();
    for directory in &listed.trash {
        for topic in &directory.topics {
            for replica in &topic.replicas {
                copies.push((directory.log_dir.clone(), replica));
            }
        }
    }
    assert_eq!(copies.len(), 1, "{listed:?}");
    let (trash_log_dir, replica) = copies.remove(0);
    let trash_offset = replica.log_start_offset;
    let mut request = DescribeLogDirsRequest {
        trash_action: READ,
        trash_topic_id,
        trash_log_dir,
        trash_offset,
        ..Default::default()
    };
    while request.trash_offset < replica.log_end_offset {
        let bytes = cluster.ask(place, &request, 4, 30_000).unwrap().unwrap();
        let response: DescribeLogDirsResponse<'_> = cluster.read(&bytes, 4).unwrap();
        assert!(!response.trash_records.is_empty(), "{response:?}");
        for batch in batches(&response.trash_records).map(Result::unwrap) {
            assert_eq!(batch.header().base_offset.0, request.trash_offset);
            request.trash_offset = batch.header().next_offset().0;
        }
    }
    (trash_offset..request.trash_offset, replica.was_in_sync)
}

/// Returns the number of a broker's folders that belong to the topic or to the trash.
fn folder_count(archive: &Archive, place: usize) -> usize {
    let entries = DIRECTORIES.iter().flat_map(|path| archive.cluster.disk(place).list(Path::new(path)).unwrap());
    entries.filter(|entry| entry.name.starts_with(TOPIC) || entry.name.ends_with("-delete")).count()
}

/// Deletes the topic while the last broker is down. With `has_snapshots`, snapshots then replace the deletion.
fn miss_deletion(configs: &str, properties: &str, has_snapshots: bool) -> (Archive, Uuid) {
    let bytes = if has_snapshots { 300 } else { 20_000_000 };
    let mut archive =
        Archive::start(1, configs, &format!("{properties}\nmetadata.log.max.record.bytes.between.snapshots={bytes}"));
    archive.write(20);
    archive.cluster.end(3, Death::Kill);
    archive.until(|archive| archive.described().isr.len() == 2);
    let id = delete(&mut archive);
    if has_snapshots {
        (0..15).for_each(|number| archive.create(&format!("other{number}"), ""));
    }
    (archive, id)
}

#[test]
fn a_broker_that_was_down_has_a_stale_copy_and_a_purge_empties_the_store() {
    let mut archive =
        Archive::start(1, "", &format!("{KEPT}\nmetadata.log.max.record.bytes.between.snapshots=20000000"));
    archive.write(60);
    archive.cluster.end(3, Death::Kill);
    archive.until(|archive| archive.described().isr.len() == 2);
    archive.write(5);
    let id = delete(&mut archive);
    archive.cluster.end(2, Death::PowerLoss);
    start_all(&mut archive);
    assert_eq!(
        BROKERS.map(|place| read(&mut archive.cluster, place, id)),
        [(0..130, true), (0..130, true), (0..120, false)]
    );
    for place in BROKERS {
        ask(&mut archive.cluster, place, PURGE, id);
    }
    archive.pass(5000);
    assert_eq!(archive.first_stored(), None);
}

#[test]
fn a_replica_that_changes_disks_is_kept_and_its_objects_stay_as_long_as_its_pin() {
    let mut archive = filled(KEPT);
    assert!(archive.delete_before(20));
    relocate(&mut archive, 1, DIRECTORIES[0]);
    archive.pass(3000);
    relocate(&mut archive, 1, DIRECTORIES[1]);
    let id = delete(&mut archive);
    ask(&mut archive.cluster, 1, PIN, id);
    archive.pass(65_000);
    assert_eq!(read(&mut archive.cluster, 1, id), (20..120, true));
    archive.pass(30_000);
    assert_eq!(archive.store.bucket().objects.len(), 0);
}

#[test]
fn a_purge_reaches_a_broker_that_was_down_although_the_others_have_restarted() {
    let kept = "ottla.trash.retention.ms=3600000";
    for (configs, properties, has_snapshots) in [("", kept, false), ("", kept, true), (kept, "", true)] {
        let (mut archive, id) = miss_deletion(configs, properties, has_snapshots);
        for place in [1, 2] {
            ask(&mut archive.cluster, place, PURGE, id);
            archive.cluster.end(place, Death::PowerLoss);
        }
        assert_eq!(folder_count(&archive, 3), 1);
        start_all(&mut archive);
        archive.pass(20_000);
        assert_eq!(BROKERS.map(|place| folder_count(&archive, place)), [0; 3], "{configs} {has_snapshots}");
        assert_eq!(archive.first_stored(), None);
    }
}

#[test]
fn a_purge_is_remembered_until_every_broker_has_it_however_many_follow() {
    let (mut archive, id) = miss_deletion("", "ottla.trash.retention.ms=3600000", false);
    let paths = DIRECTORIES.map(|directory| Path::new(directory).join(".ottla_erased"));
    let stored = |cluster: &Cluster, place: usize, path: &Path| {
        String::from_utf8(read_whole(cluster.disk(place), path, 1 << 20).unwrap().unwrap()).unwrap()
    };
    let line = |number: u128| format!("{} {} true\n", TopicId(Uuid(number.to_be_bytes())), i64::MAX);
    let later: String = (100..5100).map(line).collect();
    for place in [1, 2] {
        ask(&mut archive.cluster, place, PURGE, id);
        for path in &paths {
            let text = stored(&archive.cluster, place, path) + later.as_str();
            replace_whole(archive.cluster.disk(place), path, text.as_bytes(), Durability::Synced).unwrap();
        }
        archive.cluster.end(place, Death::Kill);
        archive.cluster.start(place);
    }
    assert!(archive.cluster.until(30_000, |cluster| cluster.serves(1) && cluster.serves(2)).unwrap());
    archive.pass(15_000);
    assert_eq!(folder_count(&archive, 3), 1);
    start_all(&mut archive);
    archive.pass(20_000);
    assert_eq!(folder_count(&archive, 3), 0);
    assert_eq!(stored(&archive.cluster, 1, &paths[0]).lines().count(), 5000);
}

#[test]
fn the_stray_of_a_deletion_that_a_snapshot_has_replaced_expires_with_the_other_copies() {
    let (mut archive, id) = miss_deletion("", KEPT, true);
    start_all(&mut archive);
    let bytes = ask(&mut archive.cluster, 3, LIST, id);
    let listed: DescribeLogDirsResponse<'_> = archive.cluster.read(&bytes, 4).unwrap();
    assert_eq!(listed.trash.iter().next().unwrap().topics.iter().next().unwrap().partition_count, -1);
    archive.pass(55_000);
    assert_eq!(BROKERS.map(|place| folder_count(&archive, place)), [0; 3]);
}

#[test]
fn any_broker_sweeps_an_expired_topic_and_a_hold_that_arrives_late() {
    let mut archive = filled("ottla.trash.retention.ms=10000");
    delete(&mut archive);
    let hold = archive.store.bucket().objects.keys().find(|key| key.ends_with("/kept-until")).unwrap().clone();
    [1, 2].into_iter().for_each(|place| archive.cluster.end(place, Death::Kill));
    archive.pass(15_000);
    assert_eq!(archive.store.bucket().objects.len(), 0);
    archive.store.bucket().objects.insert(hold, b"1".to_vec());
    archive.pass(5000);
    assert_eq!(archive.store.bucket().objects.len(), 0);
}

#[test]
fn a_chunk_that_arrives_after_the_sweep_is_deleted_once_the_metadata_is_current() {
    let mut archive = filled("ottla.trash.retention.ms=0");
    let chunk = archive.store.bucket().objects.keys().find(|key| key.contains("/chunks/")).unwrap().clone();
    delete(&mut archive);
    archive.cluster.end(0, Death::Kill);
    archive.pass(5000);
    assert_eq!(archive.store.bucket().objects.len(), 0);
    archive.store.bucket().objects.insert(chunk, b"records".to_vec());
    archive.pass(5000);
    assert_eq!(archive.store.bucket().objects.len(), 1);
    start_all(&mut archive);
    archive.pass(5000);
    assert_eq!(archive.store.bucket().objects.len(), 0);
}

#[test]
fn a_broker_that_missed_the_deletion_finds_the_topics_own_retention_in_the_store() {
    let (mut archive, _) = miss_deletion(KEPT, "", true);
    // The other brokers have never stored their hold.
    archive.store.bucket().cut_off.extend([2, 3]);
    archive.store.bucket().objects.retain(|key, _| !key.ends_with("/kept-until"));
    start_all(&mut archive);
    archive.pass(10_000);
    assert!(archive.first_stored().is_some());
    archive.pass(60_000);
    assert_eq!(archive.store.bucket().objects.len(), 0);
}

#[test]
fn a_purge_reaches_the_store_after_an_outage_and_a_restart() {
    let mut archive = filled("ottla.trash.retention.ms=3600000");
    let id = delete(&mut archive);
    archive.store.bucket().cut_off.extend([2, 3, 4]);
    for place in BROKERS {
        ask(&mut archive.cluster, place, PURGE, id);
        archive.cluster.end(place, Death::Kill);
    }
    archive.store.bucket().cut_off.clear();
    start_all(&mut archive);
    archive.pass(5000);
    assert_eq!(archive.first_stored(), None);
}
