//! Single requests of a client in zone `b`, whose broker stands in for partition 0 and leads partition 1.

use ottla_records::{BatchBuilder, BatchOptions, batches};
use ottla_simulation::cluster::{Client, Connection};
use ottla_vocabulary::{ProducerEpoch, ProducerId, Sequence, Timestamp};
use ottla_wire::fetch_request::{FetchPartition, FetchTopic};
use ottla_wire::fetch_response::PartitionData;
use ottla_wire::produce_request::{PartitionProduceData, TopicProduceData};
use ottla_wire::produce_response::PartitionProduceResponse;
use ottla_wire::{ErrorCode, FetchRequest, FetchResponse, Message, ProduceRequest, ProduceResponse, Records};

use super::zones::{BROKERS, Zones};
use crate::configs::{TOPIC, set};

/// The places of the leader of partition 0, and of its stand-in for [`near`].
pub(super) const LEADER: usize = 1;
pub(super) const STAND_IN: usize = 2;

pub(super) const OK: ErrorCode = ErrorCode::None;

pub(super) fn near() -> Client {
    Client::in_zone("b")
}

/// Builds a batch of one record without a key.
pub(super) fn batch(value: &str) -> Vec<u8> {
    batch_with(BatchOptions::default(), value)
}

pub(super) fn batch_with(options: BatchOptions, value: &str) -> Vec<u8> {
    let mut builder = BatchBuilder::new(options);
    builder.push(Timestamp(1_700_000_000_000), None, Some(value.as_bytes()), &[]);
    builder.finish().unwrap()
}

pub(super) fn idempotent(id: i64, sequence: i32) -> BatchOptions {
    let (producer_id, producer_epoch) = (ProducerId(id), ProducerEpoch(0));
    BatchOptions { producer_id, producer_epoch, base_sequence: Sequence(sequence), ..BatchOptions::default() }
}

pub(super) fn produce<'a>(acks: i16, batches: &[(&'a str, i32, &'a [u8])]) -> ProduceRequest<'a> {
    let topics = batches.iter().map(|&(name, index, batch)| TopicProduceData {
        name: name.into(),
        partition_data: vec![PartitionProduceData { index, records: Some(Records::Bytes(batch)) }].into(),
        ..Default::default()
    });
    ProduceRequest { acks, timeout_ms: 30_000, topic_data: topics.collect(), ..Default::default() }
}

pub(super) fn results<'a>(response: &ProduceResponse<'a>) -> Vec<PartitionProduceResponse<'a>> {
    response.responses.iter().flat_map(|topic| Vec::from_iter(&topic.partition_responses)).collect()
}

/// Returns the error and the offset of each batch.
pub(super) fn offsets(response: &ProduceResponse<'_>) -> Vec<(ErrorCode, i64)> {
    results(response).iter().map(|one| (ErrorCode::from_code(one.error_code), one.base_offset)).collect()
}

/// Asks for partition 0 from an offset on.
pub(super) fn from(fetch_offset: i64) -> FetchPartition {
    FetchPartition { fetch_offset, partition_max_bytes: 1 << 20, ..FetchPartition::default() }
}

/// Returns the error and the offsets of the batches.
pub(super) fn fetched(data: &PartitionData<'_>) -> (ErrorCode, Vec<i64>) {
    let records = if let Some(Records::Bytes(records)) = data.records { records } else { &[] };
    (ErrorCode::from_code(data.error_code), batches(records).map(|one| one.unwrap().header().base_offset.0).collect())
}

impl Zones {
    /// Returns the response to a request. Its bytes are leaked, because it borrows them.
    #[track_caller]
    pub(super) fn call<'a, R: Message<'static>>(
        &mut self,
        client: &Client,
        place: usize,
        request: &impl Message<'a>,
        version: i16,
    ) -> R {
        let bytes = self.cluster.ask_as(client, place, request, version, 20_000).unwrap().unwrap();
        self.cluster.read(bytes.leak(), version).unwrap()
    }

    /// Produces a batch to partition 0 through the stand-in.
    pub(super) fn relay(&mut self, batch: &[u8]) -> ProduceResponse<'static> {
        self.call(&near(), STAND_IN, &produce(-1, &[("diskless", 0, batch)]), 12)
    }

    /// Waits for all produces of a connection, and returns their [`offsets`].
    pub(super) fn drain(&mut self, connection: &mut Connection<()>) -> Vec<(ErrorCode, i64)> {
        let mut all = Vec::new();
        for _ in 0..4000 {
            while let Some(((), response)) = connection.receive(&self.cluster).unwrap() {
                all.extend(response.iter().flat_map(|bytes| offsets(&self.cluster.read(bytes, 12).unwrap())));
            }
            if connection.oldest().is_none() {
                return all;
            }
            self.cluster.pass(5).unwrap();
        }
        panic!("no further response after {all:?}");
    }

    pub(super) fn fetch(
        &mut self,
        client: &Client,
        place: usize,
        asked: FetchPartition,
        version: i16,
    ) -> PartitionData<'static> {
        let topic_id = self.cluster.image(0).unwrap().topics.by_text("diskless").unwrap().id.0;
        let topics = vec![FetchTopic { topic: "diskless".into(), topic_id, partitions: vec![asked].into() }].into();
        let request = FetchRequest { isolation_level: 1, topics, ..FetchRequest::default() };
        let response: FetchResponse<'_> = self.call(client, place, &request, version);
        response.responses.iter().next().unwrap().partitions.iter().next().unwrap()
    }

    /// Changes a setting of the topic `diskless`, and waits until all brokers know that.
    pub(super) fn set(&mut self, key: &str, value: &str) {
        assert_eq!(set(&mut self.cluster, 1, &[(TOPIC, "diskless", key, value)]), [OK]);
        self.cluster.pass(600).unwrap();
    }

    /// Returns the values in a partition of the topic `diskless`, after checking that all replicas serve the same bytes.
    #[track_caller]
    pub(super) fn values(&mut self, partition: i32) -> String {
        self.cluster.pass(1000).unwrap();
        let logs =
            BROKERS.map(|place| self.fetch(&Client::named("far"), place, FetchPartition { partition, ..from(0) }, 12));
        assert!(logs[0].error_code == 0 && logs[0] == logs[1] && logs[1] == logs[2], "{logs:?}");
        let stored = self.cluster.stored(LEADER, &format!("diskless-{partition}"));
        stored.iter().map(|record| String::from_utf8_lossy(&record.value)).collect()
    }
}
