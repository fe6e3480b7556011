//! The `acks` setting decides which replicas must have a record before it is acknowledged.

use std::io::Read;

use ottla_test_clients::Peer;
use ottla_test_cluster::questions::{Acks, produce, send};
use ottla_test_cluster::writers::stray;
use ottla_test_cluster::{Cluster, LONG_SESSIONS, Shape, until};
use ottla_wire::ErrorCode;

const TOPIC: &str = "acks";

#[test]
fn an_isolated_leader_acknowledges_for_itself_and_not_for_others() {
    let mut cluster = Cluster::start_with(Shape::Combined(3), |_| vec![LONG_SESSIONS.to_owned()]).unwrap();
    cluster.create(TOPIC, 1, 3, 2).unwrap();
    let leader = cluster.partitions(TOPIC).unwrap()[0].leader;
    let (mut peer, batch) = (Peer::connect(&cluster.brokers()[&leader]).unwrap(), stray().unwrap());
    let mut write = |acks| produce(&mut peer, TOPIC, 0, acks, &batch).unwrap();
    // A produce times out while a follower is slow, and its record stays in the log.
    let mut written = 0_i64;
    let answer = until("the followers replicate", || {
        written += 1;
        Ok(Some(write(Acks::All)).filter(|(code, _)| *code != ErrorCode::RequestTimedOut))
    });
    assert_eq!(answer.unwrap(), (ErrorCode::None, written - 1));

    // Without a majority of controllers, the followers cannot be removed from the ISR.
    for id in cluster.ids().into_iter().filter(|&id| id != leader) {
        cluster.pause_node(id).unwrap();
    }
    assert_eq!(write(Acks::All).0, ErrorCode::RequestTimedOut);
    assert_eq!(write(Acks::Leader), (ErrorCode::None, written + 1));

    // The produces of one connection wait for their commits together, and are answered in order.
    (0..3).for_each(|_| send(&mut peer, TOPIC, 0, &batch).unwrap());
    let mut next_correlation_id = || {
        let mut length = [0; 4];
        peer.stream.read_exact(&mut length).unwrap();
        let mut frame = vec![0; u32::from_be_bytes(length) as usize];
        peer.stream.read_exact(&mut frame).unwrap();
        i32::from_be_bytes(*frame.first_chunk().unwrap())
    };
    let first = next_correlation_id();
    assert_eq!(cluster.files_of(leader, TOPIC, 0).unwrap().len(), usize::try_from(written + 5).unwrap() * batch.len());
    assert_eq!([next_correlation_id(), next_correlation_id()], [first + 1, first + 2]);
}
