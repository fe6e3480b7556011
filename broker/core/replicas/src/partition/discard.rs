//! Removes records from a follower's log, and reports those that were committed and are lost.

use std::ops::Range;
use std::sync::atomic::Ordering;

use ottla_commit_log::{AppendError, FileError, Log, RecoveryPoints};
use ottla_vocabulary::{Now, Offset};

use super::replicate::divergence_point;
use super::{Copied, LogState, Partition, Wanted};

impl Partition {
    /// Applies a response that [is a cut](Copied::is_cut).
    pub(super) fn cut(
        &self,
        points: &RecoveryPoints,
        state: &mut LogState,
        asked: &Wanted,
        copied: &Copied<'_>,
        now: Now,
    ) -> Result<(), AppendError> {
        let log = &mut state.log;
        let committed = log.partition_start()..log.high_watermark();
        let Some((epoch, epoch_end)) = copied.diverging else {
            tracing::info!(partition = %self.name, start = copied.log_start.0, "restarting the log at the leader's log start offset");
            let reset = points.reset_to(&self.name, log, copied.log_start, now);
            if reset.is_ok() || log.failure().is_some() {
                self.report_loss(committed.start.max(copied.log_start)..committed.end);
                state.found_end = Offset::ZERO;
            }
            return Ok(reset?);
        };
        if asked.probed_epoch.is_some() && log.resume_copy((epoch, epoch_end), asked.leader_epoch)? {
            return Ok(());
        }
        let end = divergence_point(log, (epoch, epoch_end));
        if end < Offset::ZERO {
            return Err(AppendError::UnexpectedOffset { base_offset: end, expected: Offset::ZERO });
        }
        // A leader that has copied a compacted log does not know the epochs in its gaps.
        let is_in_gap = committed.end <= epoch_end
            && copied.removals.map_or(log.settings().compaction.is_some(), |removals| epoch_end < removals.end);
        tracing::info!(partition = %self.name, end = end.0, from = log.log_end().0, "truncating the log to match the leader");
        // The records that go may have replaced older values, which the leader still has.
        let cut = match committed.start < end && end < log.compacted_end() {
            true => self.start_afresh(points, state, now),
            false => points.truncate(&self.name, log, end, now),
        };
        // After any other error nothing has changed, and the cut is repeated.
        if !is_in_gap && (cut.is_ok() || state.log.failure().is_some()) {
            self.report_loss(committed.start.max(end)..committed.end);
        }
        Ok(cut?)
    }

    /// Empties the log, so that it is copied again. That loses nothing.
    pub(super) fn start_afresh(
        &self,
        points: &RecoveryPoints,
        state: &mut LogState,
        now: Now,
    ) -> Result<(), FileError> {
        let log = &mut state.log;
        tracing::info!(partition = %self.name, end = log.log_end().0, "copying the log again, because compaction has removed records that this replica needs");
        state.is_copy_stale = true;
        points.reset_to(&self.name, log, log.partition_start(), now)
    }

    /// Reports the committed records that the only replica has lost in a crash. Other replicas fetch theirs again.
    pub(super) fn report_recovery(&self, log: &Log) {
        if self.status().role.replicas == 1 {
            self.report_loss(log.log_end()..self.directory().checkpointed(&self.name).high_watermark);
        }
    }

    fn report_loss(&self, lost: Range<Offset>) {
        if !lost.is_empty() {
            tracing::warn!(partition = %self.name, from = lost.start.0, end = lost.end.0, "discarding committed records");
            self.directory().discarded_committed.fetch_add(lost.end.0.abs_diff(lost.start.0), Ordering::Relaxed);
        }
    }
}
