//! The workload on a replicated topic. Producers write numbered batches with acks=all. An acknowledged offset must stay
//! valid across leader changes, and a record that was read once must be there for every later consumer.

use std::collections::BTreeMap;

use ottla_metadata::image::Partition;
use ottla_records::{BatchBuilder, BatchOptions, Decompressor, batches};
use ottla_vocabulary::{NodeId, PartitionIndex, ProducerEpoch, ProducerId, Sequence, Timestamp, TopicId, Uuid};
use ottla_wire::alter_partition_reassignments_request::{ReassignablePartition, ReassignableTopic};
use ottla_wire::alter_replica_log_dirs_request::{AlterReplicaLogDir, AlterReplicaLogDirTopic};
use ottla_wire::create_topics_request::{CreatableTopic, CreatableTopicConfig};
use ottla_wire::fetch_request::{FetchPartition, FetchTopic};
use ottla_wire::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use ottla_wire::produce_request::{PartitionProduceData, TopicProduceData};
use ottla_wire::{
    AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse, AlterReplicaLogDirsRequest,
    CreateTopicsRequest, CreateTopicsResponse, ErrorCode, FetchRequest, FetchResponse, ListOffsetsRequest,
    ListOffsetsResponse, ProduceRequest, ProduceResponse, Records,
};

use super::Cluster;
use super::mutant::Mutant;
use crate::broken;
use crate::model::Kept;
use crate::random::Random;

/// The special timestamp for the end of a partition.
const LATEST: i64 = -1;

/// The topic's name.
pub(super) const TOPIC: &str = "flights";

/// The acknowledgements and reads observed on the topic's partitions.
#[derive(Default)]
pub struct Ledger {
    next: u64,
    /// The acknowledged batches, by partition and offset.
    reported: BTreeMap<(i32, i64), u64>,
    /// The batches known to be committed, by partition and offset.
    read: BTreeMap<(i32, i64), u64>,
    /// The next sequence number of the producer that writes to [`IDEMPOTENT`], and the batch that it must resend
    /// because its outcome is unknown.
    sequence: i32,
    pending: Option<u64>,
    /// Batches that were acknowledged.
    pub acknowledged: u64,
    /// Batches with an unknown outcome.
    pub unknown: u64,
}

/// The number of partitions of the topic.
pub const PARTITIONS: i32 = 2;

/// The partition whose producer is idempotent and resends a batch until it is acknowledged.
const IDEMPOTENT: i32 = 1;

impl Ledger {
    /// Creates the topic with `replicas` replicas and `min.insync.replicas=2`. Returns whether it exists.
    ///
    /// # Errors
    /// When the nodes contradict each other.
    pub fn create(&self, cluster: &mut Cluster, place: usize, replicas: i16, syncs: bool) -> Kept<bool> {
        let config = |name: &'static str, value: &'static str| CreatableTopicConfig {
            name: name.into(),
            value: Some(value.into()),
        };
        let in_sync_min = if cluster.mutant == Some(Mutant::InSyncMinIgnored) { "1" } else { "2" };
        let mut configs = vec![config("min.insync.replicas", in_sync_min)];
        configs.extend(syncs.then(|| config("flush.messages", "1")));
        let topic = CreatableTopic {
            name: TOPIC.into(),
            num_partitions: PARTITIONS,
            replication_factor: replicas,
            configs: configs.into(),
            ..CreatableTopic::default()
        };
        let request = CreateTopicsRequest { topics: vec![topic].into(), timeout_ms: 5000, validate_only: false };
        let Some(bytes) = cluster.ask(place, &request, 7, 10_000)? else { return Ok(false) };
        let response: CreateTopicsResponse<'_> = cluster.read(&bytes, 7)?;
        let code = response.topics.iter().next().map(|topic| ErrorCode::from_code(topic.error_code));
        Ok(matches!(code, Some(ErrorCode::None | ErrorCode::TopicAlreadyExists)))
    }

