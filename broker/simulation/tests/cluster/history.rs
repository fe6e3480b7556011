//! A broker that lost its metadata log but not its data replays the cluster's history.

use ottla_simulation::cluster::records::Ledger;
use ottla_simulation::cluster::{Cluster, Layout, Voting};

#[test]
fn replaying_old_metadata_deletes_no_current_replica() {
    let mut cluster = Cluster::new(Layout { controllers: 1, brokers: 2, is_combined: false, voting: Voting::Named }, 6);
    cluster.start_all();
    assert!(cluster.until(30_000, |cluster| (0..3).all(|place| cluster.serves(place))).unwrap());
    let mut ledger = Ledger::default();
    assert!(ledger.create(&mut cluster, 1, 1, false).unwrap());
    // The partition leaves a broker and comes back.
    for broker in [2, 3, 2] {
        assert!(Ledger::reassign(&mut cluster, 1, 0, Some(vec![broker])).unwrap());
        assert!(cluster.until(30_000, |cluster| !Ledger::is_reassigning(cluster, 1)).unwrap());
        cluster.pass(1000).unwrap(); // until all brokers know
        assert!(ledger.produce(&mut cluster, 1, 0, 5000).unwrap());
    }
    cluster.lose_metadata(1);
    cluster.start(1);
    assert!(cluster.until(30_000, |cluster| cluster.serves(1)).unwrap());
    cluster.pass(1000).unwrap();
    assert!(ledger.audit(&mut cluster, 1).unwrap());
}
