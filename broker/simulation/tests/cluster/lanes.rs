//! How a follower spreads and sizes its fetches.

use ottla_simulation::cluster::records::Ledger;
use ottla_simulation::cluster::{Cluster, Death};
use ottla_vocabulary::NodeId;
use ottla_wire::{ApiKey, ErrorCode};

use crate::configs::{BROKER, set};
use crate::directories::partition;
use crate::moves::Moving;

fn is_in_sync(cluster: &Cluster) -> bool {
    partition(&cluster.image(0).unwrap(), 0).isr.contains(&NodeId(3))
}

/// Returns the seconds that a distant broker with these settings needs to catch up with 24 MB.
fn catching_up(settings: &str) -> f64 {
    let mut moving = Moving::begin(0);
    moving.0.end(2, Death::Kill);
    assert!(moving.0.until(15_000, |cluster| !is_in_sync(cluster)).unwrap());
    (0..24).for_each(|_| _ = moving.produce(0, 1_000_000));
    let cluster = &mut moving.0;
    cluster.configure(2, settings);
    cluster.hold(ApiKey::Fetch, 300);
    cluster.start(2);
    assert!(cluster.until(30_000, |cluster| cluster.serves(2)).unwrap());
    let began = cluster.now().instant;
    assert!(cluster.until(30_000, is_in_sync).unwrap());
    cluster.now().instant.since(began).as_secs_f64()
}

#[test]
fn fetches_grow_with_the_distance_unless_their_size_is_set() {
    let (grown, fixed) = (catching_up(""), catching_up("replica.fetch.max.bytes=1048576\n"));
    assert!(2.0 * grown < fixed, "{grown} s against {fixed} s");
}

#[test]
fn the_number_of_fetchers_changes_without_holding_producers_up() {
    let mut moving = Moving::begin(1);
    let sessions = |moving: &Moving| moving.0.node(0).unwrap().fetch_sessions.metrics().0;
    let (calm, before) = (moving.produce(0, 100), sessions(&moving));
    for count in ["4", "8", "16", "1"] {
        assert_eq!(set(&mut moving.0, 0, &[(BROKER, "", "num.replica.fetchers", count)]), [ErrorCode::None]);
        for round in 0..20 {
            let latency = moving.produce(round % 2, 100);
            assert!(latency <= 2 * calm + 10, "{latency} ms instead of {calm} ms, with {count} fetchers");
            moving.0.pass(70).unwrap();
        }
    }
    assert!(before < sessions(&moving), "each new lane has its own session");
}

#[test]
fn a_follower_of_a_long_idle_partition_gets_the_full_lag_time_and_no_more() {
    let mut moving = Moving::begin(1);
    moving.0.pass(100_000).unwrap();
    moving.0.hang_directory(2, 0, true);
    moving.0.hang_directory(2, 1, true);
    assert!(!Ledger::default().produce(&mut moving.0, 0, 0, 1000).unwrap());
    assert!(!moving.0.until(25_000, |cluster| !is_in_sync(cluster)).unwrap());
    assert!(moving.0.until(10_000, |cluster| !is_in_sync(cluster)).unwrap());
}
