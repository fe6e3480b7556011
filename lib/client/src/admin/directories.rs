//! Describes a broker's log directories and moves replicas between them (KIP-113).

use std::collections::{BTreeMap, BTreeSet};

use ottla_vocabulary::NodeId;
use ottla_wire::alter_replica_log_dirs_request::{
    AlterReplicaLogDir, AlterReplicaLogDirTopic, AlterReplicaLogDirsRequest,
};
use ottla_wire::describe_log_dirs_response::DescribeLogDirsLoad;
use ottla_wire::{AlterReplicaLogDirsResponse, Array, DescribeLogDirsRequest, DescribeLogDirsResponse};

use super::members::PartitionName;
use super::{Admin, ByBroker, check};
use crate::connection::Answer;
use crate::consumer::numbers_by_topic;
use crate::error::ClientError;

/// A log directory of the connected broker.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct LogDirectory {
    /// Its path.
    pub path: String,
    /// Whether its disk has failed, in which case its contents are unknown.
    pub is_offline: bool,
    /// True if the directory accepts no new replicas. Always false for brokers before 4.3.
    pub is_cordoned: bool,
    /// The total and the free bytes of its file system.
    pub space: Option<(u64, u64)>,
    /// The current replicas in this directory, with their sizes in bytes.
    pub replicas: BTreeMap<PartitionName, u64>,
    /// The future replicas being copied to this directory, with the bytes copied so far.
    pub arriving: BTreeMap<PartitionName, u64>,
    /// The load of the current replicas that have been in sync since the broker started. Empty for Apache's brokers.
    pub loads: BTreeMap<PartitionName, ReplicaLoad>,
    /// The bytes per second that the broker now allows for moves between brokers. `None` for Apache's brokers, which do
    /// not throttle by themselves.
    pub move_rate: Option<u64>,
}

/// The moving averages of a replica's load. Both cover less time if the broker has just started.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct ReplicaLoad {
    /// The average over 5 minutes.
    pub recent: Load,
    /// The average over 1 hour.
    pub hourly: Load,
}

/// The traffic of a replica, per second. `bytes_out` and `requests` are those of its present role, leader or follower.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Load {
    /// Bytes appended while the replica was in sync.
    pub bytes_in: f64,
    /// Bytes sent to consumers. Replication is not included.
    pub bytes_out: f64,
    /// Appends, and fetch responses with records.
    pub requests: f64,
    /// The time that `bytes_in` covers. It approaches the length of the window.
    pub seconds: f64,
    /// The time that `bytes_out` and `requests` cover.
    pub role_seconds: f64,
}

impl Load {
    /// Estimates the CPU cores that the load takes, from the costs in `docs/reference/performance.md`: 25 µs for a request, 1 ms for
    /// a MB in, and 0.3 ms for a MB out. TLS and compression cost more, so use it to compare replicas.
    pub fn cpu_cores(&self) -> f64 {
        self.requests * 25e-6 + self.bytes_in * 1e-9 + self.bytes_out * 0.3e-9
    }
}

impl ReplicaLoad {
    /// Reads the averages of a response. Returns `None` if one is missing or is not a rate.
    fn read(loads: &Array<'_, DescribeLogDirsLoad>) -> Option<ReplicaLoad> {
        let window = |length: i32| {
            let DescribeLogDirsLoad { bytes_in, bytes_out, requests, covered_ms, role_covered_ms, .. } =
                loads.iter().find(|load| load.window_seconds == length)?;
            let is_valid = [bytes_in, bytes_out, requests].iter().all(|rate| rate.is_finite() && 0.0 <= *rate);
            // Earlier brokers do not tell the times.
            let [seconds, role_seconds] =
                [covered_ms, role_covered_ms].map(|ms| if ms < 0 { length.into() } else { f64::from(ms) / 1e3 });
            is_valid.then_some(Load { bytes_in, bytes_out, requests, seconds, role_seconds })
        };
        Some(ReplicaLoad { recent: window(300)?, hourly: window(3600)? })
    }
}

impl Admin {
    /// Returns the log directories of the connected broker.
    ///
    /// # Errors
    /// See [`ClientError`].
    pub async fn log_directories(&mut self) -> Result<Vec<LogDirectory>, ClientError> {
        read_directories(&self.connection.call(&describe_request()).await?)
    }

    /// Asks these brokers for their log directories, all at once. Uses the addresses that [`Admin::discover_brokers`] found.
    pub async fn log_directories_of(&mut self, brokers: &BTreeSet<NodeId>) -> ByBroker<Vec<LogDirectory>> {
        let requests = brokers.iter().map(|id| (*id, describe_request())).collect();
        self.call_brokers(requests, read_directories).await
    }

