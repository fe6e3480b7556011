//! The `acks` setting decides which replicas must have a record before it is acknowledged.

#![allow(clippy::unwrap_used)] // a failed test may panic anywhere

use ottla_test_cluster::leader::Leader;
use ottla_test_cluster::questions::{Acks, produce};
use ottla_test_cluster::writers::stray;
use ottla_test_cluster::{Cluster, Shape};
use ottla_wire::ErrorCode;

const TOPIC: &str = "acks";

#[test]
fn an_isolated_leader_acknowledges_for_itself_and_not_for_others() {
    let mut cluster = Cluster::start(Shape::Combined(3)).unwrap();
    cluster.create(TOPIC, 1, 3, 2).unwrap();
    let leader = cluster.partitions(TOPIC).unwrap()[0].leader;
    let mut client = Leader::of(cluster.brokers(), TOPIC, 0);
    let mut write = |acks| client.ask(|peer| Ok(produce(peer, TOPIC, 0, acks, &stray()?)?)).unwrap();
    assert_eq!(write(Acks::All), (ErrorCode::None, 0));

    // Without a majority of controllers, the followers cannot be removed from the ISR.
    for id in cluster.ids().into_iter().filter(|&id| id != leader) {
        cluster.pause_node(id).unwrap();
    }
    assert_eq!(write(Acks::All).0, ErrorCode::RequestTimedOut);
    assert_eq!(write(Acks::Leader), (ErrorCode::None, 2));
}
