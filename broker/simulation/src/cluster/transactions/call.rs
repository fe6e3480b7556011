//! The requests of a transactional producer, as values that can be sent again later.

use ottla_metadata::Image;
use ottla_records::{BatchBuilder, BatchOptions};
use ottla_vocabulary::group::coordinator_partition;
use ottla_vocabulary::{PartitionIndex, ProducerEpoch, ProducerId, Sequence, Timestamp};
use ottla_wire::add_partitions_to_txn_request::AddPartitionsToTxnTopic;
use ottla_wire::offset_fetch_request::OffsetFetchRequestTopic;
use ottla_wire::produce_request::{PartitionProduceData, TopicProduceData};
use ottla_wire::txn_offset_commit_request::{TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic};
use ottla_wire::{
    AddOffsetsToTxnRequest, AddOffsetsToTxnResponse, AddPartitionsToTxnRequest, AddPartitionsToTxnResponse,
    EndTxnRequest, EndTxnResponse, ErrorCode, InitProducerIdRequest, InitProducerIdResponse, Message,
    OffsetFetchRequest, OffsetFetchResponse, ProduceRequest, ProduceResponse, Records, TxnOffsetCommitRequest,
    TxnOffsetCommitResponse,
};

use super::{OUTPUT, PARTITIONS, TRANSACTIONS};
use crate::broken;
use crate::cluster::groups::OFFSETS;
use crate::cluster::records::TOPIC;
use crate::cluster::{Client, Cluster};
use crate::model::Kept;

/// The transactional id, and the group whose offset says how far the input is copied.
pub(super) const NAME: &str = "copier";
/// How long a transaction may be open.
const TIMEOUT_MS: i32 = 10_000;
/// How long a client waits for a response.
const PATIENCE_MS: u64 = 1000;

/// A producer id and its epoch.
pub(super) type Producer = (i64, i16);

/// A request without its producer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Call {
    Init,
    FetchOffset,
    AddPartitions,
    AddOffsets,
    /// Writes the copy of an input, marked with the number of its transaction.
    Produce {
        input: i64,
        transaction: i64,
        sequence: i32,
    },
    CommitOffset(i64),
    End {
        commits: bool,
    },
}

/// A successful response.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Response {
    Done,
    Producer(Producer),
    Offset(i64),
}

/// A response, or an error code. A request without a response has timed out.
pub(super) type Answer = Result<Response, ErrorCode>;

const UNANSWERED: Kept<Answer> = Ok(Err(ErrorCode::RequestTimedOut));

/// Returns the leader of a partition according to the node `asked`. Without a partition, returns the coordinator of
/// [`NAME`].
pub(super) fn leader(cluster: &Cluster, asked: usize, topic: &str, partition: Option<i32>) -> Option<usize> {
    let image = cluster.image(asked)?;
    let topic = image.topics.by_text(topic)?;
    let index = partition.map_or_else(|| coordinator_partition(NAME, topic.partitions.len() as i32), PartitionIndex);
    usize::try_from(topic.partition(index)?.leader?.0 - 1).ok()
}

/// Sends a request, as a client with a zone if there is one.
pub(super) fn ask<'a>(
    cluster: &mut Cluster,
    routed: Option<&Client>,
    to: usize,
    request: &impl Message<'a>,
    version: i16,
) -> Kept<Option<Vec<u8>>> {
    match routed {
        Some(client) => cluster.ask_as(client, to, request, version, PATIENCE_MS),
        None => cluster.ask(to, request, version, PATIENCE_MS),
    }
}

/// Sends calls on behalf of a producer.
pub(super) struct Caller<'c> {
    pub(super) cluster: &'c mut Cluster,
    /// Set if it names a zone.
    pub(super) routed: Option<Client>,
    /// The node whose metadata is used to route requests.
    pub(super) asked: usize,
    pub(super) producer: Producer,
    /// Whether the protocol is that of KIP-890.
    pub(super) bumps_epoch: bool,
}

