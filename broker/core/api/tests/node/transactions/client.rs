//! A transactional producer of either protocol, and a consumer of committed records, for the topic `flights`.

use std::collections::BTreeSet;

use ottla_records::{BatchBuilder, BatchOptions, Decompressor, batches};
use ottla_vocabulary::{ProducerEpoch, ProducerId, Sequence};
use ottla_wire::add_partitions_to_txn_request::AddPartitionsToTxnTopic;
use ottla_wire::fetch_request::{FetchPartition, FetchTopic};
use ottla_wire::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use ottla_wire::offset_fetch_request::OffsetFetchRequestTopic;
use ottla_wire::produce_request::{PartitionProduceData, TopicProduceData};
use ottla_wire::txn_offset_commit_request::{TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic};
use ottla_wire::write_txn_markers_request::{WritableTxnMarker, WritableTxnMarkerTopic};
use ottla_wire::*;

use crate::world::{Came, World, read, reply};

pub(crate) const TOPIC: &str = "flights";
pub(crate) const GROUP: &str = "readers";

/// Triggers the creation of both coordinators' topics.
pub(crate) fn create_coordinators(world: &mut World) {
    for key_type in [0, 1] {
        world.ask(&FindCoordinatorRequest { key: "any".into(), key_type, ..Default::default() }, 3);
    }
    world.pass(100);
}

#[derive(Clone, Debug)]
pub(crate) struct Producer {
    pub(crate) name: String,
    pub(crate) id: i64,
    pub(crate) epoch: i16,
    pub(crate) sequence: i32,
    /// Whether it speaks the protocol of KIP-890.
    pub(crate) bumps_epoch: bool,
}

impl Producer {
    pub(crate) fn init(world: &mut World, name: &str, bumps_epoch: bool, timeout_ms: i32) -> Producer {
        let transactional_id = Some(name.to_owned().into());
        let request =
            InitProducerIdRequest { transactional_id, transaction_timeout_ms: timeout_ms, ..Default::default() };
        let response: InitProducerIdResponse = read(&world.ask(&request, 5), 5);
        assert_eq!(ErrorCode::from_code(response.error_code), ErrorCode::None);
        let (id, epoch) = (response.producer_id, response.producer_epoch);
        Producer { name: name.to_owned(), id, epoch, sequence: 0, bumps_epoch }
    }

