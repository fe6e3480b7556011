//! The requests that these tests send to a broker.

use std::collections::BTreeMap;
use std::io::{self, Write};

use anyhow::{Context, Result, ensure};
use ottla_test_clients::Peer;
use ottla_wire::*;

/// A version of Produce that still identifies topics by name.
const PRODUCE: i16 = 9;

/// A partition's state, as one broker reports it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Partition {
    /// The leader, or −1 if there is none.
    pub leader: i32,
    /// The brokers that have a replica.
    pub replicas: Vec<i32>,
    /// The in-sync replicas.
    pub in_sync: Vec<i32>,
}

/// The partitions of a topic by their index; none while the topic is not known.
///
/// # Errors
/// When the connection breaks.
pub fn partitions(peer: &mut Peer, topic: &str) -> io::Result<Vec<Partition>> {
    let named = metadata_request::MetadataRequestTopic { name: Some(topic.to_owned().into()), ..Default::default() };
    let answer = peer.ask(&MetadataRequest { topics: Some(vec![named].into()), ..Default::default() }, 9)?;
    let answer: MetadataResponse<'_> = peer.read(&answer);
    let mut partitions: Vec<_> =
        answer.topics.iter().flat_map(|topic| topic.partitions.iter().collect::<Vec<_>>()).collect();
    partitions.sort_by_key(|partition| partition.partition_index);
    let known = partitions.iter().map(|partition| Partition {
        leader: partition.leader_id,
        replicas: partition.replica_nodes.iter().collect(),
        in_sync: partition.isr_nodes.iter().collect(),
    });
    Ok(known.collect())
}

/// Returns the leader and the voters of the metadata quorum, or `None` while there is no leader.
///
/// # Errors
/// When the connection breaks.
pub fn quorum(peer: &mut Peer) -> io::Result<Option<(i32, Vec<i32>)>> {
    Ok(caught_up(peer)?.map(|(leader, voters)| (leader, voters.into_keys().collect())))
}

/// Like [`quorum`], with the time at which each voter last had the whole log, in milliseconds since 1970.
///
/// # Errors
/// When the connection breaks.
pub fn caught_up(peer: &mut Peer) -> io::Result<Option<(i32, BTreeMap<i32, i64>)>> {
    let partitions = vec![describe_quorum_request::PartitionData { partition_index: 0 }].into();
    let topic = describe_quorum_request::TopicData { topic_name: "__cluster_metadata".into(), partitions };
    let answer = peer.ask(&DescribeQuorumRequest { topics: vec![topic].into() }, 2)?;
    let answer: DescribeQuorumResponse<'_> = peer.read(&answer);
    let partition = answer.topics.iter().next().and_then(|topic| topic.partitions.iter().next());
    let partition = partition.filter(|partition| (answer.error_code, partition.error_code) == (0, 0));
    Ok(partition.map(|partition| {
        (
            partition.leader_id,
            partition.current_voters.iter().map(|voter| (voter.replica_id, voter.last_caught_up_timestamp)).collect(),
        )
    }))
}

/// Creates a topic with this `min.insync.replicas`. It may already exist from an earlier attempt.
///
/// # Errors
/// When the connection breaks or the topic is refused.
pub fn create(peer: &mut Peer, name: &str, partitions: i32, replicas: i16, in_sync_min: usize) -> Result<()> {
    let config = create_topics_request::CreatableTopicConfig {
        name: "min.insync.replicas".into(),
        value: Some(in_sync_min.to_string().into()),
    };
    let topic = create_topics_request::CreatableTopic {
        name: name.to_owned().into(),
        num_partitions: partitions,
        replication_factor: replicas,
        configs: vec![config].into(),
        ..Default::default()
    };
    let request = CreateTopicsRequest { topics: vec![topic].into(), timeout_ms: 5000, ..Default::default() };
    let answer = peer.ask(&request, 5)?;
    let answer: CreateTopicsResponse<'_> = peer.read(&answer);
    let made = answer.topics.iter().next().context("an answer for the topic")?;
    let code = ErrorCode::from_code(made.error_code);
    ensure!(matches!(code, ErrorCode::None | ErrorCode::TopicAlreadyExists), "{code}: {:?}", made.error_message);
    Ok(())
}

