//! A shard of the crate `share-state` in a coordinator, with the periodic work that keeps its partition short.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use ottla_config::broker::share_groups::ShareStateConfig;
use ottla_peers::ClusterView;
use ottla_replicas::Replicas;
use ottla_replicated::Machine;
use ottla_share_state::{Record, Reply, Request, Settings, Shard, ShareKey};
use ottla_vocabulary::{Instant, Offset, TopicName};
use ottla_waiting::Charge;
use ottla_wire::ErrorCode;

use super::{Gauges, SHARE_STATE_TOPIC};
use crate::Pool;
use crate::hosted::Hosted;
use crate::load::{Entry, Kind, Replayed};
use crate::writer::{NewRecord, Writer};

/// The most memory for the share partitions of a cluster, divided among the partitions of `__share_group_state`. It holds
/// about a million.
const BYTES_MAX: usize = 256 << 20;

/// The number of records in a batch of periodic work. A snapshot of 10,000 records in flight takes up to 200 kB.
const BATCH_RECORDS_MAX: usize = 16;

/// The state shared by all shards of a node.
#[derive(Debug)]
pub(crate) struct Context {
    pub(super) config: ShareStateConfig,
    pub(super) pool: Pool,
    pub(super) view: Arc<ClusterView>,
    pub(super) replicas: Arc<Replicas>,
    pub(super) gauges: Arc<Gauges>,
}

/// The share partitions of one partition.
#[derive(Debug)]
pub(crate) struct HostedShard {
    shard: Shard,
    snapshots_due: Instant,
    /// The log end at the previous round of snapshots.
    cold_before: Offset,
    prune_due: Instant,
    /// The first needed offset and the log end at the previous round of pruning.
    prunable: (Offset, Offset),
    pruned: Offset,
    gauges: Arc<Gauges>,
    /// This shard's part of the gauge of share partitions.
    counted: usize,
    charge: Charge,
}

impl HostedShard {
    pub(super) fn handle(&mut self, writer: &Writer<'_, Self>, key: &ShareKey, request: &Request) -> Reply {
        let image = writer.coordinator.context.view.image();
        let log_epoch = image.topics.partition(key.topic_id, key.partition).map(|partition| partition.leader_epoch);
        let Context { pool, config, .. } = &*writer.coordinator.context;
        if let Request::Initialize { .. } = request
            && let Some(bytes) = pool.share_bytes(&writer.coordinator.partition)
        {
            self.shard.set_bytes_max((bytes as usize).min(BYTES_MAX / config.partitions as usize));
        }
        let decision = self.shard.decide(writer.now.wall, key, log_epoch, request);
        if decision.reply.as_ref().is_err_and(|refusal| refusal.code == ErrorCode::PolicyViolation) {
            pool.on_refused(None, writer.now.instant);
        }
        self.append(writer, &decision.records)?;
        decision.reply
    }

    /// Appends and replays records. A refused snapshot would block its share partition for good, so their size is
    /// bounded by the leader's limit on records in flight instead of by `max.message.bytes`.
    fn append(&mut self, writer: &Writer<'_, Self>, records: &[Record]) -> Result<(), ErrorCode> {
        let encode = |record: &Record| record.to_bytes().map(|(key, value)| NewRecord { key, value, header: None });
        for batch in records.chunks(BATCH_RECORDS_MAX) {
            let first = writer.append(batch.iter().map(encode), usize::MAX)?;
            for (offset, record) in (first.0..).zip(batch) {
                let Ok(()) = self.shard.replay(Offset(offset), record);
            }
            self.count(self.shard.count());
        }
        Ok(())
    }

    fn count(&mut self, count: usize) {
        self.charge.resize(self.shard.bytes() as u64);
        let before = std::mem::replace(&mut self.counted, count);
        self.gauges.share_partitions.fetch_add(count.wrapping_sub(before), Ordering::Relaxed);
    }

