//! The workload on a compacted, replicated topic. One producer writes without transactions and two with, and every
//! replica is checked against the invariants of [`crate::compacted`].
//!
//! Each write is retried until it is acknowledged, so the history is known exactly. For the same reason the producers
//! have no coordinator, which could abort for them: they write their own markers, and brokers do not verify their
//! transactions.

use ottla_records::{BatchBuilder, BatchOptions, batches};
use ottla_vocabulary::{Duration, ProducerEpoch, ProducerId, Sequence};
use ottla_wire::create_topics_request::{CreatableTopic, CreatableTopicConfig};
use ottla_wire::fetch_request::{FetchPartition, FetchTopic};
use ottla_wire::incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig};
use ottla_wire::produce_request::{PartitionProduceData, TopicProduceData};
use ottla_wire::write_txn_markers_request::{WritableTxnMarker, WritableTxnMarkerTopic};
use ottla_wire::{
    CreateTopicsRequest, FetchRequest, FetchResponse, IncrementalAlterConfigsRequest, ProduceRequest, ProduceResponse,
    Records, WriteTxnMarkersRequest, WriteTxnMarkersResponse,
};

use super::Cluster;
use super::records::Ledger;
use crate::broken;
use crate::compacted::{History, Reading, Written};
use crate::model::{Kept, Violation};
use crate::random::Random;

/// The topic's name. It has one partition.
pub(super) const TOPIC: &str = "table";

/// Every record is synced, so any broker may lose power at any time. Tombstones outlive a run, because a replica that
/// is down for longer than their retention could miss them.
const TOPIC_CONFIGS: [(&str, &str); 4] = [
    ("cleanup.policy", "compact"),
    ("max.compaction.lag.ms", "500"),
    ("flush.messages", "1"),
    ("min.insync.replicas", "2"),
];
const BROKER_CONFIGS: [(&str, &str); 3] = [
    ("log.cleaner.backoff.ms", "1000"),
    ("log.cleaner.io.buffer.size", "200"),
    ("transaction.partition.verification.enable", "false"),
];
const BROKER_RESOURCE: i8 = 4;

/// The last version in which a produce does not add its partition to the transaction.
const PRODUCE: i16 = 11;
const FETCH: i16 = 12;
const KEYS: u64 = 10;
/// The id of the producer without transactions. The other two follow it.
const FIRST_PRODUCER: i64 = 900_000;

/// The state of the topic's producers.
#[derive(Default)]
pub(super) struct Table {
    history: History,
    producers: [Producer; 3],
    /// The unacknowledged write, with its producer.
    pending: Option<(usize, Write)>,
    /// The offset after the last acknowledged record.
    end: i64,
    written: u64,
    /// The most records that compaction had removed from a replica that was read.
    pub(super) removed: u64,
}

#[derive(Clone, Copy, Default)]
struct Producer {
    /// Increases with each transaction, which fences a marker that is delayed into the next one.
    epoch: i16,
    sequence: i32,
    is_open: bool,
}

#[derive(Clone)]
enum Write {
    Records(Vec<Written>),
    Marker { commits: bool },
}

impl Table {
    /// Configures the brokers and creates the topic.
    pub(super) fn begin(cluster: &mut Cluster, asked: usize, replicas: i16) -> Kept<Table> {
        let set = |(name, value): (&'static str, &'static str)| AlterableConfig {
            name: name.into(),
            config_operation: 0,
            value: Some(value.into()),
        };
        let configs = BROKER_CONFIGS.into_iter().map(set).collect();
        let resource = AlterConfigsResource { resource_type: BROKER_RESOURCE, resource_name: "".into(), configs };
        let request = IncrementalAlterConfigsRequest { resources: vec![resource].into(), validate_only: false };
        cluster.ask(asked, &request, 1, 10_000)?;
        let configs =
            TOPIC_CONFIGS.map(|(name, value)| CreatableTopicConfig { name: name.into(), value: Some(value.into()) });
        let topic = CreatableTopic {
            name: TOPIC.into(),
            num_partitions: 1,
            replication_factor: replicas,
            configs: configs.into_iter().collect(),
            ..CreatableTopic::default()
        };
        let request = CreateTopicsRequest { topics: vec![topic].into(), timeout_ms: 5000, validate_only: false };
        cluster.ask(asked, &request, 7, 10_000)?;
        if !cluster.until(5000, |cluster| Ledger::leader_of(cluster, asked, TOPIC, 0).is_some())? {
            broken!("a new cluster creates no compacted topic");
        }
        Ok(Table::default())
    }

