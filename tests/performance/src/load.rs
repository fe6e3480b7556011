//! The requests that the scenarios send.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use ottla_wire::create_topics_request::{CreatableTopic, CreateTopicsRequest};
use ottla_wire::fetch_request::{FetchPartition, FetchRequest, FetchTopic};
use ottla_wire::list_offsets_request::{ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic};
use ottla_wire::produce_request::{PartitionProduceData, ProduceRequest, TopicProduceData};
use ottla_wire::{
    CreateTopicsResponse, FetchResponse, ListOffsetsResponse, Message, MetadataRequest, MetadataResponse,
    ProduceResponse, Records,
};

use crate::connection::{Connection, frame};

// The newest versions that identify topics by name, so that a frame can be built without looking up ids.
pub const PRODUCE: i16 = 12;
const FETCH: i16 = 12;
const CREATE_TOPICS: i16 = 7;
const LIST_OFFSETS: i16 = 7;
const METADATA: i16 = 9;

/// The most requests that an idempotent producer may have in flight on a connection.
pub const IN_FLIGHT: usize = 5;

/// How long a fetch waits for records, as consumers ask for it by default.
pub const FETCH_WAIT: Duration = Duration::from_millis(500);

/// Creates a topic and waits until the leader of every partition serves it.
///
/// # Errors
/// When the broker refuses.
pub fn create_topic(connection: &mut Connection, name: &str, partitions: i32) -> Result<()> {
    let topic =
        CreatableTopic { name: name.into(), num_partitions: partitions, replication_factor: 1, ..Default::default() };
    let request = CreateTopicsRequest { topics: vec![topic].into(), timeout_ms: 60_000, ..Default::default() };
    connection.send(&frame(&request, CREATE_TOPICS)?)?;
    let response = CreateTopicsResponse::from_bytes(connection.receive()?, CREATE_TOPICS)?;
    let created = response.topics.iter().next().context("an answer for the topic")?;
    ensure!(created.error_code == 0, "create {name}: error {} {:?}", created.error_code, created.error_message);
    // Metadata names a leader before its log exists, so this waits until ListOffsets succeeds.
    while end_offsets(connection, name, 0..partitions)?.iter().any(|(error, _)| *error != 0) {}
    Ok(())
}

/// A produce request frame with one batch for one partition.
///
/// # Errors
/// When it cannot be encoded.
pub fn produce(topic: &str, partition: i32, acks: i16, batch: &[u8]) -> Result<Vec<u8>> {
    produce_many(topic, acks, [(partition, batch)].into_iter())
}

/// Returns a produce request frame with one batch for each of several partitions.
///
/// # Errors
/// When it cannot be encoded.
pub fn produce_many<'a>(topic: &'a str, acks: i16, batches: impl Iterator<Item = (i32, &'a [u8])>) -> Result<Vec<u8>> {
    let data = batches.map(|(index, batch)| PartitionProduceData { index, records: Some(Records::Bytes(batch)) });
    let partition_data = data.collect::<Vec<_>>().into();
    let topic = TopicProduceData { name: topic.into(), partition_data, ..Default::default() };
    let request = ProduceRequest { acks, timeout_ms: 30_000, topic_data: vec![topic].into(), ..Default::default() };
    frame(&request, PRODUCE)
}

/// Reads a produce's answer.
///
/// # Errors
/// When the records were refused.
pub fn produced(connection: &mut Connection) -> Result<()> {
    let response = ProduceResponse::from_bytes(connection.receive()?, PRODUCE)?;
    for topic in &response.responses {
        for partition in &topic.partition_responses {
            ensure!(partition.error_code == 0, "produce: error {} {:?}", partition.error_code, partition.error_message);
        }
    }
    Ok(())
}

/// Sends a produce frame `count` times, with five requests in flight like an idempotent Java producer.
///
/// # Errors
/// When the records are refused.
pub fn pipeline(connection: &mut Connection, frame: &[u8], count: usize) -> Result<()> {
    for sent in 0..count + IN_FLIGHT {
        if sent < count {
            connection.send(frame)?;
        }
        if IN_FLIGHT <= sent {
            produced(connection)?;
        }
    }
    Ok(())
}

/// A fetch request frame for one partition.
///
/// # Errors
/// When it cannot be encoded.
pub fn fetch(topic: &str, partition: i32, offset: i64) -> Result<Vec<u8>> {
    let partition =
        FetchPartition { partition, fetch_offset: offset, partition_max_bytes: 1 << 20, ..Default::default() };
    let topic = FetchTopic { topic: topic.into(), partitions: vec![partition].into(), ..Default::default() };
    frame(&FetchRequest { topics: vec![topic].into(), ..fetch_request() }, FETCH)
}

