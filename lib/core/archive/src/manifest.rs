//! The description of one backup. These types are stored, so a new field needs a default.

use std::collections::BTreeMap;

use ottla_records::crc::crc32c;
use ottla_records::{TimestampType, batches};
use serde::{Deserialize, Serialize};

use crate::excerpt::Excerpt;

/// The settings that a resource overrides.
pub type Config = BTreeMap<String, String>;
/// Topics by name.
pub type Topics = BTreeMap<String, Topic>;

/// A complete backup.
#[derive(Clone, Default, Serialize, Deserialize)]
pub struct Manifest {
    /// The point in time that it restores. Its logs reach a little further.
    pub time: i64,
    /// All topics except the brokers' internal ones.
    pub topics: Topics,
    /// The groups' offsets, read before [`Log::settled`].
    pub groups: BTreeMap<String, Group>,
    /// The offsets that transactions committed after that. Stored manifests call them journals.
    #[serde(default, rename = "journals")]
    pub excerpts: Vec<Excerpt>,
    /// Everything else.
    pub metadata: Metadata,
    /// Messages about data that the backup lacks.
    pub warnings: Vec<String>,
}

/// A topic with its records.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Topic {
    /// The id, which tells a recreated topic from its predecessor.
    pub id: String,
    /// The replication factor.
    pub replicas: usize,
    /// Its own settings.
    pub config: Config,
    /// Its own or inherited values of [`crate::defaults::KEYS`]. Empty in the backups of older releases.
    #[serde(default)]
    pub effective: Config,
    /// The effective `delete.retention.ms`, if the topic is compacted.
    pub tombstone_ms: Option<i64>,
    /// The partitions, by number.
    pub logs: Vec<Log>,
}

/// The copy of a partition: its batches and transaction markers, without aborted batches.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Log {
    /// The log start offset.
    pub start: i64,
    /// All records below this offset were committed before the backup's time, whatever their timestamps say.
    pub settled: i64,
    /// All batches below this offset were written before the backup's time, whatever their timestamps say.
    #[serde(default)]
    pub decided: i64,
    /// The offset at which the next backup continues.
    pub end: i64,
    /// The leader epoch before `end`, with which the leader detects a truncation.
    pub epoch: Option<i32>,
    /// When a truncation was last found. Copies that differ in this may have different records at one offset.
    pub truncated_at: Option<i64>,
    /// When the last round that copied it began; 0 for a new copy.
    pub copied_at: i64,
    /// The offset after the last one that had no record when it was copied; 0 if all had one.
    #[serde(default)]
    pub gap_end: i64,
    /// Set from a gap until the chunks are known to hold no record that the partition has lost.
    #[serde(default)]
    pub may_lack_tombstones: bool,
    /// The offset below which the leader had removed tombstones at the last fetch, and its stamp for that state.
    pub removals: Option<(i64, i64)>,
    /// The size after the partition was last copied from its start.
    pub full_bytes: u64,
    /// The chunks, in the order of their offsets.
    pub chunks: Vec<Chunk>,
    /// The chunks beyond `end`, if a transaction was open there. They lack the open transactions, so no backup continues them.
    #[serde(default)]
    pub tail: Vec<Chunk>,
}

/// An object with whole batches of one partition, in Kafka's format.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Chunk {
    /// The run that uploaded it.
    pub run: String,
    /// Its number within that run.
    pub number: u64,
    /// True if it was uploaded for a [`Log::tail`], and so lies in another folder.
    #[serde(default)]
    pub is_tail: bool,
    /// The offset after its last batch.
    pub end: i64,
    /// The timestamp of its first record.
    pub first_time: Option<i64>,
    /// Whether it holds a transaction marker.
    pub has_markers: bool,
    /// The number of its records and markers; 0 if an older release has described it.
    #[serde(default)]
    pub records: i64,
    /// Its size.
    pub bytes: u64,
    /// Its CRC-32C. The batches' own checksums do not cover their offsets.
    pub crc: u32,
}

/// The progress of a group.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Group {
    /// Whether the offsets are the start offsets of a share group.
    pub is_share: bool,
    /// The offsets.
    pub commits: Vec<Commit>,
}

/// A group's offset in one partition.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Commit {
    /// The topic's name.
    pub topic: String,
    /// The partition's number.
    pub partition: i32,
    /// The next offset to read.
    pub offset: i64,
    /// The text that the consumer has attached.
    pub metadata: String,
}

/// Settings, permissions and users. Enums have the codes of Kafka's protocol.
#[derive(Clone, Default, Serialize, Deserialize)]
pub struct Metadata {
    /// The resource type, name and settings of the brokers' default, of groups, and of client metrics subscriptions.
    pub configs: Vec<(i8, String, Config)>,
    /// Settings from the brokers' files, which a restore can only compare.
    #[serde(default)]
    pub fixed: Config,
    /// The access rules.
    pub acls: Vec<Acl>,
    /// The client quotas.
    pub quotas: Vec<Quota>,
    /// The SCRAM credentials.
    pub users: Vec<User>,
}

/// An access rule.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[expect(missing_docs, reason = "the fields of Kafka's AccessControlEntryRecord")]
pub struct Acl {
    pub resource_type: i8,
    pub name: String,
    pub pattern_type: i8,
    pub principal: String,
    pub host: String,
    pub operation: i8,
    pub permission: i8,
}

/// The quotas of one entity.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Quota {
    /// The names by entity type; `None` is the default entity.
    pub entity: BTreeMap<String, Option<String>>,
    /// The limits.
    pub limits: BTreeMap<String, f64>,
}

/// A SCRAM credential. It does not implement `Debug`, to keep it out of logs.
#[derive(Clone, Serialize, Deserialize)]
#[expect(missing_docs, reason = "the fields of Kafka's UserScramCredentialRecord")]
pub struct User {
    pub name: String,
    pub mechanism: i8,
    pub iterations: u32,
    pub salt: Vec<u8>,
    pub stored_key: Vec<u8>,
    pub server_key: Vec<u8>,
}

impl Manifest {
    /// Returns the chunks of all partitions.
    pub fn chunks(&self) -> impl Iterator<Item = &Chunk> {
        self.topics.values().flat_map(|topic| &topic.logs).flat_map(|log| log.chunks.iter().chain(&log.tail))
    }

    /// Returns the size of all chunks.
    pub fn bytes(&self) -> u64 {
        self.chunks().map(|chunk| chunk.bytes).sum()
    }
}

impl Chunk {
    /// Describes whole batches.
    pub fn describe(run: &str, number: u64, bytes: &[u8]) -> Chunk {
        let mut chunk =
            Chunk { run: run.to_owned(), number, bytes: bytes.len() as u64, crc: crc32c(bytes), ..Chunk::default() };
        for header in batches(bytes).map_while(Result::ok).map(|batch| *batch.header()) {
            chunk.end = header.next_offset().0;
            chunk.records += i64::from(header.records_count);
            chunk.has_markers |= header.attributes.is_control();
            let first = match header.attributes.timestamp_type() {
                TimestampType::LogAppendTime => header.max_timestamp,
                // Compaction may have replaced the base timestamp with the later delete horizon.
                TimestampType::CreateTime => header.base_timestamp.min(header.max_timestamp),
            };
            chunk.first_time.get_or_insert(first.0);
        }
        chunk
    }

    /// Returns whether these are the bytes that were described.
    pub fn matches(&self, bytes: &[u8]) -> bool {
        bytes.len() as u64 == self.bytes && crc32c(bytes) == self.crc
    }
}
