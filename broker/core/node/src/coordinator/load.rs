//! Reading a coordinator's partition from its start to its end.
//!
//! A record that cannot be read ends the loading: a coordinator that had skipped a generation, an offset or a transaction would
//! give wrong answers. Only kinds of records that are not known at all are skipped, as Kafka does: a newer release may have been here.

use ottla_commit_log::{FileError, Files, ReadError, ReadLimits};
use ottla_records::{BatchError, BatchView, ControlRecordType, Decompressor, batches};
use ottla_vocabulary::{Offset, ProducerId};

use crate::partition::Partition;

/// An entry of a coordinator's partition.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Entry<'a> {
    /// A record. It has a producer if it is part of a transaction.
    Record { offset: Offset, producer: Option<ProducerId>, key: &'a [u8], value: Option<&'a [u8]> },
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

/// Coordinators write batches of at most max.message.bytes; what claims to unpack to more than this is not theirs.
const UNPACKED_BYTES_MAX: usize = 256 << 20;

/// Why a partition could not be read. Whatever the reason, it has no coordinator.
#[derive(Debug, thiserror::Error)]
pub(crate) enum LoadError {
    /// Its log was closed or removed, or the disk refused to open it.
    #[error("the log is not open")]
    NotOpen,
    /// The log does not have what it should.
    #[error(transparent)]
    Read(#[from] ReadError),
    /// The disk refused.
    #[error(transparent)]
    Storage(#[from] FileError),
    /// A batch is not what was written.
    #[error("at offset {0}: {1}")]
    Batch(Offset, BatchError),
    /// A record is none that a coordinator writes.
    #[error("at offset {0}: {1}")]
    Record(Offset, Box<dyn std::error::Error>),
    /// A record says nothing of what it is about.
    #[error("at offset {0}: a record without a key")]
    NoKey(Offset),
    /// The file ends where the log says that there is more.
    #[error("at offset {0}: there should be more")]
    Short(Offset),
}

/// What reading a partition came to.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Loaded {
    /// Records that were replayed.
    pub(crate) records: u64,
    /// Records of kinds that are not known, and stay where they are.
    pub(crate) unknown: u64,
}

/// Replays the partition, `bytes_max` at a time; a batch that is larger is read whole.
pub(super) fn load<F: Files>(
    partition: &Partition<F>,
    bytes_max: u32,
    mut replay: impl FnMut(Entry<'_>) -> Replayed,
) -> Result<Loaded, LoadError> {
    let mut loading = Loading::default();
    let mut reached = None;
    loop {
        // The lock is held to find the bytes and not while they are read: producers of other groups go on.
        let (from, span) = {
            let read = partition.with_log(|log| {
                let from = reached.unwrap_or(log.log_start());
                let limits = ReadLimits { upper_bound: log.log_end(), bytes_max, at_least_one: true };
                Ok::<_, LoadError>((from, log.read(from, limits)?))
            });
            read.ok_or(LoadError::NotOpen)??
        };
        let Some(span) = span else { return Ok(loading.loaded) };
        let bytes = span.read()?;
        for batch in batches(&bytes) {
            let at = reached.unwrap_or(from);
            let batch = batch.map_err(|error| LoadError::Batch(at, error))?;
            loading.replay(&batch, &mut replay)?;
            reached = Some(batch.header().last_offset().next());
        }
        if reached.is_none_or(|reached| reached <= from) {
            return Err(LoadError::Short(from));
        }
    }
}

#[derive(Default)]
struct Loading {
    loaded: Loaded,
    decompressor: Decompressor,
}

impl Loading {
    fn replay(
        &mut self,
        batch: &BatchView<'_>,
        replay: &mut impl FnMut(Entry<'_>) -> Replayed,
    ) -> Result<(), LoadError> {
        let header = batch.header();
        let broken = |error| LoadError::Batch(header.base_offset, error);
        batch.check_crc().map_err(broken)?;
        for record in batch.records(&mut self.decompressor, UNPACKED_BYTES_MAX).map_err(broken)? {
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
                Entry::Record { offset, producer, key, value: record.value }
            };
            let kind = replay(entry).map_err(|error| LoadError::Record(offset, error))?;
            self.loaded.records += 1;
            self.loaded.unknown += u64::from(kind == Kind::Unknown);
        }
        Ok(())
    }
}
