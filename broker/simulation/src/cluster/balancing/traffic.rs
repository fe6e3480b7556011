//! The clients of a balancing run. Next to the [`Ledger`]'s closely watched topic, they write to a topic whose
//! partitions differ in size and load, and begin on few brokers without regard to racks.

use std::collections::BTreeMap;
use std::ops::Range;

use ottla_records::{BatchBuilder, BatchOptions, Decompressor, batches};
use ottla_vocabulary::Timestamp;
use ottla_wire::create_topics_request::{CreatableReplicaAssignment, CreatableTopic, CreatableTopicConfig};
use ottla_wire::fetch_request::{FetchPartition, FetchTopic};
use ottla_wire::produce_request::{PartitionProduceData, TopicProduceData};
use ottla_wire::{CreateTopicsRequest, FetchRequest, FetchResponse, ProduceRequest, ProduceResponse, Records};

use crate::broken;
use crate::cluster::Cluster;
use crate::cluster::records::{self, Ledger};
use crate::model::Kept;
use crate::random::Random;

/// The skewed topic.
pub(super) const TOPIC: &str = "cargo";
const PARTITIONS: i32 = 12;

/// The clients, and what they were promised.
#[derive(Default)]
pub(super) struct Traffic {
    ledger: Ledger,
    next: u64,
    /// The number in each acknowledged record of [`TOPIC`], by partition and offset.
    acknowledged: BTreeMap<(i32, i64), u64>,
}

impl Traffic {
    /// Creates and fills the topics.
    pub(super) fn begin(cluster: &mut Cluster, brokers: Range<usize>, random: &mut Random) -> Kept<Traffic> {
        let (mut traffic, asked) = (Traffic::default(), brokers.start);
        let crowded = 3 + random.index(2);
        let assignments = (0..PARTITIONS).map(|partition_index| {
            let mut left: Vec<i32> = brokers.clone().take(crowded).map(|place| place as i32 + 1).collect();
            let broker_ids = (0..3).map(|_| left.swap_remove(random.index(left.len()))).collect();
            CreatableReplicaAssignment { partition_index, broker_ids }
        });
        let config = CreatableTopicConfig { name: "min.insync.replicas".into(), value: Some("2".into()) };
        let topic = CreatableTopic {
            name: TOPIC.into(),
            num_partitions: -1,
            replication_factor: -1,
            assignments: assignments.collect(),
            configs: vec![config].into(),
        };
        let request = CreateTopicsRequest { topics: vec![topic].into(), timeout_ms: 5000, validate_only: false };
        cluster.ask(asked, &request, 7, 10_000)?;
        let is_created = traffic.ledger.create(cluster, asked, 3, false)?;
        cluster.pass(1000)?;
        for partition in 0..PARTITIONS {
            for _ in 0..=random.below(8) {
                traffic.produce(cluster, asked, partition, 4000)?;
            }
        }
        if !is_created || traffic.acknowledged.is_empty() {
            broken!("a new cluster takes no topics or no records");
        }
        Ok(traffic)
    }

    /// Returns the number of acknowledged batches.
    pub(super) fn acknowledged(&self) -> u64 {
        self.ledger.acknowledged + self.acknowledged.len() as u64
    }

    /// Writes and reads a little. Partitions with low numbers get more.
    pub(super) fn act(&mut self, cluster: &mut Cluster, asked: usize, random: &mut Random) -> Kept {
        for _ in 0..3 {
            let partition = random.below(PARTITIONS as u64).min(random.below(PARTITIONS as u64));
            self.produce(cluster, asked, partition as i32, 100)?;
        }
        let partition = random.below(records::PARTITIONS as u64) as i32;
        self.ledger.produce(cluster, asked, partition, 300)?;
        if random.percent(20) {
            self.ledger.consume(cluster, asked, partition, 0)?;
        }
        Ok(())
    }

    /// Checks that a healthy cluster has every acknowledged record at its offset.
    pub(super) fn audit(&mut self, cluster: &mut Cluster, asked: usize) -> Kept {
        let mut found = BTreeMap::new();
        // A new leader may need a moment until it serves everything that was committed.
        for _ in 0..10 {
            cluster.pass(1000)?;
            for partition in 0..PARTITIONS {
                found.extend(read(cluster, asked, partition)?);
            }
            let has_all = self.acknowledged.iter().all(|(place, number)| found.get(place) == Some(number));
            if has_all && self.ledger.audit(cluster, asked)? {
                return Ok(());
            }
        }
        match self.acknowledged.iter().find(|(place, number)| found.get(*place) != Some(*number)) {
            Some((place, number)) => broken!("record {number} was acknowledged at {place:?} of {TOPIC}, and is lost"),
            None => broken!("nothing can be consumed from a healed cluster"),
        }
    }

    fn produce(&mut self, cluster: &mut Cluster, asked: usize, partition: i32, bytes: usize) -> Kept {
        let Some((leader, topic_id)) = Ledger::leader_of(cluster, asked, TOPIC, partition) else { return Ok(()) };
        self.next += 1;
        let mut builder = BatchBuilder::new(BatchOptions::default());
        builder.push(Timestamp(1_700_000_000_000), Some(&self.next.to_be_bytes()), Some(&vec![0; bytes]), &[]);
        let batch = builder.finish().expect("a batch of some bytes");
        let data = PartitionProduceData { index: partition, records: Some(Records::Bytes(&batch)) };
        let topic = TopicProduceData { topic_id, partition_data: vec![data].into(), ..TopicProduceData::default() };
        let request =
            ProduceRequest { acks: -1, timeout_ms: 300, topic_data: vec![topic].into(), ..Default::default() };
        let Some(bytes) = cluster.ask(leader, &request, 13, 300)? else { return Ok(()) };
        let response: ProduceResponse<'_> = cluster.read(&bytes, 13)?;
        let written = response.responses.iter().next().and_then(|topic| topic.partition_responses.iter().next());
        if let Some(written) = written.filter(|written| written.error_code == 0)
            && let Some(other) = self.acknowledged.insert((partition, written.base_offset), self.next)
        {
            broken!("records {other} and {} were both acknowledged at {TOPIC}-{partition}", self.next);
        }
        Ok(())
    }
}

/// Reads the numbers in a partition, which fits into one response.
fn read(cluster: &mut Cluster, asked: usize, partition: i32) -> Kept<BTreeMap<(i32, i64), u64>> {
    let mut found = BTreeMap::new();
    let Some((leader, topic_id)) = Ledger::leader_of(cluster, asked, TOPIC, partition) else { return Ok(found) };
    let data = FetchPartition { partition, partition_max_bytes: 1 << 24, ..Default::default() };
    let topic = FetchTopic { topic_id, partitions: vec![data].into(), ..FetchTopic::default() };
    let request = FetchRequest { topics: vec![topic].into(), ..FetchRequest::default() };
    let Some(bytes) = cluster.ask(leader, &request, 17, 2000)? else { return Ok(found) };
    let response: FetchResponse<'_> = cluster.read(&bytes, 17)?;
    let data = response.responses.iter().next().and_then(|topic| topic.partitions.iter().next());
    let Some(Records::Bytes(records)) = data.and_then(|data| data.records) else { return Ok(found) };
    for batch in batches(records).flatten() {
        for record in batch.records(&mut Decompressor::new(), 1 << 20).into_iter().flatten().flatten() {
            let number = record.key.and_then(|key| key.try_into().ok()).map(u64::from_be_bytes);
            found.extend(number.map(|number| ((partition, batch.header().base_offset.0), number)));
        }
    }
    Ok(found)
}
