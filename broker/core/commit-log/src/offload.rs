//! Offloading: removing segments from the disk whose records stay part of the partition, in tiered storage.
//!
//! ```text
//! partition start ≤ log start ≤ log end
//!          offloaded       local
//! ```
//!
//! One file describes the offloaded part. It is durable before a segment is removed, because a replica that forgot
//! that part would, as a leader, have it deleted. The caller knows what the store holds.

use std::ops::Range;
use std::path::Path;

use crc_fast::{CrcAlgorithm, checksum};
use ottla_vocabulary::{LeaderEpoch, Now, Offset, Timestamp};

use crate::epoch_history::EpochHistory;
use crate::files::{Durability, FileError, FileFault, FileOperation, Files, read_whole, replace_whole};
use crate::log::Log;
use crate::meta_properties;
use crate::producer_snapshot;
use crate::producer_state::ProducerState;
use crate::recover::is_valid_gap;

/// The name of the file in the partition's folder.
pub(crate) const FILE: &str = "offloaded-checkpoint";
const VERSION: u8 = 0;

/// A summary of the records that are only in tiered storage.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Offloaded {
    /// Their epochs. The first one starts at the start of the partition.
    pub epochs: EpochHistory,
    /// The offset after the last of them.
    pub end: Offset,
    /// The producer snapshot at `end`, or nothing.
    pub producers: Vec<u8>,
}

/// A local segment.
#[derive(Clone, Debug)]
pub struct LocalSegment {
    /// Its offsets.
    pub offsets: Range<Offset>,
    /// The time from which its age counts.
    pub latest: Timestamp,
    /// The size of all later segments.
    pub bytes_after: u64,
    /// Whether it is still written.
    pub is_active: bool,
}

impl Offloaded {
    /// Encodes a version, the end, the counted epochs, the snapshot and a CRC-32C, all big-endian.
    pub fn render(&self) -> Vec<u8> {
        let mut bytes = vec![VERSION];
        bytes.extend(self.end.0.to_be_bytes());
        bytes.extend((self.epochs.entries().len() as u32).to_be_bytes());
        for entry in self.epochs.entries() {
            bytes.extend(entry.epoch.0.to_be_bytes());
            bytes.extend(entry.start.0.to_be_bytes());
        }
        bytes.extend(&self.producers);
        bytes.extend(crc(&bytes).to_be_bytes());
        bytes
    }

    /// Decodes the result of [`Offloaded::render`], unless it is corrupt.
    pub fn parse(bytes: &[u8]) -> Option<Offloaded> {
        let (bytes, _) = bytes.split_last_chunk().filter(|(bytes, sum)| crc(bytes).to_be_bytes() == **sum)?;
        let (end, rest) = bytes.strip_prefix(&[VERSION])?.split_first_chunk()?;
        let (count, mut rest) = rest.split_first_chunk()?;
        let mut epochs = EpochHistory::default();
        for _ in 0..u32::from_be_bytes(*count) {
            let (epoch, after) = rest.split_first_chunk()?;
            let (start, after) = after.split_first_chunk()?;
            epochs.assign(LeaderEpoch(i32::from_be_bytes(*epoch)), Offset(i64::from_be_bytes(*start)));
            rest = after;
        }
        Some(Offloaded { epochs, end: Offset(i64::from_be_bytes(*end)), producers: rest.to_vec() })
    }

    pub(crate) fn read(files: &dyn Files, folder: &Path) -> Result<Box<Offloaded>, FileError> {
        let path = folder.join(FILE);
        let bytes = read_whole(files, &path, 2 * producer_snapshot::BYTES_MAX)?.unwrap_or_default();
        let corrupt = || FileError::new(FileOperation::Read, &path, FileFault::Io("the file is corrupt".to_owned()));
        Offloaded::parse(&bytes).map(Box::new).ok_or_else(corrupt)
    }

    pub(crate) fn write(&self, files: &dyn Files, folder: &Path) -> Result<(), FileError> {
        meta_properties::mark_tiered(files, folder)?;
        replace_whole(files, &folder.join(FILE), &self.render(), Durability::Synced)
    }

    pub(crate) fn producers_before(&self, log_end: Offset) -> Option<ProducerState> {
        producer_snapshot::parse(self.end, &self.producers).ok().filter(|_| self.end <= log_end)
    }
}

/// Returns the CRC-32C of some bytes.
pub fn crc(bytes: &[u8]) -> u32 {
    checksum(CrcAlgorithm::Crc32Iscsi, bytes) as u32
}

impl Log {
    /// Returns whether the partition has records before the log start.
    pub fn has_offloaded(&self) -> bool {
        self.offloaded.is_some()
    }

    /// Returns the first offset of the partition, which clients know as its log start offset.
    pub fn partition_start(&self) -> Offset {
        let first = self.offloaded.as_ref().and_then(|part| part.epochs.entries().first());
        first.map_or(self.log_start, |first| first.start)
    }

    /// Returns the epoch of the last record, which may be offloaded.
    pub fn last_epoch(&self) -> Option<LeaderEpoch> {
        self.epochs.latest().or_else(|| self.offloaded.as_ref()?.epochs.latest()).map(|latest| latest.epoch)
    }

    /// Returns the epochs from the start of the partition up to an offset.
    pub fn epochs_before(&self, end: Offset) -> EpochHistory {
        let (mut epochs, start) = (EpochHistory::default(), self.partition_start());
        for (place, entry) in self.all_epochs().entries().iter().enumerate() {
            // A replica that started in a gap knows its first epoch only from its first batch on.
            epochs.assign(entry.epoch, if place == 0 { entry.start.min(start) } else { entry.start });
        }
        epochs.truncate_from_end(end);
        epochs
    }