/// Sends a request and converts the response to an [`Answer`].
macro_rules! exchange {
    ($caller:ident, $to:expr, $request:expr, $version:expr, |$response:ident: $type:ty| $read:expr) => {{
        let answer = ask($caller.cluster, $caller.routed.as_ref(), $to, &$request, $version)?;
        let Some(bytes) = answer else { return UNANSWERED };
        let $response: $type = $caller.cluster.read(&bytes, $version)?;
        let read = $read;
        let Some((code, response)) = read else { broken!("a response names no partition: {:?}", $response) };
        Ok(if code == 0 { Ok(response) } else { Err(ErrorCode::from_code(code)) })
    }};
}

impl Caller<'_> {
    pub(super) fn call(&mut self, call: Call) -> Kept<Answer> {
        let (topic, partition) = match call {
            Call::Init | Call::AddPartitions | Call::AddOffsets | Call::End { .. } => (TRANSACTIONS, None),
            Call::FetchOffset | Call::CommitOffset(_) => (OFFSETS, None),
            Call::Produce { input, .. } => (OUTPUT, Some((input % PARTITIONS) as i32)),
        };
        let to = match self.routed.as_ref().zip(partition) {
            Some((client, index)) => {
                self.cluster.routes(client, self.asked, topic)?.get(&index).map(|route| route.place)
            }
            None => leader(self.cluster, self.asked, topic, partition),
        };
        let Some(to) = to else { return UNANSWERED };
        match call {
            Call::Init => self.init(to),
            Call::FetchOffset => self.fetch_offset(to),
            Call::AddPartitions => self.add_partitions(to),
            Call::AddOffsets => self.add_offsets(to),
            Call::Produce { input, transaction, sequence } => self.produce(to, input, transaction, sequence),
            Call::CommitOffset(offset) => self.commit_offset(to, offset),
            Call::End { commits } => self.end(to, commits),
        }
    }

    fn init(&mut self, to: usize) -> Kept<Answer> {
        let transactional_id = Some(NAME.into());
        let request =
            InitProducerIdRequest { transactional_id, transaction_timeout_ms: TIMEOUT_MS, ..Default::default() };
        exchange!(self, to, request, 5, |response: InitProducerIdResponse| {
            Some((response.error_code, Response::Producer((response.producer_id, response.producer_epoch))))
        })
    }

    fn fetch_offset(&mut self, to: usize) -> Kept<Answer> {
        let topics =
            Some(vec![OffsetFetchRequestTopic { name: TOPIC.into(), partition_indexes: vec![0].into() }].into());
        let request = OffsetFetchRequest { group_id: NAME.into(), topics, require_stable: true, ..Default::default() };
        exchange!(self, to, request, 7, |response: OffsetFetchResponse<'_>| {
            let reported = response.topics.iter().next().and_then(|topic| topic.partitions.iter().next());
            reported
                .map(|reported| (reported.error_code, Response::Offset(reported.committed_offset.max(0))))
                .or(Some((response.error_code, Response::Done)))
        })
    }

    fn add_partitions(&mut self, to: usize) -> Kept<Answer> {
        let topic = AddPartitionsToTxnTopic { name: OUTPUT.into(), partitions: (0..PARTITIONS as i32).collect() };
        let request = AddPartitionsToTxnRequest {
            v3_and_below_transactional_id: NAME.into(),
            v3_and_below_producer_id: self.producer.0,
            v3_and_below_producer_epoch: self.producer.1,
            v3_and_below_topics: vec![topic].into(),
            ..Default::default()
        };
        exchange!(self, to, request, 3, |response: AddPartitionsToTxnResponse<'_>| {
            let topic = response.results_by_topic_v3_and_below.iter().next();
            let reported = topic.and_then(|topic| topic.results_by_partition.iter().next());
            reported.map(|reported| (reported.partition_error_code, Response::Done))
        })
    }

    fn add_offsets(&mut self, to: usize) -> Kept<Answer> {
        let (producer_id, producer_epoch) = self.producer;
        let request = AddOffsetsToTxnRequest {
            transactional_id: NAME.into(),
            producer_id,
            producer_epoch,
            group_id: NAME.into(),
        };
        exchange!(self, to, request, 3, |response: AddOffsetsToTxnResponse| Some((response.error_code, Response::Done)))
    }

    fn produce(&mut self, to: usize, input: i64, transaction: i64, sequence: i32) -> Kept<Answer> {
        let mut builder = BatchBuilder::new(BatchOptions {
            producer_id: ProducerId(self.producer.0),
            producer_epoch: ProducerEpoch(self.producer.1),
            base_sequence: Sequence(sequence),
            is_transactional: true,
            ..BatchOptions::default()
        });
        builder.push(Timestamp(1_700_000_000_000), Some(&transaction.to_be_bytes()), Some(&input.to_be_bytes()), &[]);
        let batch = builder.finish().expect("a batch of some bytes");
        let index = (input % PARTITIONS) as i32;
        let data = PartitionProduceData { index, records: Some(Records::Bytes(&batch)) };
        let topic = TopicProduceData { name: OUTPUT.into(), partition_data: vec![data].into(), ..Default::default() };
        let request = ProduceRequest {
            transactional_id: Some(NAME.into()),
            acks: -1,
            timeout_ms: 2000,
            topic_data: vec![topic].into(),
        };
        let version = if self.bumps_epoch { 12 } else { 11 };
        let is_behind = self.has_missed_election(to, PartitionIndex(index));
        let answer = exchange!(self, to, request, version, |response: ProduceResponse<'_>| {
            let reported = response.responses.iter().next().and_then(|topic| topic.partition_responses.iter().next());
            reported.map(|reported| (reported.error_code, Response::Done))
        });
        match answer {
            // A deposed leader lacks what its successor has acknowledged. Unlike a copier, a real client does not return to
            // it, because it ignores metadata of an older leader epoch (KIP-320).
            Ok(Err(ErrorCode::OutOfOrderSequenceNumber)) if is_behind => UNANSWERED,
            answer => answer,
        }
    }

    /// Returns whether a broker believes in a deposed leader of a partition of the copies.
    fn has_missed_election(&self, place: usize, index: PartitionIndex) -> bool {
        let leader_in = |image: &Image| image.topics.by_text(OUTPUT)?.partition(index)?.leader;
        let images = self.cluster.image(place).zip(self.cluster.newest_image());
        images.is_some_and(|(own, newest)| leader_in(&own) != leader_in(newest))
    }

    fn commit_offset(&mut self, to: usize, committed_offset: i64) -> Kept<Answer> {
        let partitions = vec![TxnOffsetCommitRequestPartition { committed_offset, ..Default::default() }].into();
        let request = TxnOffsetCommitRequest {
            transactional_id: NAME.into(),
            group_id: NAME.into(),
            producer_id: self.producer.0,
            producer_epoch: self.producer.1,
            topics: vec![TxnOffsetCommitRequestTopic { name: TOPIC.into(), partitions, ..Default::default() }].into(),
            ..Default::default()
        };
        let version = if self.bumps_epoch { 5 } else { 4 };
        exchange!(self, to, request, version, |response: TxnOffsetCommitResponse<'_>| {
            let reported = response.topics.iter().next().and_then(|topic| topic.partitions.iter().next());
            reported.map(|reported| (reported.error_code, Response::Done))
        })
    }

    fn end(&mut self, to: usize, committed: bool) -> Kept<Answer> {
        let (producer_id, producer_epoch) = self.producer;
        let request = EndTxnRequest { transactional_id: NAME.into(), producer_id, producer_epoch, committed };
        let version = if self.bumps_epoch { 5 } else { 4 };
        exchange!(self, to, request, version, |response: EndTxnResponse| {
            let next = Response::Producer((response.producer_id, response.producer_epoch));
            Some((response.error_code, if self.bumps_epoch { next } else { Response::Done }))
        })
    }
}
