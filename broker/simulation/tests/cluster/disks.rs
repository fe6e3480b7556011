//! Disks that hang or lose synced data. Other replicas have the records and take over.

use std::path::Path;

use ottla_commit_log::Files;
use ottla_commit_log::layout::{LOG, segment_path};
use ottla_simulation::cluster::{Cluster, DIRECTORIES, Death};
use ottla_vocabulary::{NodeId, Offset, PartitionIndex};
use ottla_wire::delete_records_request::{DeleteRecordsPartition, DeleteRecordsTopic};
use ottla_wire::{DeleteRecordsRequest, DeleteRecordsResponse, ErrorCode};

use crate::directories::{partition, started_apart, started_with, write};

fn leader(cluster: &Cluster, asked: usize) -> usize {
    let NodeId(leader) = partition(&cluster.image(asked).unwrap(), 0).leader.unwrap();
    leader as usize - 1
}

#[test]
fn others_lead_while_a_disk_hangs() {
    let (mut cluster, mut ledger) = started_with(31, false);
    let stalled = leader(&cluster, 0);
    let asked = (stalled + 1) % 3;
    (0..2).for_each(|directory| cluster.hang_directory(stalled, directory, true));
    let hands_over = |cluster: &Cluster| leader(cluster, asked) != stalled;
    assert!(cluster.until(25_000, hands_over).unwrap());
    write(&mut cluster, &mut ledger, asked);
    (0..2).for_each(|directory| cluster.hang_directory(stalled, directory, false));
    let is_back = |cluster: &Cluster| partition(&cluster.image(asked).unwrap(), 0).isr.len() == 3;
    assert!(cluster.until(20_000, is_back).unwrap());
    assert!(ledger.audit(&mut cluster, asked).unwrap());
}

#[test]
fn a_broker_whose_disk_lost_synced_records_does_not_lead() {
    let (mut cluster, mut ledger) = started_apart(32);
    let brokers = 3..6;
    cluster.pass(61_000).unwrap(); // until checkpoints say that everything is synced
    let damaged = leader(&cluster, 3);
    assert!(cluster.begin_loss(damaged, false));
    brokers.clone().for_each(|place| cluster.end(place, Death::Kill));
    let folders = DIRECTORIES.map(|directory| Path::new(directory).join("flights-0"));
    let disk = cluster.disk(damaged);
    let folder = folders.iter().find(|folder| disk.facts(folder).unwrap().is_some()).unwrap();
    disk.file(&segment_path(folder, Offset(0), LOG)).truncate(0).unwrap();
    cluster.start(damaged);
    assert!(cluster.until(30_000, |cluster| cluster.serves(damaged)).unwrap());
    cluster.pass(10_000).unwrap();
    brokers.filter(|place| *place != damaged).for_each(|place| cluster.start(place));
    assert!(cluster.until(30_000, |cluster| (0..6).all(|place| cluster.serves(place))).unwrap());
    write(&mut cluster, &mut ledger, damaged);
    assert!(ledger.audit(&mut cluster, damaged).unwrap());
}

#[test]
fn all_replicas_remove_the_segment_of_an_emptied_partition() {
    let (mut cluster, mut ledger) = started_with(35, false);
    let first = leader(&cluster, 0);
    // One follower learns of the deletion together with new records.
    cluster.end((first + 1) % 3, Death::Kill);
    cluster.pass(12_000).unwrap();
    assert_eq!(delete_before(&mut cluster, first, -1), ErrorCode::None);
    write(&mut cluster, &mut ledger, first);
    cluster.start((first + 1) % 3);
    let has_segment = |cluster: &Cluster, place| {
        let path = |directory| segment_path(&Path::new(directory).join("flights-0"), Offset(0), LOG);
        DIRECTORIES.into_iter().any(|directory| cluster.disk(place).facts(&path(directory)).unwrap().is_some())
    };
    assert!(cluster.until(45_000, |cluster| (0..3).all(|place| !has_segment(cluster, place))).unwrap());
}

/// Deletes the first record of partition 0 on all replicas.
fn delete_first(cluster: &mut Cluster, place: usize) -> ErrorCode {
    delete_before(cluster, place, 1)
}