    /// Like [`Admin::log_directories`], with the bytes of deleted topics that each directory erases when it needs room.
    ///
    /// # Errors
    /// See [`ClientError`].
    pub async fn log_directories_with_trash(&mut self) -> Result<Vec<(LogDirectory, u64)>, ClientError> {
        read_with_trash(&self.connection.call(&describe_request()).await?)
    }

    /// Like [`Admin::log_directories_of`], with the sizes of [`Admin::log_directories_with_trash`].
    pub async fn log_directories_with_trash_of(
        &mut self,
        brokers: &BTreeSet<NodeId>,
    ) -> ByBroker<Vec<(LogDirectory, u64)>> {
        let requests = brokers.iter().map(|id| (*id, describe_request())).collect();
        self.call_brokers(requests, read_with_trash).await
    }

    /// Moves replicas of the connected broker to these directories. Returns the replicas whose move was rejected.
    ///
    /// # Errors
    /// See [`ClientError`].
    pub async fn move_replicas(
        &mut self,
        directories: &BTreeMap<String, BTreeSet<PartitionName>>,
    ) -> Result<BTreeMap<PartitionName, ClientError>, ClientError> {
        read_refusals(&self.connection.call(&move_request(directories)).await?)
    }

    /// Like [`Admin::move_replicas`], for several brokers at once. Uses the addresses that [`Admin::discover_brokers`] found.
    pub async fn move_replicas_of(
        &mut self,
        brokers: &BTreeMap<NodeId, BTreeMap<String, BTreeSet<PartitionName>>>,
    ) -> ByBroker<BTreeMap<PartitionName, ClientError>> {
        let requests = brokers.iter().map(|(id, directories)| (*id, move_request(directories))).collect();
        self.call_brokers(requests, read_refusals).await
    }
}

fn describe_request<'a>() -> DescribeLogDirsRequest<'a> {
    DescribeLogDirsRequest { topics: None, include_load: true, ..Default::default() }
}

fn read_directories(answer: &Answer<'_>) -> Result<Vec<LogDirectory>, ClientError> {
    Ok(read_with_trash(answer)?.into_iter().map(|(directory, _)| directory).collect())
}

fn read_with_trash(answer: &Answer<'_>) -> Result<Vec<(LogDirectory, u64)>, ClientError> {
    let response: DescribeLogDirsResponse<'_> = answer.read()?;
    check("DescribeLogDirs", response.error_code, None)?;
    let mut directories = Vec::new();
    for result in &response.results {
        let bytes = |bytes: i64| u64::try_from(bytes).ok();
        let mut directory = LogDirectory {
            path: result.log_dir.to_string(),
            is_offline: result.error_code != 0,
            is_cordoned: result.is_cordoned,
            space: bytes(result.total_bytes).zip(bytes(result.usable_bytes)),
            move_rate: bytes(response.move_rate),
            ..LogDirectory::default()
        };
        for topic in &result.topics {
            for partition in &topic.partitions {
                let name = (topic.name.to_string(), partition.partition_index);
                directory.loads.extend(ReplicaLoad::read(&partition.loads).map(|load| (name.clone(), load)));
                let place = if partition.is_future_key { &mut directory.arriving } else { &mut directory.replicas };
                place.insert(name, bytes(partition.partition_size).unwrap_or(0));
            }
        }
        directories.push((directory, bytes(result.trash_bytes).unwrap_or(0)));
    }
    Ok(directories)
}

fn move_request(directories: &BTreeMap<String, BTreeSet<PartitionName>>) -> AlterReplicaLogDirsRequest<'_> {
    let dirs = directories.iter().map(|(path, partitions)| {
        let topics = numbers_by_topic(partitions).into_iter();
        let topics =
            topics.map(|(name, numbers)| AlterReplicaLogDirTopic { name: name.into(), partitions: numbers.into() });
        AlterReplicaLogDir { path: path.into(), topics: topics.collect() }
    });
    AlterReplicaLogDirsRequest { dirs: dirs.collect() }
}

fn read_refusals(answer: &Answer<'_>) -> Result<BTreeMap<PartitionName, ClientError>, ClientError> {
    let response: AlterReplicaLogDirsResponse<'_> = answer.read()?;
    let mut refused = BTreeMap::new();
    for topic in &response.results {
        for partition in &topic.partitions {
            if let Err(error) = check("AlterReplicaLogDirs", partition.error_code, None) {
                refused.insert((topic.topic_name.to_string(), partition.partition_index), error);
            }
        }
    }
    Ok(refused)
}
