//! What clients have observed of one partition, and the rules that it must obey. Each batch has one record.

use std::collections::BTreeMap;

use ottla_records::{BatchView, Decompressor};
use ottla_vocabulary::PartitionIndex;

use super::TOPIC;
use crate::broken;
use crate::cluster::Cluster;
use crate::model::Kept;

/// The value of a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Value {
    pub(super) producer: i32,
    /// The connection of a producer without idempotence, which has an order only within that. Otherwise 0.
    pub(super) port: i32,
    pub(super) sequence: i32,
}

#[derive(Default)]
pub(super) struct History {
    partition: i32,
    /// The batches that were consumed.
    pub(super) bytes: Vec<u8>,
    /// The offset after them.
    pub(super) end: i64,
    /// The records that were consumed, or acknowledged with acks=all.
    committed: BTreeMap<i64, Value>,
    /// The last consumed sequence of each producer and port.
    sequences: BTreeMap<(i32, i32), i32>,
}

impl Value {
    pub(super) fn to_bytes(self) -> Vec<u8> {
        [self.producer, self.port, self.sequence].map(i32::to_be_bytes).concat()
    }

    fn of(batch: &BatchView<'_>) -> Option<Value> {
        batch.check_crc().ok()?;
        let mut decompressor = Decompressor::new();
        let record = batch.records(&mut decompressor, 1 << 20).ok()?.next()?.ok()?;
        let fields: [[u8; 4]; 3] = record.value?.as_chunks().0.try_into().ok()?;
        let [producer, port, sequence] = fields.map(i32::from_be_bytes);
        Some(Value { producer, port, sequence })
    }
}

impl History {
    pub(super) fn new(partition: i32) -> History {
        History { partition, ..History::default() }
    }

    /// Checks an acknowledgement with acks=all.
    pub(super) fn on_acknowledged(&mut self, cluster: &Cluster, offset: i64, value: Value) -> Kept {
        let (folder, index) = (format!("{TOPIC}-{}", self.partition), PartitionIndex(self.partition));
        let id = cluster.newest_image().and_then(|image| image.topics.by_text(TOPIC)).map(|topic| topic.id);
        let metrics = |place| cluster.node(place)?.replicas.partition_metrics(id?, index);
        let is_known = (0..cluster.len()).filter_map(metrics).any(|metrics| offset < metrics.high_watermark.0);
        // The only broker that knew of the commit may have died since.
        let has_copy = |place: &usize| cluster.stored(*place, &folder).iter().any(|record| record.offset == offset);
        if !is_known && (0..cluster.len()).filter(has_copy).count() < 2 {
            broken!("{value:?} is acknowledged at {folder}@{offset} before it is committed");
        }
        self.on_committed(offset, value)
    }

    /// Checks the next batch that a consumer gets.
    pub(super) fn on_consumed(&mut self, batch: &BatchView<'_>) -> Kept {
        let (partition, offset) = (self.partition, self.end);
        let Some(value) = Value::of(batch).filter(|_| batch.header().base_offset.0 == offset) else {
            broken!("a consumer at {TOPIC}-{partition}@{offset} gets a corrupt or misplaced {:?}", batch.header());
        };
        let last = self.sequences.insert((value.producer, value.port), value.sequence).unwrap_or(-1);
        if value.sequence <= last || (batch.header().has_producer_id() && value.sequence != last + 1) {
            broken!("{value:?} follows sequence {last} at {TOPIC}-{partition}@{offset}");
        }
        self.bytes.extend_from_slice(batch.bytes());
        self.end += 1;
        self.on_committed(offset, value)
    }

    /// Describes an acknowledged record that was not consumed.
    pub(super) fn unread(&self) -> Option<String> {
        let (offset, value) = self.committed.range(self.end..).next()?;
        Some(format!("no consumer gets {value:?}, which was acknowledged at {TOPIC}-{}@{offset}", self.partition))
    }

    fn on_committed(&mut self, offset: i64, value: Value) -> Kept {
        if let Some(other) = self.committed.insert(offset, value).filter(|other| *other != value) {
            broken!("both {other:?} and {value:?} are committed at {TOPIC}-{}@{offset}", self.partition);
        }
        Ok(())
    }
}
