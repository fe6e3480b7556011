//! The metadata log on disk: the log of `__cluster_metadata-0`, its snapshots, and the file `quorum-state`.
//!
//! Appends, reads and replays batches, and provides offsets and epochs to the quorum. The crate `quorum` decides
//! leadership and commits, and `metadata` interprets the records.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use ottla_commit_log::files::{Durability, read_whole, replace_whole};
use ottla_commit_log::{
    AppendError, FileError, Files, FlushOutcome, FlushWork, Log, LogDirectory, LogSettings, NewBatch, Origin,
    ReadLimits, Span,
};
use ottla_config::ottla::ACCEPT_METADATA_LOSS;
pub use ottla_metadata::METADATA_TOPIC;
use ottla_metadata::log::{Control, LogError, read_controls, replay_batch};
use ottla_metadata::{Metadata, SnapshotId};
use ottla_quorum::{ElectionState, LogEnd, LogView};
use ottla_records::{BatchHeader, BatchView, Decompressor, batches};
use ottla_vocabulary::{LeaderEpoch, Now, Offset, PartitionIndex, TopicId, TopicName, TopicPartition, Uuid};

use crate::evidence::{Evidence, NEW};
use crate::snapshot_file::{SnapshotFile, is_unfinished, remove_unfinished};

/// The file that holds the quorum's persistent election state.
const QUORUM_STATE: &str = "quorum-state";
/// A sanity limit for the size of that file.
const QUORUM_STATE_BYTES_MAX: u64 = 64 * 1024;
/// A snapshot is read into memory whole. Real ones are far smaller: about 30 MiB for 200,000 partitions.
pub(crate) const SNAPSHOT_BYTES_MAX: u64 = 1 << 30;
/// The size of one read during replay.
const READ_BYTES: u32 = 1 << 20;

/// Returns the metadata topic's only partition.
pub fn metadata_partition() -> TopicPartition {
    let name = TopicName::new(METADATA_TOPIC).expect("the name keeps Kafka's rules");
    TopicPartition::new(name, PartitionIndex(0))
}

/// The id of the metadata topic, the same in every cluster.
pub const METADATA_TOPIC_ID: TopicId = TopicId(Uuid::ONE);

/// Why the metadata log cannot be read or written.
#[derive(Debug, thiserror::Error)]
pub enum MetadataLogError {
    /// A file operation failed.
    #[error(transparent)]
    File(#[from] FileError),
    /// A file is damaged.
    #[error("{} is damaged: {}", .0.display(), .1)]
    Damaged(PathBuf, String),
    /// Committed records cannot be read.
    #[error("cannot read the committed records in {}", .0.display())]
    Unreadable(PathBuf),
    /// The leader lacks some of the committed records before this offset.
    #[error(
        "the active controller lacks metadata that this node has seen committed (up to offset {0}), so controllers must have \
         started on empty or older disks. This node's metadata and partitions are untouched. Restore the controllers' disks, \
         or set {ACCEPT_METADATA_LOSS}=true to give up that metadata and the topics that the controllers do not know"
    )]
    Diverged(Offset),
}

/// The metadata log and its snapshots.
#[derive(Debug)]
pub(crate) struct MetadataLog {
    pub(crate) files: Arc<dyn Files>,
    pub(crate) folder: PathBuf,
    log: Log,
    /// Sorted by end offset, without the bootstrap snapshot.
    snapshots: Vec<SnapshotId>,
    /// The snapshot whose transfer began last. Its unfinished file may still exist.
    fetched: Option<SnapshotId>,
    /// The bytes appended since the latest snapshot. After a restart it starts at the size of the log.
    pub(crate) bytes_since_snapshot: u64,
    /// The highest known high watermark, also of earlier processes. The log's own starts low, until a leader confirms it.
    committed: LogEnd,
    pub(crate) evidence: Evidence,
}