fn delete_before(cluster: &mut Cluster, place: usize, offset: i64) -> ErrorCode {
    let records = DeleteRecordsPartition { partition_index: 0, offset };
    let topic = DeleteRecordsTopic { name: "flights".into(), partitions: vec![records].into() };
    let request = DeleteRecordsRequest { topics: vec![topic].into(), timeout_ms: 3000 };
    let bytes = cluster.ask(place, &request, 2, 10_000).unwrap().unwrap();
    let response: DeleteRecordsResponse<'_> = cluster.read(&bytes, 2).unwrap();
    let topic = response.topics.iter().next().unwrap();
    ErrorCode::from_code(topic.partitions.iter().next().unwrap().error_code)
}

#[test]
fn deleted_records_do_not_come_back_with_another_leader() {
    let (mut cluster, _) = started_with(33, false);
    let first = leader(&cluster, 0);
    let others = [(first + 1) % 3, (first + 2) % 3];
    others.into_iter().for_each(|other| cluster.cut(other, first, true));
    assert_eq!(delete_first(&mut cluster, first), ErrorCode::RequestTimedOut, "the others have it still");
    others.into_iter().for_each(|other| cluster.cut(other, first, false));
    cluster.pass(35_000).unwrap(); // a follower waits 30 s for the answer to a fetch that was lost
    let leads = leader(&cluster, others[0]);
    assert_eq!(delete_first(&mut cluster, leads), ErrorCode::None);
    cluster.end(leads, Death::Kill);
    let asked = (leads + 1) % 3;
    assert!(cluster.until(20_000, |cluster| leader(cluster, asked) != leads).unwrap());
    let node = cluster.node(leader(&cluster, asked)).unwrap();
    let topic = node.image().topics.by_text("flights").unwrap().id;
    assert_eq!(node.replicas.partition_metrics(topic, PartitionIndex(0)).unwrap().log_start, Offset(1));
}

#[test]
fn deleted_records_do_not_come_back_when_the_followers_are_killed() {
    let (mut cluster, _) = started_apart(33);
    let first = leader(&cluster, 3);
    assert_eq!(delete_first(&mut cluster, first), ErrorCode::None);
    (3..6).for_each(|place| cluster.end(place, Death::Kill));
    let follower = 3 + (first + 1) % 3;
    cluster.start(follower);
    assert!(cluster.until(30_000, |cluster| cluster.serves(follower)).unwrap());
    let node = cluster.node(follower).unwrap();
    let topic = node.image().topics.by_text("flights").unwrap().id;
    assert_eq!(node.replicas.partition_metrics(topic, PartitionIndex(0)).unwrap().log_start, Offset(1));
}

#[test]
fn a_deletion_waits_for_an_eligible_replica_and_a_returning_one_follows_it_before_it_joins() {
    let (mut cluster, _) = started_apart(33);
    let first = leader(&cluster, 3);
    let others = [1, 2].map(|step| 3 + (first + step) % 3);
    others.into_iter().for_each(|place| cluster.end(place, Death::Kill));
    cluster.pass(12_000).unwrap();
    assert_eq!(delete_first(&mut cluster, first), ErrorCode::RequestTimedOut);
    others.into_iter().for_each(|place| cluster.start(place));
    for (hangs, in_sync) in [(true, 2), (false, 3)] {
        (0..2).for_each(|directory| cluster.hang_upkeep(others[0], directory, hangs));
        cluster.pass(10_000).unwrap();
        assert_eq!(partition(&cluster.image(first).unwrap(), 0).isr.len(), in_sync);
    }
    assert_eq!(delete_first(&mut cluster, first), ErrorCode::None);
}

#[test]
fn a_leader_whose_log_has_failed_on_a_read_gives_way() {
    let (mut cluster, mut ledger) = started_apart(34);
    // The first append after a start reads its segment.
    (3..6).for_each(|place| cluster.stop(place));
    cluster.pass(40_000).unwrap();
    (3..6).for_each(|place| cluster.start(place));
    cluster.pass(30_000).unwrap();
    let failed = leader(&cluster, 3);
    cluster.disk(failed).set_reads_fail(true);
    assert!(!ledger.produce(&mut cluster, 3, 0, 100).unwrap());
    cluster.disk(failed).set_reads_fail(false);
    write(&mut cluster, &mut ledger, 3 + (failed + 1) % 3);
}