    pub(crate) fn add_request(&self, topics: &[&'static str]) -> AddPartitionsToTxnRequest<'static> {
        let topic = |name: &&'static str| AddPartitionsToTxnTopic { name: (*name).into(), partitions: vec![0].into() };
        AddPartitionsToTxnRequest {
            v3_and_below_transactional_id: self.name.clone().into(),
            v3_and_below_producer_id: self.id,
            v3_and_below_producer_epoch: self.epoch,
            v3_and_below_topics: topics.iter().map(topic).collect(),
            ..Default::default()
        }
    }

    pub(crate) fn add_offsets_request(&self) -> AddOffsetsToTxnRequest<'static> {
        let (transactional_id, group_id) = (self.name.clone().into(), GROUP.into());
        AddOffsetsToTxnRequest { transactional_id, producer_id: self.id, producer_epoch: self.epoch, group_id }
    }

    /// Adds the topic's and the group's partition, as a producer of the original protocol must.
    pub(crate) fn begin(&self, world: &mut World) {
        if !self.bumps_epoch {
            world.ask(&self.add_request(&[TOPIC]), 3);
            assert_eq!(read::<AddOffsetsToTxnResponse>(&world.ask(&self.add_offsets_request(), 3), 3).error_code, 0);
        }
    }

    pub(crate) fn produce_version(&self) -> i16 {
        if self.bumps_epoch { 12 } else { 10 }
    }

    pub(crate) fn send(&self, world: &mut World, value: &str) -> Came {
        let batch = self.batch(world, value);
        world.send(&self.produce_request(&batch), self.produce_version())
    }

    pub(crate) fn batch(&self, world: &World, value: &str) -> Vec<u8> {
        let mut builder = BatchBuilder::new(BatchOptions {
            producer_id: ProducerId(self.id),
            producer_epoch: ProducerEpoch(self.epoch),
            base_sequence: Sequence(self.sequence),
            is_transactional: true,
            ..BatchOptions::default()
        });
        builder.push(world.now.wall, None, Some(value.as_bytes()), &[]);
        builder.finish().unwrap()
    }

    pub(crate) fn produce_request<'a>(&'a self, batch: &'a [u8]) -> ProduceRequest<'a> {
        let partition_data = vec![PartitionProduceData { index: 0, records: Some(Records::Bytes(batch)) }].into();
        let topic_data = vec![TopicProduceData { name: TOPIC.into(), partition_data, ..Default::default() }].into();
        let transactional_id = Some(self.name.as_str().into());
        ProduceRequest { transactional_id, acks: -1, timeout_ms: 1000, topic_data }
    }

    pub(crate) fn produced(&mut self, bytes: &[u8]) -> ErrorCode {
        let topic = read::<ProduceResponse<'_>>(bytes, self.produce_version()).responses.iter().next().unwrap();
        let code = ErrorCode::from_code(topic.partition_responses.iter().next().unwrap().error_code);
        self.sequence += i32::from(code == ErrorCode::None);
        code
    }

    pub(crate) fn produce(&mut self, world: &mut World, value: &str) -> ErrorCode {
        self.produced(&reply(self.send(world, value)))
    }

    pub(crate) fn offsets_request(&self, topics: &[&'static str], offset: i64) -> TxnOffsetCommitRequest<'static> {
        let topic = |name: &&'static str| TxnOffsetCommitRequestTopic {
            name: (*name).into(),
            partitions: vec![TxnOffsetCommitRequestPartition { committed_offset: offset, ..Default::default() }].into(),
            ..Default::default()
        };
        TxnOffsetCommitRequest {
            transactional_id: self.name.clone().into(),
            group_id: GROUP.into(),
            producer_id: self.id,
            producer_epoch: self.epoch,
            topics: topics.iter().map(topic).collect(),
            ..Default::default()
        }
    }

    pub(crate) fn commit_offset(&self, world: &mut World, offset: i64) -> ErrorCode {
        let version = if self.bumps_epoch { 5 } else { 3 };
        let bytes = world.ask(&self.offsets_request(&[TOPIC], offset), version);
        let topic = read::<TxnOffsetCommitResponse<'_>>(&bytes, version).topics.iter().next().unwrap();
        ErrorCode::from_code(topic.partitions.iter().next().unwrap().error_code)
    }

    pub(crate) fn end_request(&self, committed: bool) -> EndTxnRequest<'static> {
        let transactional_id = self.name.clone().into();
        EndTxnRequest { transactional_id, producer_id: self.id, producer_epoch: self.epoch, committed }
    }

    pub(crate) fn end(&mut self, world: &mut World, commits: bool) -> ErrorCode {
        let version = if self.bumps_epoch { 5 } else { 3 };
        let response: EndTxnResponse = read(&world.ask(&self.end_request(commits), version), version);
        if self.bumps_epoch && response.error_code == 0 {
            (self.id, self.epoch, self.sequence) = (response.producer_id, response.producer_epoch, 0);
        }
        ErrorCode::from_code(response.error_code)
    }

    /// Returns a request to abort this producer's transaction in partition 0 of topics.
    pub(crate) fn abort_request(
        &self,
        topics: &[&'static str],
        coordinator_epoch: i32,
    ) -> WriteTxnMarkersRequest<'static> {
        let topic =
            |name: &&'static str| WritableTxnMarkerTopic { name: (*name).into(), partition_indexes: vec![0].into() };
        let marker = WritableTxnMarker {
            producer_id: self.id,
            producer_epoch: self.epoch,
            topics: topics.iter().map(topic).collect(),
            coordinator_epoch,
            transaction_version: if self.bumps_epoch { 2 } else { 0 },
            ..Default::default()
        };
        WriteTxnMarkersRequest { markers: vec![marker].into() }
    }
}

/// Fetches committed records, and returns their values and the number of aborted transactions that the response lists.
pub(crate) fn fetch_committed(world: &mut World, fetch_offset: i64, partition_max_bytes: i32) -> (String, usize) {
    let partitions = vec![FetchPartition { fetch_offset, partition_max_bytes, ..Default::default() }].into();
    let topics = vec![FetchTopic { topic: TOPIC.into(), partitions, ..Default::default() }].into();
    let bytes = world.ask(&FetchRequest { isolation_level: 1, session_epoch: -1, topics, ..Default::default() }, 12);
    let topic = read::<FetchResponse<'_>>(&bytes, 12).responses.iter().next().unwrap();
    let partition = topic.partitions.iter().next().unwrap();
    let aborted: Vec<_> = partition.aborted_transactions.iter().flatten().collect();
    let (mut values, mut skipped, mut decompressor) = (Vec::new(), BTreeSet::new(), Decompressor::new());
    let Some(Records::Bytes(records)) = partition.records else { panic!("no records") };
    for batch in batches(records).map(Result::unwrap) {
        let header = batch.header();
        skipped
            .extend(aborted.iter().filter(|one| one.first_offset == header.base_offset.0).map(|one| one.producer_id));
        if header.attributes.is_control() {
            skipped.remove(&header.producer_id.0);
        } else if !skipped.contains(&header.producer_id.0) {
            let records = batch.records(&mut decompressor, 1 << 20).unwrap();
            values.extend(records.map(|record| String::from_utf8(record.unwrap().value.unwrap().to_vec()).unwrap()));
        }
    }
    (values.join(" "), aborted.len())
}

pub(crate) fn committed(world: &mut World) -> String {
    fetch_committed(world, 0, 1 << 20).0
}

/// Returns the last stable offset and the high watermark.
pub(crate) fn ends(world: &mut World) -> [i64; 2] {
    [1, 0].map(|isolation_level| {
        let partitions = vec![ListOffsetsPartition { timestamp: -1, ..Default::default() }].into();
        let topics = vec![ListOffsetsTopic { name: TOPIC.into(), partitions }].into();
        let bytes = world.ask(&ListOffsetsRequest { replica_id: -1, isolation_level, topics, ..Default::default() }, 7);
        let topic = read::<ListOffsetsResponse<'_>>(&bytes, 7).topics.iter().next().unwrap();
        topic.partitions.iter().next().unwrap().offset
    })
}

/// Returns the group's offset, which must be stable.
pub(crate) fn stable_offset(world: &mut World) -> Result<i64, ErrorCode> {
    let topics = Some(vec![OffsetFetchRequestTopic { name: TOPIC.into(), partition_indexes: vec![0].into() }].into());
    let request = OffsetFetchRequest { group_id: GROUP.into(), topics, require_stable: true, ..Default::default() };
    let bytes = world.ask(&request, 7);
    let topic = read::<OffsetFetchResponse<'_>>(&bytes, 7).topics.iter().next().unwrap();
    let partition = topic.partitions.iter().next().unwrap();
    if partition.error_code == 0 {
        Ok(partition.committed_offset)
    } else {
        Err(ErrorCode::from_code(partition.error_code))
    }
}
