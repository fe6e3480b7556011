//! Replays a coordinator's partition from start to end.
//!
//! An unreadable record fails the load, because a coordinator that skipped a generation, an offset or a transaction
//! would give wrong answers. Like Kafka, it skips only unknown record types, which a newer release may have written.

use ottla_commit_log::{FileError, ReadError, ReadLimits};
use ottla_records::{BatchError, BatchView, ControlRecordType, Decompressor, Headers, stored_batches};
use ottla_replicas::partition::Partition;
use ottla_vocabulary::{Offset, ProducerId, Timestamp};

/// An entry of a coordinator's partition.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Entry<'a> {
    /// A record. It has a producer if it is part of a transaction.
    Record {
        offset: Offset,
        /// The time of its batch.
        written_at: Timestamp,
        producer: Option<ProducerId>,
        key: &'a [u8],
        value: Option<&'a [u8]>,
        headers: Headers<'a>,
    },
    /// The end of a transaction.
    Marker { producer: ProducerId, commits: bool },
}

/// Whether a shard knows the kind of an entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    Known,
    Unknown,
}

/// The result of applying an entry to a shard.
pub(crate) type Replayed = Result<Kind, Box<dyn std::error::Error>>;

/// The limit for a decompressed batch. Coordinators never write batches that come close to it.
const UNPACKED_BYTES_MAX: usize = 256 << 20;

/// Why a partition could not be loaded, which leaves it without a coordinator.
#[derive(Debug, thiserror::Error)]
pub(crate) enum LoadError {
    /// The log was closed or deleted, or failed to open.
    #[error("the log is not open")]
    NotOpen,
    /// The log cannot serve the read.
    #[error(transparent)]
    Read(#[from] ReadError),
    /// A file operation failed.
    #[error(transparent)]
    Storage(#[from] FileError),
    /// A batch is corrupt.
    #[error("at offset {0}: {1}")]
    Batch(Offset, BatchError),
    /// A record cannot be decoded or applied.
    #[error("at offset {0}: {1}")]
    Record(Offset, Box<dyn std::error::Error>),
    /// A record has no key.
    #[error("at offset {0}: a record without a key")]
    NoKey(Offset),
    /// The file ends before the log end offset.
    #[error("at offset {0}: the file ends before the log does")]
    Short(Offset),
}

/// The statistics of a load.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Loaded {
    /// The number of records replayed.
    pub(crate) records: u64,
    /// The number of skipped records of unknown types.
    pub(crate) unknown: u64,
}

/// Replays the partition in reads of `bytes_max`. A larger batch is read whole.
pub(crate) fn load(
    partition: &Partition,
    bytes_max: u32,
    mut replay: impl FnMut(Entry<'_>) -> Replayed,
) -> Result<Loaded, LoadError> {
    let _kept = partition.keep_tombstones().ok_or(LoadError::NotOpen)?;
    let (mut loaded, mut decompressor) = (Loaded::default(), Decompressor::default());
    let mut reached = None;
    loop {
        // The lock is held only to locate the bytes, not while they are read.
        let (from, span) = {
            let read = partition.with_log(|log| {
                let from = reached.unwrap_or(log.log_start());
                let limits = ReadLimits { upper_bound: log.log_end(), bytes_max, at_least_one: true };
                Ok::<_, LoadError>((from, log.read(from, limits)?))
            });
            read.ok_or(LoadError::NotOpen)??
        };
        let Some(span) = span else { return Ok(loaded) };
        let bytes = span.read()?;
        for batch in stored_batches(&bytes) {
            let at = reached.unwrap_or(from);
            let batch = batch.map_err(|error| LoadError::Batch(at, error))?;
            replay_batch(&batch, &mut decompressor, &mut loaded, &mut replay)?;
            reached = Some(batch.header().last_offset().next());
        }
        if reached.is_none_or(|reached| reached <= from) {
            return Err(LoadError::Short(from));
        }
    }
}

fn replay_batch(
    batch: &BatchView<'_>,
    decompressor: &mut Decompressor,
    loaded: &mut Loaded,
    replay: &mut impl FnMut(Entry<'_>) -> Replayed,
) -> Result<(), LoadError> {
    let header = batch.header();
    let broken = |error| LoadError::Batch(header.base_offset, error);
    batch.check_crc().map_err(broken)?;
    for record in batch.records(decompressor, UNPACKED_BYTES_MAX).map_err(broken)? {
        let record = record.map_err(broken)?;
        let (offset, producer) = (record.offset, header.producer_id);
        let entry = if header.attributes.is_control() {
            match ControlRecordType::of(&record) {
                Some(ControlRecordType::Commit) => Entry::Marker { producer, commits: true },
                Some(ControlRecordType::Abort) => Entry::Marker { producer, commits: false },
                _ => continue,
            }
        } else {
            let key = record.key.ok_or(LoadError::NoKey(offset))?;
            let producer = header.attributes.is_transactional().then_some(producer);
            let written_at = header.max_timestamp;
            Entry::Record { offset, written_at, producer, key, value: record.value, headers: record.headers }
        };
        let kind = replay(entry).map_err(|error| LoadError::Record(offset, error))?;
        loaded.records += 1;
        loaded.unknown += u64::from(kind == Kind::Unknown);
    }
    Ok(())
}
