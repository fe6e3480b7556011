//! A replica misses a tombstone and an abort marker, while it or its leader runs Apache Kafka.

use std::time::UNIX_EPOCH;

use anyhow::{Result, ensure};
use ottla_records::{BatchBuilder, BatchOptions, batches};
use ottla_test_clients::Peer;
use ottla_test_cluster::leader::{Leader, connect};
use ottla_test_cluster::questions::{Acks, produce_request};
use ottla_test_cluster::{Cluster, Shape, until};
use ottla_vocabulary::{ProducerEpoch, ProducerId, Sequence, Timestamp};
use ottla_wire::create_topics_request::{CreatableReplicaAssignment, CreatableTopic};
use ottla_wire::fetch_request::{FetchPartition, FetchTopic};
use ottla_wire::write_txn_markers_request::{WritableTxnMarker, WritableTxnMarkerTopic};
use ottla_wire::{CreateTopicsRequest, FetchRequest, FetchResponse, ProduceResponse, WriteTxnMarkersRequest};

const PROPERTIES: [&str; 8] = [
    "log.cleanup.policy=compact",
    "log.roll.ms=500",
    "log.cleaner.backoff.ms=500",
    "log.cleaner.delete.retention.ms=1000",
    "log.cleaner.min.cleanable.ratio=0",
    "log.cleaner.dedupe.buffer.size=4000000",
    "replica.lag.time.max.ms=1500",
    "transaction.partition.verification.enable=false",
];

#[test]
fn nothing_returns_beside_apache_kafka() {
    let mut cluster = Cluster::start_with(Shape::Mixed, |_| PROPERTIES.map(str::to_owned).into()).unwrap();
    cluster.create("ready", 1, 3, 1).unwrap();
    let transactional = BatchOptions {
        producer_id: ProducerId(1),
        producer_epoch: ProducerEpoch(0),
        base_sequence: Sequence(0),
        is_transactional: true,
        ..BatchOptions::default()
    };
    for (topic, present, absent) in [("theirs", 2, 3), ("ours", 3, 2)] {
        create(&mut cluster, topic, vec![present, absent]);
        let mut leader = Leader::of(cluster.brokers(), topic, 0);
        let mut write = |key: &str, value: Option<&str>, options| {
            until("a record is written", || leader.ask(|peer| produce(peer, topic, key, value, options)).map(Some))
                .unwrap();
        };
        write("retained", Some("1"), BatchOptions::default());
        write("deleted", Some("1"), BatchOptions::default());
        write("aborted", Some("1"), transactional);
        until("the follower has them", || Ok((keys(&cluster.files_of(absent, topic, 0)?).len() == 3).then_some(())))
            .unwrap();
        cluster.end_node(absent).unwrap();
        write("deleted", None, BatchOptions::default());
        let mut peer = connect(cluster.replication_address(present)).unwrap();
        abort(&mut peer, topic);
        probe(&mut peer, topic, absent);
        let is_clean = |log: Vec<u8>| {
            let has_marker = batches(&log)
                .flatten()
                .any(|one| one.header().attributes.is_control() && 0 < one.header().records_count);
            keys(&log) == ["retained"] && !has_marker
        };
        until("the tombstone and the marker are gone", || {
            write("other", Some("1"), BatchOptions::default());
            Ok(is_clean(cluster.files_of(present, topic, 0)?).then_some(()))
        })
        .unwrap();
        cluster.start_node(absent).unwrap();
        cluster.wait_until_in_sync(topic).unwrap();
        until("the replicas agree", || Ok(is_clean(cluster.files_of(absent, topic, 0)?).then_some(()))).unwrap();
    }
}

pub(crate) fn keys(log: &[u8]) -> Vec<&'static str> {
    let is_stored = |key: &&str| log.windows(key.len()).any(|bytes| bytes == key.as_bytes());
    ["retained", "deleted", "aborted"].into_iter().filter(is_stored).collect()
}

pub(crate) fn create(cluster: &mut Cluster, name: &str, brokers: Vec<i32>) {
    let assignments = vec![CreatableReplicaAssignment { partition_index: 0, broker_ids: brokers.into() }].into();
    let topic = CreatableTopic {
        name: name.into(),
        num_partitions: -1,
        replication_factor: -1,
        assignments,
        ..Default::default()
    };
    let request = CreateTopicsRequest { topics: vec![topic].into(), timeout_ms: 30_000, validate_only: false };
    until("the topic exists", || {
        let mut peer = connect(&cluster.brokers()[&1])?;
        peer.ask(&request, 7)?;
        Ok(ottla_test_cluster::questions::partitions(&mut peer, name)?.pop())
    })
    .unwrap();
    cluster.wait_until_in_sync(name).unwrap();
}

pub(crate) fn produce(
    peer: &mut Peer,
    topic: &str,
    key: &str,
    value: Option<&str>,
    options: BatchOptions,
) -> Result<()> {
    let mut builder = BatchBuilder::new(options);
    builder.push(
        Timestamp(UNIX_EPOCH.elapsed()?.as_millis() as i64),
        Some(key.as_bytes()),
        value.map(str::as_bytes),
        &[],
    );
    let batch = builder.finish()?;
    let mut request = produce_request(topic, 0, Acks::All, &batch);
    request.transactional_id = options.is_transactional.then(|| topic.into());
    let bytes = peer.ask(&request, 9)?;
    let response: ProduceResponse<'_> = peer.read(&bytes);
    let code = response.responses.iter().next().unwrap().partition_responses.iter().next().unwrap().error_code;
    ensure!(code == 0, "error {code}");
    Ok(())
}

fn abort(peer: &mut Peer, topic: &str) {
    let topics = vec![WritableTxnMarkerTopic { name: topic.into(), partition_indexes: vec![0].into() }].into();
    let markers = vec![WritableTxnMarker { producer_id: 1, producer_epoch: 1, topics, ..Default::default() }].into();
    peer.ask(&WriteTxnMarkersRequest { markers }, 1).unwrap();
}

/// Checks that the leader tells a follower with an unfinished copy where an epoch ends.
fn probe(peer: &mut Peer, topic: &str, replica_id: i32) {
    let asked = FetchPartition { fetch_offset: i64::MAX, last_fetched_epoch: 0, ..Default::default() };
    let topics = vec![FetchTopic { topic: topic.into(), partitions: vec![asked].into(), ..Default::default() }].into();
    let bytes = peer.ask(&FetchRequest { replica_id, topics, ..Default::default() }, 12).unwrap();
    let response: FetchResponse<'_> = peer.read(&bytes);
    let reported = response.responses.iter().next().unwrap().partitions.iter().next().unwrap();
    assert_eq!((reported.error_code, reported.diverging_epoch.epoch), (0, 0));
}
