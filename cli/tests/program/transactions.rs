//! Transactions are written, shown and ended from outside.

use std::io::{BufRead, BufReader, Write};
use std::process::Stdio;
use std::sync::Arc;
use std::sync::atomic::{AtomicI32, AtomicI64, AtomicU16, Ordering};

use ottla_client::socket::{Bounds, Socket};
use ottla_records::{BatchBuilder, BatchOptions};
use ottla_test_cluster::{Cluster, Shape, TIMEOUT};
use ottla_vocabulary::{ProducerEpoch, ProducerId, Sequence, Timestamp};
use ottla_wire::describe_producers_response::{
    DescribeProducersResponse, PartitionResponse, ProducerState, TopicResponse,
};
use ottla_wire::metadata_response::{
    MetadataResponse, MetadataResponseBroker, MetadataResponsePartition, MetadataResponseTopic,
};
use ottla_wire::produce_request::{PartitionProduceData, ProduceRequest, TopicProduceData};
use ottla_wire::{ApiKey, ListTransactionsResponse, MetadataRequest, ProduceResponse, Records};

use crate::scripted::{self, Asked};
use crate::shell::Shell;

const COMMITTED: &str = "ottla consume a";
const UNCOMMITTED: &str = "ottla consume a --isolation-level read_uncommitted";

