//! The metrics of a node as plain values. The shell gives them the names that dashboards expect.

use std::collections::BTreeSet;
use std::sync::atomic::Ordering;

use ottla_commit_log::Files;
use ottla_vocabulary::{Duration, LeaderEpoch, NodeId, Offset, PartitionIndex, TopicId, TopicName, TopicPartition};
use ottla_waiting::{BoxFuture, Work, all, before};
use ottla_wire::ErrorCode;

use crate::broker::Stage;
use crate::cleaner::CleanerMeasures;
use crate::counts::Traffic;
use crate::node::Node;
use crate::partition::{Partition, Phase};
use crate::transactions::TransactionMeasures;

/// By how much a transaction must exceed `transaction.max.timeout.ms` to count as late (KIP-664).
const LATE_TRANSACTION_MARGIN: Duration = Duration::from_secs(300);

/// A snapshot of a node's metrics.
#[derive(Clone, Debug)]
pub struct Measures {
    /// The broker's lifecycle state.
    pub stage: Stage,
    /// The local partitions.
    pub partitions: Vec<PartitionMeasures>,
    /// The traffic of each topic.
    pub topics: Vec<(TopicName, Traffic)>,
    /// The traffic of all topics together, including deleted ones.
    pub all: Traffic,
    /// The number of failed log directories.
    pub offline_directories: usize,
    /// The number of requests since startup.
    pub requests: u64,
    /// The number of waiting fetches.
    pub waiting_fetches: usize,
    /// The number of produce requests waiting for a disk or for a commit.
    pub waiting_produces: usize,
    /// The numbers of fetch sessions, of their partitions, and of evictions.
    pub sessions: (usize, usize, u64),
    /// The transactions that are coordinated here.
    pub transactions: TransactionMeasures,
    /// The number of partitions with a transaction that has exceeded the maximum timeout.
    pub late_transactions: usize,
    /// The metadata quorum.
    pub quorum: QuorumMeasures,
    /// The cluster.
    pub cluster: ClusterMeasures,
    /// Compaction.
    pub cleaner: CleanerMeasures,
}

/// The metrics of a local partition.
#[derive(Clone, Debug)]
pub struct PartitionMeasures {
    /// Its topic.
    pub topic: TopicName,
    /// Its index.
    pub index: PartitionIndex,
    /// Whether this node leads it.
    pub is_leader: bool,
    /// The number of replicas.
    pub replicas: usize,
    /// The size of the ISR.
    pub in_sync: usize,
    /// `min.insync.replicas`, capped at the number of replicas.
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
}

/// The contents and state of a log directory.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DirectoryMeasures {
    /// Its path.
    pub path: String,
    /// An error if the directory is offline.
    pub code: ErrorCode,
    /// Whether it is closed to new replicas.
    pub is_cordoned: bool,
    /// The partitions in it, by topic.
    pub logs: Vec<(TopicName, Vec<LogMeasures>)>,
    /// The size and free space of its volume, if the shell can measure them.
    pub volume: Option<(u64, u64)>,
}

/// A partition's log in a log directory.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LogMeasures {
    /// The partition.
    pub index: PartitionIndex,
    /// The size of its segments.
    pub bytes: u64,
    /// For a future replica that is being copied from another directory: its lag in offsets.
    pub copy_lag: Option<i64>,
}

/// The metadata quorum as this node knows it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct QuorumMeasures {
    /// The leader.
    pub leader: Option<NodeId>,
    /// The epoch.
    pub epoch: i32,
    /// Whether this is the active controller.
    pub is_active: bool,
    /// This node's role, named as in Kafka's metric.
    pub state: &'static str,
    /// Whether this node is a voter.
    pub is_voter: bool,
    /// The high watermark.
    pub high_watermark: Offset,
    /// The log end offset.
    pub log_end: Offset,
    /// The size of the log.
    pub log_bytes: u64,
    /// The number of brokers fenced for an expired session.
    pub timed_out_heartbeats: u64,
    /// The number of unclean leader elections.
    pub unclean_elections: u64,
    /// The number of syncs of the log. With a single voter, each sync is a commit.
    pub syncs: u64,
    /// The total duration of those syncs.
    pub sync_time: Duration,
}

/// Cluster-wide counts.
#[derive(Clone, Copy, Debug)]
pub struct ClusterMeasures {
    /// The number of topics.
    pub topics: usize,
    /// The number of partitions.
    pub partitions: usize,
    /// The number of partitions without a leader.
    pub offline_partitions: usize,
    /// The number of partitions not led by their preferred replica.
    pub not_preferred: usize,
    /// The number of unfenced brokers.
    pub active_brokers: usize,
    /// The number of fenced brokers.
    pub fenced_brokers: usize,
    /// The end offset of the image.
    pub metadata_end: Offset,
}

impl<F: Files> Node<F> {
    /// Collects all metrics.
    pub fn measure(&self) -> Measures {
        let topics = self.replicas.topic_counts().into_iter();
        let topics: Vec<(TopicName, Traffic)> = topics.map(|(topic, counts)| (topic, counts.read())).collect();
        let mut all = self.replicas.other_counts.read();
        for (_, traffic) in &topics {
            all += *traffic;
        }
        let directories = self.replicas.directories.iter();
        Measures {
            stage: self.stage(),
            partitions: self.replicas.all().iter().filter_map(|partition| measure_partition(partition)).collect(),
            topics,
            all,
            offline_directories: directories.filter(|directory| directory.health.failure().is_some()).count(),
            requests: self.requests_handled(),
            waiting_fetches: self.fetch_sessions.waiting(),
            waiting_produces: self.replicas.waiting_produces.load(Ordering::Relaxed),
            sessions: self.fetch_sessions.measure(),
            transactions: self.transactions.measure(),
            late_transactions: self.count_late_transactions(),
            quorum: self.measure_quorum(),
            cluster: self.measure_cluster(),
            cleaner: self.measure_cleaner(),
        }
    }

