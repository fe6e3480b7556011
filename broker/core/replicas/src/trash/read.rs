//! Reads the replicas in the trash, up to their log ends.
//!
//! A log is opened on demand, as a partition that is in no table and has no leader. So nothing appends to it, retains or
//! compacts it, and tiered storage reads for it as for any other.

use std::path::Path;
use std::sync::Arc;

use ottla_commit_log::{AbortedTransaction, Checkpointed, Log, ReadError, ReadLimits, Span};
use ottla_config::Properties;
use ottla_config::memory::Part;
use ottla_metadata::decide::memory::replica_bytes;
use ottla_metadata::image::Partition as Described;
use ottla_vocabulary::{Duration, Instant, Offset, PartitionIndex, TopicId, TopicName, TopicPartition};
use ottla_waiting::{BoxFuture, Charge, Lock, Work, before, ranks};
use ottla_wire::ErrorCode;

use super::{Bin, Trash, WAIT_MAX};
use crate::partition::{Followers, Isolation, Partition, read_code};
use crate::settings;
use crate::tiered::{Remote, Tiered, loaded};

/// The size of a read, unless its first batch is larger. The records are copied into the response.
const READ_BYTES: u32 = 1 << 20;
/// The number of open logs in a directory. Each holds its producers in memory.
const OPEN_MAX: usize = 16;
/// The time after which an unused log is closed.
const IDLE_MAX: Duration = Duration::from_secs(60);

type Key = (TopicId, PartitionIndex);

/// Consecutive batches of a replica in the trash.
#[derive(Debug, Default)]
pub struct TrashedRecords {
    /// The batches as they are stored.
    pub bytes: Vec<u8>,
    /// The aborted transactions that overlap them.
    pub aborted: Vec<AbortedTransaction>,
}

/// The open logs of one directory's trash, the least recently used first. The lock is held while one is opened.
pub(super) struct Readers(Lock<Vec<Reader>>);

struct Reader {
    key: Key,
    partition: Arc<Partition>,
    used: Instant,
    /// The partition charges its producers itself.
    _charge: Charge,
}

impl Readers {
    pub(super) fn new() -> Readers {
        Readers(Lock::new(ranks::RECOVERY, Vec::new()))
    }

    pub(super) fn close_idle(&self, now: Instant) {
        self.0.with(|readers| readers.retain(|reader| now < reader.used + IDLE_MAX));
    }

    /// Closes the logs of a topic, and waits for their running reads.
    pub(super) fn close(&self, id: TopicId) {
        let closed: Vec<Reader> = self.0.with(|readers| readers.extract_if(.., |reader| reader.key.0 == id).collect());
        closed.into_iter().for_each(|reader| drop(reader.partition.close()));
    }
}

impl Trash {
    /// Reads the replica of a deleted partition in a log directory. The result is empty if no batch follows the offset.
    pub fn read(&self, path: &str, key: Key, offset: Offset) -> BoxFuture<Result<TrashedRecords, ErrorCode>> {
        let bin = match self.directories.iter().find(|directory| directory.path == Path::new(path)) {
            Some(directory) => self.bin(directory.place).cloned().ok_or(ErrorCode::KafkaStorageError),
            None => Err(ErrorCode::LogDirNotFound),
        };
        Box::pin(async move {
            let bin = bin?;
            let read = before(bin.env.disks.sleep(WAIT_MAX), bin.read(key, offset));
            read.await.unwrap_or(Err(ErrorCode::RequestTimedOut))
        })
    }
}