impl MetadataLog {
    /// Opens the log in a directory, or creates it.
    pub(crate) fn open(
        files: &Arc<dyn Files>,
        directory: &mut LogDirectory,
        settings: LogSettings,
        now: Now,
    ) -> Result<MetadataLog, FileError> {
        let partition = metadata_partition();
        let folder = directory.path().join(partition.to_string());
        let known = directory.partitions().iter().any(|found| found.partition == partition);
        // This log is truncated without updating the checkpoints, so they must have no entry for it.
        directory.forget_positions(&partition)?;
        let mut log = if known {
            directory.open_log(&partition, settings.into(), now)?.0
        } else {
            directory.create_log(&partition, METADATA_TOPIC_ID, settings.into(), now)?
        };
        let names = files.list(&folder)?;
        let mut snapshots: Vec<SnapshotId> =
            names.iter().filter_map(|entry| SnapshotId::from_file_name(&entry.name)).collect();
        snapshots.retain(|id| *id != SnapshotId::BOOTSTRAP);
        snapshots.sort_by_key(|id| (id.end, id.epoch));
        // The process may have ended after fetching a snapshot but before truncating the log. The log then ends before
        // the snapshot, or has an uncommitted tail of an older epoch.
        let last_epoch = log.epochs().latest().map(|latest| latest.epoch);
        if let Some(latest) = snapshots.last()
            && (log.log_end() < latest.end || last_epoch.is_some_and(|epoch| epoch < latest.epoch))
        {
            log.reset_to_unchecked(latest.end, now)?;
        }
        for entry in names.iter().filter(|entry| is_unfinished(&entry.name)) {
            if let Err(error) = files.remove(&folder.join(&entry.name)) {
                tracing::warn!("cannot delete an unfinished snapshot: {error}");
            }
        }
        // Fetches and vote requests report the log end, which must therefore survive a power failure.
        log.flush()?;
        let bytes_since_snapshot = log.bytes();
        let evidence = Evidence::open(files, &folder, |name| names.iter().any(|entry| entry.name == name));
        let (files, committed) = (files.clone(), LogEnd::default());
        let mut log =
            MetadataLog { files, folder, log, snapshots, fetched: None, bytes_since_snapshot, committed, evidence };
        // A broker does not sync its log, so a power failure may have taken committed records.
        if let Some(stored) =
            log.evidence.read_committed().filter(|stored| log.end_of(stored.epoch).epoch == stored.epoch)
        {
            log.committed = stored.min(log.end_of(stored.epoch));
        }
        Ok(log)
    }

    pub(crate) fn latest_snapshot_id(&self) -> Option<SnapshotId> {
        self.snapshots.last().copied()
    }

    /// Returns the snapshot from which a replay reaches `position`, or else the first offset after it. Returns `None` if
    /// the replay must begin at offset 0.
    pub(crate) fn snapshot_before(&self, position: Offset) -> Option<SnapshotId> {
        let usable = self.usable_snapshots();
        let latest = usable.iter().rfind(|id| id.end <= position);
        latest.or_else(|| usable.first().filter(|_| Offset::ZERO < self.start_offset())).copied()
    }

    /// Returns the snapshots that the log continues. A power failure can undo the deletion of older ones.
    fn usable_snapshots(&self) -> &[SnapshotId] {
        let outdated = self.snapshots.partition_point(|id| id.end < self.start_offset());
        &self.snapshots[outdated..]
    }

    /// Reads a snapshot. Returns `None` if it does not exist.
    pub(crate) fn read_snapshot(&self, id: SnapshotId) -> Result<Option<Vec<u8>>, FileError> {
        read_whole(&*self.files, &self.folder.join(id.file_name()), SNAPSHOT_BYTES_MAX)
    }

    /// Begins to write a snapshot that is fetched from the leader.
    pub(crate) fn begin_snapshot(&mut self, id: SnapshotId) -> Result<SnapshotFile, FileError> {
        self.abandon_snapshot();
        self.fetched = Some(id);
        SnapshotFile::create(&self.files, self.folder.clone(), id)
    }

