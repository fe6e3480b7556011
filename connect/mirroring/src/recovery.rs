//! Decides where a partition continues when a task starts, or has lost track of its writes.
//!
//! A task that was killed has written records after its stored cursor. They form the [`Tail`]: the target's records
//! after the cursor that have the cursor's producer id. Comparing the tail with the source shows which records need not
//! be written again. Counting would not do, because compaction may have removed some of them from the source since.
//!
//! Whenever the comparison is in doubt, records are repeated rather than skipped.

use std::collections::BTreeSet;
use std::hash::{DefaultHasher, Hash, Hasher};

use ottla_records::{BatchError, BatchView, Decompressor, Record, TimestampType};
use ottla_vocabulary::{LeaderEpoch, Offset, ProducerEpoch, ProducerId, Sequence, Timestamp};

use crate::batches::records;
use crate::offsets::Stored;
use crate::progress::{Cursor, Progress};
use crate::runs::{Run, TopicIds, is_same_topic};

/// The current state of a source partition and its copy.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Logs {
    /// The ids of the two topics.
    pub ids: TopicIds,
    /// The first offset of the source.
    pub source_start: Offset,
    /// Where a partition without a stored offset starts; `None` for the beginning.
    pub initial: Option<Offset>,
    /// The end of the target.
    pub target_end: Offset,
}

/// How a partition continues.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Recovery {
    /// From this progress. The text, if any, is a warning for the log.
    Ready(Progress, Option<&'static str>),
    /// From this cursor, after its [`Tail`] has been compared with the source.
    Compare(Cursor),
    /// From before this cursor, because the target has lost more than its last run. See [`refill`].
    Refill(Cursor),
}

/// The warning about a target that ends before the cursor.
pub const TARGET_LOSS: &str = "the target has lost acknowledged records; mirroring them again";

/// Starts a new run at the end of the target, and at a position of the source or else at its beginning.
pub fn begin_run(position: Option<Offset>, page: i64, logs: Logs, producer: ProducerId) -> Progress {
    // From the beginning, the first run also covers groups whose offsets are before the start of the source.
    let run = Run { source: position.unwrap_or(Offset::ZERO), target: logs.target_end, count: 0 };
    Progress::begin(Cursor {
        ids: logs.ids,
        position: position.unwrap_or(logs.source_start),
        source_epoch: LeaderEpoch::NONE,
        target_end: logs.target_end,
        producer,
        epoch: ProducerEpoch(0),
        sequence: Sequence(0),
        page,
        run,
        needs_audit: false,
        examined: Offset::ZERO,
        missed: None,
    })
}

/// Decides how a partition continues. `producer` is an unused producer id.
pub fn decide_recovery(stored: Stored, logs: Logs, producer: ProducerId) -> Recovery {
    let begin = |position, page| begin_run(position, page, logs, producer);
    // Earlier tasks may have left pages. Starting at an arbitrary number avoids replacing their first page every time.
    let page = logs.target_end.0;
    let cursor = match stored {
        Stored::Nothing => return Recovery::Ready(begin(logs.initial, page).after_gap(Offset::ZERO), None),
        // With a stored position, the target's existing records count as copies of the source.
        Stored::Position(position) => return Recovery::Ready(begin(Some(position), page), None),
        Stored::Cursor(cursor) => cursor,
    };
    if !is_same_topic(cursor.ids.source, logs.ids.source) {
        let covered =
            if is_same_topic(cursor.ids.target, logs.ids.target) { cursor.run.target_end() } else { Offset::ZERO };
        // The old topic's last page stays, because a restore may bring that topic back.
        return Recovery::Ready(
            begin(None, cursor.page + 1).after_gap(covered).after_producer(cursor.producer),
            Some("the source topic was recreated; mirroring it from its beginning"),
        );
    }
    if !is_same_topic(cursor.ids.target, logs.ids.target) {
        let position = logs.initial.map(|initial| initial.min(cursor.position));
        return Recovery::Ready(
            begin(position, page).after_gap(Offset::ZERO).after_producer(cursor.producer),
            Some("the target topic was recreated; mirroring the source again"),
        );
    }
    let cursor = Cursor { ids: logs.ids, ..cursor };
    if logs.target_end < cursor.run.target {
        return Recovery::Refill(cursor);
    }
    if logs.target_end < cursor.target_end {
        let kept = (logs.target_end.0 - cursor.run.target.0).min(cursor.run.count);
        let progress = begin(Some(Offset(cursor.run.source.0 + kept)), cursor.page + 1);
        return Recovery::Ready(progress, Some(TARGET_LOSS));
    }
    if logs.target_end == cursor.target_end {
        return Recovery::Ready(Progress::resume(cursor), None);
    }
    Recovery::Compare(cursor)
}

