//! Reads and writes the records of a checkpoints topic: each a checkpoint with its `Receipt`.

use std::collections::BTreeMap;
use std::time::Duration;

use ottla_client::{ClientError, Header, NewRecord, Record};
use ottla_mirroring::PartitionName;
use ottla_mirroring::failback::Receipt;
use ottla_mirroring::formats::Checkpoint;
use ottla_vocabulary::{Offset, Timestamp};
use tokio::time::Instant;

use super::{Translator, identity};
use crate::internal::new_record;
use crate::report::{Failure, Unit, now};

/// The latest checkpoint of each group and target partition.
pub(super) type Checkpoints = BTreeMap<(String, PartitionName), Stored>;

/// One record of the topic.
#[derive(Clone)]
pub(super) struct Stored {
    pub(super) checkpoint: Checkpoint,
    pub(super) receipt: Receipt,
    /// The offset of the record; [`Offset::NONE`] until it has been read.
    pub(super) offset: Offset,
    pub(super) timestamp: Timestamp,
}

pub(super) fn replay(all: &mut Checkpoints, record: &Record) {
    let (Some(key), Some(value)) = (&record.key, &record.value) else { return };
    let Some(checkpoint) = Checkpoint::decode(key, value) else { return };
    let header = record.headers.iter().find(|header| header.name == Receipt::HEADER);
    let receipt = Receipt::decode(header.and_then(|header| header.value.as_deref()), &checkpoint);
    all.insert(
        identity(&checkpoint),
        Stored { checkpoint, receipt, offset: record.offset, timestamp: record.timestamp },
    );
}

impl Translator<'_> {
    /// Returns the latest record for a checkpoint's group and partition.
    pub(super) fn stored(&self, new: &Checkpoint) -> Option<Stored> {
        self.followers.checkpoints.contents.lock().as_ref()?.get(&identity(new)).cloned()
    }

    /// Writes checkpoints that their groups may not have reached.
    pub(super) async fn write(&mut self, checkpoints: &[&Checkpoint], started: Instant) -> Result<(), ClientError> {
        let unconfirmed = checkpoints.iter().map(|new| {
            let old = self.stored(new).filter(|_| self.context.settings.sync_groups.is_some());
            self.with_receipt(new, old.map_or(Offset::NONE, |old| old.receipt.reached.min(new.target)))
        });
        let unconfirmed = unconfirmed.collect();
        self.store(unconfirmed, started).await
    }

    /// Writes checkpoints that their groups have reached, unless the topic already says so.
    pub(super) async fn confirm(&mut self, reached: &[&Checkpoint], started: Instant) {
        let unconfirmed = reached.iter().filter(|new| self.is_unconfirmed(new));
        let confirmed = unconfirmed.map(|new| self.with_receipt(new, new.target)).collect();
        let written = self.store(confirmed, started).await;
        let failure = |error| Failure::of(format_args!("write checkpoints to {}", self.context.target()), &error);
        self.context.report.outcome("synced checkpoints", written.map_err(failure));
    }

    /// Returns whether the topic lacks a checkpoint or its confirmation. A retreat is left to `emit`.
    pub(super) fn is_unconfirmed(&self, new: &Checkpoint) -> bool {
        self.stored(new).is_none_or(|old| {
            let is_equal = old.checkpoint == *new && old.receipt == self.with_receipt(new, new.target).receipt;
            !is_equal && old.checkpoint.target <= new.target
        })
    }

    fn with_receipt(&self, new: &Checkpoint, reached: Offset) -> Stored {
        let topic = self.target_ids.get(&new.partition.0).copied().unwrap_or_default();
        let receipt = Receipt { reached, topic, followed: self.followed(new) };
        Stored { checkpoint: new.clone(), receipt, offset: Offset::NONE, timestamp: now() }
    }

    async fn store(&mut self, all: Vec<Stored>, started: Instant) -> Result<(), ClientError> {
        let record = |one: &Stored| NewRecord {
            headers: vec![Header { name: Receipt::HEADER.into(), value: Some(one.receipt.encode()) }],
            ..new_record(one.checkpoint.encode())
        };
        self.writer.send(all.iter().map(record).collect()).await?;
        for one in all {
            self.on_written(&one.checkpoint, started.elapsed());
            self.followers.checkpoints.contents.lock().get_or_insert_default().insert(identity(&one.checkpoint), one);
        }
        Ok(())
    }

    fn on_written(&mut self, checkpoint: &Checkpoint, latency: Duration) {
        let report = &self.context.report;
        let policy = &self.context.settings.policy;
        let meter = self.latencies.entry(identity(checkpoint)).or_insert_with(|| {
            let labels = vec![
                ("source", policy.source.clone()),
                ("target", policy.target.clone()),
                ("group", checkpoint.group.clone()),
                ("topic", checkpoint.partition.0.clone()),
                ("partition", checkpoint.partition.1.to_string()),
            ];
            report.meter("kafka_connect_mirror_mirrorcheckpointconnector_checkpoint_latency", Unit::Millis, labels)
        });
        report.measure(*meter, latency.as_secs_f64() * 1000.0);
        report.wrote(&self.writer.topic.name, 1);
    }
}
