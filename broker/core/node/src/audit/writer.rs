//! Writes the audit topic during one leadership.
//!
//! Each record's key is the offset of the metadata log before which all changes are in the topic. The position is thus
//! replicated and truncated together with the events, and a new leader continues at the last key of its own log.

use std::convert::Infallible;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use ottla_audit::{Action, Event, Kind, TOPIC};
use ottla_commit_log::{FileError, NewBatch, ReadError, ReadLimits};
use ottla_config::memory::Part;
use ottla_controller::{METADATA_DISK, MetadataLogError};
use ottla_metadata::decide::memory::partition_bytes;
use ottla_metadata::{Image, Metadata};
use ottla_records::{BatchBuilder, BatchOptions, BatchView, BuildError, Decompressor, stored_batches};
use ottla_replicas::partition::{Partition, Verification};
use ottla_vocabulary::{Duration, Instant, LeaderEpoch, NodeId, Now, Offset, PartitionIndex};
use ottla_waiting::Work;
use ottla_wire::ErrorCode;

use super::INTERVAL;
use crate::broker::{Broker, Stage};

/// The least time between a record and a checkpoint. Without checkpoints, the metadata log could be deleted beyond the
/// last key, which a new leader would report as a gap.
const CHECKPOINT_INTERVAL: Duration = Duration::from_secs(10);
/// The limit for decompressing the last batch. The writer's own are not compressed.
const UNPACKED_BYTES_MAX: usize = 8 << 20;

const NOT_LEADER: WriteError = WriteError::Partition(ErrorCode::NotLeaderOrFollower);

