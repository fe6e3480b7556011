//! A controller gives none of the answers at which the Raft client of Apache Kafka halts its node.

use ottla_commit_log::Files;
use ottla_metadata::snapshot;
use ottla_simulation::cluster::{Client, Cluster, THREE};
use ottla_vocabulary::Uuid;
use ottla_wire::fetch_request::{FetchPartition, FetchTopic};
use ottla_wire::fetch_snapshot_request::{PartitionSnapshot, SnapshotId, TopicSnapshot};
use ottla_wire::{ErrorCode, FetchRequest, FetchResponse, FetchSnapshotRequest, FetchSnapshotResponse, Message};

use crate::quorum::{create, remove_voter, started};

fn ask<'a>(cluster: &mut Cluster, place: usize, request: &impl Message<'a>, version: i16) -> Vec<u8> {
    let node = Client { listener: "CONTROLLER", ..Client::named("kafka") };
    cluster.ask_as(&node, place, request, version, 1000).unwrap().unwrap()
}

/// Fetches the metadata log as a node that looks for the leader.
fn fetch(cluster: &mut Cluster, place: usize) -> Vec<u8> {
    let partitions = vec![FetchPartition { current_leader_epoch: 0, ..Default::default() }].into();
    let topics = vec![FetchTopic { topic_id: Uuid::ONE, partitions, ..Default::default() }].into();
    ask(cluster, place, &FetchRequest { topics, ..Default::default() }, 17)
}

#[test]
fn a_controller_that_knows_no_rules_yet_does_not_deny_a_node_for_good() {
    let mut cluster = Cluster::new(THREE, 1);
    let authorizer = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer";
    cluster.configure(0, &format!("{authorizer}\nsuper.users=User:controller"));
    cluster.start(0);
    cluster.pass(1000).unwrap();
    let bytes = fetch(&mut cluster, 0);
    let response: FetchResponse<'_> = cluster.read(&bytes, 17).unwrap();
    assert_eq!(ErrorCode::from_code(response.error_code), ErrorCode::UnknownServerError);
}

#[test]
fn a_snapshot_that_cannot_be_read_is_not_found() {
    let mut cluster = started(THREE, 1);
    let leader = cluster.active()[0];
    (0..50).for_each(|number| _ = create(&mut cluster, leader, &format!("topic-{number}")).unwrap());
    cluster.pass(10_000).unwrap();
    let files = cluster.disk(leader).list("/data/__cluster_metadata-0".as_ref()).unwrap();
    let ids = files.iter().filter_map(|file| snapshot::SnapshotId::from_file_name(&file.name));
    let latest = ids.max_by_key(|id| id.end).unwrap();
    let snapshot_id = SnapshotId { end_offset: latest.end.0, epoch: latest.epoch.0 };
    let current_leader_epoch = cluster.node(leader).unwrap().controller.metrics().epoch;
    let partitions = vec![PartitionSnapshot { current_leader_epoch, snapshot_id, ..Default::default() }].into();
    let topics = vec![TopicSnapshot { name: "__cluster_metadata".into(), partitions }].into();
    let request = FetchSnapshotRequest { topics, ..Default::default() };
    for (unopenable, expected) in [(Some(".checkpoint"), ErrorCode::SnapshotNotFound), (None, ErrorCode::None)] {
        cluster.disk(leader).set_unopenable(unopenable);
        let bytes = ask(&mut cluster, leader, &request, 1);
        let response: FetchSnapshotResponse<'_> = cluster.read(&bytes, 1).unwrap();
        let code = response.topics.iter().next().unwrap().partitions.iter().next().unwrap().error_code;
        assert_eq!(ErrorCode::from_code(code), expected);
    }
}

#[test]
fn a_leader_that_is_no_longer_a_voter_still_tells_its_address() {
    let mut cluster = started(THREE, 1);
    let leader = cluster.active()[0];
    assert_eq!(remove_voter(&mut cluster, leader, leader), ErrorCode::None);
    let bytes = fetch(&mut cluster, leader);
    let response: FetchResponse<'_> = cluster.read(&bytes, 17).unwrap();
    let named = response.responses.iter().next().unwrap().partitions.iter().next().unwrap().current_leader.leader_id;
    assert_eq!(named, leader as i32 + 1);
    assert_eq!(Vec::from_iter(response.node_endpoints.iter().map(|node| node.node_id)), [named]);
}