    /// Writes a few times, checks a replica, or moves one to another directory.
    pub(super) fn act(&mut self, cluster: &mut Cluster, asked: usize, random: &mut Random) -> Kept {
        match random.below(20) {
            0 => return Ledger::relocate_of(cluster, asked, TOPIC, 0, super::DIRECTORIES[random.index(2)]),
            1 | 2 if self.settle(cluster, asked, random)? => return self.check(cluster, asked).map(drop),
            _ => {}
        }
        for _ in 0..random.below(4) {
            if self.pending.is_none() {
                let producer = random.index(self.producers.len());
                let ends = self.producers[producer].is_open && random.percent(40);
                let write = if ends { Write::Marker { commits: random.percent(50) } } else { records(cluster, random) };
                self.pending = Some((producer, write));
            }
            if !self.send(cluster, asked)? {
                break;
            }
        }
        Ok(())
    }

    /// Checks every replica of a healed cluster, once it has had time to compact.
    pub(super) fn audit(&mut self, cluster: &mut Cluster, asked: usize, random: &mut Random) -> Kept {
        let until = cluster.now().instant + Duration::from_secs(60);
        let wait = |cluster: &mut Cluster, what: &str| {
            if until <= cluster.now().instant {
                broken!("the compacted topic of a healed cluster {what}");
            }
            cluster.pass(200)
        };
        while !self.settle(cluster, asked, random)? {
            wait(cluster, "takes no records")?;
        }
        cluster.pass(4000)?;
        let topic = cluster.image(asked).and_then(|image| image.topics.by_text(TOPIC).cloned());
        for replica in topic.iter().flat_map(|topic| topic.partitions.values()).flat_map(|one| &one.replicas) {
            while !self.check(cluster, replica.0 as usize - 1)? {
                wait(cluster, &format!("cannot be read to its end from broker {replica}"))?;
            }
        }
        Ok(())
    }

    /// Ends all transactions and writes a last record after their markers. Returns whether all of that was acknowledged.
    fn settle(&mut self, cluster: &mut Cluster, asked: usize, random: &mut Random) -> Kept<bool> {
        while self.send(cluster, asked)? {
            let Some(open) = self.producers.iter().position(|producer| producer.is_open) else {
                self.pending = Some((0, records(cluster, random)));
                return self.send(cluster, asked);
            };
            self.pending = Some((open, Write::Marker { commits: random.percent(50) }));
        }
        Ok(false)
    }

    /// Sends the pending write. Returns whether none is pending any more.
    fn send(&mut self, cluster: &mut Cluster, asked: usize) -> Kept<bool> {
        let Some((place, write)) = self.pending.clone() else { return Ok(true) };
        let Some((leader, _)) = Ledger::leader_of(cluster, asked, TOPIC, 0) else { return Ok(false) };
        let (id, producer) = (FIRST_PRODUCER + place as i64, &mut self.producers[place]);
        match write {
            Write::Records(records) => {
                let Some(base) = produce(cluster, leader, id, *producer, &records)? else { return Ok(false) };
                if base < self.end {
                    broken!("a batch is acknowledged at {base}, after one that ends at {}", self.end);
                }
                (producer.sequence, producer.is_open) = (producer.sequence + records.len() as i32, 0 < place);
                (self.end, self.written) = (base + records.len() as i64, self.written + records.len() as u64);
                for (offset, record) in (base..).zip(records) {
                    self.history.on_written(offset, record, producer.is_open.then_some(id));
                }
            }
            Write::Marker { commits } => {
                if !write_marker(cluster, leader, id, producer.epoch, commits)? {
                    return Ok(false);
                }
                *producer = Producer { epoch: producer.epoch + 1, ..Producer::default() };
                self.history.on_ended(id, commits);
            }
        }
        self.pending = None;
        Ok(true)
    }

