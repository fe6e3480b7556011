//! Decides whether a follower may continue its log with batches that its leader has compacted.
//!
//! It may not if it holds a record whose tombstone or marker the leader has removed. It then starts afresh. An empty log
//! takes over the leader's [`Removals`], and continues below their end for as long as they stay the same.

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
    /// Whether the follower is in sync or eligible, as far as it knows.
    pub is_electable: bool,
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
    /// The lowest offset at which an epoch after [`Compacted::epoch`] may have begun, if a batch has one.
    later_epoch_start: Option<Offset>,
}

impl Replication {
    /// Returns whether the controller may elect a follower that ends at `next`, which then must keep its log. One that has
    /// reached the leader's epoch may have joined the ISR with this very fetch.
    fn may_be_elected(self, next: Offset, batches: &[u8]) -> bool {
        let first = stored_batches(batches).next().and_then(Result::ok);
        let has_reached_epoch = first.is_some_and(|batch| batch.header().partition_leader_epoch == self.epoch);
        self.high_watermark <= next && (self.is_electable || has_reached_epoch)
    }
}

impl Log {
    /// Prepares [`Log::append_replicated`], and may sync. Returns false if the log must be emptied and fetched again.
    ///
    /// # Errors
    /// On an I/O error.
    pub fn prepare_copy(&mut self, batches: &[u8], from: Replication, wall: Timestamp) -> Result<bool, FileError> {
        let next = self.log_end;
        let committed = from.high_watermark;
        let gaps = self.find_gaps(batches, committed);
        // Starting afresh would restore the same producers from tiered storage.
        let is_empty = self.log_start == next && (self.has_offloaded() || self.producers.oldest_open().is_none());
        self.is_first_copy |= is_empty;
        let Compacted { mut removals, mut end, mut epoch } = self.compacted;
        let mut is_stale = false;
        let is_overwritten = epoch != from.epoch && gaps.later_epoch_start.is_some_and(|start| start < end);
        if next < end && (is_empty || committed < end || is_overwritten) {
            // An unclean election may have lost the records that replaced those in the gaps.
            is_stale = !from.may_be_elected(next, batches);
            end = next;
        }
        match from.removals {
            Some(reported) if reported == removals => {}
            Some(reported) if reported.are_missed(next, removals) => {
                is_stale = true;
                removals = reported;
            }
            None if removals.stamp == 0 && (gaps.end..=committed).contains(&removals.end) => {}
            None if next < gaps.end && self.settings.compaction.is_some() => {
                is_stale |= !self.is_first_copy && self.has_outlived_tombstones(wall)?;
                removals = Removals { end: committed, stamp: 0 };
            }
            // This leader still has what the previous one had removed.
            _ if next < removals.end => removals = removals.changed(next, wall.0),
            _ => {}
        }
        if is_stale && !is_empty {
            return Ok(false);
        }
        if removals.end < gaps.epoch_end {
            // The epoch began somewhere in the gap, so this log could not tell a follower where it diverges.
            removals = removals.changed(gaps.epoch_end, wall.0);
        }
        if removals != self.compacted.removals {
            self.flush()?; // a power failure must not bring truncated records back under the new stamp
        }
        if end < gaps.end {
            end = committed;
            epoch = from.epoch;
        }
        self.store_compacted(Compacted { removals, end, epoch })?;
        self.is_first_copy &= gaps.batches_end < committed;
        Ok(true)
    }

    fn find_gaps(&self, batches: &[u8], committed: Offset) -> Gaps {
        let mut gaps = Gaps { batches_end: self.log_end, ..Gaps::default() };
        let mut epoch = self.last_epoch();
        let headers = stored_batches(batches).map_while(Result::ok).map(|batch| *batch.header());
        for header in headers.take_while(|header| header.next_offset() <= committed) {
            if self.compacted.epoch < header.partition_leader_epoch {
                gaps.later_epoch_start.get_or_insert(gaps.batches_end);
            }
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
