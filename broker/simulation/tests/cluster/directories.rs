//! A log directory fails in a replicated cluster, and other brokers take over its partitions.

use std::path::Path;

use ottla_commit_log::Files;
use ottla_metadata::Image;
use ottla_metadata::image::Partition;
use ottla_simulation::cluster::records::{Ledger, PARTITIONS};
use ottla_simulation::cluster::{Cluster, DIRECTORIES, Death, Layout, THREE};
use ottla_vocabulary::{Duration, NodeId, PartitionIndex};
use ottla_wire::ApiKey;

/// Starts three nodes with a topic that is replicated on all of them and syncs each record.
fn started(seed: u64) -> (Cluster, Ledger) {
    started_with(seed, true)
}

pub(crate) fn started_with(seed: u64, syncs: bool) -> (Cluster, Ledger) {
    let mut cluster = Cluster::new(THREE, seed);
    cluster.start_all();
    assert!(cluster.until(30_000, |cluster| (0..3).all(|place| cluster.serves(place))).unwrap());
    let knows_all = |cluster: &Cluster| cluster.image(0).is_some_and(|image| image.cluster.brokers.len() == 3);
    assert!(cluster.until(30_000, knows_all).unwrap());
    let mut ledger = Ledger::default();
    assert!(ledger.create(&mut cluster, 0, 3, syncs).unwrap());
    let is_assigned = |cluster: &Cluster| {
        (0..PARTITIONS).all(|index| (0..3).all(|place| directory(cluster, place, index, place).is_some()))
    };
    assert!(cluster.until(5000, is_assigned).unwrap(), "the controller learns where replicas lie");
    write(&mut cluster, &mut ledger, 0);
    (cluster, ledger)
}

/// Starts three controllers and three separate brokers, with a replicated topic that is not synced.
pub(crate) fn started_apart(seed: u64) -> (Cluster, Ledger) {
    let (mut cluster, mut ledger) = (Cluster::new(Layout { is_combined: false, ..THREE }, seed), Ledger::default());
    cluster.start_all();
    assert!(cluster.until(30_000, |cluster| (0..6).all(|place| cluster.serves(place))).unwrap());
    assert!(ledger.create(&mut cluster, 3, 3, false).unwrap());
    write(&mut cluster, &mut ledger, 3);
    (cluster, ledger)
}

pub(crate) fn partition(image: &Image, index: i32) -> &Partition {
    image.topics.by_text("flights").and_then(|topic| topic.partition(PartitionIndex(index))).unwrap()
}

/// Returns the index of the log directory in which a broker has a partition, according to the node `asked`.
fn directory(cluster: &Cluster, asked: usize, index: i32, broker: usize) -> Option<usize> {
    let (image, id) = (cluster.image(asked)?, NodeId(broker as i32 + 1));
    let topic = image.topics.by_text("flights")?;
    let directory = topic.partition(PartitionIndex(index))?.directory_of(id)?;
    image.cluster.broker(id)?.directories.iter().position(|one| *one == directory)
}

/// Writes to all partitions.
pub(crate) fn write(cluster: &mut Cluster, ledger: &mut Ledger, asked: usize) {
    for index in 0..PARTITIONS {
        let until = cluster.now().instant + Duration::from_secs(15);
        while !ledger.produce(cluster, asked, index, 2000).unwrap() {
            assert!(cluster.now().instant < until, "partition {index} takes no records");
            cluster.pass(50).unwrap();
        }
    }
}

#[test]
fn a_failed_directory_takes_its_replicas_away_and_no_others() {
    for leads in [true, false] {
        let (mut cluster, mut ledger) = started(11);
        // Each broker has one of the two partitions in its second directory.
        let leader = |index: i32| partition(&cluster.image(0).unwrap(), index).leader.unwrap();
        let replicas = (0..3).flat_map(|place| (0..PARTITIONS).map(move |index| (place, index)));
        let mut seconds = replicas.filter(|(place, index)| directory(&cluster, 0, *index, *place) == Some(1));
        let is_sought = |(place, index): &(usize, i32)| leads == (leader(*index).0 == *place as i32 + 1);
        let (failed, lost) = seconds.find(is_sought).unwrap();
        let (broker, asked) = (NodeId(failed as i32 + 1), (failed + 1) % 3);
        cluster.break_directory(failed, DIRECTORIES[1]);
        // The next checkpoint detects the failure.
        let is_told = |cluster: &Cluster| !partition(&cluster.image(asked).unwrap(), lost).isr.contains(&broker);
        assert!(cluster.until(15_000, is_told).unwrap(), "the controller is told");
        // Without new records, the lost replica is still at the end of the leader's log.
        for _ in 0..20 {
            cluster.pass(500).unwrap();
            let image = cluster.image(asked).unwrap();
            for index in 0..PARTITIONS {
                let now = partition(&image, index);
                assert_eq!(now.isr.contains(&broker), index != lost, "partition {index}: {now:?}");
                assert!(now.leader.is_some_and(|leader| now.isr.contains(&leader)), "partition {index}: {now:?}");
            }
        }
        assert!(cluster.serves(failed), "the broker goes on with its other directory");
        write(&mut cluster, &mut ledger, asked);
        cluster.end(failed, Death::Kill);
        cluster.start(failed);
        let is_back = |cluster: &Cluster| {
            let image = cluster.image(asked).unwrap();
            cluster.serves(failed) && partition(&image, lost).isr.len() == 3
        };
        assert!(cluster.until(60_000, is_back).unwrap(), "the replica comes back with its directory");
        write(&mut cluster, &mut ledger, asked);
        assert!(ledger.audit(&mut cluster, asked).unwrap());
    }
}