    /// Deletes the share partitions of deleted topics, including those that an earlier coordinator has missed.
    fn clean_up(&mut self, writer: &Writer<'_, Self>) {
        let (coordinator, image) = (writer.coordinator, writer.coordinator.context.view.image());
        // Only an image that shows this leadership is sure to have every topic that earlier coordinators knew.
        let own = image.topics.by_text(SHARE_STATE_TOPIC).and_then(|own| own.partition(coordinator.partition.index()));
        if own.is_some_and(|own| coordinator.led_since <= own.leader_epoch) {
            let tombstones = self.shard.decide_cleanup(|topic| image.topics.get(topic).is_some());
            let _repeated_in_the_next_round = self.append(writer, &tombstones);
        }
    }

    /// Deletes the records that were obsolete one round ago. The delay gives the snapshots that replace them time to
    /// reach the disks; otherwise a power failure could take both.
    fn prune(&mut self, writer: &Writer<'_, Self>) {
        let (coordinator, context) = (writer.coordinator, &writer.coordinator.context);
        let next = (self.shard.first_needed().unwrap_or(writer.end()), writer.end());
        let (start, end) = std::mem::replace(&mut self.prunable, next);
        if start <= self.pruned || !coordinator.partition.is_committed(Offset(end.0 - 1), coordinator.led_since) {
            return;
        }
        let Some(topic) = context.view.image().topics.by_text(SHARE_STATE_TOPIC).map(|topic| topic.id) else { return };
        let (replicas, index) = (Arc::clone(&context.replicas), coordinator.partition.index());
        let timeout = context.config.write_timeout;
        self.pruned = start;
        coordinator.disks.runtime().spawn(Box::pin(async move {
            if let Err(code) = replicas.delete_records(topic, index, start, timeout).get().await {
                tracing::warn!("cannot prune {SHARE_STATE_TOPIC}-{}: {}", index.0, code.name());
            }
        }));
    }
}

impl Drop for HostedShard {
    fn drop(&mut self) {
        self.count(0);
    }
}

impl Hosted for HostedShard {
    type Context = Context;

    fn empty(Context { config, gauges, pool, .. }: &Context) -> HostedShard {
        let bytes_max = BYTES_MAX / config.partitions as usize;
        HostedShard {
            shard: Shard::new(Settings { updates_per_snapshot: config.updates_per_snapshot, bytes_max }),
            snapshots_due: Instant::default(),
            cold_before: Offset::ZERO,
            prune_due: Instant::default(),
            prunable: (Offset::ZERO, Offset::ZERO),
            pruned: Offset::ZERO,
            gauges: Arc::clone(gauges),
            counted: 0,
            charge: pool.charge(),
        }
    }

    fn measure(&mut self) -> usize {
        self.shard.bytes()
    }

    fn load(&mut self, entry: Entry<'_>) -> Replayed {
        // No coordinator writes to this topic in a transaction.
        let Entry::Record { offset, producer: None, key, value, .. } = entry else { return Ok(Kind::Unknown) };
        let Some(record) = Record::from_bytes(key, value)? else { return Ok(Kind::Unknown) };
        self.shard.replay(offset, &record)?;
        Ok(Kind::Known)
    }

    fn start(&mut self, writer: &Writer<'_, Self>) {
        self.count(self.shard.count());
        self.tick(writer);
    }

    fn due(&self) -> Option<Instant> {
        Some(self.snapshots_due.min(self.prune_due))
    }

    fn tick(&mut self, writer: &Writer<'_, Self>) {
        let (now, config) = (writer.now, &writer.coordinator.context.config);
        if self.snapshots_due <= now.instant {
            self.clean_up(writer);
            let snapshots = self.shard.decide_cold_snapshots(now.wall, self.cold_before, writer.end());
            let _repeated_in_the_next_round = self.append(writer, &snapshots);
            (self.snapshots_due, self.cold_before) = (now.instant + config.cold_snapshot_interval, writer.end());
        }
        if self.prune_due <= now.instant {
            self.prune(writer);
            self.prune_due = now.instant + config.prune_interval;
        }
    }

    fn forget_topics(&mut self, writer: &Writer<'_, Self>, _topics: &[TopicName]) {
        self.clean_up(writer);
    }
}
