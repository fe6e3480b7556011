//! An Apache Kafka node among ours: they vote for each other, replicate from each other, and survive each other's
//! crashes.

#![allow(clippy::unwrap_used)] // a failed test may panic anywhere

mod journal;
mod log_start;
mod tombstones;

use ottla_test_cluster::leader::Leader;
use ottla_test_cluster::{Cluster, Shape, Trouble, Writers, ledger, until};

const TOPIC: &str = "ledger";
const PARTITIONS: usize = 3;

#[test]
fn our_nodes_and_apache_kafkas_make_one_cluster() {
    let mut cluster = Cluster::start(Shape::Mixed).unwrap();
    cluster.create(TOPIC, PARTITIONS as i32, 3, 2).unwrap();
    let writers = Writers::start(&cluster.brokers(), TOPIC, &[0, 1, 2]);
    // Whichever node is killed, a survivor runs the other program.
    for partition in 0..PARTITIONS {
        Trouble::KilledLeader.befall(&mut cluster, &writers, TOPIC, partition).unwrap();
    }
    Trouble::KilledController.befall(&mut cluster, &writers, TOPIC, 0).unwrap();
    let written = writers.end().unwrap();
    for partition in 0..PARTITIONS {
        let mut leader = Leader::of(cluster.brokers(), TOPIC, partition);
        assert!(0 < ledger::check(&mut leader, TOPIC, partition, &written).unwrap());
    }
    until("the metadata logs are the same, byte for byte", || {
        let logs: Vec<Vec<u8>> = cluster
            .ids()
            .into_iter()
            .map(|id| cluster.files_of(id, "__cluster_metadata", 0))
            .collect::<Result<_, _>>()?;
        let lengths = logs.iter().map(|log| log.iter().rposition(|byte| *byte != 0).map_or(0, |last| last + 1));
        let common = lengths.min().unwrap_or(0);
        Ok((0 < common && logs.iter().all(|log| log[..common] == logs[0][..common])).then_some(()))
    })
    .unwrap();
    assert_eq!(cluster.complaints(), [""; 0]);
}
