//! Describes a broker's log directories and moves replicas between them (KIP-113).

use std::collections::{BTreeMap, BTreeSet};

use ottla_wire::alter_replica_log_dirs_request::{
    AlterReplicaLogDir, AlterReplicaLogDirTopic, AlterReplicaLogDirsRequest,
};
use ottla_wire::{AlterReplicaLogDirsResponse, DescribeLogDirsRequest, DescribeLogDirsResponse};

use super::members::PartitionName;
use super::{Admin, check};
use crate::error::ClientError;

/// A log directory of the connected broker.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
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
}

impl Admin {
    /// Returns the log directories of the connected broker.
    ///
    /// # Errors
    /// See [`ClientError`].
    pub async fn log_directories(&mut self) -> Result<Vec<LogDirectory>, ClientError> {
        let answer = self.connection.call(&DescribeLogDirsRequest { topics: None }).await?;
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
                ..LogDirectory::default()
            };
            for topic in &result.topics {
                for partition in &topic.partitions {
                    let name = (topic.name.to_string(), partition.partition_index);
                    let place = if partition.is_future_key { &mut directory.arriving } else { &mut directory.replicas };
                    place.insert(name, bytes(partition.partition_size).unwrap_or(0));
                }
            }
            directories.push(directory);
        }
        Ok(directories)
    }

    /// Moves replicas of the connected broker to these directories. Returns the replicas whose move was rejected.
    ///
    /// # Errors
    /// See [`ClientError`].
    pub async fn move_replicas(
        &mut self,
        directories: &BTreeMap<String, BTreeSet<PartitionName>>,
    ) -> Result<BTreeMap<PartitionName, ClientError>, ClientError> {
        let dirs = directories.iter().map(|(path, partitions)| {
            let mut topics: BTreeMap<&str, Vec<i32>> = BTreeMap::new();
            partitions.iter().for_each(|(topic, number)| topics.entry(topic).or_default().push(*number));
            let topics = topics
                .into_iter()
                .map(|(name, partitions)| AlterReplicaLogDirTopic { name: name.into(), partitions: partitions.into() });
            AlterReplicaLogDir { path: path.into(), topics: topics.collect() }
        });
        let answer = self.connection.call(&AlterReplicaLogDirsRequest { dirs: dirs.collect() }).await?;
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
}