/// Returns a new producer id, or `None` while the broker has none.
///
/// # Errors
/// When the connection breaks.
pub fn producer_id(peer: &mut Peer) -> io::Result<Option<i64>> {
    let answer = peer.ask(&InitProducerIdRequest { transactional_id: None, ..Default::default() }, 4)?;
    let answer: InitProducerIdResponse = peer.read(&answer);
    Ok((answer.error_code == 0).then_some(answer.producer_id))
}

/// The `acks` setting of a producer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Acks {
    /// The leader.
    Leader = 1,
    /// Every in-sync replica.
    All = -1,
}

/// Produces a batch, and returns the error code and its offset.
///
/// # Errors
/// When the connection breaks or the answer does not come.
pub fn produce(
    peer: &mut Peer,
    topic: &str,
    partition: usize,
    acks: Acks,
    batch: &[u8],
) -> io::Result<(ErrorCode, i64)> {
    let answer = peer.ask(&produce_request(topic, partition, acks, batch), PRODUCE)?;
    let answer: ProduceResponse<'_> = peer.read(&answer);
    let done = answer.responses.iter().next().and_then(|topic| topic.partition_responses.iter().next());
    let done = done.ok_or_else(|| io::Error::other("no answer for the partition"))?;
    Ok((ErrorCode::from_code(done.error_code), done.base_offset))
}

/// Sends a batch and does not wait until every in-sync replica has it.
///
/// # Errors
/// When the connection breaks.
pub fn send(peer: &mut Peer, topic: &str, partition: usize, batch: &[u8]) -> Result<()> {
    let (frame, _) = peer.exchange.frame(&produce_request(topic, partition, Acks::All, batch), PRODUCE)?;
    Ok(peer.stream.write_all(&frame)?)
}

/// Returns the request that appends a batch.
pub fn produce_request<'a>(topic: &'a str, partition: usize, acks: Acks, batch: &'a [u8]) -> ProduceRequest<'a> {
    let data = produce_request::PartitionProduceData { index: partition as i32, records: Some(Records::Bytes(batch)) };
    let topic = produce_request::TopicProduceData {
        name: topic.into(),
        partition_data: vec![data].into(),
        ..Default::default()
    };
    ProduceRequest { acks: acks as i16, timeout_ms: 2000, topic_data: vec![topic].into(), ..Default::default() }
}

/// The result of a fetch.
#[derive(Clone, Debug)]
pub struct Fetched {
    /// Whole batches, and perhaps a part of one.
    pub bytes: Vec<u8>,
    /// The high watermark.
    pub high_watermark: i64,
    /// The producer id and first offset of each aborted transaction that overlaps the batches.
    pub aborted: Vec<(i64, i64)>,
}

/// Reads a partition up to its high watermark.
///
/// # Errors
/// When the connection breaks or the broker refuses.
pub fn fetch(peer: &mut Peer, topic: &str, partition: usize, offset: i64) -> Result<Fetched> {
    fetch_at(0, peer, topic, partition, offset)
}

/// Reads a partition up to its last stable offset.
///
/// # Errors
/// When the connection breaks or the broker refuses.
pub fn fetch_stable(peer: &mut Peer, topic: &str, partition: usize, offset: i64) -> Result<Fetched> {
    fetch_at(1, peer, topic, partition, offset)
}

fn fetch_at(isolation_level: i8, peer: &mut Peer, topic: &str, partition: usize, offset: i64) -> Result<Fetched> {
    let wanted = fetch_request::FetchPartition {
        partition: partition as i32,
        fetch_offset: offset,
        partition_max_bytes: 1 << 20,
        ..Default::default()
    };
    let topic = fetch_request::FetchTopic {
        topic: topic.to_owned().into(),
        partitions: vec![wanted].into(),
        ..Default::default()
    };
    let answer = peer.ask(&FetchRequest { topics: vec![topic].into(), isolation_level, ..Default::default() }, 11)?;
    let answer: FetchResponse<'_> = peer.read(&answer);
    let read = answer.responses.iter().next().and_then(|topic| topic.partitions.iter().next());
    let read = read.with_context(|| format!("fetch: {}", ErrorCode::from_code(answer.error_code)))?;
    ensure!(read.error_code == 0, "fetch from {offset}: {}", ErrorCode::from_code(read.error_code));
    let bytes = match read.records {
        Some(Records::Bytes(bytes)) => bytes.to_vec(),
        _ => Vec::new(),
    };
    let aborted = read.aborted_transactions.iter().flatten().map(|one| (one.producer_id, one.first_offset)).collect();
    Ok(Fetched { bytes, high_watermark: read.high_watermark, aborted })
}
