//! Consumers read from any replica, up to the high watermark that it knows.

use ottla_simulation::cluster::records::Ledger;
use ottla_simulation::cluster::{Cluster, THREE};

#[test]
fn a_fetch_that_waits_on_a_follower_is_answered_when_records_are_committed() {
    let mut cluster = Cluster::new(THREE, 5);
    cluster.start_all();
    assert!(cluster.until(30_000, |cluster| (0..3).all(|place| cluster.serves(place))).unwrap());
    let mut ledger = Ledger::default();
    assert!(
        cluster
            .until(30_000, |cluster| cluster.image(0).is_some_and(|image| image.cluster.brokers.len() == 3))
            .unwrap()
    );
    assert!(ledger.create(&mut cluster, 0, 3, false).unwrap());
    cluster.pass(1000).unwrap(); // until all brokers know the topic
    for offset in 0..20 {
        assert!(ledger.produce(&mut cluster, 0, 0, 5000).unwrap());
        for broker in 0..3 {
            // The fetch's wait is longer than the test's timeout.
            let next = ledger.consume_from(&mut cluster, broker, 0, offset, 100_000).unwrap();
            assert_eq!(next, Some(offset + 1), "broker {broker}");
        }
    }
}
