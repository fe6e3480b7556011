//! The workload on a topic that is both diskless and tiered. An idempotent producer keeps several batches in flight, as
//! a real one must to get throughput from a diskless topic, and resends each until it is acknowledged.
//!
//! Record `n` has the sequence number `n`, so it must be acknowledged at offset `n`. In the end, every replica must
//! serve the same bytes, from the store and from its disk.

use std::collections::BTreeMap;
use std::ops::Range;

use ottla_records::{BatchBuilder, BatchOptions, batches};
use ottla_vocabulary::{Duration, Instant, ProducerEpoch, ProducerId, Sequence, Timestamp};
use ottla_wire::create_topics_request::{CreatableTopic, CreatableTopicConfig};
use ottla_wire::fetch_request::{FetchPartition, FetchTopic};
use ottla_wire::produce_request::{PartitionProduceData, TopicProduceData};
use ottla_wire::{CreateTopicsRequest, FetchRequest, FetchResponse, ProduceRequest, ProduceResponse, Records};

use crate::broken;
use crate::cluster::records::Ledger;
use crate::cluster::{Cluster, Sent};
use crate::model::Kept;

/// The topic's name. It has one partition.
pub(super) const TOPIC: &str = "stream";

/// Every record is synced, so any broker may lose power at any time.
const CONFIGS: [(&str, &str); 6] = [
    ("remote.storage.enable", "true"),
    ("internal.segment.bytes", "3000"),
    ("local.retention.bytes", "3000"),
    ("file.delete.delay.ms", "0"),
    ("flush.messages", "1"),
    ("min.insync.replicas", "2"),
];

/// A broker recognizes the duplicates of this many batches.
const IN_FLIGHT_MAX: i32 = 5;
const REQUEST_TIMEOUT: Duration = Duration::from_secs(3);
const VERSION: i16 = 12;

/// The state of the producer.
#[derive(Default)]
pub(super) struct Stream {
    /// The sequence number of the next new batch.
    next: i32,
    /// The batches that are not acknowledged, each with its pending request and the deadline of that.
    pending: BTreeMap<i32, Option<(Sent, Instant)>>,
}

impl Stream {
    /// Creates the topic.
    pub(super) fn begin(cluster: &mut Cluster, brokers: Range<usize>) -> Kept<Stream> {
        create(cluster, &brokers, (TOPIC, 1), &CONFIGS)?;
        Ok(Stream::default())
    }

    /// Handles the responses that have arrived, and sends batches to the leader according to the node `asked`.
    pub(super) fn advance(&mut self, cluster: &Cluster, asked: usize, has_more: bool) -> Kept {
        self.receive(cluster)?;
        let oldest = self.pending.keys().next().copied().unwrap_or(self.next);
        // A broker that does not know the producer yet accepts any sequence number.
        while has_more && self.next < oldest + if oldest == 0 { 1 } else { IN_FLIGHT_MAX } {
            self.pending.insert(self.next, None);
            self.next += 1;
        }
        let Some((leader, _)) = Ledger::leader_of(cluster, asked, TOPIC, 0) else { return Ok(()) };
        for (sequence, request) in self.pending.iter_mut().filter(|(_, request)| request.is_none()) {
            *request = send(cluster, leader, *sequence).map(|sent| (sent, cluster.now().instant + REQUEST_TIMEOUT));
        }
        Ok(())
    }

    /// Completes the writes to a healed cluster, and compares its replicas. Returns the number of records.
    pub(super) fn audit(&mut self, cluster: &mut Cluster, asked: usize) -> Kept<u64> {
        let until = cluster.now().instant + Duration::from_secs(60);
        let wait = |cluster: &mut Cluster, what: &str| {
            if until <= cluster.now().instant {
                broken!("the tiered topic of a healed cluster {what}");
            }
            cluster.pass(100)
        };
        while !self.pending.is_empty() {
            self.advance(cluster, asked, false)?;
            wait(cluster, "takes no records")?;
        }
        let topic = cluster.image(asked).and_then(|image| image.topics.by_text(TOPIC).cloned());
        let mut first = None;
        for replica in topic.iter().flat_map(|topic| topic.partitions.values()).flat_map(|one| &one.replicas) {
            let (mut log, mut next) = (Vec::new(), 0);
            while next < i64::from(self.next) {
                let records = fetch(cluster, replica.0 as usize - 1, (TOPIC, 0), next, 1000)?;
                if records.is_empty() {
                    wait(cluster, &format!("cannot be read at offset {next} from broker {replica}"))?;
                }
                for batch in batches(&records).map_while(Result::ok) {
                    let header = batch.header();
                    if (header.base_offset.0, i64::from(header.base_sequence.0)) != (next, next) {
                        broken!("broker {replica} has {header:?} at {TOPIC}-0@{next}");
                    }
                    log.extend_from_slice(batch.bytes());
                    next += 1;
                }
            }
            if next != i64::from(self.next) || *first.get_or_insert_with(|| log.clone()) != log {
                broken!("broker {replica} has other bytes in {TOPIC}-0 than the first replica, or more records");
            }
        }
        Ok(self.next as u64)
    }