/// Continues with the first record that the target has lost. `kept` is [`Pages::mirrored_before`] for the target's end.
///
/// [`Pages::mirrored_before`]: crate::translation::Pages::mirrored_before
pub fn refill(cursor: Cursor, kept: Option<Offset>, logs: Logs, producer: ProducerId) -> Progress {
    let lost = kept.map(|kept| kept.min(cursor.run.source));
    let mut progress = begin_run(lost.map(|lost| lost.max(logs.source_start)), cursor.page + 1, logs, producer);
    progress.miss(lost.unwrap_or(cursor.run.source)..logs.source_start);
    progress
}

/// Returns the last mirrored record that both logs may still have, if a topic has a new id. If they do have it, the topic
/// was restored or moved and not recreated, and the partition continues after that record.
pub fn witness(stored: Stored, logs: Logs, source_end: Offset) -> Option<Run> {
    let Stored::Cursor(Cursor { ids, run, .. }) = stored else { return None };
    run.last_before(source_end, logs.target_end).filter(|_| !ids.agree(logs.ids))
}

/// Returns whether records were mirrored from an earlier source topic of the same name, which a restore may bring back.
pub fn is_source_replaced(stored: Stored, ids: TopicIds) -> bool {
    let Stored::Cursor(cursor) = stored else { return false };
    Offset::ZERO < cursor.position && !is_same_topic(cursor.ids.source, ids.source)
}

/// Continues after a [`witness`] that both logs have.
pub fn after_restore(stored: Stored, record: Run, logs: Logs, producer: ProducerId) -> Progress {
    let begin = |page| begin_run(Some(record.source_end()), page, logs, producer);
    match stored {
        // In a restored target, the mirror's own records have lost their producer id, and would count as foreign.
        Stored::Cursor(cursor) if is_same_topic(cursor.ids.target, logs.ids.target) => {
            // The record may be from an earlier source topic, or from the opposite mirror.
            let covered = record.target_end().clamp(cursor.run.target, cursor.run.target_end());
            begin(cursor.page + 1).after_gap(covered).after_producer(cursor.producer)
        }
        _ => begin(logs.target_end.0),
    }
}

/// Returns the timestamp and the hash of the record at an offset, if the batch has it.
///
/// # Errors
/// If the batch is malformed.
pub fn fingerprint(
    batch: &BatchView<'_>,
    offset: Offset,
    decompressor: &mut Decompressor,
) -> Result<Option<(Timestamp, u64)>, BatchError> {
    let found =
        records(batch, decompressor)?.find(|record| !record.as_ref().is_ok_and(|record| record.offset != offset));
    Ok(found.transpose()?.map(|record| (record.timestamp, content(&record))))
}

/// Continues from a cursor whose tail is unknown, with an unused producer id. The records of the tail are repeated.
pub fn abandon_tail(cursor: Cursor, target_end: Offset, producer: ProducerId) -> Progress {
    Progress::resume(Cursor { target_end, producer, epoch: ProducerEpoch(0), sequence: Sequence(0), ..cursor })
        .after_producer(cursor.producer)
}

/// The hashes and timestamps of some source records, to be searched for at any offset of the target.
#[derive(Debug, Default)]
pub struct Fingerprints(BTreeSet<(u64, Timestamp)>);

impl Fingerprints {
    /// Adds the records of a source batch from an offset on.
    ///
    /// # Errors
    /// If the batch is malformed.
    pub fn add(
        &mut self,
        batch: &BatchView<'_>,
        from: Offset,
        decompressor: &mut Decompressor,
    ) -> Result<(), BatchError> {
        for record in records(batch, decompressor)? {
            let record = record?;
            if from <= record.offset {
                self.0.insert((content(&record), record.timestamp));
            }
        }
        Ok(())
    }

    /// Returns the number of different records.
    pub fn count(&self) -> usize {
        self.0.len()
    }

    /// Returns the earliest timestamp.
    pub fn oldest(&self) -> Option<Timestamp> {
        self.0.iter().map(|(_, timestamp)| *timestamp).min()
    }

    /// Returns whether a target batch has one of the records. Timestamps that the target has set are not compared.
    ///
    /// # Errors
    /// If the batch is malformed.
    pub fn overlaps(&self, batch: &BatchView<'_>, decompressor: &mut Decompressor) -> Result<bool, BatchError> {
        let is_stamped = batch.header().attributes.timestamp_type() == TimestampType::LogAppendTime;
        for record in records(batch, decompressor)? {
            let record = record?;
            let content = content(&record);
            let times = if is_stamped { [i64::MIN, i64::MAX].map(Timestamp) } else { [record.timestamp; 2] };
            if self.0.range((content, times[0])..=(content, times[1])).next().is_some() {
                return Ok(true);
            }
        }
        Ok(false)
    }
}