    pub(crate) fn all_epochs(&self) -> EpochHistory {
        let mut epochs = self.offloaded.as_ref().map(|part| part.epochs.clone()).unwrap_or_default();
        for entry in self.epochs.entries() {
            epochs.assign(entry.epoch, entry.start);
        }
        epochs
    }

    /// Describes the segment with an offset, or returns `None` at the log end.
    ///
    /// # Errors
    /// If its latest timestamp cannot be read.
    pub fn local_segment(&mut self, offset: Offset) -> Result<Option<LocalSegment>, FileError> {
        if self.log_end <= offset {
            return Ok(None);
        }
        let index = self.segment_of(offset);
        let later = &self.segments[index + 1..];
        let (end, is_active) = (later.first().map_or(self.log_end, |next| next.base()), later.is_empty());
        let bytes_after = later.iter().map(|segment| u64::from(segment.size())).sum();
        let (place, segment) = self.segment(index);
        let latest = segment.retained_since(place, is_active)?;
        Ok(Some(LocalSegment { offsets: segment.base()..end, latest, bytes_after, is_active }))
    }

    /// Returns whether compaction or an import explains why these offsets at the end of a segment have no batch.
    pub fn explains_gap(&self, gap: Range<Offset>) -> bool {
        // DeleteRecords may have left only the end of the gap.
        let start =
            if gap.start == self.log_start { self.segments[self.segment_of(gap.start)].base() } else { gap.start };
        is_valid_gap(start, gap.end, self.cleaned)
    }

    /// Returns what another log needs to continue at an offset. Only the end of a segment has a producer snapshot.
    ///
    /// # Errors
    /// On an I/O error.
    pub fn state_at(&self, end: Offset) -> Result<Offloaded, FileError> {
        let snapshot = read_whole(&*self.files, &self.snapshot_path(end), producer_snapshot::BYTES_MAX)?;
        let producers = snapshot.filter(|bytes| producer_snapshot::parse(end, bytes).is_ok()).unwrap_or_default();
        Ok(Offloaded { epochs: self.epochs_before(end), end, producers })
    }

    /// Removes the committed and synced segments that end at or before an offset, and returns how many. The start of
    /// the partition stays.
    ///
    /// # Errors
    /// On an I/O error.
    pub fn offload(&mut self, before: Offset, now: Now) -> Result<usize, FileError> {
        let mut count = self.segment_of(before.min(self.high_watermark).min(self.recovery_point));
        let mut part = self.state_at(self.segments[count].base())?;
        if part.end <= self.log_start || part.epochs.epoch_of(self.partition_start()).is_none() {
            return Ok(0);
        }
        self.check_writable()?;
        if let Err(error) = part.write(&*self.files, &self.folder) {
            // This is how a full disk gets space again. The old file will do for one segment without a new epoch:
            // whether or not its removal survives a crash, the log has no hole.
            (count, part) = (1, self.state_at(self.segments[1].base().max(self.log_start))?);
            let is_described = self.offloaded.as_ref().is_some_and(|known| known.epochs == part.epochs);
            if error.fault != FileFault::Full || error.act == FileOperation::Sync || !is_described {
                return Err(self.noted(error));
            }
            self.files.sync_folder(&self.folder).map_err(|error| self.noted(error))?;
        }
        let end = part.end;
        self.offloaded = Some(Box::new(part));
        let started = self.start_locally_at(end);
        self.retire_segments(count, now).map_err(|error| self.noted(error))?;
        started.map(|()| count)
    }

    /// Empties the log, and continues it after an offloaded part. A crash leaves either the old log or the new one.
    ///
    /// # Errors
    /// On an I/O error.
    ///
    /// # Panics
    /// Unless the part ends after the log.
    pub fn continue_after(&mut self, part: Offloaded, now: Now) -> Result<(), FileError> {
        assert!(self.log_end < part.end, "recovery empties only a log that ends before its start");
        self.check_writable()?;
        let end = part.end;
        let continued = part.write(&*self.files, &self.folder).and_then(|()| {
            self.offloaded = Some(Box::new(part));
            self.try_reset_to(end, now)?;
            self.reload_producers(now)?;
            self.take_snapshot(end)?;
            // If a crash brought an old segment back, recovery would drop everything after the gap.
            self.files.sync_folder(&self.folder)
        });
        continued.inspect_err(|error| self.fail(error))
    }

    /// Gives up the offloaded records before an offset.
    pub(crate) fn trim_offloaded(&mut self, start: Offset) -> Result<(), FileError> {
        let Some(part) = self.offloaded.as_ref().filter(|_| self.partition_start() < start) else { return Ok(()) };
        if self.log_start <= start {
            return self.forget_offloaded();
        }
        let mut part = part.clone();
        part.epochs.truncate_from_start(start);
        if part.end < self.log_start {
            (part.end, part.producers) = (self.log_start, Vec::new());
        }
        part.write(&*self.files, &self.folder)?;
        self.offloaded = Some(part);
        Ok(())
    }

    pub(crate) fn forget_offloaded(&mut self) -> Result<(), FileError> {
        if self.offloaded.is_some() {
            // Without the file, the first segment decides where the partition starts.
            self.files.sync_folder(&self.folder)?;
            self.files.remove(&self.folder.join(FILE))?;
            self.files.sync_folder(&self.folder)?;
            self.offloaded = None;
        }
        Ok(())
    }
}