    /// Deletes what an unfinished transfer has written, which may be what has filled the disk.
    pub(crate) fn abandon_snapshot(&mut self) {
        if let Some(id) = self.fetched.take() {
            remove_unfinished(&*self.files, &self.folder, id);
        }
    }

    /// Reads a chunk of a snapshot, and returns it with the total length. Returns `None` if the snapshot does not
    /// exist.
    pub(crate) fn read_snapshot_piece(
        &self,
        id: SnapshotId,
        position: u64,
        bytes_max: usize,
    ) -> Result<Option<(Vec<u8>, u64)>, FileError> {
        if !self.snapshots.contains(&id) {
            return Ok(None);
        }
        let file = self.files.file(&self.folder.join(id.file_name()));
        let length = file.length()?;
        let left = usize::try_from(length.saturating_sub(position)).unwrap_or(usize::MAX);
        let mut piece = vec![0; left.min(bytes_max)];
        let read = file.read_at(position, &mut piece)?;
        piece.truncate(read);
        Ok(Some((piece, length)))
    }

    /// Reads the persisted election state.
    pub(crate) fn election_state(&self) -> Result<Option<ElectionState>, MetadataLogError> {
        let path = self.folder.join(QUORUM_STATE);
        let Some(bytes) = read_whole(&*self.files, &path, QUORUM_STATE_BYTES_MAX)? else { return Ok(None) };
        let text = String::from_utf8_lossy(&bytes);
        ElectionState::from_file(&text).map(Some).map_err(|error| MetadataLogError::Damaged(path, error.to_string()))
    }

    pub(crate) fn persist(&self, state: &ElectionState) -> Result<(), FileError> {
        let path = self.folder.join(QUORUM_STATE);
        replace_whole(&*self.files, &path, state.to_file().as_bytes(), Durability::Synced)
    }

    pub(crate) fn start_offset(&self) -> Offset {
        self.log.log_start()
    }

    pub(crate) fn end_offset(&self) -> Offset {
        self.log.log_end()
    }

    pub(crate) fn high_watermark(&self) -> Offset {
        self.log.high_watermark()
    }

    pub(crate) fn advance_high_watermark(&mut self, offset: Offset) {
        self.log.advance_high_watermark(offset);
        if self.committed.offset < offset
            && let Some(epoch) = self.log.epochs().epoch_of(Offset(offset.0 - 1))
        {
            self.committed = LogEnd::new(epoch, offset);
            self.evidence.write_committed(self.committed);
        }
    }

    /// Returns the end of the records that this node has ever known to be committed.
    pub(crate) fn committed(&self) -> LogEnd {
        self.committed.max(self.latest_snapshot().unwrap_or_default())
    }

    /// Reads the header of the last of those records' batches. Returns `None` if only a snapshot has it.
    pub(crate) fn last_committed_batch(&mut self) -> Result<Option<BatchHeader>, MetadataLogError> {
        let end = self.committed().offset;
        if end <= self.start_offset() {
            return Ok(None);
        }
        let Some(span) = self.read(Offset(end.0 - 1), end, 1)? else { return Ok(None) };
        let bytes = span.read()?;
        let batch = batches(&bytes).next().and_then(Result::ok).filter(|batch| batch.check_crc().is_ok());
        Ok(batch.map(|batch| *batch.header()))
    }

    /// Returns the offset up to which the log is durable.
    pub(crate) fn synced_end(&self) -> Offset {
        self.log.recovery_point()
    }

    pub(crate) fn bytes(&self) -> u64 {
        self.log.bytes()
    }

    /// Returns the size of the largest batch that fits into a segment.
    pub(crate) fn batch_bytes_max(&self) -> usize {
        self.log.settings().segment_bytes as usize
    }

