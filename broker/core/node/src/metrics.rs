//! The metrics of a node as plain values. The shell gives them the names that dashboards expect.

use ottla_controller::QuorumMetrics;
use ottla_coordinators::TransactionMetrics;
use ottla_replicas::cleaner::CleanerMetrics;
use ottla_replicas::counts::Traffic;
use ottla_replicas::metrics::PartitionMetrics;
use ottla_vocabulary::{Offset, TopicName};

use crate::broker::Stage;
use crate::node::Node;

/// A snapshot of a node's metrics.
#[derive(Clone, Debug)]
pub struct NodeMetrics {
    /// The broker's lifecycle state.
    pub stage: Stage,
    /// The local partitions.
    pub partitions: Vec<PartitionMetrics>,
    /// The traffic of each topic.
    pub topics: Vec<(TopicName, Traffic)>,
    /// The traffic of all topics together, including deleted ones.
    pub all: Traffic,
    /// The number of partitions that are led here and are being reassigned.
    pub reassigning: usize,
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
    pub transactions: TransactionMetrics,
    /// The number of partitions with a transaction that has exceeded the maximum timeout.
    pub late_transactions: usize,
    /// The deliveries to share groups.
    pub queues: ottla_queues::QueueMetrics,
    /// The metadata quorum.
    pub quorum: QuorumMetrics,
    /// The cluster.
    pub cluster: ClusterMetrics,
    /// Compaction.
    pub cleaner: CleanerMetrics,
}

/// Cluster-wide counts.
#[derive(Clone, Copy, Debug)]
pub struct ClusterMetrics {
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

impl Node {
    /// Collects all metrics.
    pub fn metrics(&self) -> NodeMetrics {
        let (topics, all) = self.replicas.traffic();
        let directories = self.replicas.directories().iter();
        NodeMetrics {
            stage: self.stage(),
            partitions: self.replicas.all_partition_metrics(),
            topics,
            all,
            reassigning: self.count_reassigning(),
            offline_directories: directories.filter(|directory| directory.failure().is_some()).count(),
            requests: self.requests_handled(),
            waiting_fetches: self.fetch_sessions.waiting(),
            waiting_produces: self.replicas.waiting_produces(),
            sessions: self.fetch_sessions.metrics(),
            transactions: self.transactions.metrics(),
            late_transactions: self.replicas.count_late_transactions(),
            queues: self.queues.metrics(),
            quorum: self.controller.metrics(),
            cluster: self.cluster_metrics(),
            cleaner: self.replicas.cleaner_metrics(),
        }
    }

    /// Returns why the node can no longer work, if its metadata log or its log directories have failed.
    pub fn failure(&self) -> Option<String> {
        let of_controller = self.controller.failure();
        of_controller.or_else(|| self.broker.life.read(|life| life.ending.clone()))
    }

    fn count_reassigning(&self) -> usize {
        let image = self.image();
        let led = image.topics.partitions().filter(|(_, _, one)| one.leader == Some(self.identity().node_id));
        led.filter(|(_, _, one)| !one.adding.is_empty() || !one.removing.is_empty()).count()
    }

    fn cluster_metrics(&self) -> ClusterMetrics {
        let image = self.image();
        let partitions = || image.topics.partitions().map(|(_, _, partition)| partition);
        let brokers = || image.cluster.brokers.values();
        ClusterMetrics {
            topics: image.topics.len(),
            partitions: image.topics.partition_count(),
            offline_partitions: partitions().filter(|partition| partition.leader.is_none()).count(),
            not_preferred: partitions().filter(|partition| !partition.has_preferred_leader()).count(),
            active_brokers: brokers().filter(|broker| !broker.fenced).count(),
            fenced_brokers: brokers().filter(|broker| broker.fenced).count(),
            metadata_end: image.end,
        }
    }
}
