//! Records how far compaction has removed tombstones and markers, so that a follower can tell if it has missed one.
//!
//! The file is durable before the change that it describes, so it may claim too much but never too little.
//! [`super::copying`] draws the conclusions on a follower.

use ottla_records::crc::crc32c;
use ottla_vocabulary::{LeaderEpoch, Offset, Timestamp};

use crate::files::{Durability, FileError, read_whole, replace_whole};
use crate::layout::REMOVALS;
use crate::log::Log;

/// The file has one short line.
const BYTES_MAX: u64 = 4 << 10;

/// The tombstones and markers that were removed from a log, or from the log that it copied.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Removals {
    /// The offset from which none is missing. Every replica that may be elected cleanly has reached it.
    pub end: Offset,
    /// Changes with every removal. `end` may not, because markers expire out of order. 0 if no removal was observed.
    pub stamp: i64,
}

/// The content of the file.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Compacted {
    pub(super) removals: Removals,
    /// The end of the committed records and markers that may have caused gaps.
    pub(super) end: Offset,
    /// The epoch of the leader that has the rest of an unfinished copy.
    pub(super) epoch: LeaderEpoch,
    /// Until when a copy from that leader can miss nothing, if the leader reports no removals.
    pub(super) deadline: Option<Timestamp>,
}

impl Removals {
    /// Converts the fields of a fetch response. Returns `None` if the broker has not set them.
    pub fn reported(end: i64, stamp: i64) -> Option<Removals> {
        (0 <= end).then_some(Removals { end: Offset(end), stamp })
    }

    /// Returns whether a copy that continues at `next` may have missed a removal. `known` is what its source reported
    /// with the records before.
    pub fn are_missed(self, next: Offset, known: Removals) -> bool {
        next < self.end && self != known
    }

    /// Returns the removals after a change. `salt` keeps the stamps of different replicas apart.
    pub(super) fn changed(self, end: Offset, salt: i64) -> Removals {
        let mix = |hash: i64, word: i64| (hash ^ word).wrapping_mul(0x2545_f491_4f6c_dd1d).rotate_left(29);
        Removals { end, stamp: [self.stamp, end.0, salt].into_iter().fold(1, mix) | 1 }
    }
}

impl Compacted {
    fn render(self) -> String {
        let deadline = self.deadline.unwrap_or(Timestamp::NONE).0;
        let line = format!("{} {} {} {} {deadline}", self.removals.end, self.removals.stamp, self.end, self.epoch);
        format!("{line} {}\n", crc32c(line.as_bytes()))
    }

    fn parse(bytes: &[u8]) -> Option<Compacted> {
        let mut numbers = str::from_utf8(bytes).ok()?.split(' ').map_while(|word| word.parse().ok());
        let removals = Removals::reported(numbers.next()?, numbers.next()?)?;
        let end = Offset(numbers.next()?);
        let epoch = LeaderEpoch(i32::try_from(numbers.next()?).ok()?);
        let deadline = Some(Timestamp(numbers.next()?)).filter(|deadline| *deadline != Timestamp::NONE);
        let parsed = Compacted { removals, end, epoch, deadline };
        (parsed.render().as_bytes() == bytes).then_some(parsed)
    }
}

impl Log {
    /// Returns the removals to report with this log's records. An unfinished copy of a compacted log may lack any record.
    pub fn removals(&self) -> Removals {
        let removals = self.compacted.removals;
        if self.is_half_copied() { removals.changed(self.log_end, self.compacted.end.0) } else { removals }
    }

    /// Returns the offset below which the log may have gaps, and records whose older values are gone. That includes the
    /// gaps that it has copied from a leader.
    pub fn compacted_end(&self) -> Offset {
        self.compacted.end.max(self.compacted.removals.end)
    }

    /// Returns the epoch of the leader from which this log has copied gaps, while it lacks records that caused them.
    pub fn unfinished_copy(&self) -> Option<LeaderEpoch> {
        (self.log_start < self.log_end && self.is_half_copied()).then_some(self.compacted.epoch)
    }

    /// Gives up the rest of an unfinished copy, before the winner of an unclean election reuses its offsets. The removals
    /// then cover the next offset, so that all other replicas start afresh. An import brings the lost records back instead.
    ///
    /// # Errors
    /// On an I/O error.
    pub fn abandon_copy(&mut self, epoch: LeaderEpoch, is_import: bool) -> Result<(), FileError> {
        if !self.is_half_copied() {
            return Ok(());
        }
        let covers_next = !is_import && self.unfinished_copy().is_some();
        let removals = self.removals().changed(Offset(self.log_end.0 + i64::from(covers_next)), epoch.0.into());
        self.flush()?;
        self.store_compacted(Compacted { removals, end: self.log_end, epoch, deadline: None })
    }

    /// Records that a pass has applied the records before `end`, and is about to remove these tombstones and markers.
    pub(super) fn record_pass(&mut self, end: Offset, removed: Option<Removals>) -> Result<(), FileError> {
        if self.recovery_point < end {
            self.flush()?; // a transaction whose marker is lost may end the other way
        }
        let known = self.compacted.removals;
        let removals = removed.map_or(known, |removed| known.changed(known.end.max(removed.end), removed.stamp));
        self.store_compacted(Compacted { removals, end: self.compacted.end.max(end), ..self.compacted })
    }

    pub(crate) fn store_compacted(&mut self, compacted: Compacted) -> Result<(), FileError> {
        if compacted != self.compacted {
            self.check_writable()?;
            replace_whole(&*self.files, &self.folder.join(REMOVALS), compacted.render().as_bytes(), Durability::Synced)
                .map_err(|error| self.noted(error))?;
            self.compacted = compacted;
        }
        Ok(())
    }

    /// Reads the file. Without one, Apache Kafka or an older release may have removed anything below `cleaned`.
    pub(crate) fn load_compacted(&mut self, has_file: bool, cleaned: Offset, wall: Timestamp) -> Result<(), FileError> {
        let bytes = if has_file { read_whole(&*self.files, &self.folder.join(REMOVALS), BYTES_MAX)? } else { None };
        // A checkpoint beyond the log end may be that of a deleted topic, and must not cover uncommitted records.
        let is_in_doubt = has_file || self.log_end < cleaned;
        let end = if is_in_doubt { self.cleaned.max(self.high_watermark) } else { cleaned };
        if let Some(stored) = bytes.as_deref().and_then(Compacted::parse) {
            self.compacted = stored;
            // Followers look for gaps only below the high watermark, whose checkpoint may be older.
            self.advance_high_watermark(stored.end);
        } else if Offset::ZERO < end {
            self.compacted.removals = Removals { end, stamp: self.bytes() as i64 }.changed(end, wall.0);
        }
        Ok(())
    }

    fn is_half_copied(&self) -> bool {
        self.log_end < self.compacted_end()
    }
}
