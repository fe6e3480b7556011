//! The brokers and directories that the replicas of a new topic avoid.

use std::path::Path;

use ottla_commit_log::Files;
use ottla_simulation::cluster::records::{Ledger, PARTITIONS};
use ottla_simulation::cluster::{Cluster, DIRECTORIES, Layout, THREE};
use ottla_wire::ErrorCode;

use crate::configs::{BROKER, set};

/// Returns a controller and the brokers 2 to 5, which have not started yet.
fn four_brokers() -> Cluster {
    Cluster::new(Layout { controllers: 1, brokers: 4, is_combined: false, ..THREE }, 3)
}

fn start(cluster: &mut Cluster) {
    cluster.start_all();
    assert!(cluster.until(30_000, |cluster| (0..5).all(|place| cluster.serves(place))).unwrap());
}

/// Creates a topic with three replicas, and asserts that none is on broker 2 or in the first directory of broker 3.
fn check_avoided(cluster: &mut Cluster) {
    assert!(Ledger::default().create(cluster, 1, 3, false).unwrap());
    cluster.pass(1000).unwrap();
    let count = |place: usize, directory: &str| {
        let entries = cluster.disk(place).list(Path::new(directory)).unwrap();
        entries.iter().filter(|entry| entry.name.starts_with("flights-")).count() as i32
    };
    assert_eq!([1, 2].map(|place| DIRECTORIES.map(|directory| count(place, directory))), [[0, 0], [0, PARTITIONS]]);
}

#[test]
fn a_new_topic_avoids_full_brokers_and_directories() {
    let mut cluster = four_brokers();
    for (place, percents) in [(1, [95, 85]), (2, [85, 10]), (3, [10, 10]), (4, [10, 10])] {
        cluster.set_used_percents(place, percents);
    }
    start(&mut cluster);
    check_avoided(&mut cluster);
}

#[test]
fn a_new_topic_avoids_emptied_brokers_and_directories_but_a_reassignment_may_use_them() {
    let mut cluster = four_brokers();
    start(&mut cluster);
    let mut list = |value| set(&mut cluster, 1, &[(BROKER, "", "ottla.emptied.log.dirs", value)])[0];
    assert_ne!(list("two"), ErrorCode::None);
    assert_eq!(list("2,3:/data"), ErrorCode::None);
    cluster.pass(1000).unwrap();
    check_avoided(&mut cluster);
    assert!(Ledger::reassign(&mut cluster, 1, 0, Some(vec![2, 3, 4])).unwrap());

    let described = ottla_config::describe::describe_cluster_default(&cluster.node(1).unwrap().config());
    let listed = described.iter().find(|entry| entry.name == "ottla.emptied.log.dirs").unwrap();
    assert_eq!(listed.value.as_deref(), Some("2,3:/data"), "the operator reads the list");
}