    /// Reassigns a partition to these brokers, or with `None` cancels its reassignment. Returns whether that was
    /// acknowledged.
    ///
    /// # Errors
    /// When the nodes contradict each other.
    pub fn reassign(cluster: &mut Cluster, asked: usize, partition: i32, to: Option<Vec<i32>>) -> Kept<bool> {
        Ledger::reassign_throttled(cluster, asked, (TOPIC, partition), to, 0)
    }

    /// Like [`Ledger::reassign`], for any topic and with a bound in bytes per second; 0 for none.
    ///
    /// # Errors
    /// When the nodes contradict each other.
    pub fn reassign_throttled(
        cluster: &mut Cluster,
        asked: usize,
        (topic, partition): (&str, i32),
        to: Option<Vec<i32>>,
        move_rate_max: i64,
    ) -> Kept<bool> {
        let partition = ReassignablePartition { partition_index: partition, replicas: to.map(Into::into) };
        let topics = vec![ReassignableTopic { name: topic.into(), partitions: vec![partition].into() }].into();
        let request = AlterPartitionReassignmentsRequest { topics, move_rate_max, ..Default::default() };
        let Some(bytes) = cluster.ask(asked, &request, 1, 1000)? else { return Ok(false) };
        let response: AlterPartitionReassignmentsResponse<'_> = cluster.read(&bytes, 1)?;
        let reported = response.responses.iter().next().and_then(|topic| topic.partitions.iter().next());
        Ok(reported.is_some_and(|reported| (response.error_code, reported.error_code) == (0, 0)))
    }

    /// Asks a broker to move its replica of a partition to another log directory.
    ///
    /// # Errors
    /// When the nodes contradict each other.
    pub fn relocate(cluster: &mut Cluster, broker: usize, partition: i32, directory: &'static str) -> Kept {
        Ledger::relocate_of(cluster, broker, TOPIC, partition, directory)
    }

    pub(super) fn relocate_of(
        cluster: &mut Cluster,
        broker: usize,
        topic: &str,
        partition: i32,
        directory: &str,
    ) -> Kept {
        let topic = AlterReplicaLogDirTopic { name: topic.into(), partitions: vec![partition].into() };
        let directory = AlterReplicaLogDir { path: directory.into(), topics: vec![topic].into() };
        let request = AlterReplicaLogDirsRequest { dirs: vec![directory].into() };
        cluster.ask(broker, &request, 2, 1000).map(drop)
    }

    /// Returns whether a node's image has a reassignment of the topic in progress.
    pub fn is_reassigning(cluster: &Cluster, place: usize) -> bool {
        let topic = cluster.image(place).and_then(|image| image.topics.by_text(TOPIC).cloned());
        topic.is_some_and(|topic| topic.partitions.values().any(|partition| partition.is_reassigning()))
    }

    /// Returns whether a node's image has all replicas of all topics in sync.
    pub fn is_in_sync(cluster: &Cluster, place: usize) -> bool {
        let is_whole = |partition: &Partition| partition.isr.len() == partition.replicas.len();
        cluster.image(place).is_some_and(|image| image.topics.partitions().all(|(_, _, one)| is_whole(one)))
    }

    /// Returns the partition's leader and topic id according to this node.
    fn leader(cluster: &Cluster, place: usize, partition: i32) -> Option<(usize, Uuid)> {
        Ledger::leader_of(cluster, place, TOPIC, partition)
    }

    pub(super) fn leader_of(cluster: &Cluster, place: usize, topic: &str, partition: i32) -> Option<(usize, Uuid)> {
        let image = cluster.image(place)?;
        let topic = image.topics.by_text(topic)?;
        let NodeId(leader) = topic.partition(PartitionIndex(partition))?.leader?;
        Some((usize::try_from(leader - 1).ok()?, topic.id.0))
    }

