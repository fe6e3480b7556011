//! The start offset of each leader epoch (`leader-epoch-checkpoint`). Followers and consumers use it to find where
//! their log diverges from the leader's (KIP-101, KIP-279, KIP-320).
//!
//! The history is kept in memory. The log writes it to the file when it flushes the first record of a new epoch.

use std::path::Path;

use ottla_vocabulary::{LeaderEpoch, Offset};

use crate::checkpoint::{self, CheckpointError};
use crate::files::{Durability, FileError, Files, read_whole, replace_whole};

/// Enough for a million epochs.
const BYTES_MAX: u64 = 32 << 20;

/// A leader epoch and the offset of its first record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct EpochStart {
    /// The epoch.
    pub epoch: LeaderEpoch,
    /// The offset of its first record.
    pub start: Offset,
}

/// The epochs of a partition. Both epoch and start offset increase.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct EpochHistory {
    pub(crate) entries: Vec<EpochStart>,
}

impl EpochHistory {
    /// Reads the file. A missing file counts as empty.
    ///
    /// # Errors
    /// If the file cannot be read or is malformed.
    pub fn read(files: &dyn Files, path: &Path) -> Result<EpochHistory, CheckpointError> {
        let Some(text) = read_whole(files, path, BYTES_MAX)? else { return Ok(EpochHistory::default()) };
        // The file is renamed before it is synced, so a power failure can cut its last offset short.
        let whole_lines = text.iter().rposition(|byte| *byte == b'\n').map_or(&text[..], |last| &text[..=last]);
        let entries = checkpoint::parse(path, whole_lines, |line| {
            let mut words = line.split_whitespace();
            let epoch = words.next()?.parse().ok().filter(|epoch| *epoch >= 0)?;
            let start = words.next()?.parse().ok().filter(|start| *start >= 0)?;
            words.next().is_none().then_some(EpochStart { epoch: LeaderEpoch(epoch), start: Offset(start) })
        })?;
        let mut history = EpochHistory::default();
        for entry in entries {
            history.assign(entry.epoch, entry.start);
        }
        Ok(history)
    }

    /// Replaces the file.
    ///
    /// # Errors
    /// On an I/O error. The file then has either its old or its new content.
    pub fn write(&self, files: &dyn Files, path: &Path, durability: Durability) -> Result<(), FileError> {
        let lines = self.entries.iter().map(|entry| format!("{} {}", entry.epoch, entry.start));
        replace_whole(files, path, checkpoint::render(lines).as_bytes(), durability)
    }

    /// Returns all epochs, oldest first.
    pub fn entries(&self) -> &[EpochStart] {
        &self.entries
    }

    /// Returns the latest epoch.
    pub fn latest(&self) -> Option<EpochStart> {
        self.entries.last().copied()
    }

    /// Returns whether a record of this epoch at this offset belongs to the latest epoch.
    pub fn continues(&self, epoch: LeaderEpoch, offset: Offset) -> bool {
        self.latest().is_some_and(|latest| latest.epoch == epoch && latest.start <= offset)
    }

    /// Records that an epoch starts at an offset, and returns whether the history changed. Removes conflicting entries,
    /// whose records were never written or have been truncated.
    pub fn assign(&mut self, epoch: LeaderEpoch, start: Offset) -> bool {
        let is_new = !self.continues(epoch, start);
        if is_new {
            let contradicts = |entry: &EpochStart| entry.epoch >= epoch || entry.start >= start;
            let keep = self.entries.iter().rposition(|entry| !contradicts(entry)).map_or(0, |last| last + 1);
            self.entries.truncate(keep);
            self.entries.push(EpochStart { epoch, start });
        }
        is_new
    }

    /// Returns the epoch of the record at this offset.
    pub fn epoch_of(&self, offset: Offset) -> Option<LeaderEpoch> {
        let above = self.entries.partition_point(|entry| entry.start <= offset);
        above.checked_sub(1).map(|place| self.entries[place].epoch)
    }