/// The records that an earlier task wrote after its cursor.
#[derive(Debug)]
pub struct Tail {
    cursor: Cursor,
    /// The target offset up to which batches have been added.
    end: Offset,
    /// The sequence number after the last batch of the cursor's producer.
    sequence: Sequence,
    records: Vec<Written>,
    /// Whether the target has replaced the timestamps with its own.
    has_append_times: bool,
    /// The index of the first record that the next source record is compared with.
    next: usize,
    /// Whether a source record was missing from the tail, which ends the comparison.
    has_diverged: bool,
}

/// A record of the tail.
#[derive(Debug)]
struct Written {
    target: Offset,
    timestamp: Timestamp,
    /// The hash of the key, the value and the headers.
    content: u64,
    /// The hash of the key. A collision only causes repeated records.
    key: Option<u32>,
    /// The offset of the same record on the source; [`Offset::NONE`] until it is found.
    source: Offset,
    source_epoch: LeaderEpoch,
}

impl Tail {
    /// Starts with no records.
    pub fn new(cursor: Cursor) -> Tail {
        let (end, sequence) = (cursor.target_end, cursor.sequence);
        Tail { cursor, end, sequence, records: Vec::new(), has_append_times: false, next: 0, has_diverged: false }
    }

    /// Returns the number of records.
    pub fn count(&self) -> usize {
        self.records.len()
    }

    /// Adds the next batch of the target. Batches of other producers are skipped.
    ///
    /// # Errors
    /// If the batch cannot be read.
    pub fn add_target(&mut self, batch: &BatchView<'_>, decompressor: &mut Decompressor) -> Result<(), BatchError> {
        let header = batch.header();
        let is_own = (header.producer_id, header.producer_epoch) == (self.cursor.producer, self.cursor.epoch);
        if is_own && self.end <= header.base_offset {
            self.sequence = header.last_sequence().plus(1);
            self.has_append_times |= header.attributes.timestamp_type() == TimestampType::LogAppendTime;
            for record in records(batch, decompressor)? {
                let record = record?;
                let key = record.key.map(|key| hash(|hasher| key.hash(hasher)) as u32);
                let (target, timestamp, source) = (record.offset, record.timestamp, Offset::NONE);
                let (content, source_epoch) = (content(&record), LeaderEpoch::NONE);
                self.records.push(Written { target, timestamp, content, key, source, source_epoch });
            }
        }
        self.end = self.end.max(header.next_offset());
        Ok(())
    }

    /// Returns whether further source records could belong to the tail.
    pub fn needs_source(&self) -> bool {
        !self.has_diverged && self.next < self.records.len()
    }

    /// Compares the next visible batch of the source with the tail, which must be complete. The first batch is the one
    /// at the cursor's position.
    ///
    /// # Errors
    /// If the batch cannot be read.
    pub fn add_source(&mut self, batch: &BatchView<'_>, decompressor: &mut Decompressor) -> Result<(), BatchError> {
        for record in records(batch, decompressor)? {
            let record = record?;
            if !self.needs_source() {
                break;
            }
            if record.offset < self.cursor.position {
                continue;
            }
            let (content, ignores_time) = (content(&record), self.has_append_times);
            let is_copy = |one: &Written| one.content == content && (ignores_time || one.timestamp == record.timestamp);
            match self.records[self.next..].iter().position(is_copy) {
                Some(skipped) => {
                    let written = &mut self.records[self.next + skipped];
                    (written.source, written.source_epoch) = (record.offset, batch.header().partition_leader_epoch);
                    self.next += skipped + 1;
                }
                None => self.has_diverged = true,
            }
        }
        Ok(())
    }

    /// Returns the progress after the records that were found on both clusters, and the number of later records in the
    /// tail, which may be written a second time.
    pub fn conclude(self) -> (Progress, usize) {
        // Compaction removes the older records of a key first. So if a record was found although a later one with its
        // key was not, the source record may be a newer one with equal content, which has not been mirrored.
        let mut missing_keys = BTreeSet::new();
        let mut trusted = self.next;
        for (index, record) in self.records.iter().enumerate().rev() {
            match record.key {
                Some(key) if record.source == Offset::NONE => drop(missing_keys.insert(key)),
                Some(key) if missing_keys.contains(&key) => trusted = index,
                _ => {}
            }
        }
        let mut progress = Progress::resume(self.cursor);
        for record in self.records[..trusted].iter().filter(|record| record.source != Offset::NONE) {
            progress.advance(Run { source: record.source, target: record.target, count: 1 }, record.source_epoch);
        }
        (progress.cursor.target_end, progress.cursor.sequence) = (self.end, self.sequence);
        (progress, self.records.len() - trusted)
    }
}

pub(crate) fn content(record: &Record<'_>) -> u64 {
    hash(|hasher| {
        (record.key, record.value).hash(hasher);
        record.headers.iter().for_each(|header| (header.key, header.value).hash(hasher));
    })
}

pub(crate) fn hash(write: impl FnOnce(&mut DefaultHasher)) -> u64 {
    let mut hasher = DefaultHasher::new();
    write(&mut hasher);
    hasher.finish()
}
