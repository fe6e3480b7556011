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

use ottla_records::crc::crc32c;
use ottla_vocabulary::{LeaderEpoch, Now, Offset, Timestamp};

use crate::epoch_history::{EpochHistory, EpochStart};
use crate::files::{Durability, FileError, FileFault, FileOperation, Files, read_whole, replace_whole};
use crate::log::Log;
use crate::meta_properties;
use crate::producer_snapshot;
use crate::producer_state::ProducerState;
use crate::read::ReadError;
use crate::recover::is_valid_gap;

/// The name of the file in the partition's folder.
pub(crate) const FILE: &str = "offloaded-checkpoint";
const VERSION: u8 = 0;
/// Marks a first entry of the epochs that holds a timestamp. Older builds drop it, because the next entry contradicts it.
const LATEST: LeaderEpoch = LeaderEpoch(i32::MAX);

/// A summary of the records that are only in tiered storage.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Offloaded {
    /// Their epochs. The first one starts at the start of the partition.
    pub epochs: EpochHistory,
    /// The offset after the last of them.
    pub end: Offset,
    /// The producer snapshot at `end`, or nothing.
    pub producers: Vec<u8>,
    /// An upper bound of their timestamps, with which they can expire while the store is away.
    pub latest: Option<Timestamp>,
}

/// A local segment.
#[derive(Clone, Debug)]
pub struct LocalSegment {
    /// Its offsets.
    pub offsets: Range<Offset>,
    /// The time from which its age counts.
    pub latest: Timestamp,
    /// The time of its last write.
    pub written: Timestamp,
    /// The size of all later segments.
    pub bytes_after: u64,
    /// Whether it is still written.
    pub is_active: bool,
}

impl Offloaded {
    /// Describes records of unknown age.
    pub fn new(epochs: EpochHistory, end: Offset, producers: Vec<u8>) -> Offloaded {
        Offloaded { epochs, end, producers, latest: None }
    }

    /// Encodes a version, the end, the counted epochs, the snapshot and a CRC-32C, all big-endian.
    pub fn render(&self) -> Vec<u8> {
        let mut bytes = vec![VERSION];
        bytes.extend(self.end.0.to_be_bytes());
        let latest =
            self.epochs.latest().and(self.latest).map(|time| EpochStart { epoch: LATEST, start: Offset(time.0) });
        let entries = latest.iter().chain(self.epochs.entries());
        bytes.extend((entries.clone().count() as u32).to_be_bytes());
        for entry in entries {
            bytes.extend(entry.epoch.0.to_be_bytes());
            bytes.extend(entry.start.0.to_be_bytes());
        }
        bytes.extend(&self.producers);
        bytes.extend(crc32c(&bytes).to_be_bytes());
        bytes
    }

