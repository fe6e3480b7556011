//! Whether a log is due for compaction, and how far a pass may go.
//!
//! ```text
//! log start … first dirty offset … end …………………………………………………………………… log end
//!        clean                dirty     active, unstable, unsynced or too young
//! ```

use ottla_vocabulary::{Offset, Timestamp};

use crate::files::FileError;
use crate::log::Log;

/// The part of a log that waits for compaction.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct CompactionBacklog {
    /// The first offset that no pass has covered.
    pub first_dirty: Offset,
    /// The base offset of the first segment that may not be compacted yet.
    pub end: Offset,
    /// Bytes of the segments before the first dirty offset.
    pub clean_bytes: u64,
    /// Bytes of the segments from there to `end`.
    pub dirty_bytes: u64,
    /// How long the oldest dirty record has exceeded `max.compaction.lag.ms`.
    pub delay_ms: i64,
    /// Whether the log is dirty enough for a pass, or a record is overdue.
    pub is_due: bool,
}

impl CompactionBacklog {
    /// Returns the dirty fraction of the part that may be compacted.
    pub fn dirty_ratio(&self) -> f64 {
        self.dirty_bytes as f64 / (self.clean_bytes + self.dirty_bytes).max(1) as f64
    }
}

impl Log {
    /// Returns the backlog, which is empty unless the log is compacted. If `wall` is `None`, no record is overdue and
    /// none has passed `min.compaction.lag.ms`.
    ///
    /// # Errors
    /// If a segment's timestamps cannot be read.
    pub fn compaction_backlog(&mut self, wall: Option<Timestamp>) -> Result<CompactionBacklog, FileError> {
        self.backlog_before(self.recovery_point, wall)
    }

    /// Returns whether the active segment should be rolled so that it can be compacted. Appends roll a segment that has
    /// reached `max.compaction.lag.ms`, but an idle partition would keep it forever.
    ///
    /// # Errors
    /// If the segment's first timestamp cannot be read.
    pub fn decide_compaction_roll(&mut self, wall: Option<Timestamp>) -> Result<bool, FileError> {
        let Some(settings) = self.settings.compaction.filter(|_| self.failure().is_none()) else { return Ok(false) };
        let active_bytes = u64::from(self.active().1.size());
        if settings.early_roll_bytes.is_some_and(|bytes| bytes.max(self.sealed_bytes) < active_bytes) {
            return Ok(true);
        }
        Ok(0 < self.delay_ms(self.segments.len() - 1, settings.lag_max_ms, wall)?)
    }

    pub(super) fn backlog_before(
        &mut self,
        bound: Offset,
        wall: Option<Timestamp>,
    ) -> Result<CompactionBacklog, FileError> {
        // Removing a tombstone would bring back the offloaded values of its key.
        let Some(settings) = self.settings.compaction.filter(|_| self.failure().is_none() && !self.has_offloaded())
        else {
            return Ok(CompactionBacklog::default());
        };
        let first_dirty = self.cleaned.max(self.log_start);
        let first = self.segment_of(first_dirty);
        let stable = self.segment_of(bound.min(self.recovery_point).min(self.cleanable_end()));
        let mut end = first;
        while end < stable && self.has_aged(end, settings.lag_min_ms, wall)? {
            end += 1;
        }
        let mut delay_ms = 0;
        for index in first..self.segments.len() - 1 {
            delay_ms = delay_ms.max(self.delay_ms(index, settings.lag_max_ms, wall)?);
        }
        let bytes = |from: usize, to: usize| self.segments[from..to].iter().map(|one| u64::from(one.size())).sum();
        let mut backlog = CompactionBacklog {
            first_dirty,
            end: self.segments[end].base(),
            clean_bytes: bytes(self.segment_of(self.log_start), first),
            dirty_bytes: bytes(first, end),
            delay_ms,
            is_due: false,
        };
        backlog.is_due = 0 < backlog.dirty_bytes && (0 < delay_ms || settings.dirty_ratio_min < backlog.dirty_ratio());
        Ok(backlog)
    }

    /// Returns the offset before which no truncation can make a transaction open again. The cleaner would otherwise
    /// replace a value by one that consumers cannot read yet.
    fn cleanable_end(&self) -> Offset {
        if self.high_watermark < self.producers_loaded_at.min(self.log_end) {
            return self.log_start;
        }
        self.last_stable_offset()
    }

    /// Returns whether all records of a segment are at least `lag_ms` old.
    fn has_aged(&mut self, index: usize, lag_ms: i64, wall: Option<Timestamp>) -> Result<bool, FileError> {
        if lag_ms <= 0 {
            return Ok(true);
        }
        let Some(wall) = wall else { return Ok(false) };
        let (place, segment) = self.segment(index);
        Ok(segment.latest_time(place)?.0 <= wall.0.saturating_sub(lag_ms))
    }

    /// Returns how far the age of a segment's first batch exceeds `lag_ms`, or 0.
    fn delay_ms(&mut self, index: usize, lag_ms: i64, wall: Option<Timestamp>) -> Result<i64, FileError> {
        // With the default lag nothing is ever overdue, and no file is opened to find that out.
        let Some(deadline) = wall.map(|wall| wall.0.saturating_sub(lag_ms)).filter(|deadline| 0 < *deadline) else {
            return Ok(0);
        };
        let (place, segment) = self.segment(index);
        let first = segment.first_timestamp(place)?.0;
        Ok(if 0 < first { (deadline - first).max(0) } else { 0 })
    }
}