impl Bin {
    async fn read(self: &Arc<Self>, key: Key, offset: Offset) -> Result<TrashedRecords, ErrorCode> {
        let disk = self.directory.disk;
        let this = Arc::clone(self);
        let partition = self.env.disks.run_cancellable(disk, Work::Read, move || this.reader(key)).await?;
        let limits = ReadLimits { upper_bound: partition.log_end(), bytes_max: READ_BYTES, at_least_one: true };
        let mut offloaded = None;
        if partition.is_offloaded(offset) {
            let tiered = Tiered::of(&partition).ok_or(ErrorCode::KafkaStorageError)?;
            let batches = loaded(|notify| tiered.read(offset, Isolation::ReadCommitted, limits, notify)).await?;
            // An empty answer would make the client skip the local records.
            let batches = batches.ok_or(ErrorCode::KafkaStorageError)?;
            let aborted: Vec<AbortedTransaction> = batches.aborted().collect();
            offloaded = Some((batches.span, aborted));
        }
        let read = self.env.disks.run_cancellable(disk, Work::Read, move || {
            let found = match offloaded {
                Some(found) => Ok(Some(found)),
                None => partition.with_log(|log| find(log, offset, limits)).ok_or(ErrorCode::UnknownTopicId)?,
            };
            let copied = found.and_then(|found| match found {
                Some((span, aborted)) => Ok(TrashedRecords { bytes: span.read()?, aborted }),
                None => Ok(TrashedRecords::default()),
            });
            copied.map_err(|error| read_code(&error, &partition.name))
        });
        read.await
    }

    fn reader(&self, key: Key) -> Result<Arc<Partition>, ErrorCode> {
        self.readers.0.with(|readers| {
            let partition = match readers.iter().position(|reader| reader.key == key) {
                Some(position) => readers.remove(position).partition,
                None => self.open_log(key)?,
            };
            if OPEN_MAX <= readers.len() {
                readers.remove(0);
            }
            let used = self.env.now().instant;
            let charge = self.env.view.usage(Part::Partitions).charge(replica_bytes(&partition.name.topic));
            readers.push(Reader { key, partition: Arc::clone(&partition), used, _charge: charge });
            Ok(partition)
        })
    }

    fn open_log(&self, (id, index): Key) -> Result<Arc<Partition>, ErrorCode> {
        if !self.is_usable() {
            return Err(ErrorCode::KafkaStorageError);
        }
        if !self.is_open() {
            return Err(ErrorCode::RequestTimedOut);
        }
        let found = self.inventory.contents.with(|contents| {
            let topic = contents.topics.get(&id)?;
            let name = TopicPartition::new(TopicName::new(&topic.note.read().name).ok()?, index);
            Some((name, topic.replicas.iter().find(|replica| replica.index == index)?.clone()))
        });
        let (name, replica) = found.ok_or(ErrorCode::UnknownTopicId)?;
        let noted = replica.note.read().replicas.iter().next().ok_or(ErrorCode::UnknownTopicId)?;
        let start = Offset(noted.log_start_offset);
        let end = Offset(noted.log_end_offset);
        // A follower's high watermark lags, so records beyond it may have been acknowledged.
        let checkpointed = Checkpointed {
            clean_stop: true,
            recovery_point: end,
            log_start: start,
            high_watermark: end,
            ..Checkpointed::default()
        };
        let settings = settings::of_overrides(&self.env.view.config(), &Properties::new(), &name.topic);
        let now = self.env.now();
        let directory = Arc::clone(&self.directory);
        let folder = directory.path.join(&replica.folder);
        let opened = Log::open(Arc::clone(&self.env.files), folder, Arc::clone(&settings.log), checkpointed, now);
        let (log, _) = opened.map_err(|error| read_code(&error.into(), &name))?;
        if log.log_end() < end || start < log.partition_start() {
            tracing::error!(partition = %name, "a replica in the trash has lost records since its deletion");
            return Err(ErrorCode::CorruptMessage);
        }
        let followers = Followers::new(self.env.node_id(), Described::default(), now.instant);
        let remote = self.tier.as_ref().map(|tier| Remote::new(tier, id, index, Some(replica.folder.clone())));
        let partition = Arc::new(Partition::new(name, directory, settings, Arc::default(), followers, remote));
        partition.open(log);
        Ok(partition)
    }
}

fn find(
    log: &mut Log,
    offset: Offset,
    limits: ReadLimits,
) -> Result<Option<(Span, Vec<AbortedTransaction>)>, ReadError> {
    let Some(span) = log.read(offset, limits)? else { return Ok(None) };
    let aborted = log.aborted_transactions_in(&span, offset, limits.upper_bound)?;
    Ok(Some((span, aborted)))
}
