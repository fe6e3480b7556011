//! Decides whether a follower may continue its log with batches that its leader has compacted.
//!
//! It may not if it holds a record whose tombstone or marker the leader has removed. It then starts afresh. An empty log
//! takes over the leader's [`Removals`], and continues below their end for as long as they stay the same. If the leader
//! reports none, it continues for as long as no tombstone can have expired.

use ottla_records::stored_batches;
use ottla_vocabulary::{LeaderEpoch, Offset, Timestamp};

use super::removals::{Compacted, Removals};
use crate::files::FileError;
use crate::log::Log;

/// The circumstances of a fetch response with records.
#[derive(Clone, Copy, Debug)]
pub struct Replication {
    /// The leader's removals. Apache Kafka and older releases do not report them.
    pub removals: Option<Removals>,
    /// The leader's high watermark.
    pub high_watermark: Offset,
    /// The leader's epoch.
    pub epoch: LeaderEpoch,
    /// True if the topic imports its records. Imports leave gaps, as compaction does.
    pub is_import: bool,
}

/// The decision about a fetch response.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct CopyDecision {
    /// The log must be emptied and fetched again.
    pub starts_afresh: bool,
    /// The copy has just become so old that the leader may have removed a tombstone without reporting it.
    pub is_late: bool,
}

/// The missing offsets among the committed batches of a response.
#[derive(Default)]
struct Gaps {
    /// The end of the last batch that lacks records or follows a gap.
    end: Offset,
    /// The end of the last batch that begins an epoch after a gap.
    epoch_end: Offset,
    /// The end of all those batches, with or without gaps.
    batches_end: Offset,
}

impl Log {
    /// Lets an [unfinished copy](Log::unfinished_copy) continue in a new leader epoch, given the end of the copy's epoch in
    /// the leader's log. Returns false if an unclean election may have lost records that caused its gaps.
    ///
    /// # Errors
    /// On an I/O error.
    pub fn resume_copy(&mut self, (ended, end): (LeaderEpoch, Offset), epoch: LeaderEpoch) -> Result<bool, FileError> {
        if ended != self.compacted.epoch || end < self.compacted_end() {
            return Ok(false);
        }
        self.is_repeated_copy = false;
        self.store_compacted(Compacted { epoch, deadline: None, ..self.compacted }).map(|()| true)
    }

    /// Prepares [`Log::append_replicated`], and may sync. An unfinished copy must have been [resumed](Log::resume_copy).
    ///
    /// # Errors
    /// On an I/O error.
    pub fn prepare_copy(
        &mut self,
        batches: &[u8],
        from: Replication,
        wall: Timestamp,
    ) -> Result<CopyDecision, FileError> {
        let next = self.log_end;
        let committed = from.high_watermark;
        let gaps = self.find_gaps(batches, committed);
        let has_gaps = next < gaps.end;
        let compacts = self.settings.compaction.is_some();
        // Starting afresh would restore the same producers from tiered storage.
        let is_empty = self.log_start == next && (self.has_offloaded() || self.producers.oldest_open().is_none());
        let known = self.compacted;
        let Compacted { mut removals, mut end, mut epoch, .. } = known;
        let mut deadline = self.copy_deadline(from, is_empty, wall);
        let mut decision = CopyDecision::default();
        self.is_repeated_copy &= epoch == from.epoch;
        match from.removals {
            Some(reported) if reported == removals => {}
            Some(reported) if reported.are_missed(next, removals) => {
                decision.starts_afresh = !is_empty;
                removals = reported;
            }
            None if has_gaps && compacts => {
                if !is_empty
                    && deadline.map_or_else(|| self.has_outlived_tombstones(wall), |deadline| Ok(deadline <= wall))?
                {
                    decision.is_late = deadline.take().is_some();
                    decision.starts_afresh = !self.is_repeated_copy;
                }
                if removals.stamp != 0 || !(gaps.end..=committed).contains(&removals.end) {
                    removals = Removals { end: committed, stamp: 0 };
                }
            }
            None if removals.stamp == 0 && removals.end <= committed => {}
            // This leader still has what the previous one had removed.
            _ if next < removals.end => removals = removals.changed(next, wall.0),
            _ => {}
        }
        if decision.starts_afresh {
            self.is_repeated_copy = decision.is_late;
            return Ok(decision);
        }
        if removals.end < gaps.epoch_end {
            // The epoch began somewhere in the gap, so this log could not tell a follower where it diverges.
            removals = removals.changed(gaps.epoch_end, wall.0);
        }
        if self.log_start == next {
            end = end.min(next);
        }
        // Any committed record may have caused a gap. Imports have gaps up to their end, and cannot sync for each.
        if has_gaps && (compacts || !from.is_import || end < gaps.end) {
            end = end.max(committed);
        }
        if committed <= gaps.batches_end {
            deadline = None;
            self.is_repeated_copy = false;
        }
        if next < end.max(removals.end) || deadline.is_some() {
            epoch = from.epoch;
        }
        let compacted = Compacted { removals, end, epoch, deadline };
        if compacted != known && (is_empty || removals != known.removals || epoch != known.epoch) {
            self.flush()?; // a power failure must not bring truncated records back under the new file
        }
        self.store_compacted(compacted).map(|()| decision)
    }

    /// Returns [`Compacted::deadline`]. A tombstone begins to expire with the pass that removes the older values, so after
    /// this log has copied them. Half of the retention is left for the duration of that pass.
    fn copy_deadline(&self, from: Replication, is_empty: bool, wall: Timestamp) -> Option<Timestamp> {
        let settings = self.settings.compaction.filter(|_| from.removals.is_none())?;
        let latest = Some(Timestamp(wall.0.saturating_add(settings.delete_retention_ms / 2)));
        // Another leader may have run that pass earlier.
        let known = self.compacted.deadline.filter(|_| self.compacted.epoch == from.epoch);
        if is_empty { latest } else { known.min(latest) }
    }

    fn find_gaps(&self, batches: &[u8], committed: Offset) -> Gaps {
        let mut gaps = Gaps { batches_end: self.log_end, ..Gaps::default() };
        let mut epoch = self.last_epoch();
        let headers = stored_batches(batches).map_while(Result::ok).map(|batch| *batch.header());
        for header in headers.take_while(|header| header.next_offset() <= committed) {
            let follows_gap = gaps.batches_end < header.base_offset;
            gaps.batches_end = header.next_offset();
            if follows_gap || header.records_count <= header.last_offset_delta {
                gaps.end = gaps.batches_end;
            }
            if follows_gap && epoch != Some(header.partition_leader_epoch) {
                gaps.epoch_end = gaps.batches_end;
            }
            epoch = Some(header.partition_leader_epoch);
        }
        gaps
    }

    /// Returns whether a tombstone that was written just after the last record could have expired.
    fn has_outlived_tombstones(&mut self, wall: Timestamp) -> Result<bool, FileError> {
        let retention_ms = self.settings.compaction.map_or(i64::MAX, |settings| settings.delete_retention_ms);
        let (place, last) = self.segment(self.segment_of(Offset(self.log_end.0 - 1)));
        Ok(last.latest_time(place)?.min(last.written()).0.saturating_add(retention_ms) <= wall.0)
    }
}