/// Returns a fetch without partitions, with a consumer's default limits.
fn fetch_request() -> FetchRequest<'static> {
    let max_wait_ms = FETCH_WAIT.as_millis() as i32;
    FetchRequest { max_wait_ms, min_bytes: 1, max_bytes: 50 << 20, ..Default::default() }
}

/// A consumer's fetch session (KIP-227): it names its partitions in the first request and then only what changes.
#[derive(Debug, Default)]
pub struct Session {
    id: i32,
    epoch: i32,
}

impl Session {
    /// Returns the next fetch for this many partitions of a topic, from offset 0.
    ///
    /// # Errors
    /// When it cannot be encoded.
    pub fn fetch(&mut self, topic: &str, partitions: i32) -> Result<Vec<u8>> {
        let named = if self.epoch == 0 { partitions } else { 0 };
        let of = |partition| FetchPartition { partition, partition_max_bytes: 1 << 20, ..Default::default() };
        let partitions = (0..named).map(of).collect::<Vec<_>>().into();
        let topic = FetchTopic { topic: topic.into(), partitions, ..Default::default() };
        let topics = if named == 0 { vec![] } else { vec![topic] };
        let (session_id, session_epoch) = (self.id, self.epoch);
        self.epoch += 1;
        frame(&FetchRequest { session_id, session_epoch, topics: topics.into(), ..fetch_request() }, FETCH)
    }

    /// Reads its answer.
    ///
    /// # Errors
    /// When the fetch was refused, or the server keeps no session for it.
    pub fn fetched(&mut self, connection: &mut Connection) -> Result<()> {
        let response = FetchResponse::from_bytes(connection.receive()?, FETCH)?;
        ensure!(response.error_code == 0, "fetch: error {}", response.error_code);
        ensure!(response.session_id != 0, "the server keeps no session");
        self.id = response.session_id;
        Ok(())
    }
}

/// Reads a fetch response. Returns the bytes of its records and the next offset.
///
/// # Errors
/// When the fetch was refused or gave nothing.
pub fn fetched(connection: &mut Connection) -> Result<(usize, i64)> {
    let response = FetchResponse::from_bytes(connection.receive()?, FETCH)?;
    let topic = response.responses.iter().next().context("an answer for the topic")?;
    let partition = topic.partitions.iter().next().context("an answer for the partition")?;
    ensure!(partition.error_code == 0, "fetch: error {}", partition.error_code);
    let Some(Records::Bytes(bytes)) = partition.records else { return Ok((0, -1)) };
    let mut next = -1;
    let mut at = 0;
    // Whole batches only: base offset at 0, length at 8, last offset delta at 23.
    while let Some(header) = bytes.get(at..at + 27) {
        let length = 12 + u32::from_be_bytes(header[8..12].try_into()?) as usize;
        if at + length > bytes.len() {
            break;
        }
        let base = i64::from_be_bytes(header[..8].try_into()?);
        next = base + i64::from(i32::from_be_bytes(header[23..27].try_into()?)) + 1;
        at += length;
    }
    Ok((at, next))
}

/// Returns the number of unfenced brokers.
///
/// # Errors
/// When the connection breaks.
pub fn broker_count(connection: &mut Connection) -> Result<usize> {
    connection.send(&frame(&MetadataRequest { topics: Some(Vec::new().into()), ..Default::default() }, METADATA)?)?;
    Ok(MetadataResponse::from_bytes(connection.receive()?, METADATA)?.brokers.iter().count())
}

/// Returns a partition's end offset.
///
/// # Errors
/// When the broker refuses.
pub fn end_offset(connection: &mut Connection, topic: &str, partition: i32) -> Result<i64> {
    let (error, offset) = end_offsets(connection, topic, partition..partition + 1)?.swap_remove(0);
    ensure!(error == 0, "list offsets: error {error}");
    Ok(offset)
}

/// Returns the error code and the end offset of each partition.
///
/// # Errors
/// When the connection breaks.
pub fn end_offsets(
    connection: &mut Connection,
    topic: &str,
    partitions: impl ExactSizeIterator<Item = i32>,
) -> Result<Vec<(i16, i64)>> {
    let count = partitions.len();
    let of = |partition_index| ListOffsetsPartition { partition_index, timestamp: -1, ..Default::default() };
    let topic = ListOffsetsTopic { name: topic.into(), partitions: partitions.map(of).collect::<Vec<_>>().into() };
    let request = ListOffsetsRequest { replica_id: -1, topics: vec![topic].into(), ..Default::default() };
    connection.send(&frame(&request, LIST_OFFSETS)?)?;
    let response = ListOffsetsResponse::from_bytes(connection.receive()?, LIST_OFFSETS)?;
    let topic = response.topics.iter().next().context("an answer for the topic")?;
    let found: Vec<_> = topic.partitions.iter().map(|partition| (partition.error_code, partition.offset)).collect();
    ensure!(found.len() == count, "{} answers for {count} partitions", found.len());
    Ok(found)
}