    /// Produces a batch to the leader according to the node `asked`. Returns whether it was acknowledged.
    ///
    /// # Errors
    /// If a guarantee is violated.
    pub fn produce(&mut self, cluster: &mut Cluster, asked: usize, partition: i32, millis_max: u64) -> Kept<bool> {
        let Some((leader, topic_id)) = Ledger::leader(cluster, asked, partition) else { return Ok(false) };
        let again = self.pending.filter(|_| partition == IDEMPOTENT);
        let number = again.unwrap_or(self.next + 1);
        self.next = self.next.max(number);
        let options = match partition {
            IDEMPOTENT => BatchOptions {
                producer_id: ProducerId(77),
                producer_epoch: ProducerEpoch(0),
                base_sequence: Sequence(self.sequence),
                ..BatchOptions::default()
            },
            _ => BatchOptions::default(),
        };
        if partition == IDEMPOTENT {
            self.pending = Some(number);
        }
        let mut builder = BatchBuilder::new(options);
        builder.push(Timestamp(1_700_000_000_000), None, Some(&number.to_be_bytes()), &[]);
        let batch = builder.finish().expect("a batch of some bytes");
        let data = PartitionProduceData { index: partition, records: Some(Records::Bytes(&batch)) };
        let topic = TopicProduceData { topic_id, partition_data: vec![data].into(), ..TopicProduceData::default() };
        let acks = if cluster.mutant == Some(Mutant::FollowersNotAwaited) { 1 } else { -1 };
        let request =
            ProduceRequest { acks, timeout_ms: 2000, topic_data: vec![topic].into(), ..ProduceRequest::default() };
        let offset = match cluster.mutant {
            Some(Mutant::UploadsAcknowledged) => offset_once_uploaded(cluster, leader, &request, (partition, number))?,
            _ => acknowledged_offset(cluster, leader, &request, millis_max)?,
        };
        let Some(offset) = offset else {
            self.unknown += 1;
            return Ok(false);
        };
        self.acknowledged += 1;
        if partition == IDEMPOTENT {
            (self.pending, self.sequence) = (None, self.sequence + 1);
        }
        let place = (partition, offset);
        if let Some(other) = self.reported.insert(place, number).filter(|other| *other != number) {
            broken!("batches {other} and {number} were both acknowledged at {place:?}");
        }
        let end = cluster.agreement.committed_end(partition);
        let node = cluster.node(leader);
        let known = node.and_then(|node| node.replicas.partition_metrics(TopicId(topic_id), PartitionIndex(partition)));
        // If the leader was replaced, the others learn of its last commits only later.
        if end <= offset && known.is_some_and(|known| known.high_watermark.0 <= offset) {
            broken!("batch {number} is acknowledged at {place:?}, and the partition is committed up to {end}");
        }
        self.hold(place, number)?;
        Ok(true)
    }

    /// Sends a batch of any size and with any acks, and does not wait for the response. It may be lost, but not
    /// duplicated or changed.
    pub(super) fn produce_unawaited(&mut self, cluster: &Cluster, asked: usize, partition: i32, random: &mut Random) {
        let Some((leader, topic_id)) = Ledger::leader(cluster, asked, partition) else { return };
        self.next += 1;
        let (mut builder, key) = (BatchBuilder::new(BatchOptions::default()), vec![0; random.index(200)]);
        builder.push(Timestamp(1_700_000_000_000), Some(&key), Some(&self.next.to_be_bytes()), &[]);
        let batch = builder.finish().expect("a batch of some bytes");
        let data = PartitionProduceData { index: partition, records: Some(Records::Bytes(&batch)) };
        let topic = TopicProduceData { topic_id, partition_data: vec![data].into(), ..TopicProduceData::default() };
        let acks = random.below(3) as i16 - 1;
        let request =
            ProduceRequest { acks, timeout_ms: 2000, topic_data: vec![topic].into(), ..ProduceRequest::default() };
        cluster.send(leader, &request, 13);
    }

