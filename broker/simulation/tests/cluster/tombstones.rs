//! A tombstone expires on every replica of a compacted topic, and deletes its key on a replica that was down when it
//! was written.

use ottla_records::{BatchBuilder, BatchOptions, Decompressor, batches};
use ottla_simulation::cluster::{Cluster, Death};
use ottla_wire::create_topics_request::{CreatableReplicaAssignment, CreatableTopic, CreatableTopicConfig};
use ottla_wire::fetch_request::{FetchPartition, FetchTopic};
use ottla_wire::produce_request::{PartitionProduceData, TopicProduceData};
use ottla_wire::{CreateTopicsRequest, FetchRequest, FetchResponse, ProduceRequest, ProduceResponse, Records};

use crate::directories::started_with;

const TOPIC: &str = "table";
const CONFIGS: [(&str, &str); 3] =
    [("cleanup.policy", "compact"), ("max.compaction.lag.ms", "500"), ("delete.retention.ms", "40000")];
/// The places of the leader, and of the replica that is down for a while.
const LEADER: usize = 0;
const ABSENT: usize = 2;

/// Writes `key=value`, or a tombstone for `key`.
fn write(cluster: &mut Cluster, record: &str) {
    let (key, value) = record.split_once('=').map_or((record, None), |(key, value)| (key, Some(value.as_bytes())));
    let mut builder = BatchBuilder::new(BatchOptions::default());
    builder.push(cluster.now().wall, Some(key.as_bytes()), value, &[]);
    let batch = builder.finish().unwrap();
    let data = PartitionProduceData { index: 0, records: Some(Records::Bytes(&batch)) };
    let topic = TopicProduceData { name: TOPIC.into(), partition_data: vec![data].into(), ..Default::default() };
    let request = ProduceRequest { acks: -1, timeout_ms: 30_000, topic_data: vec![topic].into(), ..Default::default() };
    let bytes = cluster.ask(LEADER, &request, 11, 31_000).unwrap().unwrap();
    let response: ProduceResponse<'_> = cluster.read(&bytes, 11).unwrap();
    assert_eq!(response.responses.iter().next().unwrap().partition_responses.iter().next().unwrap().error_code, 0);
}

/// Returns the records that a replica serves, in the notation of [`write`].
fn read(cluster: &mut Cluster, place: usize) -> String {
    let (mut found, mut fetch_offset) = (Vec::new(), 0);
    loop {
        let asked = FetchPartition { fetch_offset, partition_max_bytes: 1 << 20, ..Default::default() };
        let topic = FetchTopic { topic: TOPIC.into(), partitions: vec![asked].into(), ..Default::default() };
        let request = FetchRequest { topics: vec![topic].into(), ..Default::default() };
        let bytes = cluster.ask(place, &request, 12, 6000).unwrap().unwrap();
        let response: FetchResponse<'_> = cluster.read(&bytes, 12).unwrap();
        let reported = response.responses.iter().next().unwrap().partitions.iter().next().unwrap();
        let Some(Records::Bytes(records @ [_, ..])) = reported.records else { return found.join(" ") };
        for batch in batches(records).flatten() {
            fetch_offset = batch.header().next_offset().0;
            for record in batch.records(&mut Decompressor::new(), 1 << 20).unwrap() {
                let record = record.unwrap();
                let parts: Vec<_> = record.key.into_iter().chain(record.value).map(String::from_utf8_lossy).collect();
                found.push(parts.join("="));
            }
        }
    }
}

fn wait_for(cluster: &mut Cluster, place: usize, expected: &str) {
    for _ in 0..60 {
        if read(cluster, place) == expected {
            return;
        }
        cluster.pass(1000).unwrap();
    }
    assert_eq!(read(cluster, place), expected, "place {place}");
}

#[test]
fn a_tombstone_expires_everywhere_and_its_key_does_not_come_back() {
    let (mut cluster, _) = started_with(3, false);
    let cluster = &mut cluster;
    let configs = CONFIGS.map(|(name, value)| CreatableTopicConfig { name: name.into(), value: Some(value.into()) });
    let topic = CreatableTopic {
        name: TOPIC.into(),
        num_partitions: -1,
        replication_factor: -1,
        assignments: vec![CreatableReplicaAssignment { partition_index: 0, broker_ids: vec![1, 2, 3].into() }].into(),
        configs: configs.into_iter().collect(),
    };
    let create = CreateTopicsRequest { topics: vec![topic].into(), timeout_ms: 5000, validate_only: false };
    cluster.ask(LEADER, &create, 7, 6000).unwrap().unwrap();
    cluster.pass(1000).unwrap();
    write(cluster, "a=1");
    write(cluster, "b=1");
    wait_for(cluster, ABSENT, "a=1 b=1");

    cluster.end(ABSENT, Death::Kill);
    write(cluster, "a");
    write(cluster, "c=1");
    wait_for(cluster, LEADER, "b=1 a c=1");
    cluster.start(ABSENT);
    assert!(cluster.until(30_000, |cluster| cluster.serves(ABSENT)).unwrap());
    wait_for(cluster, ABSENT, "b=1 a c=1");

    cluster.pass(40_000).unwrap();
    write(cluster, "d=1");
    (0..3).for_each(|place| wait_for(cluster, place, "b=1 c=1 d=1"));
}
