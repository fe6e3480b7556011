//! Encodes batches, and sends them to one leader in a Produce request.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use ottla_records::{BatchBuilder, BatchOptions, Header};
use ottla_vocabulary::{NodeId, Offset, Timestamp};
use ottla_wire::produce_request::{PartitionProduceData, ProduceRequest, TopicProduceData};
use ottla_wire::{ErrorCode, ProduceResponse, Records};

use super::Acks;
use super::partitioner::record_bytes;
use crate::admin::check;
use crate::admin::members::PartitionName;
use crate::connection::Connection;
use crate::error::ClientError;
use crate::record::NewRecord;
use crate::transaction::TransactionProtocol;

/// The size at which no more partitions are added to a request. It bounds the memory per leader, and is far below the
/// brokers' default limit of 100 MiB.
const REQUEST_BYTES_MAX: usize = 8 * 1024 * 1024;
/// The last version that names topics; later ones have ids. Every broker serves it.
const VERSION_WITH_NAMES: i16 = 12;
/// The last version in which the broker does not implicitly add the partition to the transaction (KIP-890).
const VERSION_OF_TRANSACTIONS_V1: i16 = 11;

/// An encoded batch.
pub(super) struct Batch {
    pub(super) count: usize,
    /// The size of its records before compression.
    pub(super) record_bytes: usize,
    bytes: Vec<u8>,
}

/// The batch of each partition in a request.
pub(super) type Batches = BTreeMap<PartitionName, Arc<Batch>>;

/// The settings of a request.
pub(super) struct Terms {
    pub(super) acks: Acks,
    pub(super) transaction: Option<(String, TransactionProtocol)>,
    /// The longest wait for the end of a throttle time.
    pub(super) delivery_max: Duration,
}

/// A completed request, with the connection that was lent to it.
pub(super) struct Sent {
    pub(super) leader: NodeId,
    pub(super) connection: Connection,
    pub(super) batches: Batches,
    pub(super) answer: Result<Answers, ClientError>,
    pub(super) culprits: BTreeMap<PartitionName, Culprits>,
}

/// The records for which a broker has rejected a batch, by their indexes in it.
pub(super) type Culprits = BTreeMap<usize, ClientError>;

/// The offset of each partition's batch, if the broker knows it.
type Answers = BTreeMap<PartitionName, Result<Option<Offset>, ClientError>>;

impl Batch {
    /// Encodes as many records as fit into `bytes_max`, and at least one.
    pub(super) fn build<'a>(
        options: BatchOptions,
        records: impl Iterator<Item = &'a NewRecord>,
        bytes_max: usize,
    ) -> Result<Arc<Batch>, ClientError> {
        let (mut builder, now) = (BatchBuilder::new(options), now());
        for record in records {
            if !builder.is_empty() && bytes_max < builder.bytes() + record_bytes(record) {
                break;
            }
            let headers = record.headers.iter();
            let headers: Vec<_> =
                headers.map(|header| Header { key: &header.name, value: header.value.as_deref() }).collect();
            builder.push(record.timestamp.unwrap_or(now), record.key.as_deref(), record.value.as_deref(), &headers);
        }
        let (count, record_bytes) = (builder.count() as usize, builder.bytes());
        Ok(Arc::new(Batch { count, record_bytes, bytes: builder.finish()? }))
    }
}

/// Returns whether another partition may be added to a request.
pub(super) fn has_room(batches: &Batches) -> bool {
    batches.values().map(|batch| batch.bytes.len()).sum::<usize>() < REQUEST_BYTES_MAX
}

/// Sends one request.
pub(super) async fn produce(leader: NodeId, mut connection: Connection, batches: Batches, terms: Terms) -> Sent {
    connection.wait_until_unmuted(terms.delivery_max).await;
    let mut culprits = BTreeMap::new();
    let answer = call(&mut connection, &batches, terms, &mut culprits).await;
    Sent { leader, connection, batches, answer, culprits }
}

async fn call(
    connection: &mut Connection,
    batches: &Batches,
    terms: Terms,
    culprits: &mut BTreeMap<PartitionName, Culprits>,
) -> Result<Answers, ClientError> {
    let mut topics: BTreeMap<&str, Vec<PartitionProduceData<'_>>> = BTreeMap::new();
    for ((topic, index), batch) in batches {
        let data = PartitionProduceData { index: *index, records: Some(Records::Bytes(&batch.bytes)) };
        topics.entry(topic).or_default().push(data);
    }
    let topics = topics.into_iter().map(|(name, partitions)| TopicProduceData {
        name: name.into(),
        partition_data: partitions.into(),
        ..TopicProduceData::default()
    });
    let version_max = match terms.transaction {
        Some((_, TransactionProtocol::V1)) => VERSION_OF_TRANSACTIONS_V1,
        Some((_, TransactionProtocol::V2)) | None => VERSION_WITH_NAMES,
    };
    let request = ProduceRequest {
        transactional_id: terms.transaction.map(|(id, _)| id.into()),
        acks: terms.acks as i16,
        timeout_ms: connection.server_timeout(),
        topic_data: topics.collect(),
    };
    let (throttle_time_ms, answers) = {
        let answer = connection.call_up_to_version(version_max, &request).await?;
        let response: ProduceResponse<'_> = answer.read()?;
        (response.throttle_time_ms, answers(&response, culprits))
    };
    connection.on_throttle(throttle_time_ms);
    Ok(answers)
}

fn answers(response: &ProduceResponse<'_>, culprits: &mut BTreeMap<PartitionName, Culprits>) -> Answers {
    let mut answers = BTreeMap::new();
    for topic in &response.responses {
        for partition in &topic.partition_responses {
            let outcome = match ErrorCode::from(partition.error_code) {
                // A duplicate that is too old for the broker to remember its offset.
                ErrorCode::DuplicateSequenceNumber => Ok(None),
                _ => check("Produce", partition.error_code, partition.error_message.as_deref())
                    .map(|()| Some(Offset(partition.base_offset))),
            };
            let name = (topic.name.to_string(), partition.index);
            for record in &partition.record_errors {
                let message = record.batch_index_error_message.as_deref();
                if let (Ok(index), Err(error)) =
                    (usize::try_from(record.batch_index), check("Produce", partition.error_code, message))
                {
                    culprits.entry(name.clone()).or_default().insert(index, error);
                }
            }
            answers.insert(name, outcome);
        }
    }
    answers
}

/// Returns the timestamp for records that have none.
fn now() -> Timestamp {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    Timestamp(i64::try_from(since.as_millis()).unwrap_or(i64::MAX))
}
