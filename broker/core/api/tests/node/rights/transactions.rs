//! The rights of the transaction APIs.

use ottla_wire::add_partitions_to_txn_request::{AddPartitionsToTxnTopic, AddPartitionsToTxnTransaction};
use ottla_wire::*;

use super::requests::codes_of;
use super::{CLUSTER, Row, TOPICS, answer, codes, row};
use crate::transactions::client::Producer;
use crate::world::{World, read};

const NAMES: [&str; 2] = ["flights", "nowhere"];
const ID: &str = "TRANSACTIONAL_ID_AUTHORIZATION_FAILED";
const IDS: &str = "TRANSACTIONAL_ID_AUTHORIZATION_FAILED TRANSACTIONAL_ID_AUTHORIZATION_FAILED";
const TOPIC: &str = "TOPIC_AUTHORIZATION_FAILED";
const WRITE: &str = "Write TransactionalId";
const DESCRIBE: &str = "Describe TransactionalId";
/// The error for a producer that has all rights but is unknown to its coordinator.
const UNKNOWN: &str = "INVALID_PRODUCER_ID_MAPPING";

#[rustfmt::skip] // one request a line or two
pub(super) const ROWS: &[Row] = &[
    row("FindCoordinator of a transaction", find, &[DESCRIBE], "NONE", &[ID]),
    row("InitProducerId of a transaction", init, &[WRITE], "NONE", &[ID]),
    row("Produce in a transaction", produce, &[WRITE, "Write Topic"], UNKNOWN, &[ID, "TOPIC_AUTHORIZATION_FAILED"]),
    row("AddPartitionsToTxn", add, &[WRITE, "Write Topic"], "NONE OPERATION_NOT_ATTEMPTED UNKNOWN_TOPIC_OR_PARTITION",
        &["NONE TRANSACTIONAL_ID_AUTHORIZATION_FAILED TRANSACTIONAL_ID_AUTHORIZATION_FAILED", "NONE TOPIC_AUTHORIZATION_FAILED TOPIC_AUTHORIZATION_FAILED"]),
    row("AddPartitionsToTxn of a broker", verify, &["ClusterAction Cluster"], "NONE", &[CLUSTER]),
    row("AddOffsetsToTxn", add_offsets, &[WRITE, "Read Group"], UNKNOWN, &[ID, "GROUP_AUTHORIZATION_FAILED"]),
    row("TxnOffsetCommit", commit, &[WRITE, "Read Group", "Read Topic"], "INVALID_PRODUCER_ID_MAPPING UNKNOWN_TOPIC_OR_PARTITION",
        &[IDS, "GROUP_AUTHORIZATION_FAILED GROUP_AUTHORIZATION_FAILED", TOPICS]),
    row("EndTxn", end, &[WRITE], UNKNOWN, &[ID]),
    row("WriteTxnMarkers", abort, &["ClusterAction Cluster"], "NONE", &[CLUSTER]),
    row("WriteTxnMarkers of an administrator", abort, &["Alter Cluster"], "NONE", &[CLUSTER]),
    row("DescribeTransactions", describe, &[DESCRIBE, "Describe Topic"], "NONE flights", &[ID, "NONE"]),
    row("ListTransactions", list, &[DESCRIBE], "open payments", &[""]),
];

/// The versions for brokers, where no broker connects.
#[rustfmt::skip]
pub(super) const AT_CLIENT_LISTENERS: &[Row] = &[
    row("AddPartitionsToTxn 4", |world| add_batched(world, "flights", 4), &[WRITE, "Write Topic"], UNKNOWN, &[ID, TOPIC]),
    row("AddPartitionsToTxn 5", |world| add_batched(world, "flights", 5), &[WRITE, "Write Topic"], UNKNOWN, &[ID, TOPIC]),
    row("AddPartitionsToTxn 5 of an internal topic", |world| add_batched(world, "__consumer_offsets", 5), &[WRITE, "Write Topic"], TOPIC, &[ID, TOPIC]),
    row("AddPartitionsToTxn 5 with a node's right", |world| add_batched(world, "flights", 5), &["ClusterAction Cluster"], ID, &[ID]),
];

/// Begins the transaction that is described.
pub(super) fn prepare(world: &mut World) {
    let producer = Producer::init(world, "open", false, 900_000);
    world.ask(&producer.add_request(&NAMES[..1]), 3);
}

fn stranger() -> Producer {
    Producer { name: "nobody".to_owned(), id: 7777, epoch: 0, sequence: 0, bumps_epoch: false }
}

fn find(world: &mut World) -> String {
    let request = FindCoordinatorRequest { key: "payments".into(), key_type: 1, ..Default::default() };
    codes_of!(world, request, FindCoordinatorResponse, 3)
}

fn init(world: &mut World) -> String {
    let transactional_id = Some("payments".into());
    let request = InitProducerIdRequest { transactional_id, transaction_timeout_ms: 1, ..Default::default() };
    codes_of!(world, request, InitProducerIdResponse, 4)
}

fn produce(world: &mut World) -> String {
    stranger().produce(world, "a").name().to_owned()
}

fn add(world: &mut World) -> String {
    codes_of!(world, stranger().add_request(&NAMES), AddPartitionsToTxnResponse, 3)
}

fn add_batched(world: &mut World, topic: &'static str, version: i16) -> String {
    let topics = vec![AddPartitionsToTxnTopic { name: topic.into(), partitions: vec![0].into() }].into();
    let transaction = AddPartitionsToTxnTransaction { transactional_id: "nobody".into(), topics, ..Default::default() };
    let request = AddPartitionsToTxnRequest { transactions: vec![transaction].into(), ..Default::default() };
    let codes = codes_of!(world, request, AddPartitionsToTxnResponse, version);
    codes.trim_start_matches("NONE ").to_owned()
}

fn verify(world: &mut World) -> String {
    let transactions = vec![AddPartitionsToTxnTransaction { verify_only: true, ..Default::default() }].into();
    codes_of!(world, AddPartitionsToTxnRequest { transactions, ..Default::default() }, AddPartitionsToTxnResponse, 5)
}

fn add_offsets(world: &mut World) -> String {
    codes_of!(world, stranger().add_offsets_request(), AddOffsetsToTxnResponse, 4)
}

fn commit(world: &mut World) -> String {
    codes_of!(world, stranger().offsets_request(&NAMES, 1), TxnOffsetCommitResponse, 5)
}

fn end(world: &mut World) -> String {
    codes_of!(world, stranger().end_request(true), EndTxnResponse, 5)
}

fn abort(world: &mut World) -> String {
    codes_of!(world, stranger().abort_request(&NAMES[..1], 0), WriteTxnMarkersResponse, 1)
}

fn describe(world: &mut World) -> String {
    let bytes = answer(world, &DescribeTransactionsRequest { transactional_ids: vec!["open".into()].into() }, 0);
    let response = read::<DescribeTransactionsResponse<'_>>(&bytes, 0);
    let topics = response.transaction_states.iter().next().unwrap().topics;
    topics.iter().fold(codes(&response), |text, topic| format!("{text} {}", topic.topic))
}

fn list(world: &mut World) -> String {
    let bytes = answer(world, &ListTransactionsRequest::default(), 2);
    let states = read::<ListTransactionsResponse<'_>>(&bytes, 2).transaction_states;
    states.iter().map(|one| one.transactional_id).collect::<Vec<_>>().join(" ")
}