    fn receive(&mut self, cluster: &Cluster) -> Kept {
        for (sequence, request) in std::mem::take(&mut self.pending) {
            let answer = request.as_ref().map(|(sent, _)| sent.answered()).transpose()?.flatten();
            let Some(Some(bytes)) = answer else {
                let waits = |(_, deadline): &(Sent, Instant)| answer.is_none() && cluster.now().instant < *deadline;
                self.pending.insert(sequence, request.filter(waits));
                continue;
            };
            let response: ProduceResponse<'_> = cluster.read(&bytes, VERSION)?;
            let reported = response.responses.iter().next().and_then(|topic| topic.partition_responses.iter().next());
            match reported.filter(|reported| reported.error_code == 0).map(|reported| reported.base_offset) {
                None => _ = self.pending.insert(sequence, None),
                Some(offset) if offset == i64::from(sequence) => {}
                Some(offset) => broken!("the batch with sequence {sequence} is acknowledged at {TOPIC}-0@{offset}"),
            }
        }
        Ok(())
    }
}

/// Creates a topic in a new cluster.
pub(super) fn create(
    cluster: &mut Cluster,
    brokers: &Range<usize>,
    (name, num_partitions): (&str, i32),
    configs: &[(&str, &str)],
) -> Kept {
    let configs =
        configs.iter().map(|&(name, value)| CreatableTopicConfig { name: name.into(), value: Some(value.into()) });
    let topic = CreatableTopic {
        name: name.into(),
        num_partitions,
        replication_factor: brokers.len().min(3) as i16,
        configs: configs.collect(),
        ..CreatableTopic::default()
    };
    let request = CreateTopicsRequest { topics: vec![topic].into(), timeout_ms: 5000, validate_only: false };
    cluster.ask(brokers.start, &request, 7, 10_000)?;
    if !cluster.until(5000, |cluster| Ledger::leader_of(cluster, brokers.start, name, 0).is_some())? {
        broken!("a new cluster creates no topic {name}");
    }
    Ok(())
}

fn send(cluster: &Cluster, leader: usize, sequence: i32) -> Option<Sent> {
    let mut builder = BatchBuilder::new(BatchOptions {
        producer_id: ProducerId(78),
        producer_epoch: ProducerEpoch(0),
        base_sequence: Sequence(sequence),
        ..BatchOptions::default()
    });
    builder.push(Timestamp(1_700_000_000_000), None, Some(&sequence.to_be_bytes()), &[]);
    let batch = builder.finish().expect("a batch of some bytes");
    let data = PartitionProduceData { index: 0, records: Some(Records::Bytes(&batch)) };
    let topic = TopicProduceData { name: TOPIC.into(), partition_data: vec![data].into(), ..Default::default() };
    let request = ProduceRequest { acks: -1, timeout_ms: 2000, topic_data: vec![topic].into(), ..Default::default() };
    cluster.send(leader, &request, VERSION)
}

/// Returns the batches that a broker serves from an offset on, or none if it fails.
pub(super) fn fetch(
    cluster: &mut Cluster,
    broker: usize,
    (topic, partition): (&str, i32),
    fetch_offset: i64,
    max_wait_ms: i32,
) -> Kept<Vec<u8>> {
    let asked = FetchPartition { partition, fetch_offset, partition_max_bytes: 1 << 20, ..FetchPartition::default() };
    let topics = vec![FetchTopic { topic: topic.into(), partitions: vec![asked].into(), ..Default::default() }].into();
    let request = FetchRequest { max_wait_ms, min_bytes: 1, topics, ..FetchRequest::default() };
    let Some(bytes) = cluster.ask(broker, &request, VERSION, 2000)? else { return Ok(Vec::new()) };
    let response: FetchResponse<'_> = cluster.read(&bytes, VERSION)?;
    let reported = response.responses.iter().next().and_then(|topic| topic.partitions.iter().next());
    Ok(match reported.and_then(|reported| reported.records) {
        Some(Records::Bytes(records)) => records.to_vec(),
        _ => Vec::new(),
    })
}
