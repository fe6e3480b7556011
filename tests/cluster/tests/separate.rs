//! Three controllers and two brokers with mutual TLS elect leaders, replicate and recover from faults.

#![allow(clippy::unwrap_used)] // a failed test may panic anywhere

use ottla_test_clients::Peer;
use ottla_test_cluster::leader::Leader;
use ottla_test_cluster::{Cluster, Shape, Trouble, Writers, ledger};

const TOPIC: &str = "ledger";
const PARTITIONS: usize = 2;

#[test]
fn nodes_with_certificates_get_over_trouble() {
    let mut cluster = Cluster::start(Shape::Separate { controllers: 3, brokers: 2 }).unwrap();
    // One of the two replicas may be down.
    cluster.create(TOPIC, PARTITIONS as i32, 2, 1).unwrap();
    let plaintext = Peer::connect(cluster.controller_address(1));
    assert!(plaintext.is_err(), "controllers speak to nobody without TLS");

    let writers = Writers::start(&cluster.brokers(), TOPIC, &[0, 1]);
    for trouble in [Trouble::KilledLeader, Trouble::KilledController, Trouble::StoppedController] {
        trouble.befall(&mut cluster, &writers, TOPIC, 0).unwrap();
    }
    let written = writers.end().unwrap();
    for partition in 0..PARTITIONS {
        let mut leader = Leader::of(cluster.brokers(), TOPIC, partition);
        assert!(0 < ledger::check(&mut leader, TOPIC, partition, &written).unwrap());
    }
    assert_eq!(cluster.complaints(), [""; 0]);
}