#[test]
fn a_replica_that_is_dropped_from_a_failed_directory_and_added_again_goes_to_a_working_one() {
    let (mut cluster, mut ledger) = started(13);
    let lost = (0..PARTITIONS).find(|index| directory(&cluster, 0, *index, 2) == Some(1)).unwrap();
    let has = |cluster: &Cluster, replicas: usize, in_sync: usize| {
        (0..3).filter_map(|place| cluster.image(place)).all(|image| {
            let now = partition(&image, lost);
            (now.replicas.len(), now.isr.len()) == (replicas, in_sync)
        })
    };
    cluster.break_directory(2, DIRECTORIES[1]);
    assert!(cluster.until(15_000, |cluster| has(cluster, 3, 2)).unwrap());
    for to in [vec![1, 2], vec![1, 2, 3]] {
        let count = to.len();
        assert!(Ledger::reassign(&mut cluster, 0, lost, Some(to)).unwrap());
        assert!(cluster.until(30_000, |cluster| has(cluster, count, count)).unwrap(), "{count} replicas");
        write(&mut cluster, &mut ledger, 0);
    }
    // The repaired directory brings its outdated copy back.
    cluster.end(2, Death::Kill);
    cluster.start(2);
    assert!(cluster.until(60_000, |cluster| cluster.serves(2) && has(cluster, 3, 3)).unwrap());
    write(&mut cluster, &mut ledger, 0);
    assert_eq!(directory(&cluster, 0, lost, 2), Some(0));
    assert!(ledger.audit(&mut cluster, 0).unwrap());
}

#[test]
fn a_broker_with_two_unreported_copies_takes_the_newer_one_and_is_not_elected() {
    let (mut cluster, mut ledger) = started_apart(14);
    let doubled = (0..PARTITIONS).find(|index| directory(&cluster, 0, *index, 5) == Some(0)).unwrap();
    let has = |cluster: &Cluster, in_sync: usize| partition(&cluster.image(0).unwrap(), doubled).isr.len() == in_sync;
    // The deletion of the first copy hangs, and the controller never learns the directory of the second.
    cluster.hang_arranging(5, 0, true);
    cluster.hold(ApiKey::AssignReplicasToDirs, 600_000);
    assert!(Ledger::reassign(&mut cluster, 3, doubled, Some(vec![4, 5])).unwrap());
    write(&mut cluster, &mut ledger, 3);
    Ledger::relocate(&mut cluster, 5, doubled, DIRECTORIES[1]).unwrap();
    assert!(Ledger::reassign(&mut cluster, 3, doubled, Some(vec![4, 5, 6])).unwrap());
    assert!(cluster.until(30_000, |cluster| has(cluster, 3)).unwrap());
    assert_eq!(directory(&cluster, 0, doubled, 5), None);
    for (place, in_sync) in [(3, 2), (5, 1), (4, 0)] {
        cluster.end(place, Death::Kill);
        assert!(cluster.until(30_000, |cluster| has(cluster, in_sync)).unwrap());
    }
    let folders = DIRECTORIES.map(|directory| Path::new(directory).join(format!("flights-{doubled}")));
    assert!(folders.iter().all(|folder| cluster.disk(5).facts(folder).unwrap().is_some()), "this seed leaves one copy");
    // The broker sets the older copy aside, and is killed before it has registered.
    cluster.hold(ApiKey::BrokerRegistration, 600_000);
    cluster.start(5);
    cluster.pass(3000).unwrap();
    cluster.end(5, Death::Kill);
    cluster.hold(ApiKey::BrokerRegistration, 0);
    cluster.start(5);
    assert!(cluster.until(30_000, |cluster| cluster.serves(5)).unwrap());
    assert_eq!(partition(&cluster.image(0).unwrap(), doubled).leader, None);
    cluster.start_all();
    assert!(cluster.until(60_000, |cluster| has(cluster, 3)).unwrap());
    // The new leader raises its high watermark only with its followers' next fetches.
    cluster.pass(1000).unwrap();
    assert!(ledger.audit(&mut cluster, 3).unwrap());
}

#[test]
fn a_broker_without_its_metadata_directory_hands_its_leaderships_over_and_ends() {
    let (mut cluster, mut ledger) = started(12);
    for round in 0..3 {
        let failed = if round == 0 { cluster.active()[0] } else { round };
        let asked = (failed + 1) % 3;
        cluster.break_directory(failed, DIRECTORIES[0]);
        write(&mut cluster, &mut ledger, asked);
        let has_ended = |cluster: &Cluster| cluster.node(failed).is_none();
        assert!(cluster.until(30_000, has_ended).unwrap(), "{}", cluster.describe(failed));
        write(&mut cluster, &mut ledger, asked);
        cluster.start(failed);
        let is_back = |cluster: &Cluster| {
            let in_sync = |index: i32| partition(&cluster.image(asked).unwrap(), index).isr.len() == 3;
            cluster.serves(failed) && (0..PARTITIONS).all(in_sync)
        };
        assert!(cluster.until(60_000, is_back).unwrap(), "{}", cluster.describe(failed));
    }
    assert!(ledger.audit(&mut cluster, 0).unwrap());
}
