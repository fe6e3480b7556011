//! A transaction coordinator whose broker restarts before the controller notices that it died.

use std::path::Path;

use ottla_commit_log::Files;
use ottla_commit_log::layout::{LOG, segment_path};
use ottla_simulation::cluster::{Cluster, DIRECTORIES, Death, Layout, Voting};
use ottla_vocabulary::{Offset, PartitionIndex};
use ottla_wire::add_partitions_to_txn_request::AddPartitionsToTxnTopic;
use ottla_wire::create_topics_request::{CreatableReplicaAssignment, CreatableTopic};
use ottla_wire::{
    AddPartitionsToTxnRequest, ApiKey, CreateTopicsRequest, EndTxnRequest, InitProducerIdRequest,
    InitProducerIdResponse,
};

const ID: &str = "copier";
const TRANSACTIONS: &str = "__transaction_state";
/// The places of the controller, of the coordinator, and of the leader of the topic `orders`.
const CONTROLLER: usize = 0;
const COORDINATOR: usize = 1;
const LEADER: usize = 2;

fn topic(name: &'static str, broker_ids: Vec<i32>) -> CreatableTopic<'static> {
    let assignments = vec![CreatableReplicaAssignment { partition_index: 0, broker_ids: broker_ids.into() }].into();
    CreatableTopic { name: name.into(), num_partitions: -1, replication_factor: -1, assignments, ..Default::default() }
}

fn markers(cluster: &Cluster) -> i64 {
    let node = cluster.node(LEADER).unwrap();
    let topic = node.image().topics.by_text("orders").unwrap().id;
    node.replicas.partition_metrics(topic, PartitionIndex(0)).unwrap().log_end.0
}

#[test]
fn a_restarted_coordinator_does_not_end_a_transaction_by_a_log_that_lost_its_end() {
    let mut cluster = Cluster::new(Layout { controllers: 1, brokers: 3, is_combined: false, voting: Voting::Named }, 7);
    cluster.start_all();
    assert!(cluster.until(30_000, |cluster| (0..4).all(|place| cluster.serves(place))).unwrap());
    let topics = vec![topic(TRANSACTIONS, vec![2, 3, 4]), topic("orders", vec![3])].into();
    let create = CreateTopicsRequest { topics, timeout_ms: 5000, validate_only: false };
    cluster.ask(COORDINATOR, &create, 7, 6000).unwrap().unwrap();
    cluster.pass(1000).unwrap();
    let transactional_id = Some(ID.into());
    let init = InitProducerIdRequest { transactional_id, transaction_timeout_ms: 600_000, ..Default::default() };
    let bytes = cluster.ask(COORDINATOR, &init, 5, 5000).unwrap().unwrap();
    let InitProducerIdResponse { producer_id, producer_epoch, .. } = cluster.read(&bytes, 5).unwrap();
    let begin = AddPartitionsToTxnRequest {
        v3_and_below_transactional_id: ID.into(),
        v3_and_below_producer_id: producer_id,
        v3_and_below_producer_epoch: producer_epoch,
        v3_and_below_topics: vec![AddPartitionsToTxnTopic { name: "orders".into(), partitions: vec![0].into() }].into(),
        ..Default::default()
    };
    let commit = EndTxnRequest { transactional_id: ID.into(), producer_id, producer_epoch, committed: true };

    // The first transaction is prepared and completed, and the second begins.
    cluster.hold(ApiKey::WriteTxnMarkers, 1000);
    cluster.ask(COORDINATOR, &begin, 3, 5000).unwrap().unwrap();
    cluster.ask(COORDINATOR, &commit, 3, 5000).unwrap().unwrap();
    let folders = DIRECTORIES.map(|directory| Path::new(directory).join(format!("{TRANSACTIONS}-0")));
    let folder = folders.iter().find(|folder| cluster.disk(COORDINATOR).facts(folder).unwrap().is_some()).unwrap();
    let log = segment_path(folder, Offset(0), LOG);
    let prepared = cluster.disk(COORDINATOR).file(&log).length().unwrap();
    cluster.pass(6000).unwrap(); // until the high watermark is in a checkpoint
    cluster.ask(COORDINATOR, &begin, 3, 5000).unwrap().unwrap();
    assert_eq!(markers(&cluster), 1);

    // As in a power loss, the log loses its tail, and the controller sees no connection close.
    assert!(cluster.begin_loss(COORDINATOR, false));
    cluster.freeze(CONTROLLER, true);
    cluster.end(COORDINATOR, Death::Kill);
    cluster.freeze(CONTROLLER, false);
    cluster.disk(COORDINATOR).file(&log).truncate(prepared).unwrap();
    cluster.start(COORDINATOR);
    assert!(cluster.until(30_000, |cluster| cluster.serves(COORDINATOR)).unwrap());
    cluster.pass(2000).unwrap();
    assert_eq!(markers(&cluster), 1, "the second transaction is still open");
}