    /// Returns whether the log has failed permanently.
    pub(crate) fn has_failed(&self) -> bool {
        self.log.failure().is_some()
    }

    /// Appends batches fetched from the leader, and reports their control records. An error may leave some of the
    /// batches in the log, and their control records are reported too.
    pub(crate) fn append_replicated(
        &mut self,
        bytes: &[u8],
        now: Now,
        on_control: &mut dyn FnMut(Offset, Control),
    ) -> Result<(), MetadataLogError> {
        let damaged = |error: String| MetadataLogError::Damaged(self.folder.clone(), error);
        let mut controls = Vec::new();
        for batch in batches(bytes).map_while(Result::ok) {
            let read = read_controls(&batch, &mut Decompressor::new(), &mut |offset, control| {
                controls.push((offset, control));
            });
            read.map_err(|error| damaged(error.to_string()))?;
        }
        let (from, appended) = (self.log.log_end(), self.log.append_replicated(bytes, now));
        controls.retain(|(offset, _)| (from..self.log.log_end()).contains(offset));
        controls.into_iter().for_each(|(offset, control)| on_control(offset, control));
        match appended {
            Ok(_) => self.bytes_since_snapshot += bytes.len() as u64,
            Err(AppendError::Storage(error)) => return Err(MetadataLogError::File(error)),
            Err(error) => return Err(damaged(error.to_string())),
        }
        Ok(())
    }

    /// Truncates the log to `end`.
    pub(crate) fn truncate(&mut self, end: Offset, now: Now) -> Result<(), FileError> {
        self.log.truncate_unchecked(end, now)
    }

    /// Appends a batch as the leader.
    pub(crate) fn append(&mut self, batch: &[u8], epoch: LeaderEpoch, now: Now) -> Result<(), MetadataLogError> {
        let view = BatchView::parse(batch)
            .map_err(|error| MetadataLogError::Damaged(self.folder.clone(), error.to_string()))?;
        let new = NewBatch { header: *view.header(), records: view.records_bytes() };
        self.bytes_since_snapshot += batch.len() as u64;
        match self.log.append(new, epoch, Origin::Coordinator, now) {
            Ok(_) => Ok(()),
            Err(AppendError::Storage(error)) => Err(MetadataLogError::File(error)),
            Err(error) => Err(MetadataLogError::Damaged(self.folder.clone(), error.to_string())),
        }
    }

    /// Registers a new snapshot. Keeps the latest `retained`, and deletes the segments that the oldest of them covers.
    pub(crate) fn on_snapshot(&mut self, id: SnapshotId, retained: usize, now: Now) -> Result<(), FileError> {
        self.bytes_since_snapshot = 0;
        self.snapshots.push(id);
        while retained < self.snapshots.len() {
            let oldest = self.snapshots.remove(0);
            self.files.remove(&self.folder.join(oldest.file_name()))?;
        }
        if self.snapshots.len() == retained {
            self.log.advance_log_start(self.snapshots[0].end)?;
            self.log.retain(false, now)?;
            self.log.remove_deleted_files(now)?;
        }
        Ok(())
    }

    /// Restarts the log at the end of a fetched snapshot, which replaces all earlier records.
    pub(crate) fn continue_after(&mut self, id: SnapshotId, now: Now) -> Result<(), FileError> {
        let older = self.snapshots.extract_if(.., |known| known.end < id.end).collect::<Vec<_>>();
        self.snapshots.push(id);
        self.bytes_since_snapshot = 0;
        self.log.reset_to_unchecked(id.end, now)?;
        older.iter().try_for_each(|known| self.files.remove(&self.folder.join(known.file_name())))
    }

