//! The metrics of partitions and log directories as plain values.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::Ordering;

use ottla_vocabulary::{Duration, LeaderEpoch, NodeId, Offset, PartitionIndex, TopicId, TopicName, TopicPartition};
use ottla_waiting::{BoxFuture, Timings, Work, all, before};
use ottla_wire::ErrorCode;

use crate::cleaner::CleanerMetrics;
use crate::counts::{Traffic, TrafficCounts};
use crate::diskless::DisklessMetrics;
use crate::load::Load;
use crate::moves::MoveMetrics;
use crate::partition::{Partition, Phase};
use crate::replicas::Replicas;

/// By how much a transaction must exceed `transaction.max.timeout.ms` to count as late (KIP-664).
const LATE_TRANSACTION_MARGIN: Duration = Duration::from_secs(300);

/// How long to wait for the size of a volume. The directory is described without it after that.
const VOLUME_MAX: Duration = Duration::from_secs(2);

/// The metrics of a local partition.
#[derive(Clone, Debug)]
pub struct PartitionMetrics {
    /// Its topic.
    pub topic: TopicName,
    /// Its index.
    pub index: PartitionIndex,
    /// True if this node is the partition's leader.
    pub is_leader: bool,
    /// The number of replicas.
    pub replicas: usize,
    /// How many of them a reassignment is adding.
    pub adding: usize,
    /// The size of the ISR.
    pub in_sync: usize,
    /// `min.insync.replicas`, capped at the number of replicas without those that are being added.
    pub in_sync_min: usize,
    /// The size of its segments.
    pub bytes: u64,
    /// The log start offset.
    pub log_start: Offset,
    /// The log end offset.
    pub log_end: Offset,
    /// The high watermark.
    pub high_watermark: Offset,
    /// The last stable offset.
    pub last_stable: Offset,
    /// The number of producers whose state is kept.
    pub producers: usize,
    /// The leader epoch in which this node leads or follows.
    pub leader_epoch: LeaderEpoch,
    /// Whether it can no longer be written.
    pub has_failed: bool,
    /// The number of its segments.
    pub segments: u32,
    /// Set if it follows a leader.
    pub lag: Option<FollowerLag>,
}

/// A follower's lag behind its leader.
#[derive(Clone, Copy, Debug)]
pub struct FollowerLag {
    /// The leader.
    pub leader: NodeId,
    /// The number of the connection to that leader.
    pub fetcher: u32,
    /// The offsets between the log end and the high watermark that the leader last reported.
    pub offsets: i64,
}

/// The segments of a tiered topic's partitions that are led here, each as a number and a size.
#[derive(Clone, Copy, Debug, Default)]
pub struct RemoteSegments {
    /// The segments in the store.
    pub stored: (u64, u64),
    /// The closed ones that are not in the store yet.
    pub to_copy: (u64, u64),
    /// The stored segments that end before the log start.
    pub to_delete: (u64, u64),
}

/// The use of tiered storage since startup.
#[derive(Clone, Debug, Default)]
pub struct TieredMetrics {
    /// The bytes of chunks that were sent to the store.
    pub copied_bytes: u64,
    /// The bytes of chunks that were requested from it.
    pub fetched_bytes: u64,
    /// The number of failed steps.
    pub failures: u64,
    /// The segments of each topic.
    pub topics: BTreeMap<TopicName, RemoteSegments>,
    /// The time that chunks have waited for the quota of copies.
    pub copy_throttles: Timings,
    /// The time that chunks have waited for the quota of fetches.
    pub fetch_throttles: Timings,
    /// The time that reads of chunks from the store have taken.
    pub reads: Timings,
    /// The number of reads that wait for a turn.
    pub queued_reads: usize,
    /// The unused fraction of these turns.
    pub readers_idle: f64,
    /// The unused fraction of the turns for copying and deleting.
    pub copiers_idle: f64,
}

/// The contents and state of a log directory.
#[derive(Clone, Debug, PartialEq)]
pub struct DirectoryMetrics {
    /// Its path.
    pub path: String,
    /// An error if the directory is offline.
    pub code: ErrorCode,
    /// True if the directory accepts no new replicas.
    pub is_cordoned: bool,
    /// The partitions in it, by topic.
    pub logs: Vec<(TopicName, Vec<LogMetrics>)>,
    /// The size and free space of its volume, if the shell can measure them.
    pub volume: Option<(u64, u64)>,
    /// The size of the replicas in its trash.
    pub trash_bytes: u64,
}