    /// Measures one partition. Returns `None` if it has no replica here.
    pub fn measure_partition(&self, topic: TopicId, index: PartitionIndex) -> Option<PartitionMeasures> {
        measure_partition(self.replicas.get(topic, index).ok()?.as_ref())
    }

    /// Returns the state of the metadata quorum as this node knows it.
    pub fn measure_quorum(&self) -> QuorumMeasures {
        self.controller.term.look(|term| term.measures)
    }

    /// Returns why the node can no longer work, if its metadata log or its log directories have failed.
    pub fn failure(&self) -> Option<String> {
        let of_controller = self.controller.term.look(|term| term.failure.clone());
        of_controller.or_else(|| self.broker.life.look(|life| life.ending.clone().or_else(|| life.failure.clone())))
    }

    fn measure_cleaner(&self) -> CleanerMeasures {
        let directories = self.replicas.directories.iter().filter(|directory| directory.keeps_partitions);
        let paths = directories.map(|directory| (directory.place, directory.path.display().to_string()));
        self.replicas.cleaner.with(|schedule| schedule.measure(paths, self.replicas.disks.runtime().now().instant))
    }

    fn count_late_transactions(&self) -> usize {
        let (now, allowed) =
            (self.runtime().now().wall, self.config().transactions.timeout_max + LATE_TRANSACTION_MARGIN);
        let oldest = self.replicas.all().into_iter().filter_map(|partition| partition.standing().oldest_transaction);
        oldest.filter(|written| 0 < written.0 && (allowed.as_millis() as i64) < now.0 - written.0).count()
    }

    fn measure_cluster(&self) -> ClusterMeasures {
        let image = self.image();
        let partitions = || image.topics.partitions().map(|(_, _, partition)| partition);
        let brokers = || image.cluster.brokers.values();
        ClusterMeasures {
            topics: image.topics.len(),
            partitions: image.topics.partition_count(),
            offline_partitions: partitions().filter(|partition| partition.leader.is_none()).count(),
            not_preferred: partitions().filter(|partition| !partition.has_preferred_leader()).count(),
            active_brokers: brokers().filter(|broker| !broker.fenced).count(),
            fenced_brokers: brokers().filter(|broker| broker.fenced).count(),
            metadata_end: image.end,
        }
    }

    /// Describes the log directories, with the given partitions or with all of them.
    pub async fn measure_directories(
        &self,
        asked: Option<&BTreeSet<(TopicName, PartitionIndex)>>,
    ) -> Vec<DirectoryMeasures> {
        let volumes = self.replicas.directories.iter().map(|directory| {
            let (volumes, path) = (self.replicas.volumes.clone(), directory.path.clone());
            let asked =
                self.replicas.disks.later(directory.disk, Work::Serve, move || volumes.and_then(|of| of(&path)));
            let deadline = self.replicas.disks.sleep(VOLUME_MAX);
            Box::pin(async { before(deadline, asked).await.flatten() }) as BoxFuture<Option<(u64, u64)>>
        });
        let volumes = all(volumes.collect()).await;
        let (directories, config) = (self.replicas.directories.iter().zip(volumes), self.config());
        let mut directories: Vec<DirectoryMeasures> = directories
            .map(|(directory, volume)| DirectoryMeasures {
                path: directory.path.display().to_string(),
                code: directory.health.failure().map_or(ErrorCode::None, |_| ErrorCode::KafkaStorageError),
                is_cordoned: directory.is_cordoned(&config),
                logs: Vec::new(),
                volume: volume.filter(|_| directory.health.failure().is_none()),
            })
            .collect();
        let mut logs: Vec<(usize, TopicPartition, LogMeasures)> = Vec::new();
        for partition in self.replicas.all() {
            let (standing, index, place) = (partition.standing(), partition.index(), partition.directory().place);
            if standing.phase == Phase::Open {
                logs.push((
                    place,
                    partition.name.clone(),
                    LogMeasures { index, bytes: standing.bytes, copy_lag: None },
                ));
            }
        }
        for ((topic, index), relocation) in self.replicas.relocations.all() {
            if let Ok(partition) = self.replicas.get(topic, index) {
                let copy_lag = Some(partition.standing().log_end.0 - relocation.end.0);
                let name = partition.name.clone();
                logs.push((relocation.to, name, LogMeasures { index, bytes: relocation.bytes, copy_lag }));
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
        let kept = self.replicas.directories.iter().map(|directory| directory.keeps_partitions);
        directories.into_iter().zip(kept).filter(|(_, is_kept)| *is_kept).map(|(directory, _)| directory).collect()
    }
}

/// How long to wait for the size of a volume. The directory is described without it after that.
const VOLUME_MAX: Duration = Duration::from_secs(2);

fn measure_partition<F: Files>(partition: &Partition<F>) -> Option<PartitionMeasures> {
    let (standing, seen) = partition.look_closely();
    let role = standing.role;
    (standing.phase != Phase::Closed).then(|| PartitionMeasures {
        topic: partition.name.topic.clone(),
        index: partition.index(),
        is_leader: role.is_leader,
        replicas: role.replicas,
        in_sync: role.in_sync,
        in_sync_min: partition.settings.load().in_sync_min.min(role.replicas),
        bytes: standing.bytes,
        log_start: standing.log_start,
        log_end: standing.log_end,
        last_stable: standing.last_stable,
        producers: standing.producers,
        high_watermark: seen.mark,
        leader_epoch: role.epoch,
        has_failed: standing.has_failed
            || standing.phase == Phase::Refused
            || partition.directory().health.failure().is_some(),
    })
}