    /// Reads the committed records of a broker's replica and checks the invariants. Returns false if it does not serve
    /// them all.
    fn check(&mut self, cluster: &mut Cluster, broker: usize) -> Kept<bool> {
        let (mut reading, mut next) = (Reading::default(), 0);
        while next < self.end {
            let asked = FetchPartition { fetch_offset: next, partition_max_bytes: 700, ..FetchPartition::default() };
            let topic = FetchTopic { topic: TOPIC.into(), partitions: vec![asked].into(), ..FetchTopic::default() };
            let request = FetchRequest { isolation_level: 1, topics: vec![topic].into(), ..FetchRequest::default() };
            let Some(bytes) = cluster.ask(broker, &request, FETCH, 1000)? else { return Ok(false) };
            let response: FetchResponse<'_> = cluster.read(&bytes, FETCH)?;
            let reported = response.responses.iter().next().and_then(|topic| topic.partitions.iter().next());
            let Some(reported) = reported.filter(|reported| reported.error_code == 0) else { return Ok(false) };
            let Some(Records::Bytes(records)) = reported.records else { return Ok(false) };
            let Some(last) = batches(records).flatten().last() else { return Ok(false) };
            next = last.header().next_offset().0;
            reading.batches.extend_from_slice(records);
            let aborted = reported.aborted_transactions.iter().flatten();
            reading.aborted.extend(aborted.map(|one| (one.producer_id, one.first_offset)));
        }
        let found =
            self.history.check(&reading).map_err(|broken| Violation(format!("node {}: {}", broker + 1, broken.0)))?;
        self.removed = self.removed.max(self.written - found as u64);
        Ok(true)
    }
}

fn records(cluster: &Cluster, random: &mut Random) -> Write {
    let record = |random: &mut Random| Written {
        key: vec![random.below(KEYS) as u8],
        value: random.percent(80).then(|| random.number().to_be_bytes().to_vec()),
        timestamp: cluster.now().wall.0,
    };
    Write::Records((0..=random.below(3)).map(|_| record(random)).collect())
}

/// Returns the offset of the first record, if the batch was acknowledged.
fn produce(
    cluster: &mut Cluster,
    leader: usize,
    id: i64,
    producer: Producer,
    records: &[Written],
) -> Kept<Option<i64>> {
    let is_transactional = id != FIRST_PRODUCER;
    let mut builder = BatchBuilder::new(BatchOptions {
        producer_id: ProducerId(id),
        producer_epoch: ProducerEpoch(producer.epoch),
        base_sequence: Sequence(producer.sequence),
        is_transactional,
        ..BatchOptions::default()
    });
    for record in records {
        builder.push(ottla_vocabulary::Timestamp(record.timestamp), Some(&record.key), record.value.as_deref(), &[]);
    }
    let batch = builder.finish().expect("a batch of some bytes");
    let data = PartitionProduceData { index: 0, records: Some(Records::Bytes(&batch)) };
    let topic = TopicProduceData { name: TOPIC.into(), partition_data: vec![data].into(), ..Default::default() };
    let transactional_id = is_transactional.then(|| TOPIC.into());
    let request = ProduceRequest { transactional_id, acks: -1, timeout_ms: 2000, topic_data: vec![topic].into() };
    let Some(bytes) = cluster.ask(leader, &request, PRODUCE, 500)? else { return Ok(None) };
    let response: ProduceResponse<'_> = cluster.read(&bytes, PRODUCE)?;
    let reported = response.responses.iter().next().and_then(|topic| topic.partition_responses.iter().next());
    Ok(reported.filter(|reported| reported.error_code == 0).map(|reported| reported.base_offset))
}

/// Returns whether the marker was acknowledged.
fn write_marker(cluster: &mut Cluster, leader: usize, id: i64, epoch: i16, commits: bool) -> Kept<bool> {
    let marker = WritableTxnMarker {
        producer_id: id,
        producer_epoch: epoch,
        transaction_result: commits,
        topics: vec![WritableTxnMarkerTopic { name: TOPIC.into(), partition_indexes: vec![0].into() }].into(),
        ..WritableTxnMarker::default()
    };
    let request = WriteTxnMarkersRequest { markers: vec![marker].into() };
    let Some(bytes) = cluster.ask(leader, &request, 1, 500)? else { return Ok(false) };
    let response: WriteTxnMarkersResponse<'_> = cluster.read(&bytes, 1)?;
    let topic = response.markers.iter().next().and_then(|marker| marker.topics.iter().next());
    Ok(topic.and_then(|topic| topic.partitions.iter().next()).is_some_and(|reported| reported.error_code == 0))
}