/// Why a writer has ended. The next one starts again from the topic.
#[derive(Debug, thiserror::Error)]
pub(super) enum WriteError {
    #[error("{}", .0.name())]
    Partition(ErrorCode),
    #[error(transparent)]
    Metadata(#[from] MetadataLogError),
    #[error(transparent)]
    Read(#[from] ReadError),
    #[error(transparent)]
    File(#[from] FileError),
    #[error(transparent)]
    Build(#[from] BuildError),
}

pub(super) struct Writer<'a> {
    broker: &'a Broker,
    partition: Arc<Partition>,
    led_since: LeaderEpoch,
    /// The state from which old values come. It ends at or before `position`.
    metadata: Metadata,
    /// All changes before this offset are written.
    position: Offset,
    /// Older changes were written once, and have expired.
    since_ms: i64,
    last_key: Offset,
    written_at: Instant,
}

impl Writer<'_> {
    /// Writes events until the leadership ends or something fails.
    pub(super) async fn run(broker: &Broker) -> Result<Infallible, WriteError> {
        let topic = broker.view.image().topics.by_text(TOPIC).map(|topic| topic.id).ok_or(NOT_LEADER)?;
        let partition = broker.replicas.get(topic, PartitionIndex(0)).map_err(WriteError::Partition)?;
        let mut writer = Writer {
            broker,
            led_since: partition.led_since(),
            partition,
            metadata: Metadata::default(),
            position: Offset::ZERO,
            since_ms: i64::MIN,
            last_key: Offset::ZERO,
            written_at: broker.disks.runtime().now().instant,
        };
        writer.resume().await?;
        loop {
            writer.write_changes().await?;
            let queued = broker.view.audit.oldest();
            let count = queued.len();
            let events = queued.into_iter().map(|event| (writer.position, event)).collect();
            writer.append(events).await?;
            broker.view.audit.remove(count);
            if writer.last_key < writer.position && writer.written_at + CHECKPOINT_INTERVAL <= writer.now().instant {
                let checkpoint = writer.note(Action::Checkpoint).to_json();
                writer.append(vec![(writer.position, checkpoint)]).await?;
            }
            if count == 0 {
                broker.disks.sleep(INTERVAL).await;
            }
        }
    }

    /// Finds the position, and the metadata before it. A new topic begins with the oldest change that the log still has.
    async fn resume(&mut self) -> Result<(), WriteError> {
        let end = self.image()?.end;
        let partition = Arc::clone(&self.partition);
        let stored = self.broker.disks.later(partition.disk(), Work::Load, move || last_key(&partition)).await?;
        let retention_ms = self.broker.view.config().ottla.audit.retention_ms;
        if stored.is_none() && Offset::ZERO < self.partition.log_end() && 0 < retention_ms {
            self.since_ms = self.now().wall.0.saturating_sub(retention_ms);
        }
        // An empty log that has had another leadership may have lost its events in an unclean election.
        let may_be_emptied = self.partition.log_end() == Offset::ZERO && LeaderEpoch(0) < self.led_since;
        let stored = stored.or(may_be_emptied.then_some(Offset::ZERO));
        // A key beyond the image belongs to a history that the controllers have lost.
        let wanted = stored.unwrap_or(Offset::ZERO).min(end);
        let controller = Arc::clone(&self.broker.controller);
        let loading = self.broker.disks.later(METADATA_DISK, Work::Upkeep, move || controller.state_before(wanted));
        self.metadata = loading.await?;
        self.position = wanted.max(self.metadata.image().end);
        if let Some(stored) = stored.filter(|stored| *stored != self.position) {
            let [from, to] = [stored, self.position].map(|offset| offset.0.to_string());
            let gap = self.note(Action::Gap).with("metadata_offset", Some(&from), Some(&to));
            self.append(vec![(self.position, gap.to_json())]).await?;
            tracing::warn!(%from, %to, "the audit topic has a gap, because this part of the metadata log is gone");
            self.broker.view.audit.meters.gaps.fetch_add(1, Ordering::Relaxed);
        }
        Ok(())
    }

    /// Writes the changes up to the published image.
    async fn write_changes(&mut self) -> Result<(), WriteError> {
        let image = self.image()?;
        while self.position < image.end {
            // At worst, the older state shares nothing with the published one.
            let bytes = partition_bytes(self.metadata.image(), NodeId::NONE);
            let _memory = self.broker.view.usage(Part::Partitions).charge(bytes);
            let controller = Arc::clone(&self.broker.controller);
            let mut metadata = std::mem::take(&mut self.metadata);
            let range = self.position..image.end;
            let since_ms = self.since_ms;
            let reading = self.broker.disks.later(METADATA_DISK, Work::Upkeep, move || {
                controller.read_changes(&mut metadata, &range, since_ms).map(|changes| (changes, metadata))
            });
            let (changes, metadata) = reading.await?;
            self.metadata = metadata;
            self.append(changes.events).await?;
            self.position = changes.end;
        }
        if self.position == image.end {
            self.metadata = Metadata::from(Image::clone(&image));
            self.since_ms = i64::MIN;
        }
        Ok(())
    }

    /// Appends events with their keys as one batch, and waits for the commit.
    async fn append(&mut self, events: Vec<(Offset, String)>) -> Result<(), WriteError> {
        let Some(last_key) = events.last().map(|(key, _)| *key) else { return Ok(()) };
        let count = events.len() as u64;
        let bytes: Arc<[u8]> = build_batch(events, self.now())?.into();
        let last_offset = loop {
            match self.try_append(Arc::clone(&bytes)).await {
                Err(ErrorCode::NotEnoughReplicas) => self.broker.disks.sleep(INTERVAL).await,
                appended => break appended.map_err(WriteError::Partition)?,
            }
        };
        self.partition.committed(last_offset, self.led_since).await.map_err(WriteError::Partition)?;
        self.broker.view.audit.meters.written.fetch_add(count, Ordering::Relaxed);
        self.last_key = last_key;
        self.written_at = self.now().instant;
        Ok(())
    }

    async fn try_append(&self, bytes: Arc<[u8]>) -> Result<Offset, ErrorCode> {
        let partition = Arc::clone(&self.partition);
        let disks = self.broker.disks.clone();
        let led_since = self.led_since;
        let appending = self.broker.disks.later(partition.disk(), Work::Serve, move || {
            let batch = BatchView::parse(&bytes).map_err(|_| ErrorCode::UnknownServerError)?;
            let batch = NewBatch { header: *batch.header(), records: batch.records_bytes() };
            partition.append_own(&disks, batch, led_since, Verification::Unchecked, disks.runtime().now())
        });
        appending.await.map(|appended| appended.last_offset)
    }

    /// Returns the published image if it shows this leadership. So no key lies beyond the image of a later leader.
    fn image(&self) -> Result<Arc<Image>, WriteError> {
        let view = &self.broker.view;
        let image = view.image();
        let described = image.topics.by_text(TOPIC).and_then(|topic| topic.partition(PartitionIndex(0)));
        let is_shown = described
            .is_some_and(|one| one.leader == Some(view.identity.node_id) && self.led_since <= one.leader_epoch);
        let leads = self.partition.is_leader() && self.partition.led_since() == self.led_since;
        let is_running = view.is_registered(&image) && self.broker.stage() < Stage::ShuttingDown;
        if is_shown && leads && is_running { Ok(image) } else { Err(NOT_LEADER) }
    }

    fn note(&self, action: Action) -> Event {
        let node = Some(self.broker.view.identity.node_id.0);
        Event { node, ..Event::new(self.now().wall.0, action, Kind::Cluster, "") }
    }

    fn now(&self) -> Now {
        self.broker.disks.runtime().now()
    }
}

fn build_batch(events: Vec<(Offset, String)>, now: Now) -> Result<Vec<u8>, BuildError> {
    let mut builder = BatchBuilder::new(BatchOptions::default());
    for (key, event) in events {
        builder.push(now.wall, Some(key.0.to_string().as_bytes()), Some(event.as_bytes()), &[]);
    }
    builder.finish()
}

/// Returns the last key of the log, committed or not. Skips damaged batches, and those that a broker without the trail
/// has accepted from a client. Blocks on the disk.
fn last_key(partition: &Partition) -> Result<Option<Offset>, WriteError> {
    let range = partition.with_log(|log| log.log_start().0..log.log_end().0).ok_or(NOT_LEADER)?;
    let upper_bound = Offset(range.end);
    for offset in range.rev() {
        let limits = ReadLimits { upper_bound, bytes_max: 1, at_least_one: true };
        let span = partition.with_log(|log| log.read(Offset(offset), limits)).ok_or(NOT_LEADER)??;
        let Some(span) = span else { continue };
        if let Some(key) = last_key_of(&span.read()?) {
            return Ok(Some(key));
        }
    }
    Ok(None)
}

fn last_key_of(bytes: &[u8]) -> Option<Offset> {
    let batch = stored_batches(bytes).next()?.ok().filter(|batch| batch.check_crc().is_ok())?;
    let mut decompressor = Decompressor::new();
    let record = batch.records(&mut decompressor, UNPACKED_BYTES_MAX).ok()?.map_while(Result::ok).last()?;
    Event::from_json(record.value?)?;
    str::from_utf8(record.key?).ok()?.parse().ok().map(Offset)
}