    /// Returns the requested epoch, or the nearest earlier one if it has no records, and the offset where that epoch
    /// ends. Returns `None` for an epoch that this log cannot know. Matches Kafka in every case.
    pub fn end_of(&self, epoch: LeaderEpoch, log_end: Offset) -> Option<(LeaderEpoch, Offset)> {
        if epoch < LeaderEpoch(0) {
            return None;
        }
        if self.latest().is_some_and(|latest| latest.epoch == epoch) {
            return Some((epoch, log_end));
        }
        let above = self.entries.partition_point(|entry| entry.epoch <= epoch);
        let next = self.entries.get(above)?;
        // An epoch older than all remaining entries ended no later than the start of the oldest entry.
        let known = above.checked_sub(1).map_or(epoch, |place| self.entries[place].epoch);
        Some((known, next.start))
    }

    /// Removes the epochs that start at or after this offset, and returns whether there were any.
    pub fn truncate_from_end(&mut self, end: Offset) -> bool {
        let keep = self.entries.partition_point(|entry| entry.start < end);
        let changed = keep < self.entries.len();
        self.entries.truncate(keep);
        changed
    }

    /// Removes the epochs that ended before this offset, and moves the start of the epoch that contains it up to the
    /// offset. Returns whether anything changed.
    pub fn truncate_from_start(&mut self, start: Offset) -> bool {
        let above = self.entries.partition_point(|entry| entry.start <= start);
        let Some(place) = above.checked_sub(1) else { return false };
        let changed = place > 0 || self.entries[place].start != start;
        self.entries[place].start = start;
        self.entries.drain(..place);
        changed
    }

    /// Removes all epochs.
    pub fn clear(&mut self) {
        self.entries = Vec::new();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn history(entries: &[(i32, i64)]) -> EpochHistory {
        let mut history = EpochHistory::default();
        for (epoch, start) in entries {
            history.assign(LeaderEpoch(*epoch), Offset(*start));
        }
        history
    }

    fn shown(history: &EpochHistory) -> Vec<(i32, i64)> {
        history.entries().iter().map(|entry| (entry.epoch.0, entry.start.0)).collect()
    }

    #[test]
    fn a_new_epoch_removes_conflicting_entries() {
        assert_eq!(shown(&history(&[(0, 0), (2, 10), (2, 20)])), [(0, 0), (2, 10)], "it began once");
        assert_eq!(shown(&history(&[(0, 0), (2, 10), (3, 10)])), [(0, 0), (3, 10)], "epoch 2 left no record");
        assert_eq!(shown(&history(&[(0, 0), (2, 10), (4, 20), (1, 5)])), [(0, 0), (1, 5)]);
        assert_eq!(shown(&history(&[(3, 7), (3, 4)])), [(3, 4)]);
    }

    #[test]
    fn an_epoch_ends_where_the_next_begins() {
        let history = history(&[(2, 10), (4, 20), (7, 30)]);
        let end = |epoch| history.end_of(LeaderEpoch(epoch), Offset(42)).map(|(epoch, end)| (epoch.0, end.0));
        assert_eq!(end(-1), None);
        assert_eq!(end(1), Some((1, 10)), "older than all that is left");
        assert_eq!(end(2), Some((2, 20)));
        assert_eq!(end(3), Some((2, 20)), "it left no record");
        assert_eq!(end(6), Some((4, 30)));
        assert_eq!(end(7), Some((7, 42)), "it goes on");
        assert_eq!(end(8), None, "not known here");
        assert_eq!(EpochHistory::default().end_of(LeaderEpoch(0), Offset(0)), None);
    }

    #[test]
    fn both_ends_can_be_cut() {
        let mut cut = history(&[(2, 10), (4, 20), (7, 30)]);
        assert!(cut.truncate_from_end(Offset(30)));
        assert!(!cut.truncate_from_end(Offset(30)));
        assert_eq!(shown(&cut), [(2, 10), (4, 20)]);
        assert!(cut.truncate_from_start(Offset(25)));
        assert!(!cut.truncate_from_start(Offset(25)));
        assert_eq!(shown(&cut), [(4, 25)]);
        assert_eq!(cut.epoch_of(Offset(24)), None);
        assert_eq!(cut.epoch_of(Offset(99)), Some(LeaderEpoch(4)));
    }
}