    /// Decodes the result of [`Offloaded::render`], unless it is corrupt.
    pub fn parse(bytes: &[u8]) -> Option<Offloaded> {
        let (bytes, _) = bytes.split_last_chunk().filter(|(bytes, sum)| crc32c(bytes).to_be_bytes() == **sum)?;
        let (end, rest) = bytes.strip_prefix(&[VERSION])?.split_first_chunk()?;
        let (count, mut rest) = rest.split_first_chunk()?;
        let mut epochs = EpochHistory::default();
        let mut latest = None;
        for _ in 0..u32::from_be_bytes(*count) {
            let (epoch, after) = rest.split_first_chunk()?;
            let (start, after) = after.split_first_chunk()?;
            match LeaderEpoch(i32::from_be_bytes(*epoch)) {
                LATEST => latest = Some(Timestamp(i64::from_be_bytes(*start))),
                epoch => _ = epochs.assign(epoch, Offset(i64::from_be_bytes(*start))),
            }
            rest = after;
        }
        Some(Offloaded { epochs, end: Offset(i64::from_be_bytes(*end)), producers: rest.to_vec(), latest })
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

    /// Returns an upper bound of the timestamps of the offloaded records, if one is known.
    pub fn offloaded_latest(&self) -> Option<Timestamp> {
        self.offloaded.as_ref().filter(|part| self.log_start <= part.end)?.latest
    }

    /// Notes an upper bound of the timestamps of the offloaded records. The next change of their file stores it.
    pub fn on_offloaded_latest(&mut self, latest: Timestamp) {
        let lowest = self.offloaded_latest().map_or(latest, |known| known.min(latest));
        if let Some(part) = &mut self.offloaded {
            part.latest = Some(lowest);
        }
    }

    /// Returns the time of the last write to the segment with the log start.
    pub fn first_written(&self) -> Timestamp {
        self.segments[self.segment_of(self.log_start)].written()
    }

    /// Returns the offset before which compaction may have removed the marker of a transaction.
    pub fn markers_start(&self) -> Offset {
        self.cleaned.max(self.removals().end)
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
        Ok(Some(LocalSegment {
            offsets: segment.base()..end,
            latest,
            written: segment.written(),
            bytes_after,
            is_active,
        }))
    }

    /// Returns whether compaction or an import explains why these offsets have no batch. A damaged segment loses its end,
    /// so a gap before another batch of its segment is always valid.
    ///
    /// # Errors
    /// If the segment cannot be read.
    pub fn explains_gap(&mut self, gap: Range<Offset>) -> Result<bool, ReadError> {
        if let Some(next) =
            self.in_segment(self.segment_of(gap.start), |place, segment| segment.find(place, gap.start))?
        {
            return Ok(gap.end <= next.header.base_offset);
        }
        // DeleteRecords may have left only the end of the gap.
        let start =
            if gap.start == self.log_start { self.segments[self.segment_of(gap.start)].base() } else { gap.start };
        Ok(is_valid_gap(start, gap.end, self.cleaned.max(self.compacted_end())))
    }

    /// Returns what another log needs to continue at an offset. Only the end of a segment has a producer snapshot.
    ///
    /// # Errors
    /// On an I/O error.
    pub fn state_at(&self, end: Offset) -> Result<Offloaded, FileError> {
        let snapshot = read_whole(&*self.files, &self.snapshot_path(end), producer_snapshot::BYTES_MAX)?;
        let producers = snapshot.filter(|bytes| producer_snapshot::parse(end, bytes).is_ok()).unwrap_or_default();
        Ok(Offloaded::new(self.epochs_before(end), end, producers))
    }

    /// Returns what another log needs to continue at the log start, if that is known.
    ///
    /// # Errors
    /// On an I/O error.
    pub fn state_at_start(&self) -> Result<Option<Offloaded>, FileError> {
        let stored = self.offloaded.as_deref().filter(|part| part.end == self.log_start).cloned();
        Ok(stored.into_iter().chain([self.state_at(self.log_start)?]).find(|part| !part.producers.is_empty()))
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
        part.latest = self.latest_with(count)?;
        if let Err(error) = self.write_before_removing(&part, count) {
            // Others may take the freed space first. The old file will do for one segment without a new epoch:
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

    /// Returns an upper bound of the timestamps of the offloaded records and the first segments, if one is known.
    fn latest_with(&mut self, count: usize) -> Result<Option<Timestamp>, FileError> {
        let mut latest = if self.has_offloaded() { self.offloaded_latest() } else { Some(Timestamp(0)) };
        for index in 0..count {
            let (place, segment) = self.segment(index);
            let since = segment.retained_since(place, false)?;
            latest = latest.map(|latest| latest.max(since));
        }
        Ok(latest)
    }

    /// Writes the file. On a full disk, the first segments make room with the files that can be rebuilt from them.
    fn write_before_removing(&mut self, part: &Offloaded, count: usize) -> Result<(), FileError> {
        match part.write(&*self.files, &self.folder) {
            Err(error) if error.fault == FileFault::Full && error.act != FileOperation::Sync => {}
            written => return written,
        }
        for index in 0..count {
            let (place, segment) = self.segment(index);
            segment.remove_indexes(place)?;
        }
        // The snapshot after the first segment stays, in case only that segment can be removed.
        let first = self.snapshots.partition_point(|offset| *offset <= self.segments[1].base().max(self.log_start));
        while self.snapshots.get(first).is_some_and(|offset| *offset < part.end) {
            self.files.remove(&self.snapshot_path(self.snapshots[first]))?;
            self.snapshots.remove(first);
        }
        part.write(&*self.files, &self.folder)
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
            self.take_snapshot(end)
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
            *part = Offloaded::new(part.epochs.clone(), self.log_start, Vec::new());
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