/// A partition's log in a log directory.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct LogMetrics {
    /// The partition.
    pub index: PartitionIndex,
    /// The size of its segments.
    pub bytes: u64,
    /// For a future replica that is being copied from another directory: its lag in offsets.
    pub copy_lag: Option<i64>,
    /// Its load in each of [`crate::load::WINDOWS`], once it has a history.
    pub loads: Option<[Load; 2]>,
}

impl Replicas {
    /// Measures all local partitions.
    pub fn all_partition_metrics(&self) -> Vec<PartitionMetrics> {
        self.table.all().iter().filter_map(|partition| measure_partition(partition)).collect()
    }

    /// Returns the traffic of each topic, and the total including deleted topics.
    pub fn traffic(&self) -> (Vec<(TopicName, Traffic)>, Traffic) {
        let topics =
            Vec::from_iter(self.topic_counts.read().iter().map(|(topic, counts)| (topic.clone(), counts.read())));
        let total = TrafficCounts::default();
        total.absorb(self.other_counts.read());
        topics.iter().for_each(|(_, traffic)| total.absorb(*traffic));
        (topics, total.read())
    }

    /// Returns the number of produce requests that wait for a disk or for a commit.
    pub fn waiting_produces(&self) -> usize {
        Arc::strong_count(&self.waiting_produces) - 1
    }

    /// Returns the number of committed offsets that replicas have discarded since startup.
    pub fn discarded_committed_offsets(&self) -> u64 {
        self.directories.iter().map(|directory| directory.discarded_committed.load(Ordering::Relaxed)).sum()
    }

    /// Measures one partition. Returns `None` if it has no replica here.
    pub fn partition_metrics(&self, topic: TopicId, index: PartitionIndex) -> Option<PartitionMetrics> {
        measure_partition(self.get(topic, index).ok()?.as_ref())
    }

    /// Returns the log start offset and the high watermark of a partition, unless they could be lower than what clients
    /// have seen: while the log is being opened, or a new leader does not know its high watermark yet (KIP-207).
    pub fn served_offsets(&self, topic: TopicId, index: PartitionIndex) -> Option<(Offset, Offset)> {
        let (status, seen) = self.get(topic, index).ok()?.read_and_mark();
        let knows_end = status.knows_end(status.found_end, seen.mark);
        (status.phase == Phase::Open && knows_end).then_some((status.log_start, seen.mark))
    }

    /// Returns the number of logs that are still being opened in each of [`Replicas::directories`].
    pub fn count_opening(&self) -> Vec<usize> {
        let mut counts = vec![0; self.directories.len()];
        for partition in self.table.all().iter().filter(|partition| partition.status().phase == Phase::Opening) {
            counts[partition.directory().place] += 1;
        }
        counts
    }

    /// Returns the metrics of compaction.
    pub fn cleaner_metrics(&self) -> CleanerMetrics {
        self.cleaner.metrics(&self.directories)
    }

    /// Returns the metrics of moves.
    pub fn move_metrics(&self) -> MoveMetrics {
        self.moves.metrics(&self.relocations)
    }

    /// Returns the metrics of tiered storage, without waiting for a disk or the store.
    pub fn tiered_metrics(&self) -> TieredMetrics {
        self.tier.as_ref().map(|tier| tier.metrics(&self.table)).unwrap_or_default()
    }

    /// Returns the counters of diskless topics.
    pub fn diskless_metrics(&self) -> DisklessMetrics {
        self.courier.as_ref().map(|courier| courier.metrics()).unwrap_or_default()
    }

    /// Returns the number of partitions with a transaction that has exceeded the maximum timeout.
    pub fn count_late_transactions(&self) -> usize {
        let (now, allowed) =
            (self.env.now().wall, self.env.view.config().transactions.timeout_max + LATE_TRANSACTION_MARGIN);
        let oldest = self.table.all().into_iter().filter_map(|partition| partition.status().oldest_transaction);
        oldest.filter(|written| 0 < written.0 && (allowed.as_millis() as i64) < now.0 - written.0).count()
    }

