//! The `acks` setting decides which replicas must have a record before it is acknowledged.

use std::io::Read;

use ottla_test_cluster::leader::{Leader, connect};
use ottla_test_cluster::questions::{Acks, produce, send};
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

    // The produces of one connection wait for their commits together, and are answered in order.
    let (mut peer, batch) = (connect(&cluster.brokers()[&leader]).unwrap(), stray().unwrap());
    (0..3).for_each(|_| send(&mut peer, TOPIC, 0, &batch).unwrap());
    let mut next_correlation_id = || {
        let mut length = [0; 4];
        peer.stream.read_exact(&mut length).unwrap();
        let mut frame = vec![0; u32::from_be_bytes(length) as usize];
        peer.stream.read_exact(&mut frame).unwrap();
        i32::from_be_bytes(*frame.first_chunk().unwrap())
    };
    let first = next_correlation_id();
    assert_eq!(cluster.files_of(leader, TOPIC, 0).unwrap().len(), 6 * batch.len());
    assert_eq!([next_correlation_id(), next_correlation_id()], [first + 1, first + 2]);
}