    /// Asks the leader for the end offset of a partition. Returns whether it returned one.
    ///
    /// # Errors
    /// If the offset is below one that is known to be committed.
    pub fn list_end(&mut self, cluster: &mut Cluster, asked: usize, partition: i32) -> Kept<bool> {
        let Some((leader, topic_id)) = Ledger::leader(cluster, asked, partition) else { return Ok(false) };
        let measure = |cluster: &Cluster| {
            cluster.node(leader)?.replicas.partition_metrics(TopicId(topic_id), PartitionIndex(partition))
        };
        // A deposed leader that does not know it yet returns a stale offset, as in Kafka.
        let Some(epoch) = measure(cluster).map(|measures| measures.leader_epoch.0) else { return Ok(false) };
        let known =
            self.read.range((partition, 0)..(partition + 1, 0)).next_back().map_or(0, |((_, last), _)| last + 1);
        let known = known.min(cluster.agreement.committed_end_in(partition, epoch));
        let latest = ListOffsetsPartition { partition_index: partition, timestamp: LATEST, ..Default::default() };
        let topic = ListOffsetsTopic { name: TOPIC.into(), partitions: vec![latest].into() };
        let request = ListOffsetsRequest { replica_id: -1, topics: vec![topic].into(), ..Default::default() };
        let Some(bytes) = cluster.ask(leader, &request, 7, 1000)? else { return Ok(false) };
        let response: ListOffsetsResponse<'_> = cluster.read(&bytes, 7)?;
        let reported = response.topics.iter().next().and_then(|topic| topic.partitions.iter().next());
        let Some(mut reported) = reported else { broken!("a ListOffsets response has no partition") };
        if cluster.mutant == Some(Mutant::StaleEndsTold)
            && reported.error_code == ErrorCode::OffsetNotAvailable.code()
            && let Some(measures) = measure(cluster)
        {
            (reported.error_code, reported.offset) = (0, measures.high_watermark.0);
        }
        if reported.error_code == 0 && reported.offset < known {
            let (node, end) = (leader + 1, reported.offset);
            broken!(
                "node {node} reports that partition {partition} ends at {end}, and it is known to be committed up to {known}: {:?}",
                measure(cluster)
            );
        }
        Ok(reported.error_code == 0)
    }

    /// Fetches committed records from the leader. Returns the next offset, if the leader responds.
    ///
    /// # Errors
    /// If a record differs from what was acknowledged or read before.
    pub fn consume(&mut self, cluster: &mut Cluster, asked: usize, partition: i32, from: i64) -> Kept<Option<i64>> {
        let Some((leader, _)) = Ledger::leader(cluster, asked, partition) else { return Ok(None) };
        self.consume_from(cluster, leader, partition, from, 0)
    }

    /// Fetches from any replica, like a rack-aware consumer, waiting up to `wait_ms` for records. Returns the next
    /// offset, unless the broker does not respond or has no replica.
    ///
    /// # Errors
    /// If a record differs from what was acknowledged or read before.
    pub fn consume_from(
        &mut self,
        cluster: &mut Cluster,
        broker: usize,
        partition: i32,
        from: i64,
        wait_ms: i32,
    ) -> Kept<Option<i64>> {
        let Some(image) = cluster.image(broker) else { return Ok(None) };
        let Some(topic_id) = image.topics.by_text(TOPIC).map(|topic| topic.id.0) else { return Ok(None) };
        let data = FetchPartition { partition, fetch_offset: from, partition_max_bytes: 1 << 20, ..Default::default() };
        let topic = FetchTopic { topic_id, partitions: vec![data].into(), ..FetchTopic::default() };
        let request =
            FetchRequest { max_wait_ms: wait_ms, min_bytes: 1, topics: vec![topic].into(), ..FetchRequest::default() };
        let Some(bytes) = cluster.ask(broker, &request, 17, 2000)? else { return Ok(None) };
        let response: FetchResponse<'_> = cluster.read(&bytes, 17)?;
        let reported = response.responses.iter().next().and_then(|topic| topic.partitions.iter().next());
        let Some(reported) = reported.filter(|reported| reported.error_code == 0) else { return Ok(None) };
        let Some(Records::Bytes(records)) = reported.records else { return Ok(None) };
        let mut next = from;
        for batch in batches(records) {
            let batch = batch.map_err(|error| crate::model::Violation(format!("a consumer gets no batch: {error}")))?;
            let base = batch.header().base_offset.0;
            for record in batch.records(&mut Decompressor::new(), 1 << 20).into_iter().flatten().flatten() {
                let value = record.value.and_then(|value| value.try_into().ok()).map(u64::from_be_bytes);
                let Some(value) = value else { broken!("{partition}@{base} holds a record that was never written") };
                let place = (partition, base);
                if self.reported.get(&place).is_some_and(|reported| *reported != value) {
                    broken!(
                        "{place:?} holds batch {value}, but batch {:?} was acknowledged there",
                        self.reported[&place]
                    );
                }
                self.hold(place, value)?;
            }
            next = batch.header().next_offset().0;
        }
        Ok(Some(next))
    }

