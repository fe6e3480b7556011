//! Deleted topics in the trash of several brokers, with records in both tiers.

use std::ops::Range;

use ottla_records::batches;
use ottla_simulation::cluster::{DIRECTORIES, Death};
use ottla_vocabulary::Uuid;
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

fn ask(archive: &mut Archive, place: usize, trash_action: i8, trash_topic_id: Uuid) -> Vec<u8> {
    let request = DescribeLogDirsRequest { trash_action, trash_topic_id, trash_pin_ms: 90_000, ..Default::default() };
    archive.cluster.ask(place, &request, 4, 30_000).unwrap().unwrap()
}

/// Reads a broker's only copy without a gap. Returns its offsets, and whether it was in sync.
fn read(archive: &mut Archive, place: usize, trash_topic_id: Uuid) -> (Range<i64>, bool) {
    let bytes = ask(archive, place, LIST, trash_topic_id);
    let listed: DescribeLogDirsResponse<'_> = archive.cluster.read(&bytes, 4).unwrap();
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
        let bytes = archive.cluster.ask(place, &request, 4, 30_000).unwrap().unwrap();
        let response: DescribeLogDirsResponse<'_> = archive.cluster.read(&bytes, 4).unwrap();
        assert!(!response.trash_records.is_empty(), "{response:?}");
        for batch in batches(&response.trash_records).map(Result::unwrap) {
            assert_eq!(batch.header().base_offset.0, request.trash_offset);
            request.trash_offset = batch.header().next_offset().0;
        }
    }
    (trash_offset..request.trash_offset, replica.was_in_sync)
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
    assert_eq!(BROKERS.map(|place| read(&mut archive, place, id)), [(0..130, true), (0..130, true), (0..120, false)]);
    for place in BROKERS {
        ask(&mut archive, place, PURGE, id);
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
    ask(&mut archive, 1, PIN, id);
    archive.pass(65_000);
    assert_eq!(read(&mut archive, 1, id), (20..120, true));
    archive.pass(30_000);
    assert_eq!(archive.store.bucket().objects.len(), 0);
}