#[test]
fn an_open_transaction_is_shown_and_terminated() {
    let (shell, _broker) = Shell::with_broker(&[]);
    shell.run("seq 3 | ottla produce a --transactional-id t --transaction-size 2");
    let mut open = shell.command("ottla produce a --transactional-id t");
    let mut open = open.stdin(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    open.stdin.as_mut().unwrap().write_all(b"open\n").unwrap();
    assert_eq!(shell.run(&format!("{UNCOMMITTED} -n 4")), "1\n2\n3\nopen\n");
    assert_eq!(shell.cells("ottla transactions describe t", "state partitions"), r#"Ongoing ["a-0"]"#);
    assert_eq!(shell.cells("ottla transactions list --state Ongoing", "transactionalId coordinator"), "t 1");
    assert_eq!(shell.cells("ottla transactions list --older-than 1h", "transactionalId"), "");
    assert_eq!(shell.cells("ottla transactions producers a", "transactionStartOffset"), "5");
    assert_eq!(shell.cells("ottla transactions find-hanging --max-transaction-timeout 0", "topic"), "");
    shell.fails("ottla transactions abort a --partition 0 --start-offset 5", "force-terminate t");

    shell.run("ottla transactions force-terminate t");
    let ended = open.wait_with_output().unwrap();
    assert!(!ended.status.success() && String::from_utf8_lossy(&ended.stderr).contains("fenced"), "{ended:?}");
    shell.run("echo last | ottla produce a");
    assert_eq!(shell.run(&format!("{COMMITTED} -n 4")), "1\n2\n3\nlast\n");
    assert_eq!(shell.run("ottla -C -t a -e"), "1\n2\n3\nlast\n");
    let script = "ottla script console-consumer --topic a --from-beginning";
    assert_eq!(shell.run(&format!("{script} --max-messages 4")), "1\n2\n3\nopen\n");
    shell.fails("ottla transactions describe other", "there is no transactional id other");
}

#[test]
fn a_transaction_is_not_aborted_while_its_coordinator_is_down() {
    let one_replica = ["num.partitions", "replication.factor", "min.isr"];
    let properties = |_| one_replica.map(|key| format!("transaction.state.log.{key}=1")).to_vec();
    let mut cluster = Cluster::start_with(Shape::Separate { controllers: 1, brokers: 2 }, properties).unwrap();
    cluster.create("a", 1, 2, 1).unwrap();
    let shell = Shell::new(&cluster.brokers()[&2]);
    let mut open = shell.command("exec ottla produce a --transactional-id t --transaction-timeout 10m");
    let mut open = open.stdin(Stdio::piped()).spawn().unwrap();
    open.stdin.as_mut().unwrap().write_all(b"open\n").unwrap();
    assert_eq!(shell.run(&format!("{UNCOMMITTED} -n 1")), "open\n");
    open.kill().unwrap();
    open.wait().unwrap();

    let coordinator: i32 = shell.cells("ottla transactions list", "coordinator").parse().unwrap();
    let survivor = if coordinator == 2 { 3 } else { 2 };
    let shell = Shell::new(&cluster.brokers()[&survivor]);
    cluster.end_node(coordinator).unwrap();
    shell.await_cells("ottla topics describe __transaction_state", "leader", "null");
    shell.await_cells("ottla topics describe a", "leader", &survivor.to_string());

    let refusal = "__transaction_state-0 has no leader";
    shell.fails("ottla transactions abort a --partition 0 --start-offset 0", refusal);
    shell.fails("ottla transactions find-hanging --topic a --max-transaction-timeout 0", refusal);
    assert_eq!(shell.cells("ottla transactions producers a", "transactionStartOffset"), "0");
}

/// Writes a record in a transaction that no coordinator knows.
async fn write_hanging(bootstrap: &str) {
    let mut batch = BatchBuilder::new(BatchOptions {
        producer_id: ProducerId(4711),
        producer_epoch: ProducerEpoch(0),
        base_sequence: Sequence(0),
        is_transactional: true,
        ..BatchOptions::default()
    });
    batch.push(Timestamp(jiff::Timestamp::now().as_millisecond() - 3_600_000), None, Some(b"hanging"), &[]);
    let batch = batch.finish().unwrap();
    let partition = PartitionProduceData { index: 0, records: Some(Records::Bytes(&batch)) };
    let topic = TopicProduceData { name: "a".into(), partition_data: vec![partition].into(), ..Default::default() };
    let request = ProduceRequest {
        transactional_id: Some("lost".into()),
        acks: -1,
        timeout_ms: 30_000,
        topic_data: vec![topic].into(),
    };
    let mut socket = Socket::connect(bootstrap, &Default::default()).await.unwrap();
    let asked = socket.call_within(Bounds { version_max: 11, timeout: TIMEOUT }, &request).await.unwrap();
    let response: ProduceResponse<'_> = socket.answer(asked).unwrap();
    assert_eq!(response.responses.iter().next().unwrap().partition_responses.iter().next().unwrap().error_code, 0);
}

#[tokio::test]
async fn a_hanging_transaction_is_found_and_aborted_by_the_command_that_is_suggested() {
    let (shell, _broker) = Shell::with_broker(&["transaction.partition.verification.enable=false"]);
    shell.run("echo before | ottla produce a");
    write_hanging(&shell.bootstrap).await;
    shell.run("echo after | ottla produce a");
    for group in ["", "--group g"] {
        shell.fails(&format!("{COMMITTED} --end --timeout-ms 1 {group}"), "still open at offset 1 of a-0");
    }
    assert_eq!(shell.run(&format!("{COMMITTED} --end --accept-loss blocked-records")), "before\n");
    assert_eq!(shell.run(&format!("{COMMITTED} --offset 0:1")), "before\n");
    let mut reader = shell.command(&format!("exec {COMMITTED} --end --last 1"));
    let mut reader = reader.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    let mut notes = BufReader::new(reader.stderr.take().unwrap()).lines();
    assert!(notes.next().unwrap().unwrap().starts_with("waiting for the end of the transaction"));
    assert_eq!(shell.cells("ottla transactions find-hanging", "producerId transactionStartOffset"), "4711 1");
    shell.fails("ottla transactions abort a --partition 0 --start-offset 0", "no open transaction starts at offset 0");
    shell.run(&shell.run("ottla transactions find-hanging 2>&1 | sed -n 's/^to abort: //p' | tr -d '`'"));
    assert_eq!(reader.wait_with_output().unwrap().stdout, b"after\n");
    assert_eq!(shell.run(&format!("{COMMITTED} -n 2")), "before\nafter\n");
    assert_eq!(shell.cells("ottla transactions find-hanging", "topic"), "");
}

/// Answers that each requested topic has one partition, which broker 1 at this port leads. `coordinator` is the leader and
/// the leader epoch of `__transaction_state`.
fn metadata(asked: &Asked, port: u16, coordinator: (i32, i32)) -> Option<Vec<u8>> {
    let request: MetadataRequest<'_> = asked.read();
    let broker =
        MetadataResponseBroker { node_id: 1, host: "127.0.0.1".into(), port: port.into(), ..Default::default() };
    let mut topics = Vec::new();
    for topic in request.topics.iter().flatten() {
        let is_state = topic.name.as_deref() == Some("__transaction_state");
        let (leader_id, leader_epoch) = if is_state { coordinator } else { (1, 0) };
        let partitions = vec![MetadataResponsePartition { leader_id, leader_epoch, ..Default::default() }].into();
        topics.push(MetadataResponseTopic { name: topic.name, partitions, ..Default::default() });
    }
    asked.answer(&MetadataResponse { brokers: vec![broker].into(), topics: topics.into(), ..Default::default() })
}

/// The scripted broker needs its own thread, because the shell blocks this one.
#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn nothing_is_aborted_if_the_producer_begins_another_transaction_meanwhile() {
    let (port, next_start) = (Arc::new(AtomicU16::new(0)), Arc::new(AtomicI64::new(5)));
    let known = Arc::clone(&port);
    let broker = scripted::broker(move |asked| match asked.api {
        ApiKey::Metadata => metadata(asked, known.load(Ordering::Relaxed), (1, 0)),
        ApiKey::ListTransactions => asked.answer(&ListTransactionsResponse::default()),
        ApiKey::DescribeProducers => {
            let current_txn_start_offset = next_start.fetch_add(2, Ordering::Relaxed);
            let producer = ProducerState { producer_id: 4711, current_txn_start_offset, ..Default::default() };
            let partition = PartitionResponse { active_producers: vec![producer].into(), ..Default::default() };
            let topic = TopicResponse { name: "a".into(), partitions: vec![partition].into() };
            asked.answer(&DescribeProducersResponse { topics: vec![topic].into(), ..Default::default() })
        }
        ApiKey::DescribeTransactions => asked.answer(&ottla_wire::DescribeTransactionsResponse::default()),
        api => panic!("{api:?}"),
    });
    port.store(broker.await, Ordering::Relaxed);
    let shell = Shell::new(&format!("127.0.0.1:{}", port.load(Ordering::Relaxed)));
    shell.fails("ottla transactions abort a --partition 0 --start-offset 5", "has written to a-0 meanwhile");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn nothing_is_aborted_if_a_coordinator_stops_or_moves_while_transactions_are_listed() {
    // Broker 2 is no longer among the running brokers. Broker 1 loses the partition and gets it back.
    for (coordinator, elections) in [(2, 0), (1, 2)] {
        let (port, epoch) = (Arc::new(AtomicU16::new(0)), Arc::new(AtomicI32::new(0)));
        let known = Arc::clone(&port);
        let broker = scripted::broker(move |asked| match asked.api {
            ApiKey::Metadata => {
                metadata(asked, known.load(Ordering::Relaxed), (coordinator, epoch.load(Ordering::Relaxed)))
            }
            ApiKey::ListTransactions => {
                epoch.fetch_add(elections, Ordering::Relaxed);
                asked.answer(&ListTransactionsResponse::default())
            }
            ApiKey::DescribeProducers => {
                let producer = ProducerState { producer_id: 4711, current_txn_start_offset: 5, ..Default::default() };
                let partition = PartitionResponse { active_producers: vec![producer].into(), ..Default::default() };
                let topic = TopicResponse { name: "a".into(), partitions: vec![partition].into() };
                asked.answer(&DescribeProducersResponse { topics: vec![topic].into(), ..Default::default() })
            }
            ApiKey::DescribeTransactions => asked.answer(&ottla_wire::DescribeTransactionsResponse::default()),
            api => panic!("{api:?}"),
        });
        port.store(broker.await, Ordering::Relaxed);
        let shell = Shell::new(&format!("127.0.0.1:{}", port.load(Ordering::Relaxed)));
        shell.fails("ottla transactions abort a --partition 0 --start-offset 5", "has stopped or moved meanwhile");
    }
}
