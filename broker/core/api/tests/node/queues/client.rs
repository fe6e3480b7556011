//! A member of a share group, as the leader of its partitions sees it.

use std::fmt::Write;

use ottla_records::{Decompressor, batches};
use ottla_vocabulary::Uuid;
use ottla_wire::share_acknowledge_request::{AcknowledgePartition, AcknowledgeTopic, AcknowledgementBatch};
use ottla_wire::share_fetch_request::{FetchPartition, FetchTopic};
use ottla_wire::*;

use crate::world::{Came, World, read, reply};

pub(crate) const GROUP: &str = "workers";

pub(crate) struct Worker {
    id: &'static str,
    topic_id: Uuid,
    pub(crate) epoch: i32,
}

impl Worker {
    pub(crate) fn new(id: &'static str, topic_id: Uuid) -> Worker {
        Worker { id, topic_id, epoch: 0 }
    }

    /// Returns a request for at most this many records of partition 0.
    pub(crate) fn fetch_request(&mut self, max_records: i32) -> ShareFetchRequest<'static> {
        self.epoch += 1;
        ShareFetchRequest {
            group_id: Some(GROUP.into()),
            member_id: Some(self.id.into()),
            share_session_epoch: self.epoch - 1,
            max_wait_ms: 100_000,
            max_records,
            batch_size: max_records,
            share_acquire_mode: 1,
            topics: vec![FetchTopic { topic_id: self.topic_id, partitions: vec![FetchPartition::default()].into() }]
                .into(),
            ..Default::default()
        }
    }

    pub(crate) fn send(&mut self, world: &mut World, records: i32) -> Came {
        world.send(&self.fetch_request(records), 2)
    }

    pub(crate) fn fetch(&mut self, world: &mut World, records: i32) -> String {
        delivered(&reply(self.send(world, records)))
    }

    pub(crate) fn acknowledge_request(&mut self, first_offset: i64, types: &[i8]) -> ShareAcknowledgeRequest<'static> {
        self.epoch += 1;
        let last_offset = first_offset + types.len() as i64 - 1;
        let batch = AcknowledgementBatch { first_offset, last_offset, acknowledge_types: types.to_vec().into() };
        let partition = AcknowledgePartition { partition_index: 0, acknowledgement_batches: vec![batch].into() };
        ShareAcknowledgeRequest {
            group_id: Some(GROUP.into()),
            member_id: Some(self.id.into()),
            share_session_epoch: self.epoch - 1,
            is_renew_ack: types.contains(&4),
            topics: vec![AcknowledgeTopic { topic_id: self.topic_id, partitions: vec![partition].into() }].into(),
        }
    }

    pub(crate) fn acknowledge(&mut self, world: &mut World, first_offset: i64, types: &[i8]) -> ErrorCode {
        acknowledged(&world.ask(&self.acknowledge_request(first_offset, types), 2))
    }
}

pub(crate) fn acknowledged(bytes: &[u8]) -> ErrorCode {
    let response = read::<ShareAcknowledgeResponse<'_>>(bytes, 2);
    let partition = response.responses.iter().next().and_then(|topic| topic.partitions.iter().next());
    ErrorCode::from_code(partition.map_or(response.error_code, |partition| partition.error_code))
}

/// Returns the value and the delivery count of each acquired record, such as `a1 b2`, or the name of an error.
pub(crate) fn delivered(bytes: &[u8]) -> String {
    let response = read::<ShareFetchResponse<'_>>(bytes, 2);
    let partition =
        response.responses.iter().next().and_then(|topic| topic.partitions.iter().next()).unwrap_or_default();
    if let Some(code) = [response.error_code, partition.error_code].into_iter().find(|code| *code != 0) {
        return ErrorCode::from_code(code).name().to_owned();
    }
    let (mut found, mut decompressor) = (String::new(), Decompressor::new());
    let Some(Records::Bytes(records)) = partition.records else { return found };
    for batch in batches(records) {
        for record in batch.unwrap().records(&mut decompressor, 1 << 20).unwrap().map(Result::unwrap) {
            let mut acquired = partition.acquired_records.iter();
            if let Some(range) = acquired.find(|one| (one.first_offset..=one.last_offset).contains(&record.offset.0)) {
                write!(found, "{}{} ", String::from_utf8_lossy(record.value.unwrap()), range.delivery_count).unwrap();
            }
        }
    }
    found.trim_end().to_owned()
}