    /// Returns the size and the free space of the volume of each of [`Replicas::directories`], if it can be measured.
    pub async fn measure_volumes(&self) -> Vec<Option<(u64, u64)>> {
        let volumes = self.directories.iter().map(|directory| {
            let (env, path) = (Arc::clone(&self.env), directory.path.clone());
            let asked = self.env.disks.later(directory.disk, Work::Serve, move || env.volume(&path));
            let deadline = self.env.disks.sleep(VOLUME_MAX);
            Box::pin(async { before(deadline, asked).await.flatten() }) as BoxFuture<Option<(u64, u64)>>
        });
        all(volumes.collect()).await
    }

    /// Describes the log directories, with the given partitions or with all of them.
    pub async fn describe_directories(
        &self,
        asked: Option<&BTreeSet<(TopicName, PartitionIndex)>>,
    ) -> Vec<DirectoryMetrics> {
        // Trash must never look like live data. So it is counted first, and a volume is reported only together with it.
        let trashes = self.directories.iter().map(|directory| directory.usable_trash());
        let trash_bytes = Vec::from_iter(trashes.map(|trash| trash.map_or(Some(0), |trash| trash.known_bytes())));
        let volumes = self.measure_volumes().await;
        let config = self.env.view.config();
        let directories = self.directories.iter().zip(volumes).zip(trash_bytes);
        let mut directories: Vec<DirectoryMetrics> = directories
            .map(|((directory, volume), trash_bytes)| DirectoryMetrics {
                path: directory.path.display().to_string(),
                code: directory.health.failure().map_or(ErrorCode::None, |_| ErrorCode::KafkaStorageError),
                is_cordoned: directory.is_cordoned(&config),
                logs: Vec::new(),
                trash_bytes: trash_bytes.unwrap_or(0),
                volume: volume.filter(|_| directory.health.failure().is_none() && trash_bytes.is_some()),
            })
            .collect();
        let mut logs: Vec<(usize, TopicPartition, LogMetrics)> = Vec::new();
        let now = self.env.now().instant;
        for partition in self.table.all() {
            let (status, index, place) = (partition.status(), partition.index(), partition.directory().place);
            // A log that is not open is listed with size 0, because a directory that looks empty may be removed.
            if status.phase != Phase::Closed {
                let loads = if status.phase == Phase::Open { partition.sample_load(now) } else { None };
                let log = LogMetrics { index, bytes: status.bytes, copy_lag: None, loads };
                logs.push((place, partition.name.clone(), log));
            }
        }
        for ((topic, index), relocation) in self.relocations.all() {
            if let Ok(partition) = self.get(topic, index) {
                let copy_lag = Some(partition.status().log_end.0 - relocation.end.0);
                let name = partition.name.clone();
                logs.push((relocation.to, name, LogMetrics { index, bytes: relocation.bytes, copy_lag, loads: None }));
            }
        }
        logs.retain(|(_, name, _)| asked.is_none_or(|asked| asked.contains(&(name.topic.clone(), name.partition))));
        logs.sort_by(|a, b| a.1.cmp(&b.1));
        for (place, name, log) in logs {
            // As in Kafka, the logs of an offline directory are not listed.
            let directory = directories.get_mut(place).filter(|directory| directory.code == ErrorCode::None);
            let Some(directory) = directory else { continue };
            match directory.logs.last_mut() {
                Some((topic, logs)) if *topic == name.topic => logs.push(log),
                _ => directory.logs.push((name.topic, vec![log])),
            }
        }
        let kept = self.directories.iter().map(|directory| directory.keeps_partitions);
        directories.into_iter().zip(kept).filter(|(_, is_kept)| *is_kept).map(|(directory, _)| directory).collect()
    }
}

fn measure_partition(partition: &Partition) -> Option<PartitionMetrics> {
    let (status, seen) = partition.read_and_mark();
    let role = status.role;
    (status.phase != Phase::Closed).then(|| PartitionMetrics {
        topic: partition.name.topic.clone(),
        index: partition.index(),
        is_leader: role.is_leader,
        replicas: role.replicas,
        adding: role.adding,
        in_sync: role.in_sync,
        in_sync_min: partition.settings.load().in_sync_min.min(role.in_sync_cap),
        segments: status.segments,
        lag: partition.seat.lag(status.log_end),
        bytes: status.bytes,
        log_start: status.log_start,
        log_end: status.log_end,
        last_stable: status.last_stable,
        producers: status.producers,
        high_watermark: seen.mark,
        leader_epoch: role.epoch,
        has_failed: status.has_failed
            || status.phase == Phase::Refused
            || partition.directory().health.failure().is_some(),
    })
}