    fn hold(&mut self, place: (i32, i64), value: u64) -> Kept {
        let first = *self.read.entry(place).or_insert(value);
        if first != value {
            broken!("batch {first} was committed at {place:?}, and now {value} is");
        }
        Ok(())
    }

    /// Reads all partitions and checks that every acknowledged or read batch is there exactly once. Returns false if a
    /// leader does not respond.
    ///
    /// # Errors
    /// If a batch is missing, changed or duplicated.
    pub fn audit(&mut self, cluster: &mut Cluster, asked: usize) -> Kept<bool> {
        for partition in 0..PARTITIONS {
            let mut next = 0;
            let before = self.read.clone();
            self.read.retain(|(of, _), _| *of != partition);
            loop {
                let Some(read) = self.consume(cluster, asked, partition, next)? else {
                    self.read = before;
                    return Ok(false);
                };
                if read == next {
                    break;
                }
                next = read;
            }
            for ((of, offset), value) in before.iter().filter(|((of, _), _)| *of == partition) {
                match self.read.get(&(*of, *offset)) {
                    Some(found) if found == value => {}
                    Some(found) => broken!("{partition}@{offset} held batch {value} and now holds {found}"),
                    None => broken!("batch {value} was committed at {partition}@{offset}, and the log ends at {next}"),
                }
            }
        }
        let mut places = BTreeMap::new();
        for (place, value) in &self.read {
            if let Some(other) = places.insert(value, place) {
                broken!("batch {value} is there twice, at {other:?} and {place:?}");
            }
        }
        Ok(true)
    }
}

/// Sends a batch, and returns its offset if it was acknowledged.
fn acknowledged_offset(
    cluster: &mut Cluster,
    leader: usize,
    request: &ProduceRequest<'_>,
    millis_max: u64,
) -> Kept<Option<i64>> {
    let Some(bytes) = cluster.ask(leader, request, 13, millis_max)? else { return Ok(None) };
    let response: ProduceResponse<'_> = cluster.read(&bytes, 13)?;
    let reported = response.responses.iter().next().and_then(|topic| topic.partition_responses.iter().next());
    let Some(reported) = reported else { broken!("a Produce response has no partition") };
    Ok((reported.error_code == 0).then_some(reported.base_offset))
}

/// Sends the batch with this number, and returns its offset as soon as the leader's next upload has succeeded.
fn offset_once_uploaded(
    cluster: &mut Cluster,
    leader: usize,
    request: &ProduceRequest<'_>,
    (partition, number): (i32, u64),
) -> Kept<Option<i64>> {
    let uploads = |cluster: &Cluster| cluster.node(leader).map_or(0, |node| node.replicas.diskless_metrics().uploads);
    let before = uploads(cluster);
    cluster.send(leader, request, 13);
    let is_uploaded = cluster.until(1000, |cluster| before < uploads(cluster))?;
    let stored = cluster.stored(leader, &format!("{TOPIC}-{partition}"));
    Ok(stored.iter().find(|record| is_uploaded && record.value == number.to_be_bytes()).map(|record| record.offset))
}