    /// Reports the control records from an offset to the log end.
    pub(crate) fn scan_controls(
        &mut self,
        from: Offset,
        on_control: &mut dyn FnMut(Offset, Control),
    ) -> Result<(), MetadataLogError> {
        let (mut next, end) = (from, self.end_offset());
        while next < end {
            let Some(span) = self.read(next, end, READ_BYTES)? else { break };
            for batch in batches(&span.read()?) {
                let read = batch.map_err(LogError::from).and_then(|batch| {
                    next = batch.header().next_offset();
                    read_controls(&batch, &mut Decompressor::new(), on_control)
                });
                read.map_err(|error| MetadataLogError::Damaged(self.folder.clone(), error.to_string()))?;
            }
        }
        Ok(())
    }

    pub(crate) fn begin_flush(&mut self) -> Result<Option<FlushWork>, FileError> {
        self.log.begin_flush()
    }

    pub(crate) fn finish_flush(&mut self, outcome: FlushOutcome) -> Result<(), FileError> {
        self.log.finish_flush(outcome)
    }

    pub(crate) fn close(self, now: Now) -> Result<(), FileError> {
        self.log.close(now).map(drop)
    }

    /// Reads the batches between two offsets.
    pub(crate) fn read(
        &mut self,
        from: Offset,
        bound: Offset,
        bytes_max: u32,
    ) -> Result<Option<Span>, MetadataLogError> {
        let limits = ReadLimits { upper_bound: bound, bytes_max, at_least_one: true };
        self.log.read(from, limits).map_err(|error| MetadataLogError::Damaged(self.folder.clone(), error.to_string()))
    }

    /// Replays the log from the end of `metadata` up to `bound`.
    pub(crate) fn replay(&mut self, metadata: &mut Metadata, bound: Offset) -> Result<(), MetadataLogError> {
        while metadata.image().end < bound {
            let Some(span) = self.read(metadata.image().end, bound, READ_BYTES)? else { break };
            replay_span(metadata, &span.read()?, &self.folder)?;
        }
        Ok(())
    }
}

/// Replays whole batches.
pub(crate) fn replay_span(metadata: &mut Metadata, bytes: &[u8], folder: &Path) -> Result<(), MetadataLogError> {
    let damaged = |error: String| MetadataLogError::Damaged(folder.to_owned(), error);
    let mut decompressor = Decompressor::new();
    for batch in batches(bytes) {
        let batch = batch.map_err(|error| damaged(error.to_string()))?;
        replay_batch(metadata, &batch, &mut decompressor, &mut |_, _| {})
            .map_err(|error| damaged(error.to_string()))?;
    }
    Ok(())
}

fn log_end(id: &SnapshotId) -> LogEnd {
    LogEnd::new(id.epoch, id.end)
}

impl LogView for MetadataLog {
    fn start(&self) -> Offset {
        self.log.log_start()
    }

    fn end(&self) -> LogEnd {
        let epoch = self.log.epochs().latest().map(|latest| latest.epoch);
        let epoch = epoch.or_else(|| self.snapshots.last().map(|id| id.epoch)).unwrap_or(LeaderEpoch(0));
        LogEnd::new(epoch, self.log.log_end())
    }

    fn end_of(&self, epoch: LeaderEpoch) -> LogEnd {
        let end = self.end();
        if end.epoch <= epoch {
            return end;
        }
        match (self.log.epoch_end_offset(epoch), self.earliest_snapshot()) {
            // The epoch predates the log, so it ended with the snapshot at which the log starts.
            (Some(found), Some(earliest)) if found == (epoch, earliest.offset) => earliest,
            (Some((epoch, offset)), _) => LogEnd::new(epoch, offset),
            (None, _) => LogEnd::default(),
        }
    }

    fn earliest_snapshot(&self) -> Option<LogEnd> {
        self.usable_snapshots().first().map(log_end)
    }

    fn latest_snapshot(&self) -> Option<LogEnd> {
        self.snapshots.last().map(log_end)
    }

    fn is_new(&self) -> bool {
        self.evidence.is_marked(NEW)
    }
}

#[cfg(test)]
mod tests;
