//! A replica falls behind the log start of a leader that runs the other program.

use anyhow::{Result, ensure};
use ottla_records::BatchOptions;
use ottla_test_clients::Peer;
use ottla_test_cluster::leader::Leader;
use ottla_test_cluster::{Cluster, Shape, until};
use ottla_wire::delete_records_request::{DeleteRecordsPartition, DeleteRecordsTopic};
use ottla_wire::{DeleteRecordsRequest, DeleteRecordsResponse};

use crate::tombstones::{create, keys, produce};

#[test]
fn a_follower_continues_at_its_leaders_log_start() {
    let mut cluster = Cluster::start(Shape::Mixed).unwrap();
    cluster.create("ready", 1, 3, 1).unwrap();
    for (topic, present, absent) in [("theirs", 2, 3), ("ours", 3, 2)] {
        create(&mut cluster, topic, vec![present, absent]);
        let mut leader = Leader::of(cluster.brokers(), topic, 0);
        let mut write = |key| {
            let send = |peer: &mut Peer| produce(peer, topic, key, Some("1"), BatchOptions::default());
            until("a record is written", || leader.ask(send).map(Some)).unwrap();
        };
        write("deleted");
        cluster.end_node(absent).unwrap();
        ["other", "retained"].into_iter().for_each(write);
        until("two records are deleted", || leader.ask(|peer| delete_before(peer, topic, 2)).map(Some)).unwrap();
        cluster.start_node(absent).unwrap();
        cluster.wait_until_in_sync(topic).unwrap();
        assert_eq!(keys(&cluster.files_of(absent, topic, 0).unwrap()), ["retained"]);
    }
}

fn delete_before(peer: &mut Peer, topic: &str, offset: i64) -> Result<()> {
    let partitions = vec![DeleteRecordsPartition { partition_index: 0, offset }].into();
    let topics = vec![DeleteRecordsTopic { name: topic.into(), partitions }].into();
    let bytes = peer.ask(&DeleteRecordsRequest { topics, timeout_ms: 1000 }, 2)?;
    let response: DeleteRecordsResponse<'_> = peer.read(&bytes);
    let code = response.topics.iter().next().unwrap().partitions.iter().next().unwrap().error_code;
    ensure!(code == 0, "error {code}");
    Ok(())
}
